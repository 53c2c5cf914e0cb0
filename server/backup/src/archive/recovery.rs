//! Chooses the point to restore, and combines it with the newest state of the archive (I-CUT, I-ERASE).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use env::mutant::Mutant;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::keys::{KeyRing, UnlockKey};
use serde::{Deserialize, Serialize};
use tree::cut;
use tree::root;
use types::{ChunkId, Error, FeatureLevel, Millis, Result, Scope};

use super::notes::Legacy;
use super::objects::{Archive, is_damage};
use super::outlook::Outlook;
use super::replay::{PastState, Replay, Step, Steps};
use super::scratch::ScratchSpace;
use super::segment::ArchiveBase;
use super::selection::Selection;
use super::timeline::Timeline;
use crate::limits::OBJECTS_IN_FLIGHT;
use crate::location::BackupLocation;
use crate::record::BackupRecord;

/// What to restore.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryGoal {
    /// The second; `None` for the newest.
    pub time: Option<Millis>,
    /// Also takes changes whose content has not reached the archive.
    pub accepts_missing_content: bool,
    /// Takes what can be read of a damaged archive.
    pub accepts_damage: bool,
}

/// Where a replay has ended, so that one of other partitions can end there too.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ReplayMark {
    goal: RecoveryGoal,
    /// The steps from the base to the state to restore, and its time.
    step_count: u64,
    time: Millis,
    /// See [`PastState::progress`], for that state and each end.
    progress: Vec<(u64, u64)>,
}

/// A past state, and what has been restricted since.
pub struct Recovery {
    /// The state to restore.
    pub then: Arc<PastState>,
    /// The newest state, which has the settings, the certificates and the audit log.
    pub newest: Arc<PastState>,
    /// The last state of each history since then.
    pub(super) ends: Vec<Arc<PastState>>,
    /// The keys and erasures of every history, also of earlier ones.
    pub(super) legacy: Legacy,
    /// The name of the base or backup that `then` comes from.
    pub base: String,
    /// The damage that was accepted.
    pub damage: Vec<Error>,
    /// The partitions that it is for.
    pub(super) selection: Selection,
    /// Unless those are all: the last states of earlier histories, whose erasures count too.
    pub(super) earlier_ends: Vec<Arc<PastState>>,
    pub(super) mark: ReplayMark,
    /// What the machines that restore the other partitions have told.
    pub(super) outlook: Option<Outlook>,
}

impl Recovery {
    /// Replays the archive. `NotFound` or `Corrupt` names a damaged object.
    pub async fn of(timeline: &Timeline, scratch: &ScratchSpace, goal: RecoveryGoal) -> Result<Self> {
        Self::of_some(timeline, scratch, goal, Selection::all()).await
    }

    pub(super) async fn of_some(
        timeline: &Timeline,
        scratch: &ScratchSpace,
        goal: RecoveryGoal,
        selection: Selection,
    ) -> Result<Self> {
        Self::search(Search::new(timeline, scratch, goal, selection)?).await
    }

    /// Replays some partitions to where another replay of this timeline has ended, though more content may have arrived.
    pub(super) async fn at(
        timeline: &Timeline,
        scratch: &ScratchSpace,
        mark: &ReplayMark,
        selection: Selection,
    ) -> Result<Self> {
        let goal = RecoveryGoal { accepts_missing_content: true, ..mark.goal };
        let search =
            Search { step_count_max: mark.step_count, ..Search::new(timeline, scratch, goal, selection)? };
        let mut found = Self::search(search).await?;
        if found.mark.progress != mark.progress {
            let why = found.damage.first().map_or("the archive has changed meanwhile", Error::message);
            return Err(Error::conflict(format!(
                "not all partitions can be restored to the same point, since {why}: begin again with an earlier time"
            )));
        }
        Arc::make_mut(&mut found.then).time = mark.time;
        Ok(Self { mark: mark.clone(), ..found })
    }

