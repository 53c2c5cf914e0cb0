//! Opens backup locations, and lists and prunes their backups.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use env::Env;
use proto::backup::BackupInfo;
use tracing::warn;
use types::{ClusterId, Error, ErrorKind, Result};

use crate::dir::Directory;
use crate::file;
use crate::location::BackupLocation;
use crate::record::{self, BackupRecord};
use crate::s3::S3Location;

/// Opens a directory or `s3://BUCKET/PREFIX`. A bucket is configured by the standard `variables`:
/// `AWS_ENDPOINT_URL`, `AWS_ACCESS_KEY_ID` and so on.
pub fn open_location(
    env: &Env,
    name: &str,
    variables: &[(String, String)],
) -> Result<Arc<dyn BackupLocation>> {
    match name.strip_prefix("s3://") {
        Some(location) => Ok(Arc::new(S3Location::open(env, location, variables)?)),
        None => Ok(Arc::new(Directory::new(env, Path::new(name)))),
    }
}

/// Loads a backup's record; `NotFound` if the backup is incomplete.
pub async fn load_record(location: &dyn BackupLocation, name: &str) -> Result<BackupRecord> {
    let read = async || {
        let bytes = file::unwrap(location.get(name, record::FILE).await?)?;
        proto::decode(&bytes)
    };
    read().await.map_err(|e| e.context(format!("backup {name}")))
}

/// The backups at a location.
#[derive(Debug, Default)]
pub struct Contents {
    /// Backups with a valid record, oldest first.
    pub complete: Vec<(String, BackupRecord)>,
    /// Backups with an unreadable or corrupt record, and the error.
    pub damaged: Vec<(String, Error)>,
    /// Backups that are incomplete or in progress.
    pub incomplete: Vec<String>,
}

impl Contents {
    /// Reads all records, continuing past unreadable ones.
    pub async fn of(location: &dyn BackupLocation) -> Result<Self> {
        let mut found = Self::default();
        for name in location.names().await? {
            match load_record(location, &name).await {
                Ok(record) => found.complete.push((name, record)),
                Err(e) if e.kind() == ErrorKind::NotFound => found.incomplete.push(name),
                Err(e) => found.damaged.push((name, e)),
            }
        }
        found.complete = sort_backups(found.complete);
        Ok(found)
    }

    /// Summaries, oldest first. Only a damaged backup has zero rows; its time comes from its name.
    pub fn infos(&self) -> Vec<BackupInfo> {
        let damaged = self.damaged.iter().map(|(name, _)| BackupInfo {
            name: name.clone(),
            made: record::creation_time(name),
            row_count: 0,
            size: 0,
        });
        damaged.chain(self.complete.iter().map(|(name, record)| info(name.clone(), record))).collect()
    }

    /// The backups to prune: each cluster's oldest beyond the count kept, and unusable ones older than all
    /// those kept. Never `newest`, which was just made.
    fn prunable(&self, kept: usize, newest: Option<&str>) -> Vec<&str> {
        let mut counts: BTreeMap<ClusterId, usize> = BTreeMap::new();
        let (mut retained, mut pruned) = (Vec::new(), Vec::new());
        for (name, record) in self.complete.iter().rev() {
            let count = counts.entry(record.cluster).or_default();
            *count += 1;
            let is_retained = *count <= kept.max(1) || newest == Some(name);
            if is_retained { retained.push(&name[..]) } else { pruned.push(&name[..]) }
        }
        let Some(first) = retained.iter().min() else { return Vec::new() };
        let rest = self.damaged.iter().map(|(name, _)| name).chain(&self.incomplete).map(|name| &name[..]);
        pruned.extend(rest.filter(|name| name < first));
        pruned
    }
}

/// Sorts backups by monotonic counters rather than clocks. Groups them by cluster, with the most recently
/// backed-up cluster last.
fn sort_backups(found: Vec<(String, BackupRecord)>) -> Vec<(String, BackupRecord)> {
    let mut clusters: BTreeMap<ClusterId, Vec<(String, BackupRecord)>> = BTreeMap::new();
    for (name, record) in found {
        clusters.entry(record.cluster).or_default().push((name, record));
    }
    let mut clusters: Vec<_> = clusters.into_values().collect();
    for backups in &mut clusters {
        backups.sort_by(|(a, one), (b, other)| (one.growth(), a).cmp(&(other.growth(), b)));
    }
    clusters.sort_by_key(|backups| backups.iter().map(|(name, _)| name.clone()).max());
    clusters.into_iter().flatten().collect()
}

/// Summarizes a backup.
pub fn info(name: String, record: &BackupRecord) -> BackupInfo {
    BackupInfo { name, made: record.made, row_count: record.row_count(), size: record.size() }
}

