//! Goal: trees round-trip, only missing data is fetched, and one failed entry blocks no others. Method: trees
//! on an in-memory disk are uploaded to an in-memory cluster and downloaded next to the source.

use env::disk::SimDisk;
use env::{FileKind, OpenMode, Random};
use types::limits::{KIB, MIB};
use types::{ErrorKind, Nanos};

use super::*;
use crate::download::partial::partial_name;
use crate::transfer::{Filter, Item};
use crate::upload::fake::{FakeCluster, noise};

const TOP: &str = "/top";
const BACK: &str = "/back";

fn write(disk: &SimDisk, path: &str, bytes: &[u8], modified: i64) {
    let file = disk.open(LocalPath::new(path), OpenMode::Create).unwrap();
    file.set_len(0).unwrap();
    file.write_at(&[bytes], 0).unwrap();
    disk.set_attributes(LocalPath::new(path), Some(0o640), Some(Nanos(modified))).unwrap();
}

/// Renders a tree: one line per entry with its permissions, time and content.
fn show(disk: &SimDisk, top: &str) -> String {
    let (mut lines, mut paths) = (Vec::new(), vec![PathBuf::from(top)]);
    while let Some(path) = paths.pop() {
        let found = disk.metadata(&path).unwrap();
        let what = match found.kind {
            FileKind::Dir => {
                paths.extend(disk.read_dir(&path).unwrap().into_iter().map(|name| path.join(name)));
                "/".to_owned()
            }
            FileKind::Symlink => format!(" -> {}", disk.read_link(&path).unwrap().display()),
            _ => format!(" {}", chunk::chunk_id(&disk.read(&path).unwrap())),
        };
        // Links have no permissions of their own.
        let mode = found.mode.filter(|_| found.kind != FileKind::Symlink).unwrap_or(0);
        let below = path.strip_prefix(top).unwrap().display();
        lines.push(format!("{mode:o} {:?} {below}{what}\n", found.modified));
    }
    lines.sort();
    lines.concat()
}

/// A cluster that has a tree, and its source.
async fn stored() -> FakeCluster {
    let fake = FakeCluster::start().await;
    let disk = &fake.disk;
    for dir in ["/top/d/empty", "/top/closed"] {
        disk.create_dir_all(LocalPath::new(dir)).unwrap();
    }
    write(disk, "/top/a", b"one", 11);
    write(disk, "/top/d/b", b"two", -12);
    write(disk, "/top/d/large", &noise(2 * MIB), 13);
    write(disk, "/top/closed/c", b"", 14);
    disk.symlink(LocalPath::new("../nowhere"), LocalPath::new("/top/d/l")).unwrap();
    disk.set_attributes(LocalPath::new("/top/d/l"), None, Some(Nanos(15))).unwrap();
    for (dir, mode) in [("/top/d/empty", 0o700), ("/top/d", 0o755), ("/top/closed", 0o555), ("/top", 0o711)] {
        disk.set_attributes(LocalPath::new(dir), Some(mode), Some(Nanos(16))).unwrap();
    }
    put(&fake).await;
    fake
}

async fn put(fake: &FakeCluster) {
    let target = Path::parse("/t").unwrap();
    let report = fake.uploader.upload_tree(LocalPath::new(TOP), &target, &TransferOptions::default()).await;
    assert_eq!(report.unwrap().failures.len(), 0);
}

async fn get(fake: &FakeCluster, path: &str, local_path: &str, options: TransferOptions) -> TreeReport {
    let path = Path::parse(path).unwrap();
    let entry = fake.namespace.stat(&path).await.unwrap().unwrap();
    let progress = Arc::new(Progress::default());
    let downloader = Downloader::new(fake.namespace.clone(), fake.blocks.clone(), options, progress);
    downloader.download(&path, entry, LocalPath::new(local_path)).await
}

fn counts(report: &TreeReport) -> [u64; 5] {
    [report.files, report.unchanged, report.dirs, report.links, report.removed]
}

#[tokio::test]
async fn a_tree_round_trips() {
    let fake = stored().await;
    let report = get(&fake, "/t", BACK, TransferOptions::default()).await;
    assert_eq!((counts(&report), report.failures.len()), ([4, 0, 4, 1, 0], 0), "{:?}", report.failures);
    assert_eq!(show(&fake.disk, BACK), show(&fake.disk, TOP));

    let fetched = fake.fetched();
    for checksum in [false, true] {
        let report = get(&fake, "/t", BACK, TransferOptions { checksum, ..TransferOptions::default() }).await;
        assert_eq!(counts(&report), [4, 4, 4, 1, 0]);
    }
    assert_eq!(fake.fetched(), fetched, "nothing is fetched again");
}

