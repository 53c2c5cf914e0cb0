//! Legal holds (I-HOLD).
//!
//! Owns: telling every tree partition who is held. A person's hold lies on their home; its partition reports it to the
//! root, and all others copy the root's list. Both steps are repeated, so the lists mend themselves.
//! Knows nothing of: what a hold forbids.

use std::collections::BTreeMap;
use std::sync::Arc;

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use env::mutant::Mutant;
use futures::future::join_all;
use net::{Caller, Request};
use proto::accounts::login_slot;
use proto::command::{NamespaceCommand, RootCommand};
use proto::holds::{
    ChangeHold, Destruction, FindObstacles, HeldPeople, ListHolds, NamedHold, ObstacleList, RelayHolds,
};
use proto::map::{PartitionKind, ROOT};
use proto::people::PeopleChange;
use proto::protection::FollowProtection;
use raft::{Group, State};
use tracing::debug;
use tree::{namespace, root};
use types::{Error, ErrorKind, NamespaceId, PartitionId, Result};

use super::audit::actor;
use super::core::Metaserver;
use crate::limits::{HOLD_RELAY_TRY_COUNT_MAX, NODE_WATCH_PERIOD, PROTECTION_CHECK_PERIOD, SURVEY_TIMEOUT};

pub(super) async fn change_hold(server: &Metaserver, caller: &Caller, request: ChangeHold) -> Result<()> {
    authorize(caller.who(), Action::AdministerCluster)?;
    let (id, group) = (request.namespace, server.group(server.partition_of(request.namespace))?);
    if Mutant::HoldIsOneFlag.is_planted() && request.reason.is_none() {
        let all = server.read_newest(&group, |state| namespace::list_holds(state)).await?;
        for other in all.into_iter().filter(|other| other.placed_on.slot() == id.slot()) {
            let lift = ChangeHold { namespace: other.placed_on, name: Some(other.name), ..request.clone() };
            change(server, caller, lift.namespace, PeopleChange::ChangeHold(lift)).await?;
        }
    }
    change(server, caller, id, PeopleChange::ChangeHold(request)).await
}

async fn change(server: &Metaserver, caller: &Caller, id: NamespaceId, change: PeopleChange) -> Result<()> {
    server.administer(caller, id).await?;
    let group = server.group(server.partition_of(id))?;
    server.change_people(group.id(), actor(caller), change).await?;
    if server.read(&group, move |state| namespace::is_home(state, id)).await? {
        let context = "the hold has changed, but not yet for all that the person owns: repeat the command";
        report(server, &group, true).await.map_err(|e| e.context(context))?;
        // The report left the home out if that has moved away meanwhile.
        server.read(&group, move |state| namespace::is_home(state, id)).await?;
    }
    Ok(())
}

pub(super) async fn list_holds(
    server: &Metaserver,
    caller: &Caller,
    request: ListHolds,
) -> Result<Vec<NamedHold>> {
    authorize(caller.who(), Action::AdministerCluster)?;
    server.read_newest(&server.tree_group(request.0)?, |state| namespace::list_holds(state)).await
}

/// Checks each partition's lists when this node begins to lead it, and then from time to time.
pub(super) async fn keep_held_people(server: Arc<Metaserver>) {
    let mut checked = BTreeMap::<PartitionId, env::time::Instant>::new();
    while !server.is_retired() {
        let led = server.led_trees();
        checked.retain(|id, at| {
            at.elapsed() < PROTECTION_CHECK_PERIOD && led.iter().any(|group| group.id() == *id)
        });
        for group in led {
            if server.is_retired() || checked.contains_key(&group.id()) {
                continue;
            }
            let reported = report(&server, &group, false).await;
            if let Err(e) = reported.and(follow(&server, &group).await) {
                debug!(partition = %group.id(), "the held people will be checked again: {e}");
                continue;
            }
            checked.insert(group.id(), env::time::now());
        }
        env::time::sleep(NODE_WATCH_PERIOD).await;
    }
}

