//! The destination and retention of the root leader's automatic backups.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use backup::archive::ArchiveHeader;
use backup::{BackupLocation, Contents, Pruning};
use client::Cluster;
use jobs::JobBoard;
use proto::backup::BackupList;
use proto::map::ClusterMap;
use proto::upkeep::{BackupPart, PartWritten};
use types::{Error, Millis, Result};

use crate::config::{NodeConfig, variables};
use crate::limits::BACKUP_PERIOD_MAX;

/// The backup location and retention count.
#[derive(Debug)]
pub struct OwnBackups {
    cluster: Arc<Cluster>,
    jobs: JobBoard,
    place: String,
    /// Where a rehearsal keeps them instead, since `place` may be the real cluster's.
    own_place: String,
    kept: usize,
    period: Duration,
    /// The `AWS_CA_BUNDLE` to use if that variable is not set.
    ca_file: Option<String>,
}

impl OwnBackups {
    /// Reads the settings from the configuration.
    pub fn new(cluster: Arc<Cluster>, config: &NodeConfig, jobs: JobBoard) -> Self {
        let period = config.gc_period.min(BACKUP_PERIOD_MAX);
        let ca_file = config.ca_file.as_ref().map(|path| path.display().to_string());
        let own_place = NodeConfig { gc_backups: String::new(), ..config.clone() }.backups();
        Self {
            cluster,
            jobs,
            place: config.backups(),
            own_place,
            kept: config.gc_backups_kept as usize,
            period,
            ca_file,
        }
    }

    /// Where they are meant to go.
    pub async fn named_place(&self) -> Result<&str> {
        Ok(if self.place != self.own_place && self.cluster.is_rehearsal().await? {
            &self.own_place
        } else {
            &self.place
        })
    }

    /// Where they go, which is never into an archive: they are not encrypted.
    async fn place(&self) -> Result<&str> {
        let named = self.named_place().await?;
        let is_archive = named != self.own_place
            && ArchiveHeader::read(&self.cluster.env, named, &self.variables()).await.is_ok();
        Ok(if is_archive { &self.own_place } else { named })
    }

    fn variables(&self) -> Vec<(String, String)> {
        let mut variables = variables();
        variables.extend(self.ca_file.clone().map(|path| ("AWS_CA_BUNDLE".to_owned(), path)));
        variables
    }

    /// The place, if it is one that other nodes can reach by the same name.
    async fn bucket(&self) -> Result<Option<String>> {
        Ok(Some(self.place().await?.to_owned()).filter(|place| place.starts_with("s3://")))
    }

    /// Writes a file of the root leader's backup.
    pub async fn write_part(&self, bucket: &str, part: &BackupPart) -> Result<PartWritten> {
        if self.bucket().await?.as_deref() != Some(bucket) {
            return Err(Error::invalid(format!("this node's `gc.backups` is not {bucket}")));
        }
        let place = self.open().await?;
        if part.number == 0 && place.sizes(&part.name).await?.is_empty() {
            return Err(Error::invalid(format!(
                "this node finds another {bucket} than the root leader: check its endpoint"
            )));
        }
        backup::write_part(&self.cluster, &*place, part).await
    }

    /// The time and the map of this cluster's newest backup in a place.
    pub async fn newest_in(&self, place: &dyn BackupLocation) -> Result<Option<(Millis, ClusterMap)>> {
        let found = Contents::checked(place).await?;
        let Some((name, record)) = found.newest(self.cluster.map().cluster) else { return Ok(None) };
        Ok(Some((record.made, backup::read_map(place, name, record).await?)))
    }

    async fn open(&self) -> Result<Arc<dyn BackupLocation>> {
        backup::open_location(&self.cluster.env, self.place().await?, &self.variables())
    }
}

#[async_trait]
impl metaserver::Backups for OwnBackups {
    fn period(&self) -> Duration {
        self.period
    }

    async fn make(&self) -> Result<()> {
        let (cluster, spacing_ms) = (self.cluster.map().cluster, self.period.as_millis() as u64);
        let pruning = Pruning { cluster, count: self.kept, spacing_ms };
        let make = async {
            let place = self.open().await?;
            backup::make_room(&*place, pruning, self.cluster.env.clock.agreed()).await?;
            let made =
                backup::make_scheduled(&self.cluster, &*place, self.bucket().await?, &self.jobs).await?;
            backup::remove_old(&*place, pruning, Some(&made.name)).await
        };
        let name = self.place().await?;
        make.await.map_err(|e| e.context(format!("a backup in {name}")))
    }

    async fn newest(&self) -> Result<Option<(Millis, ClusterMap)>> {
        self.newest_in(&*self.open().await?).await
    }

    async fn list(&self) -> Result<BackupList> {
        Ok(BackupList {
            place: self.place().await?.to_owned(),
            backups: Contents::checked(&*self.open().await?).await?.infos(),
        })
    }
}
