//! Loads a base into scratch space, and applies the log to it point by point.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use env::task::blocking;
use futures::stream::{BoxStream, StreamExt};
use kv::{Batch, Durability, Keyspace, Kv, Overlay, Read, Snapshot};
use proto::map::{ClusterMap, PartitionKind, ROOT};
use proto::slots::{SlotMap, SlotSpan};
use tree::cut::Custodies;
use tree::namespace::NamespaceMachine;
use tree::root::RootMachine;
use tree::{Halt, Replica};
use types::{ChunkKey, Error, FeatureLevel, Millis, PartitionId, Result, Slot};

use super::scratch::{ScratchLease, ScratchSpace};
use super::segment::{ArchiveBase, LogItem, LogPoint, LogSegment, SegmentHash, segment_name};
use super::selection::Selection;
use super::timeline::Timeline;
use crate::location::BackupLocation;
use crate::locations::load_record;
use crate::record::BackupRecord;

/// What happened from one point to the next.
#[derive(Debug, Default)]
pub struct Step {
    /// The number of the segment that has its end.
    pub segment: u64,
    pub point: LogPoint,
    /// As in [`LogItem::Commands`].
    pub runs: Vec<(PartitionId, u64, Vec<Bytes>)>,
    pub chunks: Vec<ChunkKey>,
}

/// The steps that follow a base, to the end of its stretch.
pub struct Steps {
    segments: BoxStream<'static, Result<(u64, LogSegment, SegmentHash)>>,
    /// The items that are left of the current segment, and its number.
    items: (VecDeque<LogItem>, u64),
    wanted: u64,
    stretch: Option<u64>,
    /// A step that was looked at and put back.
    pub pending: Option<Step>,
    pub has_ended: bool,
}

impl Steps {
    pub fn after(timeline: &Timeline, base: &ArchiveBase) -> Self {
        let (segments, has_ended) =
            (timeline.archive.segments(base.first..=timeline.head.0), !timeline.has_log(base));
        Self {
            segments,
            items: Default::default(),
            wanted: base.stretch,
            stretch: None,
            pending: None,
            has_ended,
        }
    }

    pub async fn next(&mut self) -> Result<Option<Step>> {
        if let Some(step) = self.pending.take() {
            return Ok(Some(step));
        }
        let mut step = Step::default();
        while !self.has_ended {
            let is_inside = self.stretch == Some(self.wanted);
            match self.items.0.pop_front() {
                None => match self.segments.next().await.transpose()? {
                    Some((number, segment, _)) => {
                        self.stretch.get_or_insert(segment.stretch);
                        self.items = (segment.items.into(), number);
                    }
                    None => self.has_ended = true,
                },
                Some(LogItem::Gap(id)) => (self.has_ended, self.stretch) = (is_inside, Some(id)),
                Some(_) if !is_inside => {}
                Some(LogItem::Commands(partition, first, commands)) => {
                    step.runs.push((partition, first, commands))
                }
                Some(LogItem::Chunks(chunks)) => {
                    step.chunks.extend(chunks.into_iter().map(|(chunk, _)| chunk))
                }
                Some(LogItem::Point(point)) => {
                    return Ok(Some(Step { segment: self.items.1, point, ..step }));
                }
            }
        }
        Ok(None)
    }
}

/// The root and some tree partitions of a base, on their way through the log.
pub struct Replay {
    kv: Arc<dyn Kv>,
    lease: Arc<ScratchLease>,
    /// The owners of the slots at the time of the base.
    earlier: SlotMap,
    selection: Selection,
    /// The number of commands that each partition has applied, or would have if it were selected.
    pub applied: BTreeMap<PartitionId, u64>,
    pub step_count: u64,
    /// See [`PastState::time`].
    pub time: Millis,
}

/// The rows of one partition.
pub type PastRows = Keyspace<Arc<dyn Snapshot>>;

