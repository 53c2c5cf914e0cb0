//! Turns a namespace's journal into updates of a derived tree, listing whatever the journal does not cover.
//!
//! A listing runs while others write, so it may be ahead of the cursor. The records after the cursor correct it, as in
//! [`client::Mirror`]; unlike a mirror, a tail keeps no tree in memory.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use client::{Cluster, Namespace};
use env::mutant::Mutant;
use futures::future::join_all;
use proto::namespace::{Change, DirRef, Entry, ObjectAction, OrderBy, PageToken, Record};
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{ErrorKind, InodeId, NamespaceId, Result, Seq};

use crate::limits::LIST_CONCURRENCY;

/// A change to apply to the derived tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TreeUpdate {
    /// Forget the namespace's entries and start again from this root directory.
    Reset(InodeId),
    /// The entry is in this directory now. If the directory is unknown, treat it as removed.
    Put {
        /// The parent directory.
        dir: InodeId,
        /// The entry's newest known state.
        entry: Entry,
        /// If this is a directory that the follower did not know, it must pass it to [`Tail::list`].
        has_contents: bool,
    },
    /// The entry and everything below it are gone.
    Remove(InodeId),
    /// The namespace was deleted.
    Deleted,
    /// The namespace is an S3 bucket, which has no tree to follow.
    Objects,
}

/// A position in one namespace.
#[derive(Debug)]
pub struct Tail {
    cluster: Arc<Cluster>,
    /// The [`types::Epoch::history`] that the cursor belongs to.
    history: u64,
    namespace: Namespace,
    cursor: Option<Seq>,
    is_at_head: bool,
    unlisted: VecDeque<(InodeId, Option<PageToken>)>,
}

impl Tail {
    /// Resumes from a stored [`Tail::cursor`], or starts with a listing. A cursor is valid only in the history in which
    /// it was stored: discard it when the map's [`types::Epoch::history`] has changed.
    pub fn new(cluster: Arc<Cluster>, namespace: NamespaceId, cursor: Option<Seq>) -> Self {
        Self {
            history: cluster.map().epoch.history(),
            namespace: Namespace::of(cluster.clone(), namespace),
            cluster,
            cursor,
            is_at_head: false,
            unlisted: VecDeque::new(),
        }
    }

    /// The cursor to store with the updates so far. `None` in the middle of a listing, which cannot be resumed.
    pub fn cursor(&self) -> Option<Seq> {
        self.cursor.filter(|_| self.unlisted.is_empty())
    }

    /// Whether the last call to [`Tail::next`] left nothing to fetch.
    pub fn is_caught_up(&self) -> bool {
        self.is_at_head && self.unlisted.is_empty()
    }

    /// Asks for the contents of a directory.
    pub fn list(&mut self, dir: InodeId) {
        self.unlisted.push_back((dir, None));
    }

    /// The next updates. After an error it can be called again.
    pub async fn next(&mut self) -> Result<Vec<TreeUpdate>> {
        if self.cluster.map().epoch.history() != self.history {
            *self = Self::new(self.cluster.clone(), self.namespace.id(), None);
        }
        self.is_at_head = false;
        let updates = match self.cursor {
            None => self.start().await,
            Some(_) if !self.unlisted.is_empty() => self.list_some().await,
            Some(cursor) => self.pull(cursor).await,
        };
        match updates {
            Err(e) if e.kind() == ErrorKind::NotFound => {
                (self.cursor, self.is_at_head) = (None, true);
                Ok(vec![TreeUpdate::Deleted])
            }
            updates => updates,
        }
    }

    async fn start(&mut self) -> Result<Vec<TreeUpdate>> {
        let stats = self.namespace.fetch_namespace().await?;
        self.cursor = Some(stats.seq);
        if stats.totals.files + stats.totals.dirs > 0 {
            self.list(stats.root);
        }
        Ok(vec![TreeUpdate::Reset(stats.root)])
    }

    async fn pull(&mut self, cursor: Seq) -> Result<Vec<TreeUpdate>> {
        let page = match self.namespace.pull_journal(cursor, Duration::ZERO).await {
            // The cursor is beyond the end: the cluster was restored, and the map does not show it yet.
            Err(e) if e.kind() == ErrorKind::Invalid => return self.start().await,
            page => page?,
        };
        if page.floor > cursor
            || page.records.iter().any(|record| matches!(record.change, Change::Base { .. }))
        {
            return self.start().await;
        }
        self.cursor = Some(page.records.last().map_or(cursor, |record| record.seq));
        self.is_at_head = self.cursor >= Some(page.head);
        Ok(page.records.into_iter().flat_map(updates_of).collect())
    }

    async fn list_some(&mut self) -> Result<Vec<TreeUpdate>> {
        let count = self.unlisted.len().min(LIST_CONCURRENCY);
        let list = |(dir, after): &(InodeId, Option<PageToken>)| {
            let limit = LIST_PAGE_COUNT_MAX as u32;
            self.namespace.list(DirRef::Inode(*dir), (OrderBy::Name, false), after.clone(), limit)
        };
        let pages = join_all(self.unlisted.iter().take(count).map(list)).await;
        // A directory that has vanished is removed by a later record. A bucket cannot be listed.
        let is_final = |kind| matches!(kind, ErrorKind::NotFound | ErrorKind::Invalid);
        if let Some(e) = pages.iter().filter_map(|page| page.as_ref().err()).find(|e| !is_final(e.kind())) {
            return Err(e.clone());
        }
        let mut updates = Vec::new();
        let dirs: Vec<InodeId> = self.unlisted.drain(..count).map(|(dir, _)| dir).collect();
        for (dir, page) in dirs.into_iter().zip(pages) {
            let Ok(page) = page else { continue };
            updates.extend(page.entries.into_iter().map(|entry| TreeUpdate::Put {
                dir,
                entry,
                has_contents: true,
            }));
            self.unlisted.extend(page.next.map(|next| (dir, Some(next))));
        }
        Ok(updates)
    }
}

fn updates_of(record: Record) -> Vec<TreeUpdate> {
    let put = |dir, entry, has_contents| TreeUpdate::Put { dir, entry, has_contents };
    match record.change {
        // Any children have later records of their own.
        Change::Created { dir, entry } => vec![put(dir, entry, false)],
        Change::Versioned { dir, entry, .. } | Change::Attributed { dir, entry } => {
            vec![put(dir, entry, true)]
        }
        Change::Returned { dir, entry, .. } => vec![put(dir, entry, !Mutant::RestoreUnlisted.is_planted())],
        Change::Moved { dir, entry, replaced, .. } => {
            replaced.map(TreeUpdate::Remove).into_iter().chain([put(dir, entry, true)]).collect()
        }
        Change::Removed { entry, .. } | Change::Split { entry, .. } => vec![TreeUpdate::Remove(entry.inode)],
        // They change no object. Below level 17, uploads into a tree wrote them too.
        Change::Object {
            deed: ObjectAction::UploadBegun | ObjectAction::PartStored | ObjectAction::UploadAborted,
            ..
        } => Vec::new(),
        // Only buckets hold objects: in a tree, an S3 request changes files.
        Change::Object { .. } => vec![TreeUpdate::Objects],
        Change::Base { .. } | Change::Conflicted { .. } => Vec::new(),
    }
}
