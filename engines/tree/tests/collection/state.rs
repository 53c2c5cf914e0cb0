//! The model's cluster state.
//!
//! Epochs are relative to the current cycle. When it ends they are decremented, saturating where age no
//! longer matters. A finished search therefore covers any number of cycles.

use crate::setting::{Mutant, Setting};

pub const CHUNKS: usize = 2;
pub const SLOTS: usize = 3;
pub const PARTITIONS: usize = 3;

/// The running cycle, or the next one.
pub const CYCLE: u8 = 3;
/// Commits reject receipts of this epoch, and index partitions reject its generations.
pub const OLD: u8 = CYCLE - 2;
/// The smallest number of ticks that exceeds the grace period.
pub const GRACE: u8 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct State {
    pub chunks: [Chunk; CHUNKS],
    pub slots: [Slot; SLOTS],
    /// The tree partitions' fences.
    pub fences: [u8; PARTITIONS],
}

/// A chunk in its own index partition, with the state that clients hold for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Chunk {
    pub row: Row,
    /// The GC epoch of the index partition.
    pub epoch: u8,
    pub marking: Marking,
    /// The newest epoch of any outstanding receipt, or 0. Older receipts permit nothing extra, so this models
    /// any number of writers.
    pub receipt: u8,
    pub shards: Shards,
    pub reader: Reader,
    pub order: Order,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Row {
    Absent,
    Live { generation: u8, touch: u8 },
    Condemned { generation: u8, epoch: u8, ticks: u8 },
}

/// An index partition's in-memory state for a cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Marking {
    /// These slots have been scanned.
    InProgress {
        covered: u8,
        is_marked: bool,
    },
    /// All slots were scanned, and none references the chunk.
    Unmarked,
    Judged,
}

/// Sets of generations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Shards {
    /// Written, and may still be registered.
    pub written: u8,
    pub on_disk: u8,
    /// Found to be orphans, and about to be removed.
    pub flagged: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Reader {
    Idle,
    Reading,
    /// The version was purged this many ticks ago.
    Purged(u8),
}

/// An in-flight command about a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Order {
    Nothing,
    Condemn,
    Sweep,
    /// The chunk has been rescued since.
    StaleSweep,
}

/// The files, trash and uploads of a tree slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Slot {
    pub owner: u8,
    /// The set of referenced chunks.
    pub references: u8,
    pub tombstone: Tombstone,
}

/// The record that a moved subtree leaves behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Tombstone {
    Nothing,
    /// The subtree is on its way to another slot. The fence is that of its departure, where a mutant needs it.
    Leaving {
        references: u8,
        target: u8,
        fence: u8,
    },
    /// The subtree arrived while the partition it had left was at this fence.
    Kept {
        references: u8,
        fence: u8,
    },
}

/// A safety violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Violation {
    /// A chunk that is referenced is condemned: only the next marking can save it.
    Condemned,
    /// A chunk that is referenced or read is gone.
    Lost,
}

/// Sets of chunks, slots, partitions and generations are bit masks.
pub fn bit(member: usize) -> u8 {
    1 << member
}

impl State {
    /// The initial state, with nothing stored.
    pub fn new(setting: &Setting) -> Self {
        let chunk = Chunk {
            row: Row::Absent,
            epoch: CYCLE,
            marking: Marking::NEW,
            receipt: 0,
            shards: Shards::default(),
            reader: Reader::Idle,
            order: Order::Nothing,
        };
        let slot = |owner| Slot { owner, references: 0, tombstone: Tombstone::Nothing };
        let fence = if setting.has(Mutant::NoFence) { 0 } else { CYCLE - 1 };
        Self { chunks: [chunk; CHUNKS], slots: setting.owners.map(slot), fences: [fence; PARTITIONS] }
    }

    /// The slots that a partition has.
    pub fn slots_of(&self, setting: &Setting, partition: usize) -> u8 {
        let slots = self.slots[..setting.slots].iter().enumerate();
        slots.filter(|(_, slot)| usize::from(slot.owner) == partition).fold(0, |all, (at, _)| all | bit(at))
    }

    /// Chunks that must stay because of these slots.
    pub fn roots(&self, setting: &Setting, slots: u8) -> u8 {
        let slots = self.slots.iter().enumerate().filter(|(at, _)| slots & bit(*at) > 0);
        let named = slots.fold(0, |all, (_, slot)| all | slot.references | slot.tombstone.references());
        if setting.has_nodes && named & bit(1) > 0 { named | bit(0) } else { named }
    }

    /// The most severe violation in this state.
    pub fn violation(&self, setting: &Setting) -> Option<Violation> {
        let roots = self.roots(setting, u8::MAX);
        let violation = |(at, chunk): (usize, &Chunk)| {
            let is_referenced = roots & bit(at) > 0;
            match chunk.row {
                _ if !is_referenced && chunk.reader == Reader::Idle => None,
                _ if !chunk.is_intact(setting) => Some(Violation::Lost),
                Row::Condemned { .. } if is_referenced => Some(Violation::Condemned),
                _ => None,
            }
        };
        self.chunks.iter().enumerate().filter_map(violation).max()
    }

    /// Advances to the next cycle.
    pub fn count_down(&mut self) {
        self.chunks.iter_mut().for_each(Chunk::count_down);
        self.fences.iter_mut().for_each(|fence| *fence = older(*fence));
        for slot in &mut self.slots {
            if let Tombstone::Leaving { fence, .. } | Tombstone::Kept { fence, .. } = &mut slot.tombstone {
                *fence = older(*fence);
            }
        }
    }
}

impl Chunk {
    fn is_intact(&self, setting: &Setting) -> bool {
        self.row != Row::Absent && (!setting.has_orphans || self.shards.on_disk & self.own() > 0)
    }

    /// The generation of its row; 0 if it has none.
    pub fn generation(&self) -> u8 {
        match self.row {
            Row::Absent => 0,
            Row::Live { generation, .. } | Row::Condemned { generation, .. } => generation,
        }
    }

    /// That generation as a set.
    pub fn own(&self) -> u8 {
        bit(self.generation().into())
    }

    fn count_down(&mut self) {
        let is_intact = self.shards.on_disk & self.own() > 0;
        match &mut self.row {
            Row::Absent => {}
            Row::Live { generation, touch } => {
                (*generation, *touch) = (older(*generation), older(*touch).max(CYCLE - 1));
            }
            Row::Condemned { generation, epoch, .. } => {
                (*generation, *epoch) = (older(*generation), CYCLE - 1)
            }
        }
        // An old generation without a row can no longer be registered, so it is dropped.
        let young = |generations: u8| (generations >> 1) & (u8::MAX << (OLD + 1));
        let Shards { written, on_disk, flagged } = self.shards;
        let own = if is_intact { self.own() } else { 0 };
        self.shards =
            Shards { written: young(written), on_disk: young(on_disk) | own, flagged: young(flagged) };
        self.receipt = older(self.receipt);
        self.epoch = CYCLE;
        self.marking = Marking::NEW;
    }
}

impl Tombstone {
    fn references(self) -> u8 {
        match self {
            Self::Nothing => 0,
            Self::Leaving { references, .. } | Self::Kept { references, .. } => references,
        }
    }
}

impl Marking {
    pub const NEW: Self = Self::InProgress { covered: 0, is_marked: false };
}

/// An epoch, renumbered relative to the next cycle; 0 means none.
fn older(epoch: u8) -> u8 {
    if epoch <= OLD { epoch } else { epoch - 1 }
}