/// The root and some tree partitions at one time. A slot that was moving may be in two of them.
#[derive(Clone)]
pub struct PastState {
    /// The rows of each, and the number of commands that it had applied.
    pub partitions: BTreeMap<PartitionId, (PastRows, u64)>,
    /// The owner of each slot. Without all partitions, that is at first only what the root says.
    pub owners: SlotMap,
    /// It has everything that was acknowledged before this time.
    pub time: Millis,
    /// The highest feature level of its partitions.
    pub level: FeatureLevel,
    /// See [`Replay::applied`].
    pub(super) applied: BTreeMap<PartitionId, u64>,
    /// The owners of the slots at the time of the base.
    pub(super) earlier: SlotMap,
    pub(super) custodies: Custodies,
    /// The slots that the root is moving, with their source and target.
    moving: Option<(SlotSpan, [PartitionId; 2])>,
    leases: Vec<Arc<ScratchLease>>,
}

fn prefix(partition: PartitionId) -> Vec<u8> {
    partition.0.to_be_bytes().to_vec()
}

impl Replay {
    pub async fn load(
        timeline: &Timeline,
        base: &ArchiveBase,
        scratch: &ScratchSpace,
        selection: &Selection,
    ) -> Result<Self> {
        let bases = timeline.archive.bases();
        Self::of_backup((&bases, &base.name, &load_record(&bases, &base.name).await?), scratch, selection)
            .await
    }

    pub async fn of_backup(
        (place, name, record): (&dyn BackupLocation, &str, &BackupRecord),
        scratch: &ScratchSpace,
        selection: &Selection,
    ) -> Result<Self> {
        let mut partitions =
            Vec::from_iter(record.partitions.iter().filter(|one| one.kind != PartitionKind::Index));
        let applied = partitions.iter().map(|partition| (partition.id, partition.commands)).collect();
        let mut selection = selection.clone();
        selection.add(Selection::from_iter([ROOT]));
        partitions.retain(|partition| selection.has(partition.id));
        let (kv, lease) =
            scratch.create(partitions.iter().flat_map(|partition| &partition.files).sum()).await?;
        for partition in partitions {
            let mut reader = partition.reader(place, name);
            while let Some(pages) = reader.next().await? {
                let (kv, lease, prefix) = (kv.clone(), lease.clone(), prefix(partition.id));
                let write = move || {
                    let mut batch = Batch::new();
                    pages
                        .iter()
                        .flatten()
                        .for_each(|(key, value)| batch.put(&[&prefix[..], key].concat(), value));
                    let written = if batch.is_empty() { Ok(()) } else { kv.ingest(batch) };
                    drop((kv, lease));
                    written
                };
                blocking(write).await?;
            }
        }
        let map = tree::root::map(&Keyspace::new(&*kv, prefix(ROOT)))?;
        let earlier = map.ok_or_else(|| Error::corrupt(format!("backup {name} has no cluster map")))?.tree;
        Ok(Self { kv, lease, earlier, selection, applied, step_count: 0, time: record.made })
    }

    /// Applies the commands that the partitions lack, but none beyond their `limits`.
    pub async fn apply(&mut self, step: Step, limits: &BTreeMap<PartitionId, u64>) -> Result<()> {
        let mut work = Vec::new();
        for (partition, first, commands) in step.runs {
            // A partition that is newer than the base begins empty.
            let applied = Some(self.applied.entry(partition).or_default())
                .filter(|applied| first <= **applied + 1 || limits.get(&partition) == Some(applied));
            let name = || segment_name(step.segment);
            let applied = applied.ok_or_else(|| {
                Error::corrupt(format!("commands of partition {partition} are missing before {}", name()))
            })?;
            let wanted = *applied + 1..=limits.get(&partition).copied().unwrap_or(u64::MAX);
            let commands =
                Vec::from_iter((first..).zip(commands).filter(|(index, _)| wanted.contains(index)));
            *applied += commands.len() as u64;
            work.extend(
                (!commands.is_empty() && self.selection.has(partition)).then_some((partition, commands)),
            );
        }
        self.step_count += 1;
        self.time = self.time.max(step.point.from);
        if work.is_empty() {
            return Ok(());
        }
        let store = (self.kv.clone(), self.lease.clone());
        blocking(move || {
            work.iter().try_for_each(|(partition, commands)| apply(&*{ &store }.0, *partition, commands))
        })
        .await
    }

