//! Names with a special meaning. Pure.

use types::InodeId;

/// The directory at the root of a namespace that holds CloudSync's own data.
pub const RESERVED: &str = ".cloudsync";

/// Names that programs usually remove or rename within moments.
pub fn looks_temporary(name: &str) -> bool {
    ["~", ".tmp", ".lock"].iter().any(|end| name.ends_with(end))
}

/// The name that an entry has in the cluster for a moment, between two steps of a move.
pub fn moved_aside(inode: InodeId) -> String {
    format!(".cloudsync-move-{inode}")
}
