//! Runs the sync daemon: its socket, page, tray icon, notifications and retries, until it is stopped.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use client::local_name;
use device::SessionOptions;
use device::service::notify;
use env::supervisor::SupervisorEvent;
use env::task::JoinSet;
use env::{Stop, time};
use serde_json::{Value, json};
use sync::{Explanation, FolderState};
use tracing::{info, warn};
use types::limits::STOP_TIMEOUT;
use types::{Error, Result, printable};

use crate::control::{self, ControlListener, ControlRequest, DAEMON_LOCK};
use crate::daemon::SyncDaemon;
use crate::limits::{SYNC_BATTERY_PERIOD, SYNC_CONTROL_COUNT_MAX, SYNC_DISPLAY_PAUSE, SYNC_RETRY_PAUSE_MIN};
use crate::page::PageAddress;
use crate::profile::SyncProfile;
use crate::report::DaemonReport;
use crate::{conflicts, notices, page, sign_in};

/// How the daemon runs.
#[derive(Debug)]
pub struct DaemonMode {
    /// The folder to sync; `None` for all.
    pub only: Option<PathBuf>,
    /// The address of the app's page.
    pub page: Option<SocketAddr>,
    /// Whether it shows an icon, where the desktop has a place for one.
    pub has_tray: bool,
    /// Exit once nothing is left to do, and return a report.
    pub is_once: bool,
}

/// Runs until SIGTERM, Ctrl-C or `sync quit`. Fails if another daemon is running for the same credential file.
pub async fn run(
    profile: &SyncProfile,
    options: &SessionOptions,
    mode: DaemonMode,
) -> Result<Option<DaemonReport>> {
    let running = || Error::exists("sync is already running: see `cloudsync sync status`");
    let _lock = profile.try_lock(DAEMON_LOCK)?.ok_or_else(running)?;
    let mut stop = Stop::listen(STOP_TIMEOUT, "a disk is not responding, exiting anyway; no data is lost")?;
    let _ = env::process::raise_descriptor_limit(); // A low limit only means fewer transfers at once.
    let daemon = Arc::new(SyncDaemon::new(profile, options, mode.only));
    daemon.reload(None).await?;
    let page = match mode.page {
        Some(address) => Some(page::start(daemon.clone(), address).await?),
        None => None,
    };
    let address = page.as_ref().map(|(_, address)| address.clone());
    let mut tasks = JoinSet::new();
    tasks.spawn(accept(control::listen(profile)?, daemon.clone(), address.clone()));
    tasks.spawn(follow_power(daemon.clone()));
    if mode.has_tray {
        #[cfg(not(target_os = "macos"))]
        tasks.spawn(crate::tray::show(daemon.clone(), address));
    }
    let stopped = async {
        tokio::select! {
            () = stop.requested() => {}
            () = daemon.asked_to_quit() => {}
        }
    };
    let outcome = if mode.is_once {
        tokio::select! {
            report = daemon.flush(None) => Ok(Some(report)),
            () = stopped => Err(Error::unavailable("stopped: run the same command to continue")),
        }
    } else {
        tasks.spawn(sign_in::follow(daemon.clone()));
        tasks.spawn(log_changes(daemon.clone()));
        tasks.spawn(notices::follow(daemon.clone()));
        info!("sync is running; `cloudsync sync status` or `cloudsync sync app` shows its progress");
        notify(SupervisorEvent::Ready);
        stopped.await;
        notify(SupervisorEvent::Stopping);
        Ok(None)
    };
    tasks.shutdown().await;
    daemon.stop().await;
    outcome
}

async fn accept(mut listener: ControlListener, daemon: Arc<SyncDaemon>, page: Option<PageAddress>) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept(), if connections.len() < SYNC_CONTROL_COUNT_MAX => match accepted {
                Ok(stream) => {
                    let (daemon, page) = (daemon.clone(), page.clone());
                    connections.spawn(control::serve(stream, |request| handle(daemon, page, request)));
                }
                Err(_) => time::sleep(SYNC_RETRY_PAUSE_MIN).await,
            },
            Some(_) = connections.join_next() => {}
        }
    }
}

async fn handle(
    daemon: Arc<SyncDaemon>,
    page: Option<PageAddress>,
    request: ControlRequest,
) -> Result<Value> {
    Ok(match request {
        ControlRequest::Reload { start } => json!(daemon.reload(start).await?),
        ControlRequest::Status { dir, wait } => {
            let report =
                if wait { daemon.flush(dir.as_deref()).await } else { daemon.report(dir.as_deref()) };
            if let Some(dir) = dir.filter(|_| report.folders.is_empty()) {
                daemon.folder(&dir)?;
            }
            json!(DaemonReport { page: page.as_ref().map(PageAddress::secret_url), ..report })
        }
        ControlRequest::Resume { dir, answer } => json!(daemon.resume(dir.as_deref(), answer).await?),
        ControlRequest::Why { dir, path } => json!(why(&daemon, &dir, &path).await?),
        ControlRequest::Exclude { dir, path, is_excluded } => {
            json!(daemon.connected_folder(&dir).await?.set_excluded(&path, is_excluded).await?)
        }
        ControlRequest::Quit => {
            daemon.ask_to_quit();
            Value::Null
        }
        ControlRequest::Ticket => {
            let is_off =
                || Error::invalid("sync is running without its page: restart it without `--page off`");
            json!(page.ok_or_else(is_off)?.one_time_url(&daemon.profile.env))
        }
    })
}

/// A file that matches the cluster may still have an edit in the conflict list.
async fn why(daemon: &SyncDaemon, dir: &Path, inner: &str) -> Result<Explanation> {
    let folder = daemon.connected_folder(dir).await?;
    let mut why = folder.why(inner).await;
    if why.is_synced && folder.status().borrow().open_conflicts > 0 {
        let local = dir.join(inner.split('/').map(local_name).collect::<PathBuf>());
        let all = conflicts::gather(&daemon.session()?, &daemon.profile).await?;
        if all.iter().any(|placed| Path::new(&placed.shown()).starts_with(&local)) {
            why.reason += ", but an edit is in conflict: see `cloudsync sync conflicts`";
        }
    }
    Ok(why)
}

async fn follow_power(daemon: Arc<SyncDaemon>) {
    loop {
        daemon.battery_mode().await;
        time::sleep(SYNC_BATTERY_PERIOD).await;
        daemon.apply_hold().await;
    }
}

/// Logs when a folder starts or stops working, but not every save.
async fn log_changes(daemon: Arc<SyncDaemon>) {
    let mut logged = BTreeMap::new();
    loop {
        time::sleep(SYNC_DISPLAY_PAUSE).await;
        let changed = daemon.changed();
        for folder in daemon.report(None).folders {
            let state = folder.status.state;
            let is_transitional = matches!(state, FolderState::Starting | FolderState::Syncing);
            let summary = (
                folder.summary(),
                (folder.status.guard.clone(), folder.status.alarms.len()),
                folder.status.conflicts,
                folder.status.merged,
            );
            if is_transitional || logged.insert(folder.dir.clone(), summary.clone()) == Some(summary) {
                continue;
            }
            let facts: Vec<String> = std::iter::once(folder.summary()).chain(folder.details()).collect();
            let line = format!("{}: {}", printable(&folder.dir), printable(facts.join("; ")));
            if folder.needs_attention() { warn!("{line}") } else { info!("{line}") }
        }
        changed.await;
    }
}
