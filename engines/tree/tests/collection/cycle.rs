//! The steps of a garbage collection cycle. None waits for another partition, unless the setting has a barrier.

use crate::search::{Next, Step};
use crate::setting::{Mutant, Setting};
use crate::state::{CYCLE, Chunk, GRACE, Marking, Order, Row, State, Tombstone, bit};

/// All steps available to the coordinator.
pub fn steps(next: &mut Next<'_>, setting: &Setting) {
    let State { chunks, fences, .. } = next.state;
    let (chunks, fences) = (&chunks[..setting.chunks], &fences[..setting.partitions]);
    for chunk in 0..setting.chunks {
        next.add(Step::Raise { chunk }, |state| state.chunks[chunk].epoch = CYCLE + 1);
        conclude(next, setting, chunk);
        judge(next, setting, chunk);
    }
    let is_up = |fence: &u8| *fence >= CYCLE || setting.has(Mutant::NoFence);
    for partition in 0..setting.partitions {
        if !setting.has(Mutant::NoFence) {
            next.add(Step::Fence { partition }, |state| state.fence(setting, partition));
        }
        let may_scan = if setting.has_barrier { fences.iter().all(is_up) } else { is_up(&fences[partition]) };
        if may_scan || setting.has(Mutant::FenceAfterSnapshot) {
            scan_partition(next, setting, partition);
        }
    }
    let is_done = |chunk: &Chunk| chunk.epoch > CYCLE && chunk.marking == Marking::Judged;
    if chunks.iter().all(is_done) && fences.iter().all(is_up) {
        next.add(Step::End, State::count_down);
    }
}

/// Marks everything that a partition references.
fn scan_partition(next: &mut Next<'_>, setting: &Setting, partition: usize) {
    let slots = next.state.slots_of(setting, partition);
    let pages = match setting.has(Mutant::SnapshotInPages) {
        true => (0..setting.slots).map(bit).filter(|page| slots & page > 0).collect(),
        false => vec![slots],
    };
    for page in pages {
        let roots = next.state.roots(setting, page);
        let seen = if setting.has(Mutant::CoverageByPartition) { bit(partition) } else { page };
        next.add(Step::Snapshot { partition }, |state| {
            for (at, chunk) in state.chunks.iter_mut().enumerate() {
                if let Marking::InProgress { covered, is_marked } = &mut chunk.marking
                    && *covered | seen != *covered
                {
                    *covered |= seen;
                    *is_marked |= roots & bit(at) > 0;
                }
            }
        });
    }
}

/// Marking is complete; later changes are not scanned.
fn conclude(next: &mut Next<'_>, setting: &Setting, chunk: usize) {
    let all = if setting.has(Mutant::CoverageByPartition) { setting.partitions } else { setting.slots };
    if let Marking::InProgress { covered, is_marked } = next.state.chunks[chunk].marking
        && covered == bit(all) - 1
    {
        let marking = if is_marked { Marking::Judged } else { Marking::Unmarked };
        next.add(Step::Conclude { chunk }, |state| state.chunks[chunk].marking = marking);
    }
}

/// Decides the fate of an unreferenced chunk.
fn judge(next: &mut Next<'_>, setting: &Setting, chunk: usize) {
    let Chunk { row, marking: Marking::Unmarked, order: waiting, .. } = next.state.chunks[chunk] else {
        return;
    };
    let has_grace = setting.has_readers && !setting.has(Mutant::SweepWithoutGrace);
    let order = match row {
        Row::Live { touch, .. } if touch < CYCLE => Order::Condemn,
        Row::Condemned { epoch, ticks, .. } if epoch < CYCLE && (ticks == GRACE || !has_grace) => {
            Order::Sweep
        }
        _ => Order::Nothing,
    };
    next.add(Step::Judge { chunk, order }, |state| {
        state.chunks[chunk].marking = Marking::Judged;
        state.chunks[chunk].execute(order, CYCLE);
    });
    if setting.has_late_orders && order != Order::Nothing && waiting == Order::Nothing {
        next.add(Step::JudgeLate { chunk, order }, |state| {
            state.chunks[chunk].marking = Marking::Judged;
            state.chunks[chunk].order = order;
        });
    }
}

impl Chunk {
    /// Executes a command of the cycle `epoch`.
    pub fn execute(&mut self, order: Order, epoch: u8) {
        self.row = match (order, self.row) {
            (Order::Condemn, Row::Live { generation, .. }) => Row::Condemned { generation, epoch, ticks: 0 },
            (Order::Sweep | Order::StaleSweep, Row::Condemned { .. }) => Row::Absent,
            (_, row) => row,
        };
    }
}

impl State {
    /// Makes the partition reject receipts older than the cycle, and drops tombstones that no cycle needs.
    fn fence(&mut self, setting: &Setting, partition: usize) {
        self.fences[partition] = self.fences[partition].max(CYCLE);
        self.drop_tombstones(setting, partition, CYCLE);
    }

    /// When a subtree arrives under fence `n`, cycle `n + 1` may already have scanned its new slot. That
    /// cycle needs the tombstone, and has finished by the time of fence `n + 2`.
    pub fn drop_tombstones(&mut self, setting: &Setting, partition: usize, now: u8) {
        let fences = if setting.has(Mutant::TombstoneDroppedEarly) { 1 } else { 2 };
        for slot in self.slots.iter_mut().filter(|slot| usize::from(slot.owner) == partition) {
            if matches!(slot.tombstone, Tombstone::Kept { fence, .. } if fence + fences <= now) {
                slot.tombstone = Tombstone::Nothing;
            }
        }
    }
}
