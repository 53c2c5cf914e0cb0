//! A conflict stays with its file, and those of earlier levels become rows.

use proto::command::LEVEL_NEWEST;
use proto::conflicts::{LosingEdit, OpenConflict};
use proto::files::FileRef;

use super::*;

fn inline(text: &'static str) -> Manifest {
    Manifest::inline(Bytes::from_static(text.as_bytes()))
}

impl Bench {
    fn with_conflict() -> Self {
        let mut bench = Self::new();
        bench.apply_bytes(&Logged::set_level(LEVEL_NEWEST)).unwrap();
        bench.ok(mkdir("/d"));
        bench.ok(save("/d/f", Expect::Absent, "won"));
        bench.lose("/d/f", inline("lost"), Vec::new());
        bench
    }

    fn lose(&mut self, path: &str, manifest: Manifest, receipts: Vec<proto::seal::Receipt>) {
        let (device, authors, attributes) = ("laptop".into(), Vec::new(), Attributes::default());
        let edit = Box::new(LosingEdit { device, authors, attributes, manifest, receipts });
        self.ok(Op::RecordConflict { path: p(path), file: self.entry(path).inode, edit });
    }

    fn conflicts(&self, id: NamespaceId) -> Vec<OpenConflict> {
        list_conflicts(&self.kv, id, None, None).unwrap()
    }

    /// Each conflict's path, and whether an entry is there.
    fn conflict_paths(&self, id: NamespaceId) -> String {
        let line = |one: OpenConflict| format!("{} {}", one.path, one.theirs.is_some());
        let mut lines = Vec::from_iter(self.conflicts(id).into_iter().map(line));
        lines.sort();
        lines.join(", ")
    }

    fn losing_content(&self, id: NamespaceId, author: Option<&str>) -> Result<Manifest> {
        let OpenConflict { holder, mine, .. } = self.conflicts(id).remove(0);
        open_conflict(&self.kv, id, (&FileRef::Path(holder), mine.version), author).map(|found| found.1)
    }

    fn resolution(&self, path: &str, commit: Option<Expect>) -> Op {
        let mine = self.conflicts(NS).remove(0).mine;
        Op::ResolveConflict { holder: mine.inode, conflict: mine.version, path: p(path), commit }
    }
}

#[test]
fn a_conflict_follows_its_file() {
    let mut bench = Bench::with_conflict();
    bench.lose("/d/f", inline("lost"), Vec::new());
    assert_eq!(bench.conflict_paths(NS), "/d/f true", "the same edit is kept once");
    bench.ok(save("/d/new", Expect::Absent, "saved"));
    bench.ok(replace("/d/new", "/d/f", Expect::Any));
    bench.ok(mv("/d/f", "/g"));
    assert_eq!(bench.conflict_paths(NS), "/g true", "also after a save that replaces the file");
    let removed = bench.one(rm("/g", false)).unwrap().seq;
    assert_eq!(bench.conflict_paths(NS), "/g false");
    assert_eq!(bench.losing_content(NS, None), Ok(inline("lost")));
    bench.ok(Op::RestoreRemoved { removed, target: Some(p("/d/h")) });
    bench.ok(rm("/d", true));
    assert_eq!(bench.conflict_paths(NS), "/d/h false");
    bench.ok(Op::Undelete { path: p("/d") });
    let stale = bench.resolution("/out", Some(Expect::Absent));
    let shared = bench.one(Op::Share { dir: DirRef::Path(p("/d")) }).unwrap().namespace.unwrap();
    assert_eq!([bench.conflict_paths(NS), bench.conflict_paths(shared)], ["", "/h true"]);
    bench.refused(stale, "resolved or has moved");
}

#[test]
fn an_author_is_given_only_their_own_text() {
    let bench = Bench::with_conflict();
    assert!(bench.losing_content(NS, Some("user/ann")).is_ok());
    assert!(bench.losing_content(NS, Some("link/1")).is_err());
    assert!(list_conflicts(&bench.kv, NS, None, Some("link/1")).unwrap().is_empty());
}

