//! Goal: the survivors of a lost quorum continue one history, the longest, and the lost stores stay out. Method:
//! five voters, of which node 2 has less than node 1 when the other three are lost.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;
use std::time::Duration;

use crate::harness::{A, Cluster, GROUPS, config, replica};
use env::time::timeout;
use futures::future::join_all;
use kv::Kv;
use raft::StoreFailure;
use raft::recover::{Assignment, declare_lost, survey};
use types::{NodeId, Result};

/// All five nodes are down. Node 1 has 20 commands, and node 2 has 10.
async fn after_the_loss() -> Cluster {
    let mut cluster = Cluster::with_leaders(45, 5).await;
    for count in 0..20 {
        if count == 10 {
            cluster.caught_up(replica(2), A).await;
            cluster.isolate(replica(2), true);
        }
        cluster.propose(A, &count.to_string()).await;
    }
    cluster.caught_up(replica(1), A).await;
    for id in 1..=5 {
        cluster.crash(replica(id)).await;
    }
    cluster.isolate(replica(2), false);
    cluster
}

async fn declare_and_start(cluster: &mut Cluster, node: u64, lost: &[u64]) {
    declare_lost(&cluster.nodes[&replica(node)].kv, &lost.iter().copied().map(NodeId).collect()).unwrap();
    cluster.open(replica(node)).await;
}

async fn recover(cluster: &Cluster, node: u64) -> Result<()> {
    let voters = GROUPS.map(|group| (group, (1..=5).map(NodeId).collect())).into();
    let assignment = Assignment { stores: (1..=5).map(replica).collect(), voters };
    cluster.nodes[&replica(node)].host.as_ref().unwrap().recover(|| assignment.clone()).await
}

async fn assert_one_history(cluster: &Cluster) {
    assert_eq!(cluster.propose(A, "after").await.index, 21);
    assert_eq!(cluster.leader(A).await.voters(), [1, 2].map(replica).into());
    assert_eq!(cluster.caught_up(replica(1), A).await, cluster.caught_up(replica(2), A).await);
}

async fn assert_refused(cluster: &Cluster, node: u64) {
    let mut failure = cluster.nodes[&replica(node)].host.as_ref().unwrap().failure();
    let notified = timeout(Duration::from_secs(60), failure.wait_for(Option::is_some)).await;
    assert!(matches!(notified.expect("it is notified").unwrap().clone(), Some(StoreFailure::Refused(_))));
}

#[tokio::test(start_paused = true)]
async fn the_longest_log_wins_wherever_the_recovery_is_requested() {
    let mut cluster = after_the_loss().await;
    declare_and_start(&mut cluster, 2, &[3, 4, 5]).await;
    assert!(timeout(Duration::from_secs(60), recover(&cluster, 2)).await.is_err(), "it waits for node 1");
    cluster.open(replica(1)).await;
    let recovered = async {
        recover(&cluster, 2).await.unwrap();
        assert_one_history(&cluster).await;
    };
    timeout(Duration::from_secs(60), recovered).await.expect("the survivors agree");
    cluster.open(replica(3)).await;
    assert_refused(&cluster, 3).await;
    assert_eq!(cluster.propose(A, "still without it").await.index, 22);
}

#[tokio::test(start_paused = true)]
async fn survivors_that_declare_each_other_lost_still_agree() {
    let mut cluster = after_the_loss().await;
    declare_and_start(&mut cluster, 1, &[2, 3, 4, 5]).await;
    declare_and_start(&mut cluster, 2, &[1, 3, 4, 5]).await;
    join_all([1, 2].map(|node| recover(&cluster, node))).await.into_iter().for_each(Result::unwrap);
    assert_one_history(&cluster).await;
}

#[tokio::test(start_paused = true)]
async fn one_replica_takes_over_and_a_late_rival_yields() {
    let mut cluster = after_the_loss().await;
    let node = &cluster.nodes[&replica(1)];
    let (config, kv) =
        (config(replica(1), node.last, "/log".into()), Arc::new(node.kv.clone()) as Arc<dyn Kv>);
    let found = survey(&node.env, &config, &kv, &GROUPS).unwrap();
    assert_eq!((found.len(), &found[0].voters[..]), (3, &[1, 2, 3, 4, 5].map(replica)[..]));
    assert!(found[0].applied <= 20 && (1..=found[0].last).contains(&found[0].committed), "{found:?}");
    declare_and_start(&mut cluster, 1, &[2, 3, 4, 5]).await;
    recover(&cluster, 1).await.unwrap();
    assert_eq!(cluster.propose(A, "alone").await.index, 21);

    declare_and_start(&mut cluster, 2, &[1, 3, 4, 5]).await;
    recover(&cluster, 2).await.unwrap_err();
    assert_refused(&cluster, 2).await;
    assert_eq!(cluster.propose(A, "still alone").await.index, 22);
}
