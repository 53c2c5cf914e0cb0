//! Desktop notifications for alarms, conflicts, guards, a full quota and files that had to leave their folder.
//!
//! Owns: telling the user once of each, and never more than one of a kind per `SYNC_NOTICE_PAUSE`.
//! Knows nothing of: how a desktop shows them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use device::system;
use env::time::{self, Instant};
use futures::future::OptionFuture;
use sync::{ActivityKind, FolderState, FolderStatus, RecentChange};
use types::{counted, printable};

use crate::daemon::SyncDaemon;
use crate::limits::{SYNC_DISPLAY_PAUSE, SYNC_NOTICE_PAUSE};
use crate::report::{FolderReport, change_line};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Topic {
    Alarm,
    Guard,
    Quota,
    Conflicts,
    Departures,
}

/// What the user has been told. Pure.
#[derive(Debug, Default)]
struct Notices {
    told: BTreeMap<(Topic, PathBuf), u64>,
    quiet_until: BTreeMap<Topic, Instant>,
}

/// Notifies until it is dropped.
pub async fn follow(daemon: Arc<SyncDaemon>) {
    let mut notices = Notices::default();
    loop {
        let changed = daemon.changed();
        let (news, due) = notices.step(time::now(), &daemon.report(None).into_places());
        for (title, text) in news {
            system::notify(title, &text).await;
        }
        tokio::select! {
            () = changed => time::sleep(SYNC_DISPLAY_PAUSE).await,
            Some(()) = OptionFuture::from(due.map(time::sleep_until)) => {}
        }
    }
}

impl Notices {
    /// The titles and texts to show now, and when to ask again for those that are held back.
    fn step(
        &mut self,
        now: Instant,
        folders: &[FolderReport],
    ) -> (Vec<(&'static str, String)>, Option<Instant>) {
        self.told.retain(|(_, dir), _| folders.iter().any(|folder| folder.dir == *dir));
        let (mut news, mut waits) = (Vec::new(), Vec::new());
        for topic in [Topic::Alarm, Topic::Guard, Topic::Quota, Topic::Conflicts, Topic::Departures] {
            let quiet_until = self.quiet_until.get(&topic).copied().filter(|end| now < *end);
            let mut affected = Vec::new();
            for folder in folders {
                let (count, told) =
                    (topic.count(&folder.status), self.told.entry((topic, folder.dir.clone())));
                let told = told.or_default();
                if count > *told && quiet_until.is_some() {
                    waits.extend(quiet_until);
                } else if count > *told {
                    *told = count;
                    affected.push(folder);
                } else if is_complete(&folder.status) {
                    *told = count;
                }
            }
            if let [first, others @ ..] = &affected[..] {
                self.quiet_until.insert(topic, now + SYNC_NOTICE_PAUSE);
                news.push(topic.notice(first, others.len() as u64));
            }
        }
        (news, waits.into_iter().min())
    }
}

/// A folder that is paused, starting or stopped counts nothing, although nothing has been resolved.
fn is_complete(status: &FolderStatus) -> bool {
    let is_stopped = status.error.is_some() || status.guard.is_some();
    matches!(status.state, FolderState::Synced | FolderState::Attention) && !is_stopped
}

/// The files that sync has taken out of their folder for the sake of its readers, newest first.
fn departures(status: &FolderStatus) -> impl Iterator<Item = &RecentChange> {
    use ActivityKind::{AccessEnded, KeptApart, Unsent};
    status.recent.iter().filter(|change| matches!(change.kind, AccessEnded | Unsent | KeptApart))
}

impl Topic {
    fn count(self, status: &FolderStatus) -> u64 {
        match self {
            Topic::Alarm => status.alarms.len() as u64,
            Topic::Guard => status.guard.is_some().into(),
            Topic::Quota => status.is_over_quota.into(),
            Topic::Conflicts => status.open_conflicts,
            Topic::Departures => departures(status).next().map_or(0, |change| change.time.0),
        }
    }

