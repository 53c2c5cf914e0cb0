//! Writes the store that a restored cluster begins with, from a backup, from the archive or from both.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use backup::archive::{Recovery, RestoreTerms};
use backup::{BackupLocation, BackupRecord, CopiedPartition};
use bytes::Bytes;
use env::Env;
use env::mutant::Mutant;
use gateway::narrowing;
use kv::{Batch, Durability, Kv, MemKv};
use proto::audit::{Actor, AuditEvent};
use proto::map::{ClusterMap, Partition, PartitionKind, ROOT};
use raft::refill::NewStore;
use raft::{HostConfig, OpenError};
use tree::cut::{self, AccessDifference, BucketNarrowing};
use tree::restore::{Rewrites, empty_index, fence_key, rewrites};
use types::{FeatureLevel, Millis, NodeId, Result, Slot};

use crate::home::Home;
use crate::platform::Platform;
use crate::store::StoreRecord;

/// The file in the data directory that lists the differences in access.
pub const REPORT_FILE: &str = "restore-report.txt";

/// Where the rows come from.
pub struct RowSources<'a> {
    /// It has the chunk indexes, and without a `recovery` everything. Without it, the indexes begin empty.
    pub backup: Option<(&'a dyn BackupLocation, &'a str, &'a BackupRecord)>,
    /// It has the root and the trees.
    pub recovery: Option<&'a Recovery>,
    /// No partition stays below it.
    pub level: FeatureLevel,
    /// The restore itself.
    pub event: AuditEvent,
}

/// The audit event for a restore of the time `then`. Whoever runs it has the key, and no certificate.
pub fn restore_event(env: &Env, action: &str, source: &str, then: Millis) -> AuditEvent {
    let actor = Actor { who: proto::drive::RESTORE_AUTHOR.to_owned(), from: None };
    AuditEvent {
        time: env.clock.wall(),
        actor,
        action: action.to_owned(),
        target: source.to_owned(),
        detail: format!("to @{}", then.0 / 1000),
    }
}

impl RowSources<'_> {
    /// Writes some partitions of the restored `map`, with these changes to the root. Returns the differences in access.
    pub async fn fill(
        &self,
        new: &NewStore,
        (map, partitions): (&ClusterMap, &[Partition]),
        mut root: Rewrites,
    ) -> Result<Vec<AccessDifference>> {
        let mut copies = BTreeMap::new();
        for partition in partitions {
            let (mut changes, commands) = self.beginning(partition, map).await?;
            if partition.id == ROOT {
                changes.append(&mut root);
            }
            copies.insert(partition.id, (new.begin(partition.id)?, changes, commands));
        }
        let mut write = |id, rows| {
            let (copy, changes, _) = copies.get_mut(&id).expect("the map has every restored partition");
            copy.write(&rewritten(rows, changes))
        };
        for partition in partitions {
            if let Some((copied, (place, name, _))) = self.in_backup(partition).zip(self.backup) {
                copied.read(place, name, |rows| write(partition.id, rows).map(ControlFlow::Continue)).await?;
            }
        }
        let mut differences = Vec::new();
        if let Some(recovery) = self.recovery {
            if partitions.iter().any(|partition| partition.id == ROOT) {
                recovery.read_root(|rows| write(ROOT, rows))?;
            }
            let is_tree = |id| map.partition(id).is_ok_and(|partition| partition.kind == PartitionKind::Tree);
            let terms =
                RestoreTerms { epoch: map.epoch, event: self.event.clone(), narrowing: bucket_narrowing() };
            differences.extend(
                recovery.read_trees(&terms, |id, rows| if is_tree(id) { write(id, rows) } else { Ok(()) })?,
            );
        }
        for (copy, changes, commands) in copies.into_values() {
            copy.write(&Vec::from_iter(present(changes)))?;
            copy.finish(commands)?;
        }
        Ok(differences)
    }

    fn in_backup(&self, partition: &Partition) -> Option<&CopiedPartition> {
        let (.., record) =
            self.backup.filter(|_| self.recovery.is_none() || partition.kind == PartitionKind::Index)?;
        record.partitions.iter().find(|copied| copied.id == partition.id)
    }

    /// The changes to a partition's rows, and the number of commands that it has applied.
    async fn beginning(&self, partition: &Partition, map: &ClusterMap) -> Result<(Rewrites, u64)> {
        if let Some(copied) = self.in_backup(partition) {
            let mut changes = rewrites(partition.kind, copied.level.max(self.level), map.epoch);
            if partition.id == map.tree_partition(Slot::default()) {
                changes.extend(self.audit(copied).await?);
            }
            return Ok((changes, copied.commands));
        }
        let past = match (partition.kind, self.recovery) {
            (PartitionKind::Root, Some(recovery)) => &recovery.newest,
            (PartitionKind::Tree, Some(recovery)) => &recovery.then,
            _ => return Ok((empty_index(self.level, map.gc_epoch), 0)),
        };
        let mut changes = rewrites(partition.kind, self.level, map.epoch);
        changes.extend((partition.kind == PartitionKind::Tree).then(|| (fence_key(), None)));
        // One from a later split has no past.
        Ok((changes, past.partitions.get(&partition.id).map_or(0, |(_, commands)| *commands)))
    }

    /// The changes that add the restore to the audit log in a backup.
    async fn audit(&self, copied: &CopiedPartition) -> Result<Rewrites> {
        let ((place, name, _), log, prefixes) =
            (self.backup.expect("the partition is in it"), MemKv::new(0), cut::newest_prefixes());
        let keep = |rows: backup::Rows| {
            let (mut batch, rows) = (
                Batch::new(),
                rows.iter().filter(|(key, _)| prefixes.iter().any(|prefix| key.starts_with(prefix))),
            );
            rows.for_each(|(key, value)| batch.put(key, value));
            log.write(batch, Durability::Buffered).map(ControlFlow::Continue)
        };
        copied.read(place, name, keep).await?;
        cut::audit(&log, copied.level, self.event.clone())
    }
}

/// The gateway's rules for what a restore keeps of S3's documents.
pub fn bucket_narrowing() -> BucketNarrowing {
    let mut rules = BucketNarrowing {
        setting: narrowing::setting,
        fields: narrowing::fields,
        successor: narrowing::successor,
        access_fields: &narrowing::ACCESS_FIELDS,
    };
    if Mutant::SettingsUncarried.is_planted() {
        rules.setting = |_, then, _| then.map(Vec::from);
    }
    rules
}

/// Keeps the differences in access beside the store, a line for each.
pub fn save_report(env: &Env, home: &Home, differences: &[AccessDifference]) -> Result<()> {
    let line =
        |one: &AccessDifference| format!("{}: {}", one.what, one.how).replace(char::is_control, "?") + "\n";
    Ok(env
        .disk
        .write_atomic(&home.join(REPORT_FILE), String::from_iter(differences.iter().map(line)).as_bytes())?)
}

pub fn open_new_store(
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
fn rewritten(mut page: backup::Rows, rewrites: &mut Rewrites) -> backup::Rows {
    let Some((last, _)) = page.last() else { return page };
    let later = rewrites.split_off(&[&last[..], &[0]].concat());
    let due = std::mem::replace(rewrites, later);
    page.retain(|(key, _)| !due.contains_key(&key[..]));
    page.extend(present(due));
    page.sort();
    page
}

fn present(rewrites: Rewrites) -> impl Iterator<Item = (Bytes, Bytes)> {
    rewrites.into_iter().filter_map(|(key, value)| Some((key.into(), value?)))
}
