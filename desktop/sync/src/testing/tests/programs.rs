//! Programs keep their files: open writers, mappings, databases and Git.

use env::Disk;
use env::time::{Duration, sleep};
use env::volume::Volume;
use types::Nanos;

use super::pair::{path, settle, with_pair};
use crate::FolderState::{Attention, Synced};
use crate::testing::Personality::Ext4;

const DATABASE: &str = "SQLite format 3\0";

#[test]
fn an_open_file_is_neither_replaced_nor_deleted() {
    for is_deleted in [false, true] {
        with_pair(Ext4, async |pair| {
            pair.a.write("log", "a");
            let inode = pair.a.open("log");
            settle().await;
            if is_deleted {
                pair.b.remove("log")
            } else {
                pair.b.write("log", "ab")
            }
            settle().await;
            assert_eq!((pair.a.status().state, pair.a.open("log")), (Attention, inode));
            assert!(pair.a.problems().contains("open for writing"));
            for text in ["a1", "a12"] {
                pair.a.write("log", text);
                settle().await;
            }
            pair.a.close("log");
            pair.expect(if is_deleted { "log:a12" } else { "log:ab" }).await;
            assert_eq!(
                (pair.a.status().state, pair.a.status().open_conflicts),
                (Synced, u64::from(!is_deleted))
            );
        });
    }
}

#[test]
fn a_write_through_a_mapping_arrives_even_if_its_close_goes_unseen() {
    for case in ["event", "no event", "not running", "asked"] {
        with_pair(Ext4, async |pair| {
            pair.a.write("f", "FIRST");
            pair.a.open("f");
            pair.expect("f:FIRST").await;
            pair.a.write_unseen("f", "FINAL");
            match case {
                "event" => pair.a.close("f"),
                "asked" => _ = pair.a.folder().flush().await,
                _ => pair.a.volume.machine().files.writers.clear(),
            }
            if case == "not running" {
                pair.a.kill().await;
                pair.a.start().await;
            }
            pair.expect("f:FINAL").await;
        });
    }
}

#[test]
fn a_database_waits_for_its_log_and_never_meets_another_devices() {
    with_pair(Ext4, async |pair| {
        pair.a.write("n.db", DATABASE);
        settle().await;
        pair.diverge(|| {
            pair.a.write("n.db", &format!("{DATABASE}a"));
            ["n.db-wal", "n.db-shm"].iter().for_each(|name| pair.b.write(name, "b"));
        })
        .await;
        assert_eq!(pair.a.listing(), format!("n.db:{DATABASE}a"));
        assert_eq!(pair.b.listing(), format!("n.db:{DATABASE} n.db-shm:b n.db-wal:b"));
        assert_eq!((pair.b.status().state, pair.b.status().problem_count), (Attention, 2));
        pair.b.write("n.db", &format!("{DATABASE}b"));
        ["n.db-wal", "n.db-shm"].iter().for_each(|name| pair.b.remove(name));
        pair.expect(&format!("n.db:{DATABASE}a")).await;
        assert_eq!((pair.b.status().state, pair.b.status().open_conflicts), (Synced, 1));
    });
}

#[test]
fn two_commits_on_one_branch_both_stay_reachable() {
    with_pair(Ext4, async |pair| {
        [".git", ".git/logs", ".git/refs", ".git/refs/heads"].iter().for_each(|dir| pair.a.mkdir(dir));
        let commit = |device: &crate::testing::SimDevice, tip: &str| {
            device.write(".git/refs/heads/main", &format!("{}\n", tip.repeat(40)));
            device.write(
                ".git/logs/HEAD",
                &format!("first\n{}", if tip == "0" { String::new() } else { format!("{tip}\n") }),
            );
        };
        commit(&pair.a, "0");
        settle().await;
        pair.diverge(|| {
            [(&pair.a, "a"), (&pair.b, "b")].iter().for_each(|(device, tip)| commit(device, tip))
        })
        .await;
        let [a, b] = ["a", "b"].map(|tip| tip.repeat(40));
        pair.expect(&format!(
            ".git/ .git/logs/ .git/logs/HEAD:first\na\nb\n .git/refs/ .git/refs/heads/ \
            .git/refs/heads/main:{a}\n .git/refs/heads/main-conflict-Ext4-bbbbbbbb:{b}\n"
        ))
        .await;
        assert_eq!(pair.b.status().open_conflicts, 0);
    });
}

#[test]
fn a_branch_never_arrives_before_its_objects() {
    with_pair(Ext4, async |pair| {
        [".git", ".git/objects", ".git/refs", ".git/refs/heads"].iter().for_each(|dir| pair.a.mkdir(dir));
        pair.a.folder().hold_large_transfers(true).await;
        pair.b.folder().hold_large_transfers(true).await;
        pair.a.write(".git/objects/pack", &"x".repeat(2 << 20));
        pair.a.write(".git/refs/heads/main", "tip");
        for device in [&pair.a, &pair.b] {
            settle().await;
            assert!(!pair.b.snapshot().contains_key(".git/refs/heads/main"));
            device.folder().hold_large_transfers(false).await;
        }
        settle().await;
        assert_eq!(pair.a.snapshot(), pair.b.snapshot());
    });
}

#[test]
fn a_new_time_travels_alone_and_a_private_directory_stays_private() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("private");
        pair.a.volume.set_attributes(&path("private"), Some(0o700), None).unwrap();
        pair.a.write("f", "1");
        settle().await;
        pair.a.volume.set_attributes(&path("f"), None, Some(Nanos(1_000_000_000))).unwrap();
        sleep(Duration::from_secs(5)).await;
        let stat = |name| pair.b.volume.stat(&path(name)).unwrap();
        assert_eq!((stat("f").modified, stat("private").mode), (Nanos(1_000_000_000), 0o700));
        assert_eq!((pair.version_count("f"), pair.b.status().state), (1, Synced));
    });
}
