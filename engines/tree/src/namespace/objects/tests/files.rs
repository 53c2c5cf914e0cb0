//! Buckets whose objects are files.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proto::command::LEVEL_NEWEST;
use proto::expiry::TAGGING;
use proto::namespace::{Attributes, Expect, Kind, NewContent};
use types::Path;

use super::*;
use crate::namespace::stat;

impl Bench {
    /// A bench with a file namespace.
    fn of_files() -> Self {
        let mut bench = Self::new(Vec::new());
        let (name, owner) = (NamespaceName::parse("files").unwrap(), "admin/ann".to_owned());
        bench.id = bench.ask(NamespaceCommand::Create { name, owner, tenant: TenantId::FIRST }).unwrap();
        bench
    }

    fn put_file(&mut self, object: &str) -> Result<Done> {
        let content =
            Content { manifest: Manifest::inline(Bytes::from(object.to_owned())), receipts: Vec::new() };
        let content = if object.ends_with('/') {
            Content { manifest: Manifest::inline(Bytes::new()), ..content }
        } else {
            content
        };
        let about = Details {
            etag: format!("tag of {object}"),
            fields: [("a".into(), "b".into())].into(),
            lock: Lock::default(),
        };
        self.apply(ObjectOp::Put {
            key: ObjectKey::parse(object)?,
            condition: Condition::default(),
            content,
            about,
        })
    }

    /// Lists all entries after a marker, page by page.
    fn list_after(
        &self,
        prefix: &str,
        delimiter: &str,
        after: Option<ObjectMark>,
        limit: u32,
    ) -> Vec<Listed> {
        let (prefix, delimiter) = (prefix.to_owned(), delimiter.to_owned());
        let mut question = ListObjects {
            view: self.view(),
            prefix,
            delimiter,
            after,
            versions: false,
            limit,
            with_checksums: false,
        };
        let mut lines = Vec::new();
        loop {
            let page = self.page(&question);
            lines.extend(page.lines);
            match page.next {
                Some(next) => question.after = Some(next),
                None => return lines,
            }
        }
    }

    fn keys(&self, prefix: &str, delimiter: &str, limit: u32) -> Vec<String> {
        let key = |line| match line {
            Listed::Object(entry) => entry.key.to_string(),
            Listed::Prefix(prefix) => format!("{prefix}…"),
        };
        self.list(prefix, delimiter, false, limit).into_iter().map(key).collect()
    }
}

/// `a/` comes after `a-b` and `a.b`, and before `ab`: for every page size and prefix.
#[test]
fn files_are_listed_in_the_order_of_keys() {
    let mut bench = Bench::of_files();
    let mut all: BTreeSet<String> = BTreeSet::new();
    for object in [
        "a/b", "a-b", "a.b/c", "a.b-/c", "ab", "a/b-c/d", "a/b.c", "a0/x", "b/empty/", "b/x/y/z", "c", "ä/ö",
        "a.b.c", "a-b.d/1",
    ] {
        bench.put_file(object).unwrap();
        all.insert(object.to_owned());
    }
    let all: Vec<String> = all.into_iter().collect();
    let prefixes: BTreeSet<&str> = all
        .iter()
        .flat_map(|key| key.char_indices().map(|(at, letter)| &key[..at + letter.len_utf8()]))
        .chain([""])
        .collect();
    for limit in [1, 2, 3, 1000] {
        for prefix in &prefixes {
            let want: Vec<&String> = all.iter().filter(|key| key.starts_with(prefix)).collect();
            assert_eq!(bench.keys(prefix, "", limit).iter().collect::<Vec<_>>(), want, "{prefix} by {limit}");
            let line = |key: &&String| match key[prefix.len()..].split_once('/') {
                Some((name, _)) if key.len() > prefix.len() + name.len() => format!("{prefix}{name}/…"),
                _ => (*key).clone(),
            };
            let mut lines: Vec<String> = want.iter().map(line).collect();
            lines.dedup();
            assert_eq!(bench.keys(prefix, "/", limit), lines, "{prefix} by {limit}, with a delimiter");
        }
    }
}

