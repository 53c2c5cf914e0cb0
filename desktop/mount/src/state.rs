//! The state directory: the spool, and a log of the overlay's entries (docs/internals/formats/mount.md). All calls block.
//!
//! Owns: the rule that a spool file is deleted only after the log has durably stopped referring to it.

use std::ffi::OsString;
use std::io;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use env::{Disk, Env, File, OpenMode};
use rules::limits::GIT_CONFIG_HEAD_SIZE;
use rules::names::{UNSENT_DIR, first_free};
use types::limits::CHUNK_SIZE_MAX;
use types::{ChunkId, Error, Result, printable};

use crate::inode::{InodeBody, SpoolId};
use crate::limits::{LOG_FRAME_ROW_COUNT, LOG_SLACK_SIZE};
use crate::overlay::{DroppedContent, GitSettings, Overlay, SavedAccess, SavedRules, StateDelta, Verdicts};

const MAGIC: &[u8; 8] = b"CSMOUNT\x01";
/// File that holds the [`types::Epoch::history`] of the journal cursors; absent until the first restore.
const HISTORY_FILE: &str = "history";
const VERDICTS_MAGIC: &[u8; 8] = b"CSVERDI\x01";
const VERDICTS_FILE: &str = "verdicts";
/// Empty file that says that the Git settings from an earlier release have been dealt with.
const PARTED_FILE: &str = "git-settings";
/// Holds the settings and hooks of the repositories that were deleted elsewhere. Unlike unsent work, they need no attention.
const SETTINGS_DIR: &str = "deleted-repositories";
const MOUNT_POINT_FILE: &str = "mountpoint";
const CHECKSUM_SIZE: usize = 8;

/// Where a state directory was mounted last, if it says so.
pub fn last_mount_point(env: &Env, state_dir: &Path) -> Option<PathBuf> {
    env.disk.read(&state_dir.join(MOUNT_POINT_FILE)).ok().map(|bytes| OsString::from_vec(bytes).into())
}

/// A state directory, locked for this process.
#[derive(Debug)]
pub(crate) struct StateDir {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    /// Identifies the cluster.
    cluster: ChunkId,
    /// The history of the overlay's cursors.
    history: AtomicU64,
    log: Mutex<StateLog>,
    /// The content of the verdicts file, once it has been written.
    verdicts: Mutex<Vec<u8>>,
    _lock: Arc<dyn File>,
}

#[derive(Debug, Default)]
struct StateLog {
    /// `None` if the log must be rewritten: at startup, and after a failure.
    file: Option<Arc<dyn File>>,
    size: u64,
    synced_size: u64,
    rewrite_size: u64,
    garbage: Vec<SpoolId>,
    /// What has yet to be set aside.
    settings: Vec<GitSettings>,
    /// The history of the logged cursors.
    history: u64,
}

