//! Runs one identity's synced folders.
//!
//! Owns: when to connect, and starting and stopping folders so that they match the settings file and the sign-in.
//! Knows nothing of: sockets, signals, status display.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use device::{Session, SessionOptions, credentials};
use futures::future::{self, FutureExt};
use sync::{FolderState, FolderStatus, GuardAnswer, SyncedFolder};
use tokio::sync::{Mutex, Notify, watch};
use types::{Error, ErrorKind, Result, printable};

use crate::app_mount::AppMount;
use crate::power::is_on_battery;
use crate::profile::SyncProfile;
use crate::report::{DaemonReport, FolderReport};
use crate::settings::{FolderEntry, SyncLimits};
use crate::uplink::Uplink;

/// Runs the folders in a settings file.
pub struct SyncDaemon {
    pub profile: SyncProfile,
    /// The command's options, with the profile's credential file.
    pub options: SessionOptions,
    /// The credential file as of the latest connection attempt. Held during one, which must not block other requests.
    connecting: Mutex<Vec<u8>>,
    /// Held while folders are started or stopped.
    inputs: Mutex<DaemonInputs>,
    roster: watch::Sender<FolderRoster>,
    pub mount: AppMount,
    quit: Notify,
}

/// The inputs, other than the settings, that decide which folders run.
struct DaemonInputs {
    /// `None` runs all folders.
    only: Option<BTreeSet<PathBuf>>,
    /// The connection, or why there is none.
    uplink: Result<Uplink>,
    is_stopped: bool,
}

/// The folders as last started, each with its handle or the reason why it has none.
#[derive(Clone, Default)]
struct FolderRoster {
    folders: Vec<(FolderEntry, Result<SyncedFolder>)>,
    limits: SyncLimits,
    /// The connection that they use, or why there is none; `None` while it is being made.
    session: Option<Result<Session>>,
}

impl SyncDaemon {
    /// Creates a daemon for one folder or for all. Nothing runs until [`Self::connect`] succeeds.
    pub fn new(profile: &SyncProfile, options: &SessionOptions, only: Option<PathBuf>) -> Self {
        let uplink = Err(connecting());
        let inputs = DaemonInputs { only: only.map(|dir| [dir].into()), uplink, is_stopped: false };
        Self {
            profile: profile.clone(),
            options: SessionOptions { credentials: Some(profile.credentials.clone()), ..options.clone() },
            connecting: Mutex::default(),
            inputs: Mutex::new(inputs),
            roster: watch::Sender::default(),
            mount: AppMount::default(),
            quit: Notify::new(),
        }
    }

    /// Makes one attempt to connect, unless already connected with the current credentials, and starts the folders.
    pub async fn connect(&self) -> Result<()> {
        let mut used = self.connecting.lock().await;
        // Without a file there is nothing to connect with, and the cluster tells the folders of a sign-out.
        let current = self.profile.env.disk.read(&self.profile.credentials).unwrap_or_else(|_| used.clone());
        if current == *used && self.inputs.lock().await.uplink.is_ok() {
            self.roster.send_modify(|_| {}); // The app shows whether the file exists.
            return Ok(());
        }
        let uplink = Uplink::open(&self.profile.env, &self.options).await;
        let connected = uplink.as_ref().map(drop).map_err(Error::clone);
        let mut inputs = self.inputs.lock().await;
        future::join_all(self.handles(None).iter().map(SyncedFolder::stop)).await;
        self.roster.send_modify(|roster| {
            roster.folders.iter_mut().for_each(|(_, folder)| *folder = Err(connecting()));
            roster.session = None;
        });
        if current != *used && !used.is_empty() {
            self.mount_at(None).await;
        }
        (inputs.uplink, *used) = (uplink, current);
        self.apply(&inputs).await.and(connected)
    }

    /// Applies the settings file. `start` names a folder to run even if the daemon was started for another.
    pub async fn reload(&self, start: Option<PathBuf>) -> Result<()> {
        let mut inputs = self.inputs.lock().await;
        inputs.only.iter_mut().for_each(|only| only.extend(start.clone()));
        self.apply(&inputs).await
    }

    /// Stops all folders permanently.
    pub async fn stop(&self) {
        let mut inputs = self.inputs.lock().await;
        inputs.is_stopped = true;
        let folders = self.handles(None);
        tokio::join!(future::join_all(folders.iter().map(SyncedFolder::stop)), self.mount_at(None));
    }

    /// Signs the device out, after the mount has sent what it can. The folders stay, for the next sign-in.
    pub async fn sign_out(&self) -> Result<()> {
        self.mount_at(None).await;
        let ended = async { self.session()?.sign_out().await }.await;
        let ended = match ended {
            // The server has done it already.
            Err(e) if e.kind() == ErrorKind::Denied => {
                credentials::remove(&self.profile.env, &self.profile.credentials)
            }
            ended => ended,
        };
        self.reload(None).await.and(ended)
    }

