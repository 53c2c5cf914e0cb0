//! Where a disk's index lies: on the disk, or apart from it on a faster device (decision 0076).
//!
//! Owns: moving it between the two, and never using one that another has succeeded. An index on the disk always wins, since
//! whoever wrote to the disk without the other has left one there. A random token pairs the disk with an index apart.

use std::path::{Path, PathBuf};

use env::{Disk, Env};
use types::{DiskUuid, ErrorKind, Result};

use super::{NAME, OpenKv, Tables, paths};

/// The file on the disk that names its index on another device.
const PAIRING: &str = "PAIRING";

/// A node's directory for indexes that lie apart from their disks.
#[derive(Clone, Debug)]
pub struct IndexShelf {
    /// It has a directory for each disk, named by its UUID.
    pub dir: PathBuf,
    /// Whether indexes move there. Otherwise they move back to their disks.
    pub is_used: bool,
}

/// Brings an index to its place, unless the disk `is_read_only`. Returns the directory that has it.
pub(crate) fn settle(
    env: &Env,
    (root, uuid): (&Path, DiskUuid),
    shelf: &IndexShelf,
    is_read_only: bool,
    open: &OpenKv,
) -> Result<PathBuf> {
    let (disk, own) = (&*env.disk, shelf.dir.join(uuid.to_string()));
    let on_disk = paths(disk, root)?;
    let token = disk.read(&root.join(PAIRING)).ok().filter(|_| on_disk.is_empty());
    let paired = token.map(|token| own.join(types::hex(token))).filter(|dir| disk.exists(dir));
    match paired {
        Some(dir) if shelf.is_used || is_read_only => return Ok(dir),
        Some(dir) => copy(disk, &dir, root, open)?,
        None => {}
    }
    if disk.exists(&own) {
        disk.remove_dir_all(&own)?;
    }
    if !shelf.is_used || is_read_only {
        return Ok(root.to_owned());
    }
    let token: [u8; 16] = env.random.bytes();
    let dir = own.join(types::hex(token));
    disk.create_dir_durably(&dir)?;
    copy(disk, root, &dir, open)?;
    disk.write_atomic(&root.join(PAIRING), &token)?;
    for path in on_disk {
        disk.remove_dir_all(&path)?;
    }
    disk.sync_dir(root)?;
    Ok(dir)
}

/// Copies the index in one directory to another. A damaged one is left behind, and is rebuilt.
fn copy(disk: &dyn Disk, from: &Path, to: &Path, open: &OpenKv) -> Result<()> {
    let Some(source) = paths(disk, from)?.pop() else { return Ok(()) };
    tracing::info!("moving the index {} to {}", source.display(), to.display());
    disk.create_dir_durably(&to.join(NAME))?;
    let target = Tables::new(open(&to.join(NAME))?);
    match open(&source).and_then(|kv| Tables::new(kv).copy_to(&target)) {
        Err(error) if error.kind() == ErrorKind::Corrupt => Ok(()),
        copied => copied,
    }
}
