//! Reports on unsent changes and acts on them, for a running mount and for a state directory alone.

use std::path::{Path as LocalPath, PathBuf};
use std::sync::{Arc, Mutex};

use env::task::blocking;
use env::{Disk, Env};
use rules::notices::{ShownAlarm, ShownLock};
use serde::{Deserialize, Serialize};
use types::{Error, Result, printable};

use crate::inode::Ino;
use crate::limits::SHOWN_CHANGE_COUNT_MAX;
use crate::overlay::Overlay;
use crate::state::StateDir;

/// What to do before reporting.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct MountRequest {
    /// Limits everything to these remote paths and what is below them, unless it is empty.
    pub only: Vec<String>,
    /// Copies unsent content to this empty or missing directory, before anything else. An absolute path.
    pub export: Option<PathBuf>,
    /// What happens to the changes.
    pub action: Option<UnsentAction>,
    /// Ends the notice of a restore from backup.
    #[serde(default)]
    pub acknowledges: bool,
}

/// A user's decision about unsent changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UnsentAction {
    /// Sends the held deletions.
    Delete,
    /// Undoes the held deletions.
    Restore,
    /// Undoes all changes, which destroys unsent content.
    Drop,
}

/// The changes that exist only on this computer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MountStatus {
    /// Number of changes, which is the sum of the next four.
    pub pending: u64,
    /// Number of changes that need nothing but time and a connection.
    pub waiting: u64,
    /// Number of changes that the cluster refuses.
    pub refused: u64,
    /// Number of deleted or emptied files that wait for the user.
    pub held: u64,
    /// Number of files that are not uploaded because of their names.
    pub local_name: u64,
    /// The first changes, by reason and then by path.
    pub changes: Vec<UnsentChange>,
    /// Number of files and links that the request exported.
    pub exported: u64,
    /// Number of changes that the request's action applied to.
    pub affected: u64,
    /// The cluster was restored from a backup, and the user has not acknowledged that.
    #[serde(default)]
    pub cluster_restored: bool,
    /// The directory with the cached files that the restored cluster lacks, if there were any.
    #[serde(default)]
    pub rescued: Option<String>,
    /// The directory with the unsent files of folders that have left this computer, until the user has emptied it.
    #[serde(default)]
    pub set_aside: Option<String>,
    /// Number of files that are not uploaded because they are ignored. They do not count as changes.
    #[serde(default)]
    pub ignored: u64,
    /// The cluster does not answer. Known only while the mount runs, like the next five.
    #[serde(default)]
    pub is_offline: bool,
    /// What to install, if that is because the cluster speaks another protocol.
    #[serde(default)]
    pub needs_upgrade: Option<String>,
    /// The cluster refuses this computer, or access to the whole mount has ended.
    #[serde(default)]
    pub is_denied: bool,
    /// The open alarms.
    #[serde(default)]
    pub alarms: Vec<ShownAlarm>,
    /// The first locks in the directories that have been listed.
    #[serde(default)]
    pub locks: Vec<ShownLock>,
    /// The first files that show an older version than the cluster's, until a program has finished with them.
    #[serde(default)]
    pub outdated: Vec<String>,
}

/// One entry's change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnsentChange {
    /// The remote path.
    pub path: String,
    /// What was done to it.
    pub change: UnsentKind,
    /// Why it has not been sent.
    pub reason: UnsentReason,
    /// More about the reason; may be empty.
    pub detail: String,
    /// The size of content that only this computer has.
    pub size: Option<u64>,
}

/// What was done to an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UnsentKind {
    /// It is new.
    Created,
    /// It has other content.
    Edited,
    /// It was cut to 0 bytes.
    Emptied,
    /// It has another name or place.
    Moved,
    /// It has another mode or time.
    Attributes,
    /// It was removed.
    Deleted,
}

/// Why a change has not been sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UnsentReason {
    /// The cluster refuses it. It is retried.
    Refused,
    /// Its name is that of a lock, swap or partial file.
    LocalName,
    /// The user has to confirm or undo the deletion.
    Held,
    /// It needs only time and a connection.
    Waiting,
}

/// Serves a request from the state directory of a mount that is not running. `Conflict` if it is.
pub async fn inspect_state(env: &Env, dir: PathBuf, request: MountRequest) -> Result<MountStatus> {
    let disk = env.disk.clone();
    blocking(move || {
        let state = StateDir::open_existing(disk.clone(), &dir)?;
        let overlay =
            state.load()?.ok_or_else(|| Error::corrupt("its log is damaged: see lost+found in it"))?;
        serve(&disk, &state, &Mutex::new(overlay), &request)
    })
    .await
}

