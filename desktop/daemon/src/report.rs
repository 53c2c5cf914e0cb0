//! The status of the folders, in the words that the commands, the log and the tray icon use. Pure.

use std::path::PathBuf;

use device::text::{size, span, time};
use rules::notices::ShownAlarm;
use serde::{Deserialize, Serialize};
use sync::{ActiveTransfer, ActivityKind, FolderState, FolderStatus, Guard};
use types::{counted, printable};

use crate::settings::SyncLimits;

/// The status of the daemon's folders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DaemonReport {
    /// Those that were asked about.
    pub folders: Vec<FolderReport>,
    /// The app's mount.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mount: Option<FolderReport>,
    /// They apply to all folders together.
    pub limits: SyncLimits,
    /// The URL of the app's page, which contains its secret.
    pub page: Option<String>,
}

/// The status of one folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderReport {
    /// Its absolute path on this device.
    pub dir: PathBuf,
    /// Its path in the cluster.
    pub remote: String,
    /// What the engine says about it.
    #[serde(flatten)]
    pub status: FolderStatus,
}

impl DaemonReport {
    /// The folders, then the mount.
    pub fn into_places(self) -> Vec<FolderReport> {
        self.folders.into_iter().chain(self.mount).collect()
    }

    /// A paragraph for each folder, with its latest changes if `has_recent`.
    pub fn text(&self, has_recent: bool) -> String {
        let mut text = String::new();
        for folder in &self.folders {
            text += &format!(
                "{} <-> {}: {}\n",
                printable(&folder.dir),
                printable(&folder.remote),
                folder.summary()
            );
            let recent = if has_recent { folder.recent() } else { Vec::new() };
            text.extend(
                folder.details().iter().chain(&recent).map(|line| format!("  {}\n", printable(line))),
            );
        }
        if let Some(mount) = &self.mount {
            let (dir, error) = (
                printable(&mount.dir),
                mount.status.error.as_deref().unwrap_or("for details: cloudsync mount status"),
            );
            text += &format!("{dir} (mount): {}\n  {}\n", mount.summary(), printable(error));
        } else if self.folders.is_empty() {
            text += NO_FOLDERS;
        }
        // The page's address controls sync, and people paste this text into bug reports.
        text.extend(self.page.iter().map(|_| "Status page: cloudsync sync app\n"));
        text
    }
}

impl FolderReport {
    /// The state in a few words.
    pub fn summary(&self) -> String {
        let state = match (self.status.state, self.status.pending) {
            (FolderState::Starting, _) => "scanning".to_owned(),
            (FolderState::Syncing, 0) => "syncing".to_owned(),
            (FolderState::Syncing, pending) => format!("syncing, {pending} left"),
            (FolderState::Synced, _) => "synced".to_owned(),
            (FolderState::Paused, _) => "paused".to_owned(),
            (FolderState::Offline, _) => "offline".to_owned(),
            (FolderState::Attention, _) => "needs attention".to_owned(),
        };
        match self.status.open_conflicts {
            0 => state,
            count => format!("{state}, {} to resolve", counted(count, "conflict")),
        }
    }

    /// Whether something waits for the user.
    pub fn needs_attention(&self) -> bool {
        self.status.state == FolderState::Attention || self.status.open_conflicts > 0
    }

