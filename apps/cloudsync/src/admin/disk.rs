//! `admin disk`: adding, scrubbing and removing disks.

use std::path::Path;

use commands::args::ScrubAction;
use commands::exit::{self, Exit, Failure};
use commands::output::{Outcome, Table, size, time};
use device::Session;
use proto::disks::{ControlScrub, DiskAdopted, RemoveDisk, ScrubMode, ScrubStatus};
use proto::map::Role;
use serde_json::json;
use types::{DiskId, Error, ErrorKind, NodeId};

/// Assigns a disk directory to a node.
pub async fn adopt(session: &Session, path: &Path, node: Option<NodeId>) -> exit::Result<Outcome> {
    let node = match node {
        Some(node) => node,
        None => only_node(session)?,
    };
    let text = path.to_str().filter(|_| path.is_absolute()).ok_or_else(|| {
        Failure::usage(Error::invalid("the directory must be an absolute path on the node's machine"))
    })?;
    let DiskAdopted { uuid, disk, is_open, from } = session.cluster.adopt_disk(node, text.to_owned()).await?;
    let name = disk.map_or("the disk".to_owned(), |disk| format!("disk {disk}"));
    let from_text = from.map(|from| format!(", previously on node {from},")).unwrap_or_default();
    let text = match is_open {
        true => format!("{name}{from_text} is in service on node {node}"),
        false => format!("{name}{from_text} is being opened by node {node}: see `cloudsync admin disk list`"),
    };
    let json = json!({
        "node": node.0,
        "disk": disk.map(|disk| disk.0),
        "uuid": uuid.map(|uuid| uuid.to_string()),
        "open": is_open,
        "from": from.map(|from| from.0),
    });
    Ok(Outcome::ok(text, json))
}

fn only_node(session: &Session) -> exit::Result<NodeId> {
    let map = session.cluster.map();
    let mut nodes = map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Block)).map(|(id, _)| *id);
    match (nodes.next(), nodes.next()) {
        (Some(node), None) => Ok(node),
        _ => Err(Failure::usage(Error::invalid("the cluster has several nodes: choose one with --node"))),
    }
}

/// Removes a disk, or previews the removal. The server repeats the safety checks.
pub async fn remove_lost(session: &Session, disk: DiskId, force: bool, yes: bool) -> exit::Result<Outcome> {
    let question = RemoveDisk { disk, force, dry_run: !yes };
    let removed = session.cluster.ask_root(&question).await.map_err(|error| match error.kind() {
        ErrorKind::Conflict => Failure { exit: Exit::Unsafe, error },
        _ => error.into(),
    })?;
    let mut text = format!("disk {disk} of node {}", removed.node);
    if removed.group_count > 0 {
        text.push_str(&format!(", on which {} placement groups still depend", removed.group_count));
    }
    let json = json!({
        "disk": disk.0,
        "node": removed.node.0,
        "removed": yes,
        "groups": removed.group_count,
    });
    match yes {
        true => Ok(Outcome::ok(format!("removed {text}"), json)),
        false => Err(Failure::refused(format!("this would remove {text}: add --yes to do it"))),
    }
}

/// Sends a scrub command to the nodes and shows their progress.
pub async fn scrub(session: &Session, order: ScrubAction, disk: Option<DiskId>) -> exit::Result<Outcome> {
    let mode = match order {
        ScrubAction::Status => None,
        ScrubAction::Start => Some(ScrubMode::Now),
        ScrubAction::Pause => Some(ScrubMode::Paused),
        ScrubAction::Resume => Some(ScrubMode::Scheduled),
    };
    let map = session.cluster.map();
    let is_selected = |node: &NodeId| {
        let info = &map.nodes[node];
        let has_it = disk.is_none_or(|disk| map.disks.get(&disk).is_some_and(|disk| disk.node == *node));
        info.roles.contains(&Role::Block) && info.up && has_it
    };
    if let Some(disk) = disk.filter(|disk| !map.disks.contains_key(disk)) {
        return Err(Error::not_found(format!("there is no disk {disk} in the cluster")).into());
    }
    let mut table = Table::new(&["disk", "node", "verified", ">this pass", ">found", ">passes", "last pass"]);
    let mut values = Vec::new();
    for node in map.nodes.keys().copied().filter(is_selected) {
        for (id, status) in session.cluster.control_scrub(node, ControlScrub { disk, mode }).await?.disks {
            let ScrubStatus { mode, checked, found, passes, last_pass } = status;
            let mode = match mode {
                ScrubMode::Scheduled => "by and by",
                ScrubMode::Now => "now",
                ScrubMode::Paused => "not now",
            };
            let last = last_pass.map_or("-".to_owned(), time);
            table.row([
                id.to_string(),
                node.to_string(),
                mode.to_owned(),
                size(checked),
                found.to_string(),
                passes.to_string(),
                last,
            ]);
            values.push(json!({
                "disk": id.0,
                "node": node.0,
                "mode": mode,
                "checked": checked,
                "found": found,
                "passes": passes,
                "last_pass": last_pass.map(|time| time.0),
            }));
        }
    }
    let (text, json) = (table.render(), serde_json::Value::Array(values));
    Ok(Outcome { text, json, warnings: Vec::new(), exit: Exit::Ok, left: Vec::new() })
}
