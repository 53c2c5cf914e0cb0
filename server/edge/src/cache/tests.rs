//! The cache on a simulated disk.

use env::disk::SimDisk;
use futures::future::{join_all, ready};
use types::Scope;

use super::*;

fn content(n: u8) -> (ChunkKey, Bytes) {
    let bytes = Bytes::from(vec![n; 4000]);
    (chunk::chunk_id(&bytes).within(Scope::FIRST), bytes)
}

fn open(disk: &Arc<SimDisk>, blocks: u64) -> Arc<Cache> {
    Cache::open(disk.clone(), Path::new("/cache"), blocks * BLOCK_SIZE).unwrap()
}

async fn settle(cache: &Arc<Cache>) {
    while Arc::strong_count(cache) > 1 {
        tokio::task::yield_now().await;
    }
}

/// Reads these chunks in turn, and returns how many came from the origin.
async fn misses(cache: &Arc<Cache>, chunks: Range<u8>) -> u64 {
    let before = cache.metrics.origin_reads.get();
    for (chunk, bytes) in chunks.map(content) {
        assert_eq!(cache.read(chunk, 0..u32::MAX, ready(Ok(bytes.clone())).boxed()).await, Ok(bytes));
        settle(cache).await;
    }
    cache.metrics.origin_reads.get() - before
}

#[tokio::test]
async fn concurrent_ranges_share_one_origin_read() {
    let (cache, (chunk, bytes)) = (open(&Arc::new(SimDisk::new(0)), 4), content(1));
    let reads = (0..50).map(|at| cache.read(chunk, at..at + 7, ready(Ok(bytes.clone())).boxed()));
    assert_eq!(join_all(reads).await, vec![Ok(bytes.slice(..7)); 50]);
    settle(&cache).await;
    assert_eq!(cache.metrics.origin_reads.get(), 1);
}

#[tokio::test]
async fn failures_are_not_cached_and_scopes_are_separate() {
    let (cache, (chunk, _)) = (open(&Arc::new(SimDisk::new(0)), 4), content(1));
    let fail = || ready(Err(Error::denied("no"))).boxed();
    assert!(cache.read(chunk, 0..1, fail()).await.is_err());
    assert_eq!(misses(&cache, 1..2).await, 1);
    assert!(cache.read(chunk.id.within(Scope(99)), 0..1, fail()).await.is_err());
}

/// I-BOUND
#[tokio::test]
async fn a_restart_keeps_what_fits() {
    let disk = Arc::new(SimDisk::new(0));
    assert_eq!(misses(&open(&disk, 4), 0..9).await, 9);
    assert_eq!(open(&disk, 9).dir.list().len(), 4);
    assert_eq!(misses(&open(&disk, 4), 5..9).await, 0);
    assert_eq!(open(&disk, 2).dir.list().len(), 2);
}

/// I-READ, even if the file's writer knew its key.
#[tokio::test]
async fn damaged_chunks_are_fetched_again() {
    let disk = Arc::new(SimDisk::new(0));
    let cache = open(&disk, 9);
    misses(&cache, 0..5).await;
    let path = |n| cache.dir.path(&name_of(&content(n).0));
    disk.flip_bit(&path(0), 100, 1);
    disk.write_atomic(&path(1), b"").unwrap();
    disk.write_atomic(&path(2), &encrypt(&content(2).0, content(9).1)).unwrap();
    disk.remove_file(&path(3)).unwrap();
    assert_eq!([misses(&cache, 0..5).await, misses(&cache, 0..5).await], [4, 0]);
    assert_eq!(cache.metrics.damaged.get(), 3);
}

#[tokio::test]
async fn a_full_disk_makes_the_cache_smaller() {
    let disk = Arc::new(SimDisk::new(0));
    let cache = open(&disk, 100);
    disk.set_capacity(0);
    assert_eq!([misses(&cache, 0..2).await, misses(&cache, 0..2).await], [2, 2]);
    disk.set_capacity(3 * BLOCK_SIZE);
    assert_eq!([misses(&cache, 0..9).await, misses(&cache, 7..9).await], [9, 0]);
}

#[test]
fn cache_files_are_frozen() {
    let chunk = chunk::chunk_id(b"edge").within(Scope::FIRST);
    let path = open(&Arc::new(SimDisk::new(0)), 1).dir.path(&name_of(&chunk));
    let text = format!("{}\n{}", path.display(), types::hex(encrypt(&chunk, "edge".into())));
    expect_test::expect![[r#"
        /cache/edge-chunks-1/40/400378d32f1b8554a26dd3fb9b4447216ce5ca14f5ef584eb7adcb15f14ddbc9
        4353534c011000000000000001000000000000000000000000000000000000002820c78569d1df69d400c88c91976cd11c1de26d"#]].assert_eq(&text);
}
