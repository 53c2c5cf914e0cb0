//! Carries out a recovery: surveys the running stores, fences the lost ones, and lets the longest log of each
//! group take over. Every step can be repeated, and several nodes may coordinate at once.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use env::time::{now, sleep};
use futures::future::{join_all, try_join_all};
use kv::Durability;
use serde::de::DeserializeOwned;
use tracing::{error, info, warn};
use types::{Error, NodeId, PartitionId, ReplicaId, Result};

use super::plan::{Reports, Step, plan};
use super::{LOST_KEY, append_membership, replaced};
use crate::limits::{RECOVERY_GRACE, RECOVERY_PERIOD, RECOVERY_TIMEOUT};
use crate::message::{Body, Recovery, TakeOver};
use crate::shared::Shared;
use crate::{blocking, codec};

/// The stores of a cluster, and the nodes that should vote in each group.
#[derive(Clone, Debug, Default)]
pub struct Assignment {
    /// Every node's store.
    pub stores: BTreeSet<ReplicaId>,
    /// Each group's intended voters.
    pub voters: BTreeMap<PartitionId, Vec<NodeId>>,
}

/// Runs until the recovery that the operator requested is complete. Returns at once if there is none.
pub async fn coordinate(host: &Shared, assignment: impl Fn() -> Assignment) -> Result<()> {
    let Some(row) = blocking::run(|| host.kv.get(LOST_KEY))? else { return Ok(()) };
    let lost: BTreeSet<NodeId> = codec::decode_stored(&row)?;
    let (began, mut reported) = (now(), None);
    loop {
        sleep(RECOVERY_PERIOD).await;
        host.link.check()?;
        if began.elapsed() < RECOVERY_GRACE {
            continue;
        }
        match round(host, &assignment(), &lost).await {
            Ok(()) => break,
            Err(e) if reported.as_ref() == Some(&e) => {}
            Err(e) => warn!("the recovery is not complete: {}", reported.insert(e).message()),
        }
    }
    let mut batch = kv::Batch::new();
    batch.delete(LOST_KEY);
    blocking::run(|| host.kv.write(batch, Durability::Synced))?;
    info!("the recovery is complete");
    Ok(())
}

/// Recovers the groups that it can. Fails if any is left.
async fn round(host: &Shared, assignment: &Assignment, lost: &BTreeSet<NodeId>) -> Result<()> {
    let stores = newest_stores(host, assignment);
    let survey = async |store: &ReplicaId| Some((*store, ask(host, *store, Recovery::Survey).await.ok()?));
    let reports: Reports = join_all(stores.iter().map(survey)).await.into_iter().flatten().collect();
    if !reports.contains_key(&host.config.replica) {
        return Err(Error::unavailable("this node's store is not running"));
    }
    let (mut takeovers, mut awaited, mut gone) = (Vec::new(), None, Vec::new());
    for (group, assigned) in &assignment.voters {
        match plan(*group, assigned, &reports, lost) {
            Step::Intact => {}
            Step::Await(node) => awaited = Some((*group, node)),
            Step::Gone => gone.push(group.to_string()),
            Step::TakeOver(winner, takeover) => takeovers.push((winner, takeover)),
        }
    }
    if !takeovers.is_empty() {
        let is_fenced = |store: &ReplicaId| lost.contains(&store.node()) && !reports.contains_key(store);
        let fenced = Vec::from_iter(stores.into_iter().filter(is_fenced));
        try_join_all(reports.keys().map(|store| ask::<()>(host, *store, Recovery::Fence(fenced.clone()))))
            .await?;
    }
    for (winner, takeover) in takeovers {
        ask::<()>(host, winner, Recovery::TakeOver(takeover)).await?;
    }
    if let Some((group, node)) = awaited {
        return Err(Error::unavailable(format!(
            "node {node} may have the longest log of partition {group}: start it, or repeat `cloudsync admin meta \
             recover` with that node in --lost"
        )));
    }
    if !gone.is_empty() {
        error!(
            "no surviving node has partitions {}: evacuate the lost regions if these are their indexes, and \
             otherwise restore a backup",
            gone.join(", ")
        );
    }
    Ok(())
}

/// Each node's store. The assignment may be older than the roster.
fn newest_stores(host: &Shared, assignment: &Assignment) -> BTreeSet<ReplicaId> {
    let own = host.config.replica;
    let heard = |store: &ReplicaId| host.link.roster.newest(store.node()).map(|stamp| stamp.replica);
    let others = assignment.stores.iter().filter(|store| store.node() != own.node());
    others.map(|store| heard(store).unwrap_or(*store).max(*store)).chain([own]).collect()
}

async fn ask<T: DeserializeOwned>(host: &Shared, store: ReplicaId, request: Recovery) -> Result<T> {
    match store == host.config.replica {
        true => codec::decode(&answer(host, request).await?),
        false => host.link.ask(&*host.network, store, Body::Recovery(request), RECOVERY_TIMEOUT).await,
    }
}

/// Handles a coordinator's request.
pub async fn answer(host: &Shared, request: Recovery) -> Result<Bytes> {
    match request {
        Recovery::Survey => {
            let mut copies = BTreeMap::new();
            for id in host.log.groups() {
                // A copy that is still opening must not pass for a missing one.
                let group = host.group(id).ok_or_else(|| Error::unavailable("this node is starting"))?;
                copies.extend(group.report().await?.map(|report| (id, report)));
            }
            Ok(codec::encode(&copies))
        }
        Recovery::Fence(stores) => {
            stores.into_iter().try_for_each(|store| host.link.roster.meet_forcibly(&replaced(store)))?;
            Ok(codec::encode(&()))
        }
        Recovery::TakeOver(takeover) => take_over(host, takeover).await.map(|()| codec::encode(&())),
    }
}

async fn take_over(host: &Shared, TakeOver { group, replaced, voters, term }: TakeOver) -> Result<()> {
    let rewrite = async |current: Vec<BTreeSet<ReplicaId>>| {
        if current != replaced {
            return Err(Error::conflict(format!("the voters of partition {group} have changed meanwhile")));
        }
        let appended = blocking::run(|| {
            append_membership(&host.log, &host.kv, group, host.config.replica, &voters, term)
        });
        appended?.await.map_err(|_| Error::unavailable("the raft log is closed"))?
    };
    host.rewrite_group(group, rewrite).await?;
    let nodes = Vec::from_iter(voters.iter().map(|voter| voter.node().0));
    warn!(partition = %group, voters = ?nodes, "this node has the longest surviving log, which the partition continues");
    Ok(())
}
