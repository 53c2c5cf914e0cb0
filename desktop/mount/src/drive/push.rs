//! Executes the overlay's plan: uploads, tree changes, and conflict records.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chunk::manifest::content_root;
use chunk::split::SplitRule;
use client::premises::{Premises, write_if};
use client::{Namespace, Previous};
use env::OpenMode;
use env::task::JoinSet;
use env::time::{now, sleep, timeout, timeout_at};
use proto::namespace::{Done, Mode, Op};
use rules::ignore::check_size;
use rules::limits::IGNORE_FILE_SIZE_MAX;
use rules::refusal::{Refusal, ends_access, outcome};
use types::{Error, InodeId, NamespaceId, Path, Result, Seq};

use super::MountedDrive;
use crate::fault::CallError;
use crate::inode::{Dentry, Ino, InodeBody, MountInode, Prepared};
use crate::limits::{DRAIN_TIMEOUT, ROUND_PAUSE, STORE_COUNT_MAX, TRASH_SEARCH_PAGE_COUNT_MAX, retry_time};
use crate::names::moved_aside;
use crate::overlay::{PushRound, PushStep};

impl MountedDrive {
    /// Sends local changes as they become due. Never returns.
    pub async fn push(self: Arc<Self>) {
        let (mut changes, mut transfers, mut failures) = (self.watch(), JoinSet::new(), 0);
        loop {
            changes.mark_unchanged();
            while transfers.try_join_next().is_some() {}
            let wait = match Box::pin(self.round(&mut transfers)).await {
                Ok(wait) => {
                    failures = 0;
                    wait
                }
                Err(error) => {
                    if failures == 0 {
                        tracing::warn!("changes are kept on this computer for now: {error}");
                    }
                    sleep(retry_time(failures)).await;
                    failures += 1;
                    Some(Duration::ZERO)
                }
            };
            sleep(ROUND_PAUSE).await;
            tokio::select! {
                _ = timeout(wait.unwrap_or(Duration::MAX), changes.changed()) => {}
                Some(_) = transfers.join_next() => {}
            }
        }
    }

    /// Sends everything at once, and waits while that makes progress.
    pub async fn drain(self: &Arc<Self>) {
        // Otherwise a repository that Git has just read would count as having work at the next start.
        _ = timeout(DRAIN_TIMEOUT, self.examine_repositories(true)).await;
        _ = self.save_verdicts().await;
        let mut changes = self.watch();
        self.is_draining.store(true, Ordering::Relaxed);
        self.change(|overlay| overlay.release_all());
        let (mut left, mut deadline) = (usize::MAX, now());
        loop {
            let count = self.with(|overlay| overlay.sendable_count());
            if count < left {
                (left, deadline) = (count, now() + DRAIN_TIMEOUT);
            }
            if count == 0 || now() >= deadline || timeout_at(deadline, changes.changed()).await.is_err() {
                return;
            }
        }
    }

