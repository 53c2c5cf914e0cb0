//! Stores objects as files below a directory.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use bytes::Bytes;
use env::disk::Cause;
use env::{Disk, Env, OpenMode};
use tokio::sync::OnceCell;
use types::{Error, Result};

use crate::limits::{BACKUP_FILE_SIZE_MAX, UNFINISHED_BACKUP_GRACE_MS};
use crate::store::{Folder, ObjectStore, claims, if_found};

/// A directory, created with the first object.
#[derive(Debug)]
pub struct Directory {
    env: Env,
    path: PathBuf,
    marker: Option<&'static str>,
    /// Whether hard links were seen to work. Without them, writers use claims.
    has_links: OnceCell<bool>,
    /// It has tried to write, and so may remove what other writers have left.
    is_writer: AtomicBool,
}

impl Directory {
    /// Uses the directory at this path.
    pub fn new(env: &Env, path: &Path) -> Self {
        Self {
            env: env.clone(),
            path: path.to_owned(),
            marker: None,
            has_links: OnceCell::new(),
            is_writer: AtomicBool::new(false),
        }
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
            None => operation(disk, &path).map_err(|e| explain(e).context(path.display())),
        };
        self.env.disk.submit(run).await
    }

    /// Writes under a name that no other writer uses, and lets `publish` move that file into place.
    async fn stage<T: Send + 'static>(
        &self,
        name: &str,
        bytes: Bytes,
        publish: fn(&dyn Disk, &Path, &Path) -> io::Result<T>,
    ) -> Result<T> {
        self.is_writer.store(true, Ordering::Relaxed);
        let temporary = self.temporary_name();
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
            published.and_then(|outcome| disk.sync_dir(dir).map(|()| outcome))
        };
        self.at(name, write).await
    }

    fn temporary_name(&self) -> String {
        format!(".{:016x}.new", self.env.random.u64())
    }

    async fn has_links(&self) -> Result<bool> {
        self.has_links.get_or_try_init(|| self.probe()).await.copied()
    }

    async fn probe(&self) -> Result<bool> {
        let has_links =
            self.stage(&self.temporary_name(), Bytes::from_static(claims::FILLER), try_links).await?;
        if !has_links {
            claims::prepare(self, &self.env.random).await?;
        }
        Ok(has_links)
    }
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new("."))
}

fn is_temporary(name: &str) -> bool {
    let digits = name.strip_prefix('.').and_then(|rest| rest.strip_suffix(".new"));
    digits.is_some_and(|digits| digits.len() == 16 && digits.bytes().all(|digit| digit.is_ascii_hexdigit()))
}

fn explain(error: io::Error) -> Error {
    match Cause::of(&error) {
        Cause::Space => Error::from(error)
            .context("the directory is full: give it more space")
            .with_cause(types::ErrorCause::StoreIsFull),
        _ => Error::from(error),
    }
}

/// Whether a hard link can be made, and only once.
fn try_links(disk: &dyn Disk, temporary: &Path, path: &Path) -> io::Result<bool> {
    use io::ErrorKind::{
        AlreadyExists, CrossesDevices, InvalidInput, PermissionDenied, TooManyLinks, Unsupported,
    };
    if let Err(e) = disk.hard_link(temporary, path) {
        let has_none =
            matches!(e.kind(), Unsupported | PermissionDenied | InvalidInput | TooManyLinks | CrossesDevices);
        return if has_none { Ok(false) } else { Err(e) };
    }
    let second = disk.hard_link(temporary, path);
    disk.remove_file(path)?;
    match second {
        Err(e) if e.kind() == AlreadyExists => Ok(true),
        second => second.map(|()| false),
    }
}

#[async_trait]
impl ObjectStore for Directory {
    async fn write(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.stage(name, bytes, |disk, temporary, path| disk.rename(temporary, path)).await
    }

    async fn create(&self, name: &str, bytes: Bytes) -> Result<()> {
        if self.has_links().await? {
            return self.stage(name, bytes, |disk, temporary, path| disk.hard_link(temporary, path)).await;
        }
        let created = claims::create(self, name, bytes).await;
        if created.is_ok() {
            // Unlike a bucket's, a folder outlasts its objects. If it stays, the next writer removes it.
            let _ = self.delete_folder(&claims::folder_for(name)).await;
        }
        created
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
        self.list_some(folder, "").await
    }

