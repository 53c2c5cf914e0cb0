//! `admin region`: regions, content policies and evacuation.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::health::{disk_report, leader, may_vote_on_files, missing_chunks};
use client::{Drive, Namespace};
use commands::args::AdminRegion;
use commands::exit::{self, Exit, Failure};
use commands::output::{Outcome, Table, size};
use device::Session;
use proto::cluster::ClusterStatus;
use proto::map::{ClusterMap, PartitionKind};
use proto::regions::{ChangeRegions, RegionChange};
use proto::replication::{ContentPolicy, Copies, Lag};
use serde_json::json;
use types::{Error, NamespaceId, RegionId, Result, Seq, counted};

/// Runs a command.
pub async fn run(session: &Session, status: &ClusterStatus, command: AdminRegion) -> exit::Result<Outcome> {
    let map = &status.map;
    let change = async |change, yes: bool| {
        session
            .cluster
            .ask_root(&ChangeRegions { change, dry_run: !yes })
            .await
            .map_err(Failure::unsafe_if_conflict)
    };
    let done =
        |name: &str, text: &str| Outcome::ok(format!("region {name} {text}"), json!({ "region": name }));
    Ok(match command {
        AdminRegion::List => list(status),
        AdminRegion::Add { name, first } => {
            change(RegionChange::Add { name: name.clone(), first }, true).await?;
            done(&name, "is ready for nodes: name it in their key `region`")
        }
        AdminRegion::Policy { target, policy } => {
            let id = session.find(&target).await?;
            let drive = Drive::new(Arc::new(Namespace::of(session.cluster.clone(), id)), session.blocks());
            session.cluster.set_content_policy(id, policy).await?;
            for folder in drive.shared_folders().await? {
                session.cluster.set_content_policy(folder.id, policy).await?;
            }
            let rest = match policy {
                ContentPolicy::OneRegion => "",
                _ => ": `cloudsync admin region lag` shows whether its content has a second copy",
            };
            Outcome::ok(
                format!("{target} has the policy {}{rest}", policy.name()),
                json!({ "namespace": id.0, "policy": policy.name() }),
            )
        }
        AdminRegion::Move { target, name } => {
            super::slots::move_to_region(session, &target, find(map, &name)?, &name).await?
        }
        AdminRegion::Lag => lag(session, map).await?,
        AdminRegion::Stranded { all } => stranded(session, all || may_strand_any(map)).await?,
        AdminRegion::Evacuate { name, yes } => {
            let id = find(map, &name)?;
            change(RegionChange::SetEvacuating(id, true), yes).await?;
            if !yes {
                return Err(Failure::refused(preview_evacuation(status, id)));
            }
            done(&name, "is being evacuated: `cloudsync admin region list` shows when that is done")
        }
        AdminRegion::Resume { name } => {
            change(RegionChange::SetEvacuating(find(map, &name)?, false), true).await?;
            done(&name, "can hold content and voters again")
        }
        AdminRegion::Remove { name, force, yes } => {
            let region = find(map, &name)?;
            change(RegionChange::Remove { region, force }, yes).await?;
            if !yes {
                let nodes = counted(map.within(region).nodes.len() as u64, "node");
                return Err(Failure::refused(format!(
                    "this would remove region {name} with {nodes}: add --yes to do it"
                )));
            }
            Outcome { warnings: missing_chunks(map).into_iter().collect(), ..done(&name, "is removed") }
        }
    })
}

/// The region with this name; `NotFound` otherwise.
pub fn find(map: &ClusterMap, name: &str) -> Result<RegionId> {
    let unknown =
        || Error::not_found(format!("there is no region {name:?}: see `cloudsync admin region list`"));
    map.regions.find(name).ok_or_else(unknown)
}

fn preview_evacuation(status: &ClusterStatus, id: RegionId) -> String {
    let map = &status.map;
    let amount = match map.store(id).is_ok_and(|store| store.is_up()) {
        true => format!("up to {}", size(used_bytes(status, id))),
        false => "the content".to_owned(),
    };
    let left = map.writable_regions().into_iter().filter(|other| *other != id).count();
    let warning =
        if left < 3 { "; with fewer than three regions, losing one can stop the cluster" } else { "" };
    format!(
        "this would copy {amount} of region {} to the others and move its votes{warning}: add --yes to do it",
        map.regions.name(id)
    )
}

fn used_bytes(status: &ClusterStatus, id: RegionId) -> u64 {
    status
        .map
        .within(id)
        .disks
        .keys()
        .filter_map(|disk| disk_report(status, *disk))
        .map(|report| report.used_bytes)
        .sum()
}