#[test]
fn no_resolution_loses_the_content() {
    let mut bench = Bench::with_conflict();
    bench.refused(bench.resolution("/d/f", None), "already exists");
    bench.ok(bench.resolution("/d/f (conflict)", None));
    assert_eq!((bench.conflict_paths(NS), bench.names("/d")), (String::new(), vec!["f".to_owned()]));
    bench.ok(Op::Undelete { path: p("/d/f (conflict)") });
    assert_eq!(open_version(&bench.kv, NS, &p("/d/f (conflict)"), None).unwrap().1, inline("lost"));

    bench.lose("/d/f", inline("again"), Vec::new());
    bench.ok(bench.resolution("/d/f", Some(bench.seen("/d/f"))));
    assert_eq!(open_version(&bench.kv, NS, &p("/d/f"), None).unwrap().1, inline("again"));
    assert!(list_trash(&bench.kv, NS, &p("/"), None, 9).unwrap().removed.is_empty());
}

#[test]
fn the_losing_content_is_referenced() {
    let mut bench = Bench::with_conflict();
    let chunked = references::chunked("/unused", [1, 2], 0);
    let (manifest, receipts) = chunked.content().unwrap();
    bench.lose("/d/f", manifest.clone(), receipts.to_vec());
    assert_eq!(list_references(&bench.kv, b"", 100).unwrap().chunks.len(), 2);
}

#[test]
fn hidden_files_become_rows() {
    let mut bench = Bench::new();
    bench.raise();
    for dir in ["/.cloudsync/conflicts", "/d", "/s"] {
        bench.ok(mkdirs(dir));
    }
    for path in ["/d/moved", "/d/gone", "/s/shared"] {
        bench.ok(save(path, Expect::Absent, "won"));
        let mut attributes = Attributes::default();
        attributes.xattrs.insert("cloudsync.conflict.path".into(), path.into());
        attributes.xattrs.insert("cloudsync.conflict.device".into(), "laptop".into());
        bench.ok(Op::CommitVersion {
            path: p(&format!("/.cloudsync/conflicts/{}-af1349b9f5f9a1a6", bench.entry(path).inode)),
            expect: Expect::Any,
            content: NewContent::File { manifest: inline("lost"), receipts: Vec::new() },
            attributes,
        });
    }
    bench.ok(mv("/d/moved", "/here"));
    bench.ok(rm("/d", true));
    let shared = bench.one(Op::Share { dir: DirRef::Path(p("/s")) }).unwrap().namespace.unwrap();
    bench.apply_bytes(&Logged::set_level(LEVEL_NEWEST)).unwrap();
    assert_eq!(bench.conflict_paths(NS), "/d/gone false, /here true");
    assert_eq!(bench.conflict_paths(shared), "/shared true");
    assert_eq!(bench.losing_content(shared, None), Ok(inline("lost")));
    assert_eq!(bench.conflicts(shared)[0].mine.attributes, Attributes::default());
    assert_eq!(bench.names("/"), ["here", "s"]);
    assert_eq!(list_trash(&bench.kv, NS, &p("/"), None, 9).unwrap().removed.len(), 1, "only /d");
}

#[test]
fn conflict_rows_are_frozen() {
    let row = crate::namespace::row::ConflictRow {
        created: Millis(1),
        file: InodeId(2),
        below: p("/a"),
        device: "d".into(),
        authors: vec!["u".into()],
        attributes: Attributes::default(),
        manifest: inline("x"),
    };
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    assert_eq!(hex(&key::of_conflict(InodeId(2), VersionId(1))), "000010000000000002fffffffffffffffe");
    assert_eq!(hex(&proto::encode_plain(&row)), "0102010161016401017500000000000101000178");
}
