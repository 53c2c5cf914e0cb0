//! The icon's state and menu.

use std::path::PathBuf;

use sync::FolderState;
use tokio::sync::mpsc;
use types::printable;

use crate::page::PageAddress;
use crate::report::FolderReport;

/// What the icon shows, from the least to the most urgent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TrayState {
    Synced,
    /// Paused or offline.
    Stopped,
    Syncing,
    Attention,
}

#[derive(Clone)]
pub(super) enum Click {
    OpenFolder(PathBuf),
    OpenPage(PageAddress),
    SetPaused(bool),
    Quit,
}

pub(super) struct TrayContent {
    pub folders: Vec<FolderReport>,
    pub page: Option<PageAddress>,
    /// If the queue is full, a click can be dropped.
    pub clicks: mpsc::Sender<Click>,
}

impl TrayContent {
    pub(super) fn state(&self) -> TrayState {
        state_of(&self.folders)
    }

    /// One for each folder.
    pub(super) fn lines(&self) -> impl Iterator<Item = String> {
        self.folders.iter().map(|folder| format!("{}: {}", printable(&folder.dir), folder.summary()))
    }

    /// Each entry's label and effect; `None` is a separator.
    pub(super) fn entries(&self) -> Vec<Option<(String, Click)>> {
        let folders =
            self.lines().zip(self.folders.iter().map(|folder| Click::OpenFolder(folder.dir.clone())));
        let is_paused = self.folders.iter().any(|folder| folder.status.state == FolderState::Paused);
        let pause =
            (if is_paused { "Resume syncing" } else { "Pause syncing" }, Click::SetPaused(!is_paused));
        let page = self.page.clone().map(|page| ("Open CloudSync", Click::OpenPage(page)));
        let actions = page.into_iter().chain([pause, ("Quit", Click::Quit)]);
        let separator = (!self.folders.is_empty()).then_some(None);
        folders
            .map(Some)
            .chain(separator)
            .chain(actions.map(|(label, click)| Some((label.into(), click))))
            .collect()
    }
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

#[cfg(test)]
mod tests {
    use sync::FolderState::{Attention, Offline, Paused, Starting, Synced};
    use sync::FolderStatus;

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
