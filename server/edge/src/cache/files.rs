//! The cache directory, with one file per chunk (docs/internals/formats/edge.md). All calls block.
//!
//! Nothing is synced: a file torn by a crash fails verification and is fetched again.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use chunk::compress::Stored;
use chunk::sealed::{self, SealKey};
use env::{Disk, File, OpenMode};
use types::{ChunkId, ChunkKey, Error, KeyId, Result, TenantId};

use crate::limits::FILE_SIZE_MAX;

/// A one-way hash of a chunk's id and scope, from which its encryption key cannot be derived.
pub type FileName = [u8; 32];

pub fn name_of(chunk: &ChunkKey) -> FileName {
    blake3::derive_key("cloudsync 1 name of a cached chunk", &chunk.to_bytes())
}

fn key_of(chunk: &ChunkKey) -> SealKey {
    let secret = blake3::derive_key("cloudsync 1 key of a cached chunk", &chunk.to_bytes());
    SealKey { tenant: TenantId(0), id: KeyId(1), secret }
}

/// Encrypts a chunk into the content of its cache file.
pub fn encrypt(chunk: &ChunkKey, bytes: Bytes) -> Bytes {
    sealed::seal(&key_of(chunk), &chunk.id, &Stored { bytes, compressed: false })
}

/// A directory that this process has locked.
#[derive(Debug)]
pub struct CacheDir {
    disk: Arc<dyn Disk>,
    root: PathBuf,
    _lock: Arc<dyn File>,
}

impl CacheDir {
    pub fn open(disk: Arc<dyn Disk>, dir: &Path) -> Result<Self> {
        let root = dir.join("edge-chunks-1");
        disk.create_dir_all(&root)?;
        let lock = disk.open(&root.join("lock"), OpenMode::Create)?;
        if !lock.try_lock()? {
            return Err(Error::exists("another edge uses this cache: give each its own directory"));
        }
        Ok(Self { disk, root, _lock: lock })
    }

    /// The cached files and their sizes, oldest first. Ignores foreign and unreadable entries.
    pub fn list(&self) -> Vec<(FileName, u64)> {
        let mut found = Vec::new();
        for dir in (0..=u8::MAX).map(|first| self.dir(first)) {
            for entry in self.disk.read_dir(&dir).unwrap_or_default() {
                if let Ok(ChunkId(name)) = ChunkId::parse(&entry.to_string_lossy())
                    && dir.join(&entry) == self.path(&name)
                    && let Ok(file) = self.disk.metadata(&self.path(&name))
                {
                    found.push((file.modified, name, file.size));
                }
            }
        }
        found.sort_unstable();
        found.into_iter().map(|(_, name, size)| (name, size)).collect()
    }

    /// Returns only bytes that hash to the id (I-READ).
    pub fn read(&self, chunk: &ChunkKey) -> Result<Bytes> {
        let file = self.disk.open(&self.path(&name_of(chunk)), OpenMode::Read)?;
        let mut content = vec![0; file.len()?.min(FILE_SIZE_MAX) as usize];
        file.read_exact_at(&mut content, 0)?;
        let bytes = sealed::open(&key_of(chunk), &chunk.id, &content)?;
        if chunk::chunk_id(&bytes) == chunk.id {
            Ok(bytes)
        } else {
            Err(Error::corrupt("it holds another chunk"))
        }
    }

    /// Writes a file, leaving nothing behind on failure.
    pub fn write(&self, name: &FileName, content: &[u8]) -> io::Result<()> {
        self.disk.create_dir_all(&self.dir(name[0]))?;
        let file = self.disk.open(&self.path(name), OpenMode::CreateNew)?;
        file.write_at(&[content], 0).inspect_err(|_| drop(self.remove(name)))
    }

    /// Succeeds if the file is already gone.
    pub fn remove(&self, name: &FileName) -> io::Result<()> {
        match self.disk.remove_file(&self.path(name)) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }

    pub fn path(&self, name: &FileName) -> PathBuf {
        self.dir(name[0]).join(types::hex(name))
    }

    fn dir(&self, first: u8) -> PathBuf {
        self.root.join(types::hex([first]))
    }
}
