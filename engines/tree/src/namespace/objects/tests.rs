//! Goal: S3 semantics for keys, versions and uploads. Method: commands against the state machine over
//! `MemKv`, and random commands compared with a brute-force model.

mod files;
mod imports;
mod model;
mod references;
mod rewind;
mod uploads;

use bytes::Bytes;
use chunk::manifest::Manifest;
use kv::{Durability, Kv, MemKv, Overlay};
use proto::buckets::*;
use proto::command::{LEVEL_GC, LEVEL_KEEP, LEVEL_NEWEST, Logged, NamespaceCommand, Stamped};
use proto::files::FileRef;
use proto::namespace::{
    DirRef, Done, Freshness, ListDir, ListRemoved, Mode, Op, OrderBy, View, WriteNamespace, Written,
};
use proto::objects::*;
use proto::retention::{Purged, RetentionChange, RetentionCommand};
use proto::usage::{ListManifests, Top};
use types::{
    ErrorCode, ErrorKind, Millis, NamespaceId, NamespaceName, ObjectKey, ObjectVersion, PartitionId, Path,
    RequestId, Result, Seq, TenantId, VersionId,
};

use super::*;
use crate::level::LEVEL;
use crate::limits::BUCKET_SETTING_COUNT_MAX;
use crate::namespace::{self, NamespaceMachine, fetch_namespace};
use crate::row::encode;
use crate::{Replica, answer};

/// A bucket `b` owned by Ann.
struct Bench {
    kv: MemKv,
    replica: Replica<NamespaceMachine>,
    id: NamespaceId,
    index: u64,
    time: u64,
}

impl Bench {
    fn new(changes: Vec<BucketChange>) -> Self {
        let kv = MemKv::new(0);
        let mut level = Overlay::new(&kv);
        level.put(Bytes::from_static(LEVEL), encode(&LEVEL_GC, LEVEL_GC));
        let level = level.into_batch();
        kv.write(level, Durability::Buffered).unwrap();
        let replica = Replica::new(PartitionId(1), NamespaceMachine::default());
        let mut bench = Self { kv, replica, id: NamespaceId(0), index: 0, time: 1_000 };
        bench.id = bench.create("ann", changes).unwrap();
        bench
    }

    fn create(&mut self, owner: &str, changes: Vec<BucketChange>) -> Result<NamespaceId> {
        let (name, owner) = (NamespaceName::parse("b").unwrap(), format!("admin/{owner}"));
        self.ask(NamespaceCommand::CreateBucket { name, owner, tenant: TenantId::FIRST, changes })
    }

    fn change(&mut self, change: BucketChange) -> Result<()> {
        self.ask(NamespaceCommand::ChangeBucket { namespace: self.id, changes: vec![change] })
    }

    fn ask<T: serde::de::DeserializeOwned>(&mut self, command: NamespaceCommand) -> Result<T> {
        self.log(&Stamped { time: Millis(self.time), command }.encode())
    }

    fn log<T: serde::de::DeserializeOwned>(&mut self, logged: &[u8]) -> Result<T> {
        self.index += 1;
        let mut overlay = Overlay::new(&self.kv);
        let reply = self.replica.apply(&mut overlay, self.index, logged).unwrap();
        let batch = overlay.into_batch();
        self.kv.write(batch, Durability::Buffered).unwrap();
        answer::decode(&reply)
    }

    fn hold(&mut self) {
        let command = RetentionCommand::Set { namespace: self.id, change: RetentionChange::Hold(true) };
        self.ask::<Purged>(NamespaceCommand::Retention(command)).unwrap();
    }

    /// Applies a change; one that is refused must leave everything as it was.
    fn apply(&mut self, op: ObjectOp) -> Result<Done> {
        self.write(Op::Object(Box::new(op)))
    }

    fn write(&mut self, op: Op) -> Result<Done> {
        let before = self.stats();
        let write = WriteNamespace {
            namespace: self.id,
            request: RequestId([self.index as u8; 16]),
            mode: Mode::PerItem,
            ops: vec![op],
        };
        let written: Written = self.ask(NamespaceCommand::Write { author: "user/ann".into(), write })?;
        let done = written.results.into_iter().next().unwrap();
        assert!(done.is_ok() || before == self.stats(), "a refused change leaves no trace");
        done
    }

    #[track_caller]
    fn refused(&mut self, op: ObjectOp, want: &str) {
        let error = self.apply(op).unwrap_err();
        assert!(error.to_string().contains(want), "{error}");
    }

    fn stats(&self) -> proto::namespace::NamespaceStats {
        fetch_namespace(&self.kv, self.id).unwrap()
    }

