//! The icon on desktops that implement StatusNotifierItem.

use ksni::menu::StandardItem;
use ksni::{MenuItem, TrayMethods};
use types::{Error, Result};

use super::content::{Click, TrayContent, TrayState};
use crate::page::escaped;

pub(super) struct PanelIcon(ksni::Handle<TrayContent>);

impl PanelIcon {
    /// `None` without a session bus.
    pub(super) async fn show(content: TrayContent) -> Result<Option<Self>> {
        if std::env::var_os("DBUS_SESSION_BUS_ADDRESS").is_none_or(|address| address.is_empty()) {
            return Ok(None);
        }
        // At login, the daemon may start before the desktop's panel.
        let shown = content.assume_sni_available(true).spawn().await;
        shown.map(|handle| Some(Self(handle))).map_err(|e| Error::unavailable(e.to_string()))
    }

    pub(super) async fn update(&self, content: TrayContent) {
        self.0.update(|shown| *shown = content).await;
    }
}

impl ksni::Tray for TrayContent {
    const MENU_ON_ACTIVATE: bool = true;

    fn id(&self) -> String {
        "cloudsync".to_owned()
    }

    fn title(&self) -> String {
        "CloudSync".to_owned()
    }

    /// Names from the freedesktop.org icon naming specification, which every theme has.
    fn icon_name(&self) -> String {
        let name = match self.state() {
            TrayState::Synced => "emblem-default",
            TrayState::Stopped => "media-playback-pause",
            TrayState::Syncing => "view-refresh",
            TrayState::Attention => "dialog-warning",
        };
        name.to_owned()
    }

    fn tool_tip(&self) -> ksni::ToolTip {
        // Tooltips may contain markup.
        let lines: Vec<String> = self.lines().map(|line| escaped(&line)).collect();
        ksni::ToolTip { title: self.title(), description: lines.join("\n"), ..Default::default() }
    }

    fn menu(&self) -> Vec<MenuItem<Self>> {
        let item = |(label, click): (String, Click)| {
            let activate = Box::new(move |tray: &mut Self| drop(tray.clicks.try_send(click.clone())));
            // A single underscore would mark an access key.
            StandardItem { label: label.replace('_', "__"), activate, ..Default::default() }.into()
        };
        self.entries().into_iter().map(|entry| entry.map_or(MenuItem::Separator, item)).collect()
    }
}
