//! Starts transfers and handles their results.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use client::{Outline, Previous, StoredFile};
use env::OpenMode;
use env::mutant::Mutant;
use env::time::Duration;
use futures::future::{BoxFuture, FutureExt};
use proto::namespace::Kind;
use types::limits::INLINE_SIZE_MAX;
use types::{ChunkId, Error, NamespaceId, Nanos, Result};

use super::{Engine, Event};
use crate::activity::RunningTransfer;
use crate::database::{is_database, side_file};
use crate::failure::{StepFailure, StepResult, disk_is_full};
use crate::item::{Data, Fingerprint, Item, ItemId, Side};
use crate::limits::{
    COPY_SPEED_MIN, COPY_TIME_MAX, EMPTY_FILE_DELAY, FREE_SPACE_MIN, LARGE_TRANSFER_COUNT_MAX,
    OPEN_REST_TIME, SINGLE_SYNC_COUNT_MAX, SMALL_FILE_SIZE_MAX, SMALL_TRANSFER_COUNT_MAX, SPACE_RETRY_DELAY,
    TORN_READ_COUNT_MAX, WRITE_QUIET_TIME, WRITE_WAIT_MAX,
};
use crate::schedule::WaitReason;
use crate::status::ActivityKind;
use crate::transfer::{self, DownloadSpec, Prepared, Source, data_of};
use crate::trash::purge;
use crate::trees::Trees;

impl Engine {
    /// Hashes a local file.
    pub(super) fn read(&mut self, id: ItemId, item: &Item) -> StepResult {
        let source = self.source(id, item, false)?;
        if source.fingerprint.size <= INLINE_SIZE_MAX as u64
            && let Some(root) = self.read_in_step(|| source.digest(&[]))?
        {
            return Ok(self.record_content(id, source.fingerprint, Data::File(root))?);
        }
        let mut known = Vec::new();
        for node in
            [&item.base, &item.remote.clone().filter(|_| item.remote != item.base)].into_iter().flatten()
        {
            if let Data::File(content) = node.data {
                known.push((content, self.store.outline(id, &content)?));
            }
        }
        self.start(id, Side::Local, source.fingerprint.size, |_| transfer::read(source, known).boxed())
    }

    /// Reads an inline file, unless that is better left to a background job. A single saved file is always read at
    /// once.
    fn read_in_step<T>(&mut self, read: impl FnOnce() -> StepResult<T>) -> StepResult<Option<T>> {
        if self.schedule.has_work(true) && self.small_reads.take_background_turn() {
            return Ok(None);
        }
        let began = env::time::now();
        let content = read()?;
        self.small_reads.observe(env::time::now().saturating_duration_since(began));
        Ok(Some(content))
    }

    /// Hashes an unread file at once if it may be the cluster's newest version.
    pub(super) fn recognise_download(&mut self, id: ItemId, item: &Item) -> Result<()> {
        let (Some(local), Some(remote), Some(fingerprint)) = (&item.local, &item.remote, item.fingerprint)
        else {
            return Ok(());
        };
        let is_change = item.base.as_ref().is_some_and(|base| base.data != remote.data);
        let is_settled = !self.folder.is_within_tick(fingerprint.modified, self.env.clock.wall().into());
        if local.data == Data::Unknown
            && is_change
            && is_settled
            && fingerprint.size == item.remote_entry()?.size
        {
            let source = Source {
                volume: self.folder.volume.clone(),
                path: self.folder.path(&self.store, id)?,
                fingerprint,
            };
            // Any other file is left to the planner.
            if source.digest(&[]).is_ok_and(|root| Data::File(root) == remote.data) {
                self.record_content(id, fingerprint, remote.data.clone())?;
            }
        }
        Ok(())
    }

