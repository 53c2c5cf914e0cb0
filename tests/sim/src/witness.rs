//! I-LOG: no replica ever applies a different entry at a position where another has applied one.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use oracle::{CheckResult, Invariant};
use raft::{Fingerprint, Witness};
use types::{NodeId, PartitionId, ReplicaId};

/// Maximum number of violations kept. One fork makes every later entry differ.
const VIOLATION_COUNT_MAX: usize = 5;

/// Every entry that any node of a world has applied.
#[derive(Debug)]
pub struct AppliedEntries(Mutex<Seen>);

#[derive(Debug)]
struct Seen {
    entries: BTreeMap<(PartitionId, u64), (Fingerprint, ReplicaId)>,
    /// The highest position that each node has applied.
    reached: BTreeMap<(PartitionId, NodeId), u64>,
    /// The position that each node applied last.
    latest: BTreeMap<(PartitionId, NodeId), u64>,
    verdict: CheckResult,
}

impl Default for AppliedEntries {
    fn default() -> Self {
        let verdict =
            CheckResult::new(Invariant::Log, "every replica applies the same entry at each position");
        let (entries, reached, latest) = Default::default();
        Self(Mutex::new(Seen { entries, reached, latest, verdict }))
    }
}

impl AppliedEntries {
    /// Forgets the entries that no survivor has applied, which a recovery or a restore may replace.
    pub fn keep_for(&self, is_survivor: impl Fn(NodeId) -> bool) {
        let Seen { entries, reached, .. } = &mut *self.lock();
        reached.retain(|(_, node), _| is_survivor(*node));
        entries.retain(|(partition, position), _| {
            reached.iter().any(|((group, _), end)| group == partition && end >= position)
        });
    }

    /// How many entries a node that is being refilled must still apply to get back to where it once was.
    #[cfg(test)]
    pub fn left_to_replay(&self, node: NodeId) -> u64 {
        let Seen { reached, latest, .. } = &*self.lock();
        reached.iter().filter(|(key, _)| key.1 == node).map(|(key, end)| end - latest[key]).sum()
    }

    /// The verdict so far.
    pub fn judge(&self) -> CheckResult {
        self.lock().verdict.clone()
    }

    fn lock(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().expect("lock poisoned")
    }
}

impl Witness for AppliedEntries {
    fn applying(&self, replica: ReplicaId, group: PartitionId, position: u64, fingerprint: Fingerprint) {
        let Seen { entries, reached, latest, verdict } = &mut *self.lock();
        latest.insert((group, replica.node()), position);
        let end = reached.entry((group, replica.node())).or_default();
        *end = position.max(*end);
        let (first, other) = *entries.entry((group, position)).or_insert((fingerprint, replica));
        verdict.judge(match first == fingerprint {
            true => Ok(()),
            false => Err(format!(
                "entry {position} of partition {group} is from term {} on node {}, and from term {} on node {}",
                first.0,
                other.node(),
                fingerprint.0,
                replica.node()
            )),
        });
        verdict.violations.truncate(VIOLATION_COUNT_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_entries_that_no_survivor_applied_may_be_replaced() {
        let applied = AppliedEntries::default();
        let apply = |node, position, term| {
            applied.applying(ReplicaId::new(NodeId(node), 1), PartitionId(1), position, (term, 7));
            applied.judge().violations.len()
        };
        assert_eq!([apply(1, 0, 1), apply(1, 1, 1), apply(1, 2, 1), apply(2, 0, 1), apply(2, 1, 1)], [0; 5]);
        applied.keep_for(|node| node == NodeId(2));
        assert_eq!([apply(3, 2, 2), apply(3, 1, 2), apply(2, 2, 3)], [0, 1, 2]);
    }
}
