//! Looks at a directory without changing it. Blocking.
//!
//! Owns: what a directory holds, and where it really is.
//! Knows nothing of: what follows from that.

use std::path::{Component, Path, PathBuf};

use types::Error;

use super::judge::Finding;
use crate::limits::SYMLINK_COUNT_MAX;

/// Probes a directory.
pub(super) fn find(disk: &dyn env::Disk, path: &Path) -> Finding {
    match disk.metadata(path) {
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Finding::Absent,
        Err(e) => return Finding::Unusable(Error::from(e).message().to_owned()),
        Ok(_) => {}
    }
    match segments::identify(disk, path) {
        Ok(Some(identity)) => Finding::Disk(identity),
        Ok(None) => Finding::Empty,
        Err(e) => Finding::Unusable(e.message().to_owned()),
    }
}

/// Resolves a path's symlinks and `..`, so that all spellings of a directory are equal. The directory need not exist.
pub(super) fn place_of(disk: &dyn env::Disk, path: &Path) -> PathBuf {
    let (mut place, mut links) = (PathBuf::new(), 0);
    let mut rest = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    loop {
        let mut components = rest.components();
        let Some(first) = components.next() else { return place };
        let mut after = components.as_path().to_owned();
        match first {
            Component::CurDir => {}
            Component::ParentDir => drop(place.pop()),
            name => place.push(name),
        }
        if links < SYMLINK_COUNT_MAX
            && let Ok(target) = disk.read_link(&place)
        {
            place.pop();
            (after, links) = (target.join(after), links + 1);
        }
        rest = after;
    }
}
