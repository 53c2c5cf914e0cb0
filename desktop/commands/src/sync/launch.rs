//! `sync app` and `sync quit`: start the daemon in the background and open its page, and stop it again.

use daemon::control::{ControlRequest, DAEMON_LOCK, ask_if_running};
use daemon::profile::SyncProfile;
use device::system;
use env::time;
use serde_json::json;
use types::{Error, ErrorKind, Result, printable};

use crate::limits::{SYNC_LAUNCH_PAUSE, SYNC_LAUNCH_TIMEOUT};
use crate::output::Outcome;

/// Opens the app in the browser, and prints its address for a machine that has none.
pub async fn open_app(profile: &SyncProfile) -> Result<Outcome> {
    let running = ask_if_running::<String>(profile, &ControlRequest::Ticket).await?;
    let is_started = running.is_none();
    let url = match running {
        Some(url) => url,
        None => start_daemon(profile).await?,
    };
    let advice = match system::open(&url) {
        Ok(()) => ". If your browser does not show it, open".to_owned(),
        Err(e) => format!(", but {}. Open", e.message()),
    };
    let text = format!("CloudSync is running{advice} this within a minute:\n\n  {url}");
    Ok(Outcome::ok(text, json!({ "url": url, "started": is_started })))
}

/// Returns once no daemon is running.
pub async fn quit(profile: &SyncProfile) -> Result<Outcome> {
    let is_running = || profile.try_lock(DAEMON_LOCK).map(|lock| lock.is_none());
    if !is_running()? {
        return Ok(Outcome::ok("sync is not running", json!({ "stopped": false })));
    }
    let deadline = time::now() + SYNC_LAUNCH_TIMEOUT;
    while is_running()? {
        // A daemon that is starting does not listen yet, and one that is stopping does not answer.
        match ask_if_running::<()>(profile, &ControlRequest::Quit).await {
            Err(e) if e.kind() == ErrorKind::Invalid => return Err(e),
            _ if time::now() < deadline => time::sleep(SYNC_LAUNCH_PAUSE).await,
            _ => return Err(Error::unavailable("sync is still stopping: a disk may not be responding")),
        }
    }
    Ok(Outcome::ok("sync has stopped", json!({ "stopped": true })))
}

/// Returns a one-time address of its page. If two commands start one each, one daemon gives up and both use the other.
async fn start_daemon(profile: &SyncProfile) -> Result<String> {
    profile.load()?; // The daemon would only log what is wrong with the settings.
    let log = profile.private_dir()?.join("daemon.log");
    let (credentials, log_file) = (profile.credentials.to_string_lossy(), log.to_string_lossy());
    let words =
        ["--credentials", &credentials, "sync", "daemon", "--wait-for-sign-in", "--log-file", &log_file];
    env::process::start_detached(&env::process::current_exe()?, &words.map(str::to_owned), &log)?;
    let deadline = time::now() + SYNC_LAUNCH_TIMEOUT;
    while time::now() < deadline {
        if let Some(url) = ask_if_running(profile, &ControlRequest::Ticket).await? {
            return Ok(url);
        }
        time::sleep(SYNC_LAUNCH_PAUSE).await;
    }
    Err(Error::unavailable(format!("sync did not start: see {}", printable(&log))))
}
