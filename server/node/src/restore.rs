//! Restores a cluster from a backup. One stopped node receives all metadata and then fills the others.
//!
//! Owns: never overwriting existing metadata, and recreating a completely lost node from the keys. `tree`
//! rewrites the restored rows.

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use backup::{BackupLocation, BackupRecord, Contents};
use bytes::Bytes;
use client::{ADMIN_FILE, CredentialFile};
use env::Env;
use env::task::boxed;
use futures::future::join_all;
use kv::{Kv, MemKv};
use metaserver::Unlocking;
use net::{Request, Target, Terms, Transport};
use proto::cluster::FetchMap;
use proto::map::{ClusterMap, ROOT, Role};
use raft::refill::NewStore;
use raft::{HostConfig, OpenError};
use tree::restore::{Rewrites, rewrites};
use tree::root::{self, Restorer, Secrets};
use types::limits::{CONNECT_MS_MAX, HANDSHAKE_MS_MAX, LOCAL_CERTIFICATE_VALIDITY};
use types::{ClusterId, Epoch, Error, Identity, NodeId, Result, StoreUuid};

use crate::config::NodeConfig;
use crate::home::{Home, Membership};
use crate::platform::Platform;
use crate::setup::ADMIN;
use crate::store::StoreRecord;
use crate::unlock;

/// Restore options.
#[derive(Debug)]
pub struct Restoring<'a> {
    /// The backup location.
    pub place: &'a dyn BackupLocation,
    /// The backup's name; defaults to the newest.
    pub name: Option<&'a str>,
    /// The node identity to assume if the data directory is empty; defaults to the first meta node.
    pub node: Option<NodeId>,
    /// A copy of the cluster's unlock key, when the data directory has none.
    pub key: Option<&'a Path>,
}

/// The result of a restore.
#[derive(Debug)]
pub struct Restored {
    /// The restored node.
    pub node: NodeId,
    /// The backup's name.
    pub name: String,
    /// The backup's manifest.
    pub record: BackupRecord,
    /// The other meta nodes, whose existing metadata must be discarded.
    pub others: Vec<NodeId>,
    /// GC cycles known to have completed since the backup. Chunks that they deleted are missing.
    pub later_cycles: u32,
}

/// Restores a backup onto a stopped node. `Exists` if it still has metadata; `Conflict` if a cluster node is
/// running, so that a working cluster is never rolled back.
#[boxed]
pub async fn restore(
    env: &Env,
    platform: &dyn Platform,
    config: &NodeConfig,
    from: &Restoring<'_>,
) -> Result<Restored> {
    let (name, record) = backup::find(from.place, from.name).await?;
    let rows = backup::read_root(from.place, &name, &record).await?;
    let map = root::map(&rows)?.ok_or_else(|| Error::corrupt("the backup has no cluster map"))?;
    let home = Home::lock(env, &config.data)?;
    let new = match home.is_prepared() {
        true => None,
        false => Some(recreate_home(env, platform, config, &home, (from, &record, &rows, &map))?),
    };
    let membership = match &new {
        Some((membership, _)) => membership.clone(),
        None => home.membership()?,
    };
    check_home(env, &home, &membership, &record, from.node)?;
    let node = membership.node;
    let saved = if new.is_none() { Some(home.map()?) } else { None };
    for map in saved.iter().chain([&map]) {
        check_others(platform, config, &membership, map).await?;
    }
    let mut newest = map.epoch;
    for (_, other) in Contents::of(from.place).await?.complete {
        newest = newest.max(if other.cluster == record.cluster { other.epoch } else { newest });
    }
    newest = saved.iter().fold(newest, |newest, saved| newest.max(saved.epoch));
    let epoch = root::restored_epoch(newest, env.clock.wall(), env.random.u64());
    let restorer = Restorer { node, store: StoreUuid(env.random.bytes()), epoch };
    let known = saved.as_ref().map_or(record.gc_epoch, |saved| saved.gc_epoch);
    let (map, root) = root::restored_root(&rows, &restorer, saved.as_ref())?;
    let others = map.nodes.keys().copied().filter(|id| *id != node && map.replica(*id).is_some()).collect();
    let replica = map.replica(node).expect("a restored map lists this node's store");
    let store =
        StoreRecord { number: Some(replica.store()), founded: true, ..StoreRecord::first(restorer.store) };
    let filled = fill(env, platform, &home, (from.place, &name, &record), (&store, node, &map), root).await;
    if let Err(e) = filled {
        // Nothing references the new store yet.
        let _ = env.disk.remove_dir_all(&home.join(format!("meta/{}", store.uuid)));
        return Err(e);
    }
    match new {
        None => {
            home.save_map(&map)?;
            store.save(&home)?;
        }
        Some((membership, Unlocking { how, .. })) => {
            home.prepare(&membership, &map, |home| {
                unlock::save(env, home, &how)?;
                store.save(home)
            })?;
        }
    }
    let later_cycles = known.0.saturating_sub(record.gc_epoch.0);
    Ok(Restored { node, name, record, others, later_cycles })
}

