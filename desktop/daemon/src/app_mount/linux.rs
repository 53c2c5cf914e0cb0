//! Runs the app's mount, and mounts again after a failure.

use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use ::mount::{Mount, MountConfig, MountRequest, MountStatus, UnsentAction, UnsentReason};
use device::SessionOptions;
use env::{Env, time};
use sync::{FolderState, FolderStatus, Guard, GuardAnswer, SyncProblem};
use tokio::sync::{mpsc, watch};
use types::{Error, ErrorKind, Path, Result};

use crate::limits::{MOUNT_CACHE_SIZE, MOUNT_UNSENT_PERIOD, SYNC_DISPLAY_PAUSE, SYNC_RETRY_PAUSE_MAX};
use crate::mount::{places, start};
use crate::report::FolderReport;

type Answers = mpsc::Receiver<GuardAnswer>;

/// Keeps the user's files mounted at `dir` until `answers` is closed.
pub async fn keep(
    env: Env,
    options: SessionOptions,
    dir: PathBuf,
    reports: Arc<watch::Sender<Option<FolderReport>>>,
    mut answers: Answers,
) {
    let show = |status: FolderStatus| {
        let report = Some(FolderReport { dir: dir.clone(), remote: "/".to_owned(), status });
        reports.send_if_modified(|shown| std::mem::replace(shown, report.clone()) != report);
    };
    while let Err(error) = Box::pin(run(&env, &options, &dir, &show, &mut answers)).await {
        let state = if error.is_transient() { FolderState::Offline } else { FolderState::Attention };
        let is_denied = error.kind() == ErrorKind::Denied;
        show(FolderStatus {
            state,
            is_denied,
            error: Some(error.message().to_owned()),
            ..FolderStatus::default()
        });
        if time::timeout(SYNC_RETRY_PAUSE_MAX, answers.recv()).await.is_ok_and(|answer| answer.is_none()) {
            return;
        }
    }
}

async fn run(
    env: &Env,
    options: &SessionOptions,
    dir: &LocalPath,
    show: &impl Fn(FolderStatus),
    answers: &mut Answers,
) -> Result<()> {
    let config = MountConfig {
        dir: dir.to_owned(),
        remote: Path::root(),
        state_dir: places::default_state_dir(env, options, dir)?,
        authority: places::authority(env, options)?,
        cache_size: MOUNT_CACHE_SIZE,
        pins: Vec::new(),
        is_read_only: false,
        guards_deletions: true,
    };
    let (mut mount, _socket) = start(env, options, &config).await?;
    let ended = follow(&mut mount, show, answers).await;
    mount.stop().await.and(ended)
}

async fn follow(mount: &mut Mount, show: &impl Fn(FolderStatus), answers: &mut Answers) -> Result<()> {
    let (control, mut request) = (mount.control(), MountRequest::default());
    let mut changes = control.changes();
    loop {
        changes.mark_unchanged();
        let status = control.serve(std::mem::take(&mut request)).await?;
        let has_set_aside = status.set_aside.is_some();
        show(as_folder(status));
        tokio::select! {
            () = time::sleep(MOUNT_UNSENT_PERIOD), if has_set_aside => {}
            _ = changes.changed() => time::sleep(SYNC_DISPLAY_PAUSE).await,
            () = mount.unmounted() => return Err(Error::conflict("another program has unmounted it: it is mounted again shortly")),
            answer = answers.recv() => match answer {
                Some(GuardAnswer::Delete) => request.action = Some(UnsentAction::Delete),
                Some(GuardAnswer::Restore) => (request.action, request.acknowledges) = (Some(UnsentAction::Restore), true),
                None => return Ok(()),
            },
        }
    }
}

fn as_folder(mount: MountStatus) -> FolderStatus {
    let problems = mount.changes.into_iter().filter_map(|change| {
        let message = match change.reason {
            UnsentReason::Refused => change.detail,
            UnsentReason::LocalName => {
                "it has a temporary name, and is uploaded once it is renamed".to_owned()
            }
            UnsentReason::Waiting if !change.detail.is_empty() => change.detail,
            UnsentReason::Held | UnsentReason::Waiting => return None,
        };
        Some(SyncProblem { path: change.path.trim_start_matches('/').to_owned(), message })
    });
    let set_aside = mount.set_aside.map(|dir| SyncProblem {
        path: "Unsent".to_owned(),
        message: format!("work that could not be sent is in {dir}: move it out, or delete it"),
    });
    let stuck = mount.refused + u64::from(set_aside.is_some());
    let problems = Vec::from_iter(set_aside.into_iter().chain(problems));
    let held = (mount.held > 0).then_some(Guard::MassDeletion { count: mount.held });
    let guard = held.or(mount.cluster_restored.then_some(Guard::ClusterRestored));
    let state = match () {
        () if guard.is_some() || mount.is_denied || stuck > 0 || !mount.alarms.is_empty() => {
            FolderState::Attention
        }
        () if mount.is_offline => FolderState::Offline,
        () if mount.waiting > 0 => FolderState::Syncing,
        () => FolderState::Synced,
    };
    FolderStatus {
        state,
        pending: mount.pending - mount.local_name,
        problem_count: (stuck + mount.local_name).max(problems.len() as u64),
        problems,
        guard,
        alarms: mount.alarms,
        locks: mount.locks,
        error: mount.is_denied.then(|| "this device was signed out, or has lost its access".to_owned()),
        is_denied: mount.is_denied,
        ..FolderStatus::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_that_was_set_aside_needs_attention() {
        assert_eq!(as_folder(MountStatus::default()).state, FolderState::Synced);
        let set_aside = Some("/state/Unsent".to_owned());
        let status = as_folder(MountStatus { set_aside, ..MountStatus::default() });
        assert_eq!((status.state, status.problem_count), (FolderState::Attention, 1));
        assert!(status.problems[0].message.contains("/state/Unsent"));
    }
}
