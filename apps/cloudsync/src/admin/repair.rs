//! Offline repair commands, for failures that the cluster cannot recover from automatically.

use std::net::SocketAddr;
use std::path::Path;

use commands::exit::{self, Exit, Failure};
use commands::output::{Outcome, Table};
use env::Env;
use node::RealPlatform;
use node::repair::StoppedMeta;
use serde_json::json;
use types::{NodeId, PartitionId, Result};

use crate::serve::load;

/// Replaces the table of partitions on a drained node.
const HOLDS_NOTHING: &str =
    "This node holds no metadata. A partition can be recovered only if another survivor holds it.\n";

/// The data loss warning shown to the operator.
const DATA_LOSS_WARNING: &str = "\
    At this node's next start, each partition that has lost its majority continues with the longest log \
    among the surviving nodes (--lost lists the lost nodes; the default is all that do not respond then). \
    Start the other survivors first, and continue only if the rest are permanently lost. \
    Changes that only they held are lost, and uncommitted entries of that log take effect, \
    acknowledged or not. A lost voter that later returns is rebuilt from the survivors.";

/// Requests a recovery from quorum loss, or previews the node's state.
pub fn recover(env: &Env, config: &Path, lost: &[u64], yes: bool) -> exit::Result<Outcome> {
    let config = load(env, config)?;
    let stopped = StoppedMeta::open(env, &RealPlatform::new(env.clone()), &config)?;
    let found = stopped.survey()?;
    let mut table = Table::new(&["partition", "voters", ">commands", ">committed", ">last"]);
    let mut values = Vec::new();
    for replica in &found {
        let voters: Vec<u64> = replica.voters.iter().map(|voter| voter.node().0).collect();
        table.row([
            replica.partition.to_string(),
            voters.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "),
            replica.applied.to_string(),
            replica.committed.to_string(),
            replica.last.to_string(),
        ]);
        values.push(json!({
            "partition": replica.partition.0,
            "voters": voters,
            "commands": replica.applied,
            "committed": replica.committed,
            "last": replica.last,
        }));
    }
    let held = if found.is_empty() { HOLDS_NOTHING.to_owned() } else { table.render() };
    if !yes {
        return Ok(Outcome {
            text: held,
            json: json!({ "recovered": false, "partitions": values }),
            warnings: vec![format!("{DATA_LOSS_WARNING} Add --yes to do it.")],
            exit: Exit::Unsafe,
            left: Vec::new(),
        });
    }
    let lost = if lost.is_empty() { stopped.others() } else { lost.iter().copied().map(NodeId).collect() };
    let taken = stopped.declare_lost(&lost)?;
    let names = taken.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let text = format!(
        "{held}Partitions {names} have lost their majority. Start the other surviving nodes, then this one: it \
         compares their logs and continues the longest."
    );
    let taken: Vec<u32> = taken.iter().map(|partition| partition.0).collect();
    Ok(Outcome::ok(text, json!({ "recovered": true, "taken_over": taken, "partitions": values })))
}

/// Discards a stopped node's metadata.
pub fn forget(env: &Env, config: &Path, yes: bool) -> exit::Result<Outcome> {
    let config = load(env, config)?;
    if !yes {
        return Err(Failure::refused(
            "this would discard the node's metadata and rebuild it from its peers at the next start: they must have \
             a complete copy. Add --yes to do it.",
        ));
    }
    let node = node::repair::forget(env, &config)?;
    let text = format!("discarded the metadata of node {node}: start it to rebuild from its peers");
    Ok(Outcome::ok(text, json!({ "node": node.0 })))
}

/// Marks a command to be skipped on a stopped node.
pub fn skip(
    env: &Env,
    config: &Path,
    partition: u32,
    index: u64,
    reason: &str,
    yes: bool,
) -> exit::Result<Outcome> {
    let config = load(env, config)?;
    let stopped = StoppedMeta::open(env, &RealPlatform::new(env.clone()), &config)?;
    if !yes {
        return Err(Failure::refused(format!(
            "Command {index} of partition {partition} would be skipped on this node and return an error. Skip the \
             same command on every voter, or their states will diverge. Add --yes to do it."
        )));
    }
    stopped.skip(PartitionId(partition), index, reason)?;
    let json = json!({ "partition": partition, "skipped": index, "reason": reason });
    Ok(Outcome::ok("recorded: do the same on every other voter, then start them".to_owned(), json))
}

/// Updates the peer addresses of a stopped node.
pub fn readdress(env: &Env, config: &Path, addresses: &[(u64, SocketAddr)]) -> Result<Outcome> {
    let moved: Vec<(NodeId, SocketAddr)> = addresses.iter().map(|(id, to)| (NodeId(*id), *to)).collect();
    node::repair::readdress(env, &load(env, config)?, &moved)?;
    let json = json!({ "moved": addresses.iter().map(|(id, _)| *id).collect::<Vec<_>>() });
    Ok(Outcome::ok(
        "recorded: do the same on every node that must reach them, then start all nodes".to_owned(),
        json,
    ))
}