/// Recreates a lost data directory, deriving the node's identity from the backup and the unlock key.
fn recreate_home(
    env: &Env,
    platform: &dyn Platform,
    config: &NodeConfig,
    home: &Home,
    (from, record, rows, map): (&Restoring<'_>, &BackupRecord, &MemKv, &ClusterMap),
) -> Result<(Membership, Unlocking)> {
    if !config.roles.contains(&Role::Meta) {
        return Err(Error::invalid("a node without the role \"meta\" holds no metadata: choose another one"));
    }
    let first = map.nodes.keys().copied().find(|node| map.replica(*node).is_some());
    let node = from.node.or(first).ok_or_else(|| Error::corrupt("no node of the backup holds metadata"))?;
    let unlocking = unlock::find(env, home, config, from.key, record.derivation)?;
    let membership =
        new_membership(env, platform, (config, home), (rows, &unlocking), (record.cluster, node))?;
    Ok((membership, unlocking))
}

/// Issues a node's identity from the secrets in the root's rows, and saves credentials for an administrator.
pub(crate) fn new_membership(
    env: &Env,
    platform: &dyn Platform,
    (config, home): (&NodeConfig, &Home),
    (rows, unlocking): (&dyn kv::Read, &Unlocking),
    (cluster, node): (ClusterId, NodeId),
) -> Result<Membership> {
    let Secrets { authority, secret } = Secrets::open(&root::secrets(rows)?, &unlocking.key)?;
    let issue = |identity: Identity| {
        platform.issue(&authority, &Terms::uncounted(&identity, LOCAL_CERTIFICATE_VALIDITY, env))
    };
    let admin = issue(Identity::Admin(ADMIN.to_owned()))?;
    CredentialFile { endpoints: vec![config.announced(config.native)], identity: admin, token: None }
        .save(&*env.disk, &home.join(ADMIN_FILE))?;
    let credentials = issue(Identity::Node(node))?;
    Ok(Membership { cluster, node, secret, credentials, bootstrap: None })
}

fn check_home(
    env: &Env,
    home: &Home,
    membership: &Membership,
    record: &BackupRecord,
    node: Option<NodeId>,
) -> Result<()> {
    let data = home.join("");
    if membership.cluster != record.cluster {
        return Err(Error::invalid(format!(
            "{} belongs to a node of cluster {}, the backup is of cluster {}: choose an empty directory",
            data.display(),
            membership.cluster,
            record.cluster
        )));
    }
    if let Some(node) = node.filter(|node| *node != membership.node) {
        let actual = membership.node;
        return Err(Error::invalid(format!(
            "{} belongs to node {actual}, not to node {node}",
            data.display()
        )));
    }
    match StoreRecord::load(home) {
        Ok(store) if env.disk.exists(&store.log_dir(home)) => Err(Error::exists(format!(
            "this node still has metadata: to replace it with the backup, move {} away on all meta nodes",
            home.join("meta").display()
        ))),
        _ => Ok(()),
    }
}

/// `Conflict` when another node that holds metadata answers.
async fn check_others(
    platform: &dyn Platform,
    config: &NodeConfig,
    membership: &Membership,
    map: &ClusterMap,
) -> Result<()> {
    let dial = platform.appear(config, &membership.credentials)?.dial()?;
    let timeout = Duration::from_millis(CONNECT_MS_MAX + HANDSHAKE_MS_MAX);
    let others = map.nodes.iter().filter(|(id, _)| **id != membership.node && map.replica(**id).is_some());
    let requests = others.map(|(id, info)| {
        let target = Target { transport: Transport::Tcp, address: info.native, node: Some(*id) };
        let request = Request::of(&FetchMap { have: Epoch(0) }, Bytes::new());
        let dial = dial.clone();
        async move { dial.call(&target, request, timeout).await.is_ok().then_some(*id) }
    });
    match join_all(requests).await.into_iter().flatten().next() {
        Some(node) => Err(Error::conflict(format!(
            "node {node} is up: a running cluster cannot be rolled back. Stop all nodes first"
        ))),
        None => Ok(()),
    }
}

/// Writes all partitions into a new store.
async fn fill(
    env: &Env,
    platform: &dyn Platform,
    home: &Home,
    (place, name, record): (&dyn BackupLocation, &str, &BackupRecord),
    (store, node, map): (&StoreRecord, NodeId, &ClusterMap),
    mut root: Rewrites,
) -> Result<()> {
    let new = open_new_store(env, platform, home, (store, node))?;
    for partition in &record.partitions {
        let copy = new.begin(partition.id)?;
        let mut rewrites = rewrites(map.partition(partition.id)?.kind, partition.level, map.epoch);
        if partition.id == ROOT {
            rewrites.append(&mut root);
        }
        partition
            .read(place, name, |rows| {
                copy.write(&rewritten(rows, &mut rewrites))?;
                Ok(ControlFlow::Continue(()))
            })
            .await?;
        copy.write(&Vec::from_iter(present(rewrites)))?;
        copy.finish(partition.commands)?;
    }
    let others = map.nodes.keys().filter(|id| **id != node);
    new.finish(&Vec::from_iter(others.filter_map(|id| map.replica(*id))))
}

pub(crate) fn open_new_store(
    env: &Env,
    platform: &dyn Platform,
    home: &Home,
    (store, node): (&StoreRecord, NodeId),
) -> Result<NewStore> {
    let kv: Arc<dyn Kv> = platform.open_kv(&store.state_dir(home))?;
    let replica = store.replica(node).expect("the store is registered");
    let start = store.next_start(env.random.u64());
    let config = HostConfig::new(replica, start, store.last(), store.log_dir(home));
    NewStore::open(env, &config, kv).map_err(OpenError::into_error)
}

/// Applies the rewrites up to a page's last key, and leaves the others.
pub(crate) fn rewritten(mut page: backup::Rows, rewrites: &mut Rewrites) -> backup::Rows {
    let Some((last, _)) = page.last() else { return page };
    let later = rewrites.split_off(&[&last[..], &[0]].concat());
    let due = std::mem::replace(rewrites, later);
    page.retain(|(key, _)| !due.contains_key(&key[..]));
    page.extend(present(due));
    page.sort();
    page
}

pub(crate) fn present(rewrites: Rewrites) -> impl Iterator<Item = (Bytes, Bytes)> {
    rewrites.into_iter().filter_map(|(key, value)| Some((key.into(), value?)))
}
