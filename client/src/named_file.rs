//! Reads a file that a user has named, such as a configuration or a list of accounts.

use std::io::{self, Read};
use std::path::Path;

use env::{Disk, OpenMode};

use crate::limits::NAMED_FILE_MIB_MAX;

/// Refuses a file that is far too large to be meant, before it fills the memory.
pub fn read_named_file(disk: &dyn Disk, path: &Path) -> io::Result<Vec<u8>> {
    if disk.open(path, OpenMode::Read)?.len()? > NAMED_FILE_MIB_MAX << 20 {
        return Err(too_large());
    }
    disk.read(path)
}

/// The same for one that comes through a pipe.
pub fn read_piped_file(pipe: impl Read) -> io::Result<Vec<u8>> {
    let (size_max, mut bytes) = (NAMED_FILE_MIB_MAX << 20, Vec::new());
    let size = pipe.take(size_max + 1).read_to_end(&mut bytes)?;
    if size as u64 > size_max { Err(too_large()) } else { Ok(bytes) }
}

fn too_large() -> io::Error {
    let text = format!("it is larger than {NAMED_FILE_MIB_MAX} MiB: check that it is the right file");
    io::Error::new(io::ErrorKind::InvalidInput, text)
}