    /// The local file's content, stored in the cluster. `None` if the upload is running or proved
    /// unnecessary.
    pub(super) fn uploaded(
        &mut self,
        id: ItemId,
        item: &Item,
        namespace: NamespaceId,
    ) -> StepResult<Option<StoredFile>> {
        let is_new = |stored: &StoredFile| item.base.as_ref().is_none_or(|base| base.data != data_of(stored));
        if let Some(Prepared::Upload(fingerprint, stored)) = self.prepared.remove(&id)
            && fingerprint.is_none_or(|fingerprint| Some(fingerprint) == item.fingerprint)
            && is_new(&stored)
            // A part of a file is no version once the file has come to rest.
            && (fingerprint.is_some() || self.was_just_written(id)?)
        {
            return Ok(Some(stored));
        }
        self.check_complete(id, item)?;
        let keeps_changing = self.keeps_changing(id)?;
        let source = self.source(id, item, keeps_changing)?;
        self.schedule.unblock(id);
        let Fingerprint { size, modified, .. } = source.fingerprint;
        if size <= INLINE_SIZE_MAX as u64 && !keeps_changing {
            let Some(stored) = self.read_in_step(|| source.inline())? else {
                return self
                    .start(id, Side::Local, size, |_| transfer::read_inline(source).boxed())
                    .map(|()| None);
            };
            self.record_content(id, source.fingerprint, data_of(&stored))?;
            return Ok(Some(stored).filter(is_new));
        }
        let mut previous = None;
        if let (Some(Data::File(content)), Some(entry)) =
            (item.remote.as_ref().map(|node| &node.data), &item.entry)
        {
            // A rename or a chmod changes the fingerprint too. Hashing settles that without the cluster.
            let is_unread = item.node(Side::Local)?.data == Data::Unknown;
            if is_unread && !keeps_changing && (size, modified) == (entry.size, entry.attributes.modified) {
                return self.read(id, item).map(|()| None);
            }
            previous = Some(Previous {
                inode: entry.inode,
                version: entry.version,
                outline: self.store.outline(id, content)?,
            });
        }
        let remote = self.remote.clone();
        let target = self.locate(&item.node(Side::Local)?.at).ok();
        let job = |done| match target.filter(|(holder, _)| *holder == namespace && previous.is_none()) {
            _ if keeps_changing => transfer::upload_prefix(remote, namespace, source, previous, done).boxed(),
            Some(target) => transfer::upload_new(remote, target, source, done).boxed(),
            None => transfer::upload(remote, namespace, source, previous, done).boxed(),
        };
        self.start(id, Side::Local, size, job).map(|()| None)
    }

    /// Creates or updates the local entry, after downloading it if it is a file.
    pub(super) fn pull_content(&mut self, id: ItemId, item: &Item) -> StepResult {
        let remote = item.node(Side::Remote)?;
        if let Data::File(content) = &remote.data {
            if !matches!(self.prepared.get(&id), Some(Prepared::Download(staged, _)) if staged == content) {
                self.prepared.remove(&id);
                return self.download(id, item, content);
            }
            let (path, staged) = (self.folder.path_at(&self.store, &remote.at), self.folder.staging(id));
            if path.is_ok_and(|path| side_file(&*self.folder.volume, &path, &staged).is_some()) {
                let text = "it is a side file of a database, and could damage this device's copy of that: close the \
                    database where it is in use, or delete this file in the cluster";
                return Err(StepFailure::Blocked(text.to_owned()));
            }
            if item.local.is_some() && !self.is_verified(id)? {
                return Ok(());
            }
        }
        let staged = self.prepared.remove(&id);
        self.with_index(id, true, |engine| match &item.local {
            Some(local) => engine.applier().update(id, item, local, remote),
            None => engine.applier().create(id, item, remote),
        })?;
        if let Some(Prepared::Download(content, outline)) = staged {
            self.store.set_outline(id, &content, &outline)?;
        }
        self.schedule.succeed(id);
        self.note_new_rules(item);
        Ok(self.note_done(id, ActivityKind::Downloaded)?)
    }

