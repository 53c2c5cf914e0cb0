//! The daemon's connection to the cluster, on which it starts folders.

use std::sync::Arc;

use client::FileTransfers;
use device::{Session, SessionOptions};
use env::Env;
use sync::{ClusterRemote, FolderConfig, SyncedFolder};
use types::{Error, Result};

use crate::settings::{FolderEntry, SyncLimits};

/// Overrides the machine's id, for containers that get a new one at every start.
const MACHINE_VARIABLE: &str = "CLOUDSYNC_MACHINE_ID";

/// One sign-in's connection.
pub struct Uplink {
    pub session: Session,
    remote: Arc<ClusterRemote>,
    transfers: Arc<FileTransfers>,
    cluster: String,
    device: String,
}

impl Uplink {
    /// Connects with the credential file as it is now.
    pub async fn open(env: &Env, options: &SessionOptions) -> Result<Self> {
        let session = Session::open(env, options, false).await?;
        let transfers = Arc::new(FileTransfers::new(session.cluster.clone(), session.blocks()));
        let remote = ClusterRemote::new(session.cluster.clone(), transfers.clone());
        Ok(Self {
            remote: Arc::new(remote.with_login(session.login().ok().cloned())),
            transfers,
            cluster: session.cluster.map().cluster.to_string(),
            device: session.device_name().await,
            session,
        })
    }

    /// Applies the bandwidth limits to all folders.
    pub fn set_limits(&self, limits: SyncLimits) {
        self.transfers.set_limits(limits.upload, limits.download);
    }

    /// Starts a folder in the paused state.
    pub fn start(&self, env: &Env, entry: &FolderEntry) -> Result<SyncedFolder> {
        if entry.cluster != self.cluster {
            return Err(Error::invalid(
                "this folder belongs to another cluster: sign in there, or remove the folder and add it again",
            ));
        }
        let (namespace, path) = entry.remote_location()?;
        let config = FolderConfig {
            root: entry.dir.clone(),
            namespace,
            path,
            device: self.device.clone(),
            machine: machine_id(),
            conflict_copies: entry.conflicted_copies,
            merges: !entry.never_merge,
            direction: entry.direction,
            excluded_at_first: entry.excluded_at_first.clone(),
            joins: entry.join,
            is_paused: true,
            database: None,
        };
        Ok(SyncedFolder::start(env.clone(), env::volume::real(), self.remote.clone(), config))
    }
}

fn machine_id() -> String {
    let id = std::env::var(MACHINE_VARIABLE).ok().or_else(env::process::machine_id);
    id.filter(|id| !id.is_empty()).unwrap_or_else(env::process::host_name)
}
