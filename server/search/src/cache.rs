//! Thumbnails, previews, videos and extracted text on the node's disk: encrypted, named by file and content, and bounded. Every call blocks.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use env::{Clock, Metadata};
use extract::{FileText, Task, Thumbnail, VideoPlan};
use serde::{Deserialize, Serialize};
use types::{Nanos, Result, TenantId};

use crate::directory::Storage;
use crate::limits::{CACHE_FILE_SIZE_MIN, CACHE_GRACE, FAILURE_LIFETIME};
use crate::source::{CacheKey, REVISION};

/// The outcome of a task.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Derived {
    Text(FileText),
    Picture(Thumbnail),
    /// The reason. Kept so that a poisoned file is not tried again and again.
    Failed(String),
    Preview(Bytes),
    Video(VideoPlan),
    Segment(Bytes),
}

/// The cache of one node.
#[derive(Debug)]
pub struct DerivedCache {
    /// What [`Task::Recognize`] expects; empty if OCR is off.
    pub ocr_languages: String,
    storage: Arc<Storage>,
    clock: Clock,
    path: PathBuf,
    size_max: u64,
    size: AtomicU64,
    sweeping: Mutex<()>,
}

impl DerivedCache {
    /// Its size is unknown until the first sweep.
    pub fn new(
        storage: Arc<Storage>,
        clock: Clock,
        path: PathBuf,
        size_max: u64,
        ocr_languages: String,
    ) -> Self {
        Self {
            ocr_languages,
            storage,
            clock,
            path,
            size_max,
            size: AtomicU64::new(0),
            sweeping: Mutex::default(),
        }
    }

    pub fn size(&self) -> u64 {
        self.size.load(Ordering::Relaxed)
    }

    /// `None` if it is missing, damaged or an old failure.
    pub fn get(&self, tenant: TenantId, key: CacheKey, task: Task) -> Option<Derived> {
        let path = self.path_of(key, task);
        let plain = self.storage.vault.decrypt(tenant, self.storage.disk.read(&path).ok()?).ok()?;
        let (checksum, body) = plain.split_first_chunk::<32>()?;
        if checksum != checksum_of(&path, body).as_bytes() {
            return None;
        }
        let derived = proto::decode(&zstd::decode_all(body).ok()?).ok()?;
        if matches!(derived, Derived::Failed(_)) {
            // A date far in the future comes from a wrong clock, and counts as old.
            let age =
                self.clock.wall().0.abs_diff(self.storage.disk.metadata(&path).ok()?.modified.millis().0);
            return (u128::from(age) < FAILURE_LIFETIME.as_millis()).then_some(derived);
        }
        self.touch(&path);
        Some(derived)
    }

    /// Whether it has a file, which may yet be damaged.
    pub fn has(&self, key: CacheKey, task: Task) -> bool {
        self.storage.disk.exists(&self.path_of(key, task))
    }

    /// The fullest text that is cached.
    pub fn text(&self, tenant: TenantId, key: CacheKey) -> Option<String> {
        [Task::Recognize, Task::Text].into_iter().find_map(|task| match self.get(tenant, key, task)? {
            Derived::Text(found) => Some(found.text),
            _ => None,
        })
    }

    pub fn put(&self, tenant: TenantId, key: CacheKey, task: Task, derived: &Derived) -> Result<()> {
        let path = self.path_of(key, task);
        let body = zstd::bulk::compress(&proto::encode(derived), 1)?;
        let file =
            self.storage.vault.encrypt(tenant, [checksum_of(&path, &body).as_bytes(), &body[..]].concat())?;
        self.storage.check_space(file.len() as u64)?;
        self.storage.disk.create_dir_all(path.parent().unwrap_or(&self.path))?;
        self.storage.replace(&path, &file)?;
        self.touch(&path);
        if self.size.fetch_add((file.len() as u64).max(CACHE_FILE_SIZE_MIN), Ordering::Relaxed)
            > self.size_max
        {
            self.sweep(None);
        }
        Ok(())
    }

