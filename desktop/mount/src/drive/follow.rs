//! Lists directories on demand and keeps them current from the journal.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use client::Namespace;
use env::task::JoinSet;
use env::time::sleep;
use futures::FutureExt;
use futures::future::BoxFuture;
use proto::namespace::{Change, DirRef, JournalPage, OrderBy, Record};
use rules::refusal::ends_access;
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{Error, ErrorKind, InodeId, Path, Result, Seq};

use super::MountedDrive;
use crate::inode::{Ino, TOP};
use crate::limits::{INODE_COUNT_MAX, JOURNAL_WAIT, LISTING_ATTEMPT_COUNT_MAX, retry_time};
use crate::overlay::DirSnapshot;

impl MountedDrive {
    /// Returns once the entries of `dir` are known. Makes no request if they already are.
    pub async fn list(&self, dir: Ino) -> Result<()> {
        for _ in 0..LISTING_ATTEMPT_COUNT_MAX {
            let Some(next) = self.with(|overlay| overlay.unlisted(dir)) else { return Ok(()) };
            self.list_one(next).boxed().await?;
        }
        Err(too_busy())
    }

    /// Follows the journal of every namespace that has been entered, and drops unused directories. Never returns.
    pub async fn follow(self: Arc<Self>) {
        let (mut changes, mut tasks, mut followed) = (self.watch(), JoinSet::new(), BTreeSet::new());
        let mut count_max = INODE_COUNT_MAX;
        loop {
            self.with(|overlay| {
                if overlay.inode_count() > count_max {
                    overlay.trim(&self.pinned_dirs.lock().expect("lock poisoned"));
                    count_max = overlay.inode_count() + INODE_COUNT_MAX / 2;
                }
                for volume in overlay.volumes().filter(|volume| followed.insert(*volume)) {
                    tasks.spawn(self.clone().follow_volume(volume));
                }
            });
            tokio::select! {
                _ = changes.changed() => {}
                Some(Ok(volume)) = tasks.join_next() => drop(followed.remove(&volume)),
            }
        }
    }

    /// Applies every record that was committed before the call.
    pub(super) async fn catch_up(&self, volume: Ino) -> Result<()> {
        let head = self.namespace(volume).await?.fetch_namespace().await?.seq;
        while let Some(cursor) = self.with(|overlay| overlay.cursor(volume)).filter(|cursor| *cursor < head) {
            self.pull(volume, cursor).await?;
        }
        Ok(())
    }

    pub(super) async fn namespace(&self, volume: Ino) -> Result<Arc<Namespace>> {
        let found = self.with(|overlay| overlay.volume(volume));
        let id = found.ok_or_else(|| Error::not_found("the folder was removed"))?.namespace;
        let namespace = self.origin.namespace(id).await?;
        self.confirm_access(volume, &namespace).await?;
        Ok(namespace)
    }

    async fn follow_volume(self: Arc<Self>, volume: Ino) -> Ino {
        let (mut failures, mut uploads) = (0, Vec::new());
        while let Some(cursor) = self.with(|overlay| overlay.cursor(volume)) {
            let wait = if failures == 0 { JOURNAL_WAIT } else { Duration::ZERO };
            let page = async {
                let page = self.watch_volume(volume, cursor, wait, &mut uploads).await?;
                // A repository that Git has just read would count as having work, and survive its deletion.
                if page.records.iter().any(|record| matches!(record.change, Change::Removed { .. })) {
                    self.examine_repositories(true).await;
                }
                Ok(page)
            };
            let watched = self.apply_page(volume, cursor, page.boxed()).await;
            if volume == TOP {
                let outage = watched.as_ref().err().filter(|e| e.is_transient()).cloned();
                let before =
                    std::mem::replace(&mut *self.outage.lock().expect("lock poisoned"), outage.clone());
                if before.is_some() != outage.is_some() {
                    self.changes.send_replace(());
                }
            }
            let Err(error) = watched else {
                failures = 0;
                continue;
            };
            self.with(|overlay| overlay.doubt_access(Some(volume)));
            if ends_access(&error) {
                self.change(|overlay| overlay.lose_access(volume));
            } else if failures == 0 {
                tracing::warn!("cannot follow changes in {}/: {error}", self.with(|o| o.describe(volume)));
            }
            if matches!(error.kind(), ErrorKind::Denied | ErrorKind::NotFound) {
                self.change(|overlay| overlay.unlist(volume));
                self.check_sign_in().await;
            }
            sleep(retry_time(failures)).await;
            failures += 1;
        }
        volume
    }