impl StateDir {
    /// `Conflict` if another process uses the directory.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path, cluster: ChunkId) -> Result<Self> {
        disk.create_dir_durably(&dir.join("spool"))?;
        // It holds file content as plaintext.
        disk.set_attributes(dir, Some(0o700), None)?;
        let lock = disk.open(&dir.join("lock"), OpenMode::Create)?;
        if !lock.try_lock()? {
            return Err(Error::conflict("another `cloudsync mount` is using it"));
        }
        let stored = disk.read(&dir.join(HISTORY_FILE)).ok().and_then(|bytes| bytes.try_into().ok());
        let history = stored.map_or(0, u64::from_le_bytes);
        let log = Mutex::new(StateLog { history, ..StateLog::default() });
        let (dir, verdicts) = (dir.to_owned(), Mutex::default());
        Ok(Self { disk, dir, cluster, history: history.into(), log, verdicts, _lock: lock })
    }

    /// Opens the state of whichever cluster it belongs to.
    pub fn open_existing(disk: Arc<dyn Disk>, dir: &Path) -> Result<Self> {
        let (mut magic, mut cluster) = ([0; MAGIC.len()], ChunkId::default());
        let read = disk.open(&dir.join("log"), OpenMode::Read).and_then(|log| {
            log.read_exact_at(&mut magic, 0)?;
            log.read_exact_at(&mut cluster.0, MAGIC.len() as u64)
        });
        match read {
            Err(e) if e.kind() != io::ErrorKind::NotFound => Err(e.into()),
            Ok(()) if magic == *MAGIC => Self::open(disk, dir, cluster),
            _ => Err(Error::invalid("it is not the state directory of a mount of this version")),
        }
    }

    pub fn save_mount_point(&self, dir: &Path) -> io::Result<()> {
        self.disk.write_atomic(&self.dir.join(MOUNT_POINT_FILE), dir.as_os_str().as_bytes())
    }

    pub fn encode_verdicts(overlay: &Overlay) -> Vec<u8> {
        let access = Some(overlay.saved_access()).filter(|access| **access != SavedAccess::default());
        let rules =
            Some(overlay.saved_rules()).filter(|rules| access.is_some() || **rules != SavedRules::default());
        let optional = [rules.map(encode), access.map(encode)].into_iter().flatten();
        [VERDICTS_MAGIC.to_vec(), encode(overlay.verdicts())].into_iter().chain(optional).flatten().collect()
    }

    /// Durably saves the result of [`Self::encode_verdicts`], if it has changed.
    pub fn save_verdicts(&self, take: impl FnOnce() -> Vec<u8>) -> io::Result<()> {
        let mut saved = self.verdicts.lock().expect("lock poisoned");
        let bytes = take();
        if bytes != *saved {
            self.disk.write_atomic(&self.dir.join(VERDICTS_FILE), &bytes)?;
            *saved = bytes;
        }
        Ok(())
    }

    /// Without them, the guard and the cluster decide again.
    fn load_verdicts(&self) -> Option<(Verdicts, SavedRules, SavedAccess)> {
        let bytes = self.disk.read(&self.dir.join(VERDICTS_FILE)).ok()?;
        let (verdicts, rest) = split_frame(bytes.strip_prefix(VERDICTS_MAGIC)?)?;
        let (rules, rest) = split_frame(rest).unwrap_or_default();
        let access = split_frame(rest).and_then(|(access, _)| postcard::from_bytes(access).ok());
        let rules = postcard::from_bytes(rules).unwrap_or_default();
        Some((postcard::from_bytes(verdicts).ok()?, rules, access.unwrap_or_default()))
    }

    /// The [`types::Epoch::history`] that the journal cursors belong to.
    pub fn history(&self) -> u64 {
        self.history.load(Ordering::Acquire)
    }

    /// Notes that all cursors now belong to another history. The next save records that after the cursors.
    pub fn set_history(&self, history: u64) {
        self.history.store(history, Ordering::Release);
    }

    /// The file that exists from a restore from backup until the user has acknowledged it.
    pub fn restored_marker(&self) -> PathBuf {
        self.dir.join("restored")
    }

    /// Holds the cached files that restores have lost.
    pub fn rescue_dir(&self) -> PathBuf {
        self.dir.join("rescued")
    }

    /// Holds the unsent files of the folders that have left this computer.
    pub fn unsent_dir(&self) -> PathBuf {
        self.dir.join(UNSENT_DIR)
    }

    /// The saved overlay, if there is one. Clears spool files that it does not refer to.
    pub fn load(&self) -> Result<Option<Overlay>> {
        let (deltas, is_intact) = match self.disk.read(&self.dir.join("log")) {
            Ok(bytes) => decode(&bytes, self.cluster)?,
            Err(e) if e.kind() == io::ErrorKind::NotFound => (Vec::new(), false),
            Err(e) => return Err(e.into()),
        };
        let mut sizes = std::collections::BTreeMap::new();
        for name in self.disk.read_dir(&self.dir.join("spool"))? {
            if let Some(id) = name.to_str().and_then(|name| name.parse().ok()).map(SpoolId) {
                let file = self.open_spool(id, OpenMode::Read)?;
                sizes.insert(id, (file.len()?, head_of(&*file)?));
            }
        }
        let mut overlay =
            (!deltas.is_empty()).then(|| Overlay::restore(deltas, |id| sizes.get(&id).cloned()));
        let used = overlay.as_ref().map(Overlay::spool_ids).unwrap_or_default();
        for id in sizes.into_keys().filter(|id| !used.contains(id)) {
            if is_intact { self.disk.remove_file(&self.spool_path(id))? } else { self.rescue(id)? }
        }
        if let Some(overlay) = &mut overlay {
            let (verdicts, rules, access) = self.load_verdicts().unwrap_or_default();
            overlay.resume_access(access);
            overlay.resume(verdicts);
            overlay.resume_rules(rules);
            if self.disk.exists(&self.dir.join(PARTED_FILE)) {
                overlay.set_parted();
            } else {
                overlay.note_inherited();
            }
        }
        Ok(overlay)
    }

    /// See [`Overlay::may_part`].
    pub fn save_parted(&self) -> io::Result<()> {
        self.disk.write_atomic(&self.dir.join(PARTED_FILE), &[])
    }

    /// Keeps a spool file that a damaged part of the log may have referred to.
    fn rescue(&self, id: SpoolId) -> io::Result<()> {
        let dir = self.dir.join("lost+found");
        self.disk.create_dir_durably(&dir)?;
        let mut paths = (0..).map(|copy| dir.join(format!("{}.{copy}", id.0)));
        let target = paths.find(|path| !self.disk.exists(path)).expect("the range is unbounded");
        tracing::warn!("the state log is incomplete; saved an orphaned file as {}", printable(&target));
        self.disk.rename(&self.spool_path(id), &target)
    }

    /// Logs the changes that `take` returns, or everything if its argument is true. Unless `is_durable`, they survive
    /// the death of the process but not a power cut.
    pub fn save(
        &self,
        is_durable: bool,
        take: impl FnOnce(bool) -> (StateDelta, DroppedContent),
    ) -> io::Result<()> {
        let (mut log, history) = (self.log(), self.history());
        let is_durable = is_durable || history != log.history;
        let file = log.file.take().filter(|_| log.size < log.rewrite_size);
        let (delta, dropped) = take(file.is_none());
        log.garbage.extend(dropped.spools);
        log.settings.extend(dropped.settings);
        // The log refers to them until their copies are durable.
        while let Some(settings) = log.settings.last() {
            self.set_aside(settings)?;
            log.settings.pop();
        }
        let file = match file {
            Some(file) if delta.rows.is_empty() => file,
            Some(file) => {
                let frame = encode(&delta);
                file.write_at(&[&frame], log.size)?;
                log.size += frame.len() as u64;
                file
            }
            None => self.rewrite(&mut log, delta)?,
        };
        if is_durable && log.synced_size < log.size {
            file.sync_data()?;
            log.synced_size = log.size;
        }
        log.file = Some(file);
        if history != log.history {
            self.disk.write_atomic(&self.dir.join(HISTORY_FILE), &history.to_le_bytes())?;
            log.history = history;
        }
        if log.synced_size == log.size {
            // A file that stays behind is cleared at the next start.
            log.garbage.drain(..).for_each(|id| self.remove_spool(id));
        }
        Ok(())
    }

    /// Copies a repository's settings to a new directory in [`SETTINGS_DIR`].
    fn set_aside(&self, settings: &GitSettings) -> io::Result<()> {
        let dir = self.dir.join(SETTINGS_DIR);
        let target = dir.join(first_free(&settings.name, |name| !self.disk.exists(&dir.join(name))));
        for (names, body) in &settings.files {
            let path = names.iter().fold(target.clone(), |path, name| path.join(name));
            // The next save starts over.
            self.export(body, &path).inspect_err(|_| _ = self.disk.remove_dir_all(&target))?;
        }
        tracing::warn!("a Git repository has gone; its settings and hooks are in {}", printable(&target));
        Ok(())
    }

    /// Makes a durable copy. Returns false for an entry that has no content outside the cluster.
    pub fn export(&self, body: &InodeBody, target: &Path) -> io::Result<bool> {
        let dir = target.parent().expect("it is below the export directory");
        match body {
            InodeBody::Dir | InodeBody::Stored(_) => return Ok(false),
            InodeBody::Link(text) => {
                self.disk.create_dir_durably(dir)?;
                self.disk.symlink(text.as_ref(), target)?;
            }
            InodeBody::Spooled(id) => {
                let source = self.open_spool(*id, OpenMode::Read)?;
                self.disk.create_dir_durably(dir)?;
                let (copy, mut bytes) =
                    (self.disk.open(target, OpenMode::CreateNew)?, vec![0; CHUNK_SIZE_MAX]);
                let mut offset = 0;
                while let count @ 1.. = source.read_at(&mut bytes, offset)? {
                    copy.write_at(&[&bytes[..count]], offset)?;
                    offset += count as u64;
                }
                copy.sync_data()?;
            }
        }
        self.disk.sync_dir(dir).map(|()| true)
    }

    fn rewrite(&self, log: &mut StateLog, whole: StateDelta) -> io::Result<Arc<dyn File>> {
        let mut bytes = [&MAGIC[..], &self.cluster.0].concat();
        for rows in whole.rows.chunks(LOG_FRAME_ROW_COUNT) {
            bytes.extend(encode(&StateDelta { last_id: whole.last_id, rows: rows.to_vec() }));
        }
        let (path, size) = (self.dir.join("log"), bytes.len() as u64);
        self.disk.write_atomic(&path, &bytes)?;
        (log.size, log.synced_size, log.rewrite_size) = (size, size, 2 * size + LOG_SLACK_SIZE);
        self.disk.open(&path, OpenMode::ReadWrite)
    }

    pub fn open_spool(&self, id: SpoolId, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        self.disk.open(&self.spool_path(id), mode)
    }

    pub fn sync_spool(&self, id: SpoolId) -> io::Result<()> {
        self.open_spool(id, OpenMode::ReadWrite)?.sync_data()?;
        self.disk.sync_dir(&self.dir.join("spool"))
    }

    pub fn remove_spool(&self, id: SpoolId) {
        let _ = self.disk.remove_file(&self.spool_path(id));
    }

    pub fn space(&self) -> io::Result<env::Space> {
        self.disk.space(&self.dir)
    }

    fn spool_path(&self, id: SpoolId) -> PathBuf {
        self.dir.join(format!("spool/{}", id.0))
    }

    fn log(&self) -> MutexGuard<'_, StateLog> {
        self.log.lock().expect("lock poisoned")
    }
}

