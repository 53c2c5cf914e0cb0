//! Each guard stops sync, says why, and takes an answer.

use std::path::Path;

use proto::namespace::{Expect, Op};

use super::pair::{Pair, path, settle, with_pair};
use crate::testing::Personality::Ext4;
use crate::{FolderState, Guard, GuardAnswer, Remote};

async fn change_cluster(pair: &Pair, op: Op) {
    let done =
        pair.cloud.link(0).write(pair.a.config.namespace, proto::namespace::Mode::Atomic, vec![op]).await;
    done.unwrap().remove(0).unwrap();
}

#[test]
fn a_mass_deletion_waits_for_an_answer_while_other_changes_flow() {
    for (answer, left) in [(GuardAnswer::Restore, 62), (GuardAnswer::Delete, 1)] {
        with_pair(Ext4, async |pair| {
            pair.b.mkdir("large");
            (0..100).for_each(|number| pair.b.write(&format!("large/{number}"), "1"));
            settle().await;
            pair.a.folder().set_excluded("large", true).await.unwrap();
            pair.a.mkdir("d");
            (0..60).for_each(|number| pair.a.write(&format!("d/{number}"), "1"));
            settle().await;
            pair.a.remove("d");
            pair.a.write("new", "2");
            settle().await;
            pair.a.kill().await;
            pair.a.start().await;
            assert_eq!(pair.a.folder().flush().await.guard, Some(Guard::MassDeletion { count: 60 }));
            assert_eq!(pair.b.snapshot().len(), 163);
            pair.a.folder().resume(Some(answer)).await;
            settle().await;
            assert_eq!([pair.a.snapshot().len(), pair.b.snapshot().len()], [left, left + 101]);
            assert_eq!(pair.a.status().state, FolderState::Synced);
        });
    }
}

#[test]
fn git_may_pack_its_objects_but_a_vanished_repository_is_guarded() {
    for (removed, guard) in [(".git/objects", None), (".git", Some(Guard::MassDeletion { count: 60 }))] {
        with_pair(Ext4, async |pair| {
            [".git", ".git/objects"].iter().for_each(|dir| pair.a.mkdir(dir));
            (0..60).for_each(|number| pair.a.write(&format!(".git/objects/{number}"), "1"));
            settle().await;
            pair.a.remove(removed);
            settle().await;
            assert_eq!(pair.a.folder().flush().await.guard, guard);
            assert_eq!(pair.b.snapshot().len(), if guard.is_some() { 62 } else { 1 });
        });
    }
}

#[test]
fn an_unmounted_disk_deletes_nothing_and_sync_resumes_with_it() {
    with_pair(Ext4, async |pair| {
        pair.a.write("f", "1");
        settle().await;
        pair.a.user(|files| files.rename(&path(""), Path::new("/away"), false));
        pair.a.mkdir("");
        pair.b.write("g", "2");
        settle().await;
        assert_eq!((pair.a.status().guard, &*pair.a.listing()), (Some(Guard::FolderMissing), ""));
        pair.a.remove("");
        pair.a.user(|files| files.rename(Path::new("/away"), &path(""), false));
        pair.expect("f:1 g:2").await;
    });
}

#[test]
fn a_restored_folder_brings_back_no_old_content() {
    with_pair(Ext4, async |pair| {
        pair.a.write("f", "old");
        settle().await;
        ["f", "later"].iter().for_each(|name| pair.a.write(name, "new"));
        settle().await;
        pair.a.kill().await;
        pair.a.remove("");
        ["", ".cloudsync"].iter().for_each(|dir| pair.a.mkdir(dir));
        pair.a.write("f", "old");
        pair.a.start().await;
        assert_eq!(pair.a.folder().flush().await.guard, Some(Guard::FolderRestored));
        pair.a.folder().resume(Some(GuardAnswer::Restore)).await;
        pair.expect("f:new later:new").await;
        assert_eq!(pair.a.status().conflicts, 0);
    });
}

#[test]
fn a_cloned_machine_asks_and_keeps_its_exclusions() {
    with_pair(Ext4, async |pair| {
        pair.b.mkdir("d");
        settle().await;
        pair.a.folder().set_excluded("d", true).await.unwrap();
        settle().await;
        pair.a.kill().await;
        pair.a.config.machine = "another".into();
        pair.a.start().await;
        pair.a.folder().resume(Some(GuardAnswer::Delete)).await;
        assert_eq!(pair.a.folder().flush().await.guard, Some(Guard::MachineCloned));
        pair.a.folder().resume(Some(GuardAnswer::Restore)).await;
        let status = pair.a.folder().flush().await;
        assert_eq!(
            (status.state, status.excluded, &*pair.a.listing()),
            (FolderState::Synced, vec!["d".to_owned()], "")
        );
    });
}

#[test]
fn a_moved_remote_folder_is_followed_and_a_removed_one_deletes_nothing() {
    with_pair(Ext4, async |pair| {
        let [source, target] = ["/synced", "/moved"].map(|path| types::Path::parse(path).unwrap());
        change_cluster(
            pair,
            Op::Rename { source, expect: Expect::Any, target: target.clone(), replace: Expect::Absent },
        )
        .await;
        pair.a.write("f", "1");
        pair.expect("f:1").await;
        change_cluster(pair, Op::Remove { path: target, expect: Expect::Any, recursive: true }).await;
        pair.expect("f:1").await;
        assert_eq!(pair.b.status().guard, Some(Guard::RemoteMissing));
    });
}

