//! Goal: compaction reclaims deleted shards' space but keeps live data and the records of deletions and
//! losses (I-ACK, I-DISK). Method: small one-record segments, some deleted, damaged or read concurrently;
//! then every read path is checked with and without the index.

use std::path::{Path, PathBuf};

use types::ErrorKind;

use super::faulty::{EIO, EMFILE, Op};
use super::*;
use crate::compaction_state::CompactionJob;
use crate::index::ShardState;
use crate::segment;
use crate::{Compacted, DiskCondition, DiskStore};

fn segment_path(number: u32) -> PathBuf {
    segment::path(Path::new("/disk"), number)
}

fn segments(disk: &FaultyDisk) -> Vec<u32> {
    segment::list(&disk.sim, Path::new("/disk")).unwrap()
}

fn size(disk: &FaultyDisk, number: u32) -> u64 {
    env::Disk::metadata(&disk.sim, &segment_path(number)).unwrap().size
}

/// Records 1 to `count`, each in a segment of its own with the same number.
fn filled(count: u64) -> (FaultyDisk, MemKv, Engine) {
    let (disk, kv) = (FaultyDisk::new(1), MemKv::new(1));
    let mut engine = open(&disk, &kv).unwrap();
    engine.segment_size = 4200;
    for n in 1..=count {
        assert_eq!(engine.commit(&[put(n)]), [Ok(())]);
    }
    assert_eq!(segments(&disk), Vec::from_iter(1..=u32::try_from(count).unwrap()));
    (disk, kv, engine)
}

fn delete(engine: &mut Engine, numbers: &[u64]) {
    let changes: Vec<Change> = numbers.iter().map(|n| Change::Delete { key: key(*n) }).collect();
    assert_eq!(engine.commit(&changes), vec![Ok(()); numbers.len()]);
}

/// Asserts exactly which shards are stored and lost, and checks the counters.
#[track_caller]
fn check(engine: &Engine, stored: &[u64], lost: &[u64], when: &str) {
    for n in 1..40 {
        let known = engine.shared.known(&key(n)).unwrap();
        match known {
            ShardState::Stored(_) => assert_eq!(read(engine, n).unwrap(), payload(n), "{when}: {n}"),
            ShardState::Lost(loss) => assert_eq!(loss.meta, meta(n), "{when}: {n}"),
            _ => {}
        }
        assert_eq!(matches!(known, ShardState::Stored(_)), stored.contains(&n), "{when}: {n} is {known:?}");
        assert_eq!(matches!(known, ShardState::Lost(_)), lost.contains(&n), "{when}: {n} is {known:?}");
    }
    check_usage(engine, when);
}

/// Checks now, after a restart, and without the index. Returns the last engine.
#[track_caller]
fn check_always(disk: &FaultyDisk, kv: &MemKv, engine: Engine, stored: &[u64], lost: &[u64]) -> Engine {
    check(&engine, stored, lost, "now");
    drop(engine);
    disk.restart();
    check(&open(disk, kv).unwrap(), stored, lost, "opened again");
    let engine = open(disk, &MemKv::new(7)).unwrap();
    check(&engine, stored, lost, "rebuilt");
    engine
}

#[test]
fn space_is_reclaimed() {
    let (disk, kv, mut engine) = filled(12);
    delete(&mut engine, &[1, 2, 3, 5, 8, 12]);
    let before = engine.shared.status().totals.garbage;
    assert!(before > 6 * 120);
    compact(&mut engine, 50).unwrap();
    assert_eq!(engine.shared.status().totals.garbage, 0);
    // Full segments stay. The other segments' tombstones were dropped with them.
    let left = segments(&disk);
    assert!(left.starts_with(&[4, 6, 7, 9, 10, 11]) && left.len() <= 8, "{left:?}");
    let engine = check_always(&disk, &kv, engine, &[4, 6, 7, 9, 10, 11], &[]);
    assert_eq!(
        engine.shared.status().damage.quarantined,
        0,
        "a deliberately removed segment does not count as missing"
    );
}

