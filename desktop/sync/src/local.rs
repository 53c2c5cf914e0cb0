//! The synced folder on disk: its paths, its state directory, and what its file system can do. Blocking.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use client::NameRules;
use env::FileKind;
use env::time::Duration;
use env::volume::{Guarantees, Volume};
use types::{Error, Nanos, Result, printable};

use crate::item::{Fingerprint, ItemId, Location, Side};
use crate::limits::{COARSE_TICK, FINE_TICK};
use crate::trees::Trees;

/// The directory at the top of a synced folder that holds its state, downloads in progress and trash. An entry
/// of this name is never synced, at any depth.
pub const STATE_DIR: &str = client::conflicts::HIDDEN_DIR;

/// Creates a folder and its state directory. Call it when the user adds the folder, not at every start: a
/// missing state directory is how sync knows that the disk is not mounted.
pub fn prepare(volume: &dyn Volume, root: &Path) -> Result<()> {
    let state = root.join(STATE_DIR);
    volume.create_dir_durably(&state).map_err(|e| Error::from(e).context(printable(root)))?;
    // The trash holds files from private directories. Some file systems have no permissions.
    let _ = volume.set_attributes(&state, Some(0o700), None);
    Ok(())
}

/// An open folder.
#[derive(Clone, Debug)]
pub struct LocalFolder {
    /// Its file system.
    pub volume: Arc<dyn Volume>,
    /// Its absolute path.
    pub root: PathBuf,
    /// How it compares names.
    pub rules: NameRules,
    /// Whether it stores the executable bit.
    pub has_modes: bool,
    /// Two writes within this time can leave the same timestamp.
    pub tick: Duration,
    /// What can be relied on.
    pub guarantees: Guarantees,
    /// The state directory's fingerprint. A copy of the folder has a different one. Zero if inode numbers do not last.
    pub identity: Fingerprint,
    device: u64,
}

impl LocalFolder {
    /// Probes the file system. `None` if the state directory is missing.
    pub fn open(volume: Arc<dyn Volume>, root: &Path) -> io::Result<Option<Self>> {
        let Ok(guarantees) = volume.guarantees(root) else { return Ok(None) };
        let Some(identity) = identity(&*volume, root, guarantees) else { return Ok(None) };
        let staging = root.join(STATE_DIR).join("staging");
        volume.create_dir_all(&staging)?;
        let probe = staging.join("Probe\u{e9}");
        volume.create(&probe)?;
        let finds = |name: &str| volume.stat(&staging.join(name)).is_ok();
        let rules = NameRules {
            ignores_case: finds("probe\u{e9}"),
            ignores_form: finds("Probee\u{301}"),
            is_windows: volume.has_windows_names(),
            lacks_symbols: volume.has_windows_names() || !takes_name(&*volume, &probe, "Probe?")?,
        };
        let keeps = |mode| {
            volume.set_attributes(&probe, Some(mode), None).is_ok()
                && volume.stat(&probe).is_ok_and(|found| found.mode == mode)
        };
        let has_modes = keeps(0o700) && keeps(0o600);
        let odd = Nanos(1_000_000_001_123_456_700);
        let is_fine =
            volume.set_attributes(&probe, None, Some(odd)).is_ok() && volume.stat(&probe)?.modified == odd;
        volume.remove_file(&probe)?;
        let device = volume.metadata(&staging)?.device;
        let tick = if is_fine { FINE_TICK } else { COARSE_TICK };
        Ok(Some(Self { volume, root: root.to_owned(), rules, has_modes, tick, guarantees, identity, device }))
    }

    /// Whether the folder that was opened is still there.
    pub fn is_present(&self) -> bool {
        identity(&*self.volume, &self.root, self.guarantees) == Some(self.identity)
    }

    /// Whether another file system is mounted here. Staging and trash cannot serve it, and unmounting it would
    /// look like a deletion.
    pub fn is_mount_point(&self, dir: &Path) -> bool {
        self.volume.metadata(dir).is_ok_and(|found| found.device != self.device)
    }

    /// A path in the state directory.
    pub fn state(&self, name: &str) -> PathBuf {
        self.root.join(STATE_DIR).join(name)
    }

    /// Where an item is downloaded to. The name is stable, so that a download can resume.
    pub fn staging(&self, id: ItemId) -> PathBuf {
        self.state("staging").join(id.0.to_string())
    }

    /// Where another device's running upload is downloaded to.
    pub fn prefetch_staging(&self, upload: u64) -> PathBuf {
        self.state("staging").join(format!("upload-{upload:016x}"))
    }

    /// The path of an item that is in the local tree.
    pub fn path(&self, trees: &impl Trees, id: ItemId) -> Result<PathBuf> {
        let mut path = self.root.clone();
        for (_, item) in trees.lineage(Side::Local, id)?.iter().rev() {
            path.extend(item.local.iter().map(|node| self.rules.to_disk(&node.at.name).into_owned()));
        }
        Ok(path)
    }

    /// The path of a location in the local tree.
    pub fn path_at(&self, trees: &impl Trees, at: &Location) -> Result<PathBuf> {
        Ok(self.path(trees, at.parent)?.join(&*self.rules.to_disk(&at.name)))
    }

    /// The path of a `/`-separated list of names in the cluster's spelling, from the folder's root.
    pub fn path_of(&self, names: &str) -> PathBuf {
        names.split('/').fold(self.root.clone(), |path, name| path.join(&*self.rules.to_disk(name)))
    }

    /// Whether timestamps are too coarse to rule out that two writes get the same one by chance.
    pub fn is_coarse(&self) -> bool {
        self.tick == COARSE_TICK
    }

    /// Whether a file can change and keep its fingerprint: there is no change time, or `stat` answers from a cache.
    pub fn may_hide_edits(&self) -> bool {
        self.is_coarse() || !self.guarantees.keeps_ids
    }

    /// Whether a file may have a writer that [`Volume::has_writer`] does not know of.
    pub fn may_hide_writer(&self, path: &Path) -> bool {
        cfg!(target_os = "macos")
            || !self.guarantees.reports_changes
            || (cfg!(unix) && !self.volume.metadata(path).is_ok_and(|found| found.is_own))
    }

    /// Whether a write at `now` could leave a timestamp at `time`.
    pub fn is_within_tick(&self, time: Nanos, now: Nanos) -> bool {
        u128::from(time.0.abs_diff(now.0)) <= self.tick.as_nanos()
    }

    /// Deletes leftover downloads.
    pub fn clear_staging(&self) -> io::Result<()> {
        let staging = self.state("staging");
        self.volume
            .list(&staging)?
            .iter()
            .try_for_each(|(name, _)| self.volume.remove_file(&staging.join(name)))
    }
}

fn identity(volume: &dyn Volume, root: &Path, guarantees: Guarantees) -> Option<Fingerprint> {
    let status = volume.stat(&root.join(STATE_DIR)).ok().filter(|status| status.kind == FileKind::Dir)?;
    Some(if guarantees.keeps_ids { Fingerprint::from(&status) } else { Fingerprint::default() })
}

/// Whether the file `probe` can be given this name. Drivers refuse a name with `EINVAL` or `ENOENT`.
fn takes_name(volume: &dyn Volume, probe: &Path, name: &str) -> io::Result<bool> {
    let other = probe.with_file_name(name);
    match volume.rename(probe, &other) {
        Err(e) if matches!(e.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::NotFound) => Ok(false),
        renamed => renamed.and_then(|()| volume.rename(&other, probe)).map(|()| true),
    }
}
