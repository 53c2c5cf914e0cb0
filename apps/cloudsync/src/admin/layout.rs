//! `admin layout`: drains, replaces and rebalances disks and nodes, with a preview of the data that moves.

use client::health::{disk_report, may_vote};
use commands::args::{AdminLayout, Domain, LayoutStage};
use commands::exit::{self, Failure};
use commands::output::{Outcome, Table, size};
use device::Session;
use proto::cluster::ClusterStatus;
use proto::layout::{ControlLayout, DiskPlan, Exclusions, LayoutChange, LayoutPlan};
use proto::map::ClusterMap;
use serde_json::json;
use types::{DiskId, Error, NodeId, Result, counted};

/// Runs a command.
pub async fn run(session: &Session, status: &ClusterStatus, command: AdminLayout) -> exit::Result<Outcome> {
    let ask = async |change| {
        session.cluster.ask_root(&ControlLayout(change)).await.map_err(Failure::unsafe_if_conflict)
    };
    let current = ask(None).await?;
    let version = current.layout.version;
    let (plan, print): (_, fn(&ClusterStatus, &LayoutPlan) -> Outcome) = match command {
        AdminLayout::Show => (current, show),
        AdminLayout::Plan => (current, preview),
        AdminLayout::Stage(change) => {
            let staged = stage(&status.map, current.layout.staged, change)?;
            (ask(Some((version, LayoutChange::Stage(staged)))).await?, preview)
        }
        AdminLayout::Apply { layout_version, force } => {
            (ask(Some((layout_version, LayoutChange::Apply { force }))).await?, show)
        }
        AdminLayout::Revert => {
            (ask(Some((version, LayoutChange::Stage(current.layout.applied)))).await?, show)
        }
    };
    let mut outcome = print(status, &plan);
    if plan.layout.staged.nodes.iter().any(|node| status.map.nodes.contains_key(node)) {
        outcome.warnings.extend(super::entry::sole_administrator(session).await);
    }
    Ok(outcome)
}

fn stage(map: &ClusterMap, mut staged: Exclusions, change: LayoutStage) -> Result<Exclusions> {
    let (drained, used) = match change {
        LayoutStage::Drain { domains } => (domains, Vec::new()),
        LayoutStage::Use { domains } => (Vec::new(), domains),
        LayoutStage::Replace { old, new } if old == new => {
            return Err(Error::invalid("nothing can replace itself: name the new disk or node second"));
        }
        LayoutStage::Replace { old, new } => (vec![old], vec![new]),
        LayoutStage::Manual => return Ok(Exclusions { holds_new_disks: true, ..staged }),
        LayoutStage::Automatic => return Ok(Exclusions { holds_new_disks: false, ..staged }),
    };
    for domain in &drained {
        let (disks, nodes) = members(map, domain)?;
        staged.disks.extend(disks);
        staged.nodes.extend(nodes);
    }
    for domain in &used {
        let (disks, nodes) = members(map, domain)?;
        staged.disks.retain(|disk| !disks.contains(disk));
        staged
            .nodes
            .retain(|node| !nodes.contains(node) && !disks.iter().any(|disk| map.disks[disk].node == *node));
    }
    staged.disks.retain(|disk| map.disks.contains_key(disk));
    staged.nodes.retain(|node| map.nodes.contains_key(node));
    Ok(staged)
}

/// The disks and nodes of a domain; `NotFound` if it has none.
fn members(map: &ClusterMap, domain: &Domain) -> Result<(Vec<DiskId>, Vec<NodeId>)> {
    let is_inside = |node: &NodeId| match domain {
        Domain::Disk(_) => false,
        Domain::Node(id) => node == id,
        Domain::Path(path) => paths(map, *node).contains(path),
    };
    let nodes = Vec::from_iter(map.nodes.keys().copied().filter(is_inside));
    let disks =
        map.disks.iter().filter(|(id, disk)| *domain == Domain::Disk(**id) || nodes.contains(&disk.node));
    let disks = Vec::from_iter(disks.map(|(id, _)| *id));
    if disks.is_empty() && nodes.is_empty() {
        let name = match domain {
            Domain::Disk(id) => format!("disk {id}"),
            Domain::Node(id) => format!("node {id}"),
            Domain::Path(path) => format!("zone or rack {path:?}"),
        };
        return Err(Error::not_found(format!("there is no {name}: see `cloudsync admin layout show`")));
    }
    Ok((disks, nodes))
}

