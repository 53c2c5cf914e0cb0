//! No change passes somebody else's lock (I-LOCK), and every change alters the stamps above it.

use std::collections::{BTreeMap, BTreeSet};

use proto::command::LEVEL_LOCKS;
use proto::drive::Leaving;
use proto::locks::{ListLocks, LockKind, LockOp, LockTerms, LockToken, PROGRAM_LOCK_MS_MAX};
use proto::namespace::Done;
use proto::stamps::{FolderRights, StampFolders};
use types::ErrorCode;

use super::sharing::{home, share};
use super::*;

const VIEW: View = View { namespace: NS, freshness: Freshness::Linearizable };
const PATHS: [&str; 8] = ["/a", "/a/b", "/a/b/f", "/a/b/n", "/a/f", "/g", "/n", "/n/f"];

/// A home with `/a/b/f` and `/g`.
fn lockable() -> Bench {
    let mut bench = home();
    bench.apply_bytes(&Logged::set_level(LEVEL_LOCKS)).unwrap();
    bench
}

fn take(path: &str, kind: LockKind, token: u8) -> Op {
    let terms = LockTerms {
        token: LockToken([token; 16]),
        kind,
        is_exclusive: true,
        is_deep: true,
        owner: String::new(),
    };
    Op::Lock { path: p(path), op: LockOp::Take(terms, u64::MAX) }
}

impl Bench {
    /// The result of the last of somebody's changes.
    fn act(&mut self, (who, time): (&str, u64), namespace: NamespaceId, ops: Vec<Op>) -> Result<Done> {
        self.requests += 1;
        let write =
            WriteNamespace { namespace, request: RequestId([self.requests; 16]), mode: Mode::PerItem, ops };
        let reply = self.apply(NamespaceCommand::Write { author: format!("user/{who}"), write }, time);
        answer::decode::<Written>(&reply)?.results.pop().unwrap()
    }

    fn keeps_out(&mut self, who: (&str, u64), namespace: NamespaceId, ops: Vec<Op>) -> bool {
        self.act(who, namespace, ops).is_err_and(|e| e.code() == Some(ErrorCode::FileIsLocked))
    }

    fn lock_count(&self, path: &str) -> usize {
        list_locks(&self.kv, &ListLocks { view: VIEW, path: p(path), with_entries: false }, Millis(1000))
            .unwrap()
            .covering
            .len()
    }

    /// Everything at and below a path.
    fn subtree(&self, top: &str) -> Vec<Option<proto::namespace::Entry>> {
        let Ok((entry, _)) = stat(&self.kv, NS, &p(top)).map(|found| (found.0, ())) else {
            return vec![None];
        };
        let names = if entry.is_dir() { self.names(top) } else { Vec::new() };
        let below =
            names.iter().flat_map(|name| self.subtree(&format!("{}/{name}", top.trim_end_matches('/'))));
        [Some(entry)].into_iter().chain(below).chain([None]).collect()
    }
}

#[test]
fn a_programs_lock_needs_its_token_and_expires_unless_refreshed() {
    let (mut bench, token) = (lockable(), LockToken([1; 16]));
    bench.ok(take("/g", LockKind::Program, 1));
    let write = |tokens: &[LockToken]| vec![Op::PresentTokens(tokens.to_vec()), save("/g", Expect::Any, "2")];
    assert!(bench.keeps_out(("ann", 1000), NS, write(&[])));
    assert!(bench.keeps_out(("bob", 1000), NS, write(&[token])));
    bench.act(("ann", 1000), NS, write(&[token])).unwrap();
    let refresh = || vec![Op::Lock { path: p("/g"), op: LockOp::Refresh(token, 50) }];
    assert!(bench.keeps_out(("bob", 1000), NS, refresh()));
    bench.act(("ann", PROGRAM_LOCK_MS_MAX + 999), NS, refresh()).unwrap();
    assert!(bench.keeps_out(("bob", PROGRAM_LOCK_MS_MAX + 1048), NS, write(&[])));
    bench.act(("bob", PROGRAM_LOCK_MS_MAX + 1049), NS, write(&[])).unwrap();
    assert!(bench.act(("ann", PROGRAM_LOCK_MS_MAX + 1049), NS, refresh()).is_err());
    let other = vec![take("/a", LockKind::Program, 2), Op::Lock { path: p("/a"), op: LockOp::Break }];
    bench.act(("bob", PROGRAM_LOCK_MS_MAX + 1049), NS, other).unwrap();
    assert_eq!(crate::namespace::locks::has_any(&bench.kv, NS.slot()), Ok(false), "a new lock sweeps");
}