/// Corrects the root's list by a partition's accounts. After a change it `insists` on a new version even of an equal
/// list, which defeats a report that was read before the change, and returns once all partitions have it.
async fn report(server: &Metaserver, group: &Arc<Group>, insists: bool) -> Result<()> {
    for _ in 0..HOLD_RELAY_TRY_COUNT_MAX {
        let old = server.ask_partition(ROOT, &RelayHolds::default()).await?;
        let (map, partition, listed) = (server.map(), group.id(), old.logins.clone());
        let read = move |state: &State| {
            namespace::correct_held_people(state, listed, |login| {
                map.tree_partition(login_slot(login)) == partition
            })
        };
        let next = HeldPeople { version: old.version + 1, logins: server.read_newest(group, read).await? };
        if next.logins == old.logins && !insists {
            return Ok(());
        }
        let request = Request::of(&RelayHolds(Some(next)), Bytes::new());
        match server.links.ask(ROOT, request, SURVEY_TIMEOUT).await {
            Err(e) if e.kind() == ErrorKind::Conflict => {}
            done => return done.map(drop),
        }
    }
    Err(Error::unavailable("not all partitions have been told: see `cloudsync admin cluster status`"))
}

pub(super) async fn relay_holds(
    server: &Metaserver,
    caller: &Caller,
    request: RelayHolds,
) -> Result<HeldPeople> {
    server.require_meta_node(acting_node(&caller.identity)?)?;
    if let Some(next) = request.0 {
        let () = server.propose(ROOT, RootCommand::HoldPeople(next)).await?;
        let tell = |id| async move { server.ask_partition(id, &FollowProtection(id)).await };
        let told = Vec::from_iter(server.current_map()?.of_kind(PartitionKind::Tree).map(tell));
        join_all(told).await.into_iter().collect::<Result<()>>()?;
    }
    let people = server.read_newest(&server.root()?, |state| root::relayed_people(state)).await?;
    Ok(people)
}

/// Copies the root's list into a partition.
pub(super) async fn follow(server: &Metaserver, group: &Group) -> Result<()> {
    let people = server.ask_partition(ROOT, &RelayHolds::default()).await?;
    if people.version <= group.read(|state| namespace::held_people(state))?.version {
        return Ok(());
    }
    server.propose(group.id(), NamespaceCommand::HoldPeople(people)).await
}

pub(super) async fn find_obstacles(
    server: &Metaserver,
    caller: &Caller,
    FindObstacles(partition, what): FindObstacles,
) -> Result<ObstacleList> {
    match acting_node(&caller.identity) {
        Ok(node) => server.require_meta_node(node)?,
        Err(_) => authorize(caller.who(), Action::AdministerCluster)?,
    }
    let (group, now) = (server.tree_group(partition)?, server.env.clock.wall());
    let found = server.read_newest(&group, move |state| namespace::find_obstacles(state, &what, now)).await?;
    Ok(ObstacleList(found))
}

/// Asks the gate of every tree partition. For the root's leader, which knows whether a slot has moved meanwhile.
pub(super) async fn survey(
    server: &Metaserver,
    what: &Destruction,
) -> Result<BTreeMap<PartitionId, ObstacleList>> {
    let (group, switched) =
        (server.root()?, |state: &State| root::slot_ledger(state).map(|ledger| ledger.switched));
    let (before, mut found) = (server.read_newest(&group, switched).await?, BTreeMap::new());
    let partitions = Vec::from_iter(server.current_map()?.of_kind(PartitionKind::Tree));
    for partition in partitions {
        let request = Request::of(&FindObstacles(partition, what.clone()), Bytes::new());
        let reply = server.links.ask(partition, request, SURVEY_TIMEOUT).await;
        let reply = reply.map_err(|e| e.context("legal holds and Object Lock cannot be checked"))?;
        found.insert(partition, reply.answer::<FindObstacles>()?);
    }
    if server.read_newest(&group, switched).await? != before {
        return Err(Error::unavailable("a slot moved while legal holds were checked: try again"));
    }
    Ok(found)
}