/// An in-memory model of S3 listing: the keys after the marker, with each common prefix skipped as a unit.
fn model(all: &BTreeSet<String>, prefix: &str, delimiter: &str, after: &str) -> Vec<String> {
    let line = |key: &str| match key[prefix.len()..].find('/') {
        Some(at) if !delimiter.is_empty() => format!("{}…", &key[..=prefix.len() + at]),
        _ => key.to_owned(),
    };
    let passed = after.starts_with(prefix).then(|| line(after)).filter(|line| line.ends_with('…'));
    let found = all.iter().filter(|key| key.starts_with(prefix) && &key[..] > after);
    let mut lines: Vec<String> =
        found.map(|key| line(key)).filter(|line| Some(line) != passed.as_ref()).collect();
    lines.dedup();
    lines
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    /// Arbitrary markers work like ours: folder names, missing keys, or anything in between.
    #[test]
    fn a_listing_starts_after_any_marker(
        keys in proptest::collection::btree_set("[ab.-]{1,2}(/[ab.-]{1,2}){0,2}/?", 1..8),
        marks in proptest::collection::vec("[ab./0-]{0,5}", 8),
        prefix in "([ab.-]{1,2}/)?[ab.-]{0,1}",
        limit in 1..4_u32,
    ) {
        let mut bench = Bench::of_files();
        let mut all = BTreeSet::new();
        for key in keys {
            // A folder cannot also be a file, and dot names are invalid.
            if bench.put_file(&key).is_ok() {
                all.insert(key);
            }
        }
        // A non-empty folder is not an object.
        let is_alone = |key: &String| !key.ends_with('/') || !all.iter().any(|other| other != key && other.starts_with(&key[..]));
        let all: BTreeSet<String> = all.iter().filter(|key| is_alone(key)).cloned().collect();
        for mark in marks.iter().chain(&all) {
            for delimiter in ["", "/"] {
                let after = (!mark.is_empty()).then(|| ObjectMark { key: mark.clone(), version: None });
                let found: Vec<String> =
                    bench.list_after(&prefix, delimiter, after, limit).iter().map(name).collect();
                prop_assert_eq!(found, model(&all, &prefix, delimiter, mark), "{:?} {:?} {:?}", prefix, delimiter, mark);
            }
        }
    }
}

/// Changes through one front end are visible through the other.
#[test]
fn objects_and_files_show_the_same_data() {
    let mut bench = Bench::of_files();
    bench.put_file("photos/1.jpg").unwrap();
    let path = Path::parse("/photos/1.jpg").unwrap();
    let (entry, _) = stat(&bench.kv, bench.id, &path).unwrap();
    assert_eq!((entry.kind, entry.size, entry.version), (Kind::File, 12, VersionId(1)));
    let opened = bench.open("photos/1.jpg", None, Span::Nothing).unwrap();
    assert_eq!((&opened.entry.etag[..], opened.fields["a"].as_str()), ("tag of photos/1.jpg", "b"));
    // A client overwrites the file but keeps its attributes, which now describe stale content.
    let manifest = Manifest::inline(Bytes::from_static(b"new"));
    let content = NewContent::File { manifest, receipts: Vec::new() };
    let (expect, attributes) = (Expect::Any, entry.attributes);
    bench.write(Op::CommitVersion { path, expect, content, attributes }).unwrap();
    let changed = bench.open("photos/1.jpg", None, Span::Nothing).unwrap();
    assert!(changed.entry.etag.ends_with("-1") && changed.fields.is_empty() && changed.entry.size == 3);
    assert_eq!(
        bench.open("photos/1.jpg", Some(ObjectVersion::Id(VersionId(1))), Span::Nothing).unwrap().entry.etag,
        "tag of photos/1.jpg"
    );
    let versions = bench.list("photos/", "", true, 1);
    assert_eq!(versions.len(), 2);
    let delete = |text: &str| ObjectOp::Delete {
        key: ObjectKey::parse(text).unwrap(),
        version: None,
        condition: Condition::default(),
        bypass: false,
    };
    bench.apply(delete("photos/1.jpg")).unwrap();
    assert_eq!(bench.keys("", "", 10), ["photos/"]);
    bench.apply(delete("photos/")).unwrap();
    assert!(bench.keys("", "", 10).is_empty());
}

fn describe(object: &str, name: &str, value: Option<&str>) -> Op {
    let fields = [(name.to_owned(), value.map(str::to_owned))].into();
    Op::Object(Box::new(ObjectOp::Describe {
        key: key(object),
        version: None,
        fields,
        lock: None,
        bypass: false,
    }))
}