fn state(status: &ClusterStatus, id: RegionId) -> &'static str {
    let map = &status.map;
    let votes = map.nodes.keys().any(|node| map.region_of(*node) == id && may_vote_on_files(status, *node));
    match map.store(id).ok().filter(|store| store.table.is_some()) {
        None => "incomplete",
        Some(store) if !store.is_writable && map.regions.audit.missing > 0 => "stranded",
        Some(store) if !store.is_writable && map.is_audited() && !votes => "evacuated",
        Some(store) if !store.is_writable => "evacuating",
        Some(store) if !store.is_up() => "down",
        Some(store) if store.partitions().iter().any(|index| leader(status, *index).is_none()) => {
            "leaderless"
        }
        Some(_) => "up",
    }
}

fn list(status: &ClusterStatus) -> Outcome {
    let map = &status.map;
    if !map.has_regions() {
        return Outcome::ok(
            "the cluster is in one region: add another with `cloudsync admin region add`",
            json!([]),
        );
    }
    let mut table = Table::new(&["region", "state", ">nodes up", ">disks", ">used", ">leads", "round trips"]);
    let (mut values, mut exit) = (Vec::new(), Exit::Ok);
    for (id, region) in &map.regions.all {
        let (own, state, used) = (map.within(*id), state(status, *id), used_bytes(status, *id));
        let up = own.nodes.values().filter(|node| node.up).count();
        let is_led_here =
            |partition: &_| leader(status, *partition).is_some_and(|node| own.nodes.contains_key(&node));
        let leads =
            Vec::from_iter(map.of_kind(PartitionKind::Tree).filter(is_led_here).map(|partition| partition.0));
        let others = map.regions.all.iter().filter(|(other, _)| *other != id);
        let times = BTreeMap::from_iter(
            others.filter_map(|(to, other)| Some((&other.name, map.regions.round_trip_ms(*id, *to)?))),
        );
        if matches!(state, "down" | "leaderless" | "stranded") {
            exit = Exit::Degraded;
        }
        table.row([
            region.name.clone(),
            state.to_owned(),
            format!("{up}/{}", own.nodes.len()),
            own.disks.len().to_string(),
            size(used),
            leads.len().to_string(),
            Vec::from_iter(times.iter().map(|(name, ms)| format!("{name} {ms} ms"))).join(", "),
        ]);
        values.push(json!({
            "name": region.name,
            "state": state,
            "nodes": own.nodes.len(),
            "nodes_up": up,
            "disks": own.disks.len(),
            "used_bytes": used,
            "leads": leads,
            "round_trips_ms": times,
        }));
    }
    Outcome {
        text: table.render(),
        json: values.into(),
        warnings: missing_chunks(map).into_iter().collect(),
        exit,
        left: Vec::new(),
    }
}

/// Why even a namespace that does not lag may lack a second copy that can be read.
fn doubts(map: &ClusterMap) -> Vec<String> {
    let mut doubts = Vec::new();
    if map.copies_max() == Copies::One {
        doubts.push("no content gets a second copy: only one region can store it".to_owned());
    } else if !map.is_audited() {
        doubts.push("the regions have changed: existing content is still being copied".to_owned());
    }
    let down = map.stores().filter(|store| map.has_regions() && store.is_writable && !store.is_up());
    doubts.extend(down.map(|store| {
        format!("region {} is down: the copies there cannot be read", map.regions.name(store.region))
    }));
    doubts.extend(missing_chunks(map));
    doubts
}

/// Whether files may be stranded even in namespaces that do not lag.
fn may_strand_any(map: &ClusterMap) -> bool {
    let down_count = map.stores().filter(|store| !store.is_up()).count();
    map.may_lack_copies() || down_count >= map.copies_max() as usize
}

async fn lag(session: &Session, map: &ClusterMap) -> Result<Outcome> {
    let doubts = doubts(map);
    let (mut table, mut values) = (Table::new(&["namespace", "policy", "second copy"]), Vec::new());
    for Lag { namespace, name, replication, head, since } in session.cluster.list_lag().await? {
        let changes = replication.cursor.map(|cursor| head.0.saturating_sub(cursor.0));
        let age_ms = since.map(|since| session.env.clock.wall().since(since));
        let state = match changes {
            None if replication.policy == ContentPolicy::OneRegion => "none".to_owned(),
            _ if map.copies_max() == Copies::One => "none".to_owned(),
            None => "existing content is being copied".to_owned(),
            Some(0) if !doubts.is_empty() => "not confirmed".to_owned(),
            Some(0) => "complete".to_owned(),
            Some(count) => {
                format!("{} and {:.1} s behind", counted(count, "change"), age_ms.unwrap_or(0) as f64 / 1e3)
            }
        };
        let policy = replication.policy.name();
        table.row([label(namespace, &name), policy.to_owned(), state]);
        values.push(json!({ "namespace": namespace.0, "name": name, "policy": policy, "changes": changes, "age_ms": age_ms }));
    }
    let text = match (values.is_empty(), doubts.is_empty()) {
        (true, true) => "every namespace is region-safe".to_owned(),
        (true, false) => {
            "every namespace has the default policy, but a second copy is not confirmed".to_owned()
        }
        (false, _) => table.render(),
    };
    Ok(Outcome { warnings: doubts, ..Outcome::ok(text, values.into()) })
}