/// The first bytes of a spool file, which tell what it is.
pub(crate) fn head_of(file: &dyn File) -> io::Result<Vec<u8>> {
    let mut head = vec![0; GIT_CONFIG_HEAD_SIZE];
    let count = file.read_at(&mut head, 0)?;
    head.truncate(count);
    Ok(head)
}

fn encode(value: &impl serde::Serialize) -> Vec<u8> {
    let body = postcard::to_vec(value).expect("serializing to memory cannot fail");
    let size = u32::try_from(body.len()).expect("a frame is far below 4 GiB");
    [&size.to_le_bytes()[..], &chunk::chunk_id(&body).0[..CHECKSUM_SIZE], &body].concat()
}

/// The frames up to the first damaged one, and whether the whole log was intact.
fn decode(bytes: &[u8], cluster: ChunkId) -> Result<(Vec<StateDelta>, bool)> {
    let unknown =
        || Error::corrupt("its log is damaged or from a newer version: update, or choose another --state");
    let rest = bytes.strip_prefix(MAGIC).ok_or_else(unknown)?;
    let foreign = || Error::invalid("it belongs to another cluster: choose another --state");
    let (mut rest, mut deltas) = (rest.strip_prefix(&cluster.0).ok_or_else(foreign)?, Vec::new());
    while let Some((body, tail)) = split_frame(rest) {
        deltas.push(postcard::from_bytes(body).map_err(|_| unknown())?);
        rest = tail;
    }
    Ok((deltas, rest.is_empty()))
}

