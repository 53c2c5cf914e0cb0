//! Goal: a downloaded directory matches its source, and nothing in it is removed unintentionally. Method: a
//! simulated disk.

use env::disk::SimDisk;
use types::{InodeId, Nanos};

use super::*;
use crate::transfer::Filter;
use std::path::Path as LocalPath;

fn entry(mode: Option<u16>) -> Entry {
    let mut entry = Entry::new("d", InodeId(2), Kind::Dir);
    (entry.attributes.mode, entry.attributes.modified) = (mode, Nanos(99));
    entry
}

fn top(disk: &SimDisk, mode: Option<u16>) -> Arc<Dir> {
    Arc::new(Dir::top(Arc::new(disk.clone()), Path::root(), "/d".into(), entry(mode)))
}

fn mode(disk: &SimDisk, path: &str) -> Option<u16> {
    disk.metadata(LocalPath::new(path)).unwrap().mode
}

#[test]
fn a_read_only_directory_is_filled_before_it_is_read_only() {
    let (disk, options, mut report) = (SimDisk::new(0), TransferOptions::default(), TreeReport::default());
    let dir = top(&disk, Some(0o555));
    dir.enter(&options, None, &mut report).unwrap();
    assert_eq!(mode(&disk, "/d"), Some(0o755));
    disk.write_atomic(LocalPath::new("/d/f"), b"").unwrap();
    dir.leave(&options, &mut report);
    let found = disk.metadata(LocalPath::new("/d")).unwrap();
    assert_eq!((found.mode, found.modified), (Some(0o555), Nanos(99)));
    assert_eq!((report.dirs, report.failures.len()), (1, 0));

    // The second time the directory exists, and its mode is restored even on an early exit.
    let dir = top(&disk, Some(0o555));
    dir.enter(&options, None, &mut report).unwrap();
    assert_eq!(mode(&disk, "/d"), Some(0o755));
    drop(dir);
    assert_eq!(mode(&disk, "/d"), Some(0o555));
}

#[test]
fn only_the_top_may_be_a_link() {
    let (disk, options, mut report) = (SimDisk::new(0), TransferOptions::default(), TreeReport::default());
    let dir = top(&disk, None);
    dir.enter(&options, None, &mut report).unwrap();
    disk.symlink(LocalPath::new("/elsewhere"), LocalPath::new("/d/l")).unwrap();
    let child = dir.child(Path::parse("/l").unwrap(), Entry::new("l", InodeId(3), Kind::Dir));
    let error = child.enter(&options, None, &mut report).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Exists);
    assert!(error.message().contains("nothing is written through it"), "{error}");
}

#[test]
fn local_files_absent_from_the_source_are_removed_on_request() {
    let disk = SimDisk::new(0);
    for dir in ["/d/old/empty", "/d/mixed/cache", "/outside"] {
        disk.create_dir_all(LocalPath::new(dir)).unwrap();
    }
    for file in ["/d/kept", "/d/gone", "/d/old/f", "/d/mixed/f", "/d/mixed/cache/f", "/outside/f"] {
        disk.write_atomic(LocalPath::new(file), b"").unwrap();
    }
    disk.symlink(LocalPath::new("/outside"), LocalPath::new("/d/link")).unwrap();
    let filter = Filter::new([("cache", false)]).unwrap();
    let delete = TransferOptions { delete: true, filter, ..TransferOptions::default() };
    let run = |options: &TransferOptions, is_listed: bool| {
        let (dir, mut report) = (top(&disk, None), TreeReport::default());
        dir.enter(options, None, &mut report).unwrap();
        dir.keep("kept");
        if is_listed {
            dir.end_listing();
        }
        dir.leave(options, &mut report);
        assert_eq!(report.failures.len(), 0, "{:?}", report.failures);
        report
    };
    assert_eq!(run(&TransferOptions::default(), true).removed, 0);
    assert_eq!(run(&delete, false).removed, 0, "the source listing is incomplete");
    let dry = run(&TransferOptions { dry_run: true, ..delete.clone() }, true);
    assert_eq!((dry.removed, dry.items.len()), (0, 6));
    assert_eq!(run(&delete, true).removed, 6);
    assert_eq!(disk.read_dir(LocalPath::new("/d")).unwrap(), ["kept", "mixed"]);
    assert_eq!(disk.read_dir(LocalPath::new("/d/mixed")).unwrap(), ["cache"], "a rule leaves it out");
    assert!(disk.exists(LocalPath::new("/outside/f")), "a link is removed, not its target");
}
