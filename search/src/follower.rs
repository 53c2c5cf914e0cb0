//! Keeps one bucket's indexes current. It is their only writer.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use client::Cluster;
use env::task::blocking;
use env::time::Instant;
use follow::{JobLane, Tail};
use futures::future::join_all;
use tantivy::schema::Schema;
use tracing::warn;
use types::{Error, ErrorKind, NamespaceId, Result};

use crate::bucket::{Bucket, SHARD_NAMES, Shards};
use crate::checkpoint::Checkpoints;
use crate::contents::{CONTENTS, ContentRecord, content_term, failed_term};
use crate::directory::{SealedDirectory, Storage};
use crate::jobs::Jobs;
use crate::limits::{
    BATCH_TIME_MAX, BATCH_UPDATE_COUNT_MAX, COMMIT_PAUSE, FAILURE_PAUSE, FREE_SPACE_MIN, JOB_COUNT_MAX,
    TAIL_COUNT_MAX, TEXT_COMMIT_PERIOD, WRITER_IDLE_TIME,
};
use crate::names::batch::{NameBatch, NameChanges};
use crate::names::{NAMES, NameRecord, Position, with_content};
use crate::shard::{Shard, for_each_value, with_term};
use crate::source::SourceFile;

/// What all of a node's followers share.
#[derive(Clone)]
pub struct FollowerContext {
    pub cluster: Arc<Cluster>,
    pub storage: Arc<Storage>,
    pub jobs: Arc<Jobs>,
    pub checkpoints: Checkpoints,
    /// Holds a directory per bucket.
    pub path: PathBuf,
}

/// The task behind one bucket.
pub struct BucketFollower {
    context: FollowerContext,
    bucket: Arc<Bucket>,
    /// Namespaces in the middle of their work.
    tails: BTreeMap<NamespaceId, Tail>,
    /// The last namespace that got a turn.
    turn: NamespaceId,
    /// Content that has lost a file since the last commit of contents.
    released: BTreeSet<u64>,
    contents_due: Instant,
}

impl BucketFollower {
    pub fn new(context: FollowerContext, bucket: Arc<Bucket>) -> Self {
        let (tails, released) = Default::default();
        Self { context, bucket, tails, turn: NamespaceId(0), released, contents_due: env::time::now() }
    }

    /// Runs until the bucket is closed and its files are no longer written.
    pub async fn run(mut self) {
        while !self.bucket.state().is_closed {
            let problem = Box::pin(self.step()).await.err();
            let message = problem.as_ref().map(|e| e.message().to_owned()).unwrap_or_default();
            let before = std::mem::replace(&mut self.bucket.state().problem, message.clone());
            if let Some(e) = problem {
                if message != before {
                    warn!("indexing of bucket {} is paused: {e}", self.bucket.id);
                }
                self.tails.clear();
                self.bucket.state().is_suspect |=
                    matches!(e.kind(), ErrorKind::Internal | ErrorKind::Corrupt);
                env::time::sleep(FAILURE_PAUSE).await;
            }
        }
        self.bucket.state().finished.clear();
        let _ = self.rest().await; // The next owner of these files checks them.
    }

    async fn step(&mut self) -> Result<()> {
        let shards = self.open().await?;
        let (disk, path) = (self.context.storage.disk.clone(), self.context.path.clone());
        if blocking(move || Ok(disk.space(&path)?.free)).await? < FREE_SPACE_MIN {
            return Err(Error::unavailable("the disk of the data directory is nearly full: free some space"));
        }
        let is_busy = self.follow(&shards).await?;
        if env::time::now() >= self.contents_due {
            self.commit_contents(&shards).await?;
        }
        self.compare(&shards).await?;
        if is_busy {
            return Ok(());
        }
        env::time::sleep(COMMIT_PAUSE).await;
        let has_work = {
            let state = self.bucket.state();
            !state.behind.is_empty()
                || !state.finished.is_empty()
                || state.needs_comparing
                || state.needs_retry
        };
        let is_idle = !has_work && self.released.is_empty();
        if is_idle && env::time::timeout(WRITER_IDLE_TIME, self.bucket.wake.notified()).await.is_err() {
            self.rest().await?;
            self.bucket.wake.notified().await;
        }
        Ok(())
    }

