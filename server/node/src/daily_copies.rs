//! Makes the archive's bases the automatic backups, where `gc.backups` names the archive.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use backup::Contents;
use backup::archive::Archive;
use metaserver::Backups;
use proto::backup::BackupList;
use proto::map::ClusterMap;
use types::{Millis, Result};

use crate::archives::OwnArchives;
use crate::backups::OwnBackups;

/// The copies of the metadata that garbage collection and the backup schedule rely on.
#[derive(Debug)]
pub struct DailyCopies {
    pub backups: Arc<OwnBackups>,
    pub archives: Arc<OwnArchives>,
}

impl DailyCopies {
    /// The archive, if it is on and is where the backups go.
    async fn archive(&self) -> Result<Option<Archive>> {
        self.archives.open_if_at(self.backups.named_place().await?).await
    }
}

#[async_trait]
impl Backups for DailyCopies {
    fn period(&self) -> Duration {
        self.backups.period()
    }

    async fn make(&self) -> Result<()> {
        match self.archive().await? {
            Some(_) => self.archives.make_base().await.map_err(|e| e.context("a backup in the archive")),
            None => self.backups.make().await,
        }
    }

    async fn newest(&self) -> Result<Option<(Millis, ClusterMap)>> {
        match self.archive().await? {
            Some(archive) => self.backups.newest_in(&archive.as_backups()).await,
            None => self.backups.newest().await,
        }
    }

    async fn list(&self) -> Result<BackupList> {
        let Some(archive) = self.archive().await? else { return self.backups.list().await };
        let backups = Contents::checked(&archive.as_backups()).await?.infos();
        Ok(BackupList { place: self.backups.named_place().await?.to_owned(), backups })
    }
}
