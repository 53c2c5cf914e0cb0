//! Processes on Windows.

use std::io;
use std::os::windows::io::{AsRawHandle, FromRawHandle, IntoRawHandle, OwnedHandle};
use std::os::windows::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::ptr::null;
use std::sync::LazyLock;
use std::time::Duration;

use windows_sys::Win32::Foundation::{
    FILETIME, HANDLE_FLAG_INHERIT, SYSTEMTIME, SetHandleInformation, WAIT_TIMEOUT,
};
use windows_sys::Win32::System::Console::{
    CONSOLE_SCREEN_BUFFER_INFO, ENABLE_VIRTUAL_TERMINAL_PROCESSING, GetConsoleMode,
    GetConsoleScreenBufferInfo, GetStdHandle, STD_ERROR_HANDLE, STD_INPUT_HANDLE, STD_OUTPUT_HANDLE,
    SetConsoleMode, SetStdHandle,
};
use windows_sys::Win32::System::LibraryLoader::{GetModuleHandleW, GetProcAddress};
use windows_sys::Win32::System::Power::{GetSystemPowerStatus, SYSTEM_POWER_STATUS};
use windows_sys::Win32::System::SystemInformation::GetTickCount64;
use windows_sys::Win32::System::Threading::{
    CREATE_NEW_PROCESS_GROUP, CREATE_NO_WINDOW, OpenProcess, PROCESS_SYNCHRONIZE, WaitForSingleObject,
};
use windows_sys::Win32::System::Time::{
    FileTimeToSystemTime, SystemTimeToFileTime, SystemTimeToTzSpecificLocalTime,
};

use super::files::EPOCH_TICKS;
use super::{check, stores, wide};
use crate::process::{Signal, UMASK_USUAL};

const TICKS_PER_SECOND: i64 = 10_000_000;

/// Gives the program a console of its own, without a window.
pub(crate) fn detach(command: &mut Command) {
    // It would also inherit our own standard handles, and keep whoever reads them waiting.
    for standard in [STD_INPUT_HANDLE, STD_OUTPUT_HANDLE, STD_ERROR_HANDLE] {
        // SAFETY: neither call touches memory, and an invalid handle only makes the second fail.
        unsafe { SetHandleInformation(GetStdHandle(standard), HANDLE_FLAG_INHERIT, 0) };
    }
    command.creation_flags(CREATE_NO_WINDOW | CREATE_NEW_PROCESS_GROUP);
}

/// Runs a program without a console window. Returns what it wrote to standard error if it fails.
pub fn run_hidden(program: &Path, args: &[std::ffi::OsString]) -> io::Result<Option<String>> {
    let mut command = Command::new(program);
    detach(command.args(args));
    let output = command.output()?;
    Ok((!output.status.success()).then(|| String::from_utf8_lossy(&output.stderr).into_owned()))
}

/// Runs a line of `cmd` text with these further arguments, which are not interpreted. Blocks until it exits, and
/// returns whether it succeeded.
pub fn run_in_shell(line: &str, args: &[PathBuf]) -> io::Result<bool> {
    // A variable is expanded once, so a `%` in its value stays. No path contains a quotation mark.
    let names: Vec<String> = (0..args.len()).map(|at| format!("ARGUMENT_{at}")).collect();
    let quoted: String = names.iter().map(|name| format!(" \"%{name}%\"")).collect();
    let mut command = Command::new("cmd.exe");
    command.envs(names.iter().zip(args)).raw_arg(format!("/d /v:off /s /c \"{line}{quoted}\""));
    Ok(command.status()?.success())
}

/// True while `pid` runs.
pub fn is_running(pid: u32) -> bool {
    // SAFETY: the handle is checked, and nothing else owns it.
    unsafe {
        let process = OpenProcess(PROCESS_SYNCHRONIZE, 0, pid);
        !process.is_null()
            && WaitForSingleObject(OwnedHandle::from_raw_handle(process).as_raw_handle(), 0) == WAIT_TIMEOUT
    }
}

/// Exits immediately, without joining threads or cleaning up.
pub fn exit_now(code: i32) -> ! {
    std::process::exit(code)
}

/// Exits with the code that a Unix shell reports for `signal`.
pub fn exit_by_signal(signal: Signal) -> ! {
    exit_now(128 + signal.number())
}