    /// Returns how long to sleep unless something changes.
    async fn round(self: &Arc<Self>, transfers: &mut JoinSet<()>) -> Result<Option<Duration>> {
        let confirmed =
            self.confirm().await.and(self.read_rule_files().await).and(self.publish_indexes().await);
        let confirmed = confirmed.and(Box::pin(self.end_pairings()).await);
        let confirmed = confirmed.and(self.restore_repositories().await);
        let confirmed = confirmed.and(Box::pin(self.take_back_settings()).await);
        self.follow_renamed_refs().await;
        self.examine_repositories(false).await;
        self.check_formats().await;
        let renewal = self.lock_documents().await;
        let mut round = self.plan(STORE_COUNT_MAX - transfers.len());
        // An intent must be durable before its change is sent.
        let saved = self.save(true).await;
        let is_idle = round.steps.is_empty() && round.uncounted.is_empty();
        let waits = [round.wait, renewal, self.with(|overlay| overlay.restore_pause())];
        let wait = if is_idle { waits.into_iter().flatten().min() } else { Some(Duration::ZERO) };
        let (mut batches, mut unlistable) = (BTreeMap::<Ino, Vec<(Ino, Op)>>::new(), BTreeSet::new());
        let mut checked = BTreeMap::new();
        let mut held = Box::pin(self.closed_copies(&round.steps)).await?;
        for (ino, step) in round.steps {
            if let Some(error) = held.remove(&ino) {
                self.with(|overlay| overlay.withhold(ino));
                self.with(|overlay| overlay.update_live(ino, |live| live.is_busy = false));
                self.finished(ino, Err(error));
                continue;
            }
            match step {
                PushStep::Store(namespace) => transfers.spawn(self.clone().transfer(ino, Some(namespace))),
                PushStep::Spool => transfers.spawn(self.clone().transfer(ino, None)),
                PushStep::List(dir) if unlistable.contains(&dir) => drop(self.with(|o| o.failed(ino))),
                PushStep::List(dir) => {
                    let listed = self.list(dir).await;
                    unlistable.extend(listed.is_err().then_some(dir));
                    self.finished(ino, listed);
                }
                PushStep::Conflict(edit) => {
                    self.finished(ino, Box::pin(self.settle_conflict(ino, *edit)).await)
                }
                PushStep::CheckObjects(dir) => {
                    if let Entry::Vacant(entry) = checked.entry(dir) {
                        entry.insert(Box::pin(self.check_objects(dir)).await);
                    }
                    self.finished(ino, checked[&dir].clone());
                }
                PushStep::Send(send) => match Box::pin(self.check_readers(ino, send.1.volume)).await {
                    Ok(()) => batches.entry(send.1.volume).or_default().push((ino, send.0)),
                    refusal => {
                        self.with(|overlay| overlay.withhold(ino));
                        self.finished(ino, refusal);
                    }
                },
                PushStep::Undo => self.change(|o| tracing::warn!("a move to {} was undone", o.describe(ino))),
            }
        }
        saved?;
        for (volume, mut batch) in batches {
            let heads = Vec::from_iter(batch.extract_if(.., |(ino, _)| round.companions.contains_key(ino)));
            for (head, op) in heads {
                let ops = std::iter::once(op).chain(round.companions.remove(&head).unwrap_or_default());
                Box::pin(self.remove_repository(volume, head, ops.collect())).await;
            }
            if !batch.is_empty() {
                self.send(volume, batch, round.premises.remove(&volume).unwrap_or_default()).await;
            }
        }
        self.save_verdicts().await?;
        for (group, dir) in round.uncounted {
            let count = match self.count_files(dir).await {
                Err(error) if error.is_transient() => return Err(error),
                // Without a number, the user is asked.
                count => count.unwrap_or(0),
            };
            self.with(|overlay| overlay.counted(group, count));
        }
        confirmed.map(|()| wait)
    }

    async fn read_rule_files(self: &Arc<Self>) -> Result<()> {
        for ino in self.with(|overlay| overlay.unread_rule_files()) {
            let found = self.with(|overlay| overlay.get(ino).map(|inode| (inode.size(), inode.live.stamp)));
            let Some((size, stamp)) = found else { continue };
            let content = match check_size(size) {
                Ok(()) => Ok(self.read(ino, 0, IGNORE_FILE_SIZE_MAX as u32).await?),
                Err(error) => Err(error),
            };
            self.change(|overlay| overlay.read_rule_file(ino, stamp, content));
        }
        Ok(())
    }

    async fn publish_indexes(self: &Arc<Self>) -> Result<()> {
        for dir in self.with(|overlay| overlay.unindexed()) {
            match Box::pin(self.publish_index(dir)).await {
                Err(error) if error.is_transient() => return Err(error),
                Err(error) => {
                    tracing::warn!("cannot send the index in {}: {error}", self.with(|o| o.describe(dir)))
                }
                Ok(()) => {}
            }
            self.change(|overlay| overlay.indexed(dir));
        }
        Ok(())
    }

    /// Returns how long until a lock has to be renewed.
    async fn lock_documents(&self) -> Option<Duration> {
        let (requests, renewal) = self.with(|overlay| overlay.office_requests());
        for (volume, op) in requests {
            // A refusal only leaves the document unlocked.
            _ = self.write_if(volume, Premises::default(), vec![op]).await;
        }
        renewal
    }

    fn plan(&self, transfers: usize) -> PushRound {
        let is_urgent = self.is_draining.load(Ordering::Relaxed);
        let (round, is_newly_held, has_caught_up) = self.with(|overlay| {
            let (held_count, outdated_count) = (overlay.held_group_count(), overlay.outdated_count());
            let round = overlay.plan(transfers, is_urgent);
            (round, overlay.held_group_count() > held_count, overlay.outdated_count() < outdated_count)
        });
        // The kernel has to be told.
        self.changes.send_if_modified(|()| has_caught_up);
        if is_newly_held {
            tracing::warn!(
                "changes are held back until you confirm or undo them: see `cloudsync mount status`"
            );
            // An unmount does not wait for them.
            self.changes.send_replace(());
        }
        round
    }