#[test]
fn a_persons_lock_follows_its_file_and_ends_with_its_folder() {
    let mut bench = lockable();
    bench.ok(take("/g", LockKind::Manual, 1));
    bench.ok(mv("/g", "/a/b/g"));
    assert!(bench.keeps_out(("bob", 1000), NS, vec![rm("/a", true)]));
    bench.ok(replace("/a/b/f", "/a/b/g", Expect::Any));
    assert_eq!(bench.lock_count("/a/b/g"), 1, "a file that replaces it takes the lock over");
    bench.ok(mv("/a/b", "/b"));
    bench.act(("bob", 1000), NS, vec![rm("/a", true)]).unwrap();
    bench.ok(rm("/b/g", false));
    bench.act(("bob", 1000), NS, vec![mv("/b", "/c"), mv("/c", "/b")]).unwrap();
    bench.ok(Op::Undelete { path: p("/b/g") });
    assert!(bench.keeps_out(("bob", 1000), NS, vec![rm("/b", true)]), "it returns with its file");
    bench.ok(rm("/b", true));
    bench.ok(Op::Undelete { path: p("/b") });
    assert_eq!(bench.lock_count("/b/g"), 0);
}

#[test]
fn locks_reach_through_nested_shared_folders() {
    let mut bench = lockable();
    bench.ok(take("/a/b/f", LockKind::Manual, 1));
    let b = bench.one(share("/a/b")).unwrap().namespace.unwrap();
    let out = Op::MoveFrom {
        from: b,
        source: Leaving::Entry(p("/f"), Expect::Any),
        target: p("/f"),
        replace: Expect::Absent,
    };
    for op in [rm("/a", true), rm("/a/b", true), mv("/a/b", "/c"), out] {
        assert!(bench.keeps_out(("bob", 1000), NS, vec![op.clone()]), "{op:?}");
    }
    bench.act(("bob", 1000), b, vec![mkdir("/d")]).unwrap();
    bench.ok(take("/a", LockKind::Manual, 2));
    assert!(bench.keeps_out(("bob", 1000), b, vec![mkdir("/e")]));
}

fn change() -> impl Strategy<Value = Op> {
    let path = || prop::sample::select(&PATHS[..]);
    (0..9, path(), path()).prop_map(|(kind, one, other)| match kind {
        0 => mkdirs(one),
        1 => save(one, Expect::Any, other),
        2 => replace(one, other, Expect::Any),
        3 => rm(one, true),
        4 => Op::Undelete { path: p(one) },
        5 => Op::Copy { source: p(one), version: None, target: p(other), expect: Expect::Any },
        6 => restore(one, 1),
        7 => link(one, Expect::Any, other),
        _ => Op::PatchAttributes {
            path: p(one),
            expect: Expect::Any,
            modified: Some(Nanos(7)),
            xattrs: BTreeMap::new(),
        },
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn nothing_that_is_locked_changes(locked in prop::sample::select(vec!["/a", "/a/b", "/a/b/f", "/g"]), ops in prop::collection::vec(change(), 20)) {
        let mut bench = lockable();
        bench.ok(take(locked, LockKind::Manual, 1));
        let before = bench.subtree(locked);
        for op in ops {
            let _ = bench.act(("bob", 1000), NS, vec![op]);
            prop_assert_eq!(&bench.subtree(locked), &before);
        }
    }

    #[test]
    fn a_folders_stamp_changes_with_its_content_and_never_repeats(ops in prop::collection::vec(change(), 20)) {
        let (mut bench, mut known) = (lockable(), BTreeMap::<InodeId, (Vec<_>, u128, BTreeSet<u128>)>::new());
        for op in ops {
            let _ = bench.one(op);
            for path in PATHS.into_iter().chain(["/"]) {
                let request = StampFolders { view: VIEW, path: p(path), names: Vec::new() };
                let Ok(found) = stamp_folders(&bench.kv, &request, &|_| Ok(Some(FolderRights::default()))) else { continue };
                let (content, digest) = (bench.subtree(path).split_off(1), found.own.digest);
                let (old_content, old_digest, earlier) = known.entry(found.own.inode).or_default();
                prop_assert!(earlier.insert(digest) || (*old_content == content && *old_digest == digest), "{path}");
                (*old_content, *old_digest) = (content, digest);
            }
        }
    }
}
