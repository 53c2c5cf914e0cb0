//! The changes that the commands and the app can make: each edits the settings file, asks the daemon, or both.

use std::path::{Path, PathBuf};

use device::SessionOptions;
use sync::GuardAnswer;
use types::{Error, Result};

use crate::control::{ControlRequest, ask, ask_if_running};
use crate::folders::{self, FolderChoices};
use crate::profile::{SyncProfile, resolved_dir};
use crate::settings::{FolderEntry, SyncLimits};

/// Tells the daemon to apply the settings. Returns false if no daemon is running.
pub async fn reload(profile: &SyncProfile, start: Option<PathBuf>) -> Result<bool> {
    Ok(ask_if_running::<()>(profile, &ControlRequest::Reload { start }).await?.is_some())
}

/// Adds a folder, or changes its options. Also returns whether a daemon is running.
pub async fn add(
    profile: &SyncProfile,
    options: &SessionOptions,
    dir: &Path,
    choices: FolderChoices,
) -> Result<(FolderEntry, bool)> {
    let folder = folders::add(profile, options, dir, choices).await?;
    let is_running = reload(profile, Some(folder.dir.clone())).await?;
    Ok((folder, is_running))
}

/// Stops syncing a folder, and deletes none of its files. Also returns the subfolders that got ignored names.
pub async fn remove(profile: &SyncProfile, dir: &Path) -> Result<(FolderEntry, Vec<PathBuf>)> {
    let folder = profile.edit(|settings| settings.remove(&resolved_dir(dir)?)).await?;
    reload(profile, None).await?;
    let renamed = sync::keep_withheld(env::volume::real(), &folder.dir, profile.env.clock.wall())?;
    folders::forget(&*profile.env.disk, &folder.dir)?;
    Ok((folder, renamed))
}

/// Pauses one folder or all, and returns them.
pub async fn pause(profile: &SyncProfile, dir: Option<PathBuf>) -> Result<Vec<PathBuf>> {
    let dirs = profile.edit(|settings| Ok(settings.set_paused(dir.as_deref(), true))).await?;
    reload(profile, None).await?;
    Ok(dirs)
}

/// Resumes one folder or all. Returns them, and whether a daemon is running. An answer to a guard needs one.
pub async fn resume(
    profile: &SyncProfile,
    dir: Option<PathBuf>,
    answer: Option<GuardAnswer>,
) -> Result<(Vec<PathBuf>, bool)> {
    let dirs = profile.edit(|settings| Ok(settings.set_paused(dir.as_deref(), false))).await?;
    let request = ControlRequest::Resume { dir, answer };
    let reply = match answer {
        Some(_) => Some(ask::<()>(profile, &request).await?),
        None => ask_if_running(profile, &request).await?,
    };
    Ok((dirs, reply.is_some()))
}

/// Changes the limits, and returns the new ones.
pub async fn limit(
    profile: &SyncProfile,
    change: impl FnOnce(SyncLimits) -> SyncLimits,
) -> Result<SyncLimits> {
    let edit = profile.edit(|settings| {
        settings.limits = change(settings.limits);
        Ok(settings.limits)
    });
    let limits = edit.await?;
    reload(profile, None).await?;
    Ok(limits)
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
