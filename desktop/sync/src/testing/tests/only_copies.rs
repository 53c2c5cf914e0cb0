//! What exists only on one device is neither destroyed nor uploaded against its owner's rules.

use env::time::{Duration, sleep};

use super::pair::{Pair, path, settle, with_pair};
use crate::FolderState::{Attention, Synced};
use crate::testing::Personality::Ext4;

/// `p/raw` exists only on a. The rule for it is in the given directory.
async fn ignore_raw(pair: &Pair, dir: &str) {
    pair.a.mkdir("p");
    pair.a.write(&format!("{dir}.cloudsyncignore"), "raw/");
    pair.a.mkdir("p/raw");
    ["p/raw/notes", "p/x"].iter().for_each(|name| pair.a.write(name, "1"));
    settle().await;
}

#[test]
fn ignored_files_outlast_the_deletion_of_their_directory() {
    for dir in ["", "p/"] {
        with_pair(Ext4, async |pair| {
            ignore_raw(pair, dir).await;
            pair.b.remove("p");
            settle().await;
            assert!(pair.a.listing().ends_with("p/raw/ p/raw/notes:1"), "{}", pair.a.listing());
            assert!(!pair.b.listing().contains("p/"), "{}", pair.b.listing());
            assert_eq!(pair.a.status().state, Attention);
            assert!(pair.a.problems().contains("never uploaded (p/raw)"), "{}", pair.a.problems());
            pair.a.remove("p/raw");
            sleep(Duration::from_secs(2)).await;
            assert_eq!((pair.a.status().state, pair.a.listing()), (Synced, pair.b.listing()));
        });
    }
}

#[test]
fn a_directory_that_is_made_again_joins_the_one_that_stayed() {
    for dir in ["", "p/"] {
        with_pair(Ext4, async |pair| {
            ignore_raw(pair, dir).await;
            pair.b.remove("p");
            settle().await;
            pair.b.mkdir("p");
            pair.b.write(&format!("{dir}.cloudsyncignore"), "raw/");
            pair.b.write("p/y", "2");
            settle().await;
            assert!(pair.a.listing().ends_with("p/raw/ p/raw/notes:1 p/y:2"), "{}", pair.a.listing());
            assert!(!pair.b.listing().contains("notes"), "{}", pair.b.listing());
            assert_eq!(pair.a.status().state, Synced, "{}", pair.a.problems());
        });
    }
}

#[test]
fn a_directory_with_ignored_files_cannot_be_excluded() {
    with_pair(Ext4, async |pair| {
        ignore_raw(pair, "").await;
        let refusal = pair.a.folder().set_excluded("p", true).await.unwrap_err();
        assert!(refusal.message().contains("(p/raw)"), "{refusal}");
    });
}

#[test]
fn the_parent_of_an_excluded_directory_comes_to_rest() {
    with_pair(Ext4, async |pair| {
        ["p", "p/q", "p/q/big"].iter().for_each(|dir| pair.a.mkdir(dir));
        ["p/q/big/f", "p/x"].iter().for_each(|name| pair.a.write(name, "1"));
        settle().await;
        pair.b.folder().set_excluded("p/q/big", true).await.unwrap();
        settle().await;
        pair.b.remove("p");
        settle().await;
        assert_eq!((pair.b.status().state, &*pair.a.listing()), (Synced, "p/ p/q/ p/q/big/ p/q/big/f:1"));
    });
}

#[test]
fn a_new_device_uploads_nothing_that_either_side_ignores() {
    for own_rules in [false, true] {
        with_pair(Ext4, async |pair| {
            pair.a.mkdir("p");
            pair.a.write("p/.cloudsyncignore", ".env\nmodules/\n");
            pair.renew_b().await;
            settle().await;
            ["p", "p/modules", "p/src"].iter().for_each(|dir| pair.b.mkdir(dir));
            ["p/modules/m", "p/src/.env", "p/src/key"].iter().for_each(|name| pair.b.write(name, "1"));
            own_rules.then(|| pair.b.write("p/.cloudsyncignore", "key\n"));
            pair.b.start().await;
            settle().await;
            let rest = if own_rules { "key\n p/src/" } else { " p/src/ p/src/key:1" };
            assert_eq!(pair.a.listing(), format!("p/ p/.cloudsyncignore:.env\nmodules/\n{rest}"));
            assert_eq!(pair.b.status().state, Synced);
        });
    }
}