    /// One line per noteworthy fact. Names are not escaped.
    pub fn details(&self) -> Vec<String> {
        let status = &self.status;
        let mut lines: Vec<String> = status.error.iter().cloned().collect();
        if let Some(guard) = &status.guard {
            lines.push(guard.to_string());
            let dir = shell_word(&self.dir.to_string_lossy());
            lines.extend(advice(guard).iter().map(|line| line.replace("DIR", &dir)));
        }
        lines.extend(status.alarms.iter().flat_map(ShownAlarm::lines));
        if status.open_conflicts > 0 {
            lines.push("to list the conflicts: cloudsync sync conflicts".to_owned());
        }
        lines.extend(status.transfers.iter().map(progress));
        lines.extend(status.problems.iter().map(|problem| format!("{}: {}", problem.path, problem.message)));
        for (count, what) in [
            (status.problem_count.saturating_sub(status.problems.len() as u64), "further problems"),
            (status.held, "large transfers waiting"),
            (status.merged, "files merged since the start"),
            (status.conflicts, "conflicts since the start"),
        ] {
            lines.extend((count > 0).then(|| format!("{what}: {count}")));
        }
        // Conflicts have lines of their own.
        for change in status
            .recent
            .iter()
            .filter(|change| change.kind.is_notable() && change.kind != ActivityKind::Conflict)
        {
            let line = change_line(change);
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        lines.extend(status.locks.iter().map(|lock| format!("{}: {}", lock.path, lock.text())));
        lines.extend(status.excluded.iter().map(|path| format!("excluded: {path}")));
        lines
    }

    /// One line per change, newest first. Names are not escaped.
    pub fn recent(&self) -> Vec<String> {
        let changes = self.status.recent.iter();
        changes
            .map(|change| format!("{}  {}: {}", time(change.time), activity(change.kind), change.path))
            .collect()
    }
}

/// Text as one word of a shell command. It uses no backslash, which printing would escape.
pub fn shell_word(text: &str) -> String {
    match text.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c)) {
        true => text.to_owned(),
        false => format!("'{}'", text.replace('\'', r#"'"'"'"#)),
    }
}

fn progress(transfer: &ActiveTransfer) -> String {
    let verb = if transfer.is_upload { "uploading" } else { "downloading" };
    let percent = u128::from(transfer.done.min(transfer.size)) * 100 / u128::from(transfer.size.max(1));
    let left = transfer.seconds_left.map(|seconds| format!(", {} left", span(seconds))).unwrap_or_default();
    format!("{verb} {} ({percent}% of {}{left})", transfer.path, size(transfer.size))
}

/// What was done, and to which path.
pub(crate) fn change_line(change: &sync::RecentChange) -> String {
    format!("{}: {}", activity(change.kind), change.path)
}

fn activity(kind: ActivityKind) -> &'static str {
    match kind {
        ActivityKind::Uploaded => "uploaded",
        ActivityKind::Downloaded => "downloaded",
        ActivityKind::Moved => "moved to",
        ActivityKind::DeletedHere => "deleted here",
        ActivityKind::DeletedInCluster => "deleted in the cluster",
        ActivityKind::Merged => "merged",
        ActivityKind::Conflict => "in conflict",
        ActivityKind::KeptBoth => "both kept, this device's as",
        ActivityKind::SharingEnded => "links or shares have ended with the move to",
        ActivityKind::SharingUnknown => "any links and shares that others had made end with the move to",
        ActivityKind::SetAside => "a Git hook or setting that somebody else wrote is switched off, as",
        ActivityKind::AccessEnded => "removed from this device, since your access has ended",
        ActivityKind::Unsent => "not sent, and only on this device in",
        ActivityKind::KeptApart => "a shared folder has the name of yours, whose own files are now in",
    }
}

fn advice(guard: &Guard) -> &'static [&'static str] {
    match guard {
        Guard::FolderMissing => &[
            "sync resumes when it is back",
            "to download it again instead: cloudsync sync resume --restore DIR",
        ],
        Guard::MassDeletion { .. } => &[
            "to bring them back: cloudsync sync resume --restore DIR",
            "to delete them everywhere: cloudsync sync resume --delete DIR",
            "if a whole team folder or received folder has vanished, that only takes it out of your own files",
        ],
        Guard::MassEmptying { .. } => &[
            "to bring their content back: cloudsync sync resume --restore DIR",
            "to empty them everywhere: cloudsync sync resume --delete DIR",
        ],
        Guard::ReplacedByLink { .. } => &[
            "to bring the directory back: cloudsync sync resume --restore DIR",
            "to delete its files everywhere and sync the link: cloudsync sync resume --delete DIR",
        ],
        Guard::FolderRestored | Guard::MachineCloned => &[
            "to bring it up to date, keeping your changes: cloudsync sync resume --restore DIR",
            "to stop syncing it: cloudsync sync remove DIR",
        ],
        _ => &[
            "to combine both sides, deleting nothing: cloudsync sync resume --restore DIR",
            "to stop syncing it: cloudsync sync remove DIR",
        ],
    }
}

/// What stands in place of an empty list.
pub const NO_FOLDERS: &str = "No folders are synced: add one with `cloudsync sync add DIR`.\n";
