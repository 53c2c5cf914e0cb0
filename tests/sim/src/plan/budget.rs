//! The fault budget within which all invariants must hold.

use std::collections::BTreeMap;

use env::Random;
use types::NodeId;
use types::limits::{CLOCK_SKEW_MAX, PARTITION_COUNT_MAX};

use super::fault::{Fault, FaultKind, MetadataDamage, TargetPartition};
use crate::world::Shape;

/// Number of voters. The first meta nodes are the voters, unless one is down for long.
const VOTER_COUNT: u64 = 3;

/// Limits concurrent faults. With 4+2 over eight nodes, any two may be down or damaged. With two of three
/// voters down, the cluster is unavailable but loses nothing.
#[derive(Default)]
pub struct Budget {
    /// Nodes whose disk has permanently lost data: at most `m` per run.
    damaged: Vec<NodeId>,
    /// Clock offsets in milliseconds. Any two differ by at most [`CLOCK_SKEW_MAX`].
    skews: BTreeMap<NodeId, i64>,
    /// A voter has lost acknowledged entries. Those may exist on only two voters, so a run may have one voter
    /// lose data or vanish, but not both.
    is_meta_spent: bool,
}

/// Durations both shorter and longer than failure detection, a lease and an election.
pub fn duration(kind: FaultKind, random: &Random) -> u64 {
    match kind {
        FaultKind::Crash => 300 + random.below(8_000),
        FaultKind::Pause => 200 + random.below(5_000),
        // A rollback must lose some writes.
        FaultKind::Metadata => 2_000 + random.below(6_000),
        FaultKind::Clock | FaultKind::DiskRot => 500,
        _ => 1_000 + random.below(6_000),
    }
}

impl Budget {
    /// A fault of this kind; `None` when the budget has none left.
    pub fn draw(&mut self, kind: FaultKind, shape: Shape, random: &Random) -> Option<Fault> {
        let node = || NodeId(1 + random.below(shape.nodes));
        let pick = |count: u64| random.below(count);
        Some(match kind {
            FaultKind::Crash => match pick(6) {
                0 => Fault::CrashAll,
                1 => Fault::CrashLeader(target_partition(random)),
                2 => Fault::Crash(two_with_one_voter(shape, random)),
                // A temporary loss of quorum: no responses, but no wrong ones either.
                3 => Fault::Crash(vec![NodeId(1 + pick(2)), NodeId(3)]),
                _ => Fault::Crash(vec![node()]),
            },
            FaultKind::Pause => match pick(3) {
                0 => Fault::Pause(node()),
                1 => Fault::Suspend(node()),
                _ => Fault::SuspendLeader(target_partition(random)),
            },
            FaultKind::Partition => match pick(4) {
                0 => Fault::Isolate(node()),
                1 => {
                    let from = node();
                    Fault::CutOneWay(from, NodeId(1 + from.0 % shape.nodes))
                }
                3 => Fault::SplitLeader(target_partition(random)),
                _ => Fault::Split(two_with_one_voter(shape, random)),
            },
            FaultKind::Links => match pick(3) {
                0 => Fault::Loss(10_000 + pick(90_000) as u32),
                1 => Fault::Reorder(50_000 + pick(200_000) as u32),
                _ => Fault::Delay(5 + pick(60)),
            },
            FaultKind::Clock => self.set_clock(node(), random),
            FaultKind::DiskErrors => match pick(4) {
                0 => Fault::ReadErrors(node(), 20_000 + pick(300_000) as u32),
                3 => Fault::UnreadableStart(node(), 20_000 + pick(300_000) as u32),
                1 => Fault::WriteError(self.damage(shape, random)?),
                _ => Fault::ShortWrite(self.damage(shape, random)?),
            },
            FaultKind::DiskRot => match pick(3) {
                0 => Fault::BitRot(self.damage(shape, random)?, 1 + pick(20)),
                1 => Fault::LostSegments(self.damage(shape, random)?, pick(2) == 0),
                _ => Fault::Misdirect(self.damage(shape, random)?, 20_000 + pick(100_000) as u32),
            },
            FaultKind::DiskSpace => Fault::Full(node()),
            FaultKind::DiskTime => match pick(2) {
                0 => Fault::Hang(node()),
                _ => Fault::Slow(node(), 5 + pick(200)),
            },
            FaultKind::Store => match pick(2) {
                0 => Fault::StoreErrors(self.damage(shape, random)?, 10_000 + pick(50_000) as u32),
                _ => Fault::LostIndex(node()),
            },
            FaultKind::Metadata => self.damage_metadata(shape, random)?,
            FaultKind::Voter => {
                let node = NodeId(1 + pick(shape.meta));
                let is_allowed = self.can_lose(shape, 1) && !self.is_meta_spent;
                is_allowed.then_some(Fault::Gone(vec![node]))?
            }
            FaultKind::Loss => {
                if self.is_meta_spent {
                    return None;
                }
                let mut others: Vec<NodeId> = (shape.meta + 1..=shape.nodes).map(NodeId).collect();
                let slow = others.swap_remove(pick(others.len() as u64) as usize);
                others.truncate(shape.profile.m.into());
                self.can_lose(shape, others.len()).then_some(Fault::GoneBehindSlow(slow, others))?
            }
        })
    }

