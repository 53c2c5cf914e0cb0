//! Output of the `sync` commands. The status page and the tray icon use the same words. Pure.

use std::path::PathBuf;

use ::sync::{FolderState, FolderStatus, Guard};
use serde::{Deserialize, Serialize};
use serde_json::json;
use types::printable;

use super::settings::{FolderEntry, SyncLimits};
use crate::exit::Exit;
use crate::output::{Outcome, Table, describe, size};

/// The status of the daemon's folders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DaemonReport {
    pub folders: Vec<FolderReport>,
    pub limits: SyncLimits,
    /// The status page's URL, which contains its secret.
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

impl DaemonReport {
    /// With `is_final`, the exit code says whether everything is synced.
    pub fn outcome(&self, is_final: bool) -> Outcome {
        let mut text = String::new();
        for folder in &self.folders {
            text += &format!(
                "{} <-> {}: {}\n",
                printable(&folder.dir),
                printable(&folder.remote),
                folder.summary()
            );
            text.extend(folder.details().iter().map(|line| format!("  {}\n", printable(line))));
        }
        if self.folders.is_empty() {
            text += NO_FOLDERS;
        }
        text.extend(self.page.iter().map(|url| format!("Status page: {url}\n")));
        let exit = self.folders.iter().map(FolderReport::exit).max().filter(|_| is_final);
        Outcome { exit: exit.unwrap_or_default(), ..Outcome::ok(text, json!(self)) }
    }
}

impl FolderReport {
    /// The state in a few words.
    pub fn summary(&self) -> String {
        match (self.status.state, self.status.pending) {
            (FolderState::Starting, _) => "scanning".to_owned(),
            (FolderState::Syncing, 0) => "syncing".to_owned(),
            (FolderState::Syncing, pending) => format!("syncing, {pending} left"),
            (FolderState::Synced, _) => "synced".to_owned(),
            (FolderState::Paused, _) => "paused".to_owned(),
            (FolderState::Offline, _) => "offline".to_owned(),
            (FolderState::Attention, _) => "needs attention".to_owned(),
        }
    }

    /// One line per noteworthy fact. Names are not escaped.
    pub fn details(&self) -> Vec<String> {
        let status = &self.status;
        let mut lines: Vec<String> = status.error.iter().cloned().collect();
        if let Some(guard) = &status.guard {
            lines.push(guard.to_string());
            lines.extend(advice(guard).iter().map(|line| line.replace("DIR", &self.quoted_dir())));
        }
        lines.extend(status.transfers.iter().map(|transfer| {
            let verb = if transfer.is_upload { "uploading" } else { "downloading" };
            format!("{verb} {} ({})", transfer.path, size(transfer.size))
        }));
        lines.extend(status.problems.iter().map(|problem| format!("{}: {}", problem.path, problem.message)));
        for (count, what) in [
            (status.problem_count.saturating_sub(status.problems.len() as u64), "further problems"),
            (status.held, "large transfers waiting"),
            (status.merged, "files merged since the start"),
            (status.conflicts, "conflicts since the start (see `cloudsync sync conflicts`)"),
        ] {
            lines.extend((count > 0).then(|| format!("{what}: {count}")));
        }
        lines.extend(status.excluded.iter().map(|path| format!("excluded: {path}")));
        lines
    }

    fn exit(&self) -> Exit {
        match &self.status {
            FolderStatus { guard: Some(_), .. } => Exit::Unsafe,
            FolderStatus { state: FolderState::Synced, .. } => Exit::Ok,
            _ => Exit::Error,
        }
    }

    /// The directory as one word of a shell command. It uses no backslash, which printing would escape.
    fn quoted_dir(&self) -> String {
        let dir = self.dir.to_string_lossy();
        match dir.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c)) {
            true => dir.into_owned(),
            false => format!("'{}'", dir.replace('\'', r#"'"'"'"#)),
        }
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

/// The result of `sync list`.
pub fn list_outcome(folders: &[FolderEntry]) -> Outcome {
    let mut table = Table::new(&["folder", "remote", "namespace", "conflicts", "state"]);
    for folder in folders {
        table.row([
            folder.dir.to_string_lossy().into_owned(),
            folder.remote.clone(),
            format!("id:{}", folder.namespace),
            if folder.conflicted_copies { "copies" } else { "list" }.to_owned(),
            if folder.paused { "paused" } else { "" }.to_owned(),
        ]);
    }
    let text =
        if folders.is_empty() { NO_FOLDERS.to_owned() } else { table.without_empty(&["state"]).render() };
    Outcome::ok(text, json!(folders))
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
    use ::sync::SyncProblem;
    use expect_test::expect;

    use super::*;

    fn report(state: FolderState, guard: Option<Guard>) -> DaemonReport {
        let status = FolderStatus { state, guard, ..FolderStatus::default() };
        let folder = FolderReport { dir: "/ann's files".into(), remote: "/".to_owned(), status };
        DaemonReport { folders: vec![folder], ..DaemonReport::default() }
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
        .assert_eq(&report.outcome(false).text);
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
                [report.outcome(true).exit, report.outcome(false).exit],
                [want, Exit::Ok],
                "{state:?}"
            );
        }
    }
}
