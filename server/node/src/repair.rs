//! Offline operator repairs for a stopped node, for when the cluster cannot recover by itself.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use env::Env;
use kv::Kv;
use metaserver::Unlocking;
use net::Terms;
use proto::map::{ClusterMap, Partition, ROOT, StoreInfo};
use raft::HostConfig;
use raft::recover::{self, SurvivingState};
use tree::root::{self, Secrets};
use types::limits::LOCAL_CERTIFICATE_VALIDITY;
use types::{Error, ErrorKind, Identity, NodeId, PartitionId, Result, StoreUuid};

use crate::config::NodeConfig;
use crate::home::Home;
use crate::platform::Platform;
use crate::store::StoreRecord;
use crate::unlock;

/// The metadata of a stopped node.
pub struct StoppedMeta {
    env: Env,
    home: Home,
    node: NodeId,
    record: StoreRecord,
    map: ClusterMap,
    kv: Arc<dyn Kv>,
}

impl StoppedMeta {
    /// Opens the metadata. `Exists` while the node runs, `NotFound` when it holds no metadata.
    pub fn open(env: &Env, platform: &dyn Platform, config: &NodeConfig) -> Result<Self> {
        let home = Home::find(env, &config.data)?;
        let (node, map) = (home.membership()?.node, home.map()?);
        let record = StoreRecord::load(&home).map_err(|e| e.context("this node holds no metadata"))?;
        let record = match record.number {
            Some(_) => record,
            None => abandoned_store(env, &home, &map, node)?.unwrap_or(record),
        };
        if record.starts > 0 && !env.disk.exists(&record.log_dir(&home)) {
            let dir = home.join(format!("meta/{}", record.uuid));
            return Err(Error::not_found(format!(
                "the metadata of this node is missing: put {} back, choose another node, or use `cloudsync admin \
                 backup restore`",
                dir.display()
            )));
        }
        let kv = platform.open_kv(&record.state_dir(&home))?;
        Ok(Self { env: env.clone(), node, record, map, kv, home })
    }

    /// Inspects each of this node's replicas.
    pub fn survey(&self) -> Result<Vec<SurvivingState>> {
        let found = recover::survey(&self.env, &self.config()?, &self.kv, &self.partitions());
        let found = found.map_err(raft::OpenError::into_error)?;
        Ok(found.into_iter().filter(|surviving| !surviving.voters.is_empty()).collect())
    }

    /// The node's id.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// All other known nodes.
    pub fn others(&self) -> Vec<NodeId> {
        self.map.nodes.keys().copied().filter(|node| *node != self.node).collect()
    }

    /// Makes this node skip a command that no build can apply. `Invalid` if it has already been applied.
    pub fn skip(&self, partition: PartitionId, index: u64, reason: &str) -> Result<()> {
        if !self.partitions().contains(&partition) {
            return Err(Error::not_found(format!("there is no partition {partition}")));
        }
        raft::skip(&*self.kv, partition, index, reason)
    }

    /// Declares nodes lost, so that the partitions whose quorum was on them are recovered at this node's next start.
    /// Returns those partitions; `Invalid` if there are none.
    pub fn declare_lost(&self, lost: &[NodeId]) -> Result<Vec<PartitionId>> {
        if let Some(node) = lost.iter().find(|node| **node == self.node) {
            return Err(Error::invalid(format!(
                "this is node {node}: run the command on a node that is not lost"
            )));
        }
        let found = self.survey()?;
        // During a change, the log and the map name different voters.
        let is_orphan = |partition: &&Partition| {
            let copy = found.iter().find(|copy| copy.partition == partition.id);
            let logged = copy.map(|copy| Vec::from_iter(copy.voters.iter().map(|voter| voter.node())));
            logged.iter().chain([&partition.voters]).any(|voters| has_lost_quorum(voters, lost))
        };
        let orphans =
            Vec::from_iter(self.map.partitions.iter().filter(is_orphan).map(|partition| partition.id));
        if orphans.is_empty() {
            return Err(Error::invalid(
                "no partition has lost most of its voters: start those that are left",
            ));
        }
        recover::declare_lost(&*self.kv, &lost.iter().copied().collect())?;
        // The record may be that of a previously abandoned store.
        self.record.save(&self.home)?;
        Ok(orphans)
    }

    /// Signs credentials offline, using the local root replica and the unlock key. For when the cluster
    /// accepts no remaining credentials. They are short-lived and not recorded by the cluster.
    pub fn issue(&self, platform: &dyn Platform, config: &NodeConfig, identity: &Identity) -> Result<String> {
        let state = recover::state_of(self.kv.clone(), ROOT)?;
        let sealed = root::secrets(&state).map_err(|e| match e.kind() {
            ErrorKind::Unavailable => Error::not_found(
                "this node has no copy of the root partition: use a token, or do this on a node that has one",
            ),
            _ => e,
        })?;
        let Unlocking { key, .. } = unlock::load(&self.env, &self.home, config)?;
        let Secrets { authority, .. } = Secrets::open(&sealed, &key)?;
        platform.issue(&authority, &Terms::uncounted(identity, LOCAL_CERTIFICATE_VALIDITY, &self.env))
    }

    /// Signs a certificate for this node offline. The cluster issues a regular one once the node runs.
    pub fn renew(&self, platform: &dyn Platform, config: &NodeConfig) -> Result<()> {
        self.home.renew(self.issue(platform, config, &Identity::Node(self.node))?)
    }

    fn config(&self) -> Result<HostConfig> {
        let replica = self.record.replica(self.node).ok_or_else(|| {
            Error::invalid(
                "this node's metadata was abandoned and not rebuilt, and the old store is missing: choose another node",
            )
        })?;
        let start = self.record.next_start(self.env.random.u64());
        Ok(HostConfig::new(replica, start, self.record.last(), self.record.log_dir(&self.home)))
    }

