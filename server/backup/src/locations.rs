//! Opens backup locations, and lists and prunes their backups.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use env::Env;
use proto::backup::BackupInfo;
use tracing::warn;
use types::{ClusterId, Error, ErrorKind, Millis, Result};

use crate::file;
use crate::limits::UNFINISHED_BACKUP_GRACE_MS;
use crate::location::{BackupLocation, check_name};
use crate::record::{self, BackupRecord};
use crate::store::{StoredBackups, open_store};

/// Opens a directory or `s3://BUCKET/PREFIX`. A bucket is configured by the standard `variables`:
/// `AWS_ENDPOINT_URL`, `AWS_ACCESS_KEY_ID` and so on.
pub fn open_location(
    env: &Env,
    name: &str,
    variables: &[(String, String)],
) -> Result<Arc<dyn BackupLocation>> {
    Ok(Arc::new(StoredBackups(open_store(env, name, variables, None)?)))
}

/// Loads a backup's record; `NotFound` if the backup is incomplete.
pub async fn load_record(location: &dyn BackupLocation, name: &str) -> Result<BackupRecord> {
    let read = async || {
        let bytes = file::unwrap(location.get(name, record::FILE).await?)?;
        BackupRecord::decode(&bytes)
    };
    read().await.map_err(|e| e.context(format!("backup {name}")))
}

/// The backup with this name, or the newest one that is not damaged. `NotFound` when there is none.
pub async fn find(location: &dyn BackupLocation, name: Option<&str>) -> Result<(String, BackupRecord)> {
    if let Some(name) = name {
        check_name(name)?;
        return Ok((name.to_owned(), load_record(location, name).await?));
    }
    let Contents { mut complete, damaged, .. } = Contents::of(location).await?;
    if complete.is_empty() && damaged.is_empty() {
        return Err(Error::not_found("there is no backup in this location"));
    }
    let newest = complete.pop();
    // An unreadable backup may be the newest and intact, so a transient failure must not select an older one.
    let is_newer = |name: &String| newest.as_ref().is_none_or(|(newest, _)| name > newest);
    if let Some((_, e)) = damaged.into_iter().find(|(name, e)| e.is_transient() && is_newer(name)) {
        return Err(e.context("the newest backup cannot be read: try again, or name another one"));
    }
    newest.ok_or_else(|| Error::not_found("there is no valid backup in this location"))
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
        crate::rehearsals::demote(location, &mut found.complete).await;
        Ok(found)
    }

    /// Like [`Contents::of`], but a backup is also damaged if one of its files is missing or has the wrong size.
    pub async fn checked(location: &dyn BackupLocation) -> Result<Self> {
        let mut found = Self::of(location).await?;
        for (name, record) in std::mem::take(&mut found.complete) {
            match location.sizes(&name).await.and_then(|sizes| record.check_files(&sizes)) {
                Ok(()) => found.complete.push((name, record)),
                Err(e) => found.damaged.push((name, e)),
            }
        }
        Ok(found)
    }

    /// Like [`Contents::checked`], but only the automatic backups.
    async fn scheduled(location: &dyn BackupLocation) -> Result<Self> {
        let (mut found, mut marked) = (Self::checked(location).await?, BTreeSet::new());
        for name in location.names().await? {
            if location.sizes(&name).await.is_ok_and(|files| files.contains_key(record::SCHEDULED_FILE)) {
                marked.insert(name);
            }
        }
        found.complete.retain(|(name, _)| marked.contains(name));
        found.damaged.retain(|(name, _)| marked.contains(name));
        found.incomplete.retain(|name| marked.contains(name));
        Ok(found)
    }

    /// A cluster's newest backup that is not known to be damaged.
    pub fn newest(&self, cluster: ClusterId) -> Option<&(String, BackupRecord)> {
        self.complete.iter().rfind(|(_, record)| record.cluster == cluster)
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

    /// The backups to prune: the cluster's surplus ones, and unusable ones older than all those kept. Never
    /// `newest`, which was just made, nor one that somebody else may still be writing.
    fn prunable(&self, pruning: Pruning, newest: Option<&str>) -> Vec<&str> {
        let (mut own, others): (Vec<_>, Vec<_>) =
            self.complete.iter().partition(|(_, record)| record.cluster == pruning.cluster);
        own.sort_by_key(|(name, _)| newest == Some(name));
        let mut pruned = Vec::new();
        while own.len() > pruning.count.max(1) {
            // A burst of backups replaces its own members, not the backups of earlier days.
            let is_close = |at: &usize| own[*at].1.made.0.abs_diff(own[at - 1].1.made.0) < pruning.spacing_ms;
            let surplus = (1..own.len() - 1).find(is_close).unwrap_or(0);
            pruned.push(&own.remove(surplus).0[..]);
        }
        let Some(first) = own.into_iter().chain(others).map(|(name, _)| name).min() else { return pruned };
        let damaged = self.damaged.iter().filter(|(_, e)| !e.is_transient()).map(|(name, _)| name);
        let abandoned = self.incomplete.iter().filter(|name| {
            record::creation_time(first).since(record::creation_time(name)) >= UNFINISHED_BACKUP_GRACE_MS
        });
        pruned.extend(damaged.chain(abandoned).filter(|name| *name < first).map(|name| &name[..]));
        pruned
    }
}