    /// Reads the outcome of the sent changes from the journal.
    async fn confirm(&self) -> Result<()> {
        let mut result = Ok(());
        for volume in self.with(|overlay| overlay.unconfirmed()) {
            match self.catch_up(volume).await {
                Err(error) if error.is_transient() => result = Err(error),
                _ => self.change(|overlay| overlay.confirm(volume)),
            }
        }
        result
    }

    async fn send(&self, volume: Ino, batch: Vec<(Ino, Op)>, premises: Premises) {
        let can_undo =
            |op: &Op| matches!(op, Op::Remove { .. } | Op::Rename { .. } | Op::SetAttributes { .. });
        let (entries, ops): (Vec<_>, Vec<_>) =
            batch.into_iter().map(|(ino, op)| ((ino, can_undo(&op)), op)).unzip();
        let results = self.write_if(volume, premises, ops).await;
        let results = results.unwrap_or_else(|error| vec![Err(error); entries.len()]);
        self.answered(entries, results.into_iter().map(|result| result.map(drop)).collect()).await;
    }

    /// Sends the removal of a `HEAD` with its companions. If a ref has come first, the journal brings it.
    async fn remove_repository(&self, volume: Ino, head: Ino, ops: Vec<Op>) {
        let result =
            async { outcome(self.namespace(volume).await?.apply_all(Mode::Atomic, ops).await?) }.await;
        self.answered(vec![(head, true)], vec![result]).await;
    }

    /// Takes in what has become of the changes to some entries, each with whether it can be undone.
    async fn answered(&self, entries: Vec<(Ino, bool)>, results: Vec<Result<()>>) {
        let refusal = |result: &Result<()>| result.as_ref().err().map(Refusal::of);
        let is_denied = results.iter().any(|result| refusal(result) == Some(Refusal::Denied));
        if is_denied && self.check_sign_in().await {
            return entries.into_iter().for_each(|(ino, _)| _ = self.with(|overlay| overlay.failed(ino)));
        }
        for ((ino, can_undo), result) in entries.into_iter().zip(results) {
            let undoes = refusal(&result).is_some_and(Refusal::undoes);
            self.finished(ino, result);
            if undoes && can_undo {
                self.change(|overlay| overlay.undo(ino));
            }
        }
    }

    async fn write_if(&self, volume: Ino, premises: Premises, ops: Vec<Op>) -> Result<Vec<Result<Done>>> {
        let namespace = self.namespace(volume).await?;
        write_if(premises, Mode::PerItem, ops, |mode, ops| namespace.apply_all(mode, ops)).await
    }

    fn finished(&self, ino: Ino, result: Result<()>) {
        self.with(|overlay| {
            let Err(error) = result else {
                overlay.set_refusal(ino, None);
                return overlay.update_live(ino, |live| live.failures = 0);
            };
            if ends_access(&error) {
                overlay.doubt_access(None);
            }
            // A lost race is resolved by the journal, so it is logged only if it persists.
            let refusal = Refusal::of(&error);
            let (failures, tolerated) = (overlay.failed(ino), if refusal == Refusal::Race { 3 } else { 0 });
            if failures >= tolerated && refusal != Refusal::Offline && !overlay.is_signed_out() {
                let lock = overlay.obstacle(ino).filter(|_| refusal == Refusal::Locked);
                overlay
                    .set_refusal(ino, Some(lock.map_or(error.message().to_owned(), |lock| lock.refusal())));
            }
            if failures == tolerated {
                tracing::warn!("cannot send the change to {}: {error}", overlay.describe(ino));
            }
        });
    }

    /// Uploads a file's content to a namespace or, if none is given, copies it to the spool.
    async fn transfer(self: Arc<Self>, ino: Ino, namespace: Option<NamespaceId>) {
        let result = match namespace {
            Some(namespace) => self.store(ino, namespace).await,
            None => match self.spool(ino, u64::MAX).await {
                Ok(_) => Ok(()),
                Err(CallError(libc::ESTALE)) => self.restore_source(ino).await,
                Err(CallError(errno)) => Err(std::io::Error::from_raw_os_error(errno).into()),
            },
        };
        // Success does not reset the failures, since the commit may be what keeps failing.
        if result.is_err() {
            self.finished(ino, result);
        }
        self.change(|overlay| overlay.update_live(ino, |live| live.is_busy = false));
    }

