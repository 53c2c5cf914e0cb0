//! Walks the content of a namespace or of whole slots, for copying it between regions.

use std::collections::{BTreeMap, BTreeSet};

use kv::{Order, Read};
use proto::namespace::{Change, ObjectAction, Record};
use proto::replication::{ContentCursor, ContentPolicy, Copies, Replication};
use types::limits::PATH_DEPTH_MAX;
use types::{InodeId, Millis, NamespaceId, Result, Scope, Slot, VersionId};

use super::documents::row::of_snapshot;
use super::key;
use super::objects::key::{object_of, of_body, parts};
use super::objects::row::{Body, BodyRow, PartRow};
use super::read::{client_read, namespace_row, root_above};
use super::references::{References, scan};
use super::row::{InodeRow, NamespaceRow};
use crate::failure::Halt;
use crate::limits::CONTENT_PAGE_COUNT;
use crate::namespace::table::Table;
use crate::row::{decode, load, scan_page};

/// Some of a namespace's content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContentPage {
    /// The key of each row, and its references.
    pub rows: Vec<(Vec<u8>, References)>,
    /// The scope of the namespace's chunks.
    pub scope: Scope,
    /// Where to continue.
    pub next: ContentCursor,
}

/// The namespace of a row, if the row identifies it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    Id(NamespaceId),
    Root(InodeId),
}

/// The next page of a namespace's content; `None` at the end of its journal. Without a cursor, or with one that the journal
/// no longer reaches, it starts a scan of all rows, which ends in a journal cursor.
pub fn content_page(
    state: &dyn Read,
    id: NamespaceId,
    from: Option<ContentCursor>,
) -> Result<Option<ContentPage>> {
    client_read(|| {
        let NamespaceRow { root, tenant, seq: head, floor, .. } = namespace_row(state, id)?;
        let (scope, mut rows) = (Scope::of(tenant), Vec::new());
        let (start, began) = match from {
            Some(ContentCursor::Journal(seq)) if seq >= head => return Ok(None),
            Some(ContentCursor::Journal(mut seq)) if seq >= floor => {
                let (start, end) = (key::of_record(id, seq.next()), key::of_record(id, head.next()));
                let (mut keys, mut uploads) = (Vec::new(), BTreeMap::new());
                let more =
                    scan_page(state, (&start, &end, Order::Forward), CONTENT_PAGE_COUNT, |_, value| {
                        let record: Record = decode(value)?;
                        seq = record.seq;
                        keys.extend(row_of(id, &record));
                        if let Change::Versioned { .. } = record.change {
                            keys.push(of_snapshot(record.inode));
                        }
                        if let Change::Object { deed: ObjectAction::PartStored, version, .. } = record.change
                        {
                            uploads.entry(version).or_insert_with(BTreeSet::new).insert(record.time);
                        }
                        Ok(())
                    })?;
                for (upload, times) in uploads {
                    keys.extend(parts_stored_at(state, (id, upload), &times)?);
                }
                for key in keys {
                    let found = references(state, id, &key)?;
                    if key::table_of(&key) != Some(Table::Snapshot) || found != References::default() {
                        rows.push((key, found));
                    }
                }
                return Ok(Some(ContentPage {
                    rows,
                    scope,
                    next: ContentCursor::Journal(if more { seq } else { head }),
                }));
            }
            Some(ContentCursor::Rows(start, began)) => (start, began),
            _ => (id.slot().to_bytes().to_vec(), head),
        };
        let mut keys = Vec::new();
        let next = scan(state, (&start, &end_of(id.slot())), CONTENT_PAGE_COUNT, |_, key, _| {
            keys.push(key.to_vec());
            Ok(())
        })?;
        for key in keys {
            if owner(state, &key)?.is_none_or(|owner| [Owner::Id(id), Owner::Root(root)].contains(&owner)) {
                rows.push((key.clone(), references(state, id, &key)?));
            }
        }
        let next = next.map_or(ContentCursor::Journal(began), |next| ContentCursor::Rows(next, began));
        Ok(Some(ContentPage { rows, scope, next }))
    })
}

/// References grouped by the number of copies that they need and the scopes that they may be in, and the slot and row to
/// continue at.
type AuditPage = (BTreeMap<(Copies, BTreeSet<Scope>), References>, Option<(Slot, Vec<u8>)>);

/// A page of the content of all namespaces, from a slot and row up to the slot `last`.
pub fn audit_page(state: &dyn Read, (slot, row): (Slot, Vec<u8>), last: Slot) -> Result<AuditPage> {
    client_read(|| {
        crate::moving::custody::must_serve::<super::moves::TreeRows>(state, slot, last)?;
        let (mut rows, start) = (Vec::new(), row.max(slot.to_bytes().to_vec()));
        let next = scan(state, (&start, &end_of(last)), CONTENT_PAGE_COUNT, |at, key, value| {
            let mut found = References::default();
            found.read(at, value)?;
            rows.push((key::split(key).map_or(slot, |(slot, ..)| slot), key.to_vec(), found));
            Ok(())
        })?;
        let (mut needs, mut slot, mut owners) =
            (BTreeMap::<_, References>::new(), slot, Owners::of(state, slot)?);
        for (at, key, found) in rows {
            if std::mem::replace(&mut slot, at) != at {
                owners = Owners::of(state, slot)?;
            }
            needs.entry(owners.need_of(state, &key)?).or_default().merge(found);
        }
        // The rows of a slot without namespaces are waiting to be erased.
        needs.retain(|(_, scopes), _| !scopes.is_empty());
        Ok((needs, next.map(|next| (slot, next))))
    })
}

