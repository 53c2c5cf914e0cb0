//! Goal: a disk serves the same shards wherever its index lies, and whatever has happened to that device. Method: one store
//! for each index directory, which goes with that directory.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use env::Disk;

use super::*;
use crate::IndexShelf;
use crate::index::Tables;

#[derive(Clone)]
struct Machine {
    disk: FaultyDisk,
    stores: Arc<Mutex<BTreeMap<PathBuf, MemKv>>>,
}

impl Machine {
    fn new() -> Self {
        Self { disk: FaultyDisk::new(1), stores: Arc::default() }
    }

    /// `None` is a release that knows no shelf.
    fn open(&self, shelf: Option<(&str, bool)>) -> Result<Engine> {
        let shelf = shelf.map(|(dir, is_used)| IndexShelf { dir: dir.into(), is_used });
        let Self { disk, stores } = self.clone();
        let open_kv = move |path: &Path| {
            let mut stores = stores.lock().unwrap();
            if !disk.exists(&path.join("CURRENT")) {
                disk.create_dir_durably(path)?;
                disk.write_atomic(&path.join("CURRENT"), b"")?;
                stores.insert(path.to_owned(), MemKv::new(1));
            }
            let kv = stores.entry(path.to_owned()).or_insert_with(|| MemKv::new(1));
            Ok(Arc::new(kv.clone()) as Arc<dyn Kv>)
        };
        open_engine(
            &environment(&self.disk),
            DiskConfig { shelf, segment_size: 5 << 10, ..config() },
            open_kv,
        )
    }

    /// Checks that it has exactly these shards. Returns whether that took a rebuild.
    #[track_caller]
    fn check(&self, shelf: Option<(&str, bool)>, shards: std::ops::Range<u64>) -> (Engine, bool) {
        let mut engine = self.open(shelf).unwrap();
        let is_rebuilt = engine.shared.index.mode() != Mode::Ready;
        restore(&mut engine).unwrap();
        assert_eq!((count(&engine), engine.shared.status().damage.lost), (shards.end - shards.start, 0));
        shards.for_each(|n| assert_eq!(read(&engine, n).unwrap(), payload(n)));
        (engine, is_rebuilt)
    }

    fn filled(shelf: Option<(&str, bool)>) -> Self {
        let machine = Self::new();
        let mut engine = machine.open(shelf).unwrap();
        (1..16).for_each(|n| assert_eq!(engine.commit(&[put(n)]), [Ok(())]));
        machine
    }
}

const APART: Option<(&str, bool)> = Some(("/ssd", true));
const ON_DISK: Option<(&str, bool)> = Some(("/ssd", false));

fn delete_and_compact(engine: &mut Engine, shards: std::ops::Range<u64>) {
    shards.for_each(|n| assert_eq!(engine.commit(&[Change::Delete { key: key(n) }]), [Ok(())]));
    compact(engine, 1).unwrap();
}

#[test]
fn an_index_moves_there_and_back_without_a_rebuild() {
    let machine = Machine::filled(None);
    for shelf in [APART, APART, ON_DISK, APART, ON_DISK, None] {
        assert!(!machine.check(shelf, 1..16).1, "{shelf:?}");
        assert_eq!(machine.disk.exists(Path::new("/disk/index")), shelf != APART);
        assert_eq!(machine.disk.read_dir(Path::new("/ssd")).unwrap().len(), usize::from(shelf == APART));
    }
}

#[test]
fn a_move_survives_a_power_cut_at_any_step() {
    for (from, to) in [(ON_DISK, APART), (APART, ON_DISK)] {
        for step in 0.. {
            let machine = Machine::filled(from);
            machine.disk.cut_after(step, step % 2 == 0);
            let _ = machine.open(to);
            let is_cut = machine.disk.is_cut();
            machine.disk.restart();
            machine.check(if step % 3 == 0 { from } else { to }, 1..16);
            if !is_cut {
                break;
            }
        }
    }
}

#[test]
fn an_index_is_not_used_after_the_disk_has_worked_with_another() {
    for other in [None, Some(("/another node", true))] {
        let machine = Machine::filled(APART);
        let (mut engine, is_rebuilt) = machine.check(other, 1..16);
        assert!(is_rebuilt);
        delete_and_compact(&mut engine, 1..10);
        drop(engine);
        machine.check(APART, 10..16);
    }
}

#[test]
fn a_lost_index_is_rebuilt_in_its_place() {
    let machine = Machine::filled(APART);
    machine.disk.remove_dir_all(Path::new("/ssd")).unwrap();
    assert!(machine.check(APART, 1..16).1);
    assert!(!machine.check(APART, 1..16).1);
}

/// The data directory is put back to an earlier state.
#[test]
fn an_index_that_does_not_fit_its_disk_is_rebuilt() {
    let (machine, earlier) = (Machine::filled(APART), Tables::new(Arc::new(MemKv::new(2))));
    let mut engine = machine.open(APART).unwrap();
    let tables = engine.shared.index.tables();
    tables.copy_to(&earlier).unwrap();
    delete_and_compact(&mut engine, 1..10);
    drop(engine);
    earlier.copy_to(&tables).unwrap();
    assert!(machine.check(APART, 10..16).1);
}
