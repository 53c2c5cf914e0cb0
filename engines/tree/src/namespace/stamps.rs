//! Stamps of folders, at a cost that grows with a drive's shared folders and not with its files (decision 0062).

use std::collections::{BTreeMap, BTreeSet};

use kv::Read;
use proto::namespace::Kind;
use proto::stamps::{FolderRights, FolderStamp, FolderStamps, StampFolders};
use types::{Error, InodeId, Name, NamespaceId, Result};

use super::key::of_dirent;
use super::read::{below, client_read, resolve, tree_row};
use super::row::DirentRow;
use super::sharing::nesting::{mounts_below, origins};
use crate::digest;
use crate::row::load;

/// The caller's rights in a namespace; `None` if they may not see it.
pub type RightsIn<'a> = &'a dyn Fn(NamespaceId) -> Result<Option<FolderRights>>;

/// A mount below the folder.
struct MountStamp {
    /// It is an entry of the folder itself.
    is_entry: bool,
    target: NamespaceId,
    /// That of its target alone; `None` unless that is nested here and visible.
    stamp: Option<FolderStamp>,
}

/// Stamps a folder and some of its subfolders. Nothing inside a shared folder that the caller may not see counts.
pub fn stamp_folders(
    state: &dyn Read,
    request: &StampFolders,
    rights_in: RightsIn<'_>,
) -> Result<FolderStamps> {
    let StampFolders { view, path, names } = request;
    let id = view.namespace;
    let (row, dir) = client_read(|| Ok((tree_row(state, id)?, resolve(state, id, path)?)))?;
    if dir.kind != Kind::Dir {
        return Err(Error::not_found(format!("there is no folder {path}")));
    }
    let rights = rights_in(id)?.ok_or_else(|| {
        Error::denied("you may not look into this folder").because(types::reason::no_access())
    })?;
    let found =
        client_read(|| Ok(mounts_below(state, (id, row.root), path, &origins(state, id, row.root)?)?))?;
    let (mut mounts, mut visible) = (BTreeMap::<Name, Vec<MountStamp>>::new(), BTreeSet::from([id]));
    for mount in found {
        let rest = &mount.names[path.names().len()..];
        let Some(name) = rest.first().filter(|_| visible.contains(&mount.holder)) else { continue };
        let mut stamp = None;
        if let Some(nested) = &mount.nested
            && let Some(rights) = rights_in(mount.target)?
        {
            visible.insert(mount.target);
            stamp = Some(stamp_dir(state, nested.row.root, &nested.row.owner, rights)?);
        }
        mounts.entry(name.clone()).or_default().push(MountStamp {
            is_entry: rest.len() == 1,
            target: mount.target,
            stamp,
        });
    }
    let subfolder = |name: &Name| {
        let within = mounts.get(name).map_or(&[][..], Vec::as_slice);
        if let Some((first, inner)) = within.split_first().filter(|(first, _)| first.is_entry) {
            return Ok(first.stamp.clone().map(|stamp| inner.iter().fold(stamp, add_mount)));
        }
        let entry = client_read(|| Ok(load::<DirentRow>(state, &of_dirent(dir.inode, name.as_str()))?))?;
        let Some(entry) = entry.filter(|entry| entry.kind == Kind::Dir) else { return Ok(None) };
        Ok(Some(within.iter().fold(stamp_dir(state, entry.inode, &row.owner, rights)?, add_mount)))
    };
    let own = mounts.values().flatten().fold(stamp_dir(state, dir.inode, &row.owner, rights)?, add_mount);
    Ok(FolderStamps { seq: row.seq, own, named: names.iter().map(subfolder).collect::<Result<_>>()? })
}

/// The stamp of a directory within its own namespace.
fn stamp_dir(state: &dyn Read, inode: InodeId, owner: &str, rights: FolderRights) -> Result<FolderStamp> {
    let below = client_read(|| Ok(below(state, inode)?))?;
    let totals = below.contents.totals;
    let hash = digest::hash(
        &inode.0.to_be_bytes(),
        &proto::encode_plain(&(below.change_count, totals.digest, rights)),
    );
    let digest = u128::from_le_bytes(*hash.first_chunk().expect("a hash has 32 bytes"));
    let (nested, references) = Default::default();
    Ok(FolderStamp {
        inode,
        digest,
        bytes: totals.bytes,
        owner: owner.to_owned(),
        rights,
        nested,
        references,
    })
}

fn add_mount(mut sum: FolderStamp, mount: &MountStamp) -> FolderStamp {
    match &mount.stamp {
        Some(stamp) => {
            (sum.digest, sum.bytes) =
                (sum.digest.wrapping_add(stamp.digest), sum.bytes.saturating_add(stamp.bytes));
            sum.nested.push(mount.target);
        }
        None => sum.references.push(mount.target),
    }
    sum
}
