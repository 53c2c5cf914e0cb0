//! File system metadata.

use types::Nanos;

/// The type of a directory entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// A regular file.
    File,
    /// A directory, with or without entries.
    Dir,
    /// A symbolic link, whatever it points to.
    Symlink,
    /// A named pipe.
    Pipe,
    /// A Unix domain socket.
    Socket,
    /// A block or character device.
    Device,
}

/// An entry's metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metadata {
    /// The type of a directory entry.
    pub kind: FileKind,
    /// Length in bytes, for files only. Some, as in /proc, report 0 but have content.
    pub size: u64,
    /// Last change of the content.
    pub modified: Nanos,
    /// Last change of content, attributes or name, which programs cannot set; 0 if it is not recorded.
    pub changed: Nanos,
    /// Permission bits, where the file system has them.
    pub mode: Option<u16>,
    /// Last change with the full resolution of the file system, and the inode: equal values mean "not replaced or
    /// rewritten in between".
    pub stamp: (u64, u64),
    /// The device id. With the inode in `stamp`, it identifies hard links.
    pub device: u64,
    /// The hard link count.
    pub links: u64,
    /// It belongs to the user that this process runs as.
    pub is_own: bool,
}

impl Metadata {
    /// True for a regular file.
    pub fn is_file(&self) -> bool {
        self.kind == FileKind::File
    }

    /// True for a directory; false for a symbolic link to one.
    pub fn is_dir(&self) -> bool {
        self.kind == FileKind::Dir
    }
}