fn split_frame(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (size, rest) = bytes.split_first_chunk()?;
    let (checksum, rest) = rest.split_first_chunk::<CHECKSUM_SIZE>()?;
    let (body, tail) = rest.split_at_checked(u32::from_le_bytes(*size) as usize)?;
    chunk::chunk_id(body).0.starts_with(checksum).then_some((body, tail))
}

#[cfg(test)]
mod tests {
    use env::testing::{TempDir, temp_dir};
    use types::{ErrorKind, NamespaceId, Nanos};

    use super::*;
    use crate::inode::{Dentry, TOP};

    fn open(dir: &TempDir) -> Result<StateDir> {
        StateDir::open(env::Env::real().disk, dir.path(), ChunkId([1; 32]))
    }

    fn at(name: &str) -> Dentry {
        Dentry { dir: TOP, name: name.to_owned() }
    }

    /// Saves the files `a` and `b`, each with its own frame.
    fn two_files(dir: &TempDir) -> (StateDir, Overlay) {
        let (state, mut overlay) = (open(dir).unwrap(), Overlay::new(NamespaceId(7), Nanos(5)));
        for name in ["a", "b"] {
            let id = overlay.new_spool_id();
            state.open_spool(id, OpenMode::CreateNew).unwrap().write_at(&[b"text"], 0).unwrap();
            overlay.create(at(name), InodeBody::Spooled(id), Some(0o644)).unwrap();
            state.save(true, |is_full| overlay.take_delta(is_full)).unwrap();
        }
        (state, overlay)
    }

    #[test]
    fn the_state_log_is_frozen() {
        let dir = temp_dir();
        let (state, _) = two_files(&dir);
        let frozen = concat!(
            "43534d4f554e54010101010101010101010101010101010101010101010101010101010101010101",
            "26000000ac4a59613d0250ba0402020100000a000000000000000107000004010102016103030001a4030000000000000001",
            "160000007e431b1dd2ffc965060106010102016203050001a4030000000000000001",
        );
        assert_eq!(types::hex(state.disk.read(&dir.join("log")).unwrap()), frozen);
        let overlay = state.load().unwrap().unwrap();
        assert_eq!(overlay.get(overlay.find(&at("b")).unwrap()).unwrap().size(), 4);
    }

