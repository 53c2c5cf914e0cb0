//! Output of the `sync` commands. The tray icon uses the same words. Pure.

use std::path::PathBuf;

use ::sync::{ActiveTransfer, ActivityKind, Direction, FolderState, FolderStatus, Guard};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use types::{counted, printable};

use super::settings::{FolderEntry, SyncLimits};
use crate::exit::Exit;
use crate::output::{Outcome, Table, describe, size, span, time};

/// The status of the daemon's folders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DaemonReport {
    pub folders: Vec<FolderReport>,
    pub limits: SyncLimits,
    /// The URL of the app's page, which contains its secret.
    pub page: Option<String>,
}

/// The status of one folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderReport {
    pub dir: PathBuf,
    pub remote: String,
    #[serde(flatten)]
    pub status: FolderStatus,
}

/// What a command wants to know about the status.
#[derive(Clone, Copy, Debug, Default)]
pub struct StatusView {
    /// Sync has done what it can, so the exit code says whether everything is synced.
    pub waits: bool,
    /// The exit code says so in any case, and an open conflict counts against it.
    pub is_strict: bool,
    /// The text lists the latest changes.
    pub has_recent: bool,
}

impl DaemonReport {
    /// The result of `sync status` and `sync --once`.
    pub fn outcome(&self, view: StatusView) -> Outcome {
        let mut text = String::new();
        for folder in &self.folders {
            text += &format!(
                "{} <-> {}: {}\n",
                printable(&folder.dir),
                printable(&folder.remote),
                folder.summary()
            );
            let recent = if view.has_recent { folder.recent() } else { Vec::new() };
            text.extend(
                folder.details().iter().chain(&recent).map(|line| format!("  {}\n", printable(line))),
            );
        }
        if self.folders.is_empty() {
            text += NO_FOLDERS;
        }
        text.extend(self.page.iter().map(|url| format!("Status page: {url}\n")));
        let exit = self
            .folders
            .iter()
            .map(|folder| folder.exit(view.is_strict))
            .max()
            .filter(|_| view.waits || view.is_strict);
        Outcome { exit: exit.unwrap_or_default(), ..Outcome::ok(text, json!(self)) }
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
        // These changed a file in a way that nobody asked for, so they are shown unasked.
        for change in status
            .recent
            .iter()
            .filter(|change| matches!(change.kind, ActivityKind::Merged | ActivityKind::KeptBoth))
        {
            let line = format!("{}: {}", activity(change.kind), change.path);
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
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

    fn exit(&self, is_strict: bool) -> Exit {
        let FolderStatus { open_conflicts, pending, held, problem_count, .. } = self.status;
        match &self.status {
            FolderStatus { guard: Some(_), .. } => Exit::Unsafe,
            _ if is_strict && [open_conflicts, pending, held, problem_count] != [0; 4] => Exit::Error,
            FolderStatus { state: FolderState::Synced, .. } => Exit::Ok,
            _ => Exit::Error,
        }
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
        ],
        Guard::MassEmptying { .. } => &[
            "to bring their content back: cloudsync sync resume --restore DIR",
            "to empty them everywhere: cloudsync sync resume --delete DIR",
        ],
        Guard::ReplacedByLink { .. } => &[
            "to bring the directory back: cloudsync sync resume --restore DIR",
            "to delete its files everywhere and sync the link: cloudsync sync resume --delete DIR",
        ],
        _ => &[
            "to combine both sides, deleting nothing: cloudsync sync resume --restore DIR",
            "to stop syncing it: cloudsync sync remove DIR",
        ],
    }
}

const NO_FOLDERS: &str = "No folders are synced: add one with `cloudsync sync add DIR`.\n";

/// A folder and its remote side, on one line.
pub fn binding(folder: &FolderEntry) -> String {
    format!("{} <-> {}", printable(&folder.dir), printable(&folder.remote))
}

/// A folder's settings, including those that have their default.
pub fn folder_json(folder: &FolderEntry) -> Value {
    let mut json = json!(folder);
    json["never_merge"] = json!(folder.never_merge);
    json["direction"] = json!(folder.direction);
    json["excluded_at_first"] = json!(folder.excluded_at_first);
    json
}

/// The result of `sync list`.
pub fn list_outcome(folders: &[FolderEntry]) -> Outcome {
    let mut table = Table::new(&[
        "folder",
        "remote",
        "namespace",
        "conflicts",
        "merge",
        "direction",
        "excluded at first",
        "state",
    ]);
    for folder in folders {
        table.row([
            folder.dir.to_string_lossy().into_owned(),
            folder.remote.clone(),
            format!("id:{}", folder.namespace),
            if folder.conflicted_copies { "copies" } else { "list" }.to_owned(),
            if folder.never_merge { "off" } else { "on" }.to_owned(),
            match folder.direction {
                Direction::Both => "both",
                Direction::Upload => "upload",
                Direction::Download => "download",
            }
            .to_owned(),
            folder.excluded_at_first.join(", "),
            if folder.paused { "paused" } else { "" }.to_owned(),
        ]);
    }
    let text = if folders.is_empty() {
        NO_FOLDERS.to_owned()
    } else {
        table.without_empty(&["excluded at first", "state"]).render()
    };
    Outcome::ok(text, folders.iter().map(folder_json).collect())
}

/// The result of `sync limit`.
pub fn limits_outcome(limits: SyncLimits) -> Outcome {
    let rate = |rate: Option<u64>| rate.map_or("unlimited".to_owned(), |rate| format!("{}/s", size(rate)));
    let switch = |is_on| if is_on { "on" } else { "off" }.to_owned();
    let lines = [
        ("upload", rate(limits.upload)),
        ("download", rate(limits.download)),
        ("metered", switch(limits.metered)),
        ("battery", switch(limits.battery)),
    ];
    Outcome::ok(describe(&lines), json!(limits))
}

#[cfg(test)]
mod tests {
    use ::sync::{RecentChange, SyncProblem};
    use expect_test::expect;

