//! Keeps the daemon connected with the newest sign-in.

use std::sync::Arc;

use env::time;
use env::volume::{Hint, Watcher};
use tokio::sync::Notify;

use crate::daemon::SyncDaemon;
use crate::limits::{SYNC_RETRY_PAUSE_MAX, SYNC_RETRY_PAUSE_MIN};

/// Retries until a connection succeeds, and starts again whenever the credential file changes. In between, the client
/// library reconnects by itself.
pub async fn follow(daemon: Arc<SyncDaemon>) {
    let changed = Arc::new(Notify::new());
    let watcher = watch(&daemon, changed.clone());
    let mut pause = SYNC_RETRY_PAUSE_MIN;
    loop {
        let is_connected = daemon.connect().await.is_ok();
        let is_signed_in = daemon.profile.env.disk.exists(&daemon.profile.credentials);
        // Jitter keeps devices from all reconnecting at once after a cluster outage.
        let retry = pause / 2 + pause * daemon.profile.env.random.below(50) as u32 / 100;
        pause = if is_connected { SYNC_RETRY_PAUSE_MIN } else { (pause * 2).min(SYNC_RETRY_PAUSE_MAX) };
        tokio::select! {
            () = changed.notified() => {}
            () = time::sleep(retry), if !is_connected && is_signed_in => {}
            () = time::sleep(SYNC_RETRY_PAUSE_MAX), if watcher.is_none() => {}
        }
    }
}

/// Watches instead of polling, because an idle daemon does not touch the disk. `None` if the system refuses.
fn watch(daemon: &SyncDaemon, changed: Arc<Notify>) -> Option<Box<dyn Watcher>> {
    let file = daemon.profile.credentials.clone();
    let sink = move |hint| match hint {
        Hint::Changed(path) | Hint::Closed(path) if path == file => changed.notify_one(),
        Hint::Overflow => changed.notify_one(),
        _ => {}
    };
    let mut watcher = env::volume::real().watcher(Box::new(sink)).ok()?;
    watcher.watch(daemon.profile.credentials.parent()?).ok().map(|()| watcher)
}
