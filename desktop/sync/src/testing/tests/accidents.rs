//! An accident on one device deletes nothing on the others.

use bytes::Bytes;
use chunk::manifest::Manifest;
use env::time::{Duration, sleep};
use proto::namespace::{Attributes, Expect, Mode, NewContent, Op, mount_target};
use types::{Nanos, Path};

use super::pair::{Pair, path, settle, with_pair};
use crate::testing::Personality::Ext4;
use crate::testing::cloud::SHARED;
use crate::{Guard, GuardAnswer, Remote};

pub(super) const TEAM: &str = "team/ team/plan:1";

/// Mounts a shared folder with one file as `team`.
pub(super) async fn share(pair: &Pair) {
    let (remote, attributes) = (|path| Path::parse(path).unwrap(), Attributes::at(Nanos(0)));
    let create = |path, content| Op::CommitVersion {
        path: remote(path),
        expect: Expect::Absent,
        content,
        attributes: attributes.clone(),
    };
    let manifest = Manifest::inline(Bytes::from("1"));
    let ops = vec![
        Op::Mkdir { path: remote("/shared"), parents: false, attributes: attributes.clone() },
        create("/shared/plan", NewContent::File { manifest, receipts: Vec::new() }),
        create("/synced/team", NewContent::Symlink { target: mount_target(SHARED) }),
    ];
    pair.cloud.link(0).write(pair.a.config.namespace, Mode::Atomic, ops).await.unwrap();
    pair.expect(TEAM).await;
}

pub(super) fn members_have_their_file(pair: &Pair) -> bool {
    pair.cloud.tree().find(&Path::parse("/shared/plan").unwrap()).is_some()
}

#[test]
fn restoring_a_shared_folder_restores_its_files() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.a.mkdir("d");
        (0..60).for_each(|number| pair.a.write(&format!("d/{number}"), "1"));
        settle().await;
        let before = pair.a.listing();
        ["d", "team"].iter().for_each(|dir| pair.a.remove(dir));
        settle().await;
        assert_eq!(pair.a.status().guard, Some(Guard::MassDeletion { count: 60 }));
        pair.a.folder().resume(Some(GuardAnswer::Restore)).await;
        pair.expect(&before).await;
    });
}

#[test]
fn a_shared_folder_that_cannot_be_left_returns_with_its_files() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.cloud.tree().protected = Some(Path::parse("/synced/team").unwrap());
        pair.a.remove("team");
        pair.expect(TEAM).await;
    });
}

#[test]
fn an_empty_directory_in_place_of_a_shared_folder_only_leaves_it() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.a.remove("team");
        pair.a.mkdir("team");
        pair.expect("team/").await;
        assert!(members_have_their_file(pair));
    });
}

#[test]
fn a_file_deleted_in_a_shared_folder_is_deleted_for_its_members() {
    with_pair(Ext4, async |pair| {
        share(pair).await;
        pair.a.remove("team/plan");
        pair.expect("team/").await;
        assert!(!members_have_their_file(pair));
    });
}

#[test]
fn a_file_system_mounted_over_a_directory_changes_nothing() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("d");
        pair.a.write("d/hidden", "1");
        settle().await;
        let covered = std::path::Path::new("/covered");
        pair.a.user(|files| files.rename(&path("d"), covered, false));
        pair.a.mkdir("d");
        pair.a.write("d/foreign", "2");
        let inode = pair.a.user(|files| files.lookup(&path("d")));
        pair.a.volume.machine().mount_points.insert(inode);
        settle().await;
        assert_eq!(pair.b.listing(), "d/ d/hidden:1");
        assert!(pair.a.status().problems[0].message.contains("another file system"));
        pair.a.remove("d");
        pair.a.user(|files| files.rename(covered, &path("d"), false));
        pair.expect("d/ d/hidden:1").await;
    });
}

#[test]
fn a_failed_update_keeps_the_file_and_leaves_nothing_in_the_trash() {
    with_pair(Ext4, async |pair| {
        pair.a.write("f", "old");
        settle().await;
        pair.b.volume.machine().refuses_exchange = true;
        pair.a.write("f", "new");
        settle().await;
        assert_eq!((&*pair.b.listing(), pair.b.trash().len()), ("f:old", 0));
        pair.b.volume.machine().refuses_exchange = false;
        pair.b.folder().resume(None).await;
        pair.expect("f:new").await;
        assert_eq!(pair.b.trash(), ["old"]);
    });
}

#[test]
fn a_disk_that_fills_during_a_download_keeps_the_file_and_drops_the_partial_one() {
    with_pair(Ext4, async |pair| {
        pair.a.write("f", "old");
        settle().await;
        let staged_count = || pair.b.volume.machine().files.walk(&path(".cloudsync/staging")).len();
        pair.a.write("f", "new");
        while staged_count() == 0 {
            sleep(Duration::from_millis(1)).await;
        }
        pair.b.volume.machine().free = 0;
        settle().await;
        assert_eq!((&*pair.a.listing(), &*pair.b.listing(), staged_count()), ("f:new", "f:old", 0));
        pair.b.volume.machine().free = 1 << 40;
        pair.b.folder().resume(None).await;
        pair.expect("f:new").await;
    });
}

#[test]
fn an_upload_lands_in_its_directory_whenever_another_device_swaps_two() {
    for delay in 0..150 {
        with_pair(Ext4, async |pair| {
            ["d", "e"].iter().for_each(|dir| pair.a.mkdir(dir));
            pair.a.write("d/old", "1");
            settle().await;
            pair.a.write("d/new", "2");
            sleep(Duration::from_millis(delay)).await;
            let rename = |(source, target): (&str, &str)| {
                let [source, target] =
                    [source, target].map(|name| Path::parse(&format!("/synced/{name}")).unwrap());
                Op::Rename { source, expect: Expect::Any, target, replace: Expect::Absent }
            };
            let ops = [("d", "t"), ("e", "d"), ("t", "e")].map(rename).into();
            pair.cloud.link(0).write(pair.a.config.namespace, Mode::Atomic, ops).await.unwrap();
            pair.expect("d/ e/ e/new:2 e/old:1").await;
        });
    }
}
