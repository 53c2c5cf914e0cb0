//! Direct access to the segment files in a disk's directory.

use std::path::{Path, PathBuf};

use env::{Disk, OpenMode};
use types::Result;

/// The segment directory, relative to the disk's.
const SEGMENTS: &str = "seg";

/// Paths of the segments, in order.
pub fn list(disk: &dyn Disk, root: &Path) -> Result<Vec<PathBuf>> {
    let dir = root.join(SEGMENTS);
    Ok(disk.read_dir(&dir)?.into_iter().map(|name| dir.join(name)).collect())
}

/// True for the path of a segment.
pub fn is_segment(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "seg")
}

/// Total size of the segments in bytes.
pub fn size(disk: &dyn Disk, root: &Path) -> Result<u64> {
    let sizes = list(disk, root)?.into_iter().map(|path| Ok(disk.metadata(&path)?.size));
    sizes.sum()
}

/// Evicts the segments from the page cache.
pub fn uncache(disk: &dyn Disk, root: &Path) -> Result<()> {
    for path in list(disk, root)? {
        let file = disk.open(&path, OpenMode::Read)?;
        file.uncache(0..file.len()?);
    }
    Ok(())
}
