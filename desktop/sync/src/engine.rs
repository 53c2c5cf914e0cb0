//! The engine of one folder: events in, background jobs out.
//!
//! Owns: the order within a step. It observes, plans and acts, makes the disk durable, commits the state, and
//! only then lets requests leave. The state holds observations, so a crash at any point costs only time.
//! Knows nothing of: tasks and timers, which `folder` runs. Blocking.

mod act;
mod closed_copies;
mod conflicts;
mod content;
mod crossing;
mod doubts;
mod endings;
mod git;
mod git_deletion;
mod git_inherited;
mod git_local;
mod guards;
mod holds;
mod housekeeping;
mod namesakes;
mod notices;
mod one_way;
mod owners;
mod prefetch;
mod push;
mod readers;
mod report;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use client::{LeavingShares, SharingLoss};
use env::Env;
use env::mutant::Mutant;
use env::time::Instant;
use env::volume::{HintSink, Volume};
use futures::future::{BoxFuture, FutureExt, try_join};
use proto::namespace::{Attributes, Done};
use proto::notices::NoticeUpdate;
use proto::streaming::JournalNews;
use rules::git::GitPath;
use tokio::sync::oneshot;
use types::{NamespaceId, Result};

use crate::activity::{ActivityLog, RunningTransfer};
use crate::apply::Unsynced;
use crate::commit::Commits;
use crate::config::FolderConfig;
use crate::copies::Copies;
use crate::deletions::Deletions;
use crate::doubts::Doubts;
use crate::failure::{EngineStop, StepResult};
use crate::hints::{Debouncer, Hints};
use crate::holds::{Asked, Departure, Holds};
use crate::item::{Data, Fingerprint, ItemId, ROOT, Side};
use crate::journal::{Journal, Query, QueryId, Reply};
use crate::limits::{PROGRESS_PERIOD, RECONNECT_DELAY_MAX, UNWATCHED_SCAN_PERIOD};
use crate::local::LocalFolder;
use crate::notices::Notices;
use crate::open::{FIRST_SYNC, FirstSync, open};
use crate::prefetches::Prefetches;
use crate::remote::LinkedItems;
use crate::remote::Remote;
use crate::scan::Scanner;
use crate::schedule::{Schedule, WaitReason, backoff};
use crate::small_reads::SmallReads;
use crate::status::{Explanation, FolderStatus, Guard, GuardAnswer};
use crate::store::Store;
use crate::transfer::Prepared;
use crate::trash::LocalTrash;

/// The setting that lists the items whose downloads may have been put in place since the last commit.
const DOWNLOADS: &str = "downloads";

/// Something that the engine has to react to.
#[derive(Debug)]
pub enum Event {
    /// Its timer has fired.
    Timer,
    /// The trash was purged, except for these files, which were written after they came there.
    Purged(Vec<PathBuf>),
    /// The cluster has counted the conflicts of a follower.
    Counted(ItemId, Result<usize>),
    /// The cluster has said whether nobody else reads the folder.
    Privacy(bool),
    /// It has said whether a shared folder is a closed one.
    Closedness(ItemId, Result<bool>),
    /// It has said whether an item was moved to other readers.
    Moved(ItemId, Result<bool>),
    /// It has said why a folder has to leave this device.
    Departed(ItemId, Departure),
    /// These files of a local directory hold the same as their namesakes in a shared folder.
    Compared(ItemId, Result<Vec<(ItemId, Fingerprint, Data)>>),
    /// It has listed the entries of a namespace that have links.
    Linked(NamespaceId, Result<LinkedItems>),
    /// It has examined an item that is to go to another owner.
    Surveyed(ItemId, Result<Option<LeavingShares>>),
    /// The copy at this path was given that item's links and members.
    Shared(String, Result<SharingLoss>),
    /// Anything may have changed, on either side.
    Refresh,
    /// Whatever has blocked an item may have ended.
    Recheck,
    /// The watcher has reported.
    Hints(Hints),
    /// Whether large transfers have to wait.
    HoldLarge(bool),
    /// The user wants failed entries retried, and perhaps answers a guard.
    Resume(Option<GuardAnswer>),
    /// A query from the user.
    Request(Request),
    /// The cluster has answered a follower.
    Reply(QueryId, Result<Reply>),
    /// The cluster has answered a follower's pull of this namespace.
    Followed(QueryId, NamespaceId, JournalNews, NoticeUpdate),
    /// The cluster has been sent the index of this Git directory.
    Indexed(String, Result<()>),
    /// It has said whether somebody else has written this setting of Git's.
    Traced(ItemId, GitPath, Result<bool>),
    /// This upload's chunks are no longer being downloaded.
    Prefetched(u64),
    /// The cluster has answered a commit request.
    Committed(u64, Result<Vec<Result<Done>>>),
    /// A transfer has finished.
    Prepared(ItemId, StepResult<Prepared>),
}