#[tokio::test]
async fn only_changed_files_are_fetched() {
    let fake = stored().await;
    get(&fake, "/t", BACK, TransferOptions::default()).await;
    let mut bytes = noise(2 * MIB);
    bytes[MIB] ^= 1;
    write(&fake.disk, "/top/d/large", &bytes, 23);
    write(&fake.disk, "/top/a", b"one", 21);
    put(&fake).await;
    let options = || TransferOptions { dry_run: true, ..TransferOptions::default() };
    let item =
        |change, path: &str| Item { change, kind: proto::namespace::Kind::File, path: path.to_owned() };
    let dry = get(&fake, "/t", BACK, options()).await;
    let want = [item(Change::Attributes, "/back/a"), item(Change::Replace, "/back/d/large")];
    assert_eq!(dry.items, want);
    let fetched = fake.fetched();
    get(&fake, "/t", BACK, TransferOptions::default()).await;
    assert_eq!(fake.fetched(), fetched + 1, "one chunk has changed");
    assert!(fake.disk.read(LocalPath::new("/back/d/large")).unwrap() == bytes);
    assert_eq!(show(&fake.disk, BACK), show(&fake.disk, TOP));
}

#[tokio::test]
async fn a_killed_get_resumes_without_refetching() {
    let fake = stored().await;
    let entry = fake.namespace.stat(&Path::parse("/t/d/large").unwrap()).await.unwrap().unwrap();
    let left = format!("/{}", partial_name(&entry.content_root, &Random::seeded(9)));
    // The first half is correct, followed by other data, and the end is missing.
    let (bytes, disk) = (noise(2 * MIB), &fake.disk);
    write(disk, &left, &[&bytes[..MIB], &[7; 100 * KIB]].concat(), 0);
    let all = chunk::split::SplitRule::for_size(0).split(bytes.clone().into()).count();
    let report = get(&fake, "/t/d/large", "/f", TransferOptions::default()).await;
    assert_eq!((counts(&report), report.failures.len()), ([1, 0, 0, 0, 0], 0), "{:?}", report.failures);
    assert!(disk.read(LocalPath::new("/f")).unwrap() == bytes);
    assert!(fake.fetched() < all, "{} of {all} chunks", fake.fetched());
    assert_eq!(disk.read_dir(LocalPath::new("/")).unwrap(), ["f", "top"]);
}

#[tokio::test]
async fn holes_are_not_fetched() {
    let fake = FakeCluster::start().await;
    fake.disk.create_dir_all(LocalPath::new(TOP)).unwrap();
    let mut bytes = vec![0; 6 * MIB];
    bytes[0] = 1;
    write(&fake.disk, "/top/f", &bytes, 1);
    put(&fake).await;
    get(&fake, "/t", BACK, TransferOptions::default()).await;
    assert!(fake.disk.read(LocalPath::new("/back/f")).unwrap() == bytes);
    assert!(fake.fetched() <= 2, "{}", fake.fetched());
}

#[tokio::test]
async fn an_obstructed_path_does_not_block_other_files() {
    let fake = stored().await;
    let disk = &fake.disk;
    disk.create_dir_all(LocalPath::new("/outside")).unwrap();
    disk.create_dir_all(LocalPath::new("/back/d/b")).unwrap();
    disk.put_special(LocalPath::new("/back/a"), FileKind::Pipe);
    disk.symlink(LocalPath::new("/outside"), LocalPath::new("/back/closed")).unwrap();
    let report = get(&fake, "/t", BACK, TransferOptions::default()).await;
    let mut failed: Vec<(&str, ErrorKind)> =
        report.failures.iter().map(|(path, e)| (path.to_str().unwrap(), e.kind())).collect();
    failed.sort_by_key(|(path, _)| *path);
    let exists = ErrorKind::Exists;
    assert_eq!(failed, [("/back/a", exists), ("/back/closed", exists), ("/back/d/b", exists)]);
    assert_eq!(counts(&report), [1, 0, 3, 1, 0]);
    assert_eq!(disk.metadata(LocalPath::new("/back/a")).unwrap().kind, FileKind::Pipe);
    assert!(disk.read_dir(LocalPath::new("/outside")).unwrap().is_empty());
}

