//! Reads that bypass the page cache.

use std::fs;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;

use bytes::{Buf, Bytes, BytesMut};

use crate::disk::File;

/// Opens a file again, if its file system allows such reads. The flag would otherwise apply to all users of the handle.
pub(super) fn reopen(file: &fs::File) -> Option<fs::File> {
    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    fs::OpenOptions::new().read(true).custom_flags(libc::O_DIRECT | libc::O_NOATIME).open(path).ok()
}

/// Reads any range of such a file, whose offsets, sizes and buffers must all be aligned to a `page`. `None` if that is not
/// enough, or the file ends first.
pub(super) fn read(file: &dyn File, page: usize, count: usize, offset: u64) -> io::Result<Option<Bytes>> {
    let lead = (offset % page as u64) as usize;
    let size = (lead + count).next_multiple_of(page);
    let mut bytes = BytesMut::with_capacity(page + size);
    let padding = bytes.as_ptr().addr().wrapping_neg() % page;
    bytes.resize(padding, 0);
    match file.read_append(&mut bytes, size, offset - lead as u64) {
        Ok(read) if read >= lead + count => {}
        Err(e) if !matches!(e.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Interrupted) => {
            return Err(e);
        }
        _ => return Ok(None),
    }
    bytes.advance(padding + lead);
    bytes.truncate(count);
    Ok(Some(bytes.freeze()))
}