    /// Restores a rename's source from the trash just long enough to copy it. If it is not there, the rename is
    /// abandoned.
    async fn restore_source(&self, ino: Ino) -> Result<()> {
        let lost = self.with(|overlay| overlay.lost_source(ino));
        let (volume, source) =
            lost.ok_or_else(|| Error::not_found("its content is no longer in the cluster"))?;
        let namespace = self.namespace(volume).await?;
        let Some(removed) = find_in_trash(&namespace, source.inode).await? else {
            self.catch_up(volume).await?; // An earlier attempt may have restored it.
            self.change(|overlay| {
                if overlay.lost_source(ino).is_some() {
                    tracing::warn!("a move to {} was undone: its source is gone", overlay.describe(ino));
                    overlay.abandon(ino);
                }
            });
            return Ok(());
        };
        let aside = Dentry { dir: volume, name: moved_aside(source.inode) };
        let target = Some(Path::parse(&format!("/{}", aside.name))?);
        namespace.apply(Op::RestoreRemoved { removed, target }, 0).await?;
        self.catch_up(volume).await?;
        // The removal waits for the copy. It fails only if another device has moved the file meanwhile.
        let _ = self.change(|overlay| overlay.unlink(&aside, false));
        Ok(())
    }

    async fn store(self: &Arc<Self>, ino: Ino, namespace: NamespaceId) -> Result<()> {
        let Some(inode) = self.with(|overlay| overlay.get(ino).cloned()) else { return Ok(()) };
        let InodeBody::Spooled(id) = inode.body else { return Ok(()) };
        let file = self.on_disk(move |drive| drive.state.open_spool(id, OpenMode::Read)).await?;
        let prepared = self.upload(ino, &inode, namespace, file).await;
        if self.is_untouched(ino, inode.live.stamp) {
            let prepared = prepared?;
            self.change(|overlay| overlay.prepared(ino, inode.live.stamp, prepared));
        }
        Ok(())
    }

    async fn upload(
        &self,
        ino: Ino,
        inode: &MountInode,
        to: NamespaceId,
        file: Arc<dyn env::File>,
    ) -> Result<Prepared> {
        let (namespace, transfers) = (self.origin.namespace(to).await?, &self.origin.connection().await?.1);
        let (size, entry) = (inode.size(), inode.remote().map(|remote| &remote.entry));
        // The cluster's version may have been chunked differently, so equal bytes can have another root.
        if let Some(entry) = entry.filter(|entry| entry.size == size)
            && transfers.compare(&namespace, entry.inode, entry.version, file.clone()).await?.is_some()
        {
            return Ok(Prepared { root: entry.content_root, content: None });
        }
        let previous = entry.map(|entry| Previous {
            inode: entry.inode,
            version: entry.version,
            outline: Default::default(),
        });
        let stored = transfers.store(&namespace, file.clone(), size, previous).await?;
        let root = content_root(&stored.manifest);
        // A larger file would push everything else out of the cache.
        if size <= self.reader.cache.capacity() / 4 {
            let extents = self.reader.put_file(file, size, SplitRule::by_id(stored.manifest.rule)?).await?;
            if self.is_untouched(ino, inode.live.stamp) {
                self.reader.put_pages(root, &extents).await?;
            }
        }
        Ok(Prepared { root, content: Some((stored.manifest, stored.receipts)) })
    }

    /// Whether the content is unchanged since `stamp`.
    pub(super) fn is_untouched(&self, ino: Ino, stamp: u64) -> bool {
        self.with(|overlay| {
            overlay.get(ino).is_some_and(|inode| inode.live.stamp == stamp && inode.live.writing == 0)
        })
    }
}

/// The journal position at which a file was removed, unless it was removed with its directory.
async fn find_in_trash(namespace: &Namespace, inode: InodeId) -> Result<Option<Seq>> {
    let mut before = None;
    for _ in 0..TRASH_SEARCH_PAGE_COUNT_MAX {
        let page = namespace.list_trash(&Path::root(), before).await?;
        let found = page.removed.iter().find(|removed| removed.entry.inode == inode);
        if found.is_some() || page.next.is_none() {
            return Ok(found.map(|removed| removed.seq));
        }
        before = page.next;
    }
    Ok(None)
}