    use super::*;

    fn report(state: FolderState, guard: Option<Guard>) -> DaemonReport {
        let status = FolderStatus { state, guard, ..FolderStatus::default() };
        let folder = FolderReport { dir: "/ann's files".into(), remote: "/".to_owned(), status };
        DaemonReport { folders: vec![folder], ..DaemonReport::default() }
    }

    fn exit(report: &DaemonReport, waits: bool, is_strict: bool) -> Exit {
        report.outcome(StatusView { waits, is_strict, has_recent: false }).exit
    }

    #[test]
    fn conflicts_progress_and_merges_are_shown() {
        let mut report = report(FolderState::Synced, None);
        let status = &mut report.folders[0].status;
        let transfer = |size, done, seconds_left| ActiveTransfer {
            path: "film".to_owned(),
            size,
            is_upload: true,
            done,
            seconds_left,
        };
        let change = |kind| RecentChange { time: types::Millis(0), path: "a.txt".to_owned(), kind };
        status.open_conflicts = 2;
        status.transfers = vec![transfer(4000, 1000, Some(180)), transfer(0, 0, None)];
        status.recent =
            [ActivityKind::Merged, ActivityKind::Uploaded, ActivityKind::Merged].map(change).into();
        expect![[r#"
            /ann's files <-> /: synced, 2 conflicts to resolve
              to list the conflicts: cloudsync sync conflicts
              uploading film (25% of 4.0 kB, 3 min left)
              uploading film (0% of 0 B)
              merged: a.txt
        "#]]
        .assert_eq(&report.outcome(StatusView::default()).text);
        assert_eq!([exit(&report, true, false), exit(&report, true, true)], [Exit::Ok, Exit::Error]);
    }

    #[test]
    fn a_guard_says_how_to_answer_it() {
        let mut report = report(FolderState::Attention, Some(Guard::MassDeletion { count: 1200 }));
        let problem = SyncProblem { path: "a\nb".to_owned(), message: "permission denied".to_owned() };
        (report.folders[0].status.problems, report.folders[0].status.problem_count) = (vec![problem], 3);
        expect![[r#"
            /ann's files <-> /: needs attention
              1200 files have vanished from the folder
              to bring them back: cloudsync sync resume --restore '/ann'"'"'s files'
              to delete them everywhere: cloudsync sync resume --delete '/ann'"'"'s files'
              a\nb: permission denied
              further problems: 2
        "#]]
        .assert_eq(&report.outcome(StatusView::default()).text);
        assert_eq!(serde_json::from_value::<DaemonReport>(json!(report)).unwrap(), report);
    }

    #[test]
    fn waiting_succeeds_only_when_everything_is_synced() {
        for (state, guard, want) in [
            (FolderState::Synced, None, Exit::Ok),
            (FolderState::Paused, None, Exit::Error),
            (FolderState::Offline, None, Exit::Error),
            (FolderState::Attention, None, Exit::Error),
            (FolderState::Attention, Some(Guard::FolderMissing), Exit::Unsafe),
        ] {
            let report = report(state, guard);
            assert_eq!(
                [exit(&report, true, false), exit(&report, false, true), exit(&report, false, false)],
                [want, want, Exit::Ok],
                "{state:?}"
            );
        }
    }
}
