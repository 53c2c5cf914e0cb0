//! I-DET: voters that have applied the same commands have the same rows, in every partition.

use std::collections::BTreeMap;

use client::Cluster;
use env::time;
use oracle::{CheckResult, Invariant};
use proto::cluster::PartitionDigest;
use proto::map::Partition;
use types::limits::{SIM_DEGRADED_TIMEOUT, SIM_HEAL_PERIOD};
use types::{NodeId, PartitionId};

/// Compares voters' digests until each partition has been seen at one position everywhere, or time runs out.
/// Other checkers report lagging voters.
pub async fn judge(harness: &Cluster) -> CheckResult {
    let mut verdict = CheckResult::new(Invariant::Det, "voters have the same rows in every partition");
    let deadline = time::now() + SIM_DEGRADED_TIMEOUT;
    harness.refresh_map(harness.map().epoch).await; // The voters may have changed.
    let map = harness.map();
    for Partition { id, voters, .. } in &map.partitions {
        loop {
            let found = fetch_digests(harness, voters, *id).await;
            compare(&mut verdict, *id, &found);
            let first = found.first().map(|(_, digest)| digest.applied);
            let is_in_step = found.iter().all(|(_, digest)| Some(digest.applied) == first);
            if (found.len() == voters.len() && is_in_step) || time::now() >= deadline {
                break;
            }
            time::sleep(SIM_HEAL_PERIOD).await;
        }
    }
    verdict
}

async fn fetch_digests(
    harness: &Cluster,
    voters: &[NodeId],
    partition: PartitionId,
) -> Vec<(NodeId, PartitionDigest)> {
    let mut found = Vec::new();
    for node in voters {
        if let Ok(digest) = harness.fetch_digest(*node, partition).await {
            found.push((*node, digest));
        }
    }
    found
}

/// Equal positions must have equal digests.
fn compare(verdict: &mut CheckResult, partition: PartitionId, found: &[(NodeId, PartitionDigest)]) {
    let mut first: BTreeMap<u64, (NodeId, [u8; 32])> = BTreeMap::new();
    for (node, PartitionDigest { applied, digest }) in found {
        let Some((other, seen)) = first.get(applied) else {
            first.insert(*applied, (*node, *digest));
            continue;
        };
        verdict.judge(match seen == digest {
            true => Ok(()),
            false => Err(format!(
                "partition {partition} after command {applied}: nodes {other} and {node} have different rows"
            )),
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes the positions and digests of nodes 1, 2 …, and checks the number of comparisons and of failures.
    #[track_caller]
    fn check(found: &[(u64, u8)], want: (u64, usize)) {
        let digest = |(applied, digest): (u64, u8)| PartitionDigest { applied, digest: [digest; 32] };
        let found: Vec<_> = (1..).map(NodeId).zip(found.iter().copied().map(digest)).collect();
        let mut verdict = CheckResult::new(Invariant::Det, "");
        compare(&mut verdict, PartitionId(1), &found);
        assert_eq!((verdict.exercised, verdict.violations.len()), want, "{found:?}");
    }

    #[test]
    fn only_replicas_at_the_same_position_must_be_equal() {
        check(&[], (0, 0));
        check(&[(5, 1)], (0, 0));
        check(&[(5, 1), (5, 1), (5, 1)], (2, 0));
        check(&[(5, 1), (6, 2), (7, 3)], (0, 0));
        check(&[(5, 1), (6, 2), (5, 3)], (1, 1));
        check(&[(5, 1), (5, 2), (5, 1)], (2, 1));
    }
}
