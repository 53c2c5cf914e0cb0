//! Pages of a directory, in three orders.

use std::cmp::Ordering;
use std::collections::BinaryHeap;

use kv::{Order, Read};
use proto::namespace::{DirRef, Entry, Kind, ListDir, ListRemoved, Listing, OrderBy, PageToken};
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{Error, InodeId, Name, Result};

use super::key;
use super::read::{below, client_read, page, resolve, resolve_below, root_above, tree_row};
use super::row::{DirentRow, InodeRow, NamespaceRow, RemovedRow, bad_key};
use crate::failure::{Failure, Halt, refuse};
use crate::limits::SORT_ENTRY_COUNT_MAX;
use crate::row::{damaged, decode, load, scan_page};

/// Lists a page of a directory. Name order is a range scan; other orders scan all entries and keep only one
/// page in memory.
pub fn list_dir(state: &dyn Read, request: &ListDir) -> Result<Listing> {
    client_read(|| {
        let NamespaceRow { seq, root, .. } = tree_row(state, request.view.namespace)?;
        let dir = match &request.dir {
            DirRef::Path(path) => {
                let found = resolve(state, request.view.namespace, path)?;
                if found.kind != Kind::Dir {
                    return refuse(
                        Error::invalid(format!("{path} is a file, not a directory"))
                            .because(types::reason::is_file(&path)),
                    );
                }
                found.inode
            }
            DirRef::Inode(dir) => {
                if !is_dir_below(state, root, *dir)? {
                    return refuse(Error::not_found(format!(
                        "there is no directory {dir} in this namespace"
                    )));
                }
                *dir
            }
        };
        if super::read::is_hidden(state, request.view.namespace)? {
            return Ok(Listing { seq, entries: Vec::new(), count: 0, next: None });
        }
        let count = below(state, dir)?.contents.entries;
        let (entries, more) = match request.order {
            OrderBy::Name => {
                let after = request.after.as_ref().map(|token| &token.name);
                by_name(state, dir, (after, request.descending), request.limit)?
            }
            _ if count > SORT_ENTRY_COUNT_MAX => {
                return refuse(Error::invalid(format!(
                    "the directory has {count} entries, at most {SORT_ENTRY_COUNT_MAX} can be sorted: list it by name"
                )));
            }
            _ => by_value(state, dir, request)?,
        };
        let next = entries.last().filter(|_| more).map(|last| token(last, request.order)).transpose()?;
        Ok(Listing { seq, entries, count, next })
    })
}

/// A page of a directory in the trash, by name.
pub fn list_removed(state: &dyn Read, request: &ListRemoved) -> Result<Listing> {
    let ListRemoved { view, removed, path, after, limit } = request;
    client_read(|| {
        let seq = tree_row(state, view.namespace)?.seq;
        let row: Option<RemovedRow> = load(state, &key::of_removed(view.namespace, *removed))?;
        let top = row.map(|row| row.dirent).ok_or_else(|| {
            Failure::Refused(Error::not_found(format!("{removed} is not in the trash any more")))
        })?;
        let found = resolve_below(state, top, path)?.filter(|found| found.kind == Kind::Dir);
        let Some(dir) = found.map(|found| found.inode) else {
            return refuse(Error::not_found(format!("the removed entry has no directory {path}")));
        };
        let (entries, more) = by_name(state, dir, (after.as_ref(), false), *limit)?;
        let next = entries.last().filter(|_| more).map(|last| token(last, OrderBy::Name)).transpose()?;
        Ok(Listing { seq, entries, count: below(state, dir)?.contents.entries, next })
    })
}

/// Whether a directory descends from `root`. False if it is in the trash or in another namespace.
fn is_dir_below(state: &dyn Read, root: InodeId, dir: InodeId) -> Result<bool, Halt> {
    if dir.slot() != root.slot() {
        return Ok(false);
    }
    let row: Option<InodeRow> = load(state, &key::of_inode(dir))?;
    Ok(row.is_some_and(|row| row.kind == Kind::Dir) && root_above(state, dir)? == Some(root))
}

fn by_name(
    state: &dyn Read,
    dir: InodeId,
    (after, is_descending): (Option<&Name>, bool),
    limit: u32,
) -> Result<(Vec<Entry>, bool), Halt> {
    let limit = page(limit, LIST_PAGE_COUNT_MAX);
    let (order, (start, end)) = match (is_descending, after) {
        (false, after) => (Order::Forward, key::dirents(dir, after)),
        (true, None) => (Order::Backward, key::dirents(dir, None)),
        (true, Some(before)) => (Order::Backward, key::dirents_before(dir, before)),
    };
    let mut entries: Vec<Entry> = Vec::new();
    let more = scan_page(state, (&start, &end, order), limit, |key, value| {
        let name = name_of(key)?;
        let last = entries.last().map(|entry| &entry.name[..]).or(after.map(Name::as_str));
        let is_next = last.is_none_or(|last| if is_descending { last > name } else { last < name });
        assert!(is_next, "a listing is in order, each name once (I-TREE)");
        entries.push(decode::<DirentRow>(value)?.entry(name));
        Ok(())
    })?;
    Ok((entries, more))
}

/// An entry with its sort key.
struct SortedEntry {
    value: i64,
    descending: bool,
    entry: Entry,
}

impl SortedEntry {
    fn cmp_to(&self, value: i64, name: &str) -> Ordering {
        let order = (self.value, self.entry.name.as_str()).cmp(&(value, name));
        if self.descending { order.reverse() } else { order }
    }
}

impl Ord for SortedEntry {
    fn cmp(&self, other: &Self) -> Ordering {
        self.cmp_to(other.value, &other.entry.name)
    }
}

impl PartialOrd for SortedEntry {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for SortedEntry {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for SortedEntry {}

fn by_value(state: &dyn Read, dir: InodeId, request: &ListDir) -> Result<(Vec<Entry>, bool), Halt> {
    let limit = page(request.limit, LIST_PAGE_COUNT_MAX);
    let (start, end) = key::dirents(dir, None);
    // A max-heap of the first entries after the cursor, plus one to detect a further page.
    let mut first: BinaryHeap<SortedEntry> = BinaryHeap::new();
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, value| {
        let entry = decode::<DirentRow>(value)?.entry(name_of(key)?);
        let (value, descending) = (value_of(&entry, request.order), request.descending);
        let sorted = SortedEntry { value, descending, entry };
        let is_after = |token: &PageToken| sorted.cmp_to(token.value, token.name.as_str()).is_gt();
        if request.after.as_ref().is_none_or(is_after) {
            first.push(sorted);
            if first.len() > limit + 1 {
                first.pop();
            }
        }
        Ok(())
    })?;
    let mut entries: Vec<Entry> = first.into_sorted_vec().into_iter().map(|sorted| sorted.entry).collect();
    let more = entries.len() > limit;
    entries.truncate(limit);
    Ok((entries, more))
}

fn name_of(key: &[u8]) -> Result<&str, Halt> {
    key::dirent_name(key).ok_or_else(bad_key::<DirentRow>)
}

fn value_of(entry: &Entry, order: OrderBy) -> i64 {
    match order {
        OrderBy::Name => 0,
        OrderBy::Modified => entry.attributes.modified.0,
        OrderBy::Size => i64::try_from(entry.size).unwrap_or(i64::MAX),
    }
}

fn token(last: &Entry, order: OrderBy) -> Result<PageToken, Halt> {
    let name = Name::parse(&last.name).map_err(|e| damaged::<DirentRow>(e.message()))?;
    Ok(PageToken { value: value_of(last, order), name })
}
