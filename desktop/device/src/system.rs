//! The user's desktop: browser, notifications, clipboard, start at login, and where files are kept.
//!
//! Owns: what differs between Linux, macOS and Windows in these.
//! Knows nothing of: what is shown, or why.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(target_os = "macos")]
mod macos;
mod places;
mod programs;
#[cfg(windows)]
pub mod windows;

use std::ffi::OsString;

use env::{Env, time};
use tracing::debug;
use types::Result;

use crate::limits::NOTIFY_TIMEOUT;
#[cfg(target_os = "linux")]
use linux as native;
#[cfg(target_os = "macos")]
use macos as native;
pub use places::{config_dir, data_dir, home_dir};
use programs::start;
#[cfg(windows)]
use windows as native;

/// Opens a URL or a folder in the user's browser or file manager, without waiting. `$BROWSER` overrides the browser.
pub fn open(target: &str) -> Result<()> {
    let is_url = target.starts_with("http://") || target.starts_with("https://");
    match std::env::var("BROWSER").ok().filter(|browser| is_url && !browser.trim().is_empty()) {
        Some(browser) => start(browser_command(&browser, target)),
        None => native::open(target),
    }
}

/// Shows a desktop notification, if there is a desktop.
pub async fn notify(title: &str, text: &str) {
    if let Ok(Err(e)) = time::timeout(NOTIFY_TIMEOUT, native::notify(title, text)).await {
        debug!("no notification: {e}");
    }
}

/// Sets whether `sync daemon` starts when the user logs in.
pub fn set_autostart(env: &Env, on: bool) -> Result<()> {
    native::set_autostart(env, on).map_err(|e| e.context("start at login"))
}

/// Whether `sync daemon` starts when the user logs in.
pub fn is_autostart(env: &Env) -> bool {
    native::is_autostart(env)
}

/// Replaces the clipboard's content.
pub fn copy_to_clipboard(text: &str) -> Result<()> {
    native::copy_to_clipboard(text)
}

/// The first browser of a list like `firefox --new-tab %s:lynx`. Without `%s`, the URL comes last.
fn browser_command(browsers: &str, url: &str) -> Vec<OsString> {
    let first = browsers.split(if cfg!(windows) { ';' } else { ':' }).next().unwrap_or_default();
    let words = first.split_whitespace().map(|word| word.replace("%s", url));
    words.chain((!first.contains("%s")).then(|| url.to_owned())).map(OsString::from).collect()
}
