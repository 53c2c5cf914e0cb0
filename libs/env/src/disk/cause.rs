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
            // Linux errors for a bad sector, a failed integrity check, a target failure and file system
            // corruption.
            Some(
                libc::EIO | libc::ENODATA | libc::EILSEQ | libc::EREMOTEIO | libc::EUCLEAN | libc::EBADMSG,
            ) => Cause::Medium,
            Some(
                libc::EMFILE
                | libc::ENFILE
                | libc::ENOMEM
                | libc::ENOBUFS
                | libc::EINTR
                | libc::EAGAIN
                | libc::EBUSY,
            ) => Cause::Resource,
            Some(libc::ENOSPC | libc::EDQUOT | libc::EFBIG) => Cause::Space,
            Some(_) => Cause::Device,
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
}

#[cfg(test)]
mod tests {
    use super::*;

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
