//! A device gives nobody what its user did not, and keeps nothing that they have lost (I-READERS).

use std::path::Path as LocalPath;

use env::FileKind;
use proto::namespace::{Attributes, Change, Expect, Mode, Op};
use types::{Nanos, Path, Seq};

use super::accidents::{TEAM, members_have_their_file, share};
use super::pair::{Pair, path, settle, with_pair};
use crate::testing::Personality::{Ext4, Fat};
use crate::testing::SimDevice;
use crate::testing::cloud::SHARED;
use crate::{ActivityKind, FolderState, Guard, GuardAnswer, Remote, STATE_DIR};

const UNSENT: &str = "Unsent/ Unsent/.cloudsync-unsent:";

fn remote(path: &str) -> Path {
    Path::parse(path).unwrap()
}

fn has(pair: &Pair, path: &str) -> bool {
    pair.cloud.tree().find(&remote(path)).is_some()
}

async fn change_cluster(pair: &Pair, op: Op) {
    pair.cloud
        .link(0)
        .write(pair.a.config.namespace, Mode::Atomic, vec![op])
        .await
        .unwrap()
        .remove(0)
        .unwrap();
}

async fn remove(pair: &Pair, path: &str) {
    change_cluster(pair, Op::Remove { path: remote(path), expect: Expect::Any, recursive: true }).await;
}

fn set_access(pair: &Pair, has_access: bool) {
    let mut tree = pair.cloud.tree();
    tree.is_shut_out = !has_access;
    tree.tenure += u64::from(has_access);
}

/// Starts a device and returns its listing. It must come to rest, with no problem but what it has set aside.
async fn synced(device: &mut SimDevice) -> String {
    device.start().await;
    settle().await;
    let status = device.folder().flush().await;
    let listing = device.listing();
    let count = u64::from(listing.contains(UNSENT));
    let state = if count > 0 { FolderState::Attention } else { FolderState::Synced };
    let found = (status.state, status.pending, status.problem_count, status.unsent_count);
    assert_eq!(found, (state, 0, count, count), "{status:?}");
    listing
}

#[test]
fn work_that_was_set_aside_needs_attention_until_it_is_moved_out() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.a.kill().await;
        pair.a.write("team/new", "2");
        set_access(pair, false);
        for _ in 0..2 {
            pair.a.kill().await;
            synced(&mut pair.a).await;
            assert!(
                pair.a.problems().starts_with("Unsent/team: it could not be sent"),
                "{}",
                pair.a.problems()
            );
        }
        pair.a.rename("Unsent", "later");
        settle().await;
        assert!(pair.a.problems().starts_with("later/team: "), "{}", pair.a.problems());
        pair.a.rename("later/team/new", "new");
        settle().await;
        assert_eq!((pair.a.status().state, has(pair, "/synced/new")), (FolderState::Synced, true));
    });
}

#[test]
fn a_first_sync_shares_only_what_the_members_have() {
    let apart = "team/ team (2)/ team (2)/mine:2 team/plan:1";
    let aside = format!("{UNSENT} Unsent/team/ Unsent/team/mine:2 {TEAM}");
    for personality in [Ext4, Fat] {
        for (joins, has_members, want) in
            [(false, false, apart), (false, true, &*aside), (true, false, "team/ team/mine:2 team/plan:1")]
        {
            with_pair(personality, async |pair| {
                share(pair).await;
                pair.renew_b().await;
                pair.b.config.joins = joins;
                pair.cloud.tree().has_members = has_members;
                pair.b.mkdir("team");
                pair.b.write("team/plan", "1");
                pair.b.write("team/mine", "2");
                assert_eq!(synced(&mut pair.b).await, want);
                assert_eq!(has(pair, "/shared/mine"), joins);
            });
        }
    }
}

