//! Tantivy's files on the node's disk, encrypted.
//!
//! A commit is durable, so a power cut costs no rebuild. Checksums reveal other damage.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Condvar, Mutex};

use env::{Disk, File, OpenMode};
use tantivy::HasLen;
use tantivy::directory::error::{DeleteError, LockError, OpenReadError, OpenWriteError};
use tantivy::directory::footer::Footer;
use tantivy::directory::{
    AntiCallToken, Directory, DirectoryLock, FileHandle, FileSlice, Lock, OwnedBytes, TerminatingWrite,
    WatchCallback, WatchHandle, WritePtr,
};
use types::{Error, TenantId};

use crate::limits::{
    FILE_READ_SIZE, FREE_SPACE_MIN, LARGE_READ_SIZE, PLAINTEXT_MEMORY_SIZE, RESIDENT_SIZE, SPACE_CHECK_SIZE,
};
use crate::vault::{FileCipher, HEADER_SIZE, Vault};

/// State shared by all of a node's derived files.
#[derive(Debug)]
pub struct Storage {
    pub disk: Arc<dyn Disk>,
    pub vault: Vault,
    /// Each open index writer holds a clone.
    pub writers: Arc<()>,
    path: PathBuf,
    /// Number of decrypted bytes in memory.
    resident: AtomicUsize,
}

impl Storage {
    pub fn new(disk: Arc<dyn Disk>, vault: Vault, path: PathBuf) -> Self {
        Self { disk, vault, writers: Arc::default(), path, resident: AtomicUsize::new(0) }
    }

    /// `Unavailable` if writing `size` bytes would leave the metadata short of space.
    pub fn check_space(&self, size: u64) -> types::Result<()> {
        self.disk.create_dir_all(&self.path)?;
        match self.disk.space(&self.path)?.free >= FREE_SPACE_MIN + size {
            true => Ok(()),
            false => {
                Err(Error::unavailable("the disk of the data directory is nearly full: free some space"))
            }
        }
    }

    /// Replaces a file in one step for readers, without waiting for the disk.
    pub fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let mut temporary = path.as_os_str().to_owned();
        temporary.push(".new");
        let file = self.disk.open(temporary.as_ref(), OpenMode::Create)?;
        file.write_at(&[bytes], 0)?;
        file.set_len(bytes.len() as u64)?;
        self.disk.rename(temporary.as_ref(), path)
    }

    /// Accounts for decrypted bytes, unless too many are in memory.
    fn reserve(&self, size: usize) -> bool {
        let add = |used: usize| {
            Some(used + size).filter(|used| *used <= env::budget::scaled(PLAINTEXT_MEMORY_SIZE))
        };
        self.resident.try_update(Ordering::Relaxed, Ordering::Relaxed, add).is_ok()
    }
}

/// Tantivy rewrites this list of its files for each new one. It is not synced, since `Shard` deletes unlisted files itself.
const FILE_LIST: &str = ".managed.json";
/// Exists once a merge has copied damaged bytes, which now have a right checksum.
const DAMAGE_MARK: &str = "damaged.json";

/// The directory of one index. Clones share state.
#[derive(Clone, Debug)]
pub struct SealedDirectory {
    pub storage: Arc<Storage>,
    pub tenant: TenantId,
    pub path: PathBuf,
    /// Tantivy reopens every file at each commit; this keeps what was decrypted.
    open: Arc<Mutex<BTreeMap<PathBuf, Arc<SealedFile>>>>,
    locks: Arc<Locks>,
}

impl SealedDirectory {
    pub fn new(storage: Arc<Storage>, tenant: TenantId, path: PathBuf) -> Self {
        Self { storage, tenant, path, open: Arc::default(), locks: Arc::default() }
    }

    /// Total size of its files in bytes.
    pub fn size(&self) -> u64 {
        self.size_of(|_| true)
    }

    /// Total size of the files whose names are chosen.
    pub fn size_of(&self, is_chosen: impl Fn(&str) -> bool) -> u64 {
        let disk = &self.storage.disk;
        let mut names = disk.read_dir(&self.path).unwrap_or_default();
        names.retain(|name| is_chosen(&name.to_string_lossy()));
        names.iter().filter_map(|name| disk.metadata(&self.path.join(name)).ok()).map(|file| file.size).sum()
    }

    /// Whether a segment's file has the checksum in its footer. Tantivy's own check would hold all of it in memory.
    pub fn is_intact(&self, name: &Path) -> io::Result<bool> {
        let file = Arc::new(self.open_file(name)?);
        let (footer, body) = Footer::extract_footer(FileSlice::new(file.clone()))?;
        let mut checksum = crc32fast::Hasher::new();
        for start in (0..body.len()).step_by(FILE_READ_SIZE) {
            checksum.update(&file.source.read(start..body.len().min(start + FILE_READ_SIZE))?);
        }
        Ok(checksum.finalize() == footer.crc)
    }