#[tokio::test]
async fn a_full_disk_is_reported_once() {
    let fake = stored().await;
    for n in 0..300 {
        write(&fake.disk, &format!("/top/closed/{n}"), &noise(20 * KIB), n);
    }
    put(&fake).await;
    let used: usize = 2 * (2 * MIB + 300 * 20 * KIB);
    fake.disk.set_capacity(used as u64 - 3 * MIB as u64);
    let report = get(&fake, "/t", BACK, TransferOptions::default()).await;
    let left_out = report.failures.len() as u64 + report.more_failures;
    assert!(report.failures.len() <= 2 && left_out > 2, "{:?}", report.failures);
    assert!(report.failures.iter().all(|(_, e)| e.message().to_lowercase().contains("no space left")));
    assert_eq!(report.files + left_out, 304);
    let left = fake.disk.read_dir(LocalPath::new("/back/closed")).unwrap();
    assert!(!left.iter().any(|name| is_partial(name)), "{left:?}");
}

#[tokio::test]
async fn rules_apply_to_both_sides() {
    let fake = stored().await;
    get(&fake, "/t", BACK, TransferOptions::default()).await;
    write(&fake.disk, "/back/mine", b"", 1);
    write(&fake.disk, "/back/d/mine.log", b"", 1);
    write(&fake.disk, "/back/a", b"changed", 1);
    let filter = Filter::new([("*.log", false), ("/a", false)]).unwrap();
    let options = TransferOptions { delete: true, filter, ..TransferOptions::default() };
    let report = get(&fake, "/t", BACK, options).await;
    assert_eq!(counts(&report), [3, 3, 4, 1, 1]);
    assert_eq!(fake.disk.read(LocalPath::new("/back/a")).unwrap(), b"changed");
    assert_eq!(fake.disk.read_dir(LocalPath::new(BACK)).unwrap(), ["a", "closed", "d"]);
    assert!(fake.disk.exists(LocalPath::new("/back/d/mine.log")));
}

fn delete() -> TransferOptions {
    TransferOptions { delete: true, ..TransferOptions::default() }
}

fn names(disk: &SimDisk, dir: &str) -> Vec<String> {
    let names = disk.read_dir(LocalPath::new(dir)).unwrap();
    names.into_iter().map(|name| name.into_string().unwrap()).collect()
}

/// Ignored files do not count as missing from the store, whichever side has the ignore file.
#[tokio::test]
async fn ignored_files_are_not_removed() {
    for (is_stored, text) in
        [(true, &b".env\ncache/\n"[..]), (false, b".env\ncache/"), (false, b"\xef\xbb\xbf.env\r\ncache/\r\n")]
    {
        let fake = stored().await;
        let disk = &fake.disk;
        get(&fake, "/t", BACK, TransferOptions::default()).await;
        disk.create_dir_all(LocalPath::new("/back/d/cache/deep")).unwrap();
        for name in [".env", "gone", "d/.env", "d/gone", "d/cache/deep/x"] {
            write(disk, &format!("/back/{name}"), b"mine", 1);
        }
        let list = if is_stored { "/top/.cloudsyncignore" } else { "/back/.cloudsyncignore" };
        write(disk, list, text, 5);
        put(&fake).await;
        // A local-only ignore file is still needed on the second run.
        for removed in [2, 0] {
            let dry = get(&fake, "/t", BACK, TransferOptions { dry_run: true, ..delete() }).await;
            let gone = dry.items.iter().filter(|item| item.change == Change::Remove).count();
            let report = get(&fake, "/t", BACK, delete()).await;
            assert_eq!((report.removed, gone, report.failures.len()), (removed, removed as usize, 0));
        }
        assert_eq!(names(disk, BACK), [".cloudsyncignore", ".env", "a", "closed", "d"]);
        assert_eq!(names(disk, "/back/d"), [".env", "b", "cache", "empty", "l", "large"]);
        assert!(disk.exists(LocalPath::new("/back/d/cache/deep/x")));
    }
}

