//! Automatic backups, made by the root leader before garbage collection deletes anything.

use std::sync::Arc;

use async_trait::async_trait;
use backup::BackupLocation;
use client::Cluster;
use proto::backup::BackupList;
use types::Result;

use crate::config::{NodeConfig, variables};

/// The backup location and retention count.
#[derive(Debug)]
pub struct OwnBackups {
    cluster: Arc<Cluster>,
    place: String,
    kept: usize,
}

impl OwnBackups {
    /// Reads the settings from the configuration.
    pub fn new(cluster: Arc<Cluster>, config: &NodeConfig) -> Self {
        Self { cluster, place: config.backups(), kept: config.gc_backups_kept as usize }
    }

    fn open(&self) -> Result<Arc<dyn BackupLocation>> {
        backup::open_location(&self.cluster.env, &self.place, &variables())
    }
}

#[async_trait]
impl metaserver::Backups for OwnBackups {
    async fn make(&self) -> Result<()> {
        let place = self.open()?;
        // Prune first, since the disk may be nearly full. The newest backup is always kept.
        backup::remove_old(&*place, self.kept.saturating_sub(1), None).await?;
        let made = backup::make(&self.cluster, &*place).await;
        let made = made.map_err(|e| e.context(format!("a backup in {}", self.place)))?;
        backup::remove_old(&*place, self.kept, Some(&made.name)).await
    }

    async fn list(&self) -> Result<BackupList> {
        Ok(BackupList {
            place: self.place.clone(),
            backups: backup::Contents::of(&*self.open()?).await?.infos(),
        })
    }
}