/// Which automatic backups to keep.
#[derive(Clone, Copy, Debug)]
pub struct Pruning {
    /// The cluster whose backups are pruned; others may share the location.
    pub cluster: ClusterId,
    /// How many to keep; at least one always is.
    pub count: usize,
    /// A backup made less than this after its predecessor is pruned first.
    pub spacing_ms: u64,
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

/// Prunes old, incomplete and damaged automatic backups, always keeping `newest`. A failed removal is reported but
/// does not block new backups.
pub async fn remove_old(location: &dyn BackupLocation, pruning: Pruning, newest: Option<&str>) -> Result<()> {
    for name in Contents::scheduled(location).await?.prunable(pruning, newest) {
        if let Err(e) = location.remove(name).await {
            warn!(name, "an old backup cannot be removed: {e}");
        }
    }
    Ok(())
}

/// Prunes what a backup made `now` would displace, since the disk may be nearly full. In a burst that would be
/// the newest backup, which stays until its successor exists.
pub async fn make_room(location: &dyn BackupLocation, pruning: Pruning, now: Millis) -> Result<()> {
    let found = Contents::scheduled(location).await?;
    let newest = found.newest(pruning.cluster);
    if newest.is_none_or(|(_, record)| now.0.abs_diff(record.made.0) < pruning.spacing_ms) {
        return Ok(());
    }
    remove_old(location, Pruning { count: pruning.count.saturating_sub(1), ..pruning }, None).await
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use bytes::Bytes;
    use proto::map::PartitionKind;
    use types::{Epoch, FeatureLevel, GcEpoch, PartitionId};

    use super::*;
    use crate::file;
    use crate::record::{CopiedPartition, name_at};

    const DAY_MS: u64 = 24 * 3_600_000;

    /// Creates a backup with the given cluster, day, map `epoch` and command count.
    async fn put(location: &dyn BackupLocation, cluster: u8, day: u64, epoch: u64, commands: u64) -> String {
        put_at(location, cluster, Millis(day * DAY_MS), epoch, commands).await
    }

    async fn put_at(
        location: &dyn BackupLocation,
        cluster: u8,
        made: Millis,
        epoch: u64,
        commands: u64,
    ) -> String {
        let partition = CopiedPartition {
            id: PartitionId(0),
            kind: PartitionKind::Root,
            level: FeatureLevel::FIRST,
            commands,
            row_count: 1,
            digest: [0; 32],
            files: vec![4],
        };
        let record = BackupRecord {
            cluster: ClusterId([cluster; 16]),
            made,
            epoch: Epoch(epoch),
            gc_epoch: GcEpoch(0),
            derivation: None,
            partitions: vec![partition],
        };
        let name = name_at(record.made);
        location
            .put(&name, &record::rows_file(PartitionId(0), 0), Bytes::from_static(b"rows"))
            .await
            .unwrap();
        location.put(&name, record::SCHEDULED_FILE, file::wrap(&[])).await.unwrap();
        location.put(&name, record::FILE, file::wrap(&record.encode())).await.unwrap();
        name
    }

    fn keep(count: usize) -> Pruning {
        Pruning { cluster: ClusterId([1; 16]), count, spacing_ms: DAY_MS }
    }

    fn location() -> StoredBackups {
        StoredBackups(open_store(&Env::simulated(1), "/backups", &[], None).unwrap())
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
        remove_old(&location, keep(2), Some(&now)).await.unwrap();
        assert_eq!(names(&location).await, [&ahead[..], &now]);
        remove_old(&location, keep(1), Some(&now)).await.unwrap();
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
        remove_old(&location, keep(2), None).await.unwrap();
        assert_eq!(location.names().await.unwrap().len(), 3, "it is newer than a backup that is kept");
        remove_old(&location, keep(1), None).await.unwrap();
        assert_eq!(location.names().await.unwrap(), [name_at(Millis(3 * DAY_MS))]);
        // If the newest is damaged, the previous one is used.
        let newest = name_at(Millis(4 * DAY_MS));
        location.put(&newest, record::FILE, Bytes::from_static(b"?")).await.unwrap();
        assert_eq!(find(&location, None).await.unwrap().0, name_at(Millis(3 * DAY_MS)));
    }

    #[tokio::test]
    async fn a_running_backup_survives_one_that_overtakes_it() {
        let location = location();
        let [abandoned, running] = [DAY_MS, 2 * DAY_MS - 4].map(|began| name_at(Millis(began)));
        for name in [&abandoned, &running] {
            location.put(name, record::SCHEDULED_FILE, file::wrap(&[])).await.unwrap();
            location
                .put(name, &record::rows_file(PartitionId(0), 0), Bytes::from_static(b"rows"))
                .await
                .unwrap();
        }
        let finished = put(&location, 1, 2, 1, 1).await;
        remove_old(&location, keep(1), Some(&finished)).await.unwrap();
        assert_eq!(location.names().await.unwrap(), [running, finished]);
    }

    #[tokio::test]
    async fn a_burst_of_backups_keeps_those_of_earlier_days() {
        let location = location();
        for (hour, want) in [
            (0, &[0][..]),
            (24, &[0, 24]),
            (48, &[0, 24, 48]),
            (72, &[24, 48, 72]),
            (73, &[48, 72, 73]),
            (74, &[48, 72, 74]),
            (75, &[48, 72, 75]),
            (99, &[72, 75, 99]),
            (123, &[72, 99, 123]),
            (147, &[99, 123, 147]),
        ] {
            let at = |hour: &u64| Millis(hour * 3_600_000);
            make_room(&location, keep(3), at(&hour)).await.unwrap();
            let name = put_at(&location, 1, at(&hour), 1, hour).await;
            remove_old(&location, keep(3), Some(&name)).await.unwrap();
            assert_eq!(names(&location).await, Vec::from_iter(want.iter().map(at).map(name_at)), "{hour}");
        }
    }

    #[tokio::test]
    async fn a_backup_with_a_missing_or_short_file_is_damaged_and_displaces_no_other() {
        let env = Env::simulated(1);
        let location = StoredBackups(open_store(&env, "/backups", &[], None).unwrap());
        let mut all = Vec::new();
        for day in [1, 2, 3] {
            all.push(put(&location, 1, day, day, day).await);
        }
        let rows = record::rows_file(PartitionId(0), 0);
        env.disk.remove_file(&Path::new("/backups").join(&all[1]).join(&rows)).unwrap();
        location.put(&all[2], &rows, Bytes::from_static(b"ro")).await.unwrap();
        remove_old(&location, keep(1), None).await.unwrap();
        let found = Contents::checked(&location).await.unwrap();
        assert_eq!(found.newest(ClusterId([1; 16])).unwrap().0, all[0]);
        let problems = Vec::from_iter(found.damaged.iter().map(|(_, e)| e.message()));
        assert_eq!(
            problems,
            ["partition-0-000000 is missing", "partition-0-000000 has 2 bytes instead of 4"]
        );
    }

    #[tokio::test]
    async fn only_automatic_backups_are_pruned_or_counted() {
        let location = location();
        let mut all = Vec::new();
        for day in 1..=7 {
            all.push(put(&location, 1, day, day, day).await);
        }
        let [unfinished, damaged, old, pruned, kept, newest, recent] = &all[..] else { unreachable!() };
        for name in [unfinished, damaged, old, recent] {
            location.0.delete(&format!("{name}/{}", record::SCHEDULED_FILE)).await.unwrap();
        }
        location.0.delete(&format!("{unfinished}/{}", record::FILE)).await.unwrap();
        location.put(damaged, record::FILE, Bytes::from_static(b"?")).await.unwrap();
        remove_old(&location, keep(2), Some(newest)).await.unwrap();
        let but = |gone: &[&String]| Vec::from_iter(all.iter().filter(|name| !gone.contains(name)).cloned());
        assert_eq!(location.names().await.unwrap(), but(&[pruned]));
        make_room(&location, keep(2), Millis(9 * DAY_MS)).await.unwrap();
        assert_eq!(location.names().await.unwrap(), but(&[pruned, kept]));
    }

    #[tokio::test]
    async fn clusters_sharing_a_location_keep_each_others_backups() {
        let location = location();
        let others = [put(&location, 2, 49, 999, 999).await, put(&location, 2, 50, 1000, 1000).await];
        let [old, new] = [put(&location, 1, 40, 1, 1).await, put(&location, 1, 60, 1, 2).await];
        assert_eq!(names(&location).await, [&others[0][..], &others[1], &old, &new]);
        remove_old(&location, keep(1), None).await.unwrap();
        assert_eq!(names(&location).await, [&others[0][..], &others[1], &new]);
    }
}
