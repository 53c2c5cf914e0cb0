//! The desktop of Windows.

mod icon;

use std::sync::{Arc, Mutex, Weak};

use env::Env;
use env::windows::tray::{TrayIcon, TrayView};
use env::windows::{shell, stores};
use types::Result;

use super::places::autostart_log;
use crate::limits::NOTIFY_TIMEOUT;
pub use icon::Badge;

const RUN_KEY: &str = r"Software\Microsoft\Windows\CurrentVersion\Run";
/// The installer writes the same value.
const RUN_NAME: &str = "CloudSync";
/// Runs this program without a console window.
const LAUNCHER: &str = "cloudsync-launcher.exe";

/// The icon that notifications come from.
static ICON: Mutex<Weak<TrayIcon>> = Mutex::new(Weak::new());

/// Shows this process's icon in the notification area.
pub fn show_icon(view: TrayView) -> Result<Arc<TrayIcon>> {
    let icon = Arc::new(TrayIcon::show(view)?);
    *ICON.lock().expect("lock poisoned") = Arc::downgrade(&icon);
    Ok(icon)
}

pub(super) fn open(target: &str) -> Result<()> {
    Ok(shell::open(target)?)
}

pub(super) async fn notify(title: &str, text: &str) -> Result<()> {
    if let Some(icon) = ICON.lock().expect("lock poisoned").upgrade() {
        return Ok(icon.notify(title, text)?);
    }
    // A notification needs an icon, and vanishes with it.
    let icon =
        TrayIcon::show(TrayView { pixels: Badge::Tick.pixels(), tip: RUN_NAME.into(), menu: Vec::new() })?;
    icon.notify(title, text)?;
    env::time::sleep(NOTIFY_TIMEOUT / 2).await;
    Ok(())
}

pub(super) fn set_autostart(env: &Env, on: bool) -> Result<()> {
    if !on {
        return Ok(stores::set_user_value(RUN_KEY, RUN_NAME, None)?);
    }
    let own = env::process::current_exe()?;
    let program = Some(own.with_file_name(LAUNCHER)).filter(|path| env.disk.exists(path)).unwrap_or(own);
    let log = autostart_log(env)?;
    let line =
        format!(r#""{}" sync daemon --wait-for-sign-in --log-file "{}""#, program.display(), log.display());
    Ok(stores::set_user_value(RUN_KEY, RUN_NAME, Some(&line))?)
}

pub(super) fn is_autostart(_: &Env) -> bool {
    stores::user_value(RUN_KEY, RUN_NAME).is_some()
}

pub(super) fn copy_to_clipboard(text: &str) -> Result<()> {
    Ok(shell::copy_to_clipboard(text)?)
}