/// Prunes old, incomplete and damaged backups, always keeping `newest`. A failed removal is reported but does
/// not block new backups.
pub async fn remove_old(location: &dyn BackupLocation, kept: usize, newest: Option<&str>) -> Result<()> {
    for name in Contents::of(location).await?.prunable(kept, newest) {
        if let Err(e) = location.remove(name).await {
            warn!(name, "an old backup cannot be removed: {e}");
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use proto::map::PartitionKind;
    use types::{Epoch, FeatureLevel, GcEpoch, Millis, PartitionId};

    use super::*;
    use crate::file;
    use crate::record::{CopiedPartition, name_at};
    use crate::verify::find;

    const DAY_MS: u64 = 24 * 3_600_000;

    /// Creates a backup with the given cluster, day, map `epoch` and command count.
    async fn put(location: &dyn BackupLocation, cluster: u8, day: u64, epoch: u64, commands: u64) -> String {
        let partition = CopiedPartition {
            id: PartitionId(0),
            kind: PartitionKind::Root,
            level: FeatureLevel::FIRST,
            commands,
            row_count: 1,
            digest: [0; 32],
            files: Vec::new(),
        };
        let record = BackupRecord {
            cluster: ClusterId([cluster; 16]),
            made: Millis(day * DAY_MS),
            epoch: Epoch(epoch),
            gc_epoch: GcEpoch(0),
            derivation: None,
            partitions: vec![partition],
        };
        let name = name_at(record.made);
        location.put(&name, record::FILE, file::wrap(&proto::encode(&record))).await.unwrap();
        name
    }

    fn location() -> Directory {
        Directory::new(&Env::simulated(1), Path::new("/backups"))
    }

    async fn names(location: &dyn BackupLocation) -> Vec<String> {
        Contents::of(location).await.unwrap().complete.into_iter().map(|(name, _)| name).collect()
    }

    #[tokio::test]
    async fn the_newest_backup_is_found_regardless_of_the_clock() {
        let location = location();
        let first = put(&location, 1, 100, 5, 10).await;
        let ahead = put(&location, 1, 400, 5, 20).await;
        let now = put(&location, 1, 101, 5, 30).await;
        assert_eq!(names(&location).await, [&first[..], &ahead, &now]);
        assert_eq!(find(&location, None).await.unwrap().0, now);
        // The backup just made is kept, along with the newest of the others.
        remove_old(&location, 2, Some(&now)).await.unwrap();
        assert_eq!(names(&location).await, [&ahead[..], &now]);
        remove_old(&location, 1, Some(&now)).await.unwrap();
        assert_eq!(names(&location).await, [&now[..]]);
        // A cluster restored from a backup has a later map and fewer commands.
        let restored = put(&location, 1, 99, 6, 3).await;
        assert_eq!(find(&location, None).await.unwrap().0, restored);
    }

    #[tokio::test]
    async fn a_damaged_backup_is_reported_and_eventually_pruned() {
        let location = location();
        for day in [1, 2, 3] {
            put(&location, 1, day, day, day).await;
        }
        let bad = name_at(Millis(2 * DAY_MS));
        for garbage in [&b""[..], b"CSBK", b"something else"] {
            location.put(&bad, record::FILE, Bytes::copy_from_slice(garbage)).await.unwrap();
            let found = Contents::of(&location).await.unwrap();
            assert_eq!((found.complete.len(), found.damaged.len()), (2, 1));
            let infos = found.infos();
            let damaged: Vec<_> = infos.iter().filter(|info| info.row_count == 0).collect();
            assert_eq!((&damaged[0].name, damaged[0].made), (&bad, Millis(2 * DAY_MS)));
            assert!(find(&location, Some(&bad)).await.is_err(), "a damaged backup cannot be restored");
        }
        remove_old(&location, 2, None).await.unwrap();
        assert_eq!(location.names().await.unwrap().len(), 3, "it is newer than a backup that is kept");
        remove_old(&location, 1, None).await.unwrap();
        assert_eq!(location.names().await.unwrap(), [name_at(Millis(3 * DAY_MS))]);
        // If the newest is damaged, the previous one is used.
        let newest = name_at(Millis(4 * DAY_MS));
        location.put(&newest, record::FILE, Bytes::from_static(b"?")).await.unwrap();
        assert_eq!(find(&location, None).await.unwrap().0, name_at(Millis(3 * DAY_MS)));
    }

    #[tokio::test]
    async fn clusters_sharing_a_location_keep_each_others_backups() {
        let location = location();
        let others = put(&location, 2, 50, 1000, 1000).await;
        let [old, new] = [put(&location, 1, 40, 1, 1).await, put(&location, 1, 60, 1, 2).await];
        assert_eq!(names(&location).await, [&others[..], &old, &new]);
        remove_old(&location, 1, None).await.unwrap();
        assert_eq!(names(&location).await, [&others[..], &new]);
    }
}
