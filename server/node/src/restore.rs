//! Restores a cluster from a backup. One stopped node receives all metadata and then fills the others.
//!
//! Owns: never overwriting existing metadata, and recreating a completely lost node from the keys. `tree`
//! rewrites the restored rows.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use backup::archive::{Archive, ArchiveKey, Recovery, Timeline};
use backup::{BackupLocation, BackupRecord, Contents};
use bytes::Bytes;
use client::{ADMIN_FILE, CredentialFile};
use env::Env;
use env::mutant::Mutant;
use env::task::boxed;
use futures::future::join_all;
use kv::{MemKv, Overlay};
use metaserver::Unlocking;
use net::{Request, Target, Terms, Transport};
use proto::archive::ArchivePlace;
use proto::audit::AuditEvent;
use proto::cluster::FetchMap;
use proto::keys::KeyRing;
use proto::map::{ClusterMap, Role};
use tree::cut::AccessDifference;
use tree::restore::{Rewrites, rewrite};
use tree::root::{self, Restorer, Secrets};
use types::limits::{CONNECT_MS_MAX, HANDSHAKE_MS_MAX, LOCAL_CERTIFICATE_VALIDITY};
use types::{ClusterId, Epoch, Error, FeatureLevel, Identity, NodeId, Result, StoreUuid};

use crate::archives::{SCRATCH, last_archive, node_variables, scratch_space};
use crate::config::NodeConfig;
use crate::home::{Home, Membership};
use crate::platform::Platform;
use crate::restored_store::{RowSources, open_new_store, restore_event, save_report};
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
    /// How access differs from that in the backup, and from the last that the archive knew.
    pub differences: Vec<AccessDifference>,
    /// Why the archive could not tell all that was restricted after the backup.
    pub doubts: Vec<Error>,
    /// The time up to which the archive has told that.
    pub known_until: Option<types::Millis>,
}

/// Restores a backup onto a stopped node. `Exists` if it still has metadata; `Conflict` if a cluster node is
/// running, so that a working cluster is never rolled back. If the cluster has an archive, later restrictions stay.
#[boxed]
pub async fn restore(
    env: &Env,
    platform: Arc<dyn Platform>,
    config: &NodeConfig,
    from: &Restoring<'_>,
) -> Result<Restored> {
    let newest = backup::find(from.place, from.name).await?;
    let home = Home::lock(env, &config.data)?;
    let backup = if from.name.is_none() && home.is_prepared() {
        own_backup(from.place, &home, newest).await?
    } else {
        newest
    };
    let site = SameSite::check((env, &*platform), (config, &home), from, backup).await?;
    let (mut later, mut doubts) = (None, Vec::new());
    let named = root::archive_ledger(&site.rows)?.target.map(|(place, _)| (place, true));
    if let Some((place, was_on)) =
        last_archive(&home).or(named).filter(|_| !Mutant::NewestHistoryOnly.is_planted())
    {
        doubts.extend(
            (!was_on).then(|| Error::not_found(format!("the archive {} was turned off", place.location))),
        );
        let read = async {
            let unlock = unlock::find(env, &home, config, from.key, site.record.derivation)?.key;
            let key = ArchiveKey::new(&unlock, site.record.cluster);
            let variables = [key.variables(&place)?, node_variables(config)].concat();
            let timeline =
                Timeline::open(&Archive::open(env, &place.location, &variables, &key).await?).await?;
            let scratch = scratch_space(env, platform.clone(), home.join(SCRATCH));
            let recovery =
                Recovery::of_backup(&timeline, &scratch, (from.place, &site.name, &site.record)).await?;
            Ok::<_, Error>(FromArchive {
                ring: recovery.key_ring(&unlock)?,
                recovery,
                epoch: timeline.newest_epoch(),
                source: None,
            })
        };
        later = read.await.map_err(|e| doubts.push(e)).ok();
        doubts.extend(later.iter().flat_map(|later| later.recovery.damage.clone()));
    }
    let ring = later.as_ref().map_or_else(|| root::key_ring(&site.rows), |later| Ok(later.ring.clone()))?;
    if home.is_prepared() && unlock::load_all(env, &home, config).is_ok_and(|keys| keys.open(&ring).is_err())
    {
        return Err(Error::denied(
            "this backup needs another unlock key: put that beside the node's own, with `.old` added to the name",
        ));
    }
    let event = restore_event(env, "backup.restore", &site.name, site.record.made);
    Ok(Restored { doubts, ..site.restore(later.as_ref(), event).await? })
}

/// The `newest` backup, unless a copy of the cluster on other nodes has made it.
pub(crate) async fn own_backup(
    place: &dyn BackupLocation,
    home: &Home,
    newest: (String, BackupRecord),
) -> Result<(String, BackupRecord)> {
    let (saved, (name, record)) = (home.map()?, &newest);
    if backup::read_map(place, name, record).await?.nodes.keys().any(|node| saved.nodes.contains_key(node)) {
        return Ok(newest);
    }
    let is_own = |(_, other): &(String, BackupRecord)| {
        other.cluster == saved.cluster && other.epoch.history() <= saved.epoch.history()
    };
    Ok(Contents::of(place).await?.complete.into_iter().rfind(is_own).unwrap_or(newest))
}

/// What the archive adds to a restore.
pub(crate) struct FromArchive {
    pub recovery: Recovery,
    /// The keys of all its histories.
    pub ring: KeyRing,
    /// An epoch of its last writer.
    pub epoch: Epoch,
    /// Where to fetch the content that the chunk indexes lack.
    pub source: Option<ArchivePlace>,
}