    async fn rest(&self) -> Result<()> {
        let Some(shards) = self.bucket.state().shards.clone() else { return Ok(()) };
        blocking(move || shards.names.rest().and(shards.contents.rest())).await
    }

    /// The open indexes. Those under suspicion are checked, and stay searchable meanwhile.
    async fn open(&mut self) -> Result<Shards> {
        let (open, is_suspect) = {
            let state = self.bucket.state();
            (state.shards.clone(), state.is_suspect)
        };
        if let Some(shards) = open.filter(|_| !is_suspect) {
            return Ok(shards);
        }
        let _ = self.rest().await; // The check below shows whether it matters.
        if !self.context.storage.vault.has_key(self.bucket.id.tenant) {
            return Err(Error::unavailable("this node does not have the tenant's key yet"));
        }
        let names = self.open_shard(SHARD_NAMES[0], &NAMES.schema).await?;
        let contents = self.open_shard(SHARD_NAMES[1], &CONTENTS.schema).await?;
        let searcher = names.searcher();
        let positions = blocking(move || Position::load_all(&searcher)).await?;

        let (mut state, now) = (self.bucket.state(), env::time::now());
        // What was rebuilt or restored is behind what was open before.
        for (namespace, position) in std::mem::replace(&mut state.positions, positions) {
            if state.positions.get(&namespace) != Some(&position) {
                state.behind.entry(namespace).or_insert((position.cursor().unwrap_or_default(), now));
            }
        }
        let state = &mut *state;
        state
            .behind
            .retain(|id, (head, _)| state.positions.get(id).and_then(|at| at.cursor()) != Some(*head));
        let shards = Shards { names, contents };
        (state.shards, state.is_suspect, state.needs_comparing) = (Some(shards.clone()), false, true);
        self.tails.clear();
        Ok(shards)
    }

    /// Opens the local files, or else the checkpoint, or else an empty index.
    async fn open_shard(&self, name: &str, schema: &'static Schema) -> Result<Arc<Shard>> {
        let (id, storage) = (self.bucket.id, &self.context.storage);
        let path = self.context.path.join(id.to_string()).join(name);
        let directory = || SealedDirectory::new(storage.clone(), id.tenant, path.clone());
        let open = |directory| blocking(move || Shard::open(directory, schema.clone()).map(Arc::new));
        let wipe = || {
            let (disk, path) = (storage.disk.clone(), path.clone());
            blocking(move || Ok(if disk.exists(&path) { disk.remove_dir_all(&path) } else { Ok(()) }?))
        };
        let (disk, meta) = (storage.disk.clone(), path.join("meta.json"));
        if blocking(move || Ok(disk.exists(&meta))).await? {
            match open(directory()).await {
                Ok(shard) => return Ok(shard),
                Err(e) => warn!("the index {} is damaged and will be rebuilt: {e}", path.display()),
            }
        }
        wipe().await?;
        match Box::pin(self.context.checkpoints.restore(id, name, &directory())).await {
            Err(e) if e.is_transient() => return Err(e),
            Err(e) => warn!("cannot download the checkpoint of {id}/{name}: {e}"),
            Ok(_) => match open(directory()).await {
                Ok(shard) => return Ok(shard),
                Err(e) => warn!("the checkpoint of {id}/{name} is damaged: {e}"),
            },
        }
        wipe().await?;
        open(directory()).await
    }

