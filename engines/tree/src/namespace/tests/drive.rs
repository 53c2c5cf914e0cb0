//! Entries move between a home and its shared folders, which go to the trash like any folder (I-DRIVE).

use proto::command::LEVEL_DRIVES;
use proto::drive::{Leaving, ListDiscarded, ListVolumes};
use proto::namespace::{Freshness, View};
use proto::retention::{PurgeItem, RetentionChange};

use super::sharing::{home, share};
use super::*;
use crate::namespace::{can_move, list_discarded, list_volumes, trashed};

/// `/a/b/f` and `/g`, with `/a/b` shared and then `/a`, by a release without drives.
fn shared_twice() -> (Bench, NamespaceId, NamespaceId) {
    let mut bench = home();
    let (b, a) = (bench.shared("/a/b"), bench.shared("/a"));
    (bench, a, b)
}

fn drive() -> (Bench, NamespaceId, NamespaceId) {
    let (mut bench, a, b) = shared_twice();
    bench.apply_bytes(&Logged::set_level(LEVEL_DRIVES)).unwrap();
    (bench, a, b)
}

fn move_from(from: NamespaceId, source: &str, target: &str) -> Op {
    Op::MoveFrom {
        from,
        source: Leaving::Entry(p(source), Expect::Any),
        target: p(target),
        replace: Expect::Absent,
    }
}

fn remove_all(path: &str) -> Op {
    Op::Remove { path: p(path), expect: Expect::Any, recursive: true }
}

fn view(namespace: NamespaceId) -> View {
    View { namespace, freshness: Freshness::Linearizable }
}

/// The paths of the home's mounts; those in the trash end in `!`.
fn mounts(bench: &Bench, hidden: Option<NamespaceId>) -> Vec<String> {
    let request = ListVolumes { view: view(NS), under: Path::root(), with_history: true, after: None };
    let mounts = list_volumes(&bench.kv, &request, &|id| Ok(Some(id) != hidden)).unwrap().mounts;
    let mut paths = Vec::from_iter(
        mounts.iter().map(|mount| format!("{}{}", mount.path, mount.trashed.map_or("", |_| "!"))),
    );
    paths.sort();
    paths
}

fn is_trashed(bench: &Bench, id: NamespaceId) -> bool {
    trashed(&bench.kv, id).unwrap().is_some()
}

#[test]
fn a_moved_file_keeps_its_inode_and_versions() {
    let (mut bench, _, b) = drive();
    bench.ok(save("/g", Expect::Any, "22"));
    let inode = bench.entry("/g").inode;
    assert_eq!(bench.within(b, move_from(NS, "/g", "/g")).unwrap().inode, inode);
    assert_eq!(bench.names("/"), ["a"]);
    assert_eq!(list_versions(&bench.kv, b, &p("/g"), None, 9).unwrap().versions.len(), 2);
    assert_eq!((bench.digest().totals.bytes, fetch_namespace(&bench.kv, b).unwrap().totals.bytes), (0, 5));
    assert!(list_trash(&bench.kv, NS, &Path::root(), None, 9).unwrap().removed.is_empty());
}

#[test]
fn a_folder_never_comes_to_lie_in_itself() {
    let (mut bench, a, b) = drive();
    for target in [a, b] {
        let refused = bench.within(target, move_from(NS, "/a", "/loop")).unwrap_err();
        assert!(refused.message().contains("into itself"), "{refused}");
    }
}

#[test]
fn a_moved_shared_folder_is_found_and_inherits_at_its_new_place() {
    let (mut bench, a, b) = drive();
    assert_eq!(mounts(&bench, None), ["/a", "/a/b"]);
    assert_eq!(mounts(&bench, Some(a)), ["/a"], "a folder that the caller may not see shows nothing");
    bench.ok(mkdirs("/c"));
    let c = bench.shared("/c");
    assert_eq!(bench.within(c, move_from(a, "/b", "/d")).unwrap().namespace, Some(b));
    assert_eq!(bench.above(b), [c, NS]);
    assert_eq!(mounts(&bench, None), ["/a", "/c", "/c/d"]);
}