/// Blocks. Whatever it reports as done is durable.
pub(crate) fn serve(
    disk: &Arc<dyn Disk>,
    state: &StateDir,
    overlay: &Mutex<Overlay>,
    request: &MountRequest,
) -> Result<MountStatus> {
    let lock = || overlay.lock().expect("lock poisoned");
    // Content that is written from here on has not been exported, so it must not be dropped.
    let version =
        |overlay: &Overlay, ino| overlay.get(ino).map(|inode| (inode.body.clone(), inode.live.stamp));
    let chosen: Vec<_> = {
        let overlay = lock();
        let with_version = |(ino, change)| (ino, change, version(&overlay, ino));
        select(&overlay, &request.only).into_iter().map(with_version).collect()
    };
    let mut exported = 0;
    if let Some(dir) = &request.export {
        let in_dir = |error: std::io::Error| Error::from(error).context(printable(dir));
        disk.create_dir_durably(dir).map_err(in_dir)?;
        if !disk.read_dir(dir).map_err(in_dir)?.is_empty() {
            return Err(Error::invalid(format!(
                "{} is not empty: export to a new directory",
                printable(dir)
            )));
        }
        for (ino, change, seen) in chosen.iter().filter(|(_, change, _)| change.change != UnsentKind::Deleted)
        {
            let Some((body, _)) = seen else { continue };
            let target = dir.join(change.path.trim_start_matches('/'));
            match state.export(body, &target) {
                Ok(is_exported) => exported += u64::from(is_exported),
                // It has just been uploaded.
                Err(e) if e.kind() == std::io::ErrorKind::NotFound && version(&lock(), *ino) != *seen => {}
                Err(e) => return Err(Error::from(e).context(printable(&target))),
            }
        }
    }
    let mut affected = 0;
    if let Some(action) = request.action {
        let mut overlay = lock();
        let unchanged = chosen.iter().filter(|(ino, _, seen)| version(&overlay, *ino) == *seen);
        let inos = unchanged.map(|(ino, ..)| *ino).collect();
        affected = act(&mut overlay, action, inos);
        drop(overlay);
        state.save(true, |is_full| lock().take_delta(is_full))?;
        state.save_verdicts(|| StateDir::encode_verdicts(&lock()))?;
    }
    let marker = state.restored_marker();
    if request.acknowledges && disk.exists(&marker) {
        disk.remove_file(&marker)?;
        disk.sync_dir(marker.parent().expect("it is in the state directory"))?;
    }
    let rescued = Some(state.rescue_dir()).filter(|dir| disk.exists(dir)).map(printable);
    let is_used = |dir: &PathBuf| disk.read_dir(dir).is_ok_and(|names| !names.is_empty());
    // Files are set aside before their changes end. In this order, one of the two looks finds them.
    let status = summarize(&lock(), &request.only);
    let set_aside = Some(state.unsent_dir()).filter(is_used).map(printable);
    Ok(MountStatus {
        exported,
        affected,
        cluster_restored: disk.exists(&marker),
        rescued,
        set_aside,
        ..status
    })
}

pub(crate) fn summarize(overlay: &Overlay, only: &[String]) -> MountStatus {
    let mut changes: Vec<_> = select(overlay, only).into_iter().map(|(_, change)| change).collect();
    changes.sort_by(|a, b| (a.reason, &a.path).cmp(&(b.reason, &b.path)));
    let count = |reason| changes.iter().filter(|change| change.reason == reason).count() as u64;
    let counts = MountStatus {
        pending: changes.len() as u64,
        waiting: count(UnsentReason::Waiting),
        refused: count(UnsentReason::Refused),
        held: count(UnsentReason::Held),
        local_name: count(UnsentReason::LocalName),
        ignored: overlay.ignored_count() as u64,
        is_denied: overlay.is_signed_out(),
        alarms: overlay.alarms(),
        locks: overlay.shown_locks(),
        outdated: overlay.outdated_paths().take(SHOWN_CHANGE_COUNT_MAX).collect(),
        ..MountStatus::default()
    };
    changes.truncate(SHOWN_CHANGE_COUNT_MAX);
    MountStatus { changes, ..counts }
}

fn select(overlay: &Overlay, only: &[String]) -> Vec<(Ino, UnsentChange)> {
    let is_chosen =
        |path: &str| only.is_empty() || only.iter().any(|top| LocalPath::new(path).starts_with(top));
    let all = overlay.unsent().into_iter().map(|ino| (ino, overlay.unsent_change(ino)));
    all.filter(|(_, change)| is_chosen(&change.path)).collect()
}

/// Returns the number of changes that the action applied to.
fn act(overlay: &mut Overlay, action: UnsentAction, mut inos: Vec<Ino>) -> u64 {
    let count = if action == UnsentAction::Drop {
        let before = overlay.unsent().len();
        overlay.drop_changes(inos);
        before.saturating_sub(overlay.unsent().len())
    } else {
        inos.retain(|ino| overlay.hold(*ino).is_some());
        inos.iter().for_each(|ino| overlay.answer(*ino, action == UnsentAction::Delete));
        inos.len()
    };
    overlay.prune_verdicts();
    count as u64
}
