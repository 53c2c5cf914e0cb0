//! Shared folders stay in place however often they are shared, and never form a cycle (I-TREE).

use proto::audit::Actor;
use proto::namespace::mounted;
use proto::people::{PeopleChange, PeopleChanged, PeopleCommand};
use proto::shares::CloseFolder;
use types::ErrorKind;

use super::*;

const HOME: &str = "~ann";

/// A home with `/a/b/f` and `/g`.
pub(super) fn home() -> Bench {
    let mut bench = Bench::new();
    bench.raise();
    let mut row = crate::namespace::read::namespace_row(&bench.kv, NS).unwrap();
    row.name = HOME.into();
    let mut batch = kv::Batch::new();
    batch.put(&key::of_namespace(NS), &crate::row::encode(&row, LEVEL_SHARING));
    bench.kv.write(batch, Durability::Buffered).unwrap();
    bench.ok(mkdirs("/a/b"));
    bench.ok(save("/a/b/f", Expect::Absent, "123"));
    bench.ok(save("/g", Expect::Absent, "1"));
    bench
}

pub(super) fn share(path: &str) -> Op {
    Op::Share { dir: DirRef::Path(p(path)) }
}

impl Bench {
    #[track_caller]
    pub(super) fn shared(&mut self, path: &str) -> NamespaceId {
        self.one(share(path)).unwrap().namespace.unwrap()
    }

    pub(super) fn within(&mut self, namespace: NamespaceId, op: Op) -> Result<proto::namespace::Done> {
        self.requests += 1;
        let write = WriteNamespace {
            namespace,
            request: RequestId([self.requests; 16]),
            mode: Mode::PerItem,
            ops: vec![op],
        };
        self.ask::<Written>(NamespaceCommand::Write { author: "user/ann".into(), write })?.results.remove(0)
    }

    fn mounts(&self, namespace: NamespaceId) -> Vec<(NamespaceId, String)> {
        let mounts = list_mounts(&self.kv, namespace, |_| Ok(true)).unwrap();
        mounts.into_iter().map(|(id, path)| (id, path.to_string())).collect()
    }

    pub(super) fn above(&self, namespace: NamespaceId) -> Vec<NamespaceId> {
        namespaces_above(&self.kv, namespace).unwrap()
    }
}

#[test]
fn a_shared_folder_stays_where_it_is() {
    let mut bench = home();
    let inode = bench.entry("/a").inode;
    let id = bench.shared("/a");
    assert_eq!(bench.names("/"), ["a", "g"]);
    assert_eq!(mounted(&bench.entry("/a").target), Some(id));
    assert_eq!(stat(&bench.kv, id, &p("/b/f")).unwrap().0.size, 3);
    assert_eq!(bench.digest().totals.bytes, 1, "shared bytes count in the new namespace");
    // The loser of a race to share also succeeds, even with a stale precondition.
    let before = bench.digest();
    assert_eq!(bench.shared("/a"), id);
    let by_inode = bench.one(Op::Share { dir: DirRef::Inode(inode) }).unwrap();
    assert_eq!(by_inode.namespace, Some(id));
    assert_eq!(bench.within(id, share("/")).unwrap().namespace, Some(id));
    assert_eq!(bench.digest(), before);
    let records = pull_journal(&bench.kv, NS, Seq(0), 99).unwrap().records;
    let last: Vec<_> =
        records.iter().rev().take(2).map(|record| (&record.change, &record.path[..])).collect();
    assert!(matches!(last[..], [(Change::Created { .. }, "/a"), (Change::Split { .. }, "/a")]), "{last:?}");
}

#[test]
fn an_unshareable_folder_reports_why() {
    let mut bench = home();
    bench.refused(share("/"), "an entire home");
    bench.refused(share("/g"), "is not a directory");
    bench.refused(share("/nope"), "does not exist");
    bench.refused(Op::Share { dir: DirRef::Inode(InodeId(9)) }, "there is no directory");
    let people = proto::people::PeopleChange::SetQuota { namespace: NS, limit: Some(100) };
    let actor = proto::audit::Actor { who: "admin/a".into(), from: None };
    let command = proto::people::PeopleCommand { actor, change: people };
    bench.ask::<proto::people::PeopleChanged>(NamespaceCommand::People(Box::new(command))).unwrap();
    bench.refused(share("/a"), "it has a quota");
}