    fn download(&mut self, id: ItemId, item: &Item, content: &ChunkId) -> StepResult {
        let spec = self.download_spec(id, item, content)?;
        self.check_slot(id, spec.size)?;
        let volume = &self.folder.volume;
        let staged = if spec.size > SMALL_FILE_SIZE_MAX {
            volume.stat(&spec.staging).map_or(0, |found| found.size)
        } else {
            0
        };
        let running = self.transfers.iter().filter(|(other, transfer)| **other != id && !transfer.is_upload);
        let promised: u64 = running.map(|(_, transfer)| transfer.size).sum();
        let needed = spec.size.saturating_sub(staged) + FREE_SPACE_MIN;
        let free = volume.space(&self.folder.root)?.free;
        if promised > 0 && free < needed + promised {
            return Err(StepFailure::Later(self.now + SPACE_RETRY_DELAY));
        }
        if free < needed {
            purge(&self.folder, self.trash.spare_since, self.env.clock.wall(), needed)?;
            if volume.space(&self.folder.root)?.free < needed {
                return Err(StepFailure::Failed(disk_is_full()));
            }
        }
        let similar =
            if spec.size > INLINE_SIZE_MAX as u64 { self.similar_file(id, item, content)? } else { None };
        let (remote, handover) =
            (self.remote.clone(), self.hand_over_prefetch(id, &item.node(Side::Remote)?.at));
        self.start(id, Side::Remote, spec.size, |done| {
            handover.then(|()| transfer::download(remote, spec, similar, done)).boxed()
        })
    }

    /// A local copy of the content, or else the version being replaced.
    fn similar_file(&self, id: ItemId, item: &Item, content: &ChunkId) -> Result<Option<(PathBuf, Outline)>> {
        let (id, content) =
            match (self.store.with_content(content)?, item.local.as_ref().map(|node| &node.data)) {
                (Some(copy), _) => (copy, content),
                (None, Some(Data::File(old))) => (id, old),
                _ => return Ok(None),
            };
        Ok(Some((self.folder.path(&self.store, id)?, self.store.outline(id, content)?)))
    }

    pub(super) fn download_spec(
        &self,
        id: ItemId,
        item: &Item,
        content: &ChunkId,
    ) -> StepResult<DownloadSpec> {
        let (entry, (namespace, _)) = (item.remote_entry()?, self.locate(&item.node(Side::Remote)?.at)?);
        let (volume, staging) = (self.folder.volume.clone(), self.folder.staging(id));
        Ok(DownloadSpec {
            volume,
            staging,
            version: (namespace, entry.inode, entry.version),
            content: *content,
            size: entry.size,
        })
    }

    /// Declares local content safe to replace with the cluster's.
    pub(super) fn mark_replaceable(&mut self, id: ItemId, data: Data) -> Result<()> {
        self.store.edit(id, |item| item.base.iter_mut().for_each(|base| base.data = data.clone()))
    }

    /// The local file, once it can be read safely: a write within the tick of its timestamps would go unnoticed.
    pub(super) fn source(&mut self, id: ItemId, item: &Item, keeps_changing: bool) -> StepResult<Source> {
        let (path, fingerprint) = (self.folder.path(&self.store, id)?, item.fingerprint.unwrap_or_default());
        if let Some(due) = self.debouncer.writing_until(&path) {
            return Err(StepFailure::Later(due));
        }
        let now = self.env.clock.wall().into();
        if !keeps_changing
            && [fingerprint.modified, fingerprint.changed]
                .iter()
                .any(|time| self.folder.is_within_tick(*time, now))
        {
            self.note_torn_read(id);
            return Err(StepFailure::Later(env::time::now() + self.folder.tick));
        }
        if fingerprint.size == 0
            && u128::from(fingerprint.changed.0.abs_diff(now.0)) < EMPTY_FILE_DELAY.as_nanos()
        {
            return Err(StepFailure::Later(env::time::now() + EMPTY_FILE_DELAY));
        }
        self.check_readable(id, &path)?;
        Ok(Source { volume: self.folder.volume.clone(), path, fingerprint })
    }

    fn note_torn_read(&mut self, id: ItemId) {
        self.torn_reads.entry(id).or_insert((0, self.now)).0 += 1;
    }

