//! Stores each backup in a subdirectory.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use types::{Error, Result};

use crate::limits::BACKUP_FILE_SIZE_MAX;
use crate::location::{BackupLocation, check_name};
use crate::record::{self, is_backup_name};

/// A backup directory, created with the first backup.
#[derive(Debug)]
pub struct Directory {
    env: Env,
    path: PathBuf,
}

impl Directory {
    /// Uses the directory at this path.
    pub fn new(env: &Env, path: &Path) -> Self {
        Self { env: env.clone(), path: path.to_owned() }
    }

    fn path_of(&self, backup: &str) -> Result<PathBuf> {
        check_name(backup)?;
        Ok(self.path.join(backup))
    }
}

#[async_trait]
impl BackupLocation for Directory {
    async fn put(&self, backup: &str, file: &str, bytes: Bytes) -> Result<()> {
        let (dir, file) = (self.path_of(backup)?, file.to_owned());
        let write = move |disk: &dyn env::Disk| {
            let path = dir.join(file);
            let written = disk.create_dir_durably(&dir).and_then(|()| disk.write_atomic(&path, &bytes));
            written.map_err(|e| Error::from(e).context(path.display()))
        };
        self.env.disk.submit(write).await
    }

    async fn get(&self, backup: &str, file: &str) -> Result<Bytes> {
        let path = self.path_of(backup)?.join(file);
        let read = move |disk: &dyn env::Disk| {
            let with_path = |e: io::Error| Error::from(e).context(path.display());
            if disk.metadata(&path).map_err(with_path)?.size > BACKUP_FILE_SIZE_MAX as u64 {
                return Err(Error::corrupt(format!("{} is too large to be a backup file", path.display())));
            }
            Ok(disk.read(&path).map_err(with_path)?.into())
        };
        self.env.disk.submit(read).await
    }

    async fn names(&self) -> Result<Vec<String>> {
        let path = self.path.clone();
        let read = move |disk: &dyn env::Disk| match disk.read_dir(&path) {
            Ok(names) => {
                let names = names.into_iter().filter_map(|name| name.into_string().ok());
                Ok(names.filter(|name| is_backup_name(name)).collect())
            }
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            Err(e) => Err(Error::from(e).context(path.display())),
        };
        self.env.disk.submit(read).await
    }

    async fn sizes(&self, backup: &str) -> Result<BTreeMap<String, Option<u64>>> {
        let dir = self.path_of(backup)?;
        let read = move |disk: &dyn env::Disk| {
            let names = disk.read_dir(&dir).map_err(|e| Error::from(e).context(dir.display()))?;
            let size = |name: String| match disk.metadata(&dir.join(&name)) {
                Ok(found) => Ok((name, Some(found.size))),
                Err(e) => Err(Error::from(e).context(dir.join(name).display())),
            };
            names.into_iter().filter_map(|name| name.into_string().ok()).map(size).collect()
        };
        self.env.disk.submit(read).await
    }

    async fn remove(&self, backup: &str) -> Result<()> {
        let dir = self.path_of(backup)?;
        let remove = move |disk: &dyn env::Disk| {
            let record = dir.join(record::FILE);
            let remove = || -> io::Result<()> {
                if disk.exists(&record) {
                    disk.remove_file(&record)?;
                    disk.sync_dir(&dir)?;
                }
                disk.remove_dir_all(&dir)
            };
            remove().map_err(|e| Error::from(e).context(dir.display()))
        };
        self.env.disk.submit(remove).await
    }
}
