//! The tray icon on Linux and Windows: what it shows, and what its menu does.

mod content;
#[cfg(target_os = "linux")]
mod linux;
#[cfg(windows)]
mod windows;

use std::sync::Arc;

use device::system;
use env::task::JoinSet;
use env::time;
use tokio::sync::mpsc;
use tracing::{info, warn};
use types::Result;

use crate::daemon::SyncDaemon;
use crate::limits::{SYNC_CLICK_COUNT_MAX, SYNC_DISPLAY_PAUSE};
use crate::page::PageAddress;
use content::{Click, TrayContent};
#[cfg(target_os = "linux")]
use linux::PanelIcon;
#[cfg(windows)]
use windows::PanelIcon;

/// Shows the icon and keeps it current. Returns at once if there is no desktop.
pub async fn show(daemon: Arc<SyncDaemon>, page: Option<PageAddress>) {
    let (clicks, mut clicked) = mpsc::channel(SYNC_CLICK_COUNT_MAX);
    let content = || TrayContent {
        folders: daemon.report(None).into_places(),
        page: page.clone(),
        clicks: clicks.clone(),
    };
    let icon = match PanelIcon::show(content()).await {
        Ok(Some(icon)) => icon,
        Ok(None) => return,
        Err(e) => return info!("no tray icon: {e}"),
    };
    let mut actions = JoinSet::new();
    loop {
        let changed = daemon.changed();
        icon.update(content()).await;
        tokio::select! {
            () = changed => time::sleep(SYNC_DISPLAY_PAUSE).await,
            Some(click) = clicked.recv() => actions.spawn(perform(daemon.clone(), click)),
            Some(done) = actions.join_next() => if let Ok(Err(e)) = done {
                warn!("tray menu: {e}");
            },
        }
    }
}

async fn perform(daemon: Arc<SyncDaemon>, click: Click) -> Result<()> {
    match click {
        Click::SetPaused(is_paused) => daemon.set_paused(is_paused).await,
        Click::OpenFolder(dir) => system::open(&dir.to_string_lossy()),
        Click::OpenPage(page) => system::open(&page.one_time_url(&daemon.profile.env)),
        Click::Quit => {
            daemon.ask_to_quit();
            Ok(())
        }
    }
}
