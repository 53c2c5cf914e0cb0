//! Reserves disk space for opening a store. Opening writes, so a store on a full disk would otherwise be
//! unreadable.
//!
//! Owns: the reserve file. RocksDB ignores files with unknown names.

use std::path::Path;

use env::disk::{Disk, OpenMode, RealDisk};

use crate::limits::{STORE_RESERVE_FREE_MIN, STORE_RESERVE_SIZE};

const FILE: &str = "reserve";

/// Creates the reserve if enough space is free. The store works without it.
pub fn ensure(dir: &Path) {
    let path = dir.join(FILE);
    let has_space = || RealDisk.space(dir).is_ok_and(|space| space.free >= STORE_RESERVE_FREE_MIN);
    if RealDisk.exists(&path) || !has_space() {
        return;
    }
    let reserved = RealDisk.open(&path, OpenMode::Create).and_then(|file| file.allocate(STORE_RESERVE_SIZE));
    if let Err(e) = reserved {
        tracing::debug!(path = %path.display(), "cannot reserve disk space for opening this store: {e}");
        release(dir);
    }
}

/// Deletes the reserve. Returns false if there was none.
pub fn release(dir: &Path) -> bool {
    RealDisk.remove_file(&dir.join(FILE)).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn space_is_reserved_until_it_is_needed() {
        let dir = env::testing::temp_dir();
        assert!(!release(dir.path()), "there is none yet");
        ensure(dir.path());
        ensure(dir.path());
        assert!(release(dir.path()));
        assert!(RealDisk.read_dir(dir.path()).unwrap().is_empty());
    }
}
