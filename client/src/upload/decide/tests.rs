//! Goal: cover every per-entry decision. Method: a table of local state, remote state and action.

use types::{InodeId, Nanos};

use super::*;

fn local(kind: FileKind) -> SourceEntry {
    let metadata = Metadata {
        kind,
        size: if kind == FileKind::File { 5 } else { 0 },
        modified: Nanos(-7),
        changed: Nanos(0),
        mode: Some(0o4751),
        stamp: (0, 9),
        device: 16,
        links: 1,
        is_own: true,
    };
    let link = if kind == FileKind::Symlink { "../a" } else { "" };
    SourceEntry { metadata, link: link.to_owned(), xattrs: BTreeMap::new(), is_stored: true }
}

/// The same entry in its stored form.
fn remote(kind: FileKind) -> Entry {
    let entry = local(kind);
    let attributes = attributes(&entry.metadata, &Attributes::default());
    let (size, target) = (entry.metadata.size, entry.link.clone());
    Entry { size, target, attributes, ..Entry::new("e", InodeId(1), entry.kind()) }
}

fn show(decision: Result<Decision>) -> String {
    match decision {
        Ok(Decision::Keep) => "keep".to_owned(),
        Ok(Decision::SetAttributes(a)) => format!("set {:?} {:o}", a.modified.0, a.mode.unwrap_or(0)),
        Ok(Decision::MakeDir(_)) => "make the directory".to_owned(),
        Ok(Decision::MakeLink(_)) => "make the link".to_owned(),
        Ok(Decision::Upload(_)) => "upload".to_owned(),
        Err(e) => e.to_string(),
    }
}

#[track_caller]
fn check(local: &SourceEntry, remote: Option<&Entry>, options: &TransferOptions, want: &str) {
    let shown = show(decide(local, remote, options));
    assert!(shown.starts_with(want), "{shown}");
}

const KINDS: [FileKind; 3] = [FileKind::Dir, FileKind::File, FileKind::Symlink];

#[test]
fn new_and_existing_entries_are_distinguished() {
    let options = TransferOptions::default();
    for (kind, new) in KINDS.into_iter().zip(["make the directory", "upload", "make the link"]) {
        check(&local(kind), None, &options, new);
        check(&local(kind), Some(&remote(kind)), &options, "keep");
        for other in KINDS.into_iter().filter(|other| *other != kind) {
            check(&local(kind), Some(&remote(other)), &options, "already exists: it is a");
        }
    }
}

#[test]
fn changed_entries_are_detected() {
    let (options, checksum) =
        (TransferOptions::default(), TransferOptions { checksum: true, ..TransferOptions::default() });
    let changed = |kind, change: fn(&mut SourceEntry)| {
        let mut entry = local(kind);
        change(&mut entry);
        entry
    };
    let chmod: fn(&mut SourceEntry) = |e| e.metadata.mode = Some(0o600);
    let touch: fn(&mut SourceEntry) = |e| e.metadata.modified = Nanos(1);
    for (kind, change, options, want) in [
        (FileKind::Dir, chmod, &options, "set -7 600"),
        (FileKind::Dir, touch, &options, "set 1 4751"),
        (FileKind::File, chmod, &options, "set -7 600"),
        (FileKind::File, touch, &options, "upload"),
        (FileKind::File, |e| e.metadata.size = 6, &options, "upload"),
        (FileKind::File, |_| {}, &checksum, "upload"),
        (FileKind::File, |e| e.is_stored = false, &options, "upload"),
        (FileKind::Symlink, chmod, &options, "keep"),
        (FileKind::Symlink, touch, &options, "set 1 0"),
        (FileKind::Symlink, |e| e.link = "b".to_owned(), &options, "make the link"),
    ] {
        check(&changed(kind, change), Some(&remote(kind)), options, want);
    }
}

#[test]
fn writer_attributes_are_compared() {
    let xattr = |name: &str, value: &'static str| (name.to_owned(), Bytes::from(value));
    let file = SourceEntry { xattrs: [xattr("user.a", "new")].into(), ..local(FileKind::File) };
    let mut stored = remote(FileKind::File);
    stored.attributes.media_type = "text/plain".to_owned();
    stored.attributes.xattrs = [xattr("user.a", "old"), xattr("user.b", "old")].into();
    let kept = |file: &SourceEntry, xattrs, hard_links| {
        let options = TransferOptions { xattrs, hard_links, ..TransferOptions::default() };
        match decide(file, Some(&stored), &options).unwrap() {
            Decision::Keep => stored.attributes.clone(),
            Decision::SetAttributes(attributes) => attributes,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(kept(&file, false, false), stored.attributes, "unspecified attributes are kept");
    assert_eq!(kept(&file, true, false).xattrs, file.xattrs);
    assert_eq!(kept(&file, true, false).media_type, "text/plain");
    assert_eq!(kept(&file, false, true), stored.attributes, "it has one name");
    let mut twice = file;
    twice.metadata.links = 2;
    assert_eq!(kept(&twice, false, true).xattrs[HARD_LINK_ATTRIBUTE], "10.9");
}

#[test]
fn unstorable_entries_are_detected() {
    let options = TransferOptions { xattrs: true, ..TransferOptions::default() };
    let large = BTreeMap::from([("user.a".to_owned(), Bytes::from(vec![0; 5000]))]);
    check(
        &SourceEntry { xattrs: large, ..local(FileKind::File) },
        None,
        &options,
        "invalid: attributes: 1 ext",
    );
    for link in ["".to_owned(), "x".repeat(4097)] {
        check(&SourceEntry { link, ..local(FileKind::Symlink) }, None, &options, "invalid: a link target");
    }
}