#[test]
fn a_restored_cluster_is_noticed_even_after_its_journal_has_caught_up() {
    with_pair(Ext4, async |pair| {
        pair.b.kill().await;
        let backup = pair.cloud.tree().clone();
        pair.a.write("lost", "1");
        settle().await;
        pair.a.kill().await;
        *pair.cloud.tree() = backup;
        pair.cloud.tree().epoch += 1;
        ["x", "y"].iter().for_each(|name| pair.b.write(name, "2"));
        pair.b.start().await;
        settle().await;
        pair.a.start().await;
        assert_eq!(pair.a.folder().flush().await.guard, Some(Guard::ClusterRestored));
        pair.a.folder().resume(Some(GuardAnswer::Restore)).await;
        pair.expect("lost:1 x:2 y:2").await;
    });
}

#[test]
fn devices_with_the_same_content_make_one_copy_after_a_restore() {
    with_pair(Ext4, async |pair| {
        pair.a.write("f", "old");
        settle().await;
        let backup = pair.cloud.tree().clone();
        pair.a.write("f", "new");
        settle().await;
        pair.a.kill().await;
        pair.b.kill().await;
        *pair.cloud.tree() = backup;
        pair.cloud.tree().epoch += 1;
        for device in [&mut pair.a, &mut pair.b] {
            device.start().await;
            assert_eq!(device.folder().flush().await.guard, Some(Guard::ClusterRestored));
            device.folder().resume(Some(GuardAnswer::Restore)).await;
            settle().await;
        }
        for device in [&pair.a, &pair.b] {
            let contents = Vec::from_iter(device.snapshot().into_values().map(|(_, bytes)| bytes));
            assert_eq!(contents, [b"old", b"new"], "{}", device.listing());
        }
    });
}

#[test]
fn a_full_disk_stops_only_downloads() {
    with_pair(Ext4, async |pair| {
        pair.b.volume.machine().free = 1000;
        pair.a.write("down", "1");
        pair.b.write("up", "2");
        settle().await;
        assert_eq!([pair.a.listing(), pair.b.listing()], ["down:1 up:2", "up:2"]);
        assert!(pair.b.status().problems[0].message.contains("the disk is full"));
        pair.b.volume.machine().free = 1 << 40;
        pair.expect("down:1 up:2").await;
    });
}

#[test]
fn emptying_many_files_waits_for_an_answer_but_emptying_one_does_not() {
    for (answer, content) in [(GuardAnswer::Restore, "1"), (GuardAnswer::Delete, "")] {
        with_pair(Ext4, async |pair| {
            let write_all = |text| (0..60).for_each(|number| pair.a.write(&number.to_string(), text));
            write_all("1");
            pair.a.write("one", "1");
            settle().await;
            pair.a.write("one", "");
            settle().await;
            assert!(pair.b.listing().ends_with("one:"));
            write_all("");
            settle().await;
            assert_eq!(pair.a.status().guard, Some(Guard::MassEmptying { count: 60 }));
            assert_eq!(pair.b.listing().matches(":1").count(), 60);
            pair.a.folder().resume(Some(answer)).await;
            settle().await;
            for device in [&pair.a, &pair.b] {
                assert_eq!(
                    device.snapshot().values().filter(|(_, bytes)| bytes == content.as_bytes()).count(),
                    60 + usize::from(content.is_empty())
                );
            }
        });
    }
}

#[test]
fn a_file_that_a_crash_left_empty_waits_for_an_answer() {
    for (answer, want) in [(GuardAnswer::Restore, "f:1 g:2"), (GuardAnswer::Delete, "f: g:2")] {
        with_pair(Ext4, async |pair| {
            pair.a.write("f", "1");
            pair.expect("f:1").await;
            pair.a.kill().await;
            pair.a.write("f", "");
            pair.a.write("g", "2");
            // The uptime stays, so the machine has started after those writes.
            pair.a.env.clock.jump(3_600_000);
            pair.a.start().await;
            settle().await;
            assert_eq!(pair.a.status().guard, Some(Guard::MassEmptying { count: 1 }));
            assert_eq!(pair.b.listing(), "f:1 g:2");
            pair.a.folder().resume(Some(answer)).await;
            pair.expect(want).await;
        });
    }
}

#[test]
fn a_file_that_is_emptied_between_two_runs_needs_no_answer() {
    with_pair(Ext4, async |pair| {
        pair.a.write("f", "1");
        pair.expect("f:1").await;
        pair.a.kill().await;
        pair.a.write("f", "");
        settle().await;
        pair.a.start().await;
        pair.expect("f:").await;
    });
}

#[test]
fn a_link_in_place_of_a_directory_waits_for_an_answer() {
    for (answer, want) in
        [(GuardAnswer::Restore, "d/ d (2):/other d/e/ d/e/f:1"), (GuardAnswer::Delete, "d:/other")]
    {
        with_pair(Ext4, async |pair| {
            ["d", "d/e"].iter().for_each(|dir| pair.a.mkdir(dir));
            pair.a.write("d/e/f", "1");
            settle().await;
            pair.a.remove("d");
            pair.a.user(|files| files.create(&path("d"), env::FileKind::Symlink, "/other".into()));
            settle().await;
            assert_eq!(pair.a.status().guard, Some(Guard::ReplacedByLink { path: "d".into() }));
            assert_eq!(pair.b.listing(), "d/ d/e/ d/e/f:1");
            pair.a.folder().resume(Some(answer)).await;
            pair.expect(want).await;
        });
    }
}