#[test]
fn live_records_move_when_enough_of_their_segment_is_dead() {
    let (disk, kv) = (FaultyDisk::new(1), MemKv::new(1));
    let mut engine = open(&disk, &kv).unwrap();
    engine.segment_size = 1 << 20;
    let all: Vec<u64> = (1..=30).collect();
    for n in &all {
        assert_eq!(engine.commit(&[put(*n)]), [Ok(())]);
    }
    delete(&mut engine, &all[..10]);
    let garbage = engine.shared.status().totals.garbage;
    compact(&mut engine, 95).unwrap();
    assert_eq!((segments(&disk), engine.shared.status().totals.garbage), (vec![1], garbage));
    // The active segment is compacted too, in steps of any size.
    let mut steps = 0;
    while !compact_a_bit(&mut engine, 1, 1).unwrap() {
        steps += 1;
    }
    assert!(steps > 20, "{steps}");
    assert_eq!((segments(&disk), engine.shared.status().totals.garbage), (vec![2], 0));
    check_always(&disk, &kv, engine, &all[10..], &[]);
}

/// Shard 1 is deleted, but its record is in a segment worth keeping. Its tombstone is always in one that gets
/// compacted.
#[test]
fn tombstones_last_as_long_as_their_targets() {
    let (disk, kv) = (FaultyDisk::new(1), MemKv::new(1));
    let mut engine = open(&disk, &kv).unwrap();
    let roll = |engine: &mut Engine| {
        let segment = engine.active.number;
        assert_eq!(engine.commit(&[Change::Roll { segment }]), [Ok(())]);
    };
    assert_eq!(engine.commit(&[put(1), put(17)]), [Ok(()), Ok(())]);
    roll(&mut engine);
    delete(&mut engine, &[1]);
    for n in 2..6 {
        assert_eq!(engine.commit(&[put(n)]), [Ok(())]);
        roll(&mut engine);
        delete(&mut engine, &[n]);
        let emptied = segments(&disk)[1];
        compact(&mut engine, 5).unwrap();
        assert!(segments(&disk)[0] == 1 && !segments(&disk).contains(&emptied), "{:?}", segments(&disk));
        check(&engine, &[17], &[], "now");
        let lost = FaultyDisk::of(disk.sim.after_crash(&env::Random::seeded(n)));
        check(&open(&lost, &MemKv::new(7)).unwrap(), &[17], &[], "rebuilt");
    }
    // Once that record is gone, the tombstone is dropped too.
    delete(&mut engine, &[17]);
    compact(&mut engine, 1).unwrap();
    let totals = engine.shared.status().totals;
    assert_eq!((segments(&disk).len(), totals), (1, Totals::default()));
    check_always(&disk, &kv, engine, &[], &[]);
}

/// A segment full of needed tombstones is not garbage, and is not rewritten repeatedly.
#[test]
fn needed_tombstones_are_left_alone() {
    let (disk, kv) = (FaultyDisk::new(1), MemKv::new(1));
    let mut engine = open(&disk, &kv).unwrap();
    let all: Vec<u64> = (1..=16).collect();
    let puts: Vec<Change> = all.iter().chain(&[17]).map(|n| put(*n)).collect();
    assert!(engine.commit(&puts).iter().all(Result::is_ok));
    assert_eq!(engine.commit(&[Change::Roll { segment: 1 }]), [Ok(())]);
    delete(&mut engine, &all);
    compact(&mut engine, 20).unwrap();
    assert_eq!(segments(&disk), [1, 2]);
    delete(&mut engine, &[17]);
    compact(&mut engine, 20).unwrap();
    assert_eq!(segments(&disk), [3], "{:?}", engine.shared.index.tables().segments());
    check_always(&disk, &kv, engine, &[], &[]);
}