    fn partitions(&self) -> Vec<PartitionId> {
        self.map.partitions.iter().map(|partition| partition.id).collect()
    }
}

/// An abandoned store that the cluster still lists for this node and whose data may be intact. Use only on
/// explicit request, since peers may have moved on without it.
fn abandoned_store(env: &Env, home: &Home, map: &ClusterMap, node: NodeId) -> Result<Option<StoreRecord>> {
    let Some(StoreInfo { uuid, number }) = map.nodes.get(&node).and_then(|info| info.store) else {
        return Ok(None);
    };
    let store = StoreRecord { number: Some(number), founded: true, ..StoreRecord::first(uuid) };
    let Some(starts) = recover::starts(env, &store.log_dir(home))? else { return Ok(None) };
    let names = env.disk.read_dir(&home.join(format!("meta/{uuid}")))?;
    let number = |name: std::ffi::OsString| name.to_str()?.strip_prefix("state")?.parse().ok();
    let states = names.into_iter().filter_map(number).max().unwrap_or_default();
    Ok(Some(StoreRecord { starts, states, ..store }))
}

/// Gives a stopped node an empty store for its peers to fill, and returns the node's id. `Invalid` if no
/// other node holds metadata.
pub fn forget(env: &Env, config: &NodeConfig) -> Result<NodeId> {
    let home = Home::find(env, &config.data)?;
    let (node, map) = (home.membership()?.node, home.map()?);
    let record = StoreRecord::load(&home).map_err(|e| e.context("this node holds no metadata"))?;
    if !map.nodes.keys().any(|id| *id != node && map.replica(*id).is_some()) {
        return Err(Error::invalid("no other node holds metadata: this is the only copy"));
    }
    record.replaced_by(StoreUuid(env.random.bytes())).save(&home)?;
    Ok(node)
}

/// Exactly half is not a majority.
fn has_lost_quorum(voters: &[NodeId], lost: &[NodeId]) -> bool {
    2 * voters.iter().filter(|voter| lost.contains(voter)).count() >= voters.len()
}

/// Address overrides: each node's old and new address. One applies until the map changes that node's address.
pub type Moved = BTreeMap<NodeId, (SocketAddr, SocketAddr)>;

/// File in the data directory.
pub(crate) const MOVED: &str = "moved";

/// Loads the operator's address overrides.
pub fn moved(home: &Home) -> Result<Moved> {
    if home.has(MOVED) { home.load(MOVED) } else { Ok(Moved::new()) }
}

/// Tells a stopped node the new addresses of its peers. `NotFound` for a node that it does not know.
pub fn readdress(env: &Env, config: &NodeConfig, addresses: &[(NodeId, SocketAddr)]) -> Result<()> {
    let home = Home::find(env, &config.data)?;
    home.membership()?;
    let map = home.map()?;
    let mut moved = moved(&home)?;
    for (node, address) in addresses {
        let info = map.nodes.get(node);
        let info = info.ok_or_else(|| Error::not_found(format!("this node does not know node {node}")))?;
        moved.insert(*node, (info.native, *address));
    }
    home.save(MOVED, &moved)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use async_trait::async_trait;
    use bytes::Bytes;
    use kv::MemKv;

    use super::*;

    struct Unreachable;

    #[async_trait]
    impl raft::Network for Unreachable {
        async fn send(&self, _: NodeId, _: Bytes, _: std::time::Duration) -> Result<Bytes> {
            Err(Error::unavailable("no peer is reachable"))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_abandoned_store_is_found_until_its_replacement_is_filled() {
        let env = Env::simulated(1);
        let home = Home::lock(&env, Path::new("/data")).unwrap();
        let (node, uuid) = (NodeId(2), StoreUuid([7; 16]));
        let mut map = client::testing::status(3).map;
        map.nodes.get_mut(&node).unwrap().store = Some(StoreInfo { uuid, number: 3 });
        assert_eq!(abandoned_store(&env, &home, &map, node), Ok(None), "it is not there");
        let left = StoreRecord { number: Some(3), starts: 4, ..StoreRecord::first(uuid) };
        let (replica, start) = (left.replica(node).unwrap(), left.next_start(9));
        let config = HostConfig::new(replica, start, Default::default(), left.log_dir(&home));
        let host =
            raft::Host::open(env.clone(), config, Arc::new(MemKv::new(1)), Arc::new(Unreachable)).await;
        host.unwrap().shutdown().await;
        ["state0", "state2"].iter().for_each(|name| {
            env.disk.create_dir_durably(&home.join(format!("meta/{uuid}/{name}"))).unwrap();
        });
        let found = abandoned_store(&env, &home, &map, node).unwrap().unwrap();
        assert_eq!(found, StoreRecord { starts: 5, states: 2, founded: true, ..left });
    }

    #[test]
    fn a_partition_that_still_has_a_majority_is_left_alone() {
        for (voters, lost, want) in [
            (&[1, 2, 3][..], &[][..], false),
            (&[1, 2, 3], &[3, 4, 5], false),
            (&[1, 2, 3], &[2, 3], true),
            (&[1, 2, 3], &[2, 3, 4, 5], true),
            (&[1, 2], &[2], true),
            (&[1], &[2, 3], false),
            (&[1, 2, 3, 4, 5], &[4, 5], false),
            (&[1, 2, 3, 4, 5], &[3, 4, 5], true),
        ] {
            let nodes = |ids: &[u64]| Vec::from_iter(ids.iter().copied().map(NodeId));
            assert_eq!(has_lost_quorum(&nodes(voters), &nodes(lost)), want, "{voters:?} {lost:?}");
        }
    }
}
