//! What the cluster knows of its own restores.

use proto::archive::{FetchRestores, RestoreList};
use types::{Error, Result};

use crate::cluster::Cluster;

impl Cluster {
    /// Only a cluster that was restored has to be asked.
    pub async fn fetch_restores(&self) -> Result<RestoreList> {
        if !self.map().epoch.is_restored() {
            return Ok(RestoreList::default());
        }
        self.ask_root(&FetchRestores).await
    }

    /// Whether it was restored for a trial, and so changes nothing outside itself.
    pub async fn is_rehearsal(&self) -> Result<bool> {
        Ok(self.fetch_restores().await?.is_rehearsal)
    }

    /// Comes before whatever leaves the cluster. `Unavailable` in a rehearsal.
    pub async fn may_send(&self) -> Result<()> {
        match self.is_rehearsal().await? {
            true => Err(Error::unavailable(
                "this cluster is a rehearsal, and sends nothing: see `cloudsync admin archive end-rehearsal`",
            )),
            false => Ok(()),
        }
    }
}