/// The paths of a node's zone and of its rack.
fn paths(map: &ClusterMap, node: NodeId) -> [String; 2] {
    let (region, location) = (map.regions.name(map.region_of(node)), map.location(node));
    ["", location.rack].map(|rack| [region, location.zone, rack].join("/").trim_matches('/').to_owned())
}

fn show(status: &ClusterStatus, plan: &LayoutPlan) -> Outcome {
    let (map, layout) = (&status.map, &plan.layout);
    let mut table = Table::new(&["disk", "node", "location", "state", ">slots", ">used", "staged"]);
    let mut values = Vec::new();
    for (id, disk) in &map.disks {
        let slots = plan.disks.get(id).copied().unwrap_or_default();
        let used = disk_report(status, *id).map_or(0, |report| report.used_bytes);
        let votes = layout.applied.nodes.contains(&disk.node) && may_vote(status, disk.node);
        let [is_excluded, will_be] =
            [&layout.applied, &layout.staged].map(|excluded| excluded.contains(*id, disk.node));
        let state = match is_excluded {
            false => "in use",
            true if slots.held + slots.handing_over > 0 || votes => "draining",
            true => "drained",
        };
        let staged = (is_excluded != will_be).then_some(if will_be { "drain" } else { "use" });
        let [_, location] = paths(map, disk.node);
        values.push(json!({
            "disk": id.0,
            "node": disk.node.0,
            "location": location,
            "state": state,
            "slots": slots.held,
            "used_bytes": used,
            "staged": staged,
        }));
        table.row([
            id.to_string(),
            disk.node.to_string(),
            location,
            state.to_owned(),
            slots.held.to_string(),
            size(used),
            staged.unwrap_or_default().to_owned(),
        ]);
    }
    let mode = if layout.applied.holds_new_disks { "manual" } else { "automatic" };
    let text =
        format!("layout version {}, {mode}\n{}", layout.version, table.without_empty(&["staged"]).render());
    Outcome::ok(text, json!({ "version": layout.version, "mode": mode, "disks": values }))
}

fn preview(status: &ClusterStatus, plan: &LayoutPlan) -> Outcome {
    let mut table = Table::new(&["disk", ">slots", ">loses", ">gains"]);
    let (mut moved, mut minimum, mut bytes) = (0, 0, 0);
    for (id, DiskPlan { held, handing_over, lost, gained }) in
        plan.disks.iter().filter(|(_, disk)| disk.lost + disk.gained > 0)
    {
        moved += lost;
        minimum += lost.saturating_sub(*gained);
        bytes += disk_report(status, *id).map_or(0, |report| report.used_bytes)
            / (held + handing_over).max(1)
            * lost;
        table.row([id.to_string(), held.to_string(), lost.to_string(), gained.to_string()]);
    }
    let version = plan.layout.version;
    let mut lines = vec![match moved {
        0 => "no data would move".to_owned(),
        _ => format!(
            "{}about {} in {} would move; the minimum is {minimum}",
            table.render(),
            size(bytes),
            counted(moved, "slot")
        ),
    }];
    lines.extend(plan.problems.iter().map(|problem| format!("unsafe: {problem}")));
    lines.push(format!("to apply it: cloudsync admin layout apply {version}"));
    let json = json!({ "version": version, "slots": moved, "slots_min": minimum, "bytes": bytes, "problems": plan.problems });
    Outcome::ok(lines.join("\n"), json)
}
