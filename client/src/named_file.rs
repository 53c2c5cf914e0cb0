//! Reads a file that a user has named, such as a configuration or a list of accounts.

use std::io;
use std::path::Path;

use env::{Disk, OpenMode};

use crate::limits::NAMED_FILE_MIB_MAX;

/// Refuses a file that is far too large to be meant, before it fills the memory.
pub fn read_named_file(disk: &dyn Disk, path: &Path) -> io::Result<Vec<u8>> {
    if disk.open(path, OpenMode::Read)?.len()? > NAMED_FILE_MIB_MAX << 20 {
        let text = format!("it is larger than {NAMED_FILE_MIB_MAX} MiB: check that it is the right file");
        return Err(io::Error::new(io::ErrorKind::InvalidInput, text));
    }
    disk.read(path)
}
