//! The changes that the commands and the app can make: each edits the settings file, asks the daemon, or both.

use std::path::{Path, PathBuf};

use ::sync::GuardAnswer;
use serde_json::json;
use types::{Error, Result, printable};

use super::control::{ControlRequest, START_HINT, ask, ask_if_running};
use super::folders;
use super::profile::{SyncProfile, resolved_dir};
use super::report::{self, limits_outcome};
use crate::args::{FolderBinding, Global, LimitArgs, Switch};
use crate::output::Outcome;

/// Tells the daemon to apply the settings. Returns false if no daemon is running.
pub async fn reload(profile: &SyncProfile, start: Option<PathBuf>) -> Result<bool> {
    Ok(ask_if_running::<()>(profile, &ControlRequest::Reload { start }).await?.is_some())
}

/// Adds a folder, or changes its options.
pub async fn add(
    profile: &SyncProfile,
    global: &Global,
    dir: &Path,
    binding: FolderBinding,
) -> Result<Outcome> {
    let folder = folders::add(profile, global, dir, binding).await?;
    let is_running = reload(profile, Some(folder.dir.clone())).await?;
    let next = if is_running { String::new() } else { format!("\nTo start syncing, {START_HINT}.") };
    Ok(Outcome::ok(format!("added {}{next}", report::binding(&folder)), report::folder_json(&folder)))
}

/// Stops syncing a folder, and deletes none of its files.
pub async fn remove(profile: &SyncProfile, dir: &Path) -> Result<Outcome> {
    let folder = profile.edit(|settings| settings.remove(&resolved_dir(dir)?)).await?;
    reload(profile, None).await?;
    folders::forget(&*profile.env.disk, &folder.dir)?;
    let text = format!("{} is no longer synced; no files were deleted", printable(&folder.dir));
    Ok(Outcome::ok(text, report::folder_json(&folder)))
}

/// Pauses one folder or all.
pub async fn pause(profile: &SyncProfile, dir: Option<PathBuf>) -> Result<Outcome> {
    let dirs = profile.edit(|settings| Ok(settings.set_paused(dir.as_deref(), true))).await?;
    reload(profile, None).await?;
    Ok(dirs_outcome("paused", &dirs))
}

/// Resumes one folder or all. An answer to a guard needs the daemon.
pub async fn resume(
    profile: &SyncProfile,
    dir: Option<PathBuf>,
    answer: Option<GuardAnswer>,
) -> Result<Outcome> {
    let dirs = profile.edit(|settings| Ok(settings.set_paused(dir.as_deref(), false))).await?;
    let request = ControlRequest::Resume { dir, answer };
    let mut outcome = dirs_outcome("resumed", &dirs);
    if answer.is_some() {
        ask::<()>(profile, &request).await?;
    } else if ask_if_running::<()>(profile, &request).await?.is_none() {
        outcome.warnings.push(format!("sync is not running: {START_HINT}"));
    }
    Ok(outcome)
}

/// Changes the limits that are given, and reports all.
pub async fn limit(profile: &SyncProfile, change: LimitArgs) -> Result<Outcome> {
    let edit = profile.edit(|settings| {
        let limits = &mut settings.limits;
        limits.upload = change.upload.map_or(limits.upload, |rate| rate.0);
        limits.download = change.download.map_or(limits.download, |rate| rate.0);
        limits.metered = change.metered.map_or(limits.metered, |switch| switch == Switch::On);
        limits.battery = change.battery.map_or(limits.battery, |switch| switch == Switch::On);
        Ok(*limits)
    });
    let limits = edit.await?;
    reload(profile, None).await?;
    Ok(limits_outcome(limits))
}

/// Leaves a directory out on this device, or includes it again. `inner` is relative to the folder `dir`.
pub async fn set_excluded(profile: &SyncProfile, dir: &Path, inner: &str, is_excluded: bool) -> Result<()> {
    if inner.is_empty() {
        return Err(Error::invalid("a whole folder cannot be excluded: pause or remove it"));
    }
    let request = ControlRequest::Exclude { dir: dir.to_owned(), path: inner.to_owned(), is_excluded };
    ask::<()>(profile, &request).await?;
    if !is_excluded && profile.edit(|settings| Ok(settings.forget_exclusion(dir, inner))).await? {
        reload(profile, None).await?;
    }
    Ok(())
}

fn dirs_outcome(verb: &str, dirs: &[PathBuf]) -> Outcome {
    let lines: String = dirs.iter().map(|dir| format!("{verb} {}\n", printable(dir))).collect();
    Outcome::ok(lines, json!({ verb: dirs }))
}
