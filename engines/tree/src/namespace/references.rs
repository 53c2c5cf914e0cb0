//! Lists the chunks that a tree partition references, which garbage collection must keep (I-GC).
//!
//! Owns: how to read the manifest of each table that `table` says has one.
//! Knows nothing of: row ownership. Every row counts: files, trash, old versions, uploads, and rows awaiting
//! erasure.

use std::collections::BTreeSet;

use chunk::manifest::{Content, Manifest};
use kv::{Order, Read};
use proto::archive::ReferencePage;
use types::{ChunkId, Result, Slot, TenantId};

use super::documents::row::SnapshotRow;
use super::key::{head_of, namespace_of, split, start_of, table_range};
use super::objects::row::{Body, BodyRow, PartRow};
use super::protection::hidden::HiddenRow;
use super::row::{ConflictRow, NamespaceRow, VersionContent, VersionRow};
use crate::failure::Halt;
use crate::namespace::names::namespace_of_row;
use crate::namespace::table::{OnCollection, Table};
use crate::row::{decode, first_key, scan_page};

/// The references in a page of rows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct References {
    /// Chunks of files.
    pub chunks: Vec<ChunkId>,
    /// Manifest nodes, which reference further chunks.
    pub nodes: Vec<ChunkId>,
    /// Number of rows scanned.
    pub rows: usize,
    /// Continuation cursor; `None` after the last row.
    pub next: Option<Vec<u8>>,
}

impl References {
    /// Adds the chunks that a manifest lists directly.
    pub fn add(&mut self, manifest: &Manifest) {
        match &manifest.content {
            Content::Inline(_) | Content::Sealed { .. } => {}
            Content::Chunks(chunks) => self.chunks.extend(chunks.iter().map(|chunk| chunk.id)),
            Content::Tree { root, .. } => self.nodes.push(*root),
        }
    }

    /// Adds those of any row of a tree partition, as a backup holds it.
    pub fn add_row(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        match split(key) {
            Some((_, at, _)) => self.read(at, value).map_err(Halt::into_error),
            None => Ok(()),
        }
    }

    /// Adds the children of a manifest node.
    pub fn add_node(&mut self, bytes: &[u8]) -> Result<()> {
        let node = chunk::manifest::parse_node(bytes)?;
        let children = if node.level == 0 { &mut self.chunks } else { &mut self.nodes };
        children.extend(node.entries.iter().map(|entry| entry.id));
        Ok(())
    }

    /// Adds the references of other rows.
    pub fn merge(&mut self, other: Self) {
        self.chunks.extend(other.chunks);
        self.nodes.extend(other.nodes);
    }

    pub(super) fn read(&mut self, at: Table, value: &[u8]) -> Result<(), Halt> {
        manifest_in(at, value)?.iter().for_each(|manifest| self.add(manifest));
        Ok(())
    }
}

/// The manifest in a row, if its table has any.
pub(super) fn manifest_in(at: Table, value: &[u8]) -> Result<Option<Manifest>, Halt> {
    Ok(match at.life().collection {
        OnCollection::Ignored => None,
        OnCollection::Body => match decode::<BodyRow>(value)?.content {
            Body::Whole(manifest) => Some(manifest),
            Body::Parts { .. } => None,
        },
        OnCollection::Snapshot => Some(decode::<SnapshotRow>(value)?.0),
        OnCollection::Hidden => decode::<HiddenRow>(value)?.item.manifest().cloned(),
        OnCollection::Conflict => Some(decode::<ConflictRow>(value)?.manifest),
        OnCollection::Part => Some(decode::<PartRow>(value)?.manifest),
        OnCollection::Version => match decode::<VersionRow>(value)?.content {
            VersionContent::File(manifest) => Some(manifest),
            VersionContent::Symlink(_) => None,
        },
    })
}

