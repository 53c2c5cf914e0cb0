//! Tests which segments an archive is offered, however it responds.

use std::path::Path;

use super::super::tests::{A, append, entry, open, sim};
use super::super::{EntryId, Log, segment};
use super::ArchiveEvent;

/// Fills about `count` segments with obsolete entries.
fn fill(log: &Log, count: u64) {
    let end = log.lock().current + count;
    while log.lock().current < end {
        let next = log.state(A).last.map_or(0, |last| last.index + 1);
        append(log, A, [entry(1, next)]).unwrap();
        log.purge(A, EntryId { term: 1, index: next });
    }
}

fn numbers(disk: &dyn env::Disk) -> Vec<u64> {
    let names = disk.read_dir(Path::new("/log")).unwrap();
    names.iter().filter_map(|name| segment::number(name.to_str().unwrap())).collect()
}

/// Drains the backlog and describes it: a number per segment, a range for lost ones.
fn take_all(log: &Log, disk: &dyn env::Disk) -> String {
    let mut taken = Vec::new();
    while let Some(event) = log.next_archive_event() {
        taken.push(match &event {
            ArchiveEvent::Lost(numbers) => format!("{numbers:?}"),
            ArchiveEvent::Sealed(number, path) => {
                let bytes = disk.read(path).unwrap();
                assert_eq!(segment::decode(&bytes).unwrap().number, *number);
                number.to_string()
            }
        });
        log.archived(&event);
    }
    taken.join(" ")
}

#[test]
fn segments_stay_until_the_archive_has_them() {
    let (env, _) = sim(1);
    let log = open(&env).unwrap();
    log.keep_for_archive();
    fill(&log, 5);
    assert_eq!(numbers(&*env.disk)[..5], [1, 2, 3, 4, 5], "obsolete segments stay until archived");
    let again = log.next_archive_event();
    assert_eq!(again, log.next_archive_event(), "the same event is offered again after an error");
    assert_eq!(take_all(&log, &*env.disk), "1 2 3 4");
    fill(&log, 1);
    assert_eq!(numbers(&*env.disk)[0], 5);
    assert_eq!(take_all(&log, &*env.disk), "5");
    // After a restart, all remaining segments are offered again, even if already archived.
    fill(&log, 1);
    drop(log);
    let log = open(&env).unwrap();
    log.keep_for_archive();
    fill(&log, 1);
    assert_eq!(take_all(&log, &*env.disk), "6 7");
}

#[test]
fn entries_that_the_archive_rejects_are_dropped_and_reported() {
    let (env, _) = sim(1);
    let log = open(&env).unwrap();
    assert_eq!((log.next_archive_event(), log.limit_archive(0)), (None, None), "there is no archive");
    log.keep_for_archive();
    fill(&log, 8);
    assert_eq!(log.limit_archive(100_000), None);
    let taking = log.next_archive_event().unwrap();
    let lost = log.limit_archive(7000).unwrap();
    assert_eq!(lost, 1..5, "three segments of 2000 bytes may wait");
    log.archived(&taking);
    fill(&log, 1);
    assert_eq!(numbers(&*env.disk)[0], 5, "it is dropped to free space");
    assert_eq!(take_all(&log, &*env.disk), "2..5 5 6 7 8", "the first was archived despite being dropped");
}