    async fn list_some(&self, folder: &str, start: &str) -> Result<Folder> {
        // An abandoned temporary file is removed by whichever listing meets it.
        let start = start.to_owned();
        let is_wanted = move |name: &String| name.starts_with(&start) || is_temporary(name);
        let (now, is_writer) = (self.env.clock.wall(), self.is_writer.load(Ordering::Relaxed));
        let list = move |disk: &dyn Disk, path: &Path| {
            let mut found = Folder::default();
            for name in
                disk.read_dir(path)?.into_iter().filter_map(|name| name.into_string().ok()).filter(&is_wanted)
            {
                match disk.metadata(&path.join(&name)) {
                    Ok(entry) if is_temporary(&name) => {
                        if is_writer && now.since(entry.modified.millis()) > UNFINISHED_BACKUP_GRACE_MS {
                            // The next listing tries again.
                            let _ = disk.remove_file(&path.join(&name));
                        }
                    }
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
        let delete = |disk: &dyn Disk, path: &Path| -> io::Result<()> {
            disk.remove_file(path)?;
            // A flush that needs space must not stop the deletions that make it.
            disk.sync_dir(parent(path))
                .or_else(|e| if Cause::of(&e) == Cause::Space { Ok(()) } else { Err(e) })
        };
        if_found(self.at(name, delete).await).map(drop)
    }

    async fn delete_folder(&self, folder: &str) -> Result<()> {
        if_found(self.at(folder, |disk, path| disk.remove_dir_all(path)).await).map(drop)
    }

    async fn check_fence(&self) -> Result<()> {
        self.has_links().await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use env::disk::SimDisk;
    use types::{ErrorKind, Nanos};

    use super::*;

    /// The simulated disk has no hard links.
    fn directory() -> (SimDisk, Directory) {
        let disk = SimDisk::new(1);
        let env = Env { disk: Arc::new(disk.clone()), ..Env::simulated(1) };
        (disk, Directory::new(&env, Path::new("/a")))
    }

    #[tokio::test]
    async fn an_object_is_created_once_without_hard_links() {
        let (disk, store) = directory();
        store.create("log/1", Bytes::from("first")).await.unwrap();
        assert!(disk.read_dir(Path::new("/a/.claims")).unwrap().is_empty());
        assert_eq!(store.create("log/1", Bytes::from("second")).await.unwrap_err().kind(), ErrorKind::Exists);
        assert_eq!(store.read("log/1").await.unwrap(), "first");
    }

    #[tokio::test]
    async fn a_full_directory_says_so_and_can_be_emptied() {
        let ((disk, store), bytes) = (directory(), Bytes::from(vec![1u8; 8192]));
        store.write("one", bytes.clone()).await.unwrap();
        store.write("old/two", bytes.clone()).await.unwrap();
        disk.set_capacity(2 * 8192);
        let error = store.write("three", bytes.clone()).await.unwrap_err();
        assert!(error.kind() == ErrorKind::Busy && error.message().contains("is full"), "{error}");
        store.delete("one").await.unwrap();
        store.delete_folder("old/").await.unwrap();
        store.write("three", bytes).await.unwrap();
    }

    #[tokio::test]
    async fn only_a_writer_removes_temporary_files_and_only_old_ones() {
        let (disk, store) = directory();
        let [old, new] = [(); 2].map(|()| store.path.join(store.temporary_name()));
        disk.create_dir_all(&store.path).unwrap();
        for (path, modified) in [(&old, Nanos(0)), (&new, Nanos::from(store.env.clock.wall()))] {
            disk.write_atomic(path, b"half").unwrap();
            disk.set_attributes(path, None, Some(modified)).unwrap();
        }
        assert!(store.list("").await.unwrap().objects.is_empty());
        assert!(disk.exists(&old));
        store.write("one", Bytes::from("1")).await.unwrap();
        store.list("").await.unwrap();
        assert_eq!((disk.exists(&old), disk.exists(&new)), (false, true));
    }
}