/// Collects the references of up to `limit` rows from a key on; an empty key starts at the beginning.
pub fn list_references(state: &dyn Read, from: &[u8], limit: usize) -> Result<References> {
    let mut found = References::default();
    let next = scan(state, (from, b""), limit, |at, _, value| {
        found.rows += 1;
        found.read(at, value)
    });
    Ok(References { next: next.map_err(Halt::into_error)?, ..found })
}

/// The keys and manifests of some rows, and where to continue.
pub type ContentRows = (Vec<(Vec<u8>, Manifest)>, Option<Vec<u8>>);

/// Like [`list_references`], row by row and with inline content.
pub fn list_contents(state: &dyn Read, from: &[u8], limit: usize) -> Result<ContentRows> {
    let mut found = Vec::new();
    let next = scan(state, (from, b""), limit, |at, key, value| {
        found.extend(manifest_in(at, value)?.map(|manifest| (key.to_vec(), manifest)));
        Ok(())
    });
    Ok((found, next.map_err(Halt::into_error)?))
}

/// Like [`list_references`], but for at most one slot, whose tenants tell the scopes that its chunks can be in.
/// It leaves out the tenants whose keys are `destroyed`.
pub fn list_slot_references(
    state: &dyn Read,
    from: &[u8],
    limit: usize,
    destroyed: &[TenantId],
) -> Result<ReferencePage> {
    let list = || {
        let Some((slot, ..)) = first_key(state, from, b"")?.as_deref().and_then(split) else {
            return Ok(ReferencePage::default());
        };
        let (mut found, end) = (References::default(), kv::prefix_end(&slot.to_bytes()));
        let (start, stop) = table_range(slot, Table::Namespace);
        let (mut tenants, mut unreadable) = (BTreeSet::new(), BTreeSet::new());
        scan_page(state, (&start, &stop, Order::Forward), usize::MAX, |key, value| {
            match decode::<NamespaceRow>(value)?.tenant {
                tenant if destroyed.contains(&tenant) => unreadable.insert(namespace_of(key)),
                tenant => tenants.insert(tenant),
            };
            Ok(())
        })?;
        let next = scan(state, (from, &end), limit, |at, key, value| {
            let is_gone = tenants.is_empty()
                || (!unreadable.is_empty() && unreadable.contains(&namespace_of_row(state, key)?));
            if is_gone { Ok(()) } else { found.read(at, value) }
        })?;
        let (tenants, next) = (Vec::from_iter(tenants), Some(next.unwrap_or(end).into()));
        Ok(ReferencePage { tenants, chunks: found.chunks, nodes: found.nodes, next })
    };
    list().map_err(Halt::into_error)
}

/// Visits the table, key and value of up to `limit` rows that hold manifests, until a slot boundary. Returns the key to
/// continue at.
pub(super) fn scan(
    state: &dyn Read,
    (from, until): (&[u8], &[u8]),
    limit: usize,
    mut visit: impl FnMut(Table, &[u8], &[u8]) -> Result<(), Halt>,
) -> Result<Option<Vec<u8>>, Halt> {
    let (mut count, mut start) = (0, from.to_vec());
    let tables =
        Vec::from_iter(Table::all().filter(|table| table.life().collection != OnCollection::Ignored));
    loop {
        // Partition-wide rows sort after all slots and reference nothing.
        let Some(first) = first_key(state, &start, until)? else { return Ok(None) };
        let Some((slot, tag)) = head_of(&first) else { return Ok(None) };
        let Some(at) = tables.iter().copied().find(|table| table.tag() >= tag) else {
            let Some(slot) = Slot::new(slot.number() + 1) else { return Ok(None) };
            start = start_of(slot, tables[0]);
            continue;
        };
        if at.tag() > tag {
            start = start_of(slot, at);
            continue;
        }
        let end = kv::prefix_end(&start_of(slot, at));
        let mut last = Vec::new();
        let more = scan_page(state, (&first, &end, Order::Forward), limit - count, |key, value| {
            last = key.to_vec();
            count += 1;
            visit(at, key, value)
        })?;
        start = if more { [&last[..], &[0]].concat() } else { end };
        if count >= limit {
            return Ok(Some(start));
        }
    }
}
