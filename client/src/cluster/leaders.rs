//! Decides in which order to ask nodes for a partition's leader. Pure.

use std::collections::BTreeMap;

use env::Random;
use env::time::Instant;
use proto::map::ClusterMap;
use types::{NodeId, PartitionId};

use crate::limits::LEADER_SEARCH_DELAY;

/// What earlier requests have learned about each partition.
#[derive(Debug, Default)]
pub struct Leaders(BTreeMap<PartitionId, Hint>);

#[derive(Debug, Default)]
struct Hint {
    /// The last leader, or the nodes that the last request had no time to ask.
    first: Vec<NodeId>,
    failing_since: Option<Instant>,
}

impl Leaders {
    /// The hinted nodes, then live voters, starting with the preferred leader. The map names the intended voters,
    /// so during a change or after a recovery another node may lead. After a while, each round also tries one.
    pub fn order(
        &self,
        map: &ClusterMap,
        partition: PartitionId,
        now: Instant,
        random: &Random,
    ) -> Vec<NodeId> {
        let (hint, voters) = (self.0.get(&partition), map.voters(partition));
        let is_up = |node: &NodeId| map.nodes.get(node).is_some_and(|node| node.up);
        let first =
            hint.iter().flat_map(|hint| &hint.first).filter(|node| voters.contains(node) || is_up(node));
        let mut order = Vec::from_iter(first.copied());
        let mut rest = Vec::from_iter(voters.iter().copied().filter(|node| !order.contains(node)));
        rest.sort_by_key(|node| !is_up(node));
        order.extend(rest);
        if hint.and_then(|hint| hint.failing_since).is_some_and(|since| now >= since + LEADER_SEARCH_DELAY) {
            let others =
                map.nodes.keys().filter(|node| !order.contains(node) && map.replica(**node).is_some());
            let other = others.copied().min_by_key(|_| random.u64());
            order.extend(other);
        }
        order
    }

    /// Records that a node has answered as the leader.
    pub fn found(&mut self, partition: PartitionId, leader: NodeId) {
        self.0.insert(partition, Hint { first: vec![leader], failing_since: None });
    }

    /// Whether a node has answered as the leader, and no round has failed since.
    pub fn is_known(&self, partition: PartitionId, leader: NodeId) -> bool {
        self.0.get(&partition).is_some_and(|hint| hint.failing_since.is_none() && hint.first == [leader])
    }

    /// Records a round without a leader. `unasked` go first next time, or silent voters could use up every deadline.
    pub fn missed(&mut self, partition: PartitionId, unasked: Vec<NodeId>, now: Instant) {
        let hint = self.0.entry(partition).or_default();
        hint.first = unasked;
        hint.failing_since.get_or_insert(now);
    }
}

#[cfg(test)]
mod tests {
    use proto::map::{ROOT, StoreInfo};
    use types::StoreUuid;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn every_voter_and_then_any_meta_node_gets_its_turn() {
        let mut map = crate::testing::status(4).map;
        map.partitions[0].voters = [1, 2, 3].map(NodeId).into();
        map.nodes.get_mut(&NodeId(1)).unwrap().up = false;
        map.nodes.get_mut(&NodeId(4)).unwrap().store =
            Some(StoreInfo { uuid: StoreUuid([4; 16]), number: 1 });
        let (mut leaders, now) = (Leaders::default(), env::time::now());
        let order = |leaders: &Leaders, at| {
            Vec::from_iter(leaders.order(&map, ROOT, at, &Random::seeded(1)).iter().map(|node| node.0))
        };
        assert_eq!(order(&leaders, now), [2, 3, 1]);
        leaders.missed(ROOT, vec![NodeId(1)], now);
        assert_eq!(order(&leaders, now), [1, 2, 3]);
        assert_eq!(order(&leaders, now + LEADER_SEARCH_DELAY), [1, 2, 3, 4]);
        leaders.found(ROOT, NodeId(4));
        assert_eq!(order(&leaders, now + LEADER_SEARCH_DELAY), [4, 2, 3, 1]);
    }
}
