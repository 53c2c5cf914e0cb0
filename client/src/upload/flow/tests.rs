//! Goal: the drivers execute every plan step and lose no result. Method: uploads and downloads against an
//! in-memory fake cluster that verifies receipts and tickets like the real one.

pub(crate) mod fake;

use std::path::Path as LocalPath;

use chunk::split::SplitRule;
use env::Disk;
use env::disk::SimDisk;
use futures::{StreamExt, TryStreamExt};
use types::limits::MIB;
use types::{ErrorKind, Path};

use super::*;
use crate::{Download, FileState, download_file};
use fake::{FakeCluster, noise};

const SOURCE: &str = "/source";
const TARGET: &str = "/target";

fn chunk_count(bytes: &[u8]) -> usize {
    SplitRule::for_size(bytes.len() as u64).split(bytes.to_vec().into()).count()
}

/// Stores and fetches a file of these bytes; returns how many chunks and nodes were sent.
async fn round_trip(bytes: &[u8]) -> usize {
    let fake = FakeCluster::start().await;
    let path = Path::parse("/f").unwrap();
    fake.write(SOURCE, bytes);
    let stored = fake.uploader.upload_file(LocalPath::new(SOURCE), &path, &FileState::Absent).await.unwrap();
    assert_eq!((stored.size, stored.seq.is_some()), (bytes.len() as u64, true));
    assert_eq!(fake.bytes_done(), bytes.len() as u64);
    let sent = fake.sent();

    let seen = FileState::of(&path, fake.namespace.stat(&path).await.unwrap()).unwrap();
    let again = fake.uploader.upload_file(LocalPath::new(SOURCE), &path, &seen).await.unwrap();
    assert_eq!((again.version, again.seq), (stored.version, None));
    assert_eq!(fake.sent(), sent, "nothing is sent again");
    assert_eq!(fake.progress.files_done.load(Ordering::Relaxed), 2);
    assert_eq!(fake.progress.files_unchanged.load(Ordering::Relaxed), 1);

    fake.write(TARGET, b"what was there before, and longer than some");
    let size = fake.download(&path, TARGET).await.unwrap();
    assert_eq!(size, bytes.len() as u64);
    assert!(fake.disk.read(LocalPath::new(TARGET)).unwrap() == bytes, "other bytes came back");
    assert_eq!(fake.disk.read_dir(LocalPath::new("/")).unwrap(), ["source", "target"]);
    assert_eq!(fake.bytes_done(), 3 * bytes.len() as u64);
    sent
}

#[tokio::test]
async fn small_files_travel_in_their_commit() {
    for size in [0, 1, 4096] {
        assert_eq!(round_trip(&noise(size)).await, 0, "{size} bytes");
    }
}

#[tokio::test]
async fn files_of_few_chunks() {
    assert_eq!(round_trip(&noise(4097)).await, 1);
    let bytes = noise(3 * MIB);
    assert_eq!(round_trip(&bytes).await, chunk_count(&bytes));
}

#[tokio::test]
async fn a_file_larger_than_the_window_becomes_a_tree() {
    let sent = round_trip(&noise(40 * MIB)).await;
    assert!(sent > 65, "{sent} chunks and nodes");
}

#[tokio::test]
async fn existing_chunks_are_not_sent() {
    let fake = FakeCluster::start().await;
    let (short, long) = (noise(3 * MIB), noise(5 * MIB));
    fake.write(SOURCE, &short);
    fake.put("/a").await.unwrap();
    assert_eq!(fake.sent(), chunk_count(&short));
    fake.write(SOURCE, &long);
    fake.put("/b").await.unwrap();
    assert_eq!(fake.sent(), chunk_count(&long) + 1, "all but the last chunk of the short file were there");
}

/// Concurrent uploads share the chunks that any of them sends.
#[tokio::test]
async fn equal_files_at_the_same_time_are_sent_once() {
    let fake = FakeCluster::start().await;
    let bytes = noise(MIB);
    fake.write(SOURCE, &bytes);
    let paths: Vec<String> = (0..64).map(|n| format!("/{n}")).collect();
    futures::future::try_join_all(paths.iter().map(|path| fake.put(path))).await.unwrap();
    assert_eq!(fake.sent(), chunk_count(&bytes));
}

#[tokio::test]
async fn ranges_return_the_right_bytes() {
    let fake = FakeCluster::start().await;
    let bytes = noise(2 * MIB);
    fake.write(SOURCE, &bytes);
    fake.put("/f").await.unwrap();
    let opened = fake.namespace.open_version(&Path::parse("/f").unwrap(), None).await.unwrap();
    let open = async |range| Download::open(fake.blocks.clone(), opened.clone(), range).await.unwrap();
    assert_eq!(open(0..1).await.size(), bytes.len() as u64);
    let few: Vec<Bytes> = open(100..200).await.read(0..u64::MAX).try_collect().await.unwrap();
    assert!(few.concat() == bytes[100..200], "no more than was opened");
    for (start, end) in
        [(0, 1), (500_000, 500_001), (7, 1_500_000), (0, u64::MAX), (2 << 20, u64::MAX), (9, 9)]
    {
        let parts: Vec<Bytes> = open(start..end).await.read(start..end).try_collect().await.unwrap();
        let end = (end as usize).min(bytes.len());
        assert!(parts.concat() == bytes[start as usize..end], "{start}..{end}");
        assert!(parts.iter().all(|part| !part.is_empty()));
    }
}

