//! The tray icon, on desktops that implement StatusNotifierItem.

use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::Arc;

use ::sync::FolderState;
use env::task::{self, JoinSet};
use env::time;
use ksni::menu::StandardItem;
use ksni::{MenuItem, TrayMethods};
use tokio::sync::mpsc;
use tracing::{info, warn};
use types::{Result, printable};

use super::daemon::SyncDaemon;
use super::page::{PageAddress, escaped};
use super::report::FolderReport;
use crate::limits::{SYNC_CLICK_COUNT_MAX, SYNC_DISPLAY_PAUSE};

/// What the icon shows, from the least to the most urgent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum TrayState {
    Synced,
    /// Paused or offline.
    Stopped,
    Syncing,
    Attention,
}

#[derive(Clone)]
enum Click {
    OpenFolder(PathBuf),
    OpenPage(PageAddress),
    SetPaused(bool),
}

struct SyncTray {
    folders: Vec<FolderReport>,
    page: Option<PageAddress>,
    clicks: mpsc::Sender<Click>,
}

/// Shows the icon and keeps it current. Returns at once if there is no session bus.
pub async fn show(daemon: Arc<SyncDaemon>, page: Option<PageAddress>) {
    if std::env::var_os("DBUS_SESSION_BUS_ADDRESS").is_none_or(|address| address.is_empty()) {
        return;
    }
    let (clicks, mut clicked) = mpsc::channel(SYNC_CLICK_COUNT_MAX);
    // At login, the daemon may start before the desktop's panel.
    let tray = SyncTray { folders: daemon.report(None).folders, page, clicks }.assume_sni_available(true);
    let tray = match tray.spawn().await {
        Ok(tray) => tray,
        Err(e) => return info!("no tray icon: {e}"),
    };
    let mut actions = JoinSet::new();
    loop {
        let (changed, folders) = (daemon.changed(), daemon.report(None).folders);
        tray.update(|tray| tray.folders = folders).await;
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
    let target = match click {
        Click::SetPaused(is_paused) => return daemon.set_paused(is_paused).await,
        Click::OpenFolder(dir) => dir.into_os_string(),
        Click::OpenPage(page) => page.one_time_url(&daemon.profile.env).into(),
    };
    // The opener may run for as long as the browser does, and must not delay the daemon's exit.
    task::thread("open", move || {
        if !env::process::run_attached(&[OsString::from("xdg-open"), target.clone()]).unwrap_or(false) {
            warn!("xdg-open could not open {}", printable(&target));
        }
    });
    Ok(())
}

fn state_of(folders: &[FolderReport]) -> TrayState {
    let states = folders.iter().map(|folder| match folder.status.state {
        _ if folder.needs_attention() => TrayState::Attention,
        FolderState::Synced => TrayState::Synced,
        FolderState::Paused | FolderState::Offline => TrayState::Stopped,
        FolderState::Starting | FolderState::Syncing => TrayState::Syncing,
        FolderState::Attention => TrayState::Attention,
    });
    states.max().unwrap_or(TrayState::Stopped)
}

fn line(folder: &FolderReport) -> String {
    format!("{}: {}", printable(&folder.dir), folder.summary())
}

impl ksni::Tray for SyncTray {
    const MENU_ON_ACTIVATE: bool = true;

    fn id(&self) -> String {
        "cloudsync".to_owned()
    }

    fn title(&self) -> String {
        "CloudSync".to_owned()
    }

    /// Names from the freedesktop.org icon naming specification, which every theme has.
    fn icon_name(&self) -> String {
        let name = match state_of(&self.folders) {
            TrayState::Synced => "emblem-default",
            TrayState::Stopped => "media-playback-pause",
            TrayState::Syncing => "view-refresh",
            TrayState::Attention => "dialog-warning",
        };
        name.to_owned()
    }

    fn tool_tip(&self) -> ksni::ToolTip {
        // Tooltips may contain markup.
        let lines: Vec<String> = self.folders.iter().map(|folder| escaped(&line(folder))).collect();
        ksni::ToolTip { title: self.title(), description: lines.join("\n"), ..Default::default() }
    }

    fn menu(&self) -> Vec<MenuItem<Self>> {
        let item = |label: &str, click: Click| {
            // If the queue is full, the click can be dropped.
            let activate = Box::new(move |tray: &mut Self| drop(tray.clicks.try_send(click.clone())));
            // A single underscore would mark an access key.
            StandardItem { label: label.replace('_', "__"), activate, ..Default::default() }.into()
        };
        let folders =
            self.folders.iter().map(|folder| item(&line(folder), Click::OpenFolder(folder.dir.clone())));
        let mut items: Vec<MenuItem<Self>> = folders.chain([MenuItem::Separator]).collect();
        items.extend(self.page.clone().map(|page| item("Open status page", Click::OpenPage(page))));
        let is_paused = self.folders.iter().any(|folder| folder.status.state == FolderState::Paused);
        items.push(item(
            if is_paused { "Resume syncing" } else { "Pause syncing" },
            Click::SetPaused(!is_paused),
        ));
        items
    }
}

#[cfg(test)]
mod tests {
    use ::sync::FolderState::{Attention, Offline, Paused, Starting, Synced};
    use ::sync::FolderStatus;

    use super::*;

    #[test]
    fn the_icon_shows_the_most_urgent_folder() {
        for (states, want) in [
            (&[][..], TrayState::Stopped),
            (&[Synced, Synced], TrayState::Synced),
            (&[Synced, Offline], TrayState::Stopped),
            (&[Paused, Starting], TrayState::Syncing),
            (&[Starting, Attention, Synced], TrayState::Attention),
        ] {
            let folder = |state: &FolderState| {
                let status = FolderStatus { state: *state, ..FolderStatus::default() };
                FolderReport { dir: PathBuf::new(), remote: String::new(), status }
            };
            assert_eq!(state_of(&states.iter().map(folder).collect::<Vec<_>>()), want, "{states:?}");
        }
    }
}
