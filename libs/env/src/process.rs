//! This process, and others that it starts and signals.

use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;
use std::process::{Command, Stdio};

use rustix::process::Pid;
use tokio::io::unix::AsyncFd;
use types::limits::PROCESS_POLL_PERIOD;

/// Environment variable with the number of threads that run a program's tasks; without it, one per core.
pub const THREADS_VARIABLE: &str = "TOKIO_WORKER_THREADS";

/// Only the owner can write.
const UMASK_USUAL: u16 = 0o022;

/// Starts `program` detached from this terminal (its own session) with its output appended to `log`; returns its pid.
pub fn start_detached(program: &Path, args: &[String], log: &Path) -> io::Result<u32> {
    start_detached_with(program, args, &[], log)
}

/// [`start_detached`] with environment variables added to this process's own.
pub fn start_detached_with(
    program: &Path,
    args: &[String],
    variables: &[(&str, String)],
    log: &Path,
) -> io::Result<u32> {
    use std::os::unix::process::CommandExt;
    let log = std::fs::OpenOptions::new().create(true).append(true).open(log)?;
    let mut command = Command::new(program);
    command.envs(variables.iter().map(|(name, value)| (name, value)));
    command.args(args).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    // SAFETY: setsid is async-signal-safe and touches no memory of ours.
    unsafe {
        command.pre_exec(|| {
            libc::setsid();
            Ok(())
        });
    }
    Ok(command.spawn()?.id())
}

/// Runs `program` to completion, detached as by [`start_detached`], and returns the contents of `log`. If the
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

/// Runs a command, given as its program and arguments, on this terminal. Blocks until it exits, and returns
/// whether it succeeded.
pub fn run_attached(command: &[std::ffi::OsString]) -> io::Result<bool> {
    let (program, args) = command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    Ok(Command::new(program).args(args).status()?.success())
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

/// Exits with code 3 and the message `why` if the process is still running after `time` of real time.
pub fn exit_after(time: std::time::Duration, why: &'static str) {
    std::thread::spawn(move || {
        std::thread::sleep(time);
        eprintln!("not done after {} s: {why}", time.as_secs());
        std::process::exit(3);
    });
}

/// Exits immediately, without joining threads or cleaning up.
pub fn exit_now(code: i32) -> ! {
    // SAFETY: _exit does not return, and runs no code of this process.
    unsafe { libc::_exit(code) }
}

/// Redirects standard error to a file, including output that bypasses the logger, such as panics and C
/// libraries.
pub fn write_errors_to(path: &Path) -> io::Result<()> {
    let file = std::fs::OpenOptions::new().create(true).append(true).open(path)?;
    // SAFETY: dup2 closes the old standard error and gives its number to the file, atomically.
    match unsafe { libc::dup2(file.as_raw_fd(), libc::STDERR_FILENO) } {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(()),
    }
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

/// A signal to a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// `kill -9`: the process has no chance to do anything.
    Kill,
    /// Ctrl-C.
    Interrupt,
    /// Ask to stop.
    Terminate,
    /// The terminal is gone, or a log file was renamed.
    Hangup,
    /// Freeze until [`Signal::Continue`].
    Stop,
    /// Resume after [`Signal::Stop`].
    Continue,
}

impl Signal {
    fn number(self) -> libc::c_int {
        match self {
            Signal::Kill => libc::SIGKILL,
            Signal::Interrupt => libc::SIGINT,
            Signal::Terminate => libc::SIGTERM,
            Signal::Hangup => libc::SIGHUP,
            Signal::Stop => libc::SIGSTOP,
            Signal::Continue => libc::SIGCONT,
        }
    }
}

/// Sends `signal` to `pid`. False when there is no such process or it is not ours.
pub fn signal(pid: u32, signal: Signal) -> bool {
    // SAFETY: kill has no memory effects here.
    unsafe { libc::kill(pid as libc::pid_t, signal.number()) == 0 }
}

/// True while `pid` runs (a zombie does not count).
pub fn is_running(pid: u32) -> bool {
    match std::fs::read_to_string(format!("/proc/{pid}/stat")) {
        Ok(stat) => !stat.rsplit(") ").next().unwrap_or("").starts_with('Z'),
        Err(_) => false,
    }
}

/// Path of this executable.
pub fn current_exe() -> io::Result<std::path::PathBuf> {
    std::env::current_exe()
}

/// Width of the terminal on standard error; 80 if there is none or its size is unknown.
pub fn terminal_width() -> usize {
    // SAFETY: the kernel fills the struct, or fails and leaves its zeros.
    let size = unsafe {
        let mut size: libc::winsize = std::mem::zeroed();
        libc::ioctl(libc::STDERR_FILENO, libc::TIOCGWINSZ, &mut size);
        size
    };
    if size.ws_col == 0 { 80 } else { size.ws_col.into() }
}

/// The soft and hard limits on open files.
pub fn descriptor_limits() -> io::Result<(u64, u64)> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: getrlimit fills the struct it is given.
    if unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit) } != 0 {
        return Err(io::Error::last_os_error());
    }
    Ok((limit.rlim_cur, limit.rlim_max))
}

