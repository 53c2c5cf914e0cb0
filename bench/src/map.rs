//! Benchmarks the map of a very large cluster: planning, applying and encoding its changes.
//!
//! Owns: the events, and a check of the rules after each that shares no code with the planner.
//! Knows nothing of: Raft, the network, shards.

mod root;

use std::collections::{BTreeMap, BTreeSet};

use proto::command::MapChange;
use proto::growth::GrowthChange;
use proto::map::ClusterMap;
use types::{Error, NodeId, Profile, Result};

use crate::context::log_progress;
use crate::figure::{Figure, number};
use root::{Root, ZONE_COUNT, filled_slots, register_disks, set_out, set_up};

/// The heading of [`Results::events`].
const EVENT_COLUMNS: &str =
    "| | slowest change, ms | slots filled | slots per disk |\n|---|---:|---:|---:|\n";

/// What a run found.
pub struct Results {
    /// A table with a row for each event.
    pub events: String,
    /// The costs of a settled map.
    pub figures: Vec<Figure>,
}

/// Takes a cluster through growth and failures. Blocks.
pub fn measure(node_count: u64) -> Result<Results> {
    log_progress(format_args!("map: {node_count} nodes join"));
    let (root, nodes) = (Root::found(node_count)?, Vec::from_iter((1..=node_count).map(NodeId)));
    let mut events = EVENT_COLUMNS.to_owned();
    events += &event(&root, "the first table", [set_up(&nodes, true)])?;
    events += &event(&root, "a node adds its disks", [register_disks(NodeId(1))])?;
    let mut figures = vec![choose_voters(&root)?];
    let (map, zone) = (root.map()?, Vec::from_iter(nodes.iter().copied().step_by(ZONE_COUNT as usize)));
    for (name, lost) in [("a node", &nodes[..1]), ("a zone", &zone[..])] {
        events +=
            &event(&root, &format!("{name} is lost"), [set_up(lost, false), set_out(&map, lost, true)])?;
        events += &event(&root, "it returns", [set_up(lost, true), set_out(&map, lost, false)])?;
    }
    figures.extend(send(&root.map()?)?);
    let wider = Profile { k: 10, m: 4 };
    events += &event(
        &root,
        &format!("the profile becomes {wider}"),
        [MapChange::Grow(GrowthChange::Profile(wider))],
    )?;
    figures.extend(send(&root.map()?)?);
    Ok(Results { events, figures })
}

/// Makes the changes, and fills slots until the table has settled. Returns a row.
fn event(root: &Root, name: &str, changes: impl IntoIterator<Item = MapChange>) -> Result<String> {
    log_progress(format_args!("map: {name}"));
    let (mut slowest_ms, mut filled) = (0.0, 0);
    let mut make = |change| {
        let (ms, outcome) = timed(|| root.change(change));
        slowest_ms = ms.max(slowest_ms);
        outcome
    };
    changes.into_iter().try_for_each(&mut make)?;
    while let slots @ [_, ..] = &filled_slots(&root.map()?)[..] {
        filled += slots.len();
        make(MapChange::FinishSync { slots: slots.to_vec() })?;
    }
    let (fewest, most) = check(&root.map()?).map_err(|e| e.context(name))?;
    Ok(format!("| {name} | {} | {filled} | {fewest}..{most} |\n", number(slowest_ms)))
}

/// The fewest and the most slots on a live disk; an error if a group breaks a rule.
fn check(map: &ClusterMap) -> Result<(usize, usize)> {
    let mut held = BTreeMap::from_iter(map.disks.keys().filter(|id| map.is_live(**id)).map(|id| (*id, 0)));
    for slots in map.placement_groups() {
        let nodes = BTreeSet::from_iter(slots.iter().map(|slot| map.disks[&slot.disk].node));
        let is_crowded =
            |zone| nodes.iter().filter(|id| id.0 % ZONE_COUNT == zone).count() > map.profile.m.into();
        if nodes.len() < map.profile.n() || (0..ZONE_COUNT).any(is_crowded) {
            return Err(Error::internal(format!("a group is on the nodes {nodes:?}")));
        }
        for slot in slots {
            *held.get_mut(&slot.disk).ok_or_else(|| Error::internal("a slot stays on a lost disk"))? += 1;
        }
    }
    let range = held.values().copied().min().zip(held.values().copied().max());
    range.filter(|(_, most)| *most > 0).ok_or_else(|| Error::internal("there is no table"))
}

/// Spreads the voters, and times the round that finds nothing more to change.
fn choose_voters(root: &Root) -> Result<Figure> {
    loop {
        let map = root.map()?;
        let (ms, partitions) = timed(|| tree::root::desired_voters(&map, &[].into(), &[].into(), usize::MAX));
        if partitions.is_empty() {
            return Ok(Figure::new(
                format!("checking the voters of {} partitions", map.partitions.len()),
                "ms",
                vec![ms],
            ));
        }
        root.change(MapChange::SetVoters { partitions })?;
    }
}

fn send(map: &ClusterMap) -> Result<[Figure; 3]> {
    let (encode_ms, bytes) = timed(|| proto::encode(map));
    let (decode_ms, decoded) = timed(|| proto::decode::<ClusterMap>(&bytes));
    decoded?.check()?;
    Ok([
        Figure::new(
            format!("the map with {}, compressed", map.profile),
            "kB",
            vec![bytes.len() as f64 / 1e3],
        ),
        Figure::new("encoding it", "ms", vec![encode_ms]),
        Figure::new("decoding it", "ms", vec![decode_ms]),
    ])
}

/// The milliseconds that some work takes, and its result.
fn timed<T>(work: impl FnOnce() -> T) -> (f64, T) {
    let started = env::time::now();
    let result = work();
    (started.elapsed().as_secs_f64() * 1e3, result)
}
