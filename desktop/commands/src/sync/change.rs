//! The commands that change what is synced, and how.

use std::path::{Path, PathBuf};

use ::sync::{Direction, GuardAnswer};
use daemon::change;
use daemon::control::START_HINT;
use daemon::folders::FolderChoices;
use daemon::profile::SyncProfile;
use daemon::settings::SyncLimits;
use device::SessionOptions;
use serde_json::json;
use types::{Result, printable};

use super::report::{self, limits_outcome};
use crate::args::{ConflictMode, FolderBinding, LimitArgs, Switch, SyncDirection};
use crate::output::Outcome;

impl From<FolderBinding> for FolderChoices {
    fn from(binding: FolderBinding) -> Self {
        Self {
            remote: binding.remote.map(|remote| remote.path),
            conflicted_copies: binding.conflicts.map(|mode| mode == ConflictMode::Copies),
            never_merge: binding.merge.map(|switch| switch == Switch::Off),
            direction: binding.direction.map(|direction| match direction {
                SyncDirection::Both => Direction::Both,
                SyncDirection::Upload => Direction::Upload,
                SyncDirection::Download => Direction::Download,
            }),
            exclude: binding.exclude,
            join: binding.join,
        }
    }
}

pub async fn add(
    profile: &SyncProfile,
    options: &SessionOptions,
    dir: &Path,
    binding: FolderBinding,
) -> Result<Outcome> {
    let (folder, is_running) = change::add(profile, options, dir, binding.into()).await?;
    let next = if is_running { String::new() } else { format!("\nTo start syncing, {START_HINT}.") };
    Ok(Outcome::ok(format!("added {}{next}", report::binding(&folder)), report::folder_json(&folder)))
}

pub async fn remove(profile: &SyncProfile, dir: &Path) -> Result<Outcome> {
    let (folder, renamed) = change::remove(profile, dir).await?;
    let text = format!("{} is no longer synced; no files were deleted", printable(&folder.dir));
    let mut outcome = Outcome::ok(text, report::folder_json(&folder));
    let explain = |path| {
        format!("a shared folder is now {}, so that no later sync gives it other readers", printable(path))
    };
    outcome.warnings.extend(renamed.into_iter().map(explain));
    Ok(outcome)
}

pub async fn pause(profile: &SyncProfile, dir: Option<PathBuf>) -> Result<Outcome> {
    Ok(dirs_outcome("paused", &change::pause(profile, dir).await?))
}

pub async fn resume(
    profile: &SyncProfile,
    dir: Option<PathBuf>,
    answer: Option<GuardAnswer>,
) -> Result<Outcome> {
    let (dirs, is_running) = change::resume(profile, dir, answer).await?;
    let mut outcome = dirs_outcome("resumed", &dirs);
    if !is_running {
        outcome.warnings.push(format!("sync is not running: {START_HINT}"));
    }
    Ok(outcome)
}

/// Changes the limits that are given, and reports all.
pub async fn limit(profile: &SyncProfile, given: LimitArgs) -> Result<Outcome> {
    let changed = change::limit(profile, |limits| SyncLimits {
        upload: given.upload.map_or(limits.upload, |rate| rate.0),
        download: given.download.map_or(limits.download, |rate| rate.0),
        metered: given.metered.map_or(limits.metered, |switch| switch == Switch::On),
        battery: given.battery.map_or(limits.battery, |switch| switch == Switch::On),
    });
    Ok(limits_outcome(changed.await?))
}

fn dirs_outcome(verb: &str, dirs: &[PathBuf]) -> Outcome {
    let lines: String = dirs.iter().map(|dir| format!("{verb} {}\n", printable(dir))).collect();
    Outcome::ok(lines, json!({ verb: dirs }))
}
