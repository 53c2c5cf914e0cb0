//! One writer's turn at an archive: how it takes over the log, and the state that its jobs share.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};

use jobs::Advance;
use proto::archive::{ArchivePlace, ArchiveRetention};
use proto::upkeep::{JobKind, LongTask, TaskOutcome};
use tokio::sync::{RwLock, watch};
use types::{Error, Millis, NodeId, Result};

use super::objects::{Archive, ContentName};
use super::segment::{Catalog, Cursors, Queued, SegmentHash};
use super::site::{ArchiverSite, Problems};
use super::timeline::Timeline;
use crate::crew::Crew;
use crate::limits::NODE_TASK_COUNT_MIN;

/// The jobs of a writer: [`Session::follow`], [`Session::ship`], [`Session::copy`], [`Session::keep_up`] and
/// [`Session::keep_pruned`].
#[derive(Debug)]
pub struct Session {
    pub site: Arc<ArchiverSite>,
    pub archive: Archive,
    /// How other nodes find it.
    pub place: ArchivePlace,
    pub(crate) crew: Crew,
    pub problems: Problems,
    pub terms: SessionTerms,
    pub state: watch::Sender<SessionState>,
    /// Held for reading while a chunk is copied, and for writing while some are deleted.
    pub content: RwLock<()>,
    /// During a sweep: the tags of the chunks that were copied since it began. Taking them away ends it.
    pub spared: Mutex<Option<BTreeSet<u128>>>,
    /// The deadline of the last deletions.
    pub delete_until: tokio::sync::Mutex<Millis>,
    /// Held by a drill, and by pruning while it would take objects from under one.
    pub reading: tokio::sync::Mutex<()>,
    /// Held while a base is made, and while pruning decides which to keep.
    pub basing: tokio::sync::Mutex<()>,
    /// Held throughout pruning.
    pub pruning: tokio::sync::Mutex<()>,
}

/// What the ledger asks of a writer.
#[derive(Clone, Copy, Debug)]
pub struct SessionTerms {
    pub retention: ArchiveRetention,
    /// The cluster is still fetching its content from this archive.
    pub is_refilling: bool,
    /// It is still fetching it from another one, so this one cannot be complete.
    pub awaits_content: bool,
}

/// What has been read, written and copied.
#[derive(Debug, Default)]
pub struct SessionState {
    /// Items that await a segment.
    pub queue: VecDeque<Queued>,
    pub queued_size: usize,
    /// The stretch that is being read, once that is certain.
    pub stretch: Option<u64>,
    /// The number of the next segment, and the hash of the last.
    pub next: (u64, SegmentHash),
    /// The hash of the segment that is being written.
    pub writing: SegmentHash,
    /// From when no earlier writer can begin a deletion. Unknown until this one has written a segment.
    pub alone_from: Option<env::time::Instant>,
    /// The catalog in the archive.
    pub published: Catalog,
    /// The catalog that the next segment is to carry.
    pub catalog: Catalog,
    /// The segments from this number on list no chunks.
    pub listed: u64,
    /// See [`super::segment::LogSegment::copied`].
    pub copied: u64,
    /// That number in the newest segment.
    pub published_copied: u64,
    /// Everything that was acknowledged before this time is in the log.
    pub metadata_time: Option<Millis>,
    /// The same for content.
    pub content_time: Option<Millis>,
    /// The largest lags since the last drill.
    pub worst_lags: (u64, u64),
    /// A drill has failed, so the next base is due, and has to be checked for missing content.
    pub is_suspect: bool,
    /// The chunks that it has found damaged, which that base writes again.
    pub damaged: BTreeSet<ContentName>,
    /// How often the log has turned out to lack content.
    pub hole_count: u64,
    /// The number of the last note that this writer has seen.
    pub note: Option<u64>,
    /// What is left of the catalog of a full archive, once its expired newest base has a successor.
    pub lapsed: Option<Catalog>,
    /// The daily rounds that have ended, each of which calls for pruning.
    pub round_count: u64,
    /// How often a base has been asked for as a backup.
    pub asked_count: u64,
    /// That count when the last base was begun, and what has come of it.
    pub answered: Option<(u64, Result<()>)>,
    /// When the newest point could last be restored.
    pub restorable_at: Option<env::time::Instant>,
}

/// Where the log of an earlier writer ends.
#[derive(Debug, Default)]
pub struct LogEnd {
    pub stretch: u64,
    /// Empty if this writer cannot continue there.
    pub cursors: Cursors,
    /// The segment that has the catalog, if it is intact.
    pub catalog_at: Option<u64>,
}

impl SessionState {
    /// Whether the newest point can be restored.
    pub fn has_base(&self) -> bool {
        let is_open = |catalog: &Catalog| {
            catalog
                .bases
                .last()
                .is_some_and(|base| Some(base.stretch) == self.stretch && base.copied.is_none())
        };
        is_open(&self.published) && is_open(&self.catalog)
    }

