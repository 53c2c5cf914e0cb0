//! Processes on Linux and macOS.

use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::{Signal, UMASK_USUAL};

#[cfg(target_os = "macos")]
const INFO: &[u8] = include_bytes!("../../../../deploy/desktop/macos/Info.plist");

/// The identity of a program that is not in a bundle. Without one, macOS keeps an agent off the local network and does not ask.
#[cfg(target_os = "macos")]
#[used]
// SAFETY: the section holds only these bytes, which nothing runs or changes.
#[unsafe(link_section = "__TEXT,__info_plist")]
static INFO_SECTION: [u8; INFO.len()] = *INFO.first_chunk().expect("that is its length");

/// Gives the program a session of its own.
pub(super) fn detach(command: &mut Command) {
    // SAFETY: setsid is async-signal-safe and touches no memory of ours.
    unsafe {
        command.pre_exec(|| {
            libc::setsid();
            Ok(())
        });
    }
}

/// Runs a line of shell text with these further arguments, which are not interpreted. As [`super::run_attached`].
pub fn run_in_shell(line: &str, args: &[PathBuf]) -> io::Result<bool> {
    Ok(Command::new("sh").args(["-c", &format!("{line} \"$@\""), "sh"]).args(args).status()?.success())
}

/// Exits immediately, without joining threads or cleaning up.
pub fn exit_now(code: i32) -> ! {
    // SAFETY: _exit does not return, and runs no code of this process.
    unsafe { libc::_exit(code) }
}

/// Redirects standard error to a file, including output that bypasses the logger, such as panics and C
/// libraries.
pub fn write_errors_to(path: &Path) -> io::Result<()> {
    let file = std::fs::OpenOptions::new().create(true).append(true).mode(0o600).open(path)?;
    // SAFETY: dup2 closes the old standard error and gives its number to the file, atomically.
    match unsafe { libc::dup2(file.as_raw_fd(), libc::STDERR_FILENO) } {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(()),
    }
}

impl Signal {
    pub(crate) fn number(self) -> libc::c_int {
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

/// The process's file creation mask. The usual one where there is no `/proc`.
pub fn umask() -> u16 {
    // The system call would briefly change the mask, which races with other threads.
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("Umask:"));
    mask.and_then(|mask| u16::from_str_radix(mask.trim(), 8).ok()).unwrap_or(UMASK_USUAL)
}

/// Closes to other users all that this process, its libraries and its children create from now on.
pub fn set_private_umask() {
    // SAFETY: umask has no memory effects and always succeeds.
    unsafe { libc::umask(0o077) };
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

/// Raises the open file limit to the hard limit and returns it. The usual default of 1,024 is too low for a
/// node with many disks and clients.
pub fn raise_descriptor_limit() -> io::Result<u64> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: getrlimit fills the struct it is given, setrlimit reads it.
    unsafe {
        if libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit) != 0 {
            return Err(io::Error::last_os_error());
        }
        // macOS reports no hard limit, but refuses more than this.
        limit.rlim_cur = if cfg!(target_os = "macos") { limit.rlim_max.min(10_240) } else { limit.rlim_max };
        if libc::setrlimit(libc::RLIMIT_NOFILE, &limit) != 0 {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(limit.rlim_cur)
}

/// Time since boot, including time spent suspended.
pub(crate) fn boot_time() -> std::time::Duration {
    #[cfg(target_os = "linux")]
    const CLOCK: libc::clockid_t = libc::CLOCK_BOOTTIME;
    #[cfg(target_os = "macos")]
    const CLOCK: libc::clockid_t = libc::CLOCK_MONOTONIC;
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is a valid place for one timespec.
    let done = unsafe { libc::clock_gettime(CLOCK, &mut time) };
    assert_eq!(done, 0, "every supported system has this clock");
    std::time::Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// What identifies this installation of the system.
pub fn machine_id() -> Option<String> {
    #[cfg(target_os = "linux")]
    return Some(String::from_utf8_lossy(&std::fs::read("/etc/machine-id").ok()?).trim().to_owned());
    #[cfg(target_os = "macos")]
    {
        let (mut id, wait) = ([0_u8; 16], libc::timespec { tv_sec: 5, tv_nsec: 0 });
        // SAFETY: gethostuuid writes sixteen bytes.
        let done = unsafe { libc::gethostuuid(id.as_mut_ptr(), &wait) };
        (done == 0).then(|| format!("{:032x}", u128::from_be_bytes(id)))
    }
}

/// True while `pid` runs. A child that has ended is collected.
#[cfg(target_os = "macos")]
pub fn is_running(pid: u32) -> bool {
    let pid = pid as libc::pid_t;
    // SAFETY: waitpid accepts a null status, and signal 0 only checks.
    unsafe { libc::waitpid(pid, std::ptr::null_mut(), libc::WNOHANG) != pid && libc::kill(pid, 0) == 0 }
}
