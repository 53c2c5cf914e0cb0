//! The progress of following one namespace, and its next query. Pure.

use std::collections::{BTreeMap, BTreeSet};

use env::time::{Duration, Instant};
use proto::namespace::PageToken;
use proto::seen::Seen;
use serde::{Deserialize, Serialize};
use types::{Error, InodeId, Millis, NamespaceId, Path, Result, Seq};

use crate::item::ItemId;
use crate::limits::{JOURNAL_WAIT, LISTING_COUNT_MAX};
use crate::trees::Trees;

/// The persistent part of a follower.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The namespace that is followed.
    pub namespace: NamespaceId,
    /// The current path of the top directory in it.
    pub path: Path,
    /// That directory; `None` before the first contact.
    pub inode: Option<InodeId>,
    /// The last record that was applied.
    pub cursor: Seq,
    /// That record's time, used to detect that a restored cluster has a different history.
    pub time: Option<Millis>,
    /// False while a listing is incomplete. A restart then lists everything again.
    pub is_listed: bool,
}

impl Position {
    /// A directory that has not been seen yet.
    pub fn new(namespace: NamespaceId, path: Path) -> Self {
        Self { namespace, path, inode: None, cursor: Seq(0), time: None, is_listed: false }
    }
}

/// Whether the user reaches a follower's namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Standing {
    /// As far as is known.
    Open,
    /// Access has ended, and the engine has yet to clear the disk.
    Ended,
    /// It has done that. The follower only asks whether access is back.
    Closed,
    /// Access is back, and the engine has yet to clear away what was written meanwhile.
    Returning,
}

/// A request to the cluster.
#[derive(Debug)]
pub enum Query {
    /// Finds the top directory.
    Open {
        /// Followed through any mounts.
        path: Path,
        /// Creates it if it is missing.
        creates: bool,
    },
    /// Asks whether access has lasted.
    Confirm,
    /// Asks whether the user can reach the top directory again.
    Probe(Path),
    /// Lists a page of a directory.
    List(InodeId, Option<PageToken>),
    /// Pulls the records after a position, waiting this long for the first.
    Pull(Seq, Duration),
}

/// What an outstanding query is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Open,
    Confirm,
    Probe,
    List(ItemId),
    /// Carries the number of the refresh that it answers. A long poll answers none.
    Pull {
        refresh: Option<u64>,
    },
}

/// A directory that is being listed.
#[derive(Debug, Default)]
pub(super) struct DirListing {
    pub seen: BTreeSet<ItemId>,
    /// Set while the next page has not been asked for.
    pub next: Option<PageToken>,
}

#[derive(Debug)]
pub(super) struct Follower {
    pub position: Position,
    pub standing: Standing,
    pub needs_open: bool,
    /// Nothing is read or planned until the cluster has confirmed that access has lasted.
    pub needs_access: bool,
    /// That confirmation and the cluster's history then, until the journal is known to fit it and has been read that far.
    pub confirmed: Option<(Seen, u64)>,
    /// The directories that have yet to be listed.
    pub unlisted: BTreeSet<ItemId>,
    pub listing: BTreeMap<ItemId, DirListing>,
    /// The directories among those whose known subdirectories need no listing.
    pub shallow: BTreeSet<ItemId>,
    /// The newest known position.
    pub head: Seq,
    /// The refreshes that were requested, and the latest that was answered.
    pub refreshes: (u64, u64),
    /// The reply to a query that was removed from here is ignored.
    pub outstanding: BTreeMap<u64, Purpose>,
    /// The conflict records may have changed since they were counted.
    pub needs_count: bool,
    pub error: Option<Error>,
    pub retry_at: Option<Instant>,
    failures: u32,
}

impl Follower {
    pub(super) fn new(position: Position) -> Self {
        Self {
            standing: Standing::Open,
            needs_open: !position.is_listed,
            needs_access: true,
            confirmed: None,
            head: position.cursor,
            position,
            unlisted: BTreeSet::new(),
            listing: BTreeMap::new(),
            shallow: BTreeSet::new(),
            refreshes: (1, 0),
            outstanding: BTreeMap::new(),
            needs_count: true,
            error: None,
            retry_at: None,
            failures: 0,
        }
    }

    pub(super) fn is_listing(&self) -> bool {
        self.needs_open || !self.unlisted.is_empty() || !self.listing.is_empty()
    }

    pub(super) fn is_settled(&self) -> bool {
        let has_heard = !self.needs_access && self.refreshes.0 == self.refreshes.1;
        has_heard && !self.is_listing() && self.position.cursor >= self.head
    }

    /// Whether it is settled, or waits for something other than a reply.
    pub(super) fn is_idle(&self) -> bool {
        match self.standing {
            _ if self.retry_at.is_some() => true,
            Standing::Open => self.is_settled(),
            Standing::Closed => self.refreshes.0 == self.refreshes.1,
            Standing::Ended | Standing::Returning => true,
        }
    }

    /// Whether its part of the tree is yet to become usable. That of a closed folder stays empty.
    pub(super) fn is_awaited(&self) -> bool {
        self.standing != Standing::Closed && !self.is_settled()
    }