    /// Loads further partitions.
    pub(super) async fn widen(
        &mut self,
        timeline: &Timeline,
        scratch: &ScratchSpace,
        more: Selection,
    ) -> Result<()> {
        let other = Self::at(timeline, scratch, &self.mark, more).await?;
        if other.selection.is_all() {
            *self = other;
            return Ok(());
        }
        if other.earlier_ends.len() != self.earlier_ends.len() {
            return Err(Error::conflict("the archive has changed meanwhile: try again"));
        }
        let pairs = self
            .ends
            .iter_mut()
            .zip(&other.ends)
            .chain(self.earlier_ends.iter_mut().zip(&other.earlier_ends));
        pairs.chain([(&mut self.then, &other.then)]).for_each(|(own, more)| *own = own.with(more));
        self.newest = self.ends.last().unwrap_or(&self.then).clone();
        self.legacy.erased.extend(other.legacy.erased);
        self.selection.add(other.selection);
        Ok(())
    }

    async fn search(mut search: Search<'_>) -> Result<Self> {
        let (timeline, goal) = (search.timeline, search.goal);
        let (replay, steps, base) = search.reach().await?;
        let (then, step_count) = (replay.freeze()?, replay.step_count);
        let first = timeline.catalog.bases.iter().position(|other| other == base).unwrap_or_default();
        let (ends, legacy) = search.ends(first, Some((replay, steps))).await?;
        let progress = [&then].into_iter().chain(ends.iter().map(|end| &**end)).map(PastState::progress);
        let mark =
            ReplayMark { goal, step_count, time: then.time, progress: progress.collect::<Result<_>>()? };
        Ok(Self { mark, ..Self::new((then, &base.name), ends, legacy, search) })
    }

    /// A backup, with what the archive knows of the time after it.
    pub async fn of_backup(
        timeline: &Timeline,
        scratch: &ScratchSpace,
        backup: (&dyn BackupLocation, &str, &BackupRecord),
    ) -> Result<Self> {
        let goal = RecoveryGoal { accepts_damage: true, ..RecoveryGoal::default() };
        let mut search = Search::new(timeline, scratch, goal, Selection::all())?;
        let then = Replay::of_backup(backup, scratch, &search.selection).await?.freeze()?;
        let first =
            timeline.catalog.bases.iter().rposition(|base| base.made <= then.time).unwrap_or_default();
        let ((mut ends, legacy), progress) = (search.ends(first, None).await?, then.progress()?);
        ends.retain(|end| end.progress().is_ok_and(|other| other > progress));
        Ok(Self::new((then, backup.1), ends, legacy, search))
    }

    fn new(
        (then, base): (PastState, &str),
        ends: Vec<Arc<PastState>>,
        legacy: Legacy,
        Search { damage, selection, earlier_ends, .. }: Search<'_>,
    ) -> Self {
        let then = Arc::new(then);
        Self {
            newest: ends.last().unwrap_or(&then).clone(),
            then,
            ends,
            legacy,
            base: base.to_owned(),
            damage,
            selection,
            earlier_ends,
            mark: ReplayMark::default(),
            outlook: None,
        }
    }

    /// The feature level that the restored rows need.
    pub fn level(&self) -> FeatureLevel {
        self.ends.iter().map(|end| end.level).fold(self.then.level, Ord::max)
    }

    /// The keys of all histories, less those that any has destroyed.
    pub fn key_ring(&self, unlock: &UnlockKey) -> Result<KeyRing> {
        if Mutant::NewestHistoryOnly.is_planted() {
            return root::key_ring(self.newest.root());
        }
        let own = root::key_ring(self.then.root())?;
        // A backup may be older than the unlock key, and so than the archive, whose rings then contain its own.
        let own =
            if root::open_ring(&own, unlock).is_ok() { own } else { root::key_ring(self.newest.root())? };
        self.legacy.rings.iter().try_fold(own, |ring, other| root::merge_rings(&ring, other, unlock))
    }
}

