//! Output of the `sync` commands. Pure.

use ::sync::{Direction, FolderState, FolderStatus};
use daemon::report::{DaemonReport, NO_FOLDERS};
use daemon::settings::{FolderEntry, SyncLimits};
use serde_json::{Value, json};
use types::printable;

use crate::exit::Exit;
use crate::output::{Outcome, Table, describe, size};

/// What a command wants to know about the status.
#[derive(Clone, Copy, Debug, Default)]
pub struct StatusView {
    /// Sync has done what it can, so the exit code says whether anything is left.
    pub waits: bool,
    /// The exit code says so even without waiting.
    pub is_strict: bool,
    /// The text lists the latest changes.
    pub has_recent: bool,
}

/// The result of `sync status` and `sync --once`.
pub fn status_outcome(report: &DaemonReport, view: StatusView) -> Outcome {
    let exits = report.folders.iter().chain(&report.mount).map(|folder| exit_for(&folder.status));
    let exit = exits.max().filter(|_| view.waits || view.is_strict).unwrap_or_default();
    Outcome { exit, ..Outcome::ok(report.text(view.has_recent), json!(report)) }
}

fn exit_for(status: &FolderStatus) -> Exit {
    let left = [status.open_conflicts, status.pending, status.held, status.problem_count];
    if status.guard.is_some() || !status.alarms.is_empty() {
        Exit::Unsafe
    } else if status.state == FolderState::Synced && left == [0; 4] {
        Exit::Ok
    } else {
        Exit::Error
    }
}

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
    use ::sync::{ActiveTransfer, ActivityKind, Guard, RecentChange, SyncProblem};
    use daemon::report::FolderReport;
    use expect_test::expect;
    use types::Millis;

    use super::*;

    fn report(state: FolderState, guard: Option<Guard>) -> DaemonReport {
        let status = FolderStatus { state, guard, ..FolderStatus::default() };
        let folder = FolderReport { dir: "/ann's files".into(), remote: "/".to_owned(), status };
        DaemonReport { folders: vec![folder], ..DaemonReport::default() }
    }

    fn exit(report: &DaemonReport, waits: bool, is_strict: bool) -> Exit {
        status_outcome(report, StatusView { waits, is_strict, ..StatusView::default() }).exit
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
        let change = |kind| RecentChange { time: Millis(0), path: "a.txt".to_owned(), kind };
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
        .assert_eq(&status_outcome(&report, StatusView::default()).text);
        assert_eq!([exit(&report, true, false), exit(&report, true, true)], [Exit::Error; 2]);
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
              if a whole team folder or received folder has vanished, that only takes it out of your own files
              a\nb: permission denied
              further problems: 2
        "#]]
        .assert_eq(&status_outcome(&report, StatusView::default()).text);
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