/// Every kind of damage to a record in a segment being compacted.
#[test]
fn damaged_records_are_lost_and_the_rest_is_moved() {
    for (at, is_sealed) in [(110, true), (110, false), (20, true), (20, false)] {
        let (disk, kv) = (FaultyDisk::new(1), MemKv::new(1));
        let mut engine = open(&disk, &kv).unwrap();
        for n in 1..9 {
            assert_eq!(engine.commit(&[put(n)]), [Ok(())]);
        }
        assert_eq!(engine.commit(&[Change::Roll { segment: 1 }]), [Ok(())]);
        if is_sealed {
            seal::seal_all(&engine.shared);
        }
        delete(&mut engine, &[1]);
        let ShardState::Stored(entry) = engine.shared.known(&key(4)).unwrap() else { panic!() };
        disk.sim.flip_bit(&segment_path(1), u64::from(entry.offset) + at, 2);
        compact(&mut engine, 1).unwrap();
        assert_eq!(segments(&disk), [1, 2], "{at}, sealed: {is_sealed}");
        check(&engine, &[2, 3, 5, 6, 7, 8], &[4], "compacted");
        // The damaged record stays until the shard is stored again.
        drop(engine);
        disk.restart();
        let mut engine = open(&disk, &kv).unwrap();
        compact(&mut engine, 0).unwrap();
        assert_eq!(engine.shared.known(&key(4)).unwrap().record(), Some(entry));
        check(&engine, &[2, 3, 5, 6, 7, 8], &[4], "opened again");
        assert_eq!(engine.commit(&[put(4)]), [Ok(())]);
        compact(&mut engine, 0).unwrap();
        assert!(!segments(&disk).contains(&1));
        check_always(&disk, &kv, engine, &[2, 3, 4, 5, 6, 7, 8], &[]);
    }
}

#[test]
fn a_distrusted_shard_stays_lost_wherever_its_marker_moves() {
    let (disk, kv, mut engine) = filled(3);
    engine.segment_size = 1 << 20;
    assert_eq!(engine.commit(&[Change::Distrust { key: key(2) }]), [Ok(())]);
    delete(&mut engine, &[3]);
    compact(&mut engine, 1).unwrap();
    assert!(!segments(&disk).contains(&2) && !segments(&disk).contains(&3), "{:?}", segments(&disk));
    check_always(&disk, &kv, engine, &[1], &[2]);
}

/// On a full disk only the end of a segment is moved and cut off.
#[test]
fn an_unreadable_end_is_not_cut_off() {
    for at in [20, 110] {
        let (disk, kv) = (FaultyDisk::new(1), MemKv::new(1));
        let mut engine = open(&disk, &kv).unwrap();
        assert_eq!(engine.commit(&[put(1), put(2)]), [Ok(()), Ok(())]);
        assert_eq!(engine.commit(&[Change::Roll { segment: 1 }]), [Ok(())]);
        let tables = engine.shared.index.tables();
        let start = u64::from(tables.entry(&key(2)).unwrap().unwrap().offset);
        disk.make_unreadable(&segment_path(1), start + at..start + at + 1);
        engine.shared.compaction().job =
            Some(CompactionJob { tables, segment: 1, start, offset: start, others: vec![1, 2] });
        assert_eq!(compact(&mut engine, 50).is_ok(), at == 110);
        disk.make_unreadable(&segment_path(1), 0..0);
        let entry = engine.shared.known(&key(2)).unwrap().record().unwrap();
        assert_eq!(read_record(&engine.shared, &key(2), &entry, None), Ok(payload(2)), "{at}");
    }
}

/// Deleting a segment's last record during the search for its others leaves the index valid.
#[test]
fn concurrently_deleted_records_are_not_reported_missing() {
    let (disk, kv, mut engine) = filled(2);
    let tables = engine.shared.index.tables();
    let counted = tables.usage(1).unwrap().unwrap();
    delete(&mut engine, &[1]);
    let start = segment::SEGMENT_HEADER_SIZE;
    let job = CompactionJob { tables, segment: 1, start, offset: start, others: vec![2] };
    let batch = compact::next_batch(&engine.shared, job, counted, u64::MAX).unwrap();
    assert!(batch.changes.is_empty(), "{batch:?}");
    check_always(&disk, &kv, engine, &[2], &[]);
}

/// A segment with a damaged header gets no footer, so only the next segment records where it ends.
#[test]
fn the_end_of_a_segment_without_a_footer_stays_known() {
    let (disk, kv, engine) = filled(5);
    disk.sim.flip_bit(&segment_path(2), 4096 + 20, 1);
    drop(engine); // It knows the headers.
    let mut engine = open(&disk, &kv).unwrap();
    delete(&mut engine, &[3]);
    compact(&mut engine, 50).unwrap();
    assert_eq!(size(&disk, 3), segment::SEGMENT_HEADER_SIZE);
    drop(engine);
    let engine = open(&disk, &MemKv::new(2)).unwrap();
    assert_eq!(engine.shared.status().damage.quarantined, 1, "only the record, not what follows it");
    drop(engine);
    let mut engine = open(&disk, &kv).unwrap();
    delete(&mut engine, &[2]);
    compact(&mut engine, 50).unwrap();
    assert!(!segments(&disk).contains(&2) && !segments(&disk).contains(&3), "{:?}", segments(&disk));
    check(&engine, &[1, 4, 5], &[], "in the end");
}

