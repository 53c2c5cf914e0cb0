//! Opens and reads a source file. Blocking.
//!
//! Owns: reading only regular files, even if the path has been replaced, and classifying local errors.
//! Knows nothing of: chunks, the target.

use std::io;
use std::path::Path as LocalPath;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use env::disk::Cause;
use env::{Disk, File, FileKind, Metadata, OpenMode};
use types::limits::INLINE_SIZE_MAX;
use types::{Error, ErrorKind, Result};

/// The result of first opening a file.
#[derive(Debug)]
pub(super) struct Inspection {
    /// Metadata at open time.
    pub before: Metadata,
    /// For a small file: its content, and the path's metadata after the read.
    pub short: Option<(Bytes, Metadata)>,
}

/// Stats a file and reads it completely if it is small. The reported size is only a hint.
pub(super) fn inspect(disk: &dyn Disk, source: &LocalPath) -> Result<Inspection> {
    let (file, before) = open(disk, source)?;
    if before.size > INLINE_SIZE_MAX as u64 {
        return Ok(Inspection { before, short: None });
    }
    let mut bytes = BytesMut::new();
    loop {
        let capacity = INLINE_SIZE_MAX + 1 - bytes.len();
        if capacity == 0 {
            return Ok(Inspection { before, short: None });
        }
        let offset = bytes.len() as u64;
        if file.read_append(&mut bytes, capacity, offset).map_err(unreadable)? == 0 {
            let after = disk.metadata(source).map_err(unreadable)?;
            return Ok(Inspection { before, short: Some((bytes.freeze(), after)) });
        }
    }
}

/// Opens a regular file. Rejects any other kind without blocking on it.
pub(crate) fn open(disk: &dyn Disk, source: &LocalPath) -> Result<(Arc<dyn File>, Metadata)> {
    let file = disk.open(source, OpenMode::ReadEntry).map_err(unreadable)?;
    let found = file.metadata().map_err(unreadable)?;
    if found.kind != FileKind::File {
        return Err(Error::conflict(format!("it is now {}, not a file", kind_name(found.kind))));
    }
    Ok((file, found))
}

/// Human-readable name of a file kind.
pub(super) fn kind_name(kind: FileKind) -> &'static str {
    match kind {
        FileKind::File => "a file",
        FileKind::Dir => "a directory",
        FileKind::Symlink => "a symbolic link",
        FileKind::Pipe => "a named pipe",
        FileKind::Socket => "a socket",
        FileKind::Device => "a device",
    }
}

/// Converts a local read error. Never transient, so the remaining files are still uploaded.
pub(crate) fn unreadable(error: io::Error) -> Error {
    let cause = Cause::of(&error);
    let error = Error::from(error);
    match (error.is_transient(), cause) {
        (false, _) => error,
        (true, Cause::Medium) => Error::new(ErrorKind::Corrupt, error.message()),
        (true, _) => Error::new(ErrorKind::Invalid, error.message()),
    }
}

#[cfg(test)]
mod tests {
    use env::disk::SimDisk;

    use super::*;

    const PATH: &str = "/f";

    fn write(disk: &SimDisk, bytes: &[u8]) {
        let file = disk.open(LocalPath::new(PATH), OpenMode::Create).unwrap();
        file.write_at(&[bytes], 0).unwrap();
    }

    #[test]
    fn short_files_are_read_at_once() {
        for (size, is_short) in [(0, true), (1, true), (4096, true), (4097, false), (9000, false)] {
            let disk = SimDisk::new(0);
            write(&disk, &vec![7; size]);
            let inspection = inspect(&disk, LocalPath::new(PATH)).unwrap();
            assert_eq!(inspection.before.size, size as u64);
            assert_eq!(
                inspection.short.map(|(bytes, after)| (bytes.len(), after)),
                is_short.then_some((size, inspection.before))
            );
        }
    }

    #[test]
    fn only_files_are_read() {
        let disk = SimDisk::new(0);
        let error_of = |disk: &SimDisk| inspect(disk, LocalPath::new(PATH)).unwrap_err();
        assert_eq!(error_of(&disk).kind(), ErrorKind::NotFound);
        for (kind, want) in [(FileKind::Pipe, "a named pipe"), (FileKind::Device, "a device")] {
            disk.put_special(LocalPath::new(PATH), kind);
            assert_eq!(error_of(&disk).message(), format!("it is now {want}, not a file"));
        }
        disk.remove_file(LocalPath::new(PATH)).unwrap();
        disk.symlink(LocalPath::new("/g"), LocalPath::new(PATH)).unwrap();
        assert!(!error_of(&disk).is_transient());
    }

    #[test]
    fn a_file_error_never_ends_the_transfer() {
        for code in 1..133 {
            let error = unreadable(io::Error::from_raw_os_error(code));
            assert!(!error.is_transient(), "{error}");
        }
        let error = unreadable(io::Error::from_raw_os_error(5));
        assert_eq!((error.kind(), error.message()), (ErrorKind::Corrupt, "Input/output error (os error 5)"));
    }
}
