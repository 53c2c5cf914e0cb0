//! The hard cases, each with its expected outcome.

use std::sync::atomic::Ordering;

use env::FileKind;
use env::time::{Duration, sleep};
use env::volume::Hint;

use super::pair::{path, settle, with_pair};
use crate::FolderState;
use crate::testing::Personality::{Ext4, Fat, Hfs, Ntfs};
use crate::testing::user::write;

#[test]
fn a_renamed_directory_is_one_record_and_an_idle_device_does_nothing() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("d");
        ["d/a", "d/b"].iter().for_each(|name| pair.a.write(name, "1"));
        pair.expect("d/ d/a:1 d/b:1").await;
        let (records, transfers) =
            (pair.record_count(), pair.links[1].transfer_count.load(Ordering::Relaxed));
        pair.a.rename("d", "e");
        pair.a.write("e/a", "2");
        pair.expect("e/ e/a:2 e/b:1").await;
        assert_eq!(pair.record_count(), records + 2);
        assert_eq!(pair.links[1].transfer_count.load(Ordering::Relaxed), transfers + 1);
        let calls = pair.b.volume.machine().call_count;
        sleep(Duration::from_secs(3600)).await;
        assert_eq!(pair.b.volume.machine().call_count, calls);
    });
}

#[test]
fn every_way_of_saving_makes_one_version_of_the_same_file() {
    with_pair(Ext4, async |pair| {
        pair.a.write("f", "1");
        settle().await;
        pair.a.write("new", "2");
        pair.a.rename("new", "f");
        settle().await;
        pair.a.rename("f", "f~");
        sleep(Duration::from_millis(200)).await;
        pair.a.write("f", "3");
        pair.a.write(".f.swp", "swap");
        settle().await;
        pair.a.rename("f", "f.bak");
        pair.a.write("f", "4");
        settle().await;
        pair.a.write("f", "4");
        settle().await;
        assert_eq!((&*pair.b.listing(), pair.version_count("f")), ("f:4 f.bak:3 f~:2", 4));
        assert_eq!(pair.b.trash(), ["1", "2", "3"]);
        assert!(pair.a.folder().why(".f.swp").await.reason.contains("ignore rule"));
    });
}

#[test]
fn disjoint_edits_merge_and_overlapping_ones_are_listed() {
    with_pair(Ext4, async |pair| {
        pair.a.write("f.txt", "a\nb\nc\n");
        settle().await;
        for (a, b, want) in
            [("A\nb\nc\n", "a\nb\nC\n", "f.txt:A\nb\nC\n"), ("X\nb\nC\n", "Y\nb\nC\n", "f.txt:X\nb\nC\n")]
        {
            pair.links[1].is_down.store(true, Ordering::Relaxed);
            pair.a.write("f.txt", a);
            pair.b.write("f.txt", b);
            settle().await;
            assert_eq!(pair.b.status().state, FolderState::Offline);
            pair.links[1].is_down.store(false, Ordering::Relaxed);
            pair.expect(want).await;
        }
        assert_eq!(
            (pair.b.status().merged, pair.b.status().conflicts, pair.version_count("f.txt")),
            (1, 1, 5)
        );
        assert_eq!([pair.a.status().open_conflicts, pair.b.status().open_conflicts], [1, 1]);
        let tree = pair.cloud.tree();
        let merges: Vec<_> = tree
            .versions
            .values()
            .flatten()
            .filter_map(|it| Some((it.id.0, rules::merge::merged_on(it)?)))
            .collect();
        assert_eq!(merges, [(4, "Ext4")]);
    });
}

#[test]
fn conflicted_copies_are_made_on_request() {
    with_pair(Ext4, async |pair| {
        pair.b.kill().await;
        pair.b.config.conflict_copies = true;
        pair.a.write("f.txt", "theirs");
        pair.b.write("f.txt", "mine");
        settle().await;
        pair.b.start().await;
        pair.expect("f (conflict, Ext4, 2026-01-01 00-01).txt:mine f.txt:theirs").await;
    });
}

#[test]
fn a_first_sync_transfers_only_what_is_missing() {
    with_pair(Ext4, async |pair| {
        let long = "x".repeat(5000);
        pair.b.kill().await;
        [&pair.a, &pair.b].iter().for_each(|device| device.write("both", &long));
        pair.a.write("one", "1");
        settle().await;
        pair.b.start().await;
        pair.expect(&format!("both:{long} one:1")).await;
        assert_eq!(
            (pair.links[1].transfer_count.load(Ordering::Relaxed), pair.version_count("both")),
            (1, 1)
        );
    });
}

