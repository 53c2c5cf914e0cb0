//! What no quota counts: the content that only a person's history needs, and their metadata.
//!
//! It is measured rather than counted along, because versions share most of their chunks: their lengths say little.

use std::collections::BTreeMap;

use bytes::Bytes;
use chunk::manifest::{Content, Manifest, content_root};
use kv::Read;
use proto::retention::RetentionCommand;
use types::{ChunkId, InodeId, Millis, NamespaceId, Result, Scope, Slot};

use super::gate::{Loss, hindrance};
use super::hidden::{self, Hidden, HiddenRow};
use super::tops::{Stage, each_in, namespaces_in, top_of, tops};
use crate::failure::Halt;
use crate::limits::HIDDEN_PAGE_ROW_COUNT;
use crate::namespace::key;
use crate::namespace::objects::key::parts;
use crate::namespace::objects::row::{Body, BodyRow};
use crate::namespace::read::client_read;
use crate::namespace::references::manifest_in;
use crate::namespace::retention::key::{PendingErase, of_pending_erase};
use crate::namespace::row::{InodeRow, NamespaceRow, Pointer, VersionRow, bad_key};
use crate::namespace::table::{OnErasure, Table};
use crate::row::{decode, load};

type Owned = BTreeMap<NamespaceId, NamespaceRow>;
type Visit<'a> = &'a mut dyn FnMut(Stage, Scope, &Manifest);

/// What an owner's history refers to in one slot, and their present files do not.
#[derive(Debug, Default)]
pub struct HistoryContent {
    /// The size of each chunk or inline content, and whether only hidden rows need it.
    pieces: BTreeMap<ChunkId, (u64, bool)>,
    /// The manifest roots of large files, whose chunks the caller adds, and whether only hidden rows need them.
    pub roots: BTreeMap<ChunkId, (Scope, bool)>,
}

impl HistoryContent {
    /// Counts a chunk, once.
    pub fn insert(&mut self, id: ChunkId, size: u64, is_hidden: bool) {
        self.pieces.entry(id).or_insert((size, true)).1 &= is_hidden;
    }

    /// The bytes that are hidden, or those that are not.
    pub fn bytes(&self, is_hidden: bool) -> u64 {
        self.pieces.values().filter(|piece| piece.1 == is_hidden).map(|piece| piece.0).sum()
    }

    fn include(&mut self, scope: Scope, manifest: &Manifest, is_hidden: bool) {
        match &manifest.content {
            Content::Tree { root, .. } => self.roots.entry(*root).or_insert((scope, true)).1 &= is_hidden,
            _ => pieces_of(manifest).into_iter().for_each(|(id, size)| self.insert(id, size, is_hidden)),
        }
    }

    fn exclude(&mut self, manifest: &Manifest) {
        for (id, _) in pieces_of(manifest) {
            self.pieces.remove(&id);
            self.roots.remove(&id);
        }
    }
}

/// Reads all versions of a slot, twice if there is any history, so that memory grows only with that.
pub fn history_content(state: &dyn Read, slot: Slot, owner: &str) -> Result<HistoryContent> {
    client_read(|| {
        let (owned, mut found) = (owned_in(state, slot, owner)?, HistoryContent::default());
        let include = &mut |stage: Stage, scope: Scope, manifest: &Manifest| {
            found.include(scope, manifest, stage == Stage::Hidden)
        };
        each_version(state, (slot, &owned), false, include)?;
        each_hidden(state, (slot, &owned), include)?;
        if !found.pieces.is_empty() || !found.roots.is_empty() {
            each_version(state, (slot, &owned), true, &mut |_, _, manifest| found.exclude(manifest))?;
        }
        Ok(found)
    })
}

/// An owner's rows in one slot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MetadataSize {
    /// Inodes and versions of objects, wherever they are kept.
    pub entries: u64,
    /// The size of the keys and values.
    pub bytes: u64,
}

