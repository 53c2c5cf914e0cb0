//! Finds what the target has beside the entries of a source directory.
//!
//! Owns: that the cost follows the source: of a directory that has much else, only what has the same names is asked for.
//! Knows nothing of: the source but its names, what becomes of an entry.

use std::collections::VecDeque;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::namespace::{DirRef, Entry, Listing, OrderBy, PageToken};
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{Error, ErrorKind, Name, Path, Result};

use crate::namespace::Namespace;

/// A directory is listed when it has at most so many entries for each one of the source: a question costs as much as a
/// good many lines.
const LISTED_PER_NAME: usize = 8;
/// Entries that are asked for at once. They come back by the time the next are asked for, and do not crowd the server.
const QUESTIONS_IN_FLIGHT: usize = 64;

/// What a directory of the target has, found in the order of the names.
#[derive(Debug)]
pub(super) enum TargetListing {
    /// The directory is new: nothing.
    Nothing,
    /// It is there, and was not looked at.
    Unknown,
    /// Its listing, as far as it was read.
    Listed(TargetList),
    /// Many other things: its entries are asked for one by one.
    Crowded,
}

/// A part of a listing, and where to go on.
#[derive(Debug, Default)]
pub(super) struct TargetList {
    entries: VecDeque<Entry>,
    next: Option<PageToken>,
}

impl TargetListing {
    /// Looks at a directory, unless that was done, in which the source has `name_count` names. `whole`: everything in it
    /// matters.
    pub(super) async fn look(
        self,
        namespace: &Namespace,
        dir: &Path,
        name_count: usize,
        whole: bool,
    ) -> Result<Self> {
        if !matches!(self, TargetListing::Unknown) {
            return Ok(self);
        }
        if name_count == 0 && !whole {
            return Ok(TargetListing::Nothing);
        }
        let crowd = name_count.saturating_mul(LISTED_PER_NAME);
        let limit = crowd.clamp(1, LIST_PAGE_COUNT_MAX) as u32;
        let first = match namespace.list(DirRef::Path(dir.clone()), (OrderBy::Name, false), None, limit).await
        {
            // Whoever adds files and sees none stores them where nothing is.
            Err(e) if e.kind() == ErrorKind::Denied => return Ok(TargetListing::Nothing),
            first => first?,
        };
        let is_crowded = first.next.is_some() && first.count > crowd as u64;
        Ok(if is_crowded && !whole {
            TargetListing::Crowded
        } else {
            TargetListing::Listed(TargetList::new(first))
        })
    }

    /// The entries of these names, which come after all names before. What has other names goes to `extra`.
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
            TargetListing::Crowded => {
                // What has no path cannot be there.
                let path = |name: &Option<Name>| name.clone().and_then(|name| dir.join(name).ok());
                let paths: Vec<Option<Path>> = names.iter().map(path).collect();
                let ask = |path: Option<Path>| async move {
                    match path {
                        Some(path) => namespace.stat(&path).await,
                        None => Ok(None),
                    }
                };
                stream::iter(paths).map(ask).buffered(QUESTIONS_IN_FLIGHT).try_collect().await
            }
        }
    }

    /// After the last name: what is left of the page, and whether there is another one.
    pub(super) async fn rest(
        &mut self,
        namespace: &Namespace,
        dir: &Path,
        extra: &mut Vec<Entry>,
    ) -> Result<bool> {
        let TargetListing::Listed(list) = self else { return Ok(false) };
        extra.extend(list.entries.drain(..));
        list.read_on(namespace, dir).await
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
            if !self.read_on(namespace, dir).await? {
                return Ok(None);
            }
        }
    }

    /// The entry of this name, or that there is none; `None` when that is not known yet.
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
    async fn read_on(&mut self, namespace: &Namespace, dir: &Path) -> Result<bool> {
        let Some(after) = self.next.take() else { return Ok(false) };
        *self = Self::new(namespace.list_dir(dir, Some(after)).await?);
        if self.entries.is_empty() && self.next.is_some() {
            return Err(Error::corrupt("the server lists nothing and says that there is more"));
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