    /// `Corrupt` if the index has to be rebuilt, although its checksums may be right.
    pub fn check_merges(&self) -> types::Result<()> {
        match self.storage.disk.exists(&self.path.join(DAMAGE_MARK)) {
            true => Err(Error::corrupt("a damaged file of the search index was merged")),
            false => Ok(()),
        }
    }

    fn open_file(&self, name: &Path) -> io::Result<SealedFile> {
        let file = self.storage.disk.open(&self.path.join(name), OpenMode::Read)?;
        let mut header = [0; HEADER_SIZE];
        file.read_exact_at(&mut header, 0)?;
        let cipher = self.storage.vault.open(self.tenant, &header)?;
        let len = (file.len()? as usize).saturating_sub(HEADER_SIZE);
        let mut source = Source::Disk(file, cipher);
        if len <= RESIDENT_SIZE {
            let whole = source.read(0..len)?;
            if self.storage.reserve(len) {
                source = Source::Memory(whole);
            }
        }
        Ok(SealedFile {
            storage: self.storage.clone(),
            source,
            len,
            kept: Mutex::default(),
            ahead: Mutex::new((usize::MAX, OwnedBytes::empty())),
        })
    }
}

fn read_error(error: io::Error, name: &Path) -> OpenReadError {
    match error.kind() {
        io::ErrorKind::NotFound => OpenReadError::FileDoesNotExist(name.to_owned()),
        _ => OpenReadError::wrap_io_error(error, name.to_owned()),
    }
}

impl Directory for SealedDirectory {
    fn get_file_handle(&self, name: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        let mut open = self.open.lock().expect("lock poisoned");
        if let Some(file) = open.get(name) {
            return Ok(file.clone());
        }
        let file = Arc::new(self.open_file(name).map_err(|e| read_error(e, name))?);
        open.insert(name.to_owned(), file.clone());
        Ok(file)
    }

    fn delete(&self, name: &Path) -> Result<(), DeleteError> {
        // A merge does not check what it copies, so this is the last chance.
        let was_read = self.open.lock().expect("lock poisoned").remove(name).is_some();
        if was_read && self.is_intact(name).is_ok_and(|is_intact| !is_intact) {
            let marked = self.storage.disk.write_atomic(&self.path.join(DAMAGE_MARK), b"");
            marked.map_err(|e| DeleteError::IoError { io_error: Arc::new(e), filepath: name.to_owned() })?;
        }
        self.storage.disk.remove_file(&self.path.join(name)).map_err(|e| match e.kind() {
            io::ErrorKind::NotFound => DeleteError::FileDoesNotExist(name.to_owned()),
            _ => DeleteError::IoError { io_error: Arc::new(e), filepath: name.to_owned() },
        })
    }

    fn exists(&self, name: &Path) -> Result<bool, OpenReadError> {
        Ok(self.storage.disk.exists(&self.path.join(name)))
    }

    fn open_write(&self, name: &Path) -> Result<WritePtr, OpenWriteError> {
        let create = || {
            self.open.lock().expect("lock poisoned").remove(name);
            let (header, cipher) = self.storage.vault.create(self.tenant)?;
            // A commit that failed may have left a file of this name.
            let file = self.storage.disk.open(&self.path.join(name), OpenMode::Create)?;
            file.set_len(0)?;
            file.write_at(&[&header], 0)?;
            Ok(SealedWriter { storage: self.storage.clone(), file, cipher, offset: 0 })
        };
        let writer = create().map_err(|e| OpenWriteError::wrap_io_error(e, name.to_owned()))?;
        Ok(BufWriter::with_capacity(LARGE_READ_SIZE, Box::new(writer)))
    }

    fn atomic_read(&self, name: &Path) -> Result<Vec<u8>, OpenReadError> {
        let file = self.storage.disk.read(&self.path.join(name));
        let plain = file.and_then(|file| self.storage.vault.decrypt(self.tenant, file));
        let is_list = |plain: &Vec<u8>| serde_json::from_slice::<Vec<PathBuf>>(plain).is_ok();
        if name == Path::new(FILE_LIST) && !plain.as_ref().is_ok_and(is_list) {
            return Err(OpenReadError::FileDoesNotExist(name.to_owned()));
        }
        plain.map_err(|e| read_error(e, name))
    }

    fn atomic_write(&self, name: &Path, data: &[u8]) -> io::Result<()> {
        let (path, bytes) = (self.path.join(name), self.storage.vault.encrypt(self.tenant, data.to_vec())?);
        match name == Path::new(FILE_LIST) {
            true => self.storage.replace(&path, &bytes),
            false => self.storage.disk.write_atomic(&path, &bytes),
        }
    }