    /// The present state, which later steps leave as it is.
    pub fn freeze(&self) -> Result<PastState> {
        let snapshot = self.kv.snapshot();
        let rows = |(id, applied): (&PartitionId, &u64)| {
            (*id, (Keyspace::new(snapshot.clone(), prefix(*id)), *applied))
        };
        let selected = self.applied.iter().filter(|(id, _)| self.selection.has(**id));
        let partitions = BTreeMap::from_iter(selected.map(rows));
        let (root, levels) = (&partitions[&ROOT].0, partitions.values().map(|(rows, _)| tree::level(rows)));
        let level = levels.collect::<Result<Vec<_>>>()?.into_iter().fold(FeatureLevel::FIRST, Ord::max);
        let span = tree::root::growth(root)?.span;
        let moving = tree::root::slot_ledger(root)?.current.map(|current| {
            let last = span.filter(|(id, _)| *id == current.id).map_or(current.slot, |(_, last)| last);
            (SlotSpan { first: current.slot, last }, [current.source, current.target])
        });
        let mut state = PastState {
            partitions,
            owners: SlotMap::default(),
            time: self.time,
            level,
            applied: self.applied.clone(),
            earlier: self.earlier.clone(),
            custodies: Custodies::default(),
            moving,
            leases: vec![self.lease.clone()],
        };
        state.custodies = Custodies::of(&state.trees())?;
        state.owners =
            if state.is_whole() { state.custodies.owners(&self.earlier)? } else { state.map()?.tree };
        Ok(state)
    }
}

fn apply(kv: &dyn Kv, partition: PartitionId, commands: &[(u64, Bytes)]) -> Result<()> {
    let rows = Keyspace::new(kv, prefix(partition));
    let mut changes = Overlay::new(&rows);
    let (root, tree) =
        (Replica::new(partition, RootMachine), Replica::new(partition, NamespaceMachine::default()));
    // An empty command is one that an operator has skipped.
    for (index, command) in commands.iter().filter(|(_, command)| !command.is_empty()) {
        let done = match partition {
            ROOT => root.apply(&mut changes, *index, command),
            _ => tree.apply(&mut changes, *index, command),
        };
        done.map_err(Halt::into_error)?;
    }
    let mut batch = Batch::new();
    changes.write_into(rows.prefix(), &mut batch);
    kv.write(batch, Durability::Buffered)
}

impl PastState {
    /// The root partition.
    pub fn root(&self) -> &dyn Read {
        &self.partitions[&ROOT].0
    }

    /// The cluster map.
    pub fn map(&self) -> Result<ClusterMap> {
        tree::root::map(self.root())?.ok_or_else(|| Error::corrupt("the archive has no cluster map"))
    }

    /// Orders states without a clock: by history, then by commands.
    pub(super) fn progress(&self) -> Result<(u64, u64)> {
        Ok((self.map()?.epoch.history(), self.applied.values().sum()))
    }

    /// The tree partitions.
    pub fn trees(&self) -> BTreeMap<PartitionId, &dyn Read> {
        let trees = self.partitions.iter().filter(|(id, _)| **id != ROOT);
        trees.map(|(id, (rows, _))| (*id, rows as &dyn Read)).collect()
    }

    fn is_whole(&self) -> bool {
        self.partitions.len() == self.applied.len()
    }

    /// This state with the partitions of another replay of it.
    pub(super) fn with(&self, other: &Self) -> Arc<Self> {
        let (mut state, other) = (self.clone(), other.clone());
        state.partitions.extend(other.partitions);
        state.custodies.merge(other.custodies);
        state.leases.extend(other.leases);
        Arc::new(state)
    }

    /// The rows of the partition that owns a slot, or else the partitions that it takes to tell.
    pub(super) fn find(&self, slot: Slot) -> Result<Result<&dyn Read, Selection>> {
        let mut holders = BTreeSet::from([self.earlier.partition(slot), self.owners.partition(slot)]);
        holders.extend(self.moving.iter().filter(|(span, _)| span.contains(slot)).flat_map(|(_, both)| both));
        holders.retain(|id| self.applied.contains_key(id) && !self.partitions.contains_key(id));
        if !holders.is_empty() {
            return Ok(Err(holders.into_iter().collect()));
        }
        match self.custodies.owner(slot, &self.earlier).and_then(|owner| self.partitions.get(&owner)) {
            Some((rows, _)) => Ok(Ok(rows)),
            // The root is read last for a point, and a whole move can lie in between.
            None if !self.is_whole() => Ok(Err(Selection::all())),
            None => Err(Error::corrupt(format!("the archive lacks the partition of slot {slot}"))),
        }
    }
}
