//! What only servers and their tests do with processes.

use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;
use std::process::Command;

use rustix::process::Pid;
use tokio::io::unix::AsyncFd;
use types::limits::PROCESS_POLL_PERIOD;

use super::{Signal, signal, start_detached_with};

/// Runs `program` to completion, detached as by [`super::start_detached`], and returns the contents of `log`. If the
/// caller gives up, dropping the future blocks until the program exits: otherwise the processes that it
/// starts would be left behind unnoticed.
pub async fn run_detached(program: &Path, args: &[String], log: &Path) -> io::Result<String> {
    run_detached_with(program, args, &[], log).await
}

/// [`run_detached`] with variables that are added to this process's own.
pub async fn run_detached_with(
    program: &Path,
    args: &[String],
    variables: &[(&str, String)],
    log: &Path,
) -> io::Result<String> {
    let running = Running(start_detached_with(program, args, variables, log)?);
    while is_running(running.0) {
        crate::time::sleep(PROCESS_POLL_PERIOD).await;
    }
    Ok(String::from_utf8_lossy(&std::fs::read(log)?).trim().to_owned())
}

/// Replaces this process with a command, given as its program and arguments. Returns only on failure.
pub fn replace(command: &[std::ffi::OsString], variables: &[(&str, String)]) -> io::Error {
    use std::os::unix::process::CommandExt;
    let Some((program, args)) = command.split_first() else { return io::ErrorKind::InvalidInput.into() };
    Command::new(program).args(args).envs(variables.iter().cloned()).exec()
}

/// Forks, and returns the child's pid in the parent. Fails if this process has other threads, whose locks the child
/// would inherit.
pub(crate) fn fork() -> io::Result<Option<Pid>> {
    use std::os::unix::fs::MetadataExt;
    // The directory has two links, and one more for each thread.
    if std::fs::metadata("/proc/self/task")?.nlink() > 3 {
        return Err(io::Error::other("a process with threads cannot fork"));
    }
    // SAFETY: this is the only thread, so the child's copy of memory is consistent.
    match unsafe { libc::fork() } {
        -1 => Err(io::Error::last_os_error()),
        pid => Ok(Pid::from_raw(pid)),
    }
}

/// Closes all descriptors but the three standard ones, and gives up all capabilities. Call it first in `main`.
pub(crate) fn drop_inheritance() -> io::Result<()> {
    let names = std::fs::read_dir("/proc/self/fd")?.flatten().map(|entry| entry.file_name());
    let open: Vec<i32> = names.filter_map(|name| name.to_str()?.parse().ok()).collect();
    for descriptor in open.into_iter().filter(|descriptor| *descriptor > libc::STDERR_FILENO) {
        // SAFETY: nothing in this process has opened a file yet, so no value owns the descriptor.
        unsafe { libc::close(descriptor) };
    }
    let (mut version_3_of_self, empty_sets) = ([0x2008_0522_u32, 0], [0_u32; 6]);
    // SAFETY: the arrays have the layout of capset's header and of its two sets of three masks.
    match unsafe { libc::syscall(libc::SYS_capset, version_3_of_self.as_mut_ptr(), empty_sets.as_ptr()) } {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(()),
    }
}

/// Makes the program die with the calling thread, and when it writes a file past `file_size_max`.
pub(crate) fn confine_child(command: &mut Command, file_size_max: u64) {
    use rustix::process::{Resource, Rlimit, Signal, set_parent_process_death_signal, setrlimit};
    use std::os::unix::process::CommandExt;
    let limit = Rlimit { current: Some(file_size_max), maximum: Some(file_size_max) };
    // SAFETY: both are plain system calls that allocate nothing.
    unsafe {
        command.pre_exec(move || {
            set_parent_process_death_signal(Some(Signal::KILL))?;
            Ok(setrlimit(Resource::Fsize, limit)?)
        });
    }
}

