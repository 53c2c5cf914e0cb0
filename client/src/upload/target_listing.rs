//! Looks up the target entries that correspond to a source directory.
//!
//! Owns: keeping the cost proportional to the source. A much larger target directory is queried by name
//! instead of listed.
//! Knows nothing of: the source beyond its names, per-entry decisions.

use std::collections::VecDeque;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::namespace::{DirRef, Entry, Listing, OrderBy, PageToken};
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{Error, ErrorKind, Name, Path, Result};

use crate::namespace::Namespace;

/// A target directory is listed if it has at most this many entries per source entry, since a lookup costs as
/// much as several listed entries.
const LISTED_PER_NAME: usize = 8;
/// Concurrent lookups: enough to hide latency without flooding the server.
const LOOKUPS_IN_FLIGHT: usize = 64;

/// The entries of a target directory, consumed in name order.
#[derive(Debug)]
pub(super) enum TargetListing {
    /// The directory is new and empty.
    Nothing,
    /// The directory exists but has not been examined.
    Unknown,
    /// The part of the listing read so far.
    Listed(TargetList),
    /// The directory is much larger than the source, so entries are looked up individually.
    TooLarge,
}

/// A partial listing and its continuation token.
#[derive(Debug, Default)]
pub(super) struct TargetList {
    entries: VecDeque<Entry>,
    next: Option<PageToken>,
}

impl TargetListing {
    /// Examines the directory on first use. The source has `name_count` names; `list_all` forces a full
    /// listing.
    pub(super) async fn examine(
        self,
        namespace: &Namespace,
        dir: &Path,
        name_count: usize,
        list_all: bool,
    ) -> Result<Self> {
        if !matches!(self, TargetListing::Unknown) {
            return Ok(self);
        }
        if name_count == 0 && !list_all {
            return Ok(TargetListing::Nothing);
        }
        let listed_count_max = name_count.saturating_mul(LISTED_PER_NAME);
        let limit = listed_count_max.clamp(1, LIST_PAGE_COUNT_MAX) as u32;
        let first = match namespace.list(DirRef::Path(dir.clone()), (OrderBy::Name, false), None, limit).await
        {
            // An upload-only caller cannot list, so treat the directory as empty.
            Err(e) if e.kind() == ErrorKind::Denied => return Ok(TargetListing::Nothing),
            first => first?,
        };
        let is_too_large = first.next.is_some() && first.count > listed_count_max as u64;
        Ok(if is_too_large && !list_all {
            TargetListing::TooLarge
        } else {
            TargetListing::Listed(TargetList::new(first))
        })
    }

    /// Looks up these names, which must sort after all earlier ones. Entries with other names go to `extra`.
    pub(super) async fn find(
        &mut self,
        namespace: &Namespace,
        dir: &Path,
        names: &[Option<Name>],
        extra: &mut Vec<Entry>,
    ) -> Result<Vec<Option<Entry>>> {
        match self {
            TargetListing::Nothing | TargetListing::Unknown => Ok(vec![None; names.len()]),
            TargetListing::Listed(list) => {
                let mut found = Vec::with_capacity(names.len());
                for name in names {
                    found.push(match name {
                        Some(name) => list.find(namespace, dir, name, extra).await?,
                        None => None,
                    });
                }
                Ok(found)
            }
            TargetListing::TooLarge => {
                // An invalid path cannot exist in the target.
                let path = |name: &Option<Name>| name.clone().and_then(|name| dir.join(name).ok());
                let paths: Vec<Option<Path>> = names.iter().map(path).collect();
                let ask = |path: Option<Path>| async move {
                    match path {
                        Some(path) => namespace.stat(&path).await,
                        None => Ok(None),
                    }
                };
                stream::iter(paths).map(ask).buffered(LOOKUPS_IN_FLIGHT).try_collect().await
            }
        }
    }

    /// Returns the rest of the page after the last name, and whether more pages follow.
    pub(super) async fn rest(
        &mut self,
        namespace: &Namespace,
        dir: &Path,
        extra: &mut Vec<Entry>,
    ) -> Result<bool> {
        let TargetListing::Listed(list) = self else { return Ok(false) };
        extra.extend(list.entries.drain(..));
        list.next_page(namespace, dir).await
    }
}

impl TargetList {
    fn new(page: Listing) -> Self {
        Self { entries: page.entries.into(), next: page.next }
    }

    async fn find(
        &mut self,
        namespace: &Namespace,
        dir: &Path,
        name: &Name,
        extra: &mut Vec<Entry>,
    ) -> Result<Option<Entry>> {
        loop {
            if let Some(found) = self.take(name.as_str(), extra) {
                return Ok(found);
            }
            if !self.next_page(namespace, dir).await? {
                return Ok(None);
            }
        }
    }

    /// The lookup result for this name; `None` if the listing has not reached it.
    fn take(&mut self, name: &str, extra: &mut Vec<Entry>) -> Option<Option<Entry>> {
        while let Some(entry) = self.entries.pop_front() {
            match entry.name.as_str().cmp(name) {
                std::cmp::Ordering::Less => extra.push(entry),
                std::cmp::Ordering::Equal => return Some(Some(entry)),
                std::cmp::Ordering::Greater => {
                    self.entries.push_front(entry);
                    return Some(None);
                }
            }
        }
        None
    }

    /// Reads the next page; false when there is none.
    async fn next_page(&mut self, namespace: &Namespace, dir: &Path) -> Result<bool> {
        let Some(after) = self.next.take() else { return Ok(false) };
        *self = Self::new(namespace.list_dir(dir, Some(after)).await?);
        if self.entries.is_empty() && self.next.is_some() {
            return Err(Error::corrupt("the server returned an empty page but reported more entries"));
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use proto::namespace::Kind;
    use types::{InodeId, Seq};

    use super::*;

    #[test]
    fn two_sorted_lists_are_read_side_by_side() {
        let entries = ["B", "a", "b", "d", "ä"].map(|name| Entry::new(name, InodeId(1), Kind::File));
        let page = Listing { seq: Seq(1), entries: entries.into(), count: 5, next: None };
        let (mut list, mut extra) = (TargetList::new(page), Vec::new());
        for (name, want) in [("A", Some(false)), ("a", Some(true)), ("c", Some(false)), ("d", Some(true))] {
            let found = list.take(name, &mut extra);
            assert_eq!(found.map(|entry| entry.is_some()), want, "{name}");
        }
        assert_eq!(list.take("ö", &mut extra), None);
        let names: Vec<&str> = extra.iter().map(|entry| entry.name.as_str()).collect();
        assert_eq!(names, ["B", "b", "ä"]);
    }
}
