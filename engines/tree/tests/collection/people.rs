//! Activity concurrent with a cycle: writers, readers, and slot and subtree moves.

use crate::search::{Next, Step};
use crate::setting::{Mutant, Setting};
use crate::state::{CYCLE, Chunk, GRACE, Marking, OLD, Order, Reader, Row, State, Tombstone, bit};

/// All steps available outside the collector.
pub fn steps(next: &mut Next<'_>, setting: &Setting) {
    arrive(next, setting);
    for chunk in 0..setting.chunks {
        store(next, setting, chunk);
        refer(next, setting, chunk);
        if setting.has_orphans {
            write(next, chunk);
        }
        if setting.loses_marks {
            next.add(Step::LoseMarks { chunk }, |state| state.chunks[chunk].lose_marks(setting));
        }
    }
    if setting.has_readers {
        next.add(Step::Tick, State::tick);
    }
    for slot in 0..setting.slots {
        send(next, setting, slot);
    }
    if setting.moves_slots {
        (0..setting.partitions).for_each(|partition| move_slots(next, setting, partition));
    }
}

/// Steps that only complete work already in flight.
pub fn arrive(next: &mut Next<'_>, setting: &Setting) {
    for chunk in 0..setting.chunks {
        let order = next.state.chunks[chunk].order;
        if order != Order::StaleSweep || setting.has(Mutant::SweepByGeneration) {
            next.add(Step::Execute { chunk, order }, |state| {
                state.chunks[chunk].order = Order::Nothing;
                state.chunks[chunk].execute(order, CYCLE - 1);
            });
        }
        if setting.has(Mutant::SweepWithoutSecondMarking) {
            next.add(Step::Sweep { chunk }, |state| state.chunks[chunk].sweep_after_grace(setting));
        }
        if setting.has_orphans {
            reclaim(next, setting, chunk);
        }
    }
    for slot in 0..setting.slots {
        next.add(Step::TakeTree { slot }, |state| state.take_tree(setting, slot));
    }
}

/// Pins and puts.
fn store(next: &mut Next<'_>, setting: &Setting, chunk: usize) {
    let is_node = setting.has_nodes && chunk == 1;
    let exists = next.state.chunks[chunk].row != Row::Absent;
    if exists && (!is_node || setting.has(Mutant::PinOfNode)) {
        next.add(Step::Pin { chunk }, |state| state.chunks[chunk].pin(setting));
    }
    // Storing a node requires receipts for its entries, and its own receipt is no newer.
    let oldest = if is_node { next.state.chunks[0].receipt } else { u8::MAX };
    if oldest > 0 && !setting.has_orphans {
        next.add(Step::Put { chunk }, |state| state.chunks[chunk].touch(oldest));
    }
}

/// Steps that add and remove versions, and their readers.
fn refer(next: &mut Next<'_>, setting: &Setting, chunk: usize) {
    let State { chunks, slots, fences } = next.state;
    let receipt = chunks[chunk].receipt;
    for (at, slot) in slots[..setting.slots].iter().enumerate() {
        if receipt > 0 && receipt >= fences[usize::from(slot.owner)] {
            next.add(Step::Commit { slot: at, chunk }, |state| state.slots[at].references |= bit(chunk));
        }
        if slot.references & bit(chunk) == 0 {
            continue;
        }
        if setting.has_readers {
            next.add(Step::Open { chunk }, |state| state.chunks[chunk].reader = Reader::Reading);
        }
        next.add(Step::Purge { slot: at, chunk }, |state| {
            state.slots[at].references &= !bit(chunk);
            let reader = &mut state.chunks[chunk].reader;
            *reader = if *reader == Reader::Reading { Reader::Purged(0) } else { *reader };
        });
    }
}

/// Shards are written by nodes that know any epoch, and registered at any later time.
fn write(next: &mut Next<'_>, chunk: usize) {
    let Chunk { row, epoch, shards, .. } = next.state.chunks[chunk];
    for generation in OLD + 1..=CYCLE + 1 {
        let written = bit(generation.into());
        next.add(Step::Write { chunk, generation }, |state| {
            let shards = &mut state.chunks[chunk].shards;
            (shards.written, shards.on_disk) = (shards.written | written, shards.on_disk | written);
        });
        if shards.written & written > 0 && row == Row::Absent && generation + 1 >= epoch {
            next.add(Step::Register { chunk, generation }, |state| {
                state.chunks[chunk].row = Row::Live { generation, touch: epoch };
                state.chunks[chunk].touch(u8::MAX);
            });
        }
    }
}

/// Orphaned shards are deleted once their generation can no longer be registered.
fn reclaim(next: &mut Next<'_>, setting: &Setting, chunk: usize) {
    let Chunk { epoch, shards, .. } = next.state.chunks[chunk];
    let newest = next.state.chunks.iter().map(|chunk| chunk.epoch).fold(0, u8::max);
    let epoch = if setting.has(Mutant::ReclaimByHearsay) { newest } else { epoch };
    let orphans = shards.on_disk & !next.state.chunks[chunk].own();
    for generation in OLD + 1..=CYCLE + 1 {
        let orphan = bit(generation.into());
        let is_expired = generation + 1 < epoch || setting.has(Mutant::ReclaimTooEarly);
        let reads_epoch_late = setting.has(Mutant::RowBeforeEpoch);
        if orphans & orphan > 0 && (is_expired || reads_epoch_late) {
            next.add(Step::FlagOrphan { chunk, generation }, |state| {
                state.chunks[chunk].shards.flagged |= orphan
            });
        }
        if shards.flagged & orphan > 0 && (is_expired || !reads_epoch_late) {
            next.add(Step::Reclaim { chunk, generation }, |state| {
                let shards = &mut state.chunks[chunk].shards;
                (shards.flagged, shards.on_disk) = (shards.flagged & !orphan, shards.on_disk & !orphan);
            });
        }
    }
}

