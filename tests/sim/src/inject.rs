//! Injects and reverts a plan's faults.

use std::collections::BTreeSet;
use std::num::NonZeroU64;

use client::Cluster;
use client::health::leader;
use env::disk::{DiskFault, DiskFaults, FaultRule, When};
use env::time::{self, Duration};
use kv::KvFaults;
use net::testing::{Jitter, LinkFaults};
use types::limits::{SIM_REORDER_DELAY, SIM_VOTER_LAG, SIM_WAKE_TIME};
use types::{NodeId, PartitionId, Result};

use crate::plan::{Fault, MetadataDamage, ScheduledFault, TargetPartition};
use crate::trace::Trace;
use crate::world::{World, healthy_links};

/// The disk directory on every node.
const DISK: &str = "/disk1";
/// Its segment directory.
const SEGMENTS: &str = "/disk1/seg";

/// Injects a fault and ends it after its time, using `client` to find leaders. `home` is the clients' partition.
pub async fn strike(
    world: &mut World,
    ScheduledFault { fault, for_ms, .. }: &ScheduledFault,
    client: &Cluster,
    home: PartitionId,
    trace: &Trace,
) -> Result<()> {
    trace.note(format_args!("fault begins: {fault:?}"));
    let down = begin(world, fault, client, home).await?;
    time::sleep(Duration::from_millis(*for_ms)).await;
    trace.note(format_args!("fault ends: {fault:?}"));
    end(world, fault, &down).await
}

/// Injects a fault. Returns the nodes whose processes it killed.
pub async fn begin(
    world: &mut World,
    fault: &Fault,
    client: &Cluster,
    home: PartitionId,
) -> Result<Vec<NodeId>> {
    let (all, leader) = (world.ids(), leader_of(world, client, fault, home).await);
    match fault {
        Fault::Crash(nodes) => return Ok(crash(world, nodes)),
        Fault::CrashAll => return Ok(crash(world, &all)),
        Fault::CrashLeader(_) => return Ok(crash(world, &leader)),
        Fault::Pause(node) => world.pause(*node),
        Fault::Suspend(node) => world.suspend(*node),
        Fault::SuspendLeader(_) => {
            split(world, &leader);
            leader.iter().for_each(|node| world.suspend(*node));
        }
        Fault::Isolate(node) => world.network.isolate(world.address(*node)),
        Fault::CutOneWay(from, to) => {
            world.network.cut_one_way(world.address(*from), world.address(*to));
        }
        Fault::Split(nodes) => split(world, nodes),
        Fault::SplitLeader(_) => split(world, &leader),
        Fault::Loss(chance) => {
            world.network.set_default(LinkFaults { loss_per_million: *chance, ..healthy_links() })
        }
        Fault::Reorder(chance) => world.network.set_default(LinkFaults {
            late_per_million: *chance,
            late_by: SIM_REORDER_DELAY,
            duplicate_per_million: *chance / 4,
            ..healthy_links()
        }),
        Fault::Delay(ms) => world.network.set_default(LinkFaults {
            jitter: Jitter::HeavyTail {
                usual: Duration::from_millis(*ms),
                most: Duration::from_millis(ms * 20),
            },
            bytes_per_second: NonZeroU64::new(4 << 20),
            ..healthy_links()
        }),
        Fault::ClockJump(node, ms) => world.jump_clock(*node, *ms),
        Fault::ReadErrors(node, chance) => {
            rule(world, *node, DiskFault::ReadError, When::PerMillion(*chance));
        }
        Fault::WriteError(node) => rule(world, *node, DiskFault::WriteError, When::Next(1)),
        Fault::ShortWrite(node) => rule(world, *node, DiskFault::ShortWrite, When::Next(1)),
        Fault::BitRot(node, count) => {
            world.disk(*node).rot(SEGMENTS.as_ref(), *count);
        }
        Fault::Misdirect(node, chance) => {
            rule(world, *node, DiskFault::MisdirectedWrite, When::PerMillion(*chance));
        }
        Fault::Full(node) => world.disk(*node).set_capacity(0),
        Fault::Hang(node) => plan(world, *node, |faults| faults.hung = true),
        Fault::Slow(node, ms) => {
            let most = Duration::from_millis(*ms);
            plan(world, *node, |faults| faults.delay = most / 4..most);
        }
        Fault::StoreErrors(node, chance) => {
            let reads = When::PerMillion(*chance);
            world.platform(*node).set_faults(KvFaults { reads, scans: reads, ..KvFaults::default() });
        }
        Fault::LostSegments(node, and_index) => {
            let down = crash(world, &[*node]);
            world.lose_files(*node, SEGMENTS.as_ref());
            if *and_index {
                world.platform(*node).lose(DISK.as_ref());
            }
            return Ok(down);
        }
        Fault::UnreadableStart(node, chance) => {
            world.crash(*node);
            rule(world, *node, DiskFault::ReadError, When::PerMillion(*chance));
            world.start(*node).await?;
        }
        Fault::LostIndex(node) => {
            let down = crash(world, &[*node]);
            world.platform(*node).lose(DISK.as_ref());
            return Ok(down);
        }
        Fault::Metadata(nodes, damage) if damage.is_late() => {
            nodes.iter().for_each(|node| world.snapshot_data(*node))
        }
        Fault::Metadata(nodes, damage) => {
            let down = crash(world, nodes);
            nodes.iter().for_each(|node| world.damage_metadata(*node, *damage));
            return Ok(down);
        }
        Fault::MetadataBehind(node, behind, damage) => {
            leave_behind(world, client, *node, *behind, *damage).await?;
        }
        Fault::Regions(regions, fault) => {
            regions.iter().for_each(|region| world.fail_region(*region, *fault))
        }
        Fault::Gone(nodes) => drop(crash(world, nodes)),
        Fault::GoneBehindSlow(slow, _) => plan(world, *slow, |faults| faults.hung = true),
    }
    Ok(Vec::new())
}