    /// Commits one batch of names; true if more is waiting.
    async fn follow(&mut self, shards: &Shards) -> Result<bool> {
        let mut active = self.take_turns();
        if active.is_empty() {
            return Ok(false);
        }
        let (started, taken) = (env::time::now(), active.clone());
        let (mut batch, mut count) = (NameBatch::new(shards.names.searcher(), self.bucket.id.tenant), 0);
        let mut problem = None;
        while !active.is_empty()
            && count < BATCH_UPDATE_COUNT_MAX
            && env::time::now() < started + BATCH_TIME_MAX
        {
            let tails = self.tails.iter_mut().filter(|(id, _)| active.contains(id));
            let mut pages = Vec::new();
            for (id, page) in join_all(tails.map(|(id, tail)| async { (*id, tail.next().await) })).await {
                match page {
                    Ok(updates) => {
                        count += updates.len();
                        pages.push((id, self.bucket.state().positions.get(&id).copied(), updates));
                    }
                    // One namespace's trouble does not hold up the others.
                    Err(e) => problem = Some(e),
                }
            }
            let apply = move || {
                let applied =
                    pages.into_iter().map(|(id, at, updates)| Ok((id, batch.apply(id, at, updates)?)));
                Ok((applied.collect::<Result<Vec<_>>>()?, batch))
            };
            let unlisted;
            (unlisted, batch) = blocking(apply).await?;
            active.clear();
            for (id, dirs) in unlisted {
                let Some(tail) = self.tails.get_mut(&id) else { continue };
                dirs.into_iter().for_each(|dir| tail.list(dir));
                batch.advance(id, tail.cursor());
                active.extend((!tail.is_caught_up() && !batch.has_objects(id)).then_some(id));
            }
        }
        if let Some(e) = problem.filter(|_| count == 0) {
            return Err(Error::unavailable(format!("cannot read a journal: {}", e.message())));
        }
        let shards = shards.clone();
        let commit = move || {
            let mut changes = batch.commit(&shards.names)?;
            changes.added = lacking(&shards, changes.added)?;
            Ok(changes)
        };
        self.note(blocking(commit).await?, &taken, started);
        Ok(!active.is_empty() || taken.len() == TAIL_COUNT_MAX)
    }

    /// Picks the namespaces for a batch, round-robin, and gives each a tail.
    fn take_turns(&mut self) -> BTreeSet<NamespaceId> {
        let state = self.bucket.state();
        let order = state.behind.range(self.turn.next()..).chain(state.behind.range(..=self.turn));
        let mut taken = BTreeSet::new();
        for (id, _) in order.take(TAIL_COUNT_MAX) {
            let cursor = state.positions.get(id).and_then(|position| position.cursor());
            self.tails.entry(*id).or_insert_with(|| Tail::new(self.context.cluster.clone(), *id, cursor));
            taken.insert(*id);
            self.turn = *id;
        }
        taken
    }

    /// Publishes a commit of names, and queues its new content.
    fn note(&mut self, changes: NameChanges, taken: &BTreeSet<NamespaceId>, started: Instant) {
        let NameChanges { positions, added, released, has_cleared } = changes;
        let was_followed = |file: &SourceFile| {
            self.bucket.state().positions.get(&file.namespace).is_some_and(|at| at.cursor().is_some())
        };
        let (new, old) = added.into_iter().partition(was_followed);
        self.context.jobs.index(&self.bucket, new, JobLane::New);
        self.context.jobs.index(&self.bucket, old, JobLane::Backfill);
        self.released.extend(released);

        let mut state = self.bucket.state();
        state.needs_comparing |= has_cleared;
        for (id, position) in positions.into_iter().filter(|(id, _)| taken.contains(id)) {
            let is_caught_up = self.tails.get(&id).is_some_and(Tail::is_caught_up);
            let head = state.behind.get(&id).map(|(head, _)| *head);
            let is_done = match position {
                Some(Position::At(_, cursor)) => is_caught_up && Some(cursor) >= head,
                Some(Position::Listing(_)) => false,
                Some(Position::Objects) | None => true,
            };
            match position {
                Some(position) => state.positions.insert(id, position),
                None => state.positions.remove(&id),
            };
            if is_done {
                state.behind.remove(&id);
                self.tails.remove(&id);
            } else if is_caught_up && let Some((_, since)) = state.behind.get_mut(&id) {
                *since = started;
            }
        }
    }

