//! A queue of texts on disk, a file for each, that outlasts the process.
//!
//! Owns: the files' names and order, and how full the queue is. Knows nothing of: what the texts say.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use env::Disk;
use env::task::blocking;
use tokio::sync::Notify;
use types::{Error, Result};

use crate::limits::{EVENT_QUEUE_COUNT_MAX, EVENT_QUEUE_SIZE_MAX};

#[derive(Debug)]
pub struct Spool {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    files: Mutex<SpoolFiles>,
    added: Notify,
}

#[derive(Debug, Default)]
struct SpoolFiles {
    /// The size of each, by its number.
    sizes: BTreeMap<u64, u64>,
    size: u64,
    next: u64,
}

impl SpoolFiles {
    fn insert(&mut self, number: u64, size: u64) {
        self.sizes.insert(number, size);
        self.size += size;
        self.next = self.next.max(number + 1);
    }
}

impl Spool {
    /// Finds what an earlier process has left. Blocks.
    pub fn open(disk: &Arc<dyn Disk>, dir: &Path) -> io::Result<Arc<Self>> {
        disk.create_dir_durably(dir)?;
        let mut files = SpoolFiles::default();
        for name in disk.read_dir(dir)? {
            let path = dir.join(&name);
            match name.to_str().and_then(|name| name.parse().ok()) {
                Some(number) => files.insert(number, disk.metadata(&path)?.size),
                // An unfinished write, which was never acknowledged.
                None if path.extension().is_some_and(|end| end == "new") => disk.remove_file(&path)?,
                None => {}
            }
        }
        let (disk, dir) = (disk.clone(), dir.to_owned());
        Ok(Arc::new(Self { disk, dir, files: Mutex::new(files), added: Notify::new() }))
    }

    /// Whether no further work should begin. What has begun is still added.
    pub fn is_full(&self) -> bool {
        let files = self.files();
        files.sizes.len() >= EVENT_QUEUE_COUNT_MAX || files.size >= EVENT_QUEUE_SIZE_MAX
    }

    /// Returns once the text is durable.
    pub async fn add(self: &Arc<Self>, text: String) -> Result<()> {
        let (this, number) = (self.clone(), self.take_number());
        blocking(move || {
            this.disk.write_atomic(&this.path(number), text.as_bytes())?;
            this.files().insert(number, text.len() as u64);
            this.added.notify_one();
            Ok(())
        })
        .await
    }

    /// Waits for a text, and returns the number of the oldest. For one reader only.
    pub async fn oldest(&self) -> u64 {
        loop {
            let first = self.files().sizes.keys().next().copied();
            match first {
                Some(number) => return number,
                None => self.added.notified().await,
            }
        }
    }

    /// The text, which is empty if somebody has removed its file.
    pub async fn read(self: &Arc<Self>, number: u64) -> Result<String> {
        let (disk, path) = (self.disk.clone(), self.path(number));
        blocking(move || match disk.read(&path) {
            Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(String::new()),
            Err(e) => Err(Error::from(e).context(path.display())),
        })
        .await
    }

    /// Not durably: after a crash or an error, the next process may find the text again.
    pub async fn remove(self: &Arc<Self>, number: u64) -> Result<()> {
        let this = self.clone();
        blocking(move || {
            let removed = this.disk.remove_file(&this.path(number));
            let mut files = this.files();
            let size = files.sizes.remove(&number).unwrap_or(0);
            files.size -= size;
            Ok(removed?)
        })
        .await
    }

    fn take_number(&self) -> u64 {
        let mut files = self.files();
        files.next += 1;
        files.next - 1
    }

    fn path(&self, number: u64) -> PathBuf {
        self.dir.join(format!("{number:020}"))
    }

    fn files(&self) -> MutexGuard<'_, SpoolFiles> {
        self.files.lock().expect("lock poisoned")
    }
}

#[cfg(test)]
mod tests {
    use env::disk::SimDisk;

    use super::*;

    #[tokio::test]
    async fn it_is_full_until_a_text_is_removed() {
        let disk: Arc<dyn Disk> = Arc::new(SimDisk::new(1));
        for (count, size) in [(EVENT_QUEUE_COUNT_MAX as u64 - 1, 0), (1, EVENT_QUEUE_SIZE_MAX - 1)] {
            let spool = Spool::open(&disk, Path::new("/events")).unwrap();
            (0..count).for_each(|number| spool.files().insert(number, size));
            assert!(!spool.is_full());
            spool.add("x".to_owned()).await.unwrap();
            assert!(spool.is_full());
            spool.remove(count).await.unwrap();
            assert!(!spool.is_full());
        }
    }
}
