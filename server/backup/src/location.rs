//! Backup storage. Each backup is a named set of files.

use std::collections::BTreeMap;

use async_trait::async_trait;
use bytes::Bytes;
use types::{Error, Result};

use crate::record::is_backup_name;

/// A directory or bucket prefix. Returns `Unavailable` if unreachable and `NotFound` for a missing item.
#[async_trait]
pub trait BackupLocation: Send + Sync + std::fmt::Debug {
    /// Writes a backup file atomically and durably.
    async fn put(&self, backup: &str, file: &str, bytes: Bytes) -> Result<()>;
    /// Reads a file from a backup.
    async fn get(&self, backup: &str, file: &str) -> Result<Bytes>;
    /// Sorted names of all backups, including incomplete ones.
    async fn names(&self) -> Result<Vec<String>>;
    /// The size of each of a backup's files, by name; `None` if the store does not say.
    async fn sizes(&self, backup: &str) -> Result<BTreeMap<String, Option<u64>>>;
    /// Removes a backup, its record first, so that a partial one never looks complete.
    async fn remove(&self, backup: &str) -> Result<()>;
}

/// `Invalid` unless this is a backup name; the location may hold other data.
pub fn check_name(name: &str) -> Result<()> {
    if is_backup_name(name) {
        return Ok(());
    }
    Err(Error::invalid(format!("{name:?} is not a backup name: see `cloudsync admin backup list`")))
}