#[tokio::test]
async fn a_file_that_changes_once_is_stored_after_the_change() {
    let fake = FakeCluster::start().await;
    fake.write(SOURCE, &noise(MIB));
    fake.when_a_chunk_arrives(1, |disk| append(disk, b"one more line"));
    fake.put("/f").await.unwrap();
    fake.download(&Path::parse("/f").unwrap(), TARGET).await.unwrap();
    let stored = fake.disk.read(LocalPath::new(TARGET)).unwrap();
    assert!(stored == fake.disk.read(LocalPath::new(SOURCE)).unwrap());
    assert!(stored.ends_with(b"one more line"));
}

#[tokio::test]
async fn a_file_that_keeps_changing_is_refused() {
    let fake = FakeCluster::start().await;
    fake.write(SOURCE, &noise(10_000));
    fake.when_a_chunk_arrives(usize::MAX, |disk| append(disk, b"."));
    let error = fake.put("/f").await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Conflict);
    assert!(error.message().starts_with("/source: it keeps changing while being read"), "{error}");
    assert_eq!(fake.sent(), 3);
    assert_eq!(fake.namespace.stat(&Path::parse("/f").unwrap()).await.unwrap(), None);
}

fn append(disk: &SimDisk, bytes: &[u8]) {
    let file = disk.open(LocalPath::new(SOURCE), env::OpenMode::ReadWrite).unwrap();
    file.write_at(&[bytes], file.len().unwrap()).unwrap();
}

#[tokio::test]
async fn errors_end_an_upload_and_name_the_file() {
    let fake = FakeCluster::start().await;
    let error = fake.put("/f").await.unwrap_err();
    assert_eq!((error.kind(), error.message().starts_with("/source: ")), (ErrorKind::NotFound, true));
    fake.write(SOURCE, &noise(40 * MIB));
    fake.disk.fail_reads(LocalPath::new(SOURCE));
    assert!(fake.put("/f").await.unwrap_err().message().starts_with("/source: "));
}

#[tokio::test]
async fn a_failed_store_ends_an_upload_with_work_in_flight() {
    let fake = FakeCluster::start().await;
    fake.write(SOURCE, &noise(40 * MIB));
    fake.refuse_chunks_after(20);
    assert_eq!(fake.put("/f").await.unwrap_err().kind(), ErrorKind::Denied);
    fake.refuse_chunks_after(usize::MAX);
    fake.put("/f").await.unwrap();
}

#[tokio::test]
async fn uploads_share_the_window() {
    let fake = FakeCluster::start().await;
    for n in 0..8 {
        fake.write(&format!("/source{n}"), &noise(8 * MIB + n));
    }
    let (uploader, absent) = (&fake.uploader, FileState::Absent);
    futures::stream::iter(0..8)
        .for_each_concurrent(None, |n| {
            let absent = &absent;
            async move {
                let (source, path) = (format!("/source{n}"), Path::parse(&format!("/f{n}")).unwrap());
                uploader.upload_file(LocalPath::new(&source), &path, absent).await.unwrap();
            }
        })
        .await;
    assert_eq!(fake.bytes_done(), 8 * 8 * MIB as u64 + 28);
    assert_eq!(uploader.window.available_permits(), types::limits::UPLOAD_WINDOW_SIZE);
}

#[tokio::test]
async fn transfers_can_be_spawned() {
    let fake = std::sync::Arc::new(FakeCluster::start().await);
    fake.write(SOURCE, &noise(MIB));
    let task = env::task::spawn({
        let fake = fake.clone();
        async move {
            fake.put("/f").await?;
            let opened = fake.namespace.open_version(&Path::parse("/f")?, None).await?;
            let download = Download::open(fake.blocks.clone(), opened, 0..u64::MAX).await?;
            let size =
                download.read(0..u64::MAX).try_fold(0, |sum, part| async move { Ok(sum + part.len()) });
            let size = size.await?;
            let opened = fake.namespace.open_version(&Path::parse("/f")?, None).await?;
            let disk = fake.disk.clone();
            let written =
                download_file(disk, fake.blocks.clone(), opened, LocalPath::new(TARGET), &fake.progress);
            Ok::<_, types::Error>((size, written.await?))
        }
    });
    assert_eq!(task.await.unwrap().unwrap(), (MIB, MIB as u64));
}
