//! Goal: a tree is uploaded faithfully, a repeat costs only the changes, and failed entries are reported
//! without stopping the rest. Method: an in-memory disk and cluster.

mod mirror;

use env::disk::SimDisk;
use env::{Disk, FileKind, OpenMode};
use expect_test::{Expect, expect};
use types::Nanos;

use super::*;
use crate::transfer::Filter;
use crate::upload::flow::tests::fake::{FakeCluster, noise};

const TOP: &str = "/top";
/// A temporary file left by a killed `get`.
const LEFTOVER: &str = ".cloudsync-0123456789abcdef0123456789abcdef.part";

/// Puts entries below the top of the source: `d/`, `l -> target`, `f content`. Each has a mode and a time
/// that is unique to it.
fn fill(disk: &SimDisk, entries: &[&str]) {
    disk.create_dir_all(LocalPath::new(TOP)).unwrap();
    set(disk, "", 0o755, 1);
    for (index, entry) in entries.iter().enumerate() {
        let (name, content) = entry.split_once(' ').unwrap_or((entry, ""));
        let path = LocalPath::new(TOP).join(name);
        if let Some(dir) = name.strip_suffix('/') {
            disk.create_dir_all(&LocalPath::new(TOP).join(dir)).unwrap();
        } else if let Some(target) = content.strip_prefix("-> ") {
            disk.symlink(LocalPath::new(target), &path).unwrap();
        } else {
            write(disk, name, content.as_bytes());
        }
        set(disk, name, 0o640, 100 + index as i64);
    }
}

fn write(disk: &SimDisk, name: &str, bytes: &[u8]) {
    let file = disk.open(&LocalPath::new(TOP).join(name), OpenMode::Create).unwrap();
    file.set_len(0).unwrap();
    file.write_at(&[bytes], 0).unwrap();
}

fn set(disk: &SimDisk, name: &str, mode: u16, modified: i64) {
    let path = LocalPath::new(TOP).join(name);
    disk.set_attributes(&path, Some(mode), Some(Nanos(modified))).unwrap();
}

async fn put(fake: &FakeCluster, options: &TransferOptions) -> TreeReport {
    let target = Path::parse("/t").unwrap();
    fake.uploader.upload_tree(LocalPath::new(TOP), &target, options).await.unwrap()
}

fn counts(report: &TreeReport) -> [u64; 5] {
    [report.files, report.unchanged, report.dirs, report.links, report.removed]
}

fn failures(report: &TreeReport) -> String {
    let lines = report.failures.iter().map(|(path, e)| format!("{}: {e}\n", printable(path)));
    let mut lines: Vec<String> = lines.collect();
    lines.sort();
    lines.concat()
}