    /// Applies the next notices, and returns the next records. `uploads` are the running ones, which end the wait if they
    /// are not named.
    async fn watch_volume(
        &self,
        volume: Ino,
        after: Seq,
        wait: Duration,
        uploads: &mut Vec<u64>,
    ) -> Result<JournalPage> {
        let (namespace, seen) =
            (self.namespace(volume).await?, self.with(|overlay| overlay.notices_seen(volume)));
        let (news, update) = namespace.watch_folder((after, wait, uploads.clone()), None, seen).await?;
        *uploads = news.uploads.iter().map(|upload| upload.id).collect();
        let is_new = update.changed.is_some();
        let answered = self.with(|overlay| overlay.note_notices(volume, seen, update));
        if is_new {
            self.changes.send_replace(());
            self.remote_changes.send_replace(());
        }
        if let Some(device) = answered {
            // If that fails, the status shows the alarm.
            _ = self.origin.connection().await?.0.cluster.dismiss_alarm(namespace.id(), device).await;
        }
        Ok(news.page)
    }

    async fn pull(&self, volume: Ino, after: Seq) -> Result<Option<Vec<Record>>> {
        let page = async { self.namespace(volume).await?.pull_journal(after, Duration::ZERO).await };
        self.apply_page(volume, after, page.boxed()).await
    }

    /// Applies and returns the records after `after`. Returns `None` and starts over if the journal no longer has
    /// them, because it was trimmed or the cluster was restored from a backup.
    async fn apply_page(
        &self,
        volume: Ino,
        after: Seq,
        page: BoxFuture<'_, Result<JournalPage>>,
    ) -> Result<Option<Vec<Record>>> {
        let namespace = self.namespace(volume).await?;
        let cursor = self.with(|overlay| overlay.cursor(volume));
        let history = *self.history.lock().await;
        let records = match page.await {
            Ok(page) if page.floor <= after => Some(page.records),
            Err(e) if e.kind() != ErrorKind::Invalid => return Err(e),
            _ => None,
        };
        let cluster = self.origin.connection().await?.0.cluster.clone();
        let current = match records.as_ref().is_some_and(Vec::is_empty) && cluster.is_kept_informed() {
            true => cluster.map().epoch.history(),
            false => cluster.fetch_history(namespace.id().slot()).await?,
        };
        if current != history {
            return self.enter_history(current).await.map(|()| None);
        }
        match &records {
            Some(records) if records.is_empty() => return Ok(Some(Vec::new())),
            Some(records) => self.change(|overlay| overlay.apply(volume, records)),
            None => {
                self.origin.reset(namespace.id());
                self.enter(volume, cursor).await?;
            }
        }
        self.remote_changes.send_replace(());
        Ok(records)
    }

    /// Starts over in all volumes after a restore from backup, since their positions now stand for other changes.
    pub(super) async fn enter_history(&self, current: u64) -> Result<()> {
        let mut history = self.history.lock().await;
        if *history == current {
            return Ok(());
        }
        self.origin.reset_all();
        self.rescue(current).boxed().await?;
        for volume in self.with(|overlay| Vec::from_iter(overlay.volumes())) {
            let entered = async {
                self.withdraw_moved(volume).await?;
                self.enter(volume, self.with(|overlay| overlay.cursor(volume))).await
            };
            match Box::pin(entered).await {
                Err(e) if e.is_transient() => return Err(e),
                Err(_) => self.change(|overlay| overlay.unlist(volume)),
                Ok(()) => {}
            }
        }
        *history = current;
        self.state.set_history(current);
        self.remote_changes.send_replace(());
        Ok(())
    }

