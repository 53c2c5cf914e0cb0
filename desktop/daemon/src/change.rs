//! The changes that the commands and the app can make: each edits the settings file, asks the daemon, or both.

use std::path::{Path, PathBuf};

use device::SessionOptions;
use sync::GuardAnswer;
use types::{Error, Result, printable};

use crate::control::{ControlRequest, ask, ask_if_running};
use crate::folders::{self, FolderChoices};
use crate::profile::{SyncProfile, resolved_dir};
use crate::settings::{FolderEntry, SyncLimits, SyncSettings};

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
    sync::end_locks(env::volume::real(), &folder.dir)?;
    let renamed = sync::keep_withheld(env::volume::real(), &folder.dir, profile.env.clock.wall())?;
    folders::forget(&*profile.env.disk, &folder.dir)?;
    Ok((folder, renamed))
}

/// Moves a synced folder, or tells sync where its user has moved it. Returns it at its new place.
pub async fn move_folder(profile: &SyncProfile, from: &Path, to: &Path) -> Result<FolderEntry> {
    let (from, to) = (resolved_dir(from)?, resolved_dir(to)?);
    let relocate = |settings: &mut SyncSettings, paused| {
        let folder = FolderEntry { dir: to.clone(), paused, ..settings.remove(&from)? };
        if !settings.insert(&folder)? {
            return Err(Error::exists(format!("{} is synced already", printable(&to))));
        }
        Ok(folder)
    };
    let stop = profile.edit(|settings| {
        relocate(&mut settings.clone(), true)?;
        let was_paused = settings.containing_folder(&from)?.0.paused;
        settings.set_paused(Some(&from), true);
        Ok(was_paused)
    });
    let was_paused = stop.await?;
    reload(profile, None).await?;
    let moved = profile.edit(|settings| {
        let moved = folders::move_dir(profile, &from, &to);
        settings.set_paused(Some(&from), was_paused);
        Ok(moved.and_then(|()| relocate(settings, was_paused)))
    });
    let moved = moved.await?;
    reload(profile, moved.is_ok().then_some(to)).await?;
    moved
}

/// Has the daemon mount all of the user's files at `dir`, or nowhere.
pub async fn set_mount(profile: &SyncProfile, dir: Option<PathBuf>) -> Result<()> {
    let dir = dir.as_deref().map(resolved_dir).transpose()?;
    if let Some(dir) =
        dir.as_ref().filter(|dir| profile.env.disk.read_dir(dir).is_ok_and(|names| !names.is_empty()))
    {
        return Err(Error::invalid(format!(
            "{} is not empty: choose an empty or a new folder",
            printable(dir)
        )));
    }
    let edit = profile.edit(|settings| {
        settings.mount = dir;
        Ok(())
    });
    edit.await?;
    reload(profile, None).await.map(drop)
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