    #[test]
    fn verdicts_are_frozen_and_optional() {
        let dir = temp_dir();
        let (state, mut overlay) = two_files(&dir);
        overlay.set_read_only(TOP, true);
        overlay.set_refusal(overlay.find(&at("a")).unwrap(), Some("no".into()));
        state.save_verdicts(|| StateDir::encode_verdicts(&overlay)).unwrap();
        let bytes = state.disk.read(&dir.join(VERDICTS_FILE)).unwrap();
        expect_test::expect!["43535645524449010a00000094cfdba2ff40f7fe00000104026e6f000102"]
            .assert_eq(&types::hex(&bytes));
        assert!(state.load().unwrap().unwrap().is_read_only(TOP));
        state.disk.write_atomic(&dir.join(VERDICTS_FILE), &bytes[..bytes.len() - 1]).unwrap();
        let overlay = state.load().unwrap().unwrap();
        assert_eq!((overlay.is_read_only(TOP), overlay.pending_count()), (false, 2));
    }

    #[test]
    fn access_is_remembered_but_has_to_be_confirmed_again() {
        let dir = temp_dir();
        let ((state, mut overlay), seen) = (two_files(&dir), proto::seen::Seen(types::Millis(7)));
        overlay.confirm_access(TOP, seen);
        state.save_verdicts(|| StateDir::encode_verdicts(&overlay)).unwrap();
        assert_eq!(state.load().unwrap().unwrap().access(TOP), (Some(seen), false));
    }

    #[test]
    fn a_spool_file_outlives_the_durable_reference_to_it() {
        let dir = temp_dir();
        let (state, mut overlay) = two_files(&dir);
        let ino = overlay.find(&at("a")).unwrap();
        overlay.unlink(&at("a"), false).unwrap();
        overlay.forget(ino, 1);
        for (is_durable, left) in [(false, 2), (true, 1)] {
            state.save(is_durable, |is_full| overlay.take_delta(is_full)).unwrap();
            assert_eq!(state.disk.read_dir(&dir.join("spool")).unwrap().len(), left);
        }
    }

    #[test]
    fn git_settings_are_copied_before_their_spool_files_go() {
        let dir = temp_dir();
        let (state, mut overlay) = two_files(&dir);
        let id = overlay.new_spool_id();
        state.open_spool(id, OpenMode::CreateNew).unwrap().write_at(&[b"mine"], 0).unwrap();
        let files = vec![(vec!["config".to_owned()], InodeBody::Spooled(id))];
        let settings = vec![GitSettings { dir: TOP, name: "code".to_owned(), files }];
        let dropped = DroppedContent { spools: vec![id], settings };
        state.disk.write_atomic(&dir.join(SETTINGS_DIR), b"in the way").unwrap();
        assert!(state.save(true, |is_full| (overlay.take_delta(is_full).0, dropped)).is_err());
        state.disk.remove_file(&dir.join(SETTINGS_DIR)).unwrap();
        state.save(true, |is_full| overlay.take_delta(is_full)).unwrap();
        assert_eq!(state.disk.read(&dir.join(SETTINGS_DIR).join("code/config")).unwrap(), b"mine");
        assert!(!state.disk.exists(&state.spool_path(id)));
    }

    #[test]
    fn a_damaged_frame_loses_names_but_no_content() {
        let dir = temp_dir();
        let (state, _) = two_files(&dir);
        let log = state.disk.open(&dir.join("log"), OpenMode::ReadWrite).unwrap();
        log.set_len(log.len().unwrap() - 1).unwrap();
        let overlay = state.load().unwrap().unwrap();
        assert_eq!(Vec::from_iter(overlay.children(TOP).map(|(name, _)| name)), ["a"]);
        assert_eq!(state.disk.read(&dir.join("lost+found/5.0")).unwrap(), b"text");
    }

    #[test]
    fn a_state_directory_has_one_user_and_one_cluster() {
        let dir = temp_dir();
        let (state, _) = two_files(&dir);
        assert_eq!(open(&dir).unwrap_err().kind(), ErrorKind::Conflict);
        drop(state);
        let other = StateDir::open(env::Env::real().disk, dir.path(), ChunkId([2; 32])).unwrap();
        assert_eq!(other.load().unwrap_err().kind(), ErrorKind::Invalid);
    }
}
