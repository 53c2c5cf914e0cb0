//! Classifies I/O errors by what they imply about the disk.

use std::io;

/// The source of an I/O error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// A media error on these bytes; others may be fine.
    Medium,
    /// The device is unresponsive or misbehaving; the state of all data is unknown.
    Device,
    /// This process or machine lacks descriptors, memory or time at the moment; the disk is fine.
    Resource,
    /// Out of space; the disk is fine.
    Space,
}

impl Cause {
    /// Classifies an error.
    pub fn of(error: &io::Error) -> Self {
        match error.raw_os_error() {
            #[cfg(unix)]
            Some(code) => Self::of_errno(code),
            #[cfg(windows)]
            Some(code) => Self::of_windows_code(code),
            None => match error.kind() {
                io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge => {
                    Cause::Space
                }
                io::ErrorKind::Interrupted
                | io::ErrorKind::WouldBlock
                | io::ErrorKind::OutOfMemory
                | io::ErrorKind::ResourceBusy => Cause::Resource,
                _ => Cause::Device,
            },
        }
    }

    #[cfg(unix)]
    fn of_errno(code: i32) -> Self {
        use libc::{EAGAIN, EBUSY, EINTR, EMFILE, ENFILE, ENOBUFS, ENOMEM};
        match code {
            // A bad sector, a failed integrity check, a target failure and file system corruption.
            libc::EIO | libc::ENODATA | libc::EILSEQ | libc::EBADMSG => Cause::Medium,
            #[cfg(target_os = "linux")]
            libc::EREMOTEIO | libc::EUCLEAN => Cause::Medium,
            EMFILE | ENFILE | ENOMEM | ENOBUFS | EINTR | EAGAIN | EBUSY => Cause::Resource,
            libc::ENOSPC | libc::EDQUOT | libc::EFBIG => Cause::Space,
            _ => Cause::Device,
        }
    }

    #[cfg(any(windows, test))]
    fn of_windows_code(code: i32) -> Self {
        match code {
            // CRC, SECTOR_NOT_FOUND, IO_DEVICE, FILE_CORRUPT, DISK_CORRUPT.
            23 | 27 | 1117 | 1392 | 1393 => Cause::Medium,
            // TOO_MANY_OPEN_FILES, NOT_ENOUGH_MEMORY, OUTOFMEMORY, SHARING_ and LOCK_VIOLATION, NO_SYSTEM_RESOURCES.
            4 | 8 | 14 | 32 | 33 | 1450 => Cause::Resource,
            // HANDLE_DISK_FULL, DISK_FULL, FILE_TOO_LARGE, DISK_QUOTA_EXCEEDED.
            39 | 112 | 223 | 1295 => Cause::Space,
            _ => Cause::Device,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_numbers_are_not_read_as_linux_ones() {
        // On Linux, 5 is a bad sector and 28 a full disk.
        let want = [Cause::Space, Cause::Resource, Cause::Medium, Cause::Device, Cause::Device];
        assert_eq!([112, 32, 23, 5, 28].map(Cause::of_windows_code), want);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn errors_are_classified_by_remedy() {
        for (code, want) in [
            (libc::EIO, Cause::Medium),
            (libc::ENODATA, Cause::Medium),
            (libc::EUCLEAN, Cause::Medium),
            (libc::EMFILE, Cause::Resource),
            (libc::ENFILE, Cause::Resource),
            (libc::ENOMEM, Cause::Resource),
            (libc::EINTR, Cause::Resource),
            (libc::EAGAIN, Cause::Resource),
            (libc::ENOSPC, Cause::Space),
            (libc::EDQUOT, Cause::Space),
            (libc::ENODEV, Cause::Device),
            (libc::EROFS, Cause::Device),
            (libc::ESTALE, Cause::Device),
        ] {
            assert_eq!(Cause::of(&io::Error::from_raw_os_error(code)), want, "{code}");
        }
        assert_eq!(Cause::of(&io::ErrorKind::StorageFull.into()), Cause::Space);
        assert_eq!(Cause::of(&io::ErrorKind::OutOfMemory.into()), Cause::Resource);
        assert_eq!(Cause::of(&io::Error::other("anything")), Cause::Device);
    }
}
