//! An idle cluster is quiet, however many groups it has.
#![allow(clippy::unwrap_used)] // This whole file is test code, so its helpers may panic too.

use std::time::Duration;

use bytes::Bytes;

use crate::harness::{A, Cluster, GROUPS, eventually, replica};
use types::NodeId;

#[tokio::test(start_paused = true)]
async fn heartbeats_of_all_groups_travel_as_one() {
    let cluster = Cluster::with_leaders(1, 3).await;
    let first = replica(1);
    for group in GROUPS {
        eventually("node 1 leads", async || {
            let leader = cluster.leader(group).await;
            if leader.leader() == Some(first) {
                return Some(());
            }
            let _ = leader.transfer_leader(first).await;
            None
        })
        .await;
    }
    env::time::sleep(Duration::from_secs(2)).await;
    let before = cluster.net.sent();
    env::time::sleep(Duration::from_secs(10)).await;
    for (link, count) in cluster.net.sent() {
        let count = count - before[&link];
        let want = if link.0 == NodeId(1) { 95..=105 } else { 0..=0 };
        assert!(want.contains(&count), "{count} messages on {link:?} in 10 s with a heartbeat every 100 ms");
    }
    for group in GROUPS {
        assert_eq!(cluster.leader(group).await.leader(), Some(first));
    }
}

/// A command waits only for the network and disks, never for a timer. Each step takes up to 2.2 ms here.
#[tokio::test(start_paused = true)]
async fn a_commit_notice_delays_no_command() {
    let cluster = Cluster::with_leaders(6, 3).await;
    let leader = cluster.leader(A).await;
    leader.propose(Bytes::from_static(b"first")).await.unwrap();
    let started = env::time::now();
    for count in 0..100 {
        leader.propose(Bytes::from(format!("{count}"))).await.unwrap();
    }
    let time = started.elapsed() / 100;
    assert!(time < Duration::from_micros(3500), "{time:?} for each command");
}
