//! Makes the automatic backups while this node leads the root partition, whatever garbage collection does.

use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard};

use access::{Action, authorize};
use futures::future::select;
use net::Caller;
use proto::backup::{BackupStatus, FetchBackupStatus};
use tracing::{debug, warn};
use types::Result;

use super::core::Metaserver;
use crate::backup_schedule::BackupSchedule;
use crate::limits::{BACKUP_CHECK_PERIOD, NODE_WATCH_PERIOD};
use crate::links::Backups;

/// Follows the backup schedule. A new leader learns where it stands from its own destination.
#[derive(Debug)]
pub(super) struct BackupScheduler {
    server: Arc<Metaserver>,
    backups: Arc<dyn Backups>,
    schedule: Mutex<BackupSchedule>,
    /// Held while the destination is read or written.
    turn: tokio::sync::Mutex<()>,
}

impl BackupScheduler {
    pub(super) fn new(server: Arc<Metaserver>, backups: Arc<dyn Backups>) -> Self {
        Self { server, backups, schedule: Mutex::default(), turn: tokio::sync::Mutex::default() }
    }

    /// Runs until the server retires. That also ends a backup in progress, which would keep the store open.
    pub(super) async fn run(self: Arc<Self>) {
        let retired = async {
            while !self.server.is_retired() {
                env::time::sleep(NODE_WATCH_PERIOD).await;
            }
        };
        select(pin!(retired), pin!(self.follow_schedule())).await;
    }

    async fn follow_schedule(&self) {
        let mut next_check = None;
        loop {
            if self.server.require_root_leader().is_ok() {
                let _turn = self.turn.lock().await;
                if next_check.is_none_or(|time| time <= env::time::now()) {
                    self.find_newest().await;
                    next_check = Some(env::time::now() + BACKUP_CHECK_PERIOD);
                }
                self.make_if_due().await;
            } else {
                (*self.schedule(), next_check) = (BackupSchedule::default(), None);
            }
            env::time::sleep(NODE_WATCH_PERIOD).await;
        }
    }

    /// Makes a backup now, which also counts as the scheduled one.
    pub(super) async fn make(&self) -> Result<()> {
        let _turn = self.turn.lock().await;
        self.make_in_turn().await
    }

    /// The state of the backups; `StaleEpoch` unless this node leads the root partition.
    pub(super) fn status(&self) -> Result<BackupStatus> {
        self.server.require_root_leader()?;
        Ok(self.schedule().status(self.server.clocks()))
    }

    pub(super) async fn fetch_backup_status(
        &self,
        caller: &Caller,
        _: FetchBackupStatus,
    ) -> Result<BackupStatus> {
        authorize(&caller.identity, Action::ViewCluster)?;
        self.status()
    }

    /// An unreadable backup counts as none, so that another is made or its failure is reported.
    async fn find_newest(&self) {
        let found = self.backups.newest().await.inspect_err(|e| debug!("cannot read the newest backup: {e}"));
        self.schedule().set_newest(found.ok().flatten().as_ref().map(|(made, map)| (*made, map)));
    }

    async fn make_if_due(&self) {
        let map = self.server.map();
        let is_due = self.schedule().is_due(&map, self.server.clocks(), self.backups.period());
        if is_due
            && let Err(e) = self.make_in_turn().await
            && self.schedule().fail(self.server.env.clock.boot(), e.message())
        {
            warn!("the automatic backup will be retried: {e}");
        }
    }

    async fn make_in_turn(&self) -> Result<()> {
        // The map from before the backup, so that a change during it leads to another.
        let map = self.server.map();
        self.backups.make().await?;
        self.schedule().succeed(self.server.env.clock.agreed(), &map);
        Ok(())
    }

    fn schedule(&self) -> MutexGuard<'_, BackupSchedule> {
        self.schedule.lock().expect("lock poisoned")
    }
}