#[test]
fn a_lost_segment_is_detected_among_compacted_ones() {
    let (disk, kv, mut engine) = filled(8);
    delete(&mut engine, &[2, 5]);
    compact(&mut engine, 50).unwrap();
    drop(engine);
    env::Disk::remove_file(&disk.sim, &segment_path(4)).unwrap();
    for when in ["opened", "opened again"] {
        let engine = open(&disk, &kv).unwrap();
        check(&engine, &[1, 3, 6, 7, 8], &[4], when);
        assert_eq!(engine.shared.status().damage.quarantined, 1, "{when}");
    }
}

/// A reader looks up a record before its segment is removed, and reads afterwards.
#[test]
fn a_late_reader_must_repeat_its_lookup() {
    let (disk, _, mut engine) = filled(3);
    assert_eq!(engine.commit(&[put(4), put(5)]), [Ok(()), Ok(())]);
    let ShardState::Stored(old) = engine.shared.known(&key(4)).unwrap() else { panic!() };
    delete(&mut engine, &[5]);
    compact(&mut engine, 1).unwrap();
    assert!(!segments(&disk).contains(&old.segment));
    let late = read_record(&engine.shared, &key(4), &old, None);
    assert_eq!(late.unwrap_err().kind(), ErrorKind::Conflict);
    assert_eq!(engine.shared.health.failures(), crate::DiskFailures::default());
    assert_eq!(read(&engine, 4).unwrap(), payload(4));
}

#[test]
fn an_unopenable_segment_is_left_alone() {
    let (disk, _, mut engine) = filled(4);
    delete(&mut engine, &[2, 3]);
    engine.shared.files.close(2);
    disk.make_unopenable(&segment_path(2));
    compact(&mut engine, 50).unwrap();
    // Enough of the next segment remains to record where that one ends.
    let left = segments(&disk);
    assert!(left.starts_with(&[1, 2, 3, 4]) && left.len() <= 6, "{left:?}");
    assert_eq!(size(&disk, 3), segment::SEGMENT_HEADER_SIZE);
    // A media error during removal is fatal, as for any write.
    delete(&mut engine, &[1]);
    disk.fail_next(Op::SyncDir, &[EIO]);
    assert_eq!(compact(&mut engine, 50).unwrap_err().kind(), ErrorKind::Unavailable);
    assert!(engine.shared.is_read_only());
    check(&engine, &[4], &[], "read-only");
}

fn store(disk: &FaultyDisk, kv: &MemKv, segment_size: u64) -> Arc<DiskStore> {
    let (kv, config) = (kv.clone(), DiskConfig { segment_size, ..config() });
    DiskStore::open(&environment(disk), config, move |_| Ok(Arc::new(kv.clone()) as Arc<dyn Kv>)).unwrap()
}

async fn compact_all(store: &DiskStore, budget: u64, percent: u8) -> Compacted {
    let mut all = Compacted::default();
    while !all.is_done {
        let Compacted { copied, freed, is_done } = store.compact_step(budget, percent).await.unwrap();
        all = Compacted { copied: all.copied + copied, freed: all.freed + freed, is_done };
    }
    all
}

/// Until a removal is durable, tombstones for that segment's records are still needed.
#[test]
fn a_removal_that_is_interrupted_is_finished() {
    let (disk, kv, mut engine) = filled(3);
    engine.segment_size = 1 << 20;
    delete(&mut engine, &[1]);
    disk.fail_next(Op::SyncDir, &[EMFILE]);
    assert!(compact(&mut engine, 50).is_err() && !engine.shared.is_read_only());
    assert_eq!(segments(&disk)[0], 2);
    compact(&mut engine, 0).unwrap();
    check_always(&disk, &kv, engine, &[2, 3], &[]);
}