    /// Jumps a clock to any permitted offset.
    fn set_clock(&mut self, node: NodeId, random: &Random) -> Fault {
        let most = CLOCK_SKEW_MAX.as_millis() as u64 / 2;
        let skew = random.below(2 * most + 1) as i64 - most as i64;
        let before = self.skews.insert(node, skew).unwrap_or_default();
        Fault::ClockJump(node, skew - before)
    }

    /// Damages one voter, possibly while another lags, or makes two lose only their state.
    fn damage_metadata(&mut self, shape: Shape, random: &Random) -> Option<Fault> {
        if std::mem::replace(&mut self.is_meta_spent, true) {
            return None;
        }
        if random.below(2) == 0 {
            // Only damage that the node can detect itself, since better-informed peers may be down.
            let detectable = [MetadataDamage::Lost, MetadataDamage::LogLost, MetadataDamage::RolledBack];
            let damaged_voter = 1 + random.below(VOTER_COUNT);
            let behind = 1 + (damaged_voter + random.below(VOTER_COUNT - 1)) % VOTER_COUNT;
            let damage = detectable[random.below(detectable.len() as u64) as usize];
            return Some(Fault::MetadataBehind(NodeId(damaged_voter), NodeId(behind), damage));
        }
        let (node, count) = (NodeId(1 + random.below(shape.meta)), 1 + random.below(4));
        let damage = match random.below(7) {
            0 => MetadataDamage::Lost,
            1 => MetadataDamage::LogLost,
            2 => MetadataDamage::StatesLost,
            3 => MetadataDamage::StatesRot(count),
            4 => MetadataDamage::LogRot(count),
            // Its pending repairs are lost too.
            5 if self.can_lose(shape, 1) => {
                self.damaged.push(node);
                MetadataDamage::NodeRolledBack
            }
            _ => MetadataDamage::RolledBack,
        };
        let mut nodes = vec![node];
        // Both keep their logs, and the third voter has the state.
        if damage.affects_only_states() && random.below(2) == 0 {
            nodes.push(NodeId(1 + node.0 % shape.meta));
        }
        Some(Fault::Metadata(nodes, damage))
    }

    /// Whether this many more nodes may be lost permanently.
    fn can_lose(&self, shape: Shape, count: usize) -> bool {
        self.damaged.len() + count <= usize::from(shape.profile.m)
    }

    /// Picks one of at most two nodes that may lose data permanently. Never a voter, since log loss has its
    /// own budget.
    fn damage(&mut self, shape: Shape, random: &Random) -> Option<NodeId> {
        let candidates = shape.nodes - shape.meta;
        let node = NodeId(shape.meta + 1 + random.below(candidates));
        if self.damaged.contains(&node) {
            return Some(node);
        }
        let is_allowed = self.can_lose(shape, 1);
        if is_allowed {
            self.damaged.push(node);
        }
        is_allowed.then_some(node)
    }
}

/// Usually picks the partition that clients use.
pub fn target_partition(random: &Random) -> TargetPartition {
    if random.below(3) > 0 {
        TargetPartition::Home
    } else {
        TargetPartition::Index(random.below(PARTITION_COUNT_MAX.into()) as usize)
    }
}

fn two_with_one_voter(shape: Shape, random: &Random) -> Vec<NodeId> {
    let first = 1 + random.below(shape.nodes);
    let others: Vec<u64> =
        (1..=shape.nodes).filter(|id| *id != first && (*id > shape.meta || first > shape.meta)).collect();
    let second = others[random.below(others.len() as u64) as usize];
    vec![NodeId(first), NodeId(second)]
}
