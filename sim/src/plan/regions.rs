//! The faults of a run with regions. None destroys data, so each may follow any other.

use env::Random;
use types::limits::{CLOCK_SKEW_MAX, SIM_META_DOWN_OUT};
use types::{NodeId, RegionId};

use super::{Fault, FaultKind, Led, PlanOptions, RegionFault, Strike};
use crate::world::Shape;

/// The kinds that apply to regions.
const KINDS: [FaultKind; 6] = [
    FaultKind::Crash,
    FaultKind::Pause,
    FaultKind::Partition,
    FaultKind::Links,
    FaultKind::Clock,
    FaultKind::DiskSpace,
];

/// Draws the faults of a run.
pub fn strikes(options: &PlanOptions, random: &Random) -> Vec<Strike> {
    let kinds = Vec::from_iter(KINDS.into_iter().filter(|kind| options.kinds.contains(kind)));
    let (mut strikes, mut at_ms) = (Vec::new(), 1_000 + random.below(2_000));
    while !kinds.is_empty() && at_ms < options.seconds * 1_000 {
        let fault = draw(kinds[random.below(kinds.len() as u64) as usize], options.regions, random);
        // Some last until votes and round trips have been reassigned.
        let least_ms = if random.below(8) == 0 { SIM_META_DOWN_OUT.as_millis() as u64 } else { 500 };
        let for_ms = least_ms + random.below(8_000);
        strikes.push(Strike { at_ms, for_ms, fault });
        at_ms += for_ms + 2_000 + random.below(6_000);
    }
    strikes
}

fn draw(kind: FaultKind, region_count: u8, random: &Random) -> Fault {
    let region = RegionId(random.below(region_count.into()) as u8);
    let other = RegionId((region.0 + 1) % region_count);
    let node = NodeId(1 + random.below(Shape::regional(region_count).nodes));
    let one = |fault| Fault::Regions(vec![region], fault);
    let links = |round_trip_ms, loss_per_million| one(RegionFault::Links { round_trip_ms, loss_per_million });
    let skew_ms = CLOCK_SKEW_MAX.as_millis() as u64;
    match (kind, random.below(6)) {
        (FaultKind::Crash, 0) => Fault::Regions(vec![region, other], RegionFault::Crash),
        (FaultKind::Crash, 1) => Fault::CrashLeader(Led::Home),
        (FaultKind::Crash, _) => one(RegionFault::Crash),
        (FaultKind::Pause, 0..3) => Fault::Pause(node),
        (FaultKind::Pause, _) => Fault::SuspendLeader(Led::Home),
        (FaultKind::Partition, 0) => Fault::SplitLeader(Led::Home),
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