#[tokio::test]
async fn a_tree_is_stored_as_it_is() {
    let fake = FakeCluster::start().await;
    fill(&fake.disk, &["a one", "d/", "d/empty", "d/e/", "d/l -> ../a", "dangling -> /nowhere"]);
    write(&fake.disk, "large", &noise(100_000));
    set(&fake.disk, "large", 0o4755, -5);
    let report = put(&fake, &TransferOptions::default()).await;
    assert_eq!((counts(&report), report.bytes), ([3, 0, 3, 2, 0], 100_003));
    expect![[r#"
        0755 1 /t/
        0640 100 /t/a "one"
        0640 101 /t/d/
        0640 103 /t/d/e/
        0640 102 /t/d/empty ""
        0000 104 /t/d/l -> ../a
        0000 105 /t/dangling -> /nowhere
        4755 -5 /t/large of 100000 bytes
    "#]]
    .assert_eq(&fake.show());

    let (stored, sent) = (fake.show(), fake.sent());
    let again = put(&fake, &TransferOptions::default()).await;
    assert_eq!((counts(&again), again.bytes), ([3, 3, 3, 2, 0], 100_003));
    assert_eq!((fake.show(), fake.sent()), (stored, sent));
}

/// Checks the stored tree after changing the source.
async fn check_changes(change: fn(&SimDisk), options: &TransferOptions, want: Expect) {
    let fake = FakeCluster::start().await;
    fill(&fake.disk, &["a one", "b two", "d/", "d/c three", "l -> a"]);
    put(&fake, &TransferOptions::default()).await;
    change(&fake.disk);
    let report = put(&fake, options).await;
    let items: String =
        report.items.iter().map(|item| format!("{} {}\n", item.change.sign(), item.path)).collect();
    want.assert_eq(&format!("{items}{}{}{:?}", fake.show(), failures(&report), counts(&report)));
}

#[tokio::test]
async fn only_changes_are_stored() {
    let options = TransferOptions::default();
    check_changes(
        |disk| set(disk, "a", 0o600, 100),
        &options,
        expect![[r#"
        0755 1 /t/
        0600 100 /t/a "one"
        0640 101 /t/b "two"
        0640 102 /t/d/
        0640 103 /t/d/c "three"
        0000 104 /t/l -> a
        [3, 3, 2, 1, 0]"#]],
    )
    .await;
    check_changes(
        |disk| set(disk, "a", 0o640, 7),
        &options,
        expect![[r#"
        0755 1 /t/
        0640 7 /t/a "one"
        0640 101 /t/b "two"
        0640 102 /t/d/
        0640 103 /t/d/c "three"
        0000 104 /t/l -> a
        [3, 3, 2, 1, 0]"#]],
    )
    .await;
    let rewrite = |disk: &SimDisk| {
        write(disk, "a", b"1");
        set(disk, "d", 0o700, 7);
        disk.remove_file(LocalPath::new("/top/l")).unwrap();
        disk.symlink(LocalPath::new("b"), LocalPath::new("/top/l")).unwrap();
    };
    check_changes(
        rewrite,
        &options,
        expect![[r#"
        0755 1 /t/
        0640 4000000 /t/a "1"
        0640 101 /t/b "two"
        0700 7 /t/d/
        0640 103 /t/d/c "three"
        0000 0 /t/l -> b
        [3, 2, 2, 1, 0]"#]],
    )
    .await;
    check_changes(
        rewrite,
        &TransferOptions { dry_run: true, ..options },
        expect![[r#"
        ~ /t/a
        . /t/d
        ~ /t/l
        0755 1 /t/
        0640 100 /t/a "one"
        0640 101 /t/b "two"
        0640 102 /t/d/
        0640 103 /t/d/c "three"
        0000 104 /t/l -> a
        [2, 2, 1, 0, 0]"#]],
    )
    .await;
}

#[tokio::test]
async fn size_and_time_do_not_stand_for_content() {
    let forge = |disk: &SimDisk| {
        write(disk, "a", b"ONE");
        set(disk, "a", 0o640, 100);
    };
    check_changes(
        forge,
        &TransferOptions::default(),
        expect![[r#"
        0755 1 /t/
        0640 100 /t/a "ONE"
        0640 101 /t/b "two"
        0640 102 /t/d/
        0640 103 /t/d/c "three"
        0000 104 /t/l -> a
        [3, 2, 2, 1, 0]"#]],
    )
    .await;
    check_changes(
        forge,
        &TransferOptions { checksum: true, ..TransferOptions::default() },
        expect![[r#"
        0755 1 /t/
        0640 100 /t/a "ONE"
        0640 101 /t/b "two"
        0640 102 /t/d/
        0640 103 /t/d/c "three"
        0000 104 /t/l -> a
        [3, 2, 2, 1, 0]"#]],
    )
    .await;
}

#[tokio::test]
async fn remote_files_absent_from_the_source_are_removed_on_request() {
    let remove = |disk: &SimDisk| {
        disk.remove_file(LocalPath::new("/top/a")).unwrap();
        disk.remove_dir_all(LocalPath::new("/top/d")).unwrap();
    };
    let options = |rules: &[(&str, bool)]| {
        let filter = Filter::new(rules.iter().copied()).unwrap();
        TransferOptions { delete: true, filter, ..TransferOptions::default() }
    };
    check_changes(
        remove,
        &TransferOptions::default(),
        expect![[r#"
        0755 1 /t/
        0640 100 /t/a "one"
        0640 101 /t/b "two"
        0640 102 /t/d/
        0640 103 /t/d/c "three"
        0000 104 /t/l -> a
        [1, 1, 1, 1, 0]"#]],
    )
    .await;
    check_changes(
        remove,
        &options(&[]),
        expect![[r#"
        0755 1 /t/
        0640 101 /t/b "two"
        0000 104 /t/l -> a
        [1, 1, 1, 1, 2]"#]],
    )
    .await;
    check_changes(
        remove,
        &options(&[("c", false)]),
        expect![[r#"
        0755 1 /t/
        0640 101 /t/b "two"
        0640 102 /t/d/
        0640 103 /t/d/c "three"
        0000 104 /t/l -> a
        [1, 1, 1, 1, 1]"#]],
    )
    .await;
    check_changes(
        remove,
        &options(&[("a", false)]),
        expect![[r#"
        0755 1 /t/
        0640 100 /t/a "one"
        0640 101 /t/b "two"
        0000 104 /t/l -> a
        [1, 1, 1, 1, 1]"#]],
    )
    .await;
    check_changes(
        remove,
        &TransferOptions { dry_run: true, ..options(&[]) },
        expect![[r#"
        - /t/a
        - /t/d
        0755 1 /t/
        0640 100 /t/a "one"
        0640 101 /t/b "two"
        0640 102 /t/d/
        0640 103 /t/d/c "three"
        0000 104 /t/l -> a
        [1, 1, 1, 1, 0]"#]],
    )
    .await;
}

#[tokio::test]
async fn a_directory_that_cannot_be_read_loses_nothing_at_the_target() {
    let fake = FakeCluster::start().await;
    fill(&fake.disk, &["a one", "d/", "d/c three"]);
    put(&fake, &TransferOptions::default()).await;
    let stored = fake.show();
    write(&fake.disk, "d/.cloudsyncignore", b"[z-a]");
    let report = put(&fake, &TransferOptions { delete: true, ..TransferOptions::default() }).await;
    assert!(
        failures(&report)
            .starts_with("/top/d: invalid: .cloudsyncignore: line 1: \"[z-a]\" is not a valid pattern")
    );
    assert_eq!(fake.show(), stored);
}

#[tokio::test]
async fn unstorable_files_are_reported_and_the_rest_is_stored() {
    use std::os::unix::ffi::OsStrExt;
    let fake = FakeCluster::start().await;
    fill(
        &fake.disk,
        &["a one", "bad two", "d/", "gone three", "own/", "own/SUPER.b CSSUPER\0...", "z four", LEFTOVER],
    );
    let at = |name: &[u8]| LocalPath::new(TOP).join(std::ffi::OsStr::from_bytes(name));
    for (name, kind) in [("pipe", FileKind::Pipe), ("socket", FileKind::Socket), ("device", FileKind::Device)]
    {
        fake.disk.put_special(&at(name.as_bytes()), kind);
    }
    for name in [&b"\xfe"[..], b"\xff"] {
        fake.disk.open(&at(name), OpenMode::Create).unwrap();
    }
    fake.disk.symlink(&at(b"\xfe"), &at(b"link")).unwrap();
    fake.disk.fail_reads(&at(b"bad"));
    let report = put(&fake, &TransferOptions::default()).await;
    expect![[r#"
        /top/\xfe: invalid: name \xfe is not UTF-8: rename it to store it
        /top/\xff: invalid: name \xff is not UTF-8: rename it to store it
        /top/bad: corrupt: Input/output error (os error 5)
        /top/device: invalid: it is a device, which has no content
        /top/link: invalid: it is a symbolic link to /top/\xfe, which is not UTF-8
        /top/own: invalid: it is a CloudSync data directory, which is not stored: exclude it
        /top/pipe: invalid: it is a named pipe, which has no content
    "#]]
    .assert_eq(&failures(&report));
    let mut skipped: Vec<String> =
        report.skipped.iter().map(|(p, why)| format!("{} {why}", p.display())).collect();
    assert!(skipped.remove(0).starts_with("/top/.cloudsync-"));
    assert_eq!(skipped, ["/top/socket a socket"]);
    assert_eq!(counts(&report), [3, 0, 2, 0, 0]);
}

#[tokio::test]
async fn an_entry_never_replaces_one_of_another_kind() {
    let fake = FakeCluster::start().await;
    fill(&fake.disk, &["a one", "d/", "d/c three", "l -> a"]);
    put(&fake, &TransferOptions::default()).await;
    fake.disk.remove_file(LocalPath::new("/top/a")).unwrap();
    fake.disk.remove_dir_all(LocalPath::new("/top/d")).unwrap();
    fill(&fake.disk, &["a/", "a/x new", "d now a file", "n new"]);
    let report = put(&fake, &TransferOptions::default()).await;
    expect![[r#"
        /top/a: already exists: it is a directory locally but a file remotely: remove the remote entry first
        /top/d: already exists: it is a file locally but a directory remotely: remove the remote entry first
    "#]]
    .assert_eq(&failures(&report));
    assert_eq!(report.files, 1);
}

#[tokio::test]
async fn a_mirror_replaces_entries_of_another_kind() {
    let change = |disk: &SimDisk| {
        disk.remove_file(LocalPath::new("/top/a")).unwrap();
        disk.remove_dir_all(LocalPath::new("/top/d")).unwrap();
        fill(disk, &["a/", "a/x new", "d file"]);
    };
    let options = TransferOptions { delete: true, ..TransferOptions::default() };
    check_changes(
        change,
        &options,
        expect![[r#"
        0755 1 /t/
        0640 100 /t/a/
        0640 101 /t/a/x "new"
        0640 101 /t/b "two"
        0640 102 /t/d "file"
        0000 104 /t/l -> a
        [3, 1, 2, 1, 2]"#]],
    )
    .await;
    let filter = Filter::new([("c", false)]).unwrap();
    check_changes(
        change,
        &TransferOptions { filter, ..options.clone() },
        expect![[r#"
        0755 1 /t/
        0640 100 /t/a/
        0640 101 /t/a/x "new"
        0640 101 /t/b "two"
        0640 102 /t/d/
        0640 103 /t/d/c "three"
        0000 104 /t/l -> a
        /top/d: already exists: the destination is a directory with excluded entries: remove it first
        [2, 1, 2, 1, 1]"#]],
    )
    .await;
    check_changes(
        change,
        &TransferOptions { dry_run: true, ..options },
        expect![[r#"
        - /t/a
        + /t/a
        - /t/d
        + /t/d
        + /t/a/x
        0755 1 /t/
        0640 100 /t/a "one"
        0640 101 /t/b "two"
        0640 102 /t/d/
        0640 103 /t/d/c "three"
        0000 104 /t/l -> a
        [1, 1, 1, 1, 0]"#]],
    )
    .await;
}

/// Re-uploading heals a file: while chunks are lost, files that look unchanged are not skipped.
#[tokio::test]
async fn lost_chunks_are_restored_by_the_next_put() {
    let fake = FakeCluster::start().await;
    fill(&fake.disk, &["a one"]);
    write(&fake.disk, "large", &noise(100_000));
    put(&fake, &TransferOptions::default()).await;
    let sent = fake.sent();
    fake.lose_chunks();
    assert_eq!(counts(&put(&fake, &TransferOptions::default()).await), [2, 2, 1, 0, 0]);
    assert_eq!(fake.sent(), 2 * sent);
    put(&fake, &TransferOptions::default()).await;
    assert_eq!(fake.sent(), 2 * sent);
}

#[tokio::test]
async fn rules_keep_entries_out() {
    let fake = FakeCluster::start().await;
    let ignore = ".cloudsyncignore *.o\n/build";
    fill(&fake.disk, &[ignore, "a.o", "a.c", "build/", "build/x", "d/", "d/b.o", "d/build", "d/secret"]);
    fill(&fake.disk, &["d/.cloudsyncignore !b.o"]);
    let filter = Filter::new([("secret", false)]).unwrap();
    put(&fake, &TransferOptions { filter, ..TransferOptions::default() }).await;
    let shown = fake.show();
    let names: Vec<&str> = shown.lines().filter_map(|line| line.split(' ').nth(2)).collect();
    assert_eq!(
        names,
        ["/t/", "/t/.cloudsyncignore", "/t/a.c", "/t/d/", "/t/d/.cloudsyncignore", "/t/d/b.o", "/t/d/build"]
    );
}

#[tokio::test]
async fn links_are_followed_on_request() {
    let fake = FakeCluster::start().await;
    fill(
        &fake.disk,
        &["a one", "d/", "d/to-a -> ../a", "d/up -> ..", "d/round -> round", "to-d -> d", "gone -> x"],
    );
    let report = put(&fake, &TransferOptions { follow_links: true, ..TransferOptions::default() }).await;
    expect![[r#"
        0755 1 /t/
        0640 100 /t/a "one"
        0640 101 /t/d/
        0640 100 /t/d/to-a "one"
        0640 101 /t/to-d/
        0640 100 /t/to-d/to-a "one"
        /top/d/round: invalid: it is a symbolic link loop
        /top/d/round: invalid: it is a symbolic link loop
        /top/d/up: invalid: it is a link to one of its own parent directories
        /top/d/up: invalid: it is a link to one of its own parent directories
        /top/gone: not found: entity not found
    "#]]
    .assert_eq(&(fake.show() + &failures(&report)));
}

/// Unrelated entries in the target directory add no cost.
#[tokio::test]
async fn the_cost_is_proportional_to_the_source() {
    let fake = FakeCluster::start().await;
    let many: Vec<String> = (0..3000).map(|n| format!("{n:04}")).collect();
    fill(&fake.disk, &many.iter().map(String::as_str).collect::<Vec<_>>());
    put(&fake, &TransferOptions::default()).await;
    fake.disk.remove_dir_all(LocalPath::new(TOP)).unwrap();
    fill(&fake.disk, &["0007", "2999 x", "new"]);
    let (listed, queried) = fake.queried();
    let report = put(&fake, &TransferOptions::default()).await;
    assert_eq!(counts(&report), [3, 1, 1, 0, 0]);
    let (listed, queried) = (fake.queried().0 - listed, fake.queried().1 - queried);
    assert!(listed <= 24 && queried == 4, "{listed} entries were listed and {queried} asked for");
}

/// Both the local and the remote listing are paged.
#[tokio::test]
async fn a_directory_larger_than_a_page() {
    let fake = FakeCluster::start().await;
    let many: Vec<String> = (0..2500).map(|n| format!("{n:04}")).collect();
    fill(&fake.disk, &many.iter().map(String::as_str).collect::<Vec<_>>());
    let delete = TransferOptions { delete: true, ..TransferOptions::default() };
    assert_eq!(counts(&put(&fake, &delete).await), [2500, 0, 1, 0, 0]);
    assert_eq!(counts(&put(&fake, &delete).await), [2500, 2500, 1, 0, 0]);
    many.iter().skip(10).for_each(|name| fake.disk.remove_file(&LocalPath::new(TOP).join(name)).unwrap());
    assert_eq!(counts(&put(&fake, &delete).await), [10, 10, 1, 0, 2490]);
    assert_eq!(fake.show().lines().count(), 11);
}

#[tokio::test]
async fn one_file_or_link_becomes_the_target() {
    let fake = FakeCluster::start().await;
    fill(&fake.disk, &["a one", "l -> a", "d/"]);
    for (name, want) in [("a", "/x/a \"one\""), ("l", "/x/l -> a")] {
        let target = Path::parse(&format!("/x/{name}")).unwrap();
        let source = LocalPath::new(TOP).join(name);
        let report = fake.uploader.upload_tree(&source, &target, &TransferOptions::default()).await.unwrap();
        assert_eq!(report.files + report.links, 1);
        assert!(fake.show().contains(want), "{}", fake.show());
    }
    let put = |name: &str| {
        let (source, target) = (LocalPath::new(TOP).join(name), Path::parse("/x/a").unwrap());
        let uploader = &fake.uploader;
        async move { uploader.upload_tree(&source, &target, &TransferOptions::default()).await.unwrap_err() }
    };
    assert!(put("missing").await.message().starts_with("/top/missing: "));
    assert!(put("d").await.message().starts_with("/top/d: it is a directory locally but a file remotely"));
}

/// An upload must survive a machine that is busy for a minute.
#[tokio::test(start_paused = true)]
async fn unanswered_requests_are_retried() {
    let fake = FakeCluster::start().await;
    fill(&fake.disk, &["a one"]);
    write(&fake.disk, "large", &noise(100_000));
    fake.stop_storing(env::time::Duration::from_secs(50));
    let report = put(&fake, &TransferOptions::default()).await;
    assert_eq!((counts(&report), report.failures.len()), ([2, 0, 1, 0, 0], 0));
}

/// Files over quota are not sent. Files that fit are, however many upload concurrently.
#[tokio::test]
async fn the_quota_is_checked_before_anything_is_sent() {
    let fake = FakeCluster::start().await;
    fake.set_quota(50_000);
    fill(&fake.disk, &["small one"]);
    for (name, size) in [("a", 100_000), ("b", 100_001), ("c", 300_000), ("d", 400_000)] {
        write(&fake.disk, name, &noise(size));
    }
    let report = put(&fake, &TransferOptions::default()).await;
    let lines = failures(&report);
    assert_eq!((report.files, fake.sent()), (1, 0), "{lines}");
    assert!(
        lines.lines().count() == 4 && lines.lines().all(|line| line.contains("the quota leaves")),
        "{lines}"
    );
    fake.set_quota(250_000);
    let report = put(&fake, &TransferOptions::default()).await;
    assert_eq!((report.files, report.failures.len()), (3, 2), "a and b fit: {}", failures(&report));
}