/// Does nothing: Ctrl-C ends the process again once nothing listens for it.
pub fn stop_handling(_: Signal) {}

impl Signal {
    pub(crate) fn number(self) -> i32 {
        if self == Signal::Interrupt { 2 } else { 15 }
    }
}

/// Redirects standard error to a file, including output that bypasses the logger, such as panics.
pub fn write_errors_to(path: &Path) -> io::Result<()> {
    let file = std::fs::OpenOptions::new().create(true).append(true).open(path)?;
    // SAFETY: the handle is never closed, since another thread may be about to write to it.
    check(unsafe { SetStdHandle(STD_ERROR_HANDLE, file.into_raw_handle()) })
}

/// Makes an older console understand the sequences that colour and erase text.
pub(crate) fn enable_escape_sequences() {
    let mut mode = 0;
    // SAFETY: `mode` is a valid place, and a handle that is no console only makes the calls fail.
    unsafe {
        let console = GetStdHandle(STD_ERROR_HANDLE);
        if GetConsoleMode(console, &mut mode) != 0 {
            SetConsoleMode(console, mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING);
        }
    }
}

/// Width of the terminal on standard error; 80 if there is none.
pub fn terminal_width() -> usize {
    let mut found = CONSOLE_SCREEN_BUFFER_INFO::default();
    // SAFETY: the call fills the struct, or fails.
    match unsafe { GetConsoleScreenBufferInfo(GetStdHandle(STD_ERROR_HANDLE), &mut found) } {
        0 => 80,
        _ => usize::from(found.srWindow.Right.abs_diff(found.srWindow.Left)) + 1,
    }
}

/// The mask from which the permissions of an uploaded stream are derived.
pub fn umask() -> u16 {
    UMASK_USUAL
}

/// Windows has no limit on open files worth mentioning.
pub fn raise_descriptor_limit() -> io::Result<u64> {
    Ok(1 << 20)
}

/// The local time zone's offset from UTC in seconds, including daylight saving, at a Unix time.
pub fn zone_offset(seconds: i64) -> i32 {
    let ticks = seconds.saturating_mul(TICKS_PER_SECOND).saturating_add(EPOCH_TICKS);
    let mut time = FILETIME { dwLowDateTime: ticks as u32, dwHighDateTime: (ticks >> 32) as u32 };
    let (mut universal, mut local) = (SYSTEMTIME::default(), SYSTEMTIME::default());
    // SAFETY: each call reads one struct and fills another. Without a zone, the current one is used.
    let is_converted = unsafe {
        FileTimeToSystemTime(&time, &mut universal) != 0
            && SystemTimeToTzSpecificLocalTime(null(), &universal, &mut local) != 0
            && SystemTimeToFileTime(&local, &mut time) != 0
    };
    let shifted = i64::from(time.dwHighDateTime) << 32 | i64::from(time.dwLowDateTime);
    if is_converted { ((shifted - ticks) / TICKS_PER_SECOND) as i32 } else { 0 }
}

/// The machine's host name.
pub fn host_name() -> String {
    std::env::var("COMPUTERNAME").unwrap_or_default()
}

/// What identifies this installation of the system.
pub fn machine_id() -> Option<String> {
    stores::machine_value(r"SOFTWARE\Microsoft\Cryptography", "MachineGuid")
}

/// Whether the machine is not plugged in.
pub fn is_on_battery() -> bool {
    let mut status = SYSTEM_POWER_STATUS::default();
    // SAFETY: the call fills the struct, or fails.
    unsafe { GetSystemPowerStatus(&mut status) != 0 && status.ACLineStatus == 0 }
}

/// Time since boot, including time spent suspended.
pub(crate) fn boot_time() -> Duration {
    // SAFETY: the call has no arguments.
    Duration::from_millis(unsafe { GetTickCount64() })
}

/// Whether this is Wine rather than Windows.
pub(crate) fn is_wine() -> bool {
    // SAFETY: both names end with a zero, and every process has this library.
    static IS_WINE: LazyLock<bool> = LazyLock::new(|| unsafe {
        GetProcAddress(GetModuleHandleW(wide("ntdll.dll").as_ptr()), c"wine_get_version".as_ptr().cast())
            .is_some()
    });
    *IS_WINE
}