/// A request that needs the folder's state.
#[derive(Debug)]
pub enum Request {
    /// See [`crate::SyncedFolder::why`].
    Why(String, oneshot::Sender<Explanation>),
    /// See [`crate::SyncedFolder::set_excluded`].
    Exclude(String, bool, oneshot::Sender<Result<()>>),
}

/// The result of a step, which the caller acts on.
pub struct Output {
    /// Work to run in the background.
    pub jobs: Vec<BoxFuture<'static, Event>>,
    /// When to take the next step if nothing happens.
    pub wake: Option<Instant>,
    /// The state after the step.
    pub status: FolderStatus,
    /// Nothing more can be done without a change by a user or the cluster.
    pub is_idle: bool,
}

/// Syncs one folder.
pub struct Engine {
    env: Env,
    remote: Arc<dyn Remote>,
    config: FolderConfig,
    folder: LocalFolder,
    store: Store,
    scanner: Scanner,
    debouncer: Debouncer,
    journal: Journal,
    schedule: Schedule,
    commits: Commits,
    deletions: Deletions,
    trash: LocalTrash,
    unsynced: Unsynced,
    /// The running transfers.
    transfers: BTreeMap<ItemId, RunningTransfer>,
    prefetches: Prefetches,
    /// The results of finished transfers, until they are used.
    prepared: BTreeMap<ItemId, Prepared>,
    /// Small downloads that are not durable yet.
    staged: Vec<ItemId>,
    /// Number of consecutive reads of each file that a concurrent writer has torn, and the time of the first.
    torn_reads: BTreeMap<ItemId, (u32, Instant)>,
    /// The items that the cluster has refused to move to another namespace.
    uncrossable: BTreeSet<ItemId>,
    copies: Copies,
    /// The items whose change was denied once, before the journal was asked whether this device is still signed in.
    denied: BTreeSet<ItemId>,
    /// The files whose time alone may have changed, and where.
    retimed: BTreeMap<ItemId, Side>,
    /// The number of open conflicts, by follower.
    open_conflicts: BTreeMap<ItemId, u64>,
    /// The followers whose conflicts are being counted.
    counting: BTreeSet<ItemId>,
    /// See [`Event::Purged`]. Relative to the folder.
    late_writes: Vec<String>,
    /// See [`crate::unsent::waiting`]. As of the last time that the engine was idle.
    unsent: Vec<String>,
    notices: Notices,
    doubts: Doubts,
    holds: Holds,
    activity: ActivityLog,
    first_sync: FirstSync,
    small_reads: SmallReads,
    holds_large: bool,
    is_starting: bool,
    /// Everything was synced, and nothing has happened since.
    is_quiescent: bool,
    /// The remote tree has changes that are not committed.
    has_remote_changes: bool,
    has_leftovers: bool,
    conflict_count: u64,
    merge_count: u64,
    jobs: Vec<BoxFuture<'static, Event>>,
    now: Instant,
    next_purge: Instant,
}