    /// Forgets the cached failures for this content, so that it is tried again.
    pub fn forget_failures(&self, tenant: TenantId, key: CacheKey) {
        for task in proto::search::THUMBNAIL_SIZES.map(Task::Thumbnail).into_iter().chain([
            Task::Text,
            Task::Recognize,
            Task::Preview,
            Task::Video,
        ]) {
            if matches!(self.get(tenant, key, task), Some(Derived::Failed(_))) {
                // If it stays, the job fails again at once and is listed again.
                let _ = self.storage.disk.remove_file(&self.path_of(key, task));
            }
        }
    }

    /// Deletes the files of all content that is not `needed` ([`crate::source::ContentId::short`]), then the least recently used
    /// until a tenth of the space is free. Videos go first while they take more than half of it.
    pub fn sweep(&self, needed: Option<&BTreeSet<u64>>) {
        let Ok(_guard) = self.sweeping.try_lock() else { return };
        let (disk, now) = (&self.storage.disk, self.clock.wall());
        let list =
            |dir: &Path| Vec::from_iter(disk.read_dir(dir).into_iter().flatten().map(|name| dir.join(name)));
        let mut files: Vec<(Nanos, u64, PathBuf)> = Vec::new();
        for path in list(&self.path).iter().flat_map(|dir| list(dir)) {
            let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            let short = name.get(..16).and_then(|digits| u64::from_str_radix(digits, 16).ok());
            let is_needed = name.ends_with(&format!(".r{REVISION}"))
                && needed.is_none_or(|needed| short.is_some_and(|short| needed.contains(&short)));
            let Ok(Metadata { modified, size, .. }) = disk.metadata(&path) else { continue };
            // Its job may not have been committed yet.
            let is_recent = u128::from(now.0.abs_diff(modified.millis().0)) < CACHE_GRACE.as_millis();
            if is_needed || is_recent || disk.remove_file(&path).is_err() {
                files.push((modified, size.max(CACHE_FILE_SIZE_MIN), path));
            }
        }
        files.sort();
        let mut total: u64 = files.iter().map(|(_, size, _)| size).sum();
        let is_video =
            |path: &Path| path.file_stem().is_some_and(|stem| stem.as_encoded_bytes().ends_with(b".ts"));
        let mut videos: u64 = files.iter().filter(|(.., path)| is_video(path)).map(|(_, size, _)| size).sum();
        let (surplus, others): (Vec<_>, Vec<_>) = files.into_iter().partition(|(_, size, path)| {
            let is_surplus = is_video(path) && videos > self.size_max / 2;
            videos -= if is_surplus { *size } else { 0 };
            is_surplus
        });
        for (_, size, path) in surplus.into_iter().chain(others) {
            if total > self.size_max / 10 * 9 && disk.remove_file(&path).is_ok() {
                total -= size;
            }
        }
        self.size.store(total, Ordering::Relaxed);
    }

    /// The modification time orders eviction; without it a file is only evicted sooner.
    fn touch(&self, path: &Path) {
        let now = Nanos((self.clock.wall().0 as i64).saturating_mul(1_000_000));
        let _ = self.storage.disk.set_attributes(path, None, Some(now));
    }

    fn path_of(&self, key: CacheKey, task: Task) -> PathBuf {
        let name = format!("{:016x}{:016x}", key.0, key.1);
        let kind = match task {
            Task::Text => "text".to_owned(),
            Task::Thumbnail(size) => size.to_string(),
            Task::Recognize => format!("ocr-{:x}", crc32fast::hash(self.ocr_languages.as_bytes())),
            Task::Preview => "pdf".to_owned(),
            Task::Video => "video".to_owned(),
            Task::Segment(segment) => format!("{}-{}.ts", segment.rendition.side, segment.number),
        };
        self.path.join(&name[..2]).join(format!("{name}.{kind}.r{REVISION}"))
    }
}

/// Covers the name too, so that a file in the wrong place is not served.
fn checksum_of(path: &Path, body: &[u8]) -> blake3::Hash {
    blake3::Hasher::new()
        .update(path.file_name().unwrap_or_default().as_encoded_bytes())
        .update(body)
        .finalize()
}