impl Legacy {
    fn add(&mut self, end: &PastState) -> Result<()> {
        if Mutant::NewestHistoryOnly.is_planted() {
            self.erased.clear();
        }
        for rows in end.trees().into_values() {
            self.erased.extend(cut::erased(rows)?);
        }
        let ring = root::key_ring(end.root())?;
        if !self.rings.contains(&ring) {
            self.rings.push(ring);
        }
        Ok(())
    }
}

/// The way to a goal.
pub(super) struct Search<'a> {
    pub timeline: &'a Timeline,
    pub scratch: &'a ScratchSpace,
    pub goal: RecoveryGoal,
    selection: Selection,
    step_count_max: u64,
    damage: Vec<Error>,
    earlier_ends: Vec<Arc<PastState>>,
}

impl<'a> Search<'a> {
    pub fn new(
        timeline: &'a Timeline,
        scratch: &'a ScratchSpace,
        goal: RecoveryGoal,
        selection: Selection,
    ) -> Result<Self> {
        let mut search = Self::past_damage(timeline, scratch, goal, selection);
        timeline.damage.iter().try_for_each(|e| search.meet(e.clone())).map(|()| search)
    }

    /// For a caller that has dealt with the damage at the end of the log.
    pub fn past_damage(
        timeline: &'a Timeline,
        scratch: &'a ScratchSpace,
        goal: RecoveryGoal,
        selection: Selection,
    ) -> Self {
        let (damage, earlier_ends) = Default::default();
        Self { timeline, scratch, goal, selection, step_count_max: u64::MAX, damage, earlier_ends }
    }

    /// The last state of each history from the base at `first` on, and the legacy of all. Each restore has begun a history,
    /// which may know nothing of what the one before did after the restored second. `begun` is a replay of that base.
    pub async fn ends(
        &mut self,
        first: usize,
        mut begun: Option<(Replay, Steps)>,
    ) -> Result<(Vec<Arc<PastState>>, Legacy)> {
        self.goal = RecoveryGoal { time: None, accepts_missing_content: true, ..self.goal };
        self.step_count_max = u64::MAX;
        let (bases, mut ends) = (&self.timeline.catalog.bases, Vec::new());
        let mut legacy = self
            .timeline
            .archive
            .notes()
            .await
            .or_else(|e| self.meet(e).map(|()| Default::default()))?
            .legacy;
        for (at, base) in bases.iter().enumerate() {
            let is_end = bases.get(at + 1).is_none_or(|next| next.copied != base.copied);
            if !is_end || (at < first && base.copied <= legacy.covered) {
                continue;
            }
            let end = match begun.take_if(|_| at == first) {
                Some((mut replay, mut steps)) => {
                    self.advance(&mut replay, &mut steps, base).await.map(|()| replay)
                }
                None => self.reach_from(&bases[..=at]).await.map(|(replay, ..)| replay),
            };
            let end = match end {
                Err(e) if at < first => {
                    self.meet(e)?;
                    continue;
                }
                end => Arc::new(end?.freeze()?),
            };
            let state = end.clone();
            legacy = env::task::blocking(move || legacy.add(&state).map(|()| legacy)).await?;
            if at >= first {
                ends.push(end);
            } else if !self.selection.is_all() {
                self.earlier_ends.push(end);
            }
        }
        legacy.covered = bases.iter().map(|base| base.copied).fold(legacy.covered, Ord::max);
        Ok((ends, legacy))
    }

    /// Replays from the newest base before the goal up to the goal.
    pub async fn reach(&mut self) -> Result<(Replay, Steps, &'a ArchiveBase)> {
        self.reach_from(&self.timeline.catalog.bases).await
    }

