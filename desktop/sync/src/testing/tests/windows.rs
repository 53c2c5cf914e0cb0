//! What Windows forbids: some names, and moving a file that a program has open.

use super::pair::{path, settle, with_pair};
use crate::FolderState::{Attention, Synced};
use crate::testing::Personality::Ntfs;

#[test]
fn forbidden_names_stay_in_the_folder_and_keep_their_spelling() {
    with_pair(Ntfs, async |pair| {
        let long = "?".repeat(200);
        let names = [r"..\x", &long, r"D:\x", "aux", "dot."];
        names.iter().for_each(|name| pair.a.write(name, "1"));
        settle().await;
        let records = pair.record_count();
        pair.b.folder().flush().await;
        pair.expect(&names.map(|name| format!("{name}:1")).join(" ")).await;
        assert_eq!((pair.b.status().state, pair.record_count()), (Synced, records));
    });
}

#[test]
fn a_held_file_delays_only_its_own_changes() {
    for (change, want) in [("edit", "d/ d/f:2"), ("delete", "d/"), ("move", "e/ e/f:1")] {
        with_pair(Ntfs, async |pair| {
            pair.a.mkdir("d");
            pair.a.write("d/f", "1");
            settle().await;
            pair.b.user(|files| files.lookup(&path("d/f")).map(|inode| files.readers.insert(inode)));
            match change {
                "edit" => pair.a.write("d/f", "2"),
                "delete" => pair.a.remove("d/f"),
                _ => pair.a.rename("d", "e"),
            }
            pair.a.write("other", "1");
            settle().await;
            assert_eq!((&*pair.b.listing(), pair.b.status().state), ("d/ d/f:1 other:1", Attention));
            assert!(pair.b.problems().contains("another program has it open"), "{change}");
            pair.b.volume.machine().files.readers.clear();
            settle().await;
            pair.expect(&format!("{want} other:1")).await;
            assert_eq!(pair.b.status().state, Synced);
        });
    }
}

#[test]
fn a_scanner_that_opens_a_download_at_any_moment_leaves_the_old_file_in_place() {
    for delay in 0..60 {
        with_pair(Ntfs, async |pair| {
            pair.a.write("f", "1");
            settle().await;
            let mut calls = 0..;
            pair.b.volume.machine().intruder = Some(Box::new(move |files| {
                if calls.next() >= Some(delay) {
                    files.readers.extend(
                        files.inodes.iter().filter(|(_, inode)| inode.bytes == b"2").map(|(id, _)| *id),
                    );
                }
            }));
            pair.a.write("f", "2");
            settle().await;
            assert!(["f:1", "f:2"].contains(&&*pair.b.listing()), "{delay}: {}", pair.b.listing());
            pair.b.volume.machine().intruder = None;
            pair.b.volume.machine().files.readers.clear();
            settle().await;
            pair.expect("f:2").await;
            assert_eq!((pair.b.status().state, pair.version_count("f")), (Synced, 2), "{delay}");
        });
    }
}
