//! The system's numbers for the errors that the simulated and the faulty disk report.

#[cfg(target_os = "macos")]
pub(super) use libc::EBADMSG as EUCLEAN;
#[cfg(target_os = "linux")]
pub(super) use libc::EUCLEAN;
#[cfg(unix)]
pub(super) use libc::{EBADF, EIO, ELOOP, EMFILE, ENODEV, ENOMEM, ENOSPC, EROFS, ESTALE};
#[cfg(windows)]
pub(super) use windows::*;

#[cfg(windows)]
mod windows {
    use windows_sys::Win32::Foundation as system;

    pub const EBADF: i32 = system::ERROR_INVALID_HANDLE as i32;
    pub const EIO: i32 = system::ERROR_IO_DEVICE as i32;
    pub const ELOOP: i32 = system::ERROR_CANT_RESOLVE_FILENAME as i32;
    pub const EMFILE: i32 = system::ERROR_TOO_MANY_OPEN_FILES as i32;
    pub const ENODEV: i32 = system::ERROR_NOT_READY as i32;
    pub const ENOMEM: i32 = system::ERROR_NOT_ENOUGH_MEMORY as i32;
    pub const ENOSPC: i32 = system::ERROR_DISK_FULL as i32;
    pub const EROFS: i32 = system::ERROR_WRITE_PROTECT as i32;
    pub const ESTALE: i32 = system::ERROR_FILE_INVALID as i32;
    pub const EUCLEAN: i32 = system::ERROR_FILE_CORRUPT as i32;
}
