//! The encoding of an item and its index keys (docs/internals/formats/sync-state.md).

use std::borrow::Cow;
use std::fmt::Display;

use client::loose_key;
use proto::namespace::Kind;
use serde::{Deserialize, Serialize};
use types::limits::INLINE_SIZE_MAX;
use types::{ChunkId, Error, Result};

use crate::item::{Data, Fingerprint, Item, ItemId, RemoteEntry, Sent, TreeNode};

/// An item in postcard encoding. A node equal to the base, as nearly all are, takes one byte.
#[derive(Serialize, Deserialize)]
struct Row<'a> {
    kind: Kind,
    base: Cow<'a, Option<TreeNode>>,
    local: Option<Cow<'a, Option<TreeNode>>>,
    remote: Option<Cow<'a, Option<TreeNode>>>,
    entry: Cow<'a, Option<RemoteEntry>>,
    fingerprint: Option<Fingerprint>,
    sent: Cow<'a, Option<Sent>>,
    successor: Option<ItemId>,
    is_excluded: bool,
}

/// The indexed columns of an item.
pub(super) struct Keys {
    /// The parent, name key and inode on disk.
    pub local: [Option<i64>; 3],
    /// The same in the cluster.
    pub remote: [Option<i64>; 3],
    /// The key of the local content.
    pub content: Option<i64>,
    /// The trees disagree.
    pub is_dirty: bool,
    /// See [`Item::is_excluded`].
    pub is_excluded: bool,
}

impl Keys {
    pub(super) fn of(item: &Item) -> Self {
        let columns = |node: Option<&TreeNode>, inode: Option<u64>| {
            let at = node.map(|node| &node.at);
            [at.map(|at| at.parent.0), at.map(|at| name_key(&at.name)), inode.map(|inode| inode as i64)]
        };
        let content = match (&item.local, item.fingerprint) {
            (Some(TreeNode { data: Data::File(root), .. }), Some(fingerprint))
                if fingerprint.size > INLINE_SIZE_MAX as u64 =>
            {
                Some(content_key(root))
            }
            _ => None,
        };
        Self {
            local: columns(item.local.as_ref(), item.fingerprint.map(|fingerprint| fingerprint.inode)),
            remote: columns(item.remote.as_ref(), item.entry.as_ref().map(|entry| entry.inode.0)),
            content,
            is_dirty: !item.is_synced(),
            is_excluded: item.is_excluded,
        }
    }
}

/// Equal for names that any file system could confuse, and rarely for others.
pub(super) fn name_key(name: &str) -> i64 {
    content_key(&chunk::chunk_id(loose_key(name).as_bytes()))
}

/// The first six bytes of a hash.
pub(super) fn content_key(hash: &ChunkId) -> i64 {
    hash.0[..6].iter().fold(0, |key, byte| key << 8 | i64::from(*byte)) - (1 << 47)
}

pub(super) fn encode(item: &Item) -> Vec<u8> {
    let row = Row {
        kind: item.kind,
        base: Cow::Borrowed(&item.base),
        local: (item.local != item.base).then_some(Cow::Borrowed(&item.local)),
        remote: (item.remote != item.base).then_some(Cow::Borrowed(&item.remote)),
        entry: Cow::Borrowed(&item.entry),
        fingerprint: item.fingerprint,
        sent: Cow::Borrowed(&item.sent),
        successor: item.successor,
        is_excluded: item.is_excluded,
    };
    postcard::to_vec(&row).expect("a row can be encoded")
}

pub(super) fn decode(bytes: &[u8]) -> Result<Item> {
    let Row { kind, base, local, remote, entry, fingerprint, sent, successor, is_excluded } =
        postcard::from_bytes(bytes).map_err(damaged)?;
    let [local, remote] = [local, remote].map(|node| node.unwrap_or_else(|| base.clone()).into_owned());
    let (base, entry, sent) = (base.into_owned(), entry.into_owned(), sent.into_owned());
    Ok(Item { kind, base, local, remote, entry, fingerprint, sent, successor, is_excluded })
}

pub(super) fn damaged(cause: impl Display) -> Error {
    Error::corrupt(format!("the sync state is damaged: {cause}"))
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use proto::namespace::Attributes;
    use types::{InodeId, Nanos, VersionId, hex};

    use super::*;
    use crate::item::Location;

    #[test]
    fn rows_of_version_1_are_frozen() {
        let at = |name: &str| Location { parent: ItemId(3), name: name.into() };
        let base = TreeNode { at: at("a"), data: Data::File(ChunkId([7; 32])), is_executable: true };
        let attributes = Attributes::at(Nanos(5));
        let item = Item {
            local: Some(TreeNode { at: at("b"), data: Data::Unknown, is_executable: false }),
            remote: Some(base.clone()),
            base: Some(base),
            entry: Some(RemoteEntry {
                inode: InodeId(9),
                version: VersionId(2),
                size: 4,
                attributes,
                mount: None,
            }),
            fingerprint: Some(Fingerprint {
                inode: 8,
                born: Nanos(1),
                size: 4,
                modified: Nanos(5),
                changed: Nanos(6),
            }),
            sent: Some(Sent::Move(at("b"))),
            ..Item::new(Kind::File)
        };
        let bytes = encode(&item);
        expect!["010106016101200707070707070707070707070707070707070707070707070707070707070707010101060162030000010902040a0000000000010802040a0c01010601620000 110935434463929"].assert_eq(&format!("{} {}", hex(&bytes), name_key("Café")));
        assert_eq!(decode(&bytes).unwrap(), item);
    }

    #[test]
    fn a_damaged_row_never_causes_a_panic() {
        let (good, random) = (encode(&Item::new(Kind::File)), env::Random::seeded(1));
        let damaged = (0..1000).map(|_| [&good[..random.below(6) as usize], &random.bytes::<40>()].concat());
        let errors: Vec<_> = damaged.filter_map(|bytes| decode(&bytes).err()).collect();
        assert!(errors.len() > 900 && errors.iter().all(|error| error.kind() == types::ErrorKind::Corrupt));
    }
}