    fn notice(self, folder: &FolderReport, other_count: u64) -> (&'static str, String) {
        let FolderStatus { alarms, guard, open_conflicts, .. } = &folder.status;
        let (title, fact, advice) = match self {
            Topic::Alarm => (
                "Your files may be under attack",
                alarms.first().map(|alarm| alarm.text.clone()).unwrap_or_default(),
                "Open CloudSync to undo the changes, or to accept them.",
            ),
            Topic::Guard => (
                "Sync needs your answer",
                guard.as_ref().map(ToString::to_string).unwrap_or_default(),
                "Open CloudSync to decide what happens.",
            ),
            Topic::Quota => (
                "Your storage is full",
                "some changes are not uploaded".to_owned(),
                "Delete files, or ask an administrator for more space.",
            ),
            Topic::Conflicts => (
                "A file was changed on two devices",
                format!("{} to resolve", counted(*open_conflicts, "conflict")),
                "Open CloudSync to choose which version to keep.",
            ),
            Topic::Departures => (
                "Files have left a shared folder on this computer",
                departures(&folder.status).next().map(change_line).unwrap_or_default(),
                "Open CloudSync to see the latest changes.",
            ),
        };
        let others = match other_count {
            0 => String::new(),
            count => format!(" This also concerns {}.", counted(count, "other folder")),
        };
        (title, format!("{}: {}.{others} {advice}", printable(&folder.dir), printable(fact)))
    }
}

#[cfg(test)]
mod tests {
    use sync::FolderState::{Attention, Paused, Synced, Syncing};
    use sync::Guard;

    use super::*;

    fn folder(dir: &str, status: FolderStatus) -> FolderReport {
        FolderReport { dir: dir.into(), remote: "/".to_owned(), status }
    }

    fn conflicts(state: FolderState, open_conflicts: u64) -> FolderStatus {
        FolderStatus { state, open_conflicts, ..FolderStatus::default() }
    }

    fn guarded(count: u64) -> FolderStatus {
        FolderStatus { guard: Some(Guard::MassDeletion { count }), ..conflicts(Attention, 0) }
    }

    /// The number of notifications for each status, with a long time between them.
    fn counts<const N: usize>(statuses: [FolderStatus; N]) -> [usize; N] {
        let (mut notices, mut now) = (Notices::default(), time::now());
        statuses.map(|status| {
            now += SYNC_NOTICE_PAUSE;
            notices.step(now, &[folder("/a", status)]).0.len()
        })
    }

    #[test]
    fn each_event_is_told_once() {
        let states =
            [(Synced, 1), (Synced, 1), (Paused, 0), (Syncing, 0), (Synced, 1), (Synced, 0), (Synced, 1)];
        assert_eq!(counts(states.map(|(state, count)| conflicts(state, count))), [1, 0, 0, 0, 0, 0, 1]);
        assert_eq!(counts([guarded(60), guarded(90), conflicts(Synced, 0), guarded(60)]), [1, 0, 0, 1]);
        let full = FolderStatus { is_over_quota: true, ..conflicts(Attention, 0) };
        assert_eq!(counts([full.clone(), conflicts(Syncing, 0), full]), [1, 0, 0]);
    }

    #[test]
    fn a_burst_is_told_later_and_together() {
        let (mut notices, now) = (Notices::default(), time::now());
        let both = |count| [folder("/a", conflicts(Synced, count)), folder("/b", conflicts(Synced, count))];
        assert_eq!(notices.step(now, &both(1)).0.len(), 1);
        let due = now + SYNC_NOTICE_PAUSE;
        assert!((2..=50).all(|count| notices.step(now, &both(count)) == (Vec::new(), Some(due))));
        let (news, due) = notices.step(due, &both(50));
        assert!(news[0].1.starts_with("/a: 50 conflicts to resolve. This also concerns 1 other folder."));
        assert_eq!((news.len(), due), (1, None));
    }
}