/// A node that may take a backup, in a cluster that still has its disks.
pub(crate) struct SameSite<'a> {
    env: &'a Env,
    platform: &'a dyn Platform,
    home: &'a Home,
    place: &'a dyn BackupLocation,
    name: String,
    record: BackupRecord,
    /// The backup's root partition.
    rows: MemKv,
    membership: Membership,
    /// The key, if the data directory has to be made anew.
    unlocking: Option<Unlocking>,
    /// Otherwise the last map that the node saw.
    saved: Option<ClusterMap>,
}

impl<'a> SameSite<'a> {
    pub async fn check(
        (env, platform): (&'a Env, &'a dyn Platform),
        (config, home): (&NodeConfig, &'a Home),
        from: &Restoring<'a>,
        (name, record): (String, BackupRecord),
    ) -> Result<Self> {
        let rows = backup::read_root(from.place, &name, &record).await?;
        let map = root::map(&rows)?.ok_or_else(|| Error::corrupt("the backup has no cluster map"))?;
        let (membership, unlocking, saved) = if home.is_prepared() {
            (home.membership()?, None, Some(home.map()?))
        } else {
            let (membership, unlocking) =
                recreate_home(env, platform, config, home, (from, &record, &rows, &map))?;
            (membership, Some(unlocking), None)
        };
        check_home(env, home, &membership, &record, from.node)?;
        for map in saved.iter().chain([&map]) {
            check_others(platform, config, &membership, map).await?;
        }
        Ok(Self { env, platform, home, place: from.place, name, record, rows, membership, unlocking, saved })
    }

    pub async fn restore(self, later: Option<&FromArchive>, event: AuditEvent) -> Result<Restored> {
        let (Self { env, home, .. }, node) = (&self, self.membership.node);
        let restorer = Restorer {
            node,
            store: StoreUuid(env.random.bytes()),
            epoch: self.epoch(later).await?,
            now: event.time,
        };
        let (map, root) = self.root(later, &restorer)?;
        let others =
            Vec::from_iter(map.nodes.keys().copied().filter(|id| *id != node && map.replica(*id).is_some()));
        let replica = map.replica(node).expect("a restored map lists this node's store");
        let store = StoreRecord {
            number: Some(replica.store()),
            founded: true,
            ..StoreRecord::first(restorer.store)
        };
        let fill = async {
            let (new, recovery) = (
                open_new_store(env, self.platform, home, (&store, node))?,
                later.map(|later| &later.recovery),
            );
            let level = recovery.map_or(FeatureLevel::FIRST, Recovery::level);
            let sources =
                RowSources { backup: Some((self.place, &self.name, &self.record)), recovery, level, event };
            let differences = sources.fill(&new, (&map, &map.partitions), root).await?;
            new.finish(&Vec::from_iter(others.iter().filter_map(|id| map.replica(*id)))).map(|()| differences)
        };
        // Nothing references the new store yet.
        let differences = fill
            .await
            .inspect_err(|_| drop(env.disk.remove_dir_all(&home.join(format!("meta/{}", store.uuid)))))?;
        match &self.unlocking {
            None => home.save_map(&map).and_then(|()| store.save(home))?,
            Some(Unlocking { how, .. }) => home.prepare(&self.membership, &map, |home| {
                unlock::save(env, home, how)?;
                store.save(home)
            })?,
        }
        if later.is_some() {
            save_report(env, home, &differences)?;
        }
        let later_cycles =
            self.saved.map_or(0, |saved| saved.gc_epoch.0.saturating_sub(self.record.gc_epoch.0));
        Ok(Restored {
            node,
            name: self.name,
            record: self.record,
            others,
            later_cycles,
            differences,
            doubts: Vec::new(),
            known_until: later.map(|later| later.recovery.newest.time),
        })
    }

    /// An epoch above all that are known.
    async fn epoch(&self, later: Option<&FromArchive>) -> Result<Epoch> {
        let backups = Contents::of(self.place)
            .await?
            .complete
            .into_iter()
            .filter(|(_, other)| other.cluster == self.record.cluster);
        let known = backups
            .map(|(_, other)| other.epoch)
            .chain(self.saved.as_ref().map(|saved| saved.epoch))
            .chain(later.map(|later| later.epoch));
        Ok(root::restored_epoch(
            known.fold(self.record.epoch, Ord::max),
            self.env.clock.wall(),
            self.env.random.u64(),
        ))
    }

    /// The restored map, and the changes to the root: that of the archive if there is one, or else the backup's.
    fn root(&self, later: Option<&FromArchive>, restorer: &Restorer) -> Result<(ClusterMap, Rewrites)> {
        let Some(FromArchive { recovery: Recovery { then, newest, .. }, ring, source, .. }) = later else {
            return root::restored_root(&self.rows, restorer, self.saved.as_ref());
        };
        let mut changes =
            root::on_same_site(newest.root(), &self.rows, (&then.map()?, &then.owners), source.clone())?;
        changes.extend(root::with_ring(newest.root(), ring)?);
        let mut rows = Overlay::new(newest.root());
        rewrite(&mut rows, changes.clone());
        let (map, more) = root::restored_root(&rows, restorer, self.saved.as_ref())?;
        changes.extend(more);
        Ok((map, changes))
    }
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
