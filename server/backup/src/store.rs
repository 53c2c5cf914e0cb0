//! Named objects in a directory or a bucket, and backups on top of them.

pub mod claims;
pub mod limits;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use types::{ErrorKind, Millis, Result};

use crate::dir::Directory;
use crate::location::{BackupLocation, check_name};
use crate::record::{self, is_backup_name};
use crate::s3::S3Location;

/// Objects whose names are paths. Returns `Unavailable` if unreachable, `Busy` if full and `NotFound` for a missing object.
#[async_trait]
pub trait ObjectStore: Send + Sync + std::fmt::Debug {
    /// Writes an object atomically and durably.
    async fn write(&self, name: &str, bytes: Bytes) -> Result<()>;
    /// Like [`ObjectStore::write`], but `Exists` if there is one already, which is never replaced.
    ///
    /// That may be the caller's own, and a call that failed may still take effect. The first call probes the store.
    async fn create(&self, name: &str, bytes: Bytes) -> Result<()>;
    /// Reads an object.
    async fn read(&self, name: &str) -> Result<Bytes>;
    /// Whether an object exists.
    async fn has(&self, name: &str) -> Result<bool>;
    /// What is directly in a folder, which is empty or ends in `/`.
    async fn list(&self, folder: &str) -> Result<Folder>;
    /// Deletes an object, if it exists. This needs no free space.
    async fn delete(&self, name: &str) -> Result<()>;
    /// Deletes a folder that holds only objects.
    async fn delete_folder(&self, folder: &str) -> Result<()>;

    /// Like [`ObjectStore::list`], for the names that begin with `start`.
    async fn list_some(&self, folder: &str, start: &str) -> Result<Folder> {
        let mut found = self.list(folder).await?;
        found.folders.retain(|name| name.starts_with(start));
        found.objects.retain(|name, _| name.starts_with(start));
        Ok(found)
    }

    /// Probes the store by writing to it. `Invalid` if [`ObjectStore::create`] cannot keep two writers apart.
    async fn check_fence(&self) -> Result<()> {
        Ok(())
    }

    /// For how long new objects are locked. `Denied` if they seem to be, and the key may not ask; finding that out writes.
    async fn lock_period(&self) -> Result<Option<Duration>> {
        Ok(None)
    }

    /// Locks an object and its earlier versions at least until a time, if it has any. `Denied` names the permissions.
    async fn extend_lock(&self, _name: &str, _until: Millis) -> Result<()> {
        Ok(())
    }

    /// The first few versions of an object that were overwritten or deleted, oldest first, if the key can read them.
    async fn read_earlier(&self, _name: &str) -> Result<Vec<Bytes>> {
        Ok(Vec::new())
    }
}

/// The contents of a folder, in order.
#[derive(Debug, Default)]
pub struct Folder {
    /// The names of its folders.
    pub folders: Vec<String>,
    /// The names of its objects, with their sizes where the store says.
    pub objects: BTreeMap<String, Option<u64>>,
}

/// Opens a directory or `s3://BUCKET/PREFIX`. A directory counts as unreachable without the file `marker`.
pub fn open_store(
    env: &Env,
    name: &str,
    variables: &[(String, String)],
    marker: Option<&'static str>,
) -> Result<Arc<dyn ObjectStore>> {
    match name.strip_prefix("s3://") {
        Some(location) => Ok(Arc::new(S3Location::open(env, location, variables)?)),
        None => Ok(Arc::new(Directory::new(env, Path::new(name)).marked_by(marker))),
    }
}

/// Backups in a store, one folder each.
#[derive(Debug)]
pub struct StoredBackups(pub Arc<dyn ObjectStore>);

fn folder_of(backup: &str) -> Result<String> {
    check_name(backup).map(|()| format!("{backup}/"))
}

#[async_trait]
impl BackupLocation for StoredBackups {
    async fn put(&self, backup: &str, file: &str, bytes: Bytes) -> Result<()> {
        self.0.write(&(folder_of(backup)? + file), bytes).await
    }

    async fn get(&self, backup: &str, file: &str) -> Result<Bytes> {
        self.0.read(&(folder_of(backup)? + file)).await
    }

    async fn names(&self) -> Result<Vec<String>> {
        Ok(self.0.list("").await?.folders.into_iter().filter(|name| is_backup_name(name)).collect())
    }

    async fn sizes(&self, backup: &str) -> Result<BTreeMap<String, Option<u64>>> {
        Ok(self.0.list(&folder_of(backup)?).await?.objects)
    }

    async fn remove(&self, backup: &str) -> Result<()> {
        let folder = folder_of(backup)?;
        self.0.delete(&format!("{folder}{}", record::FILE)).await?;
        self.0.delete_folder(&folder).await
    }
}

/// Whether a store has refused a write for want of space.
pub fn is_full(error: &types::Error) -> bool {
    error.finer_cause() == Some(types::ErrorCause::StoreIsFull)
}

/// Turns `NotFound` into `None`.
pub fn if_found<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