    fn sync_directory(&self) -> io::Result<()> {
        self.storage.disk.sync_dir(&self.path)
    }

    /// Locks live in memory: the node has locked its data directory, and a lock file would outlive a crash.
    fn acquire_lock(&self, lock: &Lock) -> Result<DirectoryLock, LockError> {
        let mut held = self.locks.held.lock().expect("lock poisoned");
        while !held.insert(lock.filepath.clone()) {
            if !lock.is_blocking {
                return Err(LockError::LockBusy);
            }
            held = self.locks.released.wait(held).expect("lock poisoned");
        }
        Ok(DirectoryLock::from(Box::new(HeldLock(self.locks.clone(), lock.filepath.clone()))))
    }

    fn watch(&self, _: WatchCallback) -> tantivy::Result<WatchHandle> {
        Ok(WatchHandle::empty())
    }
}

#[derive(Debug, Default)]
struct Locks {
    held: Mutex<BTreeSet<PathBuf>>,
    released: Condvar,
}

struct HeldLock(Arc<Locks>, PathBuf);

impl Drop for HeldLock {
    fn drop(&mut self) {
        self.0.held.lock().expect("lock poisoned").remove(&self.1);
        self.0.released.notify_all();
    }
}

#[derive(Debug)]
enum Source {
    Memory(OwnedBytes),
    Disk(Arc<dyn File>, FileCipher),
}

impl Source {
    fn read(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        match self {
            Self::Memory(whole) => Ok(whole.slice(range)),
            Self::Disk(file, cipher) => {
                let mut bytes = vec![0; range.len()];
                file.read_exact_at(&mut bytes, (HEADER_SIZE + range.start) as u64)?;
                Ok(OwnedBytes::new(cipher.apply(bytes, range.start as u64)))
            }
        }
    }
}

#[derive(Debug)]
struct SealedFile {
    storage: Arc<Storage>,
    source: Source,
    len: usize,
    /// Cached results of large reads (dictionaries and columns), which every query repeats.
    kept: Mutex<BTreeMap<(usize, usize), OwnedBytes>>,
    /// The offset and bytes of the last small read.
    ahead: Mutex<(usize, OwnedBytes)>,
}

impl SealedFile {
    /// A merge reads a few bytes per word, in order.
    fn read_small(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        let ahead = || self.ahead.lock().expect("lock poisoned");
        let (start, bytes) = ahead().clone();
        let end = start.saturating_add(bytes.len());
        if start <= range.start && range.end <= end {
            return Ok(bytes.slice(range.start - start..range.end - start));
        }
        let is_next = (start..=end).contains(&range.start);
        let until = if is_next { self.len.min(range.start + LARGE_READ_SIZE) } else { range.end };
        let bytes = self.source.read(range.start..until)?;
        *ahead() = (range.start, bytes.clone());
        Ok(bytes.slice(0..range.len()))
    }
}

impl HasLen for SealedFile {
    fn len(&self) -> usize {
        self.len
    }
}

impl FileHandle for SealedFile {
    fn read_bytes(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        if range.start > range.end || range.end > self.len {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if matches!(self.source, Source::Memory(_)) {
            return self.source.read(range);
        }
        if range.len() < LARGE_READ_SIZE {
            return self.read_small(range);
        }
        let (key, kept) = ((range.start, range.end), || self.kept.lock().expect("lock poisoned"));
        if let Some(bytes) = kept().get(&key) {
            return Ok(bytes.clone());
        }
        let bytes = self.source.read(range)?;
        let mut kept = kept();
        if !kept.contains_key(&key) && self.storage.reserve(bytes.len()) {
            kept.insert(key, bytes.clone());
        }
        Ok(bytes)
    }
}

impl Drop for SealedFile {
    fn drop(&mut self) {
        let whole = if matches!(self.source, Source::Memory(_)) { self.len } else { 0 };
        let kept: usize = self.kept.get_mut().map_or(0, |kept| kept.values().map(OwnedBytes::len).sum());
        self.storage.resident.fetch_sub(whole + kept, Ordering::Relaxed);
    }
}

struct SealedWriter {
    storage: Arc<Storage>,
    file: Arc<dyn File>,
    cipher: FileCipher,
    offset: u64,
}

impl Write for SealedWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let size = bytes.len() as u64;
        if self.offset % SPACE_CHECK_SIZE + size >= SPACE_CHECK_SIZE {
            self.storage.check_space(size).map_err(io::Error::other)?;
        }
        self.file
            .write_at(&[&self.cipher.apply(bytes.to_vec(), self.offset)], HEADER_SIZE as u64 + self.offset)?;
        self.offset += size;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl TerminatingWrite for SealedWriter {
    fn terminate_ref(&mut self, _: AntiCallToken) -> io::Result<()> {
        self.file.sync_data()
    }
}