#[test]
fn names_that_another_system_cannot_have_survive_a_round_trip() {
    for personality in [Ntfs, Hfs] {
        with_pair(personality, async |pair| {
            ["what?", "caf\u{e9}", "readme"].iter().for_each(|name| pair.a.write(name, "1"));
            settle().await;
            let records = pair.record_count();
            pair.a.rename("readme", "README");
            pair.expect("README:1 caf\u{e9}:1 what?:1").await;
            assert_eq!(pair.record_count(), records + 1, "{personality:?} renames nothing by itself");
            pair.a.write("readme", "2");
            pair.expect("README:1 caf\u{e9}:1 readme (2):2 what?:1").await;
        });
    }
}

#[test]
fn coarse_timestamps_and_clock_jumps_hide_no_edit() {
    with_pair(Fat, async |pair| {
        for text in ["1", "2", "3"] {
            pair.b.write("f", text);
            sleep(Duration::from_millis(500)).await;
        }
        pair.expect("f:3").await;
        pair.b.env.clock.jump(-86_400_000);
        pair.b.write("f", "4");
        pair.expect("f:4").await;
        // The clock returns to the time of the last write, so the next one changes neither size nor timestamp.
        let written = pair.b.user(|files| Ok(files.inodes[&files.lookup(&path("f"))?].status.modified));
        pair.b.env.clock.jump(written.millis().0 as i64 - pair.b.env.clock.wall().0 as i64);
        pair.b.write("f", "5");
        pair.expect("f:5").await;
    });
}

#[test]
fn a_file_that_is_written_while_it_is_read_is_never_torn() {
    for calls in 0..40 {
        with_pair(Ext4, async |pair| {
            let mut count = 0;
            pair.a.write("f", "1111");
            pair.a.volume.machine().intruder = Some(Box::new(move |files| {
                count += 1;
                (count == calls).then(|| write(files, &path("f"), "2222".into()));
            }));
            settle().await;
            let roots: Vec<_> =
                pair.cloud.tree().versions.values().flatten().map(|version| version.content_root).collect();
            assert!(
                roots
                    .iter()
                    .all(|root| [b"1111", b"2222"].iter().any(|text| chunk::chunk_id(*text) == *root)),
                "{calls}"
            );
            assert_eq!(pair.a.listing(), pair.b.listing());
        });
    }
}

#[test]
fn a_log_that_never_rests_is_synced_anyway() {
    with_pair(Ext4, async |pair| {
        pair.a.write("log", "start");
        for _ in 0..30_000 {
            pair.a.user(|files| {
                let inode = files.lookup(&path("log"))?;
                files.inode(inode).bytes.push(b'.');
                files.touch(inode, true);
                files.hint(&path("log"), Hint::Writing);
                Ok(())
            });
            sleep(Duration::from_millis(10)).await;
        }
        assert!(pair.b.listing().starts_with("log:start..."));
        assert!(pair.version_count("log") <= 10);
    });
}

#[test]
fn what_cannot_be_synced_is_reported_and_stops_nothing_else() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("closed");
        pair.a.write("closed/f", "1");
        settle().await;
        ["locked", "free"].iter().for_each(|name| pair.a.write(name, "2"));
        pair.a.user(|files| files.create(&path("pipe"), FileKind::Pipe, Vec::new()));
        pair.a.user(|files| files.create(&path("link"), FileKind::Symlink, "/elsewhere".into()));
        let locked = ["closed", "locked"].map(|name| pair.a.user(|files| files.lookup(&path(name))));
        pair.a.volume.machine().locked.extend(locked);
        let status = pair.a.folder().flush().await;
        let problems: Vec<_> = status.problems.iter().map(|problem| &*problem.path).collect();
        assert_eq!((status.state, problems), (FolderState::Attention, vec!["locked", "pipe", "closed"]));
        assert!(pair.a.folder().why("pipe").await.reason.contains("pipes"));
        settle().await;
        assert_eq!(pair.b.listing(), "closed/ closed/f:1 free:2 link:/elsewhere");
        pair.a.volume.machine().locked.clear();
        pair.a.remove("pipe");
        assert_eq!(pair.a.folder().flush().await.state, FolderState::Synced);
    });
}