    fn view(&self) -> View {
        View { namespace: self.id, freshness: Freshness::Linearizable }
    }

    fn page(&self, question: &ListObjects) -> ObjectPage {
        list_objects(&self.kv, question, Seq(1)).unwrap()
    }

    /// Lists all entries, page by page.
    fn list(&self, prefix: &str, delimiter: &str, versions: bool, limit: u32) -> Vec<Listed> {
        let (prefix, delimiter) = (prefix.to_owned(), delimiter.to_owned());
        let mut question = ListObjects {
            view: self.view(),
            prefix,
            delimiter,
            after: None,
            versions,
            limit,
            with_checksums: false,
        };
        let mut lines = Vec::new();
        loop {
            let page = self.page(&question);
            assert!(page.lines.len() <= limit as usize);
            lines.extend(page.lines);
            match page.next {
                Some(next) => question.after = Some(next),
                None => return lines,
            }
        }
    }

    fn names(&self, prefix: &str, delimiter: &str) -> Vec<String> {
        self.list(prefix, delimiter, false, 2).iter().map(name).collect()
    }

    fn open(&self, object: &str, version: Option<ObjectVersion>, span: Span) -> Result<ObjectOpened> {
        let question = OpenObject { view: self.view(), key: key(object), version, span };
        open_object(&self.kv, &question, Seq(1))
    }
}

fn name(line: &Listed) -> String {
    match line {
        Listed::Object(entry) => entry.key.to_string(),
        Listed::Prefix(prefix) => format!("{prefix}…"),
    }
}

fn key(text: &str) -> ObjectKey {
    ObjectKey::parse(text).unwrap()
}

fn about(etag: &str) -> Details {
    Details { etag: etag.to_owned(), ..Details::default() }
}

fn content(text: &str) -> Content {
    Content { manifest: Manifest::inline(Bytes::copy_from_slice(text.as_bytes())), receipts: Vec::new() }
}

fn put_if(object: &str, text: &str, condition: Condition) -> ObjectOp {
    ObjectOp::Put { key: key(object), condition, content: content(text), about: about(text) }
}

fn put(object: &str, text: &str) -> ObjectOp {
    put_if(object, text, Condition::default())
}

fn delete(object: &str, version: Option<ObjectVersion>) -> ObjectOp {
    ObjectOp::Delete { key: key(object), version, condition: Condition::default(), bypass: false }
}

fn matches(tag: &str) -> Condition {
    Condition { matches: Some(tag.to_owned()), ..Condition::default() }
}

fn none_matches(tag: &str) -> Condition {
    Condition { none_matches: Some(tag.to_owned()), ..Condition::default() }
}

#[test]
fn keys_are_opaque_and_in_byte_order() {
    let mut bench = Bench::new(Vec::new());
    let mut keys = ["a", "a/b", "a//b", "a/../b", "/", "a\u{1}", "ab", "ä", "a-b", "z/1", "z/2", "z"];
    for key in keys {
        bench.apply(put(key, key)).unwrap();
    }
    keys.sort_unstable();
    assert_eq!(bench.names("", ""), keys);
    assert_eq!(bench.names("a/", ""), ["a/../b", "a//b", "a/b"]);
    assert_eq!(bench.names("", "/"), ["/…", "a", "a\u{1}", "a-b", "a/…", "ab", "z", "z/…", "ä"]);
    assert_eq!(bench.names("z/", "/"), ["z/1", "z/2"]);
    assert!(bench.names("zz", "/").is_empty());
}

/// I-CAS: exactly one of two competing creates succeeds.
#[test]
fn changes_apply_only_if_their_condition_holds() {
    let mut bench = Bench::new(Vec::new());
    bench.refused(put_if("k", "1", matches("*")), "not found");
    bench.apply(put_if("k", "1", none_matches("*"))).unwrap();
    bench.refused(put_if("k", "2", none_matches("*")), CONDITION_FAILED);
    bench.refused(put_if("k", "2", none_matches("1")), CONDITION_FAILED);
    bench.refused(put_if("k", "2", matches("7")), CONDITION_FAILED);
    bench.apply(put_if("k", "22", matches("1"))).unwrap();
    let sized = |size| Condition { size: Some(size), ..Condition::default() };
    let remove = |condition| ObjectOp::Delete { key: key("k"), version: None, condition, bypass: false };
    bench.refused(remove(sized(1)), CONDITION_FAILED);
    bench.refused(remove(Condition { modified: Some(Millis(9_000)), ..sized(2) }), CONDITION_FAILED);
    bench.apply(remove(Condition { modified: Some(Millis(1_999)), ..sized(2) })).unwrap();
    assert_eq!(bench.stats().totals.bytes, 0);
}