/// Dies from `signal` with its default action, so that the parent sees the cause. Shells need that to abort a
/// loop.
pub fn exit_by_signal(signal: Signal) -> ! {
    stop_handling(signal);
    // SAFETY: raise has no memory effects, and does not return for signals that end a process.
    unsafe { libc::raise(signal.number()) };
    std::process::exit(128 + signal.number())
}

/// Restores the default action of `signal`.
pub fn stop_handling(signal: Signal) {
    // SAFETY: signal has no memory effects here.
    unsafe { libc::signal(signal.number(), libc::SIG_DFL) };
}

/// The effective user id.
pub(crate) fn user_id() -> u32 {
    // SAFETY: geteuid has no memory effects and always succeeds.
    unsafe { libc::geteuid() }
}

/// The process's file creation mask.
pub fn umask() -> u16 {
    // The system call would briefly change the mask, which races with other threads.
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("Umask:"));
    mask.and_then(|mask| u16::from_str_radix(mask.trim(), 8).ok()).unwrap_or(UMASK_USUAL)
}

/// Removes empty variables with this prefix, since `NAME=` in a settings file means unset. Call it first in
/// `main`.
pub fn forget_empty_variables(prefix: &str) {
    let is_ours = |name: &std::ffi::OsStr| name.as_encoded_bytes().starts_with(prefix.as_bytes());
    let empty = std::env::vars_os().filter(|(name, value)| value.is_empty() && is_ours(name));
    for (name, _) in empty.collect::<Vec<_>>() {
        // SAFETY: there is no other thread yet that could read variables.
        unsafe { std::env::remove_var(name) };
    }
}

/// The local time zone's offset from UTC in seconds, including daylight saving, at a Unix time.
pub fn zone_offset(seconds: i64) -> i32 {
    // SAFETY: the kernel's struct may be all zeros, and localtime_r writes no more than it.
    unsafe {
        let mut local: libc::tm = std::mem::zeroed();
        let seconds: libc::time_t = seconds;
        if libc::localtime_r(&seconds, &mut local).is_null() { 0 } else { local.tm_gmtoff as i32 }
    }
}

/// The machine's host name.
pub fn host_name() -> String {
    let mut name = [0; 256];
    // SAFETY: writes at most the given length, and the last byte stays zero.
    unsafe { libc::gethostname(name.as_mut_ptr().cast(), name.len() - 1) };
    let end = name.iter().position(|byte| *byte == 0).unwrap_or(0);
    String::from_utf8_lossy(&name[..end]).into_owned()
}

/// Number of cores that this process may use.
pub fn core_count() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Raises the open file limit to the hard limit and returns it. The usual default of 1,024 is too low for a
/// node with many disks and clients.
pub fn raise_descriptor_limit() -> io::Result<u64> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: getrlimit fills the struct it is given, setrlimit reads it.
    unsafe {
        if libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit) != 0 {
            return Err(io::Error::last_os_error());
        }
        limit.rlim_cur = limit.rlim_max;
        if libc::setrlimit(libc::RLIMIT_NOFILE, &limit) != 0 {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(limit.rlim_cur)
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

/// Time since boot, including time spent suspended.
pub(crate) fn boot_time() -> std::time::Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is a valid place for one timespec.
    let done = unsafe { libc::clock_gettime(libc::CLOCK_BOOTTIME, &mut time) };
    assert_eq!(done, 0, "Linux has this clock since 2.6.39");
    std::time::Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_umask_matches_the_bits_that_a_new_file_lacks() {
        use std::os::unix::fs::PermissionsExt;
        let dir = crate::testing::temp_dir();
        let path = dir.path().join("f");
        std::fs::write(&path, "").unwrap();
        let mode = std::fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode as u16 & 0o777, 0o666 & !super::umask());
    }

    #[test]
    fn the_zone_offset_is_plausible() {
        // In any time zone, the offset is a multiple of 15 minutes and less than a day.
        for seconds in [1_719_835_200, 1_735_732_800] {
            let offset = super::zone_offset(seconds);
            assert!(offset % 900 == 0 && offset.abs() <= 14 * 3600, "{offset}");
        }
    }

    #[test]
    fn the_descriptor_limit_is_raised_once_and_for_all() {
        let limit = super::raise_descriptor_limit().unwrap();
        assert!(limit >= 1024, "{limit}");
        assert_eq!(super::raise_descriptor_limit().unwrap(), limit);
    }
}