#[test]
fn lost_access_removes_synced_files_and_sets_the_rest_aside() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.a.kill().await;
        pair.a.write("team/new", "2");
        set_access(pair, false);
        let aside = format!("{UNSENT} Unsent/team/ Unsent/team/new:2");
        assert_eq!(synced(&mut pair.a).await, aside);
        assert_eq!((&*synced(&mut pair.b).await, pair.b.trash().len()), ("", 0));
        let told = pair.a.status().recent.iter().filter(|it| it.kind == ActivityKind::AccessEnded).count();
        assert_eq!(told, 1);
        set_access(pair, true);
        assert_eq!(synced(&mut pair.a).await, format!("{aside} {TEAM}"));
        assert!(!has(pair, "/shared/new") && !has(pair, "/synced/Unsent"));
    });
}

#[test]
fn nothing_is_replayed_when_access_returns() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.a.kill().await;
        set_access(pair, false);
        pair.a.remove("team/plan");
        set_access(pair, true);
        assert_eq!(synced(&mut pair.a).await, TEAM);
        assert!(members_have_their_file(pair));
    });
}

#[test]
fn a_gap_that_no_read_has_noticed_stops_the_write() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        set_access(pair, true);
        pair.a.remove("team/plan");
        pair.expect(TEAM).await;
        assert!(members_have_their_file(pair));
    });
}

#[test]
fn after_a_restore_every_file_of_a_lost_folder_is_unsent() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.a.kill().await;
        pair.cloud.tree().epoch += 1;
        set_access(pair, false);
        assert_eq!(synced(&mut pair.a).await, format!("{UNSENT} Unsent/team/ Unsent/team/plan:1"));
    });
}

#[test]
fn a_folder_that_is_itself_the_shared_one_is_emptied_and_filled_again() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.renew_b().await;
        (pair.b.config.namespace, pair.b.config.path) = (SHARED, Path::root());
        assert_eq!(synced(&mut pair.b).await, "plan:1");
        set_access(pair, false);
        assert_eq!(synced(&mut pair.b).await, "");
        pair.b.write("late", "2");
        settle().await;
        assert!(pair.b.problems().contains("no longer have access"));
        set_access(pair, true);
        assert_eq!(synced(&mut pair.b).await, format!("{UNSENT} Unsent/folder/ Unsent/folder/late:2 plan:1"));
        assert!(!has(pair, "/shared/late"));
    });
}

#[test]
fn a_closed_folder_is_left_out_and_takes_nothing_in() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.a.mkdir("above");
        pair.a.rename("team", "above/team");
        settle().await;
        set_access(pair, false);
        pair.renew_b().await;
        assert_eq!(synced(&mut pair.b).await, "above/");
        pair.b.remove("above");
        assert_eq!(synced(&mut pair.b).await, "above/", "the folder above it stays");
        pair.b.mkdir("above/team");
        pair.b.write("above/team/mine", "2");
        assert_eq!(synced(&mut pair.b).await, "above/ above/team (2)/ above/team (2)/mine:2");
        assert!(has(pair, "/synced/above/team") && !has(pair, "/shared/mine"));
    });
}

#[test]
fn a_shared_folder_that_has_gone_is_not_made_again() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.a.kill().await;
        pair.a.write("team/new", "2");
        remove(pair, "/synced/team").await;
        assert_eq!(synced(&mut pair.a).await, format!("{UNSENT} Unsent/team/ Unsent/team/new:2"));
        assert_eq!((has(pair, "/synced/team"), pair.a.trash()), (false, vec!["1".to_owned()]));
    });
}

#[test]
fn work_in_a_directory_that_has_gone_to_other_readers_is_set_aside() {
    for is_moved in [false, true] {
        with_pair(Ext4, async |pair| {
            pair.a.mkdir("pay");
            pair.a.write("pay/old", "1");
            settle().await;
            pair.a.kill().await;
            pair.a.write("pay/new", "2");
            let inode = pair.cloud.tree().find(&remote("/synced/pay")).unwrap().inode;
            pair.cloud.tree().moved_away.extend(is_moved.then_some(inode));
            pair.cloud.tree().has_members = true;
            remove(pair, "/synced/pay").await;
            let aside = format!("{UNSENT} Unsent/pay/ Unsent/pay/new:2");
            assert_eq!(synced(&mut pair.a).await, if is_moved { &*aside } else { "pay/ pay/new:2" });
        });
    }
}