#[test]
fn a_hold_keeps_files_where_they_are() {
    let (mut bench, a, _) = drive();
    assert_eq!(can_move(&bench.kv, NS, a), Ok(true));
    bench.retain(RetentionCommand::Set { namespace: NS, change: RetentionChange::Hold(true) }).unwrap();
    assert_eq!((can_move(&bench.kv, NS, a), can_move(&bench.kv, a, NS)), (Ok(false), Ok(true)));
    assert!(bench.within(a, move_from(NS, "/g", "/g")).is_err());
}

#[test]
fn shared_folders_go_to_the_trash_and_return() {
    let (mut bench, a, b) = drive();
    bench.ok(remove_all("/a"));
    assert_eq!(mounts(&bench, None), ["/a!", "/a/b!"]);
    assert!(bench.within(b, mkdirs("/late")).unwrap_err().message().contains("in the trash"));
    bench.ok(Op::Undelete { path: p("/a") });
    assert!(!is_trashed(&bench, a) && !is_trashed(&bench, b));
    assert_eq!(mounts(&bench, None), ["/a", "/a/b"]);
}

#[test]
fn a_folder_that_was_deleted_before_the_upgrade_keeps_its_content() {
    let (mut bench, a, b) = shared_twice();
    let removed = bench.one(remove_all("/a")).unwrap().seq;
    bench.apply_bytes(&Logged::set_level(LEVEL_DRIVES)).unwrap();
    bench
        .retain(RetentionCommand::Purge { namespace: NS, items: vec![PurgeItem::Removed(removed)] })
        .unwrap();
    bench.retain(RetentionCommand::Erase { slot: NS.slot(), count: 1000 }).unwrap();
    assert!(!is_trashed(&bench, a));
    assert_eq!(stat(&bench.kv, b, &p("/f")).unwrap().0.size, 3);
}

#[test]
fn a_purged_shared_folder_goes_once_its_own_trash_is_empty() {
    let (mut bench, a, b) = drive();
    let file = bench.within(b, remove_all("/f")).unwrap().seq;
    bench.within(b, save("/other", Expect::Absent, "1")).unwrap();
    let folder = bench.one(remove_all("/a")).unwrap().seq;
    bench.retain(RetentionCommand::Purge { namespace: NS, items: vec![PurgeItem::Removed(folder)] }).unwrap();
    bench.retain(RetentionCommand::Erase { slot: NS.slot(), count: 1000 }).unwrap();
    assert!(stat(&bench.kv, b, &p("/other")).is_err());
    assert!(bench.retain(RetentionCommand::PurgeDeleted(b)).is_err());
    bench.ok(Op::MoveFrom {
        from: b,
        source: Leaving::Removed(file),
        target: p("/a/b/f"),
        replace: Expect::Absent,
    });
    assert_eq!(bench.entry("/a/b/f").size, 3);
    for id in [a, b] {
        bench.retain(RetentionCommand::PurgeDeleted(id)).unwrap();
    }
    bench.retain(RetentionCommand::Erase { slot: NS.slot(), count: 1000 }).unwrap();
    assert!(mounts(&bench, None).is_empty() && !is_trashed(&bench, b));
}

#[test]
fn the_trash_remembers_where_a_shared_folder_was() {
    let (mut bench, a, b) = drive();
    bench.within(b, remove_all("/f")).unwrap();
    bench.ok(Op::Rename { source: p("/a"), expect: Expect::Any, target: p("/z"), replace: Expect::Absent });
    bench.ok(share("/z"));
    let place = |drive, hidden| {
        let request = ListDiscarded { view: view(b), drive, before: None, until: None, limit: 9 };
        list_discarded(&bench.kv, &request, &|id| Ok(Some(id) != hidden))
            .unwrap()
            .entries
            .remove(0)
            .volume_path
    };
    assert_eq!((place(NS, None), place(a, None), place(NS, Some(a))), (Some(p("/a/b")), Some(p("/b")), None));
}