/// A mount is an ordinary entry, and removing it leaves its target intact.
#[test]
fn a_mount_moves_and_comes_back() {
    let mut bench = home();
    let id = bench.shared("/a");
    bench.ok(mkdir("/d"));
    bench.ok(mv("/a", "/d/x"));
    assert_eq!(bench.mounts(NS), [(id, "/d/x".to_owned())]);
    assert_eq!(folder_name(&bench.kv, id), Ok(Some("x".to_owned())));
    assert_eq!(bench.above(id), [NS]);
    bench.ok(rm("/d", true));
    assert!(bench.mounts(NS).is_empty() && bench.above(id).is_empty());
    assert_eq!(stat(&bench.kv, id, &p("/b/f")).unwrap().0.size, 3);
    bench.ok(Op::Undelete { path: p("/d") });
    assert_eq!((bench.mounts(NS), bench.above(id)), (vec![(id, "/d/x".to_owned())], vec![NS]));
    // Users can add another mount anywhere.
    let target = proto::namespace::mount_target(id);
    bench.ok(link("/again", Expect::Absent, &target));
    assert_eq!(bench.mounts(NS).len(), 2);
}

/// Permissions are inherited from the parent, which follows from the folder's location.
#[test]
fn nested_shared_folders_inherit_access() {
    let mut bench = home();
    let inner = bench.shared("/a/b");
    let outer = bench.shared("/a");
    assert_eq!((bench.above(inner), bench.above(outer)), (vec![outer, NS], vec![NS]));
    assert_eq!(
        bench.mounts(NS),
        [(inner, "/a/b".to_owned()), (outer, "/a".to_owned())],
        "as its owner sees it"
    );
    assert!(bench.within(inner, mkdir("/c")).is_ok());
    let innermost = bench.within(inner, share("/c")).unwrap().namespace.unwrap();
    assert_eq!(bench.above(innermost), [inner, outer, NS]);
    bench.within(outer, rm("/b", false)).unwrap();
    assert_eq!(bench.above(innermost), [inner], "its parent is no longer mounted");
}

/// Members of the enclosing folder lose access until it is reopened.
#[test]
fn a_folder_can_be_closed() {
    let mut bench = home();
    let inner = bench.shared("/a/b");
    let outer = bench.shared("/a");
    let mut close = |namespace, is_closed| {
        let change = PeopleChange::CloseFolder(CloseFolder { namespace, is_closed });
        let actor = Actor { who: "user/ann".into(), from: None };
        bench.ask::<PeopleChanged>(NamespaceCommand::People(Box::new(PeopleCommand { actor, change })))?;
        Ok::<_, types::Error>((bench.above(inner), bench.above(outer)))
    };
    assert_eq!(close(inner, true), Ok((vec![], vec![NS])));
    assert_eq!(close(outer, true), Ok((vec![], vec![])));
    assert_eq!(close(inner, false), Ok((vec![outer], vec![])));
    assert_eq!(close(NS, true).unwrap_err().kind(), ErrorKind::Invalid);
}

/// The previous owner's enclosing folders no longer grant access. Nested folders move with it.
#[test]
fn a_transferred_folder_stops_inheriting_access() {
    let mut bench = home();
    let inner = bench.shared("/a/b");
    let outer = bench.shared("/a");
    let row = crate::namespace::read::namespace_row(&bench.kv, outer).unwrap();
    let give = |owner: &str| NamespaceCommand::SetOwner { namespace: outer, owner: owner.into() };
    bench.ask::<()>(give(&row.owner)).unwrap();
    assert_eq!(bench.above(inner), [outer, NS], "the owner is unchanged");
    bench.ask::<()>(give("admin/bob")).unwrap();
    assert_eq!((bench.above(inner), bench.above(outer)), (vec![outer], vec![]));
    assert_eq!(folder_name(&bench.kv, outer), Ok(Some("a".to_owned())));
    assert_eq!(bench.mounts(NS).last(), Some(&(outer, "/a".to_owned())), "its mount remains");
}

#[test]
fn shared_folders_are_mounted_only_in_homes() {
    let mut bench = home();
    let id = bench.shared("/a");
    let of = |id| link("/loop", Expect::Absent, &proto::namespace::mount_target(id));
    bench.refused(of(NS), "only in a home");
    for target in [id, NS] {
        assert!(bench.within(id, of(target)).is_err_and(|e| e.message().contains("only in a home")));
    }
    bench.within(id, link("/other", Expect::Absent, "../elsewhere")).unwrap();
}

#[test]
fn shared_folder_nesting_is_limited() {
    let mut bench = home();
    bench.ok(mkdirs(&"/d".repeat(20)));
    let mut at = bench.shared("/d");
    for _ in 2..types::limits::MOUNT_DEPTH_MAX {
        at = bench.within(at, share("/d")).unwrap().namespace.unwrap();
    }
    assert!(bench.within(at, share("/d")).is_err_and(|e| e.message().contains("share one of those")));
}
