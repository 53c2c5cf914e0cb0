//! Stores objects as files below a directory.

use std::io;
use std::path::{Path, PathBuf};

use async_trait::async_trait;
use bytes::Bytes;
use env::{Disk, Env, OpenMode};
use types::{Error, Result};

use crate::limits::BACKUP_FILE_SIZE_MAX;
use crate::store::{Folder, ObjectStore, if_found};

/// A directory, created with the first object.
#[derive(Debug)]
pub struct Directory {
    env: Env,
    path: PathBuf,
    marker: Option<&'static str>,
}

impl Directory {
    /// Uses the directory at this path.
    pub fn new(env: &Env, path: &Path) -> Self {
        Self { env: env.clone(), path: path.to_owned(), marker: None }
    }

    /// Takes the directory for an empty mount point while this file is missing, unless that is the one asked for.
    pub fn marked_by(self, marker: Option<&'static str>) -> Self {
        Self { marker, ..self }
    }

    async fn at<T: Send + 'static>(
        &self,
        name: &str,
        operation: impl FnOnce(&dyn Disk, &Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T> {
        let path = self.path.join(name.trim_end_matches('/'));
        let marker = self.marker.filter(|marker| *marker != name).map(|marker| self.path.join(marker));
        let run = move |disk: &dyn Disk| match marker.filter(|marker| !disk.exists(marker)) {
            Some(marker) => {
                Err(Error::unavailable(format!("{} is missing: is it mounted?", marker.display())))
            }
            None => operation(disk, &path).map_err(|e| Error::from(e).context(path.display())),
        };
        self.env.disk.submit(run).await
    }

    /// Writes under a name that no other writer uses, and lets `publish` move that file into place.
    async fn stage(
        &self,
        name: &str,
        bytes: Bytes,
        publish: fn(&dyn Disk, &Path, &Path) -> io::Result<()>,
    ) -> Result<()> {
        let temporary = format!(".{:016x}.new", self.env.random.u64());
        let write = move |disk: &dyn Disk, path: &Path| {
            let (dir, temporary) = (parent(path), parent(path).join(temporary));
            if !disk.exists(dir) {
                disk.create_dir_durably(dir)?;
            }
            let file = disk.open(&temporary, OpenMode::CreateNew)?;
            let written = file.write_at(&[&bytes], 0).and_then(|()| file.sync_data());
            let published = written.and_then(|()| publish(disk, &temporary, path));
            if disk.exists(&temporary) {
                disk.remove_file(&temporary)?;
            }
            published.and_then(|()| disk.sync_dir(dir))
        };
        self.at(name, write).await
    }
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new("."))
}

/// A file system without hard links leaves a moment in which two writers can both succeed.
fn link_new(disk: &dyn Disk, temporary: &Path, path: &Path) -> io::Result<()> {
    match disk.hard_link(temporary, path) {
        Ok(()) => Ok(()),
        Err(_) if disk.exists(path) => Err(io::ErrorKind::AlreadyExists.into()),
        Err(_) => disk.rename(temporary, path),
    }
}

#[async_trait]
impl ObjectStore for Directory {
    async fn write(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.stage(name, bytes, |disk, temporary, path| disk.rename(temporary, path)).await
    }

    async fn create(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.stage(name, bytes, link_new).await
    }

    async fn read(&self, name: &str) -> Result<Bytes> {
        let read = |disk: &dyn Disk, path: &Path| {
            (disk.metadata(path)?.size <= BACKUP_FILE_SIZE_MAX as u64).then(|| disk.read(path)).transpose()
        };
        let too_large =
            || Error::corrupt(format!("{} is too large to be a backup file", self.path.join(name).display()));
        self.at(name, read).await?.map(Bytes::from).ok_or_else(too_large)
    }

    async fn has(&self, name: &str) -> Result<bool> {
        Ok(if_found(self.at(name, |disk, path| disk.metadata(path)).await)?.is_some())
    }

    async fn list(&self, folder: &str) -> Result<Folder> {
        let list = |disk: &dyn Disk, path: &Path| {
            let mut found = Folder::default();
            for name in disk.read_dir(path)?.into_iter().filter_map(|name| name.into_string().ok()) {
                match disk.metadata(&path.join(&name)) {
                    Ok(entry) if entry.is_file() => drop(found.objects.insert(name, Some(entry.size))),
                    Ok(_) => found.folders.push(name),
                    Err(e) if e.kind() == io::ErrorKind::NotFound => {}
                    Err(e) => return Err(e),
                }
            }
            found.folders.sort();
            Ok(found)
        };
        Ok(if_found(self.at(folder, list).await)?.unwrap_or_default())
    }

    async fn delete(&self, name: &str) -> Result<()> {
        let delete =
            |disk: &dyn Disk, path: &Path| disk.remove_file(path).and_then(|()| disk.sync_dir(parent(path)));
        if_found(self.at(name, delete).await).map(drop)
    }

    async fn delete_folder(&self, folder: &str) -> Result<()> {
        if_found(self.at(folder, |disk, path| disk.remove_dir_all(path)).await).map(drop)
    }
}