/// An ignore file that protects nothing is treated like any other file. A nested one protects its subtree.
#[tokio::test]
async fn an_ignore_file_is_removed_once_it_protects_nothing() {
    let fake = stored().await;
    let disk = &fake.disk;
    get(&fake, "/t", BACK, TransferOptions::default()).await;
    disk.create_dir_all(LocalPath::new("/back/old/sub")).unwrap();
    write(disk, "/back/.cloudsyncignore", b"nothing-like-it", 1);
    write(disk, "/back/old/.cloudsyncignore", b"secret", 1);
    write(disk, "/back/old/sub/secret", b"", 1);
    write(disk, "/back/old/sub/other", b"", 1);
    for removed in [1, 0] {
        assert_eq!(get(&fake, "/t", BACK, delete()).await.removed, removed);
        assert_eq!(names(disk, "/back/old"), [".cloudsyncignore", "sub"]);
        assert_eq!(names(disk, "/back/old/sub"), ["secret"]);
    }
    disk.remove_file(LocalPath::new("/back/old/sub/secret")).unwrap();
    assert_eq!(get(&fake, "/t", BACK, delete()).await.removed, 4);
    assert_eq!(names(disk, BACK), ["a", "closed", "d"]);
}

/// Ignored files are also protected when they are in the way.
#[tokio::test]
async fn ignored_files_are_never_displaced() {
    let fake = stored().await;
    let disk = &fake.disk;
    disk.create_dir_all(LocalPath::new("/back/a")).unwrap();
    write(disk, "/back/a/secret", b"", 1);
    write(disk, "/back/.cloudsyncignore", b"secret", 1);
    let report = get(&fake, "/t", BACK, delete()).await;
    let failed: Vec<&str> = report.failures.iter().map(|(path, _)| path.to_str().unwrap()).collect();
    assert_eq!(failed, ["/back/a"]);
    assert_eq!(names(disk, "/back/a"), ["secret"]);
}

#[tokio::test]
async fn nothing_is_removed_if_the_rules_are_unreadable() {
    let fake = stored().await;
    let disk = &fake.disk;
    get(&fake, "/t", BACK, TransferOptions::default()).await;
    write(disk, "/back/d/.cloudsyncignore", b"l\xf6sung\n", 1);
    write(disk, "/back/d/other", b"", 1);
    write(disk, "/back/gone", b"", 1);
    let report = get(&fake, "/t", BACK, delete()).await;
    assert_eq!(report.removed, 1);
    let [(path, error)] = &report.failures[..] else { panic!("{:?}", report.failures) };
    assert_eq!(path, LocalPath::new("/back/d"));
    assert!(error.message().starts_with("nothing in it is removed: .cloudsyncignore: line 1 is not UTF-8"));
    assert!(disk.exists(LocalPath::new("/back/d/other")));
}

/// A user who can make a read-only directory writable can also empty it.
#[tokio::test]
async fn read_only_directories_can_be_removed() {
    let fake = stored().await;
    let disk = &fake.disk;
    disk.create_dir_all(LocalPath::new("/back/old/kept")).unwrap();
    write(disk, "/back/old/f", b"", 1);
    disk.put_special(LocalPath::new("/back/old/kept/pipe"), FileKind::Pipe);
    for dir in ["/back/old/kept", "/back/old"] {
        disk.set_attributes(LocalPath::new(dir), Some(0o555), None).unwrap();
    }
    assert_eq!(get(&fake, "/t", BACK, delete()).await.removed, 1);
    for dir in ["/back/old/kept", "/back/old"] {
        assert_eq!(disk.metadata(LocalPath::new(dir)).unwrap().mode, Some(0o555), "{dir} is read-only again");
    }
}

/// Every unreadable file is reported, and none delays the others.
#[tokio::test(start_paused = true)]
async fn every_unreadable_file_is_reported() {
    let fake = FakeCluster::start().await;
    fake.disk.create_dir_all(LocalPath::new("/top/d")).unwrap();
    for n in 0..20u8 {
        let content = [&[n][..], &noise(20 * KIB)].concat();
        write(&fake.disk, &format!("/top/d/{n:02}"), &content, n.into());
    }
    put(&fake).await;
    for n in 0..12u8 {
        fake.hide(&[&[n][..], &noise(20 * KIB)].concat());
    }
    let report = get(&fake, "/t", BACK, TransferOptions::default()).await;
    let mut failed: Vec<String> =
        report.failures.iter().map(|(path, _)| path.display().to_string()).collect();
    failed.sort();
    assert_eq!(failed, (0..12).map(|n| format!("/back/d/{n:02}")).collect::<Vec<_>>());
    assert_eq!((report.files, report.more_failures), (8, 0));
}