/// Under a hold, unversioned objects cannot be overwritten, but versioned ones can gain versions.
#[test]
fn a_held_bucket_loses_nothing() {
    let mut bench = Bench::new(Vec::new());
    bench.apply(put("k", "1")).unwrap();
    bench.hold();
    for op in [put("k", "2"), delete("k", None)] {
        bench.refused(op, "is on hold");
    }
    bench.apply(put("l", "1")).unwrap();

    let mut bench = Bench::new(vec![BucketChange::Versioning(Versioning::On)]);
    let version = bench.apply(put("k", "1")).unwrap().version.unwrap();
    bench.hold();
    bench.apply(put("k", "2")).unwrap();
    bench.apply(delete("k", None)).unwrap();
    bench.refused(delete("k", Some(ObjectVersion::Id(version))), "is on hold");
}

#[test]
fn a_held_object_is_neither_extended_nor_renamed() {
    let mut bench = Bench::new(Vec::new());
    let append = |name: &str, offset| ObjectOp::Append {
        key: key(name),
        offset,
        content: content("1"),
        about: about("1"),
    };
    bench.apply(put("k", "1")).unwrap();
    bench.hold();
    bench.apply(append("k", 1)).expect("an old log replays as it did");
    let _: Result<()> = bench.log(&Logged::set_level(LEVEL_KEEP));
    bench.refused(append("k", 2), "is on hold");
    let (condition, replace) = (Condition::default(), Condition::default());
    bench.refused(ObjectOp::Rename { source: key("k"), condition, target: key("l"), replace }, "is on hold");
    bench.apply(append("new", 0)).unwrap();
}

#[test]
fn a_lock_protects_a_version_until_it_expires() {
    let mut bench = Bench::new(vec![BucketChange::Lockable]);
    let soft = Lock { until: Millis(5_000), is_soft: true, is_held: false };
    let locked = |lock| ObjectOp::Put {
        key: key("k"),
        condition: Condition::default(),
        content: content("1"),
        about: Details { lock, ..about("1") },
    };
    let version = bench.apply(locked(soft)).unwrap().version.unwrap();
    let gone = |bypass| ObjectOp::Delete {
        key: key("k"),
        version: Some(ObjectVersion::Id(version)),
        condition: Condition::default(),
        bypass,
    };
    let relock = |change, bypass| ObjectOp::Describe {
        key: key("k"),
        version: Some(ObjectVersion::Id(version)),
        fields: Default::default(),
        lock: Some(change),
        bypass,
    };
    bench.apply(delete("k", None)).unwrap();
    bench.refused(gone(false), OBJECT_IS_LOCKED);
    let until = |time, is_soft| LockChange::Until { time: Millis(time), is_soft };
    bench.refused(relock(until(0, false), false), OBJECT_IS_LOCKED);
    // This includes tightening the lock, which would be irreversible.
    bench.refused(relock(until(5_000, false), false), OBJECT_IS_LOCKED);
    bench.apply(relock(until(5_000, false), true)).unwrap();
    bench.refused(relock(until(5_000, true), true), OBJECT_IS_LOCKED);
    bench.refused(gone(true), OBJECT_IS_LOCKED);
    bench.time = 6_000;
    // Changing the retention date does not clear a legal hold.
    bench.apply(relock(LockChange::Held(true), false)).unwrap();
    bench.apply(relock(until(0, false), false)).unwrap();
    bench.refused(gone(true), OBJECT_IS_LOCKED);
    bench.apply(relock(LockChange::Held(false), false)).unwrap();
    bench.apply(gone(false)).unwrap();
    let suspend = BucketChange::Versioning(Versioning::Suspended);
    assert!(bench.change(suspend.clone()).is_err());
    let at_once = NamespaceCommand::ChangeBucket {
        namespace: bench.id,
        changes: vec![BucketChange::Lockable, suspend],
    };
    assert_eq!(bench.ask::<()>(at_once).unwrap_err().kind(), ErrorKind::Conflict);
    let mut plain = Bench::new(Vec::new());
    plain.refused(locked(soft), "cannot be locked");
}