async fn stranded(session: &Session, all: bool) -> Result<Outcome> {
    let cluster = &session.cluster;
    let candidates: Vec<_> = match all {
        true => cluster
            .list_namespaces()
            .await?
            .into_iter()
            .map(|info| (info.id, info.name, None, Seq(0)))
            .collect(),
        false => cluster
            .list_lag()
            .await?
            .into_iter()
            .map(|lag| (lag.namespace, lag.name, lag.replication.cursor, lag.head))
            .collect(),
    };
    let (mut table, mut values) = (Table::new(&["namespace", "path"]), Vec::new());
    for (id, name, after, head) in candidates {
        for path in cluster.list_stranded(id, after, head).await? {
            values.push(json!({ "namespace": id.0, "name": name, "path": path }));
            table.row([label(id, &name), path]);
        }
    }
    Ok(match values.is_empty() {
        true => Outcome::ok("no file is stranded", json!([])),
        false => Outcome { exit: Exit::Degraded, ..Outcome::ok(table.render(), values.into()) },
    })
}

fn label(id: NamespaceId, name: &str) -> String {
    if name.is_empty() { format!("id:{id}") } else { name.to_owned() }
}

#[cfg(test)]
mod tests {
    use client::testing::status;
    use proto::regions::Region;
    use types::NodeId;

    use super::*;

    /// An audited cluster. Regions `r0` and `r1` have the index on node 1, which is in `r0`.
    fn two_regions() -> ClusterStatus {
        let mut status = status(3);
        let map = &mut status.map;
        let (table, index) = (map.table.take(), std::mem::take(&mut map.index));
        let region = |id| Region {
            name: format!("r{id}"),
            table: table.clone(),
            index: index.clone(),
            ..Region::default()
        };
        map.regions.all = (0..2).map(|id| (RegionId(id), region(id))).collect();
        map.regions.audit.regions = map.writable_regions();
        status
    }

    #[test]
    fn a_second_copy_is_claimed_only_when_the_map_confirms_it() {
        let after = |change: fn(&mut ClusterMap)| {
            let mut map = two_regions().map;
            change(&mut map);
            (doubts(&map).join("; "), may_strand_any(&map))
        };
        assert_eq!(after(|_| {}), (String::new(), false));
        assert!(doubts(&status(3).map)[0].contains("only one region"));
        assert!(
            after(|map| map.regions.all.get_mut(&RegionId(1)).unwrap().table = None)
                .0
                .contains("only one region")
        );
        assert!(after(|map| map.regions.audit.regions.clear()).0.contains("still being copied"));
        assert!(after(|map| map.regions.audit.missing = 2).0.contains("2 chunks could not be found"));
        let (text, may_strand) = after(|map| map.nodes.get_mut(&NodeId(1)).unwrap().up = false);
        assert!(text.contains("region r1 is down") && may_strand, "{text}");
    }

    #[test]
    fn a_region_is_up_only_with_a_leader_and_evacuated_only_with_all_its_content() {
        let shown = |status: &ClusterStatus| {
            let outcome = list(status);
            (outcome.json[1]["state"].as_str().unwrap().to_owned(), outcome.exit)
        };
        let mut status = two_regions();
        assert_eq!(shown(&status), ("up".into(), Exit::Ok));
        status.nodes.get_mut(&NodeId(1)).unwrap().last.as_mut().unwrap().partitions[2].leading = false;
        assert_eq!(shown(&status), ("leaderless".into(), Exit::Degraded));
        let mut status = two_regions();
        status.map.regions.all.get_mut(&RegionId(1)).unwrap().is_evacuating = true;
        status.map.regions.audit.regions = status.map.writable_regions();
        assert_eq!(shown(&status), ("evacuated".into(), Exit::Ok));
        status.map.regions.audit.missing = 2;
        assert_eq!(shown(&status), ("stranded".into(), Exit::Degraded));
    }
}