    /// Commits the results of jobs, and removes content that no file has any more.
    async fn commit_contents(&mut self, shards: &Shards) -> Result<()> {
        let (finished, needs_retry) = {
            let mut state = self.bucket.state();
            (std::mem::take(&mut state.finished), std::mem::take(&mut state.needs_retry))
        };
        if finished.is_empty() && self.released.is_empty() && !needs_retry {
            return Ok(());
        }
        self.contents_due = env::time::now() + TEXT_COMMIT_PERIOD;
        let keys: Vec<_> = finished.iter().map(|job| (job.namespace, job.key)).collect();
        let (shards, tenant) = (shards.clone(), self.bucket.id.tenant);
        let (mut released, cache) =
            (std::mem::take(&mut self.released), self.context.jobs.deriver.cache.clone());
        let commit = move || {
            let (names, contents) = (shards.names.searcher(), shards.contents.searcher());
            let file = |key| -> Result<Option<SourceFile>> {
                let record =
                    with_content(&names, key, 1)?.pop().map(|address| NameRecord::load(&names, address));
                Ok(record.transpose()?.and_then(|record| record.source(tenant)))
            };
            let (mut deleted, mut added, mut again) = (Vec::new(), Vec::new(), Vec::new());
            for address in with_term(&contents, &failed_term(), if needs_retry { usize::MAX } else { 0 })? {
                let key = ContentRecord::load(&contents, address)?.key;
                deleted.push(key);
                again.extend(file(key)?.inspect(|file| cache.forget_failures(tenant, file.content())));
            }
            for job in finished {
                match job.document {
                    Some(document) if !with_content(&names, job.key, 1)?.is_empty() => {
                        deleted.extend(
                            with_term(&contents, &content_term(job.key), 1)?.first().map(|_| job.key),
                        );
                        added.push((document, job._permit));
                    }
                    Some(_) => released.extend([job.key]),
                    None => again.extend(file(job.key)?),
                }
            }
            for key in released {
                deleted.extend(with_content(&names, key, 1)?.is_empty().then_some(key));
            }
            shards.contents.commit(|writer| {
                for key in deleted {
                    writer.delete_term(content_term(key));
                }
                added.into_iter().try_for_each(|(document, _permit)| writer.add_document(document).map(drop))
            })?;
            Ok(again)
        };
        let again = blocking(commit).await;
        let mut state = self.bucket.state();
        keys.into_iter().for_each(|(namespace, key)| state.mark_read(namespace, key));
        state.needs_comparing |= again.is_err();
        drop(state);
        self.context.jobs.index(&self.bucket, again?, JobLane::Backfill);
        Ok(())
    }

    /// Queues the content that the names have and the index lacks, and releases the opposite.
    async fn compare(&mut self, shards: &Shards) -> Result<()> {
        let capacity = self.context.jobs.capacity();
        {
            let mut state = self.bucket.state();
            // A listing has not reached all names yet, so their content would be released.
            let is_listing = |id| state.positions.get(id).is_none_or(|at| matches!(at, Position::Listing(_)));
            if !state.needs_comparing || capacity < JOB_COUNT_MAX / 2 || state.behind.keys().any(is_listing) {
                return Ok(());
            }
            state.needs_comparing = false;
        }
        let (shards, tenant) = (shards.clone(), self.bucket.id.tenant);
        let compare = move || {
            let (names, mut unused) = (shards.names.searcher(), BTreeSet::new());
            for_each_value(&shards.contents.searcher(), CONTENTS.content, |_, key| {
                unused.insert(key);
                Ok(())
            })?;
            let (mut seen, mut missing) = (BTreeSet::from([0]), Vec::new());
            for_each_value(&names, NAMES.content, |address, key| {
                // One more than fits tells the queue that there are more.
                if seen.insert(key) && !unused.remove(&key) && missing.len() <= JOB_COUNT_MAX {
                    missing.extend(NameRecord::load(&names, address)?.source(tenant));
                }
                Ok(())
            })?;
            Ok((missing, unused))
        };
        let (missing, unused) = blocking(compare).await?;
        self.released.extend(unused);
        self.context.jobs.index(&self.bucket, missing, JobLane::Backfill);
        Ok(())
    }
}

/// The files whose content is not in the index.
fn lacking(shards: &Shards, files: Vec<SourceFile>) -> Result<Vec<SourceFile>> {
    let (contents, mut lacking) = (shards.contents.searcher(), Vec::new());
    for file in files {
        if with_term(&contents, &content_term(file.content().within(file.namespace)), 1)?.is_empty() {
            lacking.push(file);
        }
    }
    Ok(lacking)
}