/// Steps that copy references and move subtrees between slots.
fn send(next: &mut Next<'_>, setting: &Setting, slot: usize) {
    let from = next.state.slots[slot];
    let is_leaving = matches!(from.tombstone, Tombstone::Leaving { .. });
    for to in (0..setting.slots).filter(|to| *to != slot) {
        if setting.copies && next.state.slots[to].owner == from.owner {
            next.add(Step::Copy { slot, to }, |state| state.slots[to].references |= from.references);
        }
        if setting.moves_trees && from.references > 0 && !is_leaving {
            next.add(Step::SendTree { slot, to }, |state| state.send_tree(setting, slot, to));
        }
    }
}

fn move_slots(next: &mut Next<'_>, setting: &Setting, to: usize) {
    let own = next.state.slots_of(setting, to);
    if own == 0 {
        let fence = match setting.has(Mutant::NewPartitionAhead) {
            true => next.state.chunks[0].epoch,
            false if setting.has(Mutant::NewPartitionAtZero) => 0,
            false => CYCLE,
        };
        next.add(Step::NewPartition { partition: to }, |state| state.fences[to] = fence);
    }
    for slot in (0..setting.slots).filter(|slot| own & bit(*slot) == 0) {
        next.add(Step::MoveSlot { slot, to }, |state| state.move_slot(setting, slot, to));
    }
}

impl Chunk {
    fn sweep_after_grace(&mut self, setting: &Setting) {
        if matches!(self.row, Row::Condemned { ticks, .. } if ticks == GRACE || !setting.has_readers) {
            self.row = Row::Absent;
        }
    }

    fn pin(&mut self, setting: &Setting) {
        let before = self.row;
        self.touch(u8::MAX);
        if setting.has(Mutant::PinWithoutTouch) && matches!(before, Row::Live { .. }) {
            self.row = before;
        }
    }

    /// Records a pin or put: keeps the chunk and issues a receipt no newer than `oldest`.
    fn touch(&mut self, oldest: u8) {
        self.row = Row::Live { generation: self.generation(), touch: self.epoch };
        self.receipt = self.receipt.max(self.epoch.min(oldest));
        self.order = match self.order {
            Order::Nothing | Order::Condemn => Order::Nothing,
            Order::Sweep | Order::StaleSweep => Order::StaleSweep,
        };
    }

    /// Another replica leads the index partition, or another partition has the chunk.
    fn lose_marks(&mut self, setting: &Setting) {
        if setting.has(Mutant::IndexAdoptsSmallerEpoch) {
            self.epoch = CYCLE;
        }
        match &mut self.marking {
            Marking::InProgress { is_marked, .. } if setting.has(Mutant::MarksForgotten) => {
                *is_marked = false
            }
            Marking::Judged => {}
            marking => *marking = Marking::NEW,
        }
    }
}

impl State {
    pub fn tick(&mut self) {
        for chunk in &mut self.chunks {
            if let Row::Condemned { ticks, .. } = &mut chunk.row {
                *ticks = GRACE.min(*ticks + 1);
            }
            chunk.reader = match chunk.reader {
                Reader::Purged(ticks) if ticks + 1 == GRACE => Reader::Idle,
                Reader::Purged(ticks) => Reader::Purged(ticks + 1),
                reader => reader,
            };
        }
    }

    fn move_slot(&mut self, setting: &Setting, slot: usize, to: usize) {
        let fences = [self.fences[usize::from(self.slots[slot].owner)], self.fences[to]];
        let [smaller, larger] = [fences[0].min(fences[1]), fences[0].max(fences[1])];
        self.fences[to] = if setting.has(Mutant::AdoptSmallerFence) { smaller } else { larger };
        self.slots[slot].owner = to as u8;
        if setting.has(Mutant::TombstoneDroppedByAdoption) {
            self.drop_tombstones(setting, to, self.fences[to]);
        }
        // References may have been copied without receipts from this slot to already scanned ones.
        let is_kept =
            setting.has(Mutant::MovedSlotNotMarkedAgain) || setting.has(Mutant::CoverageByPartition);
        let again = match setting.has(Mutant::OnlyMovedSlotMarkedAgain) {
            true => bit(slot),
            false if is_kept => 0,
            false => self.slots_of(setting, to),
        };
        for chunk in &mut self.chunks {
            if let Marking::InProgress { covered, .. } = &mut chunk.marking {
                *covered &= !again;
            }
        }
    }

    /// A subtree leaves its slot, and a tombstone keeps its references. This replaces any older tombstone,
    /// which is safe because settings with subtrees have only one chunk.
    fn send_tree(&mut self, setting: &Setting, slot: usize, to: usize) {
        let Self { slots, fences, .. } = self;
        let from = &mut slots[slot];
        let counts = setting.has(Mutant::TombstoneCountedFromLeaving);
        let fence = if counts { fences[usize::from(from.owner)] } else { 0 };
        from.tombstone = Tombstone::Leaving { references: from.references, target: to as u8, fence };
        from.references = 0;
    }

    /// The subtree arrives, and the slot that it left is notified.
    fn take_tree(&mut self, setting: &Setting, slot: usize) {
        let Tombstone::Leaving { references, target, fence } = self.slots[slot].tombstone else { return };
        let now = self.fences[usize::from(self.slots[slot].owner)];
        let fence = if setting.has(Mutant::TombstoneCountedFromLeaving) { fence } else { now };
        self.slots[usize::from(target)].references |= references;
        self.slots[slot].tombstone = match setting.has(Mutant::MoveWithoutRoot) {
            true => Tombstone::Nothing,
            false => Tombstone::Kept { references, fence },
        };
    }
}