#[test]
fn a_first_sync_keeps_both_of_two_differing_files() {
    with_pair(Ext4, async |pair| {
        pair.a.write("thesis.txt", "old");
        pair.renew_b().await;
        settle().await;
        pair.b.write("thesis.txt", "new");
        pair.b.start().await;
        pair.expect("thesis (conflict, Ext4, 2026-01-01 00-01).txt:new thesis.txt:old").await;
        pair.diverge(|| {
            [(&pair.a, "a"), (&pair.b, "b")].iter().for_each(|(it, text)| it.write("later", text))
        })
        .await;
        assert_eq!((pair.b.snapshot().len(), pair.b.status().open_conflicts), (3, 1));
    });
}

#[test]
fn directories_can_be_left_out_before_the_first_download() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("films");
        ["films/f", "g"].iter().for_each(|name| pair.a.write(name, "1"));
        pair.renew_b().await;
        settle().await;
        for (dir, want) in [("flims", ""), ("films", "g:1")] {
            pair.b.config.excluded_at_first = vec![dir.to_owned()];
            pair.b.start().await;
            settle().await;
            assert_eq!((&*pair.b.listing(), pair.b.status().error.is_some()), (want, want.is_empty()));
            pair.b.kill().await;
        }
        assert!(!pair.b.volume.machine().changed.iter().any(|changed| changed.starts_with(path("films"))));
    });
}

#[test]
fn the_trash_keeps_and_reports_a_file_that_was_written_there() {
    with_pair(Ext4, async |pair| {
        ["spare", "written"].iter().for_each(|name| pair.a.write(name, "1"));
        settle().await;
        let inode = pair.b.user(|files| files.lookup(&path("written")));
        for name in ["spare", "written"] {
            pair.a.remove(name);
            settle().await;
        }
        pair.b.volume.machine().files.inode(inode).bytes = "later".into();
        pair.b.volume.machine().files.touch(inode, true);
        // An older release may have put the only copy of an ignored file here.
        pair.b.mkdir(".cloudsync/trash/1000");
        pair.b.write(".cloudsync/trash/1000/raw", "old release");
        pair.b.kill().await;
        pair.b.env.clock.jump(40 * 86_400_000);
        pair.b.start().await;
        settle().await;
        assert_eq!(pair.b.trash(), ["old release", "later"]);
        assert!(pair.b.problems().contains("/written: a program wrote to it"), "{}", pair.b.problems());
    });
}

#[test]
fn no_name_makes_a_file_junk() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("d");
        ["a", "b", "gear.part"].iter().for_each(|name| pair.a.write(name, "1"));
        pair.a.write("d/.x.swp", "only copy");
        settle().await;
        pair.a.rename("a", "a~");
        pair.a.rename("b", "b.crdownload");
        pair.b.remove("d");
        pair.expect("a~:1 b.crdownload:1 gear.part:1").await;
        pair.a.kill().await;
        pair.a.env.clock.jump(40 * 86_400_000);
        pair.a.start().await;
        settle().await;
        assert_eq!(pair.a.trash(), ["only copy"]);
    });
}

#[test]
fn a_new_file_in_an_excluded_directory_is_uploaded() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("d");
        settle().await;
        pair.b.folder().set_excluded("d", true).await.unwrap();
        settle().await;
        pair.b.mkdir("d");
        pair.b.write("d/later", "1");
        assert_eq!(pair.b.folder().flush().await.state, Synced);
        settle().await;
        assert_eq!([pair.a.listing(), pair.b.listing()], ["d/ d/later:1", ""]);
    });
}
