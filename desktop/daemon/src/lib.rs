//! The sync daemon and its desktop app (docs/guide/desktop.md).
//!
//! Owns: the list of synced folders, running them and the mount, the control socket, the app's page, the tray icon and notifications.
//! Knows nothing of: the command line, or how one folder is synced (the `sync` crate).

pub mod change;
pub mod conflicts;
pub mod control;
pub mod folders;
pub mod menu;
#[cfg(target_os = "linux")]
pub mod mount;
pub mod profile;
pub mod report;
pub mod serve;
pub mod settings;

mod app_mount;
mod channel;
mod daemon;
mod limits;
mod notices;
mod page;
mod power;
mod sign_in;
#[cfg(not(target_os = "macos"))]
mod tray;
mod uplink;

pub use page::ANY_PORT;