#[test]
fn a_copied_folder_brings_back_nothing_that_was_moved_or_deleted() {
    for is_trimmed in [false, true] {
        with_pair(Ext4, async |pair| {
            for dir in ["deleted", "renamed"] {
                pair.a.mkdir(dir);
                pair.a.write(&format!("{dir}/f"), dir);
            }
            settle().await;
            pair.a.kill().await;
            let entries = pair.a.snapshot();
            pair.a.user(|files| files.rename(&path(""), LocalPath::new("/original"), false));
            ["", STATE_DIR].iter().for_each(|dir| pair.a.mkdir(dir));
            for (name, (kind, bytes)) in entries {
                pair.a.user(|files| files.create(&path(&name), kind, bytes));
            }
            pair.a.user(|files| files.create(&path("new"), FileKind::File, "2".into()));
            pair.b.remove("deleted");
            pair.b.rename("renamed", "other");
            settle().await;
            if is_trimmed {
                let mut tree = pair.cloud.tree();
                tree.floor = Seq(tree.journal.len() as u64);
            }
            pair.a.start().await;
            assert_eq!(pair.a.folder().flush().await.guard, Some(Guard::FolderRestored));
            pair.a.folder().resume(Some(GuardAnswer::Restore)).await;
            pair.expect("new:2 other/ other/f:renamed").await;
        });
    }
}

#[test]
fn what_is_written_after_a_move_out_is_not_shared() {
    for moves_dir in [true, false] {
        with_pair(Ext4, async |pair| {
            share(pair).await;
            let attributes = Attributes::at(Nanos(0));
            change_cluster(pair, Op::Mkdir { path: remote("/shared/d"), parents: false, attributes }).await;
            settle().await;
            pair.a.write("team/d/f", "1");
            settle().await;
            pair.a.kill().await;
            let count = pair.cloud.tree().journal.len();
            if moves_dir {
                pair.a.rename("team/d", "d");
            } else {
                pair.a.mkdir("d");
                pair.a.rename("team/d/f", "d/f");
                pair.a.remove("team/d");
            }
            pair.a.write("d/f", "2");
            pair.a.write("d/new", "3");
            assert_eq!(synced(&mut pair.a).await, format!("d/ d/f:2 d/new:3 {TEAM}"));
            let journal = pair.cloud.tree().journal.clone();
            let mut shared = journal[count..].iter().filter(|record| record.path.starts_with("/shared"));
            assert!(shared.all(|record| matches!(record.change, Change::Removed { .. })));
        });
    }
}

#[test]
fn a_held_copy_outlasts_the_original_and_a_restart() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.cloud.tree().is_closed = true;
        pair.cloud.tree().has_members = true;
        pair.a.mkdir("team copy");
        pair.a.write("team copy/plan", "edited");
        settle().await;
        pair.a.kill().await;
        pair.a.remove("team");
        pair.a.start().await;
        settle().await;
        assert!(pair.a.problems().contains("a copy of the closed folder team"), "{}", pair.a.problems());
        assert!(!has(pair, "/synced/team copy/plan"));
    });
}

#[test]
fn a_copy_of_a_closed_folder_waits_until_it_is_renamed() {
    for (is_closed, has_members) in [(true, true), (true, false), (false, true)] {
        with_pair(Ext4, async |pair| {
            share(pair).await;
            pair.cloud.tree().is_closed = is_closed;
            pair.cloud.tree().has_members = has_members;
            pair.a.mkdir("team copy");
            pair.a.write("team copy/plan", "edited");
            pair.a.write("team copy/added", "2");
            pair.a.write("plan", "1");
            settle().await;
            let is_held = is_closed && has_members;
            assert_eq!(pair.a.problems().contains("a copy of the closed folder team"), is_held);
            assert_eq!(has(pair, "/synced/team copy/plan"), !is_held);
            assert_eq!(has(pair, "/synced/team copy/added"), !is_held);
            assert!(has(pair, "/synced/plan"), "a single file is copied on purpose");
            pair.a.rename("team copy", "open");
            pair.expect(&format!("open/ open/added:2 open/plan:edited plan:1 {TEAM}")).await;
            assert_eq!(pair.a.problems(), "");
        });
    }
}