    /// Tells whoever runs the daemon to end it.
    pub fn ask_to_quit(&self) {
        self.quit.notify_one();
    }

    /// Completes after [`Self::ask_to_quit`], for one caller.
    pub async fn asked_to_quit(&self) {
        self.quit.notified().await;
    }

    /// The current status of one folder or all.
    pub fn report(&self, dir: Option<&Path>) -> DaemonReport {
        let roster = self.roster.borrow();
        let chosen = roster.folders.iter().filter(|(entry, _)| dir.is_none_or(|dir| dir == entry.dir));
        let folders = chosen.map(|(entry, folder)| report(entry, folder)).collect();
        DaemonReport { folders, mount: self.mount_report(dir), limits: roster.limits, page: None }
    }

    /// The current connection, or why there is none.
    pub fn session(&self) -> Result<Session> {
        self.roster.borrow().session.clone().unwrap_or_else(|| Err(connecting()))
    }

    /// Syncs what has changed so far, and reports the result.
    pub async fn flush(&self, dir: Option<&Path>) -> DaemonReport {
        let _ = self.connect().await; // The report shows the error.
        let mut roster = self.roster.borrow().clone();
        roster.folders.retain(|(entry, _)| dir.is_none_or(|dir| dir == entry.dir));
        let flushes = roster.folders.iter().map(|(entry, folder)| async move {
            match folder {
                Ok(running) => FolderReport { status: running.flush().await, ..report(entry, folder) },
                Err(_) => report(entry, folder),
            }
        });
        let folders = future::join_all(flushes).await;
        DaemonReport { folders, mount: self.mount_report(dir), limits: roster.limits, page: None }
    }

    /// Retries one folder or all. An answer must match the guard that the folder is waiting on.
    pub async fn resume(&self, dir: Option<&Path>, answer: Option<GuardAnswer>) -> Result<()> {
        self.reload(None).await?;
        if let Some((dir, answer)) = dir.zip(answer) {
            let folder = self.connected_folder(dir).await?;
            let shown = folder.status().borrow().guard.clone();
            // A folder that was paused until now has not been scanned yet.
            let guard = if shown.is_some() { shown } else { folder.flush().await.guard };
            match (guard, answer) {
                (None, _) => {
                    return Err(Error::invalid(format!("no guard is waiting in {}", printable(dir))));
                }
                (Some(guard), _) if answer == GuardAnswer::Restore || guard.takes_delete() => {}
                (Some(guard), _) => {
                    return Err(Error::invalid(format!("{guard}: --delete does not answer that")));
                }
            }
        }
        for folder in self.handles(dir) {
            folder.resume(answer).await;
        }
        Ok(())
    }

    /// Pauses or resumes all folders, and saves the setting.
    #[cfg(not(target_os = "macos"))]
    pub async fn set_paused(&self, is_paused: bool) -> Result<()> {
        self.profile.edit(|settings| Ok(settings.set_paused(None, is_paused))).await?;
        self.reload(None).await
    }

    /// Like [`Self::folder`], but makes an attempt to connect first if the folder is waiting for one.
    pub async fn connected_folder(&self, dir: &Path) -> Result<SyncedFolder> {
        if self.folder(dir).is_err_and(|e| e.is_transient()) {
            self.connect().await?;
        }
        self.folder(dir)
    }

    /// The handle of a running folder.
    pub fn folder(&self, dir: &Path) -> Result<SyncedFolder> {
        let roster = self.roster.borrow();
        let found = roster.folders.iter().find(|(entry, _)| entry.dir == dir);
        let (_, folder) = found.ok_or_else(|| {
            Error::not_found(format!("{} is not running: start it with `cloudsync sync DIR`", printable(dir)))
        })?;
        folder.clone()
    }

    /// Completes when a report would differ from one taken after this call.
    pub fn changed(&self) -> impl Future<Output = ()> + use<> {
        let mut roster = self.roster.subscribe();
        let mut mount = self.mount.reports.subscribe();
        let mut changes = vec![
            async move { drop(roster.changed().await) }.boxed(),
            async move { drop(mount.changed().await) }.boxed(),
        ];
        for mut status in self.handles(None).iter().map(SyncedFolder::status) {
            status.mark_unchanged();
            changes.push(
                async move {
                    if status.changed().await.is_err() {
                        future::pending::<()>().await; // The folder has stopped, so the roster is about to change.
                    }
                }
                .boxed(),
            );
        }
        future::select_all(changes).map(drop)
    }

