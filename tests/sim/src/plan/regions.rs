//! Faults for multi-region runs. None destroys data, so each may follow any other.

use env::Random;
use types::limits::CLOCK_SKEW_MAX;
use types::{NodeId, RegionId};

use super::fault::{Fault, FaultKind, RegionFault, TargetPartition};
use crate::world::Shape;

/// The kinds that apply to regions.
pub const KINDS: [FaultKind; 6] = [
    FaultKind::Crash,
    FaultKind::Pause,
    FaultKind::Partition,
    FaultKind::Links,
    FaultKind::Clock,
    FaultKind::DiskSpace,
];

/// A fault of one of those kinds.
pub fn draw(kind: FaultKind, region_count: u8, random: &Random) -> Fault {
    let region = RegionId(random.below(region_count.into()) as u8);
    let other = RegionId((region.0 + 1) % region_count);
    let node = NodeId(1 + random.below(Shape::regional(region_count).nodes));
    let one = |fault| Fault::Regions(vec![region], fault);
    let links = |round_trip_ms, loss_per_million| one(RegionFault::Links { round_trip_ms, loss_per_million });
    let skew_ms = CLOCK_SKEW_MAX.as_millis() as u64;
    match (kind, random.below(6)) {
        (FaultKind::Crash, 0) => Fault::Regions(vec![region, other], RegionFault::Crash),
        (FaultKind::Crash, 1) => Fault::CrashLeader(TargetPartition::Home),
        (FaultKind::Crash, _) => one(RegionFault::Crash),
        (FaultKind::Pause, 0..3) => Fault::Pause(node),
        (FaultKind::Pause, _) => Fault::SuspendLeader(TargetPartition::Home),
        (FaultKind::Partition, 0) => Fault::SplitLeader(TargetPartition::Home),
        (FaultKind::Partition, 1) => one(RegionFault::CutFrom(other)),
        (FaultKind::Partition, 2) => one(RegionFault::CutOutbound),
        (FaultKind::Partition, 3) => one(RegionFault::CutInbound),
        (FaultKind::Partition, _) => one(RegionFault::CutOff),
        (FaultKind::Links, 0..2) => links(300, 0),
        (FaultKind::Links, 2..4) => links(0, 50_000),
        (FaultKind::Links, _) => links(300, 50_000),
        (FaultKind::Clock, _) => {
            one(RegionFault::ClockOffset(random.below(skew_ms) as i64 - skew_ms as i64 / 2))
        }
        _ => one(RegionFault::Full),
    }
}
