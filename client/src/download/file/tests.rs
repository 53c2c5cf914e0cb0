//! Goal: files are replaced atomically: the path holds the old file or the complete new one. Method: a
//! simulated disk that loses power, in many ways, before every directory operation.

use std::path::PathBuf;

use env::disk::SimDisk;
use env::{Space, disk::DiskFault, disk::DiskFaults, disk::FaultRule, disk::When};
use types::limits::{KIB, MIB};
use types::{ErrorKind, Nanos};

use super::*;

const TARGET: &str = "/d/f";
const OLD: &[u8] = b"what was there before";

fn new_file(leftovers: Vec<OsString>) -> NewFile {
    let attributes = Attributes { modified: Nanos(7), mode: Some(0o640), ..Attributes::default() };
    NewFile { local_path: TARGET.into(), content: ChunkId([1; 32]), attributes, leftovers: leftovers.into() }
}

fn writer(disk: Arc<dyn Disk>) -> Writer {
    Writer::new(disk, Random::seeded(1), 0o022, Xattrs::None)
}

fn disk_with_old_file() -> SimDisk {
    let disk = SimDisk::new(0);
    disk.create_dir_durably(LocalPath::new("/d")).unwrap();
    disk.write_atomic(LocalPath::new(TARGET), OLD).unwrap();
    disk
}

/// Writes a file in three pieces.
fn write(writer: &Writer, file: &NewFile, bytes: &[u8]) -> Result<()> {
    let partial = writer.begin(file, bytes.len() as u64)?;
    for (n, piece) in bytes.chunks(bytes.len().div_ceil(3)).enumerate() {
        partial.file().write_at(&[piece], (n * bytes.len().div_ceil(3)) as u64).map_err(local)?;
    }
    writer.finish(partial, file, bytes.len() as u64)
}

/// A disk that checks, before every directory operation, what a power cut would leave.
#[derive(Debug)]
struct CrashCheckDisk {
    disk: SimDisk,
    new: Vec<u8>,
}

impl CrashCheckDisk {
    fn check_crash_states(&self) {
        for seed in 0..20 {
            let left = self.disk.after_crash(&Random::seeded(seed)).read(LocalPath::new(TARGET)).unwrap();
            assert!(
                left == OLD || left == self.new,
                "{} bytes are neither the old nor the new ones",
                left.len()
            );
        }
    }
}

impl Disk for CrashCheckDisk {
    fn open(&self, path: &LocalPath, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        self.check_crash_states();
        self.disk.open(path, mode)
    }
    fn metadata(&self, path: &LocalPath) -> io::Result<Metadata> {
        self.check_crash_states();
        self.disk.metadata(path)
    }
    fn read_dir(&self, path: &LocalPath) -> io::Result<Vec<OsString>> {
        self.disk.read_dir(path)
    }
    fn create_dir_all(&self, path: &LocalPath) -> io::Result<()> {
        self.disk.create_dir_all(path)
    }
    fn rename(&self, source: &LocalPath, target: &LocalPath) -> io::Result<()> {
        self.check_crash_states();
        self.disk.rename(source, target)?;
        self.check_crash_states();
        Ok(())
    }
    fn remove_file(&self, path: &LocalPath) -> io::Result<()> {
        self.disk.remove_file(path)
    }
    fn remove_dir_all(&self, path: &LocalPath) -> io::Result<()> {
        self.disk.remove_dir_all(path)
    }
    fn sync_dir(&self, path: &LocalPath) -> io::Result<()> {
        self.disk.sync_dir(path)
    }
    fn space(&self, path: &LocalPath) -> io::Result<Space> {
        self.disk.space(path)
    }
    fn set_attributes(&self, path: &LocalPath, mode: Option<u16>, modified: Option<Nanos>) -> io::Result<()> {
        self.check_crash_states();
        self.disk.set_attributes(path, mode, modified)
    }
}

