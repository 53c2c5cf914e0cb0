//! The mount that the daemon keeps at the place in its settings. Its status has the form of a synced folder's.

#[cfg(target_os = "linux")]
mod linux;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use device::SessionOptions;
use env::Env;
use env::task::{self, JoinHandle};
use sync::{FolderStatus, GuardAnswer};
use tokio::sync::{Mutex, mpsc, watch};
use types::{Error, Result};

use crate::limits::SYNC_CLICK_COUNT_MAX;
use crate::report::FolderReport;

/// The status of the mount, if one is wanted.
pub type MountReports = Arc<watch::Sender<Option<FolderReport>>>;

/// At most one mount.
#[derive(Default)]
pub struct AppMount {
    pub reports: MountReports,
    running: Mutex<Option<RunningMount>>,
}

struct RunningMount {
    dir: PathBuf,
    /// Closing it unmounts.
    answers: mpsc::Sender<GuardAnswer>,
    task: JoinHandle<()>,
}

impl AppMount {
    /// Unmounts unless the mount is at `wanted`, and begins to mount there.
    pub async fn apply(&self, env: &Env, options: &SessionOptions, wanted: Option<&Path>) {
        let mut running = self.running.lock().await;
        if let Some(RunningMount { answers, task, .. }) = running.take_if(|old| Some(&*old.dir) != wanted) {
            drop(answers);
            _ = task.await;
            self.reports.send_replace(None);
        }
        if let Some(dir) = wanted.filter(|_| running.is_none()) {
            let (answers, answered) = mpsc::channel(SYNC_CLICK_COUNT_MAX);
            let report =
                FolderReport { dir: dir.to_owned(), remote: "/".to_owned(), status: FolderStatus::default() };
            self.reports.send_replace(Some(report));
            let task = task::spawn(keep(
                env.clone(),
                options.clone(),
                dir.to_owned(),
                self.reports.clone(),
                answered,
            ));
            *running = Some(RunningMount { dir: dir.to_owned(), answers, task });
        }
    }

    /// Confirms or undoes the held deletions.
    pub async fn answer(&self, answer: GuardAnswer) -> Result<()> {
        let running = self.running.lock().await;
        let sent = running.as_ref().and_then(|running| running.answers.try_send(answer).ok());
        sent.ok_or_else(|| Error::unavailable("the mount is busy or has ended: try again"))
    }
}

#[cfg(target_os = "linux")]
use linux::keep;

/// The settings refuse a mount on other systems.
#[cfg(not(target_os = "linux"))]
fn keep(
    _: Env,
    _: SessionOptions,
    _: PathBuf,
    _: MountReports,
    _: mpsc::Receiver<GuardAnswer>,
) -> impl Future<Output = ()> {
    std::future::ready(())
}