#[test]
fn ignore_files_apply_to_new_entries_and_a_bad_one_uploads_nothing() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("d");
        pair.a.write("d/.cloudsyncignore", "\u{feff}*.o\r\n");
        pair.a.write("d/a.o", "1");
        pair.a.write("d/old", "2");
        settle().await;
        assert_eq!(pair.b.snapshot().len(), 3);
        pair.a.write("d/.cloudsyncignore", "[");
        pair.a.write("d/secret", "1");
        settle().await;
        assert_eq!(pair.b.snapshot().len(), 3);
        assert!(pair.a.folder().why("d/secret").await.reason.contains("d/.cloudsyncignore"));
        pair.a.rename("d/old", "d/renamed");
        settle().await;
        assert!(pair.b.listing().ends_with("d/renamed:2"), "{}", pair.b.listing());
        pair.a.remove("d/.cloudsyncignore");
        pair.expect("d/ d/a.o:1 d/renamed:2 d/secret:1").await;
        pair.a.write("d/.DS_Store", "view");
        pair.b.remove("d");
        pair.expect("").await;
        assert!(pair.a.trash().contains(&"view".to_owned()));
    });
}

#[test]
fn an_exclusion_follows_renames_and_deletes_nothing() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("d");
        pair.a.write("d/f", "1");
        settle().await;
        pair.b.folder().set_excluded("d", true).await.unwrap();
        pair.a.rename("d", "e");
        settle().await;
        assert_eq!([pair.a.listing(), pair.b.listing()], ["e/ e/f:1", ""]);
        assert_eq!(
            (pair.b.status().state, pair.b.status().excluded),
            (FolderState::Synced, vec!["e".to_owned()])
        );
        pair.b.folder().set_excluded("e", false).await.unwrap();
        pair.expect("e/ e/f:1").await;
    });
}

#[test]
fn large_transfers_wait_while_they_are_held() {
    with_pair(Ext4, async |pair| {
        pair.b.folder().hold_large_transfers(true).await;
        pair.a.write("large", &"x".repeat(2 << 20));
        pair.a.write("small", "1");
        settle().await;
        assert_eq!((&*pair.b.listing(), pair.b.status().held), ("small:1", 1));
        pair.b.folder().hold_large_transfers(false).await;
        assert_eq!((pair.b.folder().flush().await.state, pair.b.snapshot().len()), (FolderState::Synced, 2));
    });
}

#[test]
fn a_power_failure_after_a_restart_deletes_and_resurrects_nothing() {
    for calls in 0..80 {
        with_pair(Ext4, async |pair| {
            pair.a.write("removed", "1");
            settle().await;
            pair.b.kill().await;
            pair.a.remove("removed");
            pair.a.write("new", "2");
            settle().await;
            pair.b.volume.machine().calls_left = Some(calls);
            pair.b.start().await;
            settle().await;
            pair.b.kill().await;
            // Offline, the restarted engine changes nothing, and so has no reason of its own to sync the disk.
            pair.links[1].is_down.store(true, Ordering::Relaxed);
            pair.b.start().await;
            settle().await;
            pair.b.kill().await;
            pair.b.volume.machine().files.lose_power();
            pair.links[1].is_down.store(false, Ordering::Relaxed);
            pair.b.start().await;
            pair.expect("new:2").await;
        });
    }
}

#[test]
fn a_crash_at_any_call_neither_loses_nor_resurrects() {
    for (calls, loses_power) in (0..120).flat_map(|calls| [(calls, false), (calls, true)]) {
        with_pair(Ext4, async |pair| {
            ["edited", "moved", "removed"].iter().for_each(|name| pair.a.write(name, "1"));
            settle().await;
            pair.b.volume.machine().calls_left = Some(calls);
            pair.a.mkdir("d");
            ["d/brief", "edited", "kept"].iter().for_each(|name| pair.a.write(name, "2"));
            pair.a.rename("moved", "there");
            pair.a.remove("removed");
            sleep(Duration::from_secs(2)).await;
            pair.b.kill().await;
            loses_power.then(|| pair.b.volume.machine().files.lose_power());
            pair.a.remove("d");
            pair.a.write("edited", "3");
            settle().await;
            pair.b.start().await;
            pair.expect("edited:3 kept:2 there:1").await;
            assert_eq!(pair.b.status().conflicts, 0);
        });
    }
}