#[tokio::test]
async fn a_power_cut_leaves_the_old_file_or_the_new_one() {
    let new = vec![7; 20 * KIB];
    let disk = disk_with_old_file();
    let checked_disk = CrashCheckDisk { disk: disk.clone(), new: new.clone() };
    write(&writer(Arc::new(checked_disk)), &new_file(Vec::new()), &new).unwrap();
    assert!(disk.read(LocalPath::new(TARGET)).unwrap() == new);
    let found = disk.metadata(LocalPath::new(TARGET)).unwrap();
    assert_eq!(found.modified, Nanos(7));
}

#[tokio::test]
async fn errors_leave_the_old_file_and_nothing_else() {
    for fault in [DiskFault::WriteError, DiskFault::SyncError, DiskFault::ShortWrite] {
        let disk = disk_with_old_file();
        let rule = FaultRule { prefix: "/d".into(), fault, when: When::Next(1) };
        disk.set_faults(DiskFaults { rules: vec![rule], ..DiskFaults::default() });
        let error = write(&writer(Arc::new(disk.clone())), &new_file(Vec::new()), &[7; 9000]).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
        assert_eq!(disk.read_dir(LocalPath::new("/d")).unwrap(), ["f"], "{fault:?}");
        assert_eq!(disk.read(LocalPath::new(TARGET)).unwrap(), OLD);
    }
}

#[tokio::test]
async fn a_full_disk_keeps_the_old_file() {
    // One case is detected up front, the other during the write.
    for size in [3 * MIB, MIB / 2] {
        let disk = disk_with_old_file();
        disk.set_capacity((MIB / 4) as u64);
        let error =
            write(&writer(Arc::new(disk.clone())), &new_file(Vec::new()), &vec![7; size]).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Busy, "{error}");
        assert!(error.message().to_lowercase().contains("no space left"), "{error}");
        assert_eq!(disk.read_dir(LocalPath::new("/d")).unwrap(), ["f"]);
        assert_eq!(disk.read(LocalPath::new(TARGET)).unwrap(), OLD);
    }
}

#[tokio::test]
async fn a_target_that_is_no_longer_a_file_is_not_replaced() {
    let disk = disk_with_old_file();
    let (writer, file) = (writer(Arc::new(disk.clone())), new_file(Vec::new()));
    let partial = writer.begin(&file, 0).unwrap();
    disk.remove_file(LocalPath::new(TARGET)).unwrap();
    disk.symlink(LocalPath::new("elsewhere"), LocalPath::new(TARGET)).unwrap();
    assert_eq!(writer.finish(partial, &file, 0).unwrap_err().kind(), ErrorKind::Exists);
    assert_eq!(disk.read_link(LocalPath::new(TARGET)).unwrap(), PathBuf::from("elsewhere"));
    assert_eq!(disk.read_dir(LocalPath::new("/d")).unwrap(), ["f"]);
}

#[test]
fn bytes_are_found_only_where_they_belong() {
    let disk = SimDisk::new(0);
    let (path, size) = (LocalPath::new("/f"), 64 * KIB);
    let bytes: Vec<u8> = (0..size).map(|n| n as u8).collect();
    let file = disk.open(path, OpenMode::CreateNew).unwrap();
    file.write_at(&[&bytes], size as u64).unwrap();
    let step = |offset| ReadStep::Take { offset, bytes: bytes.clone().into() };
    assert_eq!(find(&*file, &step(size as u64), false).unwrap(), Some(bytes.clone().into()));
    assert_eq!(find(&*file, &step(0), false).unwrap(), None);
    assert_eq!(find(&*file, &step(1 + size as u64), false).unwrap(), None, "the file is too short");
    let zeros = ReadStep::Zeros { offset: 0, count: size };
    assert!(find(&*file, &zeros, true).unwrap().is_some(), "a hole is all that is needed");
    let few = ReadStep::Take { offset: 0, bytes: Bytes::from_static(&[0; 9]) };
    assert!(find(&*file, &few, false).unwrap().is_some());
    assert!(find(&*file, &few, true).unwrap().is_none(), "that region was never written");
}
