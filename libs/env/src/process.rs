//! This process, and others that it starts and signals.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(unix)]
mod unix;

use std::ffi::OsString;
use std::io::{self, Write};
use std::path::Path;
use std::process::{Command, Stdio};

#[cfg(windows)]
pub use crate::windows::process::*;
#[cfg(target_os = "linux")]
pub use linux::*;
#[cfg(unix)]
pub use unix::*;

/// Environment variable with the number of threads that run a program's tasks; without it, one per core.
pub const THREADS_VARIABLE: &str = "TOKIO_WORKER_THREADS";

/// Only the owner can write.
pub(crate) const UMASK_USUAL: u16 = 0o022;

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
    let log = std::fs::OpenOptions::new().create(true).append(true).open(log)?;
    let mut command = Command::new(program);
    command.envs(variables.iter().map(|(name, value)| (name, value)));
    command.args(args).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    detach(&mut command);
    Ok(command.spawn()?.id())
}

/// Starts a command, given as its program and arguments, that may outlive this process. Its output is discarded.
pub fn start_unattended(command: &[OsString]) -> io::Result<()> {
    let mut command = silent(command)?;
    detach(command.stdin(Stdio::null()));
    let mut child = command.spawn()?;
    crate::task::thread("child", move || drop(child.wait()));
    Ok(())
}

/// Runs a command with this standard input and discards its output. Blocks until it exits, and returns whether it
/// succeeded.
pub fn run_with_input(command: &[OsString], input: &[u8]) -> io::Result<bool> {
    let mut child = silent(command)?.stdin(Stdio::piped()).spawn()?;
    let written = child.stdin.take().expect("it is piped").write_all(input);
    Ok(child.wait()?.success() && written.is_ok())
}

fn silent(command: &[OsString]) -> io::Result<Command> {
    let (program, args) = command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let mut command = Command::new(program);
    command.args(args).stdout(Stdio::null()).stderr(Stdio::null());
    Ok(command)
}

/// Runs a command, given as its program and arguments, on this terminal. Blocks until it exits, and returns
/// whether it succeeded.
pub fn run_attached(command: &[OsString]) -> io::Result<bool> {
    let (program, args) = command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    Ok(Command::new(program).args(args).status()?.success())
}

/// Exits with code 3 and the message `why` if the process is still running after `time` of real time.
pub fn exit_after(time: std::time::Duration, why: &'static str) {
    std::thread::spawn(move || {
        std::thread::sleep(time);
        eprintln!("not done after {} s: {why}", time.as_secs());
        std::process::exit(3);
    });
}

/// Path of this executable.
pub fn current_exe() -> io::Result<std::path::PathBuf> {
    std::env::current_exe()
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

/// Number of cores that this process may use.
pub fn core_count() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

#[cfg(test)]
mod tests {
    #[cfg(target_os = "linux")]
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
