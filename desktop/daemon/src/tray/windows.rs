//! The icon in Windows' notification area.

use std::sync::Arc;

use device::system::windows::{Badge, show_icon};
use env::windows::tray::{TrayAction, TrayIcon, TrayView};
use types::Result;

use super::content::{Click, TrayContent, TrayState};

pub(super) struct PanelIcon(Arc<TrayIcon>);

impl PanelIcon {
    pub(super) async fn show(content: TrayContent) -> Result<Option<Self>> {
        show_icon(view(&content)).map(|icon| Some(Self(icon)))
    }

    pub(super) async fn update(&self, content: TrayContent) {
        self.0.update(view(&content));
    }
}

fn view(content: &TrayContent) -> TrayView {
    let badge = match content.state() {
        TrayState::Synced => Badge::Tick,
        TrayState::Stopped => Badge::Pause,
        TrayState::Syncing => Badge::Arrows,
        TrayState::Attention => Badge::Warning,
    };
    let entry = |(label, click): (String, Click)| {
        let clicks = content.clicks.clone();
        (label, Arc::new(move || drop(clicks.try_send(click.clone()))) as TrayAction)
    };
    let tip = content.lines().fold("CloudSync".to_owned(), |tip, line| format!("{tip}\n{line}"));
    TrayView {
        pixels: badge.pixels(),
        tip,
        menu: content.entries().into_iter().map(|one| one.map(entry)).collect(),
    }
}