    /// Fails while a new file is probably being copied here: other devices would get a part of it under its real name.
    /// Where a writer cannot be seen, a file that was seen to change counts as open.
    fn check_complete(&mut self, id: ItemId, item: &Item) -> StepResult {
        let Some(mut found) = item.fingerprint.filter(|_| item.remote.is_none()) else { return Ok(()) };
        if self.holds.first_seen.contains_key(&id) {
            // On a network share, the next scan may be minutes away.
            found = Fingerprint::from(&self.folder.volume.stat(&self.folder.path(&self.store, id)?)?);
        }
        let Fingerprint { born, size, modified, changed, .. } = found;
        let now = Nanos::from(self.env.clock.wall());
        let age = |time: Nanos| Duration::from_nanos(now.0.abs_diff(time.0));
        let rest = age(modified).min(age(changed));
        if rest >= OPEN_REST_TIME {
            return Ok(());
        }
        let path = self.folder.path(&self.store, id)?;
        let has_writer = self.folder.volume.has_writer(&path);
        let look_again = Err(StepFailure::Later(self.now + WRITE_QUIET_TIME));
        if !has_writer {
            if !self.folder.may_hide_writer(&path) {
                return Ok(());
            }
            // Every file begins empty, so growing from that is no sign of a copy.
            if size == 0 || *self.holds.first_seen.entry(id).or_insert((size, modified)) == (size, modified) {
                return if rest < WRITE_QUIET_TIME { look_again } else { Ok(()) };
            }
        }
        let since = if born == Nanos(0) { *self.holds.writing_since.entry(id).or_insert(now) } else { born };
        if age(since) >= Duration::from_secs(size / COPY_SPEED_MIN).clamp(OPEN_REST_TIME, COPY_TIME_MAX) {
            return Ok(());
        }
        if !has_writer {
            return look_again;
        }
        let text =
            "a program is still writing this new file: it waits for that program to close it or to pause";
        Err(StepFailure::Blocked(text.to_owned()))
    }

    /// Whether a file never rests, so that what it has so far should be uploaded.
    fn keeps_changing(&self, id: ItemId) -> StepResult<bool> {
        let torn = self.torn_reads.get(&id).filter(|(count, _)| *count >= TORN_READ_COUNT_MAX);
        let Some((_, since)) = torn else { return Ok(false) };
        if !self.was_just_written(id)? {
            return Ok(false);
        }
        let (volume, path) = (&*self.folder.volume, self.folder.path(&self.store, id)?);
        // It is probably still being copied here.
        if self.now < *since + WRITE_WAIT_MAX && volume.has_writer(&path) {
            return Err(StepFailure::Later(self.now + WRITE_QUIET_TIME));
        }
        // Pages of a database that keeps changing may belong to different transactions.
        Ok(!is_database(volume, &path))
    }

    fn was_just_written(&self, id: ItemId) -> StepResult<bool> {
        let found = Fingerprint::from(&self.folder.volume.stat(&self.folder.path(&self.store, id)?)?);
        let (now, quiet) = (Nanos::from(self.env.clock.wall()), WRITE_QUIET_TIME + self.folder.tick);
        Ok([found.modified, found.changed]
            .iter()
            .any(|time| u128::from(time.0.abs_diff(now.0)) <= quiet.as_nanos()))
    }

    /// Records the content of a local file, unless it has changed since it was read.
    pub(super) fn record_content(&mut self, id: ItemId, fingerprint: Fingerprint, data: Data) -> Result<()> {
        self.torn_reads.remove(&id);
        if self
            .store
            .find(id)?
            .is_none_or(|item| item.fingerprint != Some(fingerprint) || item.kind != Kind::File)
        {
            return Ok(());
        }
        self.store.edit(id, |item| {
            item.local.iter_mut().for_each(|node| node.data = data.clone());
            item.base = item.agreed_base();
        })
    }

    /// The numbers of small and of large transfers.
    pub(super) fn transfer_counts(&self) -> [usize; 2] {
        let large = self.transfers.values().filter(|transfer| transfer.size > SMALL_FILE_SIZE_MAX).count();
        [self.transfers.len() - large, large]
    }