/// Counts the rows that an erasure of the owner's namespaces would delete, so a new table counts without being named here.
pub fn metadata_size(state: &dyn Read, slot: Slot, owner: &str) -> Result<MetadataSize> {
    client_read(|| {
        let (owned, mut found) = (owned_in(state, slot, owner)?, MetadataSize::default());
        if owned.is_empty() {
            return Ok(found);
        }
        let inodes = inodes_of(state, slot, &owned)?;
        for table in Table::all() {
            let is_owned = |key: &[u8], value: &[u8]| -> Result<bool, Halt> {
                Ok(match table.life().erasure {
                    OnErasure::InFile(_) | OnErasure::WithFile => {
                        key::inode_in(key, &[table]).is_some_and(|inode| inodes.binary_search(&inode).is_ok())
                    }
                    _ if table == Table::Hidden => owned.contains_key(&decode::<HiddenRow>(value)?.namespace),
                    _ => true,
                })
            };
            let ranges = match table.life().erasure {
                OnErasure::InSpace(_) | OnErasure::WithSpace => {
                    Vec::from_iter(owned.keys().map(|id| key::rows_of(*id, table)))
                }
                OnErasure::InFile(_) | OnErasure::WithFile => vec![key::table_range(slot, table)],
                _ => Vec::from_iter((table == Table::Hidden).then(|| key::table_range(slot, table))),
            };
            for range in ranges {
                each_in(state, range, |key, value| {
                    if is_owned(key, value)? {
                        found.entries += u64::from(matches!(table, Table::Inode | Table::Object));
                        found.bytes += (key.len() + value.len()) as u64;
                    }
                    Ok(())
                })?;
            }
        }
        Ok(found)
    })
}

/// In ascending order.
fn inodes_of(state: &dyn Read, slot: Slot, owned: &Owned) -> Result<Vec<InodeId>, Halt> {
    let (mut known, mut inodes) = (BTreeMap::<InodeId, Option<Stage>>::new(), Vec::new());
    for (id, row) in owned {
        known.extend(tops(state, *id, row)?.into_iter().map(|(top, stage)| (top, Some(stage))));
    }
    each_in(state, key::table_range(slot, Table::Inode), |key, _| {
        let inode = key::inode_in(key, &[Table::Inode]).ok_or_else(bad_key::<InodeRow>)?;
        inodes.extend(place_of(state, &mut known, inode)?.map(|_| inode));
        Ok(())
    })?;
    Ok(inodes)
}

/// The commands that delete for good what is hidden of an owner in a slot, as far as nothing stands in the way.
pub fn releases(state: &dyn Read, slot: Slot, owner: &str, now: Millis) -> Result<Vec<RetentionCommand>> {
    client_read(|| {
        let (mut free, mut commands) = (Vec::new(), Vec::new());
        for (id, row) in owned_in(state, slot, owner)? {
            if hindrance(state, Loss::Hidden(id), now)?.is_none() {
                free.push(id);
                let may_purge =
                    row.deleted.is_some() && hindrance(state, Loss::Namespace(id), now)?.is_none();
                commands.extend(may_purge.then_some(RetentionCommand::PurgeDeleted(id)));
            }
        }
        let (mut rows, mut weight) = (Vec::new(), 0);
        hidden::each_in_slot(state, slot, |key, row| {
            if free.contains(&row.namespace) {
                rows.push((Bytes::copy_from_slice(key), row.since));
                weight += row.item.row_count();
            }
            if weight >= HIDDEN_PAGE_ROW_COUNT {
                commands.push(RetentionCommand::Release { slot, rows: std::mem::take(&mut rows) });
                weight = 0;
            }
            Ok(())
        })?;
        commands.extend((!rows.is_empty()).then_some(RetentionCommand::Release { slot, rows }));
        Ok(commands)
    })
}

/// An owner's namespaces that have not been purged.
fn owned_in(state: &dyn Read, slot: Slot, owner: &str) -> Result<Owned, Halt> {
    let mut owned = Owned::new();
    for (id, row) in namespaces_in(state, slot)? {
        if row.owner == owner
            && load::<Pointer>(state, &of_pending_erase(PendingErase::Namespace(id)))?.is_none()
        {
            owned.insert(id, row);
        }
    }
    Ok(owned)
}