    /// Whether a segment with this mark would be the first to say that all listed chunks are archived.
    pub fn has_just_copied(&self, copied: u64) -> bool {
        self.published_copied < self.listed && self.listed <= copied
    }

    /// Records that the points from this segment on may lack content, so that none of them is offered.
    pub fn note_hole(&mut self, segment: u64) {
        self.catalog.bases.iter_mut().for_each(|base| base.copied = base.copied.or(Some(segment)));
        self.hole_count += 1;
    }
}

impl Session {
    /// Takes over the log. `Conflict` while another cluster writes to it, which `is_contested` suspects.
    pub async fn begin(
        (site, problems): (Arc<ArchiverSite>, Problems),
        (archive, place): (Archive, ArchivePlace),
        terms: SessionTerms,
        is_contested: bool,
    ) -> Result<(Arc<Self>, LogEnd)> {
        let (mut state, mut end) = (SessionState::default(), LogEnd::default());
        if let Some(Timeline { head: (_, head, hash), last, catalog, damage, .. }) =
            Timeline::find(&archive).await?
        {
            let history = site.cluster.map().epoch.history();
            if head.history > history {
                return Err(Error::conflict(
                    "a cluster that was restored from it has taken it over: set another location",
                ));
            }
            if head.history != history || is_contested {
                env::time::sleep(archive.silence_after(last).await).await;
                if archive.last_segment().await? != Some(last) {
                    return Err(Error::conflict(
                        "another copy of this cluster writes to it: stop that, or set another location",
                    ));
                }
            }
            (state.next, state.listed, state.copied) = ((last + 1, hash), last + 1, head.copied);
            (state.published, state.catalog, end.stretch) = (catalog.clone(), catalog, head.last_stretch());
            if head.history == history && damage.is_empty() {
                (end.cursors, end.catalog_at) = (head.cursors, Some(head.catalog_at));
            } else {
                state.note_hole(head.copied);
                state.copied = last + 1;
            }
        } else {
            state.alone_from = Some(env::time::now());
        }
        let (content, spared, delete_until, reading, basing, pruning) = Default::default();
        let session = Self {
            site,
            archive,
            place,
            crew: Crew::new(1),
            problems,
            terms,
            state: watch::Sender::new(state),
            content,
            spared,
            delete_until,
            reading,
            basing,
            pruning,
        };
        Ok((Arc::new(session), end))
    }

    /// Deals long tasks out to the other meta nodes, as one phase of a job.
    pub async fn deal(
        &self,
        (kind, phase): (JobKind, &'static str),
        count: usize,
        task: impl Fn(usize) -> LongTask,
    ) -> Result<Vec<TaskOutcome>> {
        let (site, crew, task) = (&*self.site, &Crew::new(1), &task);
        let others = crew.others(&site.cluster.map(), site.node);
        let node_of = |number: usize| number.checked_rem(others.len()).map_or(site.node, |at| others[at]);
        let tasks = (0..count).map(|number| (node_of(number), (node_of(number), number))).collect();
        let step = |(node, number): (NodeId, usize)| async move {
            site.delegate(crew, (&self.place, &self.archive), (Some(node), task(number)))
                .await
                .map(Advance::Done)
        };
        site.jobs.begin(kind).run(phase, tasks, step).await
    }

    /// How many tasks a job needs to keep the other meta nodes busy to its end.
    pub fn task_count_min(&self) -> usize {
        (NODE_TASK_COUNT_MIN * self.crew.others(&self.site.cluster.map(), self.site.node).len()).max(1)
    }

    /// Waits until the state has some property.
    pub async fn until(&self, is_met: impl FnMut(&SessionState) -> bool) {
        let _ = self.state.subscribe().wait_for(is_met).await;
    }

    pub fn now(&self) -> Millis {
        self.site.cluster.env.clock.agreed()
    }

    /// To be called just before a lag shrinks.
    pub fn note_lags(&self) {
        let (metadata, content) = self.lags();
        self.state.send_if_modified(|SessionState { worst_lags: worst, restorable_at, .. }| {
            *restorable_at = metadata.map(|_| env::time::now()).or(*restorable_at);
            *worst = (worst.0.max(metadata.unwrap_or(0)), worst.1.max(content.unwrap_or(0)));
            false
        });
    }

    /// The age of the newest point that can be restored, and of the newest one with its content.
    pub fn lags(&self) -> (Option<u64>, Option<u64>) {
        let (state, now) = (self.state.borrow(), self.now());
        let content = if state.copied >= state.listed { state.metadata_time } else { state.content_time };
        let lag = |time: Option<Millis>| time.filter(|_| state.has_base()).map(|time| now.since(time));
        (lag(state.metadata_time), lag(content))
    }
}
