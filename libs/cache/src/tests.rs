//! The cache on a simulated disk.

use env::disk::SimDisk;

use super::*;

fn open(disk: &Arc<SimDisk>, blocks: u64) -> DiskCache {
    let (dir, capacity) = ("/cache".into(), blocks * BLOCK_SIZE);
    DiskCache::open(disk.clone(), CacheConfig { dir, is_sharded: false, capacity, block_size: BLOCK_SIZE })
        .unwrap()
}

/// Returns the evicted files.
fn put(cache: &DiskCache, number: u8) -> io::Result<Vec<u8>> {
    let mut evicted = Vec::new();
    cache.put([number; 32], b"x", Admission::Direct, |name| evicted.push(name[0])).map(|()| evicted)
}

/// The index and the directory both have exactly these files.
#[track_caller]
fn check(cache: &DiskCache, want: &[u8]) {
    assert_eq!(Vec::from_iter((0..10).filter(|number| cache.contains(&[*number; 32]))), want);
    assert_eq!(
        BTreeSet::from_iter(cache.list().iter().map(|(name, _)| name[0])),
        want.iter().copied().collect()
    );
    assert_eq!(cache.usage(), (want.len() as u64 * BLOCK_SIZE, want.len()));
}

#[test]
fn the_least_recently_used_unpinned_file_goes() {
    let cache = open(&Arc::new(SimDisk::new(0)), 3);
    cache.pin([0; 32]);
    assert!((0..3).all(|number| put(&cache, number).unwrap().is_empty()));
    assert!(cache.touch(&[1; 32], &(0..1)));
    assert_eq!(put(&cache, 3).unwrap(), [2]);
    check(&cache, &[0, 1, 3]);
    cache.retain_pins(&BTreeSet::new());
    assert!((4..7).all(|number| put(&cache, number).unwrap().len() == 1));
    check(&cache, &[4, 5, 6]);
}

#[test]
fn a_damaged_file_is_a_miss_and_keeps_its_pin() {
    let cache = open(&Arc::new(SimDisk::new(0)), 1);
    put(&cache, 1).unwrap();
    cache.pin([1; 32]);
    assert_eq!(cache.read(&[1; 32], io::Result::Ok).unwrap(), b"x");
    assert!(cache.read(&[1; 32], |_| Err::<(), _>(io::Error::other("damaged"))).is_err());
    check(&cache, &[]);
    put(&cache, 1).unwrap();
    assert_eq!(put(&cache, 2).unwrap_err().kind(), io::ErrorKind::StorageFull);
    check(&cache, &[1]);
}

#[test]
fn pinned_files_survive_a_restart_with_less_space() {
    let disk = Arc::new(SimDisk::new(0));
    let cache = open(&disk, 4);
    assert!((0..4).all(|number| put(&cache, number).is_ok()));
    let cache = open(&disk, 1);
    [0, 1, 9].into_iter().for_each(|number| cache.pin([number; 32]));
    assert_eq!(put(&cache, 9).unwrap(), [2, 3]);
    check(&cache, &[0, 1, 9]);
}