fn save(name: &str, text: &'static str, attributes: Attributes) -> Op {
    let manifest = Manifest::inline(Bytes::from_static(text.as_bytes()));
    let content = NewContent::File { manifest, receipts: Vec::new() };
    Op::CommitVersion { path: Path::parse(name).unwrap(), expect: Expect::Any, content, attributes }
}

/// The names of the fields that decide about access to `k`, and its tags.
fn access_to_k(bench: &Bench) -> String {
    let fields = bench.open("k", None, Span::Nothing).unwrap().fields;
    let marks = [ACL, INHERITED, WITHHELD].into_iter().filter(|name| fields.contains_key(*name));
    Vec::from_iter(fields.get(TAGGING).map(String::as_str).into_iter().chain(marks)).join(" ")
}

#[test]
fn tags_stay_with_a_file_that_another_client_replaces() {
    let (k, other) = (Path::parse("/k").unwrap(), Path::parse("/other").unwrap());
    let edit = || save("/k", "new", Attributes::default());
    let copy = Op::Copy { source: other.clone(), version: None, target: k.clone(), expect: Expect::Any };
    let rename =
        || Op::Rename { source: other.clone(), expect: Expect::Any, target: k.clone(), replace: Expect::Any };
    let restore = || Op::RestoreVersion { path: k.clone(), expect: Expect::Any, version: VersionId(1) };
    let tag = |object: &str| describe(object, TAGGING, Some("team=a"));
    for (level, ops, want) in [
        (LEVEL_KEEP, vec![edit()], ""),
        (LEVEL_NEWEST, vec![edit()], "class=secret inherited"),
        (LEVEL_NEWEST, vec![edit(), edit()], "class=secret inherited"),
        (LEVEL_NEWEST, vec![copy], "class=secret inherited"),
        (LEVEL_NEWEST, vec![rename()], "class=secret inherited"),
        (LEVEL_NEWEST, vec![tag("other"), rename()], "team=a withheld"),
        (LEVEL_NEWEST, vec![restore(), restore(), edit()], "class=secret inherited withheld"),
        (LEVEL_NEWEST, vec![edit(), tag("k")], "team=a"),
    ] {
        let mut bench = Bench::of_files();
        let _: Result<()> = bench.log(&Logged::set_level(level));
        for object in ["other", "k", "k"] {
            bench.put_file(object).unwrap();
        }
        bench.write(describe("k", TAGGING, Some("class=secret"))).unwrap();
        for op in ops {
            bench.write(op).unwrap();
        }
        assert_eq!(access_to_k(&bench), want);
        bench.put_file("k").unwrap();
        assert_eq!(access_to_k(&bench), "", "an upload through S3 states its own");
    }
}

#[test]
fn saving_the_same_content_brings_back_no_former_access() {
    let mut bench = Bench::of_files();
    let _: Result<()> = bench.log(&Logged::set_level(LEVEL_NEWEST));
    let content = Content { manifest: Manifest::inline(Bytes::from_static(b"same")), receipts: Vec::new() };
    let fields = [(ACL.to_owned(), "public".to_owned()), (TAGGING.to_owned(), "team=a".to_owned())].into();
    let about = Details { fields, ..Details::default() };
    bench.apply(ObjectOp::Put { key: key("k"), condition: Condition::default(), content, about }).unwrap();
    bench.write(describe("k", ACL, None)).unwrap();
    bench.write(describe("k", TAGGING, Some("class=secret"))).unwrap();
    let (entry, _) = stat(&bench.kv, bench.id, &Path::parse("/k").unwrap()).unwrap();
    bench.write(save("/k", "same", entry.attributes)).unwrap();
    assert_eq!(access_to_k(&bench), "class=secret inherited");
}

#[test]
fn keys_that_are_not_paths_are_refused() {
    let mut bench = Bench::of_files();
    bench.put_file("a/b").unwrap();
    for (object, want) in [
        ("a//b", "is not a valid path"),
        ("/a", "is not a valid path"),
        ("a/../b", "relative"),
        ("./a", "relative"),
        ("a", "is a folder"),
        ("a/b/c", "is a file"),
    ] {
        let error = bench.put_file(object).unwrap_err();
        assert!(error.to_string().contains(want), "{object}: {error}");
    }
}
