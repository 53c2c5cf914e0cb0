//! The user's directories.

use std::path::PathBuf;

/// The user's home directory.
pub fn home_dir() -> Option<PathBuf> {
    dir_in(if cfg!(windows) { "USERPROFILE" } else { "HOME" })
}

/// Where the usual sign-in and its sync settings are kept.
pub fn config_dir() -> Option<PathBuf> {
    if cfg!(windows) {
        return windows_dir();
    }
    Some(dir_in("XDG_CONFIG_HOME").or_else(|| Some(home_dir()?.join(".config")))?.join("cloudsync"))
}

/// This program's part of an XDG directory, given its variable and its default below the home directory.
pub fn data_dir(variable: &str, default: &str) -> Option<PathBuf> {
    if cfg!(windows) {
        return windows_dir();
    }
    let named = dir_in(variable).filter(|dir| dir.is_absolute());
    Some(named.or_else(|| Some(home_dir().filter(|dir| dir.is_absolute())?.join(default)))?.join("cloudsync"))
}

/// Not in the roaming profile: a sign-in belongs to one device.
fn windows_dir() -> Option<PathBuf> {
    Some(dir_in("LOCALAPPDATA")?.join("CloudSync"))
}

/// The log of a daemon that starts at login, in a directory that exists.
#[cfg(not(target_os = "linux"))]
pub(super) fn autostart_log(env: &env::Env) -> types::Result<PathBuf> {
    let dir = config_dir()
        .ok_or_else(|| types::Error::invalid("there is no home directory"))?
        .join("signed-in.sync");
    env.disk.create_dir_all(&dir)?;
    Ok(dir.join("daemon.log"))
}

/// The value of a variable, unless it is empty.
pub(super) fn dir_in(variable: &str) -> Option<PathBuf> {
    std::env::var_os(variable).filter(|dir| !dir.is_empty()).map(PathBuf::from)
}
