//! Keeps the token of the usual sign-in in Windows' Credential Manager. The credential file only names the entry.

use std::path::Path;

use client::StoredCredentials;
use env::Env;
use env::windows::stores;
use types::{Error, Result};

/// No token begins like this.
const PREFIX: &str = "CloudSync/";

/// Every sign-in gets an entry of its own, so that the file changes in one step and a running daemon notices.
pub(super) fn save(env: &Env, stored: &StoredCredentials, path: &Path) -> Result<()> {
    let (old, mut new) = (StoredCredentials::load(&*env.disk, path), stored.clone());
    if let Some(token) = &mut new.file.token {
        let name = format!("{PREFIX}{:016x}", env.random.u64());
        stores::save_secret(&name, token).map_err(explain)?;
        *token = name;
    }
    new.save(&*env.disk, path)?;
    forget(old);
    Ok(())
}

/// Replaces the name of an entry by its token.
pub(super) fn fill_in(mut stored: StoredCredentials) -> Result<StoredCredentials> {
    if let Some(name) = entry(&stored) {
        let gone = || Error::denied("your sign-in is not in Credential Manager: use `cloudsync login`");
        stored.file.token = Some(stores::secret(name).map_err(explain)?.ok_or_else(gone)?);
    }
    Ok(stored)
}

/// Removes the entry that a file names, if there is one.
pub(super) fn forget(file: Result<StoredCredentials>) {
    if let Some(name) = file.as_ref().ok().and_then(entry) {
        let _ = stores::remove_secret(name); // The user may have removed it.
    }
}

fn entry(stored: &StoredCredentials) -> Option<&str> {
    stored.file.token.as_deref().filter(|token| token.starts_with(PREFIX))
}

fn explain(error: std::io::Error) -> Error {
    Error::invalid(format!("Credential Manager: {error}; keep the sign-in in a file with --credentials"))
}