    async fn reach_from(&mut self, bases: &'a [ArchiveBase]) -> Result<(Replay, Steps, &'a ArchiveBase)> {
        let (timeline, goal) = (self.timeline, self.goal);
        for base in bases.iter().rev().filter(|base| goal.includes(base.made)) {
            match Replay::load(timeline, base, self.scratch, &self.selection).await {
                Ok(mut replay) => {
                    let mut steps = Steps::after(timeline, base);
                    self.advance(&mut replay, &mut steps, base).await?;
                    return Ok((replay, steps, base));
                }
                Err(e) => self.meet(e)?,
            }
        }
        let none = || {
            Error::invalid("the archive does not reach that far back: see `cloudsync admin archive points`")
        };
        Err(self.damage.pop().unwrap_or_else(none))
    }

    /// Applies steps up to the goal, and leaves the first one that it does not take in `steps`.
    async fn advance(&mut self, replay: &mut Replay, steps: &mut Steps, base: &ArchiveBase) -> Result<()> {
        let copied = base.copied.unwrap_or(self.timeline.head.1.copied);
        let mut recent = RecentContent {
            archive: &self.timeline.archive,
            scopes: BTreeMap::new(),
            absent: BTreeSet::new(),
        };
        loop {
            let step = match steps.next().await {
                Ok(Some(step)) => step,
                Ok(None) => return Ok(()),
                Err(e) => {
                    steps.has_ended = true;
                    return self.meet(e);
                }
            };
            let is_unsure = step.segment >= copied && !self.goal.accepts_missing_content;
            let is_beyond = !self.goal.includes(step.point.until) || replay.step_count >= self.step_count_max;
            if is_beyond || (is_unsure && !recent.covers(&step).await?) {
                if let Some(goal) = self.goal.time.filter(|_| step.runs.is_empty()) {
                    replay.time = replay.time.max(Millis(goal.0 / 1000 * 1000));
                }
                steps.pending = Some(step);
                return Ok(());
            }
            replay.apply(step, &BTreeMap::new()).await?;
        }
    }

    fn meet(&mut self, error: Error) -> Result<()> {
        if !self.goal.accepts_damage || !is_damage(&error) {
            return Err(error);
        }
        self.damage.push(error);
        Ok(())
    }
}

impl RecoveryGoal {
    /// A point is taken at the start of its second, so all of that second counts.
    fn includes(&self, time: Millis) -> bool {
        self.time.is_none_or(|goal| time.0 / 1000 <= goal.0 / 1000)
    }
}

/// The chunks that were stored last, which the archiver may not have copied.
struct RecentContent<'a> {
    archive: &'a Archive,
    scopes: BTreeMap<ChunkId, Scope>,
    absent: BTreeSet<ChunkId>,
}

impl RecentContent<'_> {
    /// Whether all content that a step adds is archived.
    async fn covers(&mut self, step: &Step) -> Result<bool> {
        let archive = self.archive;
        let look = |chunk| async move { Ok::<_, Error>((chunk, archive.has_chunk(chunk).await?)) };
        let found: Vec<_> =
            stream::iter(step.chunks.clone()).map(look).buffered(OBJECTS_IN_FLIGHT).try_collect().await?;
        self.scopes.extend(found.iter().map(|(chunk, _)| (chunk.id, chunk.scope)));
        self.absent.extend(found.iter().filter(|(_, is_there)| !is_there).map(|(chunk, _)| chunk.id));
        if self.absent.is_empty() || Mutant::ContentUnawaited.is_planted() {
            return Ok(true);
        }
        for command in
            step.runs.iter().filter(|(id, ..)| *id != proto::map::ROOT).flat_map(|(.., commands)| commands)
        {
            let mut todo = cut::added_content(command);
            while !todo.chunks.is_empty() || !todo.nodes.is_empty() {
                if todo.chunks.drain(..).chain(todo.nodes.last().copied()).any(|id| self.absent.contains(&id))
                {
                    return Ok(false);
                }
                // A node is stored after its children, so those of an older one are archived.
                if let Some(key) = todo.nodes.pop().and_then(|id| Some(id.within(*self.scopes.get(&id)?))) {
                    todo.add_node(&archive.read_chunk(key).await?)?;
                }
            }
        }
        Ok(true)
    }
}