/// Attaches this process to a TUN device in another network namespace.
pub(crate) fn open_tun(namespace: std::fs::File, device: &'static str) -> io::Result<AsyncFd<std::fs::File>> {
    use std::os::unix::fs::OpenOptionsExt;
    let check = |code| if code < 0 { Err(io::Error::last_os_error()) } else { Ok(()) };
    // Entering a namespace affects only the calling thread.
    let opened = std::thread::spawn(move || {
        // SAFETY: setns reads no memory.
        check(unsafe { libc::setns(namespace.as_raw_fd(), libc::CLONE_NEWNET) })?;
        let tun = std::fs::OpenOptions::new()
            .read(true)
            .write(true)
            .custom_flags(libc::O_NONBLOCK)
            .open("/dev/net/tun")?;
        // SAFETY: the struct may be all zeros.
        let mut request: libc::ifreq = unsafe { std::mem::zeroed() };
        request.ifr_name.iter_mut().zip(device.bytes()).for_each(|(to, from)| *to = from as libc::c_char);
        request.ifr_ifru.ifru_flags = (libc::IFF_TUN | libc::IFF_NO_PI) as libc::c_short;
        // SAFETY: TUNSETIFF reads and writes one ifreq.
        check(unsafe { libc::ioctl(tun.as_raw_fd(), libc::TUNSETIFF, &mut request) }).map(|()| tun)
    });
    let tun = opened.join().expect("the thread does not panic")?;
    // SAFETY: a `File` keeps its descriptor open until it is dropped.
    Ok(unsafe { AsyncFd::register(tun) }?)
}

/// Makes `file` the standard input.
pub(crate) fn replace_input(file: std::fs::File) -> io::Result<()> {
    // SAFETY: dup2 closes the old standard input and gives its number to the file, atomically.
    match unsafe { libc::dup2(file.as_raw_fd(), libc::STDIN_FILENO) } {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(()),
    }
}

/// A child process that is waited for on drop, if not earlier.
struct Running(u32);

impl Drop for Running {
    fn drop(&mut self) {
        wait_for_exit(&[self.0]);
    }
}

/// Kills the processes with SIGKILL and blocks until they have exited. Meant for program exit.
pub fn kill_all(pids: &[u32]) {
    for pid in pids.iter().filter(|pid| is_running(**pid)) {
        signal(*pid, Signal::Kill);
    }
    wait_for_exit(pids);
}

fn wait_for_exit(pids: &[u32]) {
    while pids.iter().any(|pid| is_running(*pid)) {
        std::thread::yield_now();
    }
}

/// True while `pid` runs (a zombie does not count).
pub fn is_running(pid: u32) -> bool {
    match std::fs::read_to_string(format!("/proc/{pid}/stat")) {
        Ok(stat) => !stat.rsplit(") ").next().unwrap_or("").starts_with('Z'),
        Err(_) => false,
    }
}

/// Asks the kernel not to preempt a running thread when another one wakes up, for all threads that this one
/// starts. With more threads than cores, waking threads otherwise displace each other all the time: a put of
/// 1 GiB to eight nodes on two cores took 88,000 context switches without this and 69,000 with it (decision
/// 0011).
pub(crate) fn prefer_throughput() {
    let ordinary = libc::sched_param { sched_priority: 0 };
    // SAFETY: reads the struct; a system that refuses leaves the thread as it was.
    unsafe { libc::sched_setscheduler(0, libc::SCHED_BATCH, &ordinary) };
}

/// CPU seconds (user, system) this process has used, all threads.
pub fn cpu_seconds() -> (f64, f64) {
    // SAFETY: getrusage fills the struct it is given.
    let usage = unsafe {
        let mut usage = std::mem::zeroed();
        libc::getrusage(libc::RUSAGE_SELF, &mut usage);
        usage
    };
    let seconds = |t: libc::timeval| t.tv_sec as f64 + t.tv_usec as f64 / 1e6;
    (seconds(usage.ru_utime), seconds(usage.ru_stime))
}

/// CPU seconds (user + system) that `pid` has used, all threads; `None` when it does not run.
pub fn cpu_seconds_of(pid: u32) -> Option<f64> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let fields: Vec<&str> = stat.rsplit(") ").next()?.split_whitespace().collect();
    let ticks: f64 = fields.get(11)?.parse::<f64>().ok()? + fields.get(12)?.parse::<f64>().ok()?;
    // SAFETY: sysconf has no memory effects.
    Some(ticks / unsafe { libc::sysconf(libc::_SC_CLK_TCK) } as f64)
}

/// CPU seconds (user + system) that the calling thread has used. Use it to measure pure computation on a busy
/// machine.
pub fn cpu_seconds_of_thread() -> f64 {
    let mut spent = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: clock_gettime fills the struct it is given.
    let done = unsafe { libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &mut spent) };
    assert!(done == 0, "every thread has this clock");
    spent.tv_sec as f64 + spent.tv_nsec as f64 / 1e9
}
