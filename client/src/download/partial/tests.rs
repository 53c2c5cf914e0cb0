//! Goal: only our own partial files are written or removed. Method: a simulated disk, where killing a process
//! invalidates its handles.

use env::disk::SimDisk;

use super::*;

const CONTENT: ChunkId = ChunkId([0xab; 32]);
const OTHER: ChunkId = ChunkId([0xcd; 32]);

fn dir() -> &'static LocalPath {
    LocalPath::new("/")
}

fn create(disk: &SimDisk, content: ChunkId, seed: u64) -> Partial {
    Partial::create(Arc::new(disk.clone()), dir(), &content, &Random::seeded(seed)).unwrap()
}

fn take_over(disk: &SimDisk, content: ChunkId) -> Option<Partial> {
    let names = disk.read_dir(dir()).unwrap();
    Partial::take_over(&(Arc::new(disk.clone()) as Arc<dyn Disk>), dir(), &content, &names)
}

/// Creates the leftovers of a killed process.
fn leave(disk: &SimDisk, content: ChunkId, seed: u64) -> SimDisk {
    std::mem::forget(create(disk, content, seed));
    disk.reopen()
}

#[test]
fn partial_files_are_recognized_by_name() {
    let name = partial_name(&CONTENT, &Random::seeded(1));
    assert!(name.len() < 64 && is_partial(OsStr::new(&name)), "{name}");
    let digits = "0123456789abcdef0123456789abcdef";
    for (name, want) in [
        (format!(".cloudsync-{digits}.part"), true),
        (format!(".cloudsync-{digits}0.part"), false),
        (format!(".cloudsync-{}.part", &digits[1..]), false),
        (format!(".cloudsync-{}.part", digits.to_uppercase()), false),
        (format!("x.cloudsync-{digits}.part"), false),
        (format!(".cloudsync-{digits}"), false),
        ("notes.part".to_owned(), false),
    ] {
        assert_eq!(is_partial(OsStr::new(&name)), want, "{name}");
    }
}

#[test]
fn an_unplaced_partial_file_is_removed() {
    let disk = SimDisk::new(0);
    let partial = create(&disk, CONTENT, 1);
    partial.file().write_at(&[b"half"], 0).unwrap();
    drop(partial);
    assert!(disk.read_dir(dir()).unwrap().is_empty());
    let partial = create(&disk, CONTENT, 1);
    partial.rename_into_place(LocalPath::new("/f")).unwrap();
    assert_eq!(disk.read_dir(dir()).unwrap(), ["f"]);
}

#[test]
fn a_name_that_is_taken_is_left_alone() {
    let disk = SimDisk::new(0);
    let first = create(&disk, CONTENT, 1);
    assert_ne!(create(&disk, CONTENT, 1).path(), first.path());
}

#[test]
fn a_partial_file_of_a_killed_process_is_taken_over_once() {
    let disk = leave(&SimDisk::new(0), CONTENT, 1);
    assert!(take_over(&disk, OTHER).is_none(), "another content");
    let taken = take_over(&disk, CONTENT).unwrap();
    assert!(taken.is_resumed());
    assert!(take_over(&disk, CONTENT).is_none(), "another process is writing to it");
    drop(taken);
    assert!(disk.read_dir(dir()).unwrap().is_empty());
}

#[test]
fn unsafe_partial_files_are_not_resumed() {
    let disk = SimDisk::new(0);
    disk.write_atomic(LocalPath::new("/theirs"), b"theirs").unwrap();
    let name = partial_name(&CONTENT, &Random::seeded(1));
    disk.symlink(LocalPath::new("/theirs"), &dir().join(name)).unwrap();
    assert!(take_over(&disk, CONTENT).is_none());
}

#[test]
fn only_abandoned_partial_files_are_swept() {
    let disk = leave(&SimDisk::new(0), CONTENT, 1);
    disk.write_atomic(LocalPath::new("/x.part"), b"a person's").unwrap();
    disk.symlink(LocalPath::new("x"), &dir().join(partial_name(&OTHER, &Random::seeded(2)))).unwrap();
    let busy = create(&disk, CONTENT, 3);
    sweep(&disk, dir(), &disk.read_dir(dir()).unwrap());
    let busy_name = busy.path().file_name().unwrap().to_owned();
    assert_eq!(disk.read_dir(dir()).unwrap(), [busy_name, "x.part".into()]);
}