    /// Forgets all but the top directory, so that regained access is a new download.
    pub(super) fn end(&mut self, standing: Standing) {
        let Position { namespace, path, inode, .. } = self.position.clone();
        *self = Self { standing, ..Self::new(Position { inode, ..Position::new(namespace, path) }) };
    }

    /// Records that the folder is still closed, which is no error.
    pub(super) fn stay_closed(&mut self, delay: impl FnOnce(u32) -> Instant) {
        self.failures += 1;
        (self.error, self.retry_at, self.refreshes.1) = (None, Some(delay(self.failures)), self.refreshes.0);
    }

    pub(super) fn refresh(&mut self) {
        self.refreshes.0 += 1;
        self.outstanding
            .retain(|_, purpose| !matches!(purpose, Purpose::Pull { refresh: None } | Purpose::Probe));
    }

    /// Schedules a directory to be listed before any further record is applied.
    pub(super) fn list(&mut self, dir: ItemId) {
        self.unlisted.insert(dir);
        self.shallow.remove(&dir);
        self.position.is_listed = false;
        self.refresh();
    }

    /// Schedules a directory to be listed again, because another follower disagrees about one of its entries.
    pub(super) fn recheck(&mut self, dir: ItemId) {
        let is_due = self.unlisted.contains(&dir) || self.listing.contains_key(&dir);
        let is_shallow = !is_due || self.shallow.contains(&dir);
        self.list(dir);
        self.shallow.extend(is_shallow.then_some(dir));
    }

    /// Starts over with a full listing.
    pub(super) fn reopen(&mut self) {
        *self = Self::new(Position { is_listed: false, ..self.position.clone() });
    }

    pub(super) fn fail(&mut self, error: Error, delay: impl FnOnce(u32) -> Instant) {
        self.failures += 1;
        (self.error, self.retry_at) = (Some(error), Some(delay(self.failures)));
        self.unlisted.extend(std::mem::take(&mut self.listing).into_keys());
        self.outstanding.clear();
        self.needs_access = true;
        self.refresh();
    }

    pub(super) fn succeed(&mut self) {
        (self.error, self.failures) = (None, 0);
        self.position.is_listed |= self.is_settled();
    }

    /// The next query, which is recorded as outstanding under `number`.
    pub(super) fn next_query(
        &mut self,
        trees: &impl Trees,
        top: ItemId,
        now: Instant,
        number: u64,
    ) -> Result<Option<Query>> {
        self.retry_at.take_if(|due| *due <= now);
        let Position { path, inode, cursor, .. } = self.position.clone();
        let is_asked = |wanted: Purpose| self.outstanding.values().any(|purpose| *purpose == wanted);
        let (is_probing, is_confirming) = (is_asked(Purpose::Probe), is_asked(Purpose::Confirm));
        let (purpose, query) = if self.retry_at.is_some() || is_probing || is_confirming {
            return Ok(None);
        } else if self.standing == Standing::Closed {
            (Purpose::Probe, Query::Probe(path))
        } else if self.standing != Standing::Open {
            return Ok(None);
        } else if self.needs_access && !self.needs_open {
            (Purpose::Confirm, Query::Confirm)
        } else if let Some(listing) = self.next_listing(trees, top)? {
            listing
        } else if !self.outstanding.is_empty() {
            return Ok(None);
        } else if self.needs_open {
            (Purpose::Open, Query::Open { path, creates: inode.is_none() })
        } else if self.refreshes.0 == self.refreshes.1 {
            (Purpose::Pull { refresh: None }, Query::Pull(cursor, JOURNAL_WAIT))
        } else {
            // Asks for the last record again, to check that the history is still the same.
            let after = Seq(cursor.0.saturating_sub(1));
            (Purpose::Pull { refresh: Some(self.refreshes.0) }, Query::Pull(after, Duration::ZERO))
        };
        self.outstanding.insert(number, purpose);
        Ok(Some(query))
    }

    fn next_listing(&mut self, trees: &impl Trees, top: ItemId) -> Result<Option<(Purpose, Query)>> {
        loop {
            let continued =
                self.listing.iter_mut().find_map(|(dir, listing)| Some((*dir, Some(listing.next.take()?))));
            let new =
                self.unlisted.iter().find(|dir| !self.listing.contains_key(dir)).map(|dir| (*dir, None));
            let Some((dir, after)) = continued.or(new.filter(|_| self.listing.len() < LISTING_COUNT_MAX))
            else {
                return Ok(None);
            };
            if after.is_none() {
                self.unlisted.remove(&dir);
            }
            let listed = || {
                Ok::<_, Error>(
                    trees
                        .find(dir)?
                        .filter(|item| item.remote.is_some())
                        .and_then(|item| Some(item.entry.as_ref()?.inode)),
                )
            };
            if let Some(inode) = if dir == top { self.position.inode } else { listed()? } {
                self.listing.entry(dir).or_default();
                return Ok(Some((Purpose::List(dir), Query::List(inode, after))));
            }
            self.listing.remove(&dir);
        }
    }
}