    /// Withholds the changes to what a restore has moved out of a volume. Under another name, the cluster would accept them.
    async fn withdraw_moved(&self, volume: Ino) -> Result<()> {
        let namespace = self.namespace(volume).await?;
        let (inos, paths) = self.with(|overlay| overlay.changed_places(volume));
        let moved =
            inos.into_iter().zip(namespace.are_vacated(&paths).await?).filter(|(_, is_moved)| *is_moved);
        self.change(|overlay| moved.for_each(|(ino, _)| overlay.withdraw(ino, namespace.id())));
        Ok(())
    }

    /// Moves the cursor to the head of the journal, unless another task has moved it from `cursor`.
    async fn enter(&self, volume: Ino, cursor: Option<Seq>) -> Result<()> {
        let stats = self.namespace(volume).await?.fetch_namespace().await?;
        self.change(|overlay| {
            if overlay.cursor(volume) == cursor {
                overlay.enter(volume, stats.root, stats.seq);
            }
        });
        Ok(())
    }

    /// Takes one step towards listing a directory.
    async fn list_one(&self, dir: Ino) -> Result<()> {
        let Some((volume, id)) = self.with(|overlay| overlay.address(dir)) else { return Ok(()) };
        let Some(id) = id else {
            // The entries must look read-only from their first listing on.
            tokio::join!(self.enter(volume, None), self.examine(volume)).0?;
            let Some(cursor) = self.with(|overlay| overlay.cursor(volume)) else { return Ok(()) };
            let page = async { self.watch_volume(volume, cursor, Duration::ZERO, &mut Vec::new()).await };
            return self.apply_page(volume, cursor, page.boxed()).await.map(drop);
        };
        let (mut snapshot, newest) = match self.read_listing(volume, id).await {
            Err(e) if e.kind() == ErrorKind::NotFound => {
                self.catch_up(volume).await?;
                let is_explained =
                    self.with(|o| o.unlisted(dir) != Some(dir) || o.address(dir) != Some((volume, Some(id))));
                return if is_explained { Ok(()) } else { Err(e) };
            }
            listing => listing?,
        };
        for _ in 0..LISTING_ATTEMPT_COUNT_MAX {
            let behind = self.change(|overlay| {
                let cursor = overlay.cursor(volume)?;
                if cursor == snapshot.seq && cursor >= newest {
                    overlay.install(volume, &snapshot);
                    return None;
                }
                Some(cursor.min(snapshot.seq))
            });
            let Some(after) = behind else { return Ok(()) };
            let Some(records) = self.pull(volume, after).await? else { return Ok(()) };
            snapshot.apply(&records);
        }
        Err(too_busy())
    }

    /// The entries, as of the first page's position or later, and the position of the last page.
    async fn read_listing(&self, volume: Ino, dir: InodeId) -> Result<(DirSnapshot, Seq)> {
        let namespace = self.namespace(volume).await?;
        let mut snapshot = DirSnapshot { dir, seq: Seq(u64::MAX), entries: Default::default() };
        // By id, a deleted shared folder could still be listed, as part of history.
        let is_root = self.with(|overlay| overlay.address(volume)) == Some((volume, Some(dir)));
        let (dir, mut after) = (if is_root { DirRef::Path(Path::root()) } else { DirRef::Inode(dir) }, None);
        loop {
            let (order, limit) = ((OrderBy::Name, false), LIST_PAGE_COUNT_MAX as u32);
            let page = namespace.list(dir.clone(), order, after.clone(), limit).await?;
            snapshot.seq = snapshot.seq.min(page.seq);
            snapshot.entries.extend(page.entries.into_iter().map(|entry| (entry.inode, entry)));
            match page.next {
                None => return Ok((snapshot, page.seq)),
                Some(next) if after.is_none_or(|after| after.name < next.name) => after = Some(next),
                Some(_) => return Err(Error::corrupt("the server lists names out of order")),
            }
        }
    }
}

fn too_busy() -> Error {
    Error::unavailable("the directory changes faster than it can be listed")
}