/// The current path or object key of a row in a [`ContentPage`]; `None` for trash and unfinished uploads.
pub fn path_of_row(state: &dyn Read, row: &[u8]) -> Result<Option<String>> {
    client_read(|| {
        let Some(mut at) = key::file_of(row) else {
            let object = object_of(row).filter(|_| key::table_of(row) == Some(Table::Body));
            return Ok(object.map(|(name, _)| name.to_owned()));
        };
        let mut path = String::new();
        for _ in 0..=PATH_DEPTH_MAX {
            let Some(InodeRow { parent, name, .. }) = load(state, &key::of_inode(at))? else {
                return Ok(None);
            };
            if parent == at {
                break;
            }
            (path, at) = (format!("/{name}{path}"), parent);
        }
        Ok(Some(path))
    })
}

/// The key of the row with the content that a change added.
fn row_of(id: NamespaceId, record: &Record) -> Option<Vec<u8>> {
    match &record.change {
        Change::Created { entry, .. } | Change::Versioned { entry, .. } => {
            Some(key::of_version(record.inode, entry.version))
        }
        Change::Conflicted { holder, conflict } => Some(key::of_conflict(*holder, *conflict)),
        Change::Object { deed: ObjectAction::Stored | ObjectAction::Renamed, version, .. } => {
            Some(of_body(id, &record.path, *version))
        }
        _ => None,
    }
}

/// The keys of an upload's parts that were stored at these times, since a record does not name its part. They need their
/// copies now: the upload may be completed under a stronger policy, when the journal is no longer followed.
fn parts_stored_at(
    state: &dyn Read,
    (id, upload): (NamespaceId, VersionId),
    times: &BTreeSet<Millis>,
) -> Result<Vec<Vec<u8>>, Halt> {
    let ((start, end), mut keys) = (parts(id, upload, 0), Vec::new());
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, value| {
        keys.extend(times.contains(&decode::<PartRow>(value)?.modified).then(|| key.to_vec()));
        Ok(())
    })?;
    Ok(keys)
}

/// A row's references, including those in a multipart object's parts; empty if the row was deleted.
fn references(state: &dyn Read, id: NamespaceId, key: &[u8]) -> Result<References, Halt> {
    let mut found = References::default();
    let Some((at, value)) = key::table_of(key).zip(state.get(key).map_err(Halt::new)?) else {
        return Ok(found);
    };
    found.read(at, &value)?;
    if at == Table::Body
        && let Body::Parts { upload, .. } = decode::<BodyRow>(&value)?.content
    {
        let (start, end) = parts(id, upload, 0);
        scan_page(state, (&start, &end, Order::Forward), usize::MAX, |_, value| {
            found.read(Table::Part, value)
        })?;
    }
    Ok(found)
}

/// A row's namespace; `None` for a file in the trash, which no longer leads to a root.
fn owner(state: &dyn Read, key: &[u8]) -> Result<Option<Owner>, Halt> {
    Ok(match key::file_of(key) {
        Some(file) => root_above(state, file)?.map(Owner::Root),
        None if key::table_of(key) == Some(Table::Hidden) => None,
        None => key::owner_of(key).map(Owner::Id),
    })
}

/// The namespaces of a slot, as far as the audit tells them apart.
struct Owners {
    one_region: BTreeSet<Owner>,
    scope_of: BTreeMap<Owner, Scope>,
    scopes: BTreeSet<Scope>,
}

impl Owners {
    fn of(state: &dyn Read, slot: Slot) -> Result<Self, Halt> {
        let ((start, end), mut scope_of) = (key::table_range(slot, Table::Namespace), BTreeMap::new());
        scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, value| {
            let NamespaceRow { root, tenant, .. } = decode(value)?;
            let owners = key::namespace_of(key).map(Owner::Id).into_iter().chain([Owner::Root(root)]);
            scope_of.extend(owners.map(|owner| (owner, Scope::of(tenant))));
            Ok(())
        })?;
        Ok(Self {
            one_region: one_region(state, slot)?,
            scopes: scope_of.values().copied().collect(),
            scope_of,
        })
    }

    /// The copies that a row's content needs, and its scope. Without an owner, it may be in any scope of the slot.
    fn need_of(&self, state: &dyn Read, key: &[u8]) -> Result<(Copies, BTreeSet<Scope>), Halt> {
        let are_alike = self.one_region.is_empty() && self.scopes.len() == 1;
        let owner = if are_alike { None } else { owner(state, key)? };
        let is_single = owner.is_some_and(|owner| self.one_region.contains(&owner));
        let scope = owner.and_then(|owner| self.scope_of.get(&owner));
        let scopes = scope.map_or_else(|| self.scopes.clone(), |scope| [*scope].into());
        Ok((if is_single { Copies::One } else { Copies::Two }, scopes))
    }
}

/// The one-region namespaces of a slot.
fn one_region(state: &dyn Read, slot: Slot) -> Result<BTreeSet<Owner>, Halt> {
    let ((start, end), mut ids, mut found) =
        (key::table_range(slot, Table::Replication), Vec::new(), BTreeSet::new());
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, value| {
        let is_single = decode::<Replication>(value)?.policy == ContentPolicy::OneRegion;
        ids.extend(key::owner_of(key).filter(|_| is_single));
        Ok(())
    })?;
    for id in ids {
        found.insert(Owner::Id(id));
        found.extend(load::<NamespaceRow>(state, &key::of_namespace(id))?.map(|row| Owner::Root(row.root)));
    }
    Ok(found)
}

fn end_of(slot: Slot) -> Vec<u8> {
    kv::prefix_end(&slot.to_bytes())
}
