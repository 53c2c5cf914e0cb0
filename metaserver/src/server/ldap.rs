//! Has the LDAP directory read from time to time, while this node leads the root partition.

use std::sync::{Arc, Mutex};

use access::{Action, authorize};
use net::Caller;
use proto::roster::{ControlDirectory, DirectoryStatus};
use tracing::warn;
use types::{Error, Result};

use super::core::Metaserver;
use crate::limits::NODE_WATCH_PERIOD;
use crate::links::Directory;

/// Keeps the outcome of the last read.
#[derive(Debug)]
pub(super) struct DirectoryReader {
    server: Arc<Metaserver>,
    directory: Option<Arc<dyn Directory>>,
    status: Mutex<DirectoryStatus>,
    /// Held during a read.
    reading: tokio::sync::Mutex<()>,
}

impl DirectoryReader {
    pub(super) fn new(server: Arc<Metaserver>, directory: Option<Arc<dyn Directory>>) -> Self {
        let mut status = DirectoryStatus::default();
        status.server = directory.as_ref().map(|directory| directory.describe().0).unwrap_or_default();
        Self { server, directory, status: Mutex::new(status), reading: Default::default() }
    }

    pub(super) fn is_configured(&self) -> bool {
        self.directory.is_some()
    }

    pub(super) async fn run(self: Arc<Self>) {
        let Some(directory) = &self.directory else { return };
        let (period, mut last) = (directory.describe().1, None::<env::time::Instant>);
        while !self.server.is_retired() {
            if self.server.require_root_leader().is_ok() && last.is_none_or(|last| last.elapsed() >= period) {
                last = Some(env::time::now());
                self.read(&**directory).await;
            }
            env::time::sleep(NODE_WATCH_PERIOD).await;
        }
    }

    async fn read(&self, directory: &dyn Directory) {
        let (_one, now) = (self.reading.lock().await, self.server.env.clock.wall());
        let outcome = directory.reconcile().await;
        let mut status = self.status.lock().expect("lock poisoned");
        let failure = outcome.as_ref().err().map(|e| e.message().to_owned());
        if let Some(failure) = failure.as_ref().filter(|_| failure != status.failure) {
            warn!("the directory is not applied: {failure}");
        }
        (status.tried, status.failure) = (Some(now), failure);
        if let Ok((summary, problems)) = outcome {
            (status.applied, status.summary, status.problems) = (Some(now), summary, problems);
        }
    }

    pub(super) async fn control(
        self: &Arc<Self>,
        caller: &Caller,
        request: ControlDirectory,
    ) -> Result<DirectoryStatus> {
        authorize(caller.who(), Action::AdministerCluster)?;
        self.server.require_root_leader()?;
        if request.0 {
            let none = || Error::conflict("no LDAP server is set up: add an [ldap] table to every meta node");
            let (reader, directory) = (self.clone(), self.directory.clone().ok_or_else(none)?);
            // It goes on if the caller stops waiting.
            let _ =
                net::without_permit(env::task::spawn(async move { reader.read(&*directory).await })).await?;
        }
        Ok(self.status.lock().expect("lock poisoned").clone())
    }
}
