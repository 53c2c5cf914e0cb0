//! What would leave with an entry.

use kv::Read;
use proto::namespace::Kind;
use types::{Error, NamespaceId, Path, Result};

use crate::failure::{Failure, Halt, refuse};
use crate::namespace::read::{below, client_read, tree_row};
use crate::namespace::row::{DirentRow, NamespaceRow};
use crate::namespace::sharing::nesting::{mounts_below, origins};

/// A shared folder at or below an entry that is to leave.
#[derive(Clone, Debug)]
pub struct CarriedFolder {
    /// The namespace that its mount leads to.
    pub id: NamespaceId,
    pub(in crate::namespace) row: NamespaceRow,
    pub(in crate::namespace) depth: usize,
}

/// The shared folders at or below a path, outer ones first. It refuses one that other people would read at a new owner.
pub fn carried_folders(state: &dyn Read, id: NamespaceId, path: &Path) -> Result<Vec<CarriedFolder>> {
    client_read(|| folders_at(state, id, path))
}

pub fn folders_at(state: &dyn Read, id: NamespaceId, top: &Path) -> Result<Vec<CarriedFolder>, Failure> {
    let (outer, mut folders) = (tree_row(state, id)?, Vec::new());
    for mount in mounts_below(state, (id, outer.root), top, &origins(state, id, outer.root)?)? {
        let path = Path::try_from(mount.names).unwrap_or_else(|_| top.clone());
        let what = match mount.nested {
            Some(nested) if nested.is_closed => "is closed to the people around it",
            Some(nested) if nested.row.owner == outer.owner => {
                folders.push(CarriedFolder { id: mount.target, row: nested.row, depth: mount.depth });
                continue;
            }
            _ => "is somebody else's shared folder",
        };
        return refuse(
            Error::invalid(format!("{path} {what}, so it cannot go to another owner: move it out first"))
                .because(types::reason::stays_with_owner(&path)),
        );
    }
    Ok(folders)
}

/// The number of entries at and below `top`, their bytes, and the sum of their digests.
pub fn measure(
    state: &dyn Read,
    top: &DirentRow,
    folders: &[CarriedFolder],
) -> Result<(u64, u64, u128), Halt> {
    let (mut count, mut bytes, mut digest) = (1, if top.kind == Kind::File { top.size } else { 0 }, 0u128);
    let own = (top.kind == Kind::Dir).then_some(top.inode);
    for dir in own.into_iter().chain(folders.iter().map(|folder| folder.row.root)) {
        let totals = below(state, dir)?.contents.totals;
        count += totals.files + totals.dirs;
        bytes = bytes.saturating_add(totals.bytes);
        digest = digest.wrapping_add(u128::from_le_bytes(totals.digest));
    }
    Ok((count, bytes, digest))
}
