//! Goal: a replica that rejoins empty neither leads nor elects under an old membership (I-LOG). Method: logs too
//! large for one message, and links that are cut while a part has arrived.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::harness::{A, Cluster, Recorder, eventually, replica};
use env::time::sleep;
use raft::Group;
use types::ReplicaId;

/// Commands of 50 kB each: several messages.
const COMMAND_COUNT: usize = 100;
/// Many election timeouts.
const LONG: Duration = Duration::from_secs(10);

fn replicas<const N: usize>(nodes: [u64; N]) -> BTreeSet<ReplicaId> {
    nodes.map(replica).into()
}

/// A group that `founders` have filled, on nodes 1 to `count`.
async fn founded_by(founders: BTreeSet<ReplicaId>, count: u64) -> Cluster {
    let cluster = Cluster::start(1, count).await;
    cluster.group(replica(1), A).initialize(founders).await.unwrap();
    for count in 0..COMMAND_COUNT {
        cluster.propose(A, &format!("{count:0>50000}")).await;
    }
    cluster
}

/// Deletes the replica of a node that is no longer one of `voters`, and opens an empty one.
async fn empty(cluster: &Cluster, node: u64, voters: &BTreeSet<ReplicaId>) -> Arc<Group> {
    let host = cluster.nodes[&replica(node)].host.as_ref().unwrap();
    eventually("a deletion", async || host.close_group(A, voters).await.ok()).await;
    host.open_group(A, Arc::new(Recorder::default())).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_former_sole_voter_does_not_lead_with_a_part_of_the_log() {
    let mut cluster = founded_by(replicas([1]), 3).await;
    cluster.leader(A).await.set_voters(replicas([2, 3])).await.unwrap();
    let founder = empty(&cluster, 1, &replicas([2, 3])).await;
    let leader = cluster.leader(A).await;
    cluster.net.lose_large(Some(u64::MAX / 2));
    let adding = env::task::spawn(async move { leader.add_learner(replica(1)).await });
    eventually("the first entries", async || (founder.voters() == replicas([1])).then_some(())).await;
    cluster.isolate(replica(1), true);
    let term = founder.status().term;
    sleep(LONG).await;
    assert_eq!((founder.is_leader(), founder.status().term), (false, term));

    cluster.crash(replica(1)).await;
    cluster.open(replica(1)).await;
    sleep(LONG).await;
    let status = cluster.group(replica(1), A).status();
    assert_eq!((status.voters, status.term), (replicas([1]), term), "nor after a restart");

    cluster.isolate(replica(1), false);
    adding.abort();
    assert_eq!(cluster.caught_up(replica(1), A).await.len(), COMMAND_COUNT);
    cluster.leader(A).await.set_voters(replicas([1])).await.unwrap();
    assert_eq!(cluster.propose(A, "it leads again").await.index, COMMAND_COUNT as u64 + 1);
}

#[tokio::test(start_paused = true)]
async fn emptied_replicas_do_not_elect_a_voter_that_missed_its_removal() {
    let cluster = founded_by(replicas([1, 2, 3]), 5).await;
    cluster.caught_up(replica(3), A).await;
    cluster.isolate(replica(3), true);
    cluster.leader_except(A, replica(3)).await.set_voters(replicas([4, 5])).await.unwrap();
    cluster.propose(A, "without the founders").await;
    for node in [1, 2] {
        empty(&cluster, node, &replicas([4, 5])).await;
    }
    cluster.isolate(replica(3), false);
    sleep(LONG).await;
    let stale = cluster.group(replica(3), A);
    assert_eq!((stale.voters(), stale.is_leader()), (replicas([1, 2, 3]), false));
}

/// Two histories that an earlier release has made.
#[tokio::test(start_paused = true)]
async fn a_leader_with_another_history_is_refused_and_reported() {
    let mut cluster = Cluster::start(1, 2).await;
    for node in [1, 2] {
        cluster.group(replica(node), A).initialize(replicas([node])).await.unwrap();
    }
    let write = async |cluster: &Cluster, node, command: &'static str| {
        eventually("a write", async || cluster.group(replica(node), A).propose(command.into()).await.ok())
            .await
    };
    write(&cluster, 2, "only on node 2").await;
    cluster.crash(replica(1)).await;
    cluster.open(replica(1)).await;
    write(&cluster, 1, "only on node 1").await;
    let leader = cluster.group(replica(1), A);
    let adding = env::task::spawn(async move { leader.add_learner(replica(2)).await });
    let host = cluster.nodes[&replica(2)].host.as_ref().unwrap();
    let problem = eventually("a report", async || host.status(A)?.problem).await;
    assert!(problem.message().contains("one history on node 2 and another on its leader"), "{problem}");
    assert_eq!(crate::harness::commands(&cluster.group(replica(2), A)), ["only on node 2"]);
    adding.abort();
}