/// Ends a fault. Any damage remains.
pub async fn end(world: &mut World, fault: &Fault, down: &[NodeId]) -> Result<()> {
    match fault {
        Fault::Pause(node) | Fault::Suspend(node) => world.resume(*node),
        Fault::SuspendLeader(_) => {
            world.ids().into_iter().for_each(|node| world.resume(node));
            time::sleep(SIM_WAKE_TIME).await;
            world.network.heal_all();
        }
        Fault::Isolate(_) | Fault::CutOneWay(..) | Fault::Split(_) | Fault::SplitLeader(_) => {
            world.network.heal_all()
        }
        Fault::MetadataBehind(..) => world.network.heal_all(),
        Fault::Metadata(nodes, damage) if damage.is_late() => {
            for node in nodes {
                world.crash(*node);
                world.damage_metadata(*node, *damage);
                world.start(*node).await?;
            }
        }
        Fault::Loss(_) | Fault::Reorder(_) | Fault::Delay(_) => world.network.set_default(healthy_links()),
        Fault::ReadErrors(node, _)
        | Fault::UnreadableStart(node, _)
        | Fault::WriteError(node)
        | Fault::ShortWrite(node)
        | Fault::Misdirect(node, _)
        | Fault::Hang(node)
        | Fault::Slow(node, _) => world.disk(*node).set_faults(DiskFaults::default()),
        Fault::Full(node) => world.disk(*node).set_faults(DiskFaults::default()),
        Fault::StoreErrors(node, _) => world.platform(*node).set_faults(KvFaults::default()),
        Fault::GoneBehindSlow(slow, nodes) => {
            crash(world, nodes);
            world.crash(*slow);
            world.disk(*slow).set_faults(DiskFaults::default());
            world.start(*slow).await?;
        }
        Fault::Regions(regions, fault) => {
            for region in regions {
                world.restore_region(*region, *fault).await?;
            }
        }
        // Stopped nodes are restarted below, unless they are lost permanently.
        Fault::Crash(_) | Fault::CrashAll | Fault::CrashLeader(_) | Fault::Gone(_) => {}
        Fault::LostIndex(_) | Fault::LostSegments(..) | Fault::Metadata(..) => {}
        // Clock jumps and bit rot are permanent.
        Fault::ClockJump(..) | Fault::BitRot(..) => {}
    }
    for node in down {
        world.start(*node).await?;
    }
    Ok(())
}

fn crash(world: &mut World, nodes: &[NodeId]) -> Vec<NodeId> {
    nodes.iter().for_each(|node| world.crash(*node));
    nodes.to_vec()
}

/// Partitions `behind` for a while, then damages `node` and leaves it with only `behind`.
async fn leave_behind(
    world: &mut World,
    client: &Cluster,
    node: NodeId,
    behind: NodeId,
    damage: MetadataDamage,
) -> Result<()> {
    world.snapshot_data(node);
    world.network.isolate(world.address(behind));
    time::sleep(SIM_VOTER_LAG).await;
    world.crash(node);
    world.damage_metadata(node, damage);
    let map = client.map();
    let voters = BTreeSet::from_iter(map.partitions.iter().flat_map(|partition| partition.voters.clone()));
    let others = voters.into_iter().filter(|voter| ![node, behind].contains(voter));
    others.for_each(|other| world.network.isolate(world.address(other)));
    world.network.rejoin(world.address(behind));
    world.start(node).await
}

/// The leader that a fault targets; empty if it targets none, or no node responds.
async fn leader_of(world: &World, client: &Cluster, fault: &Fault, home: PartitionId) -> Vec<NodeId> {
    let (Fault::CrashLeader(target) | Fault::SuspendLeader(target) | Fault::SplitLeader(target)) = *fault
    else {
        return Vec::new();
    };
    let Ok(status) = client.fetch_status().await else { return Vec::new() };
    let partition = match target {
        TargetPartition::Home => home,
        TargetPartition::Index(place) => status.map.partitions[place % status.map.partitions.len()].id,
    };
    leader(&status, partition).and_then(|node| world.machine(node)).into_iter().collect()
}

fn split(world: &World, nodes: &[NodeId]) {
    let (few, others): (Vec<NodeId>, Vec<NodeId>) =
        world.ids().into_iter().partition(|id| nodes.contains(id));
    let addresses = |ids: Vec<NodeId>| Vec::from_iter(ids.into_iter().map(|id| world.address(id)));
    world.network.partition(&[&addresses(few), &addresses(others)]);
}

fn rule(world: &World, node: NodeId, fault: DiskFault, when: When) {
    plan(world, node, |faults| faults.rules.push(FaultRule { prefix: DISK.into(), fault, when }));
}

fn plan(world: &World, node: NodeId, change: impl FnOnce(&mut DiskFaults)) {
    let disk = world.disk(node);
    let mut faults = disk.faults();
    change(&mut faults);
    disk.set_faults(faults);
}