impl Engine {
    /// Opens a folder. `restores` is the user's [`GuardAnswer::Restore`].
    pub fn open(
        env: Env,
        volume: Arc<dyn Volume>,
        remote: Arc<dyn Remote>,
        config: FolderConfig,
        sink: HintSink,
        restores: bool,
    ) -> Result<Self, EngineStop> {
        let (folder, mut store) = open(volume, &config, restores.then(|| env.clock.wall().into()))?;
        if let Err(error) = crate::git::finish_update(&folder) {
            tracing::warn!(%error, "cannot finish the update of a Git repository");
        }
        let (dirty, mut schedule, now) = (store.dirty()?, Schedule::default(), env::time::now());
        schedule.wake(&dirty);
        let doubts = Doubts::load(&store, env.clock.wall().into())?;
        let mut engine = Self {
            journal: Journal::load(&store, &dirty, config.namespace, &config.path)?,
            unsynced: Unsynced::after_interruption(&store, &dirty)?,
            scanner: Scanner::new(folder.volume.watcher(sink), doubts.watched_until),
            trash: LocalTrash::open(&mut store, env.clock.wall())?,
            notices: Notices::load(&store, &config, now)?,
            first_sync: store.setting(FIRST_SYNC)?.unwrap_or_default(),
            env,
            remote,
            config,
            folder,
            store,
            schedule,
            debouncer: Debouncer::default(),
            commits: Commits::default(),
            deletions: Deletions::new(now),
            transfers: BTreeMap::new(),
            prefetches: Prefetches::default(),
            prepared: BTreeMap::new(),
            staged: Vec::new(),
            torn_reads: BTreeMap::new(),
            uncrossable: BTreeSet::new(),
            copies: Copies::default(),
            denied: BTreeSet::new(),
            retimed: BTreeMap::new(),
            open_conflicts: BTreeMap::new(),
            counting: BTreeSet::new(),
            late_writes: Vec::new(),
            unsent: Vec::new(),
            doubts,
            holds: Holds::default(),
            activity: ActivityLog::default(),
            small_reads: SmallReads::default(),
            holds_large: false,
            is_starting: true,
            is_quiescent: false,
            has_remote_changes: false,
            has_leftovers: true,
            conflict_count: 0,
            merge_count: 0,
            jobs: Vec::new(),
            now,
            next_purge: now,
        };
        engine.note_rule_files(&dirty)?;
        Ok(engine)
    }

    /// Handles events and does a bounded amount of work. After an error, the engine must be dropped.
    pub fn step(&mut self, now: Instant, events: Vec<Event>) -> Result<Output, EngineStop> {
        self.now = now;
        // A long poll that ends without changes must not wake the disk.
        let is_empty_poll = |event: &Event| match event {
            Event::Followed(.., JournalNews { page, uploads }, update) => {
                page.records.is_empty() && uploads.is_empty() && update.changed.is_none()
            }
            _ => false,
        };
        self.is_quiescent &= events.iter().all(is_empty_poll);
        self.check_presence()?;
        let mut requests = Vec::new();
        for event in events {
            requests.extend(self.handle(event)?);
        }
        self.scan()?;
        if std::mem::take(&mut self.is_starting) {
            self.recover()?;
        }
        for request in requests {
            self.answer(request)?;
        }
        self.finish_commits();
        self.sync_downloads();
        // A scan of a folder that was just unmounted has seen nothing but deletions.
        self.check_presence()?;
        self.end_pairings()?;
        self.work()?;
        self.commit()?;
        self.tend_locks()?;
        self.publish_indexes()?;
        let queries = self.journal.queries(&self.store, now)?;
        queries.into_iter().for_each(|(id, namespace, query)| self.ask(id, namespace, query));
        self.send_commits();
        self.count_conflicts();
        let is_idle = self.is_idle();
        self.run_housekeeping(is_idle)?;
        self.is_quiescent = is_idle && self.schedule.len() == 0;
        Ok(Output {
            jobs: std::mem::take(&mut self.jobs),
            wake: self.next_due(),
            status: self.status(is_idle)?,
            is_idle,
        })
    }