    /// Completes once battery mode is on.
    pub async fn battery_mode(&self) {
        let _ = self.roster.subscribe().wait_for(|roster| roster.limits.battery).await; // The daemon holds the sender.
    }

    /// Holds or releases large transfers, according to the limits and the power source.
    pub async fn apply_hold(&self) {
        let limits = self.roster.borrow().limits;
        let hold = limits.metered || (limits.battery && is_on_battery(&*self.profile.env.disk));
        for folder in self.handles(None) {
            folder.hold_large_transfers(hold).await;
        }
    }

    fn mount_report(&self, dir: Option<&Path>) -> Option<FolderReport> {
        self.mount.reports.borrow().clone().filter(|mount| dir.is_none_or(|dir| dir == mount.dir))
    }

    async fn mount_at(&self, dir: Option<&Path>) {
        self.mount.apply(&self.profile.env, &self.options, dir).await;
    }

    fn handles(&self, dir: Option<&Path>) -> Vec<SyncedFolder> {
        let roster = self.roster.borrow();
        let chosen = roster.folders.iter().filter(|(entry, _)| dir.is_none_or(|dir| dir == entry.dir));
        chosen.filter_map(|(_, folder)| folder.clone().ok()).collect()
    }

    async fn apply(&self, inputs: &DaemonInputs) -> Result<()> {
        if inputs.is_stopped {
            return Ok(());
        }
        let mut settings = self.profile.load()?;
        settings.folders.retain(|entry| inputs.only.as_ref().is_none_or(|only| only.contains(&entry.dir)));
        if let Ok(uplink) = &inputs.uplink {
            uplink.set_limits(settings.limits);
        }
        let (old, mut kept) = (self.roster.borrow().folders.clone(), Vec::new());
        for (entry, folder) in old.into_iter().filter_map(|(entry, folder)| Some((entry, folder.ok()?))) {
            let same = |new: &&FolderEntry| FolderEntry { paused: entry.paused, ..(*new).clone() } == entry;
            match settings.folders.iter().find(same) {
                Some(_) => kept.push((entry, folder)),
                None => folder.stop().await,
            }
        }
        // New folders start paused, so that no large transfer begins before the hold is applied.
        let (mut folders, mut toggled) = (Vec::new(), Vec::new());
        for entry in settings.folders {
            let (was_paused, folder) = match kept.iter().find(|(old, _)| old.dir == entry.dir) {
                Some((old, folder)) => (old.paused, Ok(folder.clone())),
                None => (
                    true,
                    inputs
                        .uplink
                        .as_ref()
                        .map_err(Error::clone)
                        .and_then(|up| up.start(&self.profile.env, &entry)),
                ),
            };
            toggled
                .extend(folder.clone().ok().filter(|_| was_paused != entry.paused).zip(Some(entry.paused)));
            folders.push((entry, folder));
        }
        let session = Some(inputs.uplink.as_ref().map(|uplink| uplink.session.clone()).map_err(Error::clone));
        self.roster.send_replace(FolderRoster { folders, limits: settings.limits, session });
        self.apply_hold().await;
        for (folder, is_paused) in toggled {
            set_paused(&folder, is_paused).await;
        }
        let is_wanted = inputs.only.is_none() && self.profile.env.disk.exists(&self.profile.credentials);
        self.mount_at(settings.mount.as_deref().filter(|_| is_wanted)).await;
        Ok(())
    }
}

fn connecting() -> Error {
    Error::unavailable("connecting to the cluster")
}

/// Returns once the status shows the change, so that the caller's next command sees it.
async fn set_paused(folder: &SyncedFolder, is_paused: bool) {
    let mut status = folder.status();
    let _ = status.wait_for(|status| is_paused || status.state == FolderState::Paused).await;
    if is_paused {
        folder.pause().await
    } else {
        folder.resume(None).await
    }
    let _ = status.wait_for(|status| (status.state == FolderState::Paused) == is_paused).await; // Or it has stopped.
}

fn report(entry: &FolderEntry, folder: &Result<SyncedFolder>) -> FolderReport {
    let stopped = |state, error| FolderStatus { state, error, ..FolderStatus::default() };
    let status = match folder {
        Ok(folder) => folder.status().borrow().clone(),
        Err(_) if entry.paused => stopped(FolderState::Paused, None),
        Err(e) if e.is_transient() => stopped(FolderState::Offline, Some(e.message().to_owned())),
        Err(e) => FolderStatus {
            is_denied: e.kind() == ErrorKind::Denied,
            ..stopped(FolderState::Attention, Some(e.message().to_owned()))
        },
    };
    FolderReport { dir: entry.dir.clone(), remote: entry.remote.clone(), status }
}
