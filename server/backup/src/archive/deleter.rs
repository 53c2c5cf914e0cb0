//! One node's deletions of archived chunks. No store refuses what a paused process sends on waking, so a deletion that
//! may have been late is followed by a drill.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use client::Cluster;
use env::task::{blocking, spawn};
use env::time::{sleep, timeout};
use proto::archive::{ArchiveTask, ArchiveTaskDone};
use tracing::warn;
use types::{Error, ErrorKind, Millis, Result, Scope};

use super::objects::Archive;
use crate::limits::{DELETE_MARGIN_MS, DELETE_TIME_MAX, DOUBT_DRILL_COUNT_MAX, DOUBT_DRILL_PAUSE};

#[derive(Clone, Debug)]
pub struct Deleter {
    cluster: Arc<Cluster>,
    /// It has an empty file for each batch that is not known to have ended in time.
    dir: PathBuf,
}

impl Deleter {
    /// Also looks after the batches that a killed process has left.
    pub fn start(cluster: Arc<Cluster>, dir: PathBuf) -> Self {
        let names = cluster.env.disk.read_dir(&dir);
        let is_in_doubt =
            names.as_ref().map_or_else(|e| e.kind() != io::ErrorKind::NotFound, |all| !all.is_empty());
        let left = Vec::from_iter(names.iter().flatten().map(|name| dir.join(name)));
        let deleter = Self { cluster, dir };
        if is_in_doubt {
            spawn(deleter.clone().drill(left));
        }
        deleter
    }

    /// Deletes chunks unless it is too late for that. It goes on without its caller, who may have been replaced.
    pub async fn delete(&self, archive: &Archive, names: Vec<(u128, Scope)>, until: Millis) -> Result<()> {
        let (deleter, archive) = (self.clone(), archive.clone());
        spawn(async move { deleter.run(&archive, &names, until).await }).await.map_err(|_| late())?
    }

    async fn run(self, archive: &Archive, names: &[(u128, Scope)], until: Millis) -> Result<()> {
        let (env, dir) = (&self.cluster.env, self.dir.clone());
        let marker = dir.join(format!("{:016x}", env.random.u64()));
        let (disk, path) = (env.disk.clone(), marker.clone());
        blocking(move || Ok(disk.create_dir_durably(&dir).and_then(|()| disk.write_atomic(&path, &[]))?))
            .await?;
        let left = Duration::from_millis(until.since(env.clock.agreed())).min(DELETE_TIME_MAX);
        if left.is_zero() {
            self.forget(vec![marker]).await;
            return Err(late());
        }
        let done = timeout(left, archive.delete_chunks(names)).await;
        match env.clock.agreed().since(until) > DELETE_MARGIN_MS {
            true => drop(spawn(self.drill(vec![marker]))),
            false => self.forget(vec![marker]).await,
        }
        done.map_err(|_| late())?
    }

    /// A drill finds the objects that files need, and has them written again. A new leader forgets what it has found.
    async fn drill(self, markers: Vec<PathBuf>) {
        warn!("this node was paused or killed while it pruned the archive, so it runs a drill");
        let mut failed_count = 0;
        while failed_count < DOUBT_DRILL_COUNT_MAX {
            match self.cluster.run_archive_task(ArchiveTask::Drill { is_full: false }).await {
                Ok(ArchiveTaskDone::Drilled(report)) if report.problem.is_some() => failed_count += 1,
                Err(e) if e.is_transient() => {}
                // `NotFound` says that there is no archive any more.
                Err(e) if e.kind() != ErrorKind::NotFound => {
                    return warn!("the drill failed, and is repeated at the next start: {e}");
                }
                _ => break,
            }
            sleep(DOUBT_DRILL_PAUSE).await;
        }
        self.forget(markers).await;
    }

    /// A marker that stays only costs a drill.
    async fn forget(&self, markers: Vec<PathBuf>) {
        let disk = self.cluster.env.disk.clone();
        let _ = blocking(move || Ok(markers.iter().try_for_each(|path| disk.remove_file(path))?)).await;
    }
}

fn late() -> Error {
    Error::unavailable("the deletions have not ended in time")
}