#[test]
fn a_bucket_has_settings_and_one_owner() {
    let mut bench = Bench::new(vec![BucketChange::Set("a".into(), Some("1".into()))]);
    let yours = bench.create("ann", Vec::new()).unwrap_err();
    assert_eq!((yours.kind(), yours.code()), (ErrorKind::Exists, Some(ErrorCode::BucketIsYours)));
    assert!(bench.create("bob", Vec::new()).unwrap_err().message().contains("another user owns"));
    bench.change(BucketChange::Set("b".into(), Some("2".into()))).unwrap();
    bench.change(BucketChange::Set("a".into(), None)).unwrap();
    bench.change(BucketChange::Versioning(Versioning::On)).unwrap();
    assert!(bench.change(BucketChange::Versioning(Versioning::Never)).is_err());
    let info = fetch_bucket(&bench.kv, &NamespaceName::parse("b").unwrap()).unwrap();
    let objects = info.objects;
    assert_eq!((info.id, &info.owner[..], objects.versioning), (bench.id, "admin/ann", Versioning::On));
    assert_eq!(objects.settings, [("b".to_owned(), Bytes::from("2"))].into());
    let set = |at: usize| BucketChange::Set(format!("s{at}"), Some("1".into()));
    for at in 1..BUCKET_SETTING_COUNT_MAX {
        bench.change(set(at)).unwrap();
    }
    bench.change(set(1)).unwrap();
    assert!(bench.change(set(0)).is_err(), "more settings could not all be listed");
}

#[test]
fn rename_and_append_work_only_in_unversioned_buckets() {
    let mut bench = Bench::new(Vec::new());
    let rename = |source, target, replace| ObjectOp::Rename {
        source: key(source),
        condition: Condition::default(),
        target: key(target),
        replace,
    };
    let append =
        |offset, text| ObjectOp::Append { key: key("b"), offset, content: content(text), about: about(text) };
    bench.apply(put("a", "one")).unwrap();
    bench.apply(put("c", "two")).unwrap();
    bench.refused(rename("a", "c", none_matches("*")), CONDITION_FAILED);
    bench.refused(rename("x", "c", Condition::default()), "not found");
    bench.apply(rename("a", "b", Condition::default())).unwrap();
    bench.refused(append(2, "four"), NOT_AT_END);
    bench.apply(append(3, "four")).unwrap();
    bench.apply(append(7, "!")).unwrap();
    assert_eq!(bench.names("", ""), ["b", "c"]);
    let opened = bench.open("b", None, Span::Range(1, 8)).unwrap();
    let offsets: Vec<u64> = opened.pieces.iter().map(|piece| piece.offset).collect();
    assert_eq!((opened.range, offsets), ((1, 8), vec![0, 3, 7]));
    assert_eq!(bench.stats().totals.bytes, 11);
    bench.change(BucketChange::Versioning(Versioning::On)).unwrap();
    bench.refused(append(8, "!"), "keeps versions");
    bench.refused(rename("b", "a", Condition::default()), "keeps versions");
}

#[test]
fn an_append_keeps_the_fields_of_its_object() {
    let with = |names: &str| {
        let field = |text: &str| {
            let (name, value) = text.split_once('=').unwrap_or((text, ""));
            (name.to_owned(), value.to_owned())
        };
        Details { fields: names.split_whitespace().map(field).collect(), ..about("e") }
    };
    for (is_newest, old, stated, want) in [
        (false, "acl=ann x-amz-tagging=a", "acl=bob", Ok("acl=bob")),
        (
            true,
            "acl=ann content-type=a withheld",
            "acl=bob content-type=b",
            Ok("acl=ann content-type=a withheld"),
        ),
        (true, "x-amz-checksum-sha1=a", "acl=bob", Ok("")),
        (true, "x-amz-tagging=a", "", Ok("x-amz-tagging=a inherited")),
        (true, "x-amz-tagging=a inherited", "x-amz-tagging=a", Ok("x-amz-tagging=a")),
        (true, "x-amz-tagging=a", "x-amz-tagging=b", Err("keeps the object's tags")),
        (true, "", "x-amz-tagging=b", Err("keeps the object's tags")),
        (true, "x-amz-server-side-encryption=aws:kms", "", Err("encryption key")),
    ] {
        let mut bench = Bench::new(Vec::new());
        if is_newest {
            let _: Result<()> = bench.log(&Logged::set_level(LEVEL_NEWEST));
        }
        let condition = Condition::default();
        bench
            .apply(ObjectOp::Put { key: key("k"), condition, content: content("one"), about: with(old) })
            .unwrap();
        let append =
            ObjectOp::Append { key: key("k"), offset: 3, content: content("two"), about: with(stated) };
        match want {
            Ok(want) => {
                bench.apply(append).unwrap();
                assert_eq!(bench.open("k", None, Span::Nothing).unwrap().fields, with(want).fields, "{old}");
            }
            Err(want) => bench.refused(append, want),
        }
    }
}

