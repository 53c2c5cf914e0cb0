//! Goal: a fault that passes loses nothing (I-DISK). Method: reads fail or return wrong bits while each reader of the
//! disk is at work; afterwards every shard is served again.

use std::path::{Path, PathBuf};

use types::ErrorKind;

use super::faulty::{EIO, Op};
use super::*;
use crate::index::Entry;
use crate::{DiskStore, segment};

const COUNT: u64 = 6;

#[derive(Clone, Copy, Debug)]
enum Glitch {
    Errors,
    Bits,
}

/// Each kind of fault, in headers and in payloads.
const CASES: [(Glitch, u64); 4] =
    [(Glitch::Errors, 20), (Glitch::Errors, 110), (Glitch::Bits, 20), (Glitch::Bits, 110)];

struct Glitching {
    disk: FaultyDisk,
    /// The index as it was before the first shard, and after the last.
    before: MemKv,
    after: MemKv,
    glitch: Glitch,
    offsets: Vec<u64>,
}

fn path() -> PathBuf {
    segment::path(Path::new("/disk"), 1)
}

impl Glitching {
    /// One shard per batch, then the fault at this offset in those from `first` on.
    fn begin((glitch, at): (Glitch, u64), first: u64) -> Self {
        let (disk, after) = (FaultyDisk::new(1), MemKv::new(1));
        let mut engine = open(&disk, &after).unwrap();
        let before = after.after_crash(0);
        (1..=COUNT).for_each(|n| assert_eq!(engine.commit(&[put(n)]), [Ok(())]));
        let entry = |n: u64| -> Entry { engine.shared.index.tables().entry(&key(n)).unwrap().unwrap() };
        let offsets = Vec::from_iter((first..=COUNT).map(|n| u64::from(entry(n).offset) + at));
        for offset in offsets.iter().copied() {
            match glitch {
                Glitch::Errors => disk.make_unreadable(&path(), offset..offset + 1),
                Glitch::Bits => disk.sim.flip_bit(&path(), offset, 1),
            }
        }
        Self { disk, before, after, glitch, offsets }
    }

    fn end(&self) {
        match self.glitch {
            Glitch::Errors => self.disk.make_unreadable(&path(), 0..0),
            Glitch::Bits => {
                self.offsets.iter().for_each(|offset| self.disk.sim.flip_bit(&path(), *offset, 1))
            }
        }
    }

    async fn store(&self, kv: &MemKv) -> Arc<DiskStore> {
        let kv = kv.clone();
        let open_index = move |_: &Path| Ok(Arc::new(kv.clone()) as Arc<dyn Kv>);
        let store = DiskStore::open(&environment(&self.disk), config(), open_index).unwrap();
        store.settled().await;
        store
    }
}

async fn get(store: &DiskStore, n: u64) -> Result<Bytes, ErrorKind> {
    let found = store.get_shard(key(n).chunk, Some(key(n).slot), Some(key(n).generation), None).await;
    found.map(|found| found.bytes).map_err(|error| error.kind())
}

/// Makes garbage, and reclaims all that can be.
async fn churn(store: &DiskStore) {
    store.put_shard(key(30), meta(30), payload(30), None, Purpose::Store).await.unwrap();
    store.delete(key(30)).await.unwrap();
    while !store.compact_step(u64::MAX, 1).await.unwrap().is_done {}
}

async fn check_all_served(store: &DiskStore, when: &str) {
    for n in 1..=COUNT {
        assert_eq!(get(store, n).await, Ok(payload(n)), "{when}: {n}");
        assert!(store.has(key(n)).await.unwrap(), "{when}: {n}");
    }
    let stats = store.stats().unwrap();
    assert_eq!((stats.lost, stats.records), (0, COUNT), "{when}");
}

#[tokio::test]
async fn a_shard_that_reads_well_again_is_served() {
    for case in CASES {
        for finder in ["read", "scrub", "compaction"] {
            let (run, when) = (Glitching::begin(case, 3), format!("{case:?}, {finder}"));
            let store = run.store(&run.after).await;
            match finder {
                "read" => {
                    for n in 3..=COUNT {
                        assert_eq!(get(&store, n).await, Err(ErrorKind::Corrupt), "{when}");
                    }
                }
                "scrub" => assert!(store.scrub_step(u64::MAX).await.unwrap().found > 0, "{when}"),
                _ => {}
            }
            churn(&store).await;
            assert_eq!(store.lost(None, 9).await.unwrap().len(), 4, "{when}");
            let probe = store.get_shard(key(3).chunk, Some(key(3).slot), Some(key(3).generation), Some(0..0));
            assert_eq!(probe.await.unwrap_err().kind(), ErrorKind::Corrupt, "{when}: it counts as missing");
            drop(store);
            let store = run.store(&run.after).await;
            churn(&store).await;
            run.end();
            check_all_served(&store, &when).await;
            drop(store);
            check_all_served(&*run.store(&MemKv::new(2)).await, &when).await;
        }
    }
}

#[tokio::test]
async fn a_read_only_disk_serves_it_again_too() {
    let run = Glitching::begin(CASES[1], COUNT);
    let store = run.store(&run.after).await;
    run.disk.fail_next(Op::Write, &[EIO]);
    store.put_shard(key(30), meta(30), payload(30), None, Purpose::Store).await.unwrap_err();
    assert_eq!(get(&store, COUNT).await, Err(ErrorKind::Corrupt));
    run.end();
    check_all_served(&store, "read-only").await;
}

/// In the last batch, wrong bits look like a torn write.
#[tokio::test]
async fn bad_reads_in_a_replay_or_an_index_rebuild_lose_nothing() {
    for case in CASES {
        for (first, has_index) in [(1, true), (COUNT, true), (1, false), (COUNT, false)] {
            let (run, when) = (Glitching::begin(case, first), format!("{case:?}, {first}, {has_index}"));
            let kv = if has_index { run.before.clone() } else { MemKv::new(2) };
            let store = run.store(&kv).await;
            assert!(get(&store, COUNT).await.is_err(), "{when}");
            store.reread_gaps().await.unwrap();
            churn(&store).await;
            drop(store);
            let store = run.store(&kv).await;
            run.end();
            store.reread_gaps().await.unwrap();
            check_all_served(&store, &when).await;
            assert!(store.reread_gaps().await.unwrap().is_none(), "{when}");
        }
    }
}

#[tokio::test]
async fn a_gap_that_is_given_up_is_reclaimed() {
    let run = Glitching::begin(CASES[2], COUNT);
    let store = run.store(&run.before).await;
    churn(&store).await;
    assert!(env::Disk::exists(&run.disk.sim, &path()));
    let doubt = store.reread_gaps().await.unwrap().unwrap();
    store.give_up_gaps(doubt).await.unwrap();
    churn(&store).await;
    assert_eq!(store.stats().unwrap().records, COUNT - 1);
    assert!(!env::Disk::exists(&run.disk.sim, &path()));
}

#[tokio::test]
async fn a_record_that_the_file_cuts_short_is_truncated() {
    let run = Glitching::begin(CASES[3], COUNT);
    let file = env::Disk::open(&run.disk.sim, &path(), env::OpenMode::ReadWrite).unwrap();
    file.set_len(run.offsets[0]).unwrap();
    let store = run.store(&run.before).await;
    assert_eq!(get(&store, COUNT).await, Err(ErrorKind::NotFound));
    assert_eq!(file.len().unwrap(), run.offsets[0] - CASES[3].1);
}