/// Visits the versions of files that are live, or all others and the conflicts.
fn each_version(
    state: &dyn Read,
    (slot, owned): (Slot, &Owned),
    are_live: bool,
    visit: Visit<'_>,
) -> Result<(), Halt> {
    // The tops, and then each directory that was met; `None` if it is somebody else's.
    let mut known = BTreeMap::<InodeId, Option<(Stage, Scope)>>::new();
    for (id, row) in owned {
        known.extend(
            tops(state, *id, row)?
                .into_iter()
                .map(|(top, stage)| (top, Some((stage, Scope::of(row.tenant))))),
        );
    }
    if !are_live {
        each_in(state, key::table_range(slot, Table::Conflict), |key, value| {
            let holder = key::file_of(key).ok_or_else(bad_key::<VersionRow>)?;
            if let Some((stage, scope)) = place_of(state, &mut known, holder)?
                && let Some(manifest) = manifest_in(Table::Conflict, value)?
            {
                visit(stage.max(Stage::Former), scope, &manifest);
            }
            Ok(())
        })?;
    }
    let mut last = None;
    each_in(state, key::table_range(slot, Table::Version), |key, value| {
        let file = key::file_of(key).ok_or_else(bad_key::<VersionRow>)?;
        let least = if last.replace(file) == Some(file) { Stage::Former } else { Stage::Live };
        if let Some((stage, scope)) = place_of(state, &mut known, file)?
            && (stage.max(least) == Stage::Live) == are_live
            && let Some(manifest) = manifest_in(Table::Version, value)?
        {
            visit(stage.max(least), scope, &manifest);
        }
        Ok(())
    })
}

fn place_of<T: Copy>(
    state: &dyn Read,
    known: &mut BTreeMap<InodeId, Option<T>>,
    file: InodeId,
) -> Result<Option<T>, Halt> {
    let Some(InodeRow { parent, .. }) = load(state, &key::of_inode(file))? else { return Ok(None) };
    if let Some(place) = known.get(&file).or(known.get(&parent)) {
        return Ok(*place);
    }
    let place = known.get(&top_of(state, parent)?).copied().flatten();
    known.insert(parent, place);
    Ok(place)
}

/// Visits purged versions, and the objects of deleted buckets. A quota counts all other objects.
fn each_hidden(state: &dyn Read, (slot, owned): (Slot, &Owned), visit: Visit<'_>) -> Result<(), Halt> {
    let mut ranges = Vec::new();
    for (id, row) in owned.iter().filter(|(_, row)| row.deleted.is_some()) {
        ranges.extend(
            [Table::Body, Table::Part].map(|table| (table, key::rows_of(*id, table), Scope::of(row.tenant))),
        );
    }
    hidden::each_in_slot(state, slot, |_, row| {
        let Some(scope) = owned.get(&row.namespace).map(|owned| Scope::of(owned.tenant)) else {
            return Ok(());
        };
        row.item.manifest().into_iter().for_each(|manifest| visit(Stage::Hidden, scope, manifest));
        if let Hidden::Object(.., BodyRow { content, .. }) = &row.item
            && !content.is_prefix()
            && let Body::Parts { upload, .. } = content
        {
            ranges.push((Table::Part, parts(row.namespace, *upload, 0), scope));
        }
        Ok(())
    })?;
    for (table, range, scope) in ranges {
        each_in(state, range, |_, value| {
            manifest_in(table, value)?.iter().for_each(|manifest| visit(Stage::Hidden, scope, manifest));
            Ok(())
        })?;
    }
    Ok(())
}

fn pieces_of(manifest: &Manifest) -> Vec<(ChunkId, u64)> {
    match &manifest.content {
        Content::Chunks(chunks) => chunks.iter().map(|chunk| (chunk.id, u64::from(chunk.size))).collect(),
        Content::Tree { root, .. } => vec![(*root, manifest.size)],
        Content::Inline(_) | Content::Sealed { .. } => vec![(content_root(manifest), manifest.size)],
    }
}