    fn check_slot(&self, id: ItemId, size: u64) -> StepResult {
        let [small, large] = self.transfer_counts();
        match size > SMALL_FILE_SIZE_MAX {
            _ if self.transfers.contains_key(&id) => Ok(()),
            true if self.holds_large || large >= LARGE_TRANSFER_COUNT_MAX => {
                Err(StepFailure::Held(WaitReason::LargeTransfer))
            }
            false if small >= SMALL_TRANSFER_COUNT_MAX => Err(StepFailure::Held(WaitReason::SmallTransfer)),
            _ => Ok(()),
        }
    }

    /// Runs a transfer of the content on side `from`. If the item already has one, it is woken when that
    /// ends.
    pub(super) fn start(
        &mut self,
        id: ItemId,
        from: Side,
        size: u64,
        job: impl FnOnce(Arc<AtomicU64>) -> BoxFuture<'static, StepResult<Prepared>>,
    ) -> StepResult {
        self.check_slot(id, size)?;
        if !self.transfers.contains_key(&id) {
            let path = self.store.path(from, id)?;
            let (done, is_upload) = (Arc::default(), from == Side::Local);
            let job = job(Arc::clone(&done));
            self.transfers.insert(id, RunningTransfer { path, size, is_upload, done, started: self.now });
            self.has_leftovers = true;
            self.jobs.push(job.map(move |result| Event::Prepared(id, result)).boxed());
        }
        Ok(())
    }

    pub(super) fn transferred(&mut self, id: ItemId, result: StepResult<Prepared>) -> Result<()> {
        let size = self.transfers.remove(&id).map_or(0, |transfer| transfer.size);
        self.schedule.wake(&[id]);
        self.recheck_after_transfer(id);
        let prepared = match result {
            Ok(prepared) => prepared,
            Err(failure) => {
                // A partial download must not keep the disk full. If there is none, this fails harmlessly.
                if self
                    .folder
                    .volume
                    .space(&self.folder.root)
                    .is_ok_and(|space| space.free < FREE_SPACE_MIN / 2)
                {
                    let _ = self.folder.volume.remove_file(&self.folder.staging(id));
                }
                match &failure {
                    StepFailure::Stale => self.note_torn_read(id),
                    // Finds out whether the cluster is reachable at all.
                    StepFailure::Failed(error) if error.is_transient() => self.journal.refresh(),
                    _ => {}
                }
                return self.failed(id, id, failure);
            }
        };
        match &prepared {
            Prepared::Digest(fingerprint, content) => {
                return self.record_content(id, *fingerprint, Data::File(*content));
            }
            Prepared::Upload(Some(fingerprint), stored) => {
                self.record_content(id, *fingerprint, data_of(stored))?
            }
            Prepared::Upload(None, _) => _ = self.torn_reads.remove(&id),
            Prepared::Download(..) if size <= SMALL_FILE_SIZE_MAX => self.staged.push(id),
            Prepared::Download(..) | Prepared::Verdict(..) => {}
        }
        self.prepared.insert(id, prepared);
        Ok(())
    }

    /// Makes the small downloads durable, before any of them gets its name.
    pub(super) fn sync_downloads(&mut self) {
        let (staged, volume) = (std::mem::take(&mut self.staged), self.folder.volume.clone());
        if staged.is_empty()
            || staged.len() > SINGLE_SYNC_COUNT_MAX && volume.sync_all(&self.folder.root).unwrap_or(false)
            || Mutant::StagingUnsynced.is_planted()
        {
            return;
        }
        let write_back = |id| volume.open(&self.folder.staging(id), OpenMode::ReadWrite)?.write_back();
        let written = Vec::from_iter(staged.into_iter().map(|id| (id, write_back(id).map_err(Error::from))));
        let flushed = volume.flush_drive(&self.folder.root).map_err(Error::from);
        for (id, written) in written {
            if let Err(error) = written.and(flushed.clone()) {
                self.prepared.remove(&id);
                self.schedule.fail(id, self.now, &error);
            }
        }
    }
}
