//! Divides namespaces among the nodes that hold a lease. Pure.

use types::{NamespaceId, NodeId};

use crate::limits::BUCKET_COUNT;

/// A namespace's bucket. A shared folder has its parent's slot, so a home's files are mostly in one bucket.
pub fn bucket_of(namespace: NamespaceId) -> u16 {
    namespace.slot().number() % BUCKET_COUNT
}

/// The owner of each bucket, by rendezvous hashing: a node that joins or leaves moves only its own share.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ownership {
    /// The nodes that hold a lease, in id order.
    pub workers: Vec<NodeId>,
}

impl Ownership {
    /// `None` if there are no workers.
    pub fn owner(&self, bucket: u16) -> Option<NodeId> {
        self.workers.iter().copied().max_by_key(|node| mix(mix(node.0) ^ u64::from(bucket)))
    }

    /// Number of buckets that a node owns.
    pub fn count(&self, node: NodeId) -> usize {
        (0..BUCKET_COUNT).filter(|bucket| self.owner(*bucket) == Some(node)).count()
    }
}

/// The SplitMix64 finaliser. Nodes of different releases must agree on it.
fn mix(value: u64) -> u64 {
    let value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_are_even_and_a_leaver_moves_only_its_own() {
        let all = Ownership { workers: (1..=4).map(NodeId).collect() };
        let rest = Ownership { workers: (1..=3).map(NodeId).collect() };
        for node in &all.workers {
            assert!((44..=84).contains(&all.count(*node)), "{node} has {}", all.count(*node));
        }
        for bucket in (0..BUCKET_COUNT).filter(|bucket| all.owner(*bucket) != Some(NodeId(4))) {
            assert_eq!(rest.owner(bucket), all.owner(bucket));
        }
        assert_eq!(Ownership::default().owner(0), None);
    }
}