    /// Returns a request, which is answered after the scan.
    fn handle(&mut self, event: Event) -> Result<Option<Request>, EngineStop> {
        match event {
            Event::Timer => {}
            Event::Privacy(answer) => self.holds.privacy = Some(Asked::answered(answer, self.now)),
            Event::Closedness(id, answer) => {
                _ = self.holds.closedness.insert(id, Asked::answered(answer, self.now))
            }
            Event::Moved(id, answer) => _ = self.holds.moved.insert(id, Asked::answered(answer, self.now)),
            Event::Departed(id, departure) => {
                self.holds.departures.entry(id).and_modify(|known| *known = Some(departure));
            }
            Event::Compared(id, equal) => self.compared(id, equal)?,
            Event::Linked(id, answer) => _ = self.holds.linked.insert(id, Asked::answered(answer, self.now)),
            Event::Surveyed(id, answer) => {
                _ = self.holds.surveys.insert(id, Asked::answered(answer, self.now))
            }
            Event::Shared(path, loss) => self.note_shared(path, loss),
            Event::Purged(paths) => self.purged(&paths),
            Event::Counted(top, count) => self.counted(top, count),
            Event::Refresh => {
                self.check_open_files(true)?;
                self.scanner.trees.insert(ROOT);
                self.journal.refresh();
                self.retry_now();
            }
            Event::Recheck => self.wake_blocked(|_| true),
            Event::Hints(hints) => {
                if hints.has_overflowed && !Mutant::OverflowIgnored.is_planted() {
                    self.scanner.trees.insert(ROOT);
                    self.scanner.gap.get_or_insert(self.doubts.watched_until);
                }
                self.wake_blocked(|dir| hints.concern(dir));
                self.debouncer.add(self.now, hints);
            }
            Event::HoldLarge(holds) => {
                self.holds_large = holds;
                if holds {
                    self.prefetches.stop();
                }
            }
            Event::Resume(answer) => {
                answer.map_or(Ok(()), |answer| self.answer_mass_deletion(answer))?;
                self.retry_now();
            }
            Event::Request(request) => return Ok(Some(request)),
            Event::Reply(id, reply) => self.receive(id, reply)?,
            Event::Indexed(dir, result) => {
                self.holds.git.indexing.remove(&dir);
                _ = result.inspect_err(
                    |error| tracing::warn!(%error, dir, "cannot send the index of a repository"),
                );
            }
            Event::Followed(id, namespace, JournalNews { page, uploads }, update) => {
                if self.journal.awaits(id) {
                    self.note_notices(id.0, update);
                }
                self.receive(id, Ok(Reply::Pulled(page)))?;
                self.note_uploads((id.0, namespace), uploads)?;
            }
            Event::Traced(id, found, is_foreign) => self.traced(id, &found, is_foreign)?,
            Event::Prefetched(upload) => self.prefetches.ended(upload, self.now),
            Event::Committed(number, results) => self.committed(number, results)?,
            Event::Prepared(id, result) => self.transferred(id, result)?,
        }
        self.schedule.wake(&self.store.take_changed());
        Ok(None)
    }

    fn retry_now(&mut self) {
        self.journal.retry_now();
        self.schedule.retry_now();
    }

    fn receive(&mut self, id: QueryId, reply: Result<Reply>) -> Result<(), EngineStop> {
        let (failing, unsettled) = (self.journal.errors().count(), self.journal.unsettled_count());
        // Jitter keeps all devices from reconnecting at once.
        let jitter = 0.5 + self.env.random.below(500) as f64 / 1000.0;
        let now = self.now;
        self.journal.receive(&mut self.store, id, reply, |failures| {
            now + backoff(failures, RECONNECT_DELAY_MAX).mul_f64(jitter)
        })?;
        let changed = self.store.take_changed();
        self.has_remote_changes |= !changed.is_empty();
        self.schedule.wake_changed(&changed);
        self.note_rule_files(&changed)?;
        self.wake_blocked(|_| !changed.is_empty());
        for id in self.journal.retimed.drain(..) {
            self.retimed.entry(id).or_insert(Side::Remote);
        }
        if self.journal.errors().count() < failing {
            self.schedule.retry_now();
        }
        if self.journal.unsettled_count() < unsettled {
            self.schedule.release(WaitReason::Journal, usize::MAX);
        }
        Ok(())
    }