/// Shards are read, written and deleted during compaction.
#[tokio::test]
async fn readers_and_writers_do_not_notice() {
    let (disk, kv) = (FaultyDisk::new(1), MemKv::new(1));
    let store = store(&disk, &kv, 20 << 10);
    let put = async |n: u64| store.put_shard(key(n), meta(n), payload(n), None, Purpose::Store).await;
    for n in 0..200 {
        put(n).await.unwrap();
    }
    let read = async {
        for n in (0..200).filter(|n| n % 3 != 0).cycle().take(3000) {
            let found = store.get_shard(key(n).chunk, Some(key(n).slot), Some(key(n).generation), None).await;
            assert_eq!(found.unwrap().bytes, payload(n), "{n}");
        }
    };
    let write = async {
        for n in (0..200).filter(|n| n % 3 == 0).cycle().take(400) {
            store.delete(key(n)).await.unwrap();
            put(n).await.unwrap();
            store.delete(key(n)).await.unwrap();
        }
    };
    let compact = async {
        for _ in 0..300 {
            store.compact_step(3000, 10).await.unwrap();
        }
    };
    futures::join!(read, write, compact);
    let freed = compact_all(&store, 10_000, 10).await.freed;
    let stats = store.stats().unwrap();
    assert_eq!((stats.quarantined, stats.lost, stats.records), (0, 0, 133), "{freed}");
    assert!(stats.garbage * 10 <= stats.bytes, "{stats:?}");
    assert_eq!(stats.failures, crate::DiskFailures::default());
    let progress = store.scrub_step(u64::MAX).await.unwrap();
    assert_eq!((progress.found, progress.passes), (0, 1));
}

#[tokio::test]
async fn a_full_disk_reclaims_space() {
    let (disk, kv) = (FaultyDisk::new(1), MemKv::new(1));
    disk.sim.set_capacity(4 << 20);
    let store = store(&disk, &kv, 256 << 10);
    let bytes = Bytes::from(vec![7; 10_000]);
    let put = async |n: u64, purpose| store.put_shard(key(n), meta(n), bytes.clone(), None, purpose).await;
    let mut count = 0;
    while put(count, Purpose::Repair).await.is_ok() {
        count += 1;
    }
    // Even the reported free space is unavailable.
    disk.no_space_at(1);
    assert!(store.delete(key(0)).await.is_err());
    assert_eq!(store.stats().unwrap().state, DiskCondition::Full);
    assert_eq!(
        store.compact_step(u64::MAX, 1).await.unwrap(),
        Compacted { is_done: true, ..Compacted::default() }
    );
    // Delete every other shard: no segment is empty, and there is no space to copy one's live data.
    for n in (0..count).step_by(2) {
        store.delete(key(n)).await.unwrap();
    }
    let done = compact_all(&store, 50_000, 25).await;
    assert!(done.copied > 1 << 20 && done.freed > 3 << 20, "{done:?}");
    let stats = store.stats().unwrap();
    assert!(stats.state == DiskCondition::Healthy && stats.free > 3 << 19, "{stats:?}");
    assert_eq!(stats.records, count / 2);
    put(1000, Purpose::Store).await.unwrap();
}

/// Writers take all that they may between any two steps.
#[tokio::test]
async fn writers_cannot_take_the_space_that_compaction_needs() {
    let (disk, kv) = (FaultyDisk::new(1), MemKv::new(1));
    let store = store(&disk, &kv, 1 << 30);
    let bytes = Bytes::from(vec![7; 1 << 20]);
    let put = async |n: u64| store.put_shard(key(n), meta(n), bytes.clone(), None, Purpose::Store).await;
    for n in 0..20 {
        put(n).await.unwrap();
    }
    for n in 0..8 {
        store.delete(key(n)).await.unwrap();
    }
    // The disk has 128 MiB, of which 15 are free.
    disk.sim.set_capacity(128 << 20);
    let others = environment(&disk).disk.open(Path::new("/others"), env::OpenMode::Create).unwrap();
    others.allocate(store.stats().unwrap().free - (15 << 20)).unwrap();
    let mut next = 100;
    while !store.compact_step(1, 20).await.unwrap().is_done {
        while put(next).await.is_ok() {
            next += 1;
        }
    }
    assert!(store.stats().unwrap().garbage < 1 << 20);
}
