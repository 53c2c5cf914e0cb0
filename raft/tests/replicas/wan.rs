//! Leases stay within the followers' promises while hosts change to WAN timing.
#![allow(clippy::unwrap_used)] // This whole file is test code, so its helpers may panic too.

use std::time::Duration;

use bytes::Bytes;
use env::time::sleep;
use futures::future::try_join_all;
use raft::VoterSpan;
use types::{NodeId, ReplicaId};

use crate::harness::{A, Cluster, replica};

fn set_round_trip(cluster: &Cluster, node: ReplicaId, ms: u64) {
    let span =
        VoterSpan { round_trip: Some(Duration::from_millis(ms)), voters: [1, 2, 3].map(NodeId).into() };
    cluster.nodes[&node].spans.set([(A, span)].into());
}

/// Three nodes, of which the first `count` have switched to WAN timing.
async fn with_wan_timing(count: u64) -> Cluster {
    let cluster = Cluster::with_leaders(1, 3).await;
    cluster.propose(A, "before").await;
    (1..=count).for_each(|node| set_round_trip(&cluster, replica(node), 5));
    sleep(Duration::from_secs(3)).await;
    cluster
}

#[tokio::test(start_paused = true)]
async fn a_lease_ends_before_the_next_election_at_any_latency() {
    let cluster = with_wan_timing(3).await;
    let old = cluster.leader(A).await;
    let id = old.leader().unwrap();
    set_round_trip(&cluster, id, 5_000);
    cluster.isolate(id, true);
    sleep(Duration::from_millis(600)).await;
    assert!(old.still_leader(), "the lease has grown");
    cluster.leader_except(A, id).await;
    assert!(!old.still_leader());
}

#[tokio::test(start_paused = true)]
async fn a_wan_leader_counts_only_wan_followers() {
    let cluster = with_wan_timing(2).await;
    let leader = cluster.leader_except(A, replica(3)).await;
    let other = if leader.leader() == Some(replica(1)) { replica(2) } else { replica(1) };
    cluster.isolate(other, true);
    sleep(Duration::from_secs(1)).await;
    assert!(!leader.still_leader());
    set_round_trip(&cluster, replica(3), 5);
    sleep(Duration::from_secs(1)).await;
    cluster.propose(A, "after").await;
    assert_eq!(cluster.caught_up(replica(3), A).await, ["before", "after"]);
}

#[tokio::test(start_paused = true)]
async fn pipelined_appends_may_overtake_each_other() {
    let cluster = with_wan_timing(3).await;
    let leader = cluster.leader(A).await;
    let propose = async |ms| {
        sleep(Duration::from_millis(ms)).await;
        leader.propose(Bytes::from(format!("{ms}"))).await
    };
    try_join_all((0..300).map(propose)).await.unwrap();
    for node in 1..=3 {
        assert_eq!(cluster.caught_up(replica(node), A).await.len(), 301);
    }
}