#[test]
fn files_and_objects_do_not_mix() {
    let mut bench = Bench::new(Vec::new());
    let path = types::Path::parse("/a").unwrap();
    let mkdir = Op::Mkdir { path, parents: false, attributes: Default::default() };
    let write = WriteNamespace {
        namespace: bench.id,
        request: RequestId([9; 16]),
        mode: Mode::PerItem,
        ops: vec![mkdir],
    };
    let written: Written = bench.ask(NamespaceCommand::Write { author: "user/ann".into(), write }).unwrap();
    assert!(written.results[0].as_ref().unwrap_err().message().contains("bucket of objects"));
}

#[test]
fn no_reader_of_files_takes_a_bucket_for_an_empty_folder() {
    let mut bench = Bench::new(Vec::new());
    bench.apply(put("dir/o.txt", "text")).unwrap();
    let (kv, id, view, root) = (&bench.kv, bench.id, bench.view(), bench.stats().root);
    let (top, file) = (Path::root(), Path::parse("/dir/o.txt").unwrap());
    let list = |dir| ListDir { view, dir, order: OrderBy::Name, descending: false, after: None, limit: 9 };
    let removed = ListRemoved { view, removed: Seq(1), path: top.clone(), after: None, limit: 9 };
    let manifests = ListManifests { view, top: Top::Path(top.clone()), from: None };
    let errors = [
        namespace::stat(kv, id, &top).err(),
        namespace::stat(kv, id, &file).err(),
        namespace::stat_file(kv, id, &FileRef::Inode(root)).err(),
        namespace::locate(kv, id, root).err(),
        namespace::list_dir(kv, &list(DirRef::Path(top.clone()))).err(),
        namespace::list_dir(kv, &list(DirRef::Inode(root))).err(),
        namespace::open_version(kv, id, &file, None).err(),
        namespace::list_versions(kv, id, &file, None, 9).err(),
        namespace::list_pins(kv, id, &file).err(),
        namespace::list_trash(kv, id, &top, None, 9).err(),
        namespace::list_removed(kv, &removed).err(),
        namespace::list_manifests(kv, &manifests).err(),
    ];
    for (reader, error) in errors.into_iter().enumerate() {
        let is_clear =
            |e: &types::Error| e.kind() == ErrorKind::Invalid && e.message().contains("bucket of objects");
        assert!(error.as_ref().is_some_and(is_clear), "reader {reader}: {error:?}");
    }
}

/// I-AUDIT.
#[test]
fn changes_of_access_and_locks_and_deleted_versions_are_audited() {
    let mut bench = Bench::new(vec![BucketChange::Lockable]);
    let [old, expired, last] =
        ["1", "2", "3"].map(|text| bench.apply(put("k", text)).unwrap().version.map(ObjectVersion::Id));
    bench.apply(delete("k", old)).unwrap();
    let _: Result<()> = bench.log(&Logged::set_level(LEVEL_KEEP));
    let ops = vec![Op::Object(Box::new(delete("k", expired)))];
    let write =
        WriteNamespace { namespace: bench.id, request: RequestId([200; 16]), mode: Mode::PerItem, ops };
    let write = Box::new(NamespaceCommand::Write { author: "node/1".into(), write });
    bench.ask::<Written>(NamespaceCommand::OnDevice(namespace::EXPIRY_DEVICE, write)).unwrap();
    let describe = |field: &str, lock: Option<LockChange>| {
        let fields = [(field.to_owned(), Some("public".to_owned()))].into();
        ObjectOp::Describe { key: key("k"), version: last, fields, lock, bypass: false }
    };
    for op in
        [put("k", "4"), delete("k", None), delete("k", old), describe("other", None), describe(ACL, None)]
    {
        bench.apply(op).unwrap();
    }
    for change in [LockChange::Held(false), LockChange::Until { time: Millis(5_000), is_soft: true }] {
        bench.apply(describe("other", Some(change))).unwrap();
    }
    bench.refused(delete("k", last), OBJECT_IS_LOCKED);
    let condition = Condition::default();
    bench.apply(ObjectOp::Delete { key: key("k"), version: last, condition, bypass: true }).unwrap();
    let events = namespace::list_audit_events(&bench.kv, 0).unwrap().events;
    let actions = Vec::from_iter(events.iter().map(|(_, event)| event.action.as_str()));
    assert_eq!(actions, ["object.acl", "object.hold", "object.retention", "object.purge"]);
    assert!(events[3].1.detail.ends_with("bypassing governance retention"));
}