    /// Makes the disk durable, then the state.
    fn commit(&mut self) -> Result<(), EngineStop> {
        self.unsynced.sync(&self.folder, &self.store)?;
        self.check_presence()?;
        self.journal.save(&mut self.store)?;
        self.save_doubts()?;
        let running = self.transfers.iter().filter(|(_, transfer)| !transfer.is_upload).map(|(id, _)| id);
        let staged =
            self.prepared.iter().filter(|(_, done)| matches!(done, Prepared::Download(..))).map(|(id, _)| id);
        self.store.set_setting(DOWNLOADS, &running.chain(staged).collect::<Vec<_>>())?;
        self.has_remote_changes = false;
        Ok(self.store.commit()?)
    }

    fn check_presence(&self) -> Result<(), EngineStop> {
        if self.is_quiescent || self.folder.is_present() {
            Ok(())
        } else {
            Err(EngineStop::Guard(Guard::FolderMissing))
        }
    }

    fn ask(&mut self, id: QueryId, namespace: NamespaceId, query: Query) {
        let (remote, attributes) = (self.remote.clone(), Attributes::at(self.env.clock.wall().into()));
        let (known, top) = (self.prefetches.known(id.0), self.journal.top_inode(id.0));
        let seen = self.notices.boards.get(&id.0).map(|board| board.seen()).unwrap_or_default();
        let access = self.journal.pairing(namespace).seen.filter(|_| !Mutant::RegainReplays.is_planted());
        let reply = async move {
            let reply = match query {
                Query::Open { path, creates } => {
                    remote.open(namespace, &path, creates.then_some(attributes)).await.map(Reply::Opened)
                }
                Query::Confirm => {
                    let both =
                        try_join(remote.confirm_access(namespace, access), remote.fetch_history(namespace));
                    both.await.map(|(access, history)| Reply::Confirmed(access, history))
                }
                Query::Probe(path) => match remote.confirm_access(namespace, None).await {
                    Ok(_) => remote.open(namespace, &path, None).await.map(|_| Reply::Reached),
                    Err(error) => Err(error),
                },
                Query::List(dir, after) => remote.list_dir(namespace, dir, after).await.map(Reply::Listed),
                Query::Pull(after, wait) => {
                    match remote.watch_folder(namespace, (after, wait, known), top, seen).await {
                        Ok((news, update)) => return Event::Followed(id, namespace, news, update),
                        Err(error) => Err(error),
                    }
                }
            };
            Event::Reply(id, reply)
        };
        self.jobs.push(reply.boxed());
    }

    fn is_idle(&self) -> bool {
        if self.journal.is_offline() {
            return true;
        }
        if self.holds.is_ending || self.journal.is_closed(ROOT) {
            return !self.holds.is_ending && self.journal.is_idle();
        }
        let is_working = self.schedule.has_work(true) || self.commits.len() > 0 || !self.transfers.is_empty();
        let is_working = is_working || !self.counting.is_empty() || !self.holds.git.indexing.is_empty();
        let is_working = is_working || self.notices.settling.is_some() || self.holds.sharing_count > 0;
        let is_working = is_working || !self.holds.git.tracing.is_empty();
        let is_scanning = !self.scanner.trees.is_empty() || self.debouncer.next_due(self.now).is_some();
        let is_deleting =
            !self.schedule.held(WaitReason::Deletion).is_empty() && self.deletions.guard.is_none();
        self.journal.is_idle()
            && !(is_working || is_scanning || is_deleting || self.schedule.has_quiet_delays())
    }

    fn next_due(&self) -> Option<Instant> {
        let is_planning =
            self.journal.is_settled() && !self.holds.is_ending && self.first_sync != FirstSync::Choosing;
        let has_work =
            !self.scanner.trees.is_empty() || (is_planning && self.schedule.has_work(self.takes_backlog()));
        let planning = [self.schedule.next_due(), self.deletions_due()].into_iter().filter(|_| is_planning);
        let others = [
            self.debouncer.next_due(self.now),
            self.journal.next_due(),
            self.prefetches.next_due(self.now),
            self.locks_due(),
            self.doubts.next_scan,
            self.doubts.next_check,
            (self.transfer_counts()[1] > 0).then_some(self.now + PROGRESS_PERIOD),
            (!self.unsent.is_empty()).then_some(self.now + UNWATCHED_SCAN_PERIOD),
            Some(self.next_purge),
        ];
        planning.chain(others).chain([has_work.then_some(self.now)]).flatten().min()
    }
}
