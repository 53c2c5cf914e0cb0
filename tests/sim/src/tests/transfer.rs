//! Goal: `FileTransfers` transfers few bytes, and the right ones even if its hints are wrong. Method: metered
//! devices and a full cluster.

mod device;
mod storm;

use std::ops::Range;

use chunk::manifest::{ChunkRef, Content, Manifest, TreeBuilder};
use chunk::split::SplitRule;
use client::{Basis, Outline, Previous};
use futures::future::join_all;
use proto::Method;
use types::limits::{KIB, MIB};
use types::{Error, VersionId};

use super::regions::in_three_regions;
use super::*;
use device::{Device, Saved, bytes_of, file_of, noise};

/// Runs a scenario with a device that writes and one that reads.
fn with_two_devices(scenario: impl AsyncFnOnce(Device, Device)) {
    in_a_healthy_cluster(async |world, _, _| {
        let device = |number| Device::new(&world, World::client_address(number));
        scenario(device(2).await, device(3).await).await;
    });
}

/// The manifest that one pass over the bytes yields.
fn manifest_of(bytes: &[u8]) -> Manifest {
    let (rule, mut builder) = (SplitRule::for_size(0), TreeBuilder::new());
    let name = |bytes: Bytes| ChunkRef { id: chunk::chunk_id(&bytes), size: bytes.len() as u32 };
    let chunks: Vec<ChunkRef> = rule.split(Bytes::copy_from_slice(bytes)).map(name).collect();
    chunks.iter().for_each(|chunk| builder.push(*chunk));
    let content = if chunks.len() > 64 { builder.finish() } else { Content::Chunks(chunks) };
    Manifest { size: bytes.len() as u64, rule: rule.id, content }
}

/// Bytes whose manifest has several leaves.
fn long_content() -> Vec<u8> {
    let has_two_levels =
        |bytes: &Vec<u8>| matches!(manifest_of(bytes).content, Content::Tree { height: 2, .. });
    (0..).map(|seed| noise(seed, 30 * MIB)).find(has_two_levels).unwrap()
}

fn edited(bytes: &[u8], range: Range<usize>, with: &[u8]) -> Vec<u8> {
    [&bytes[..range.start], with, &bytes[range.end..]].concat()
}

fn basis(bytes: &[u8], outline: &Outline) -> Option<Basis> {
    Some(Basis { file: file_of(bytes), outline: outline.clone() })
}

/// Replaces `old` by `new` on one device and downloads it on the other. Returns the bytes that both exchanged.
async fn sync_edit((writer, reader): (&Device, &Device), (saved, old): (&Saved, &[u8]), new: &[u8]) -> usize {
    drop((writer.traffic(), reader.traffic()));
    let next = writer.save("/f", file_of(new), Some(saved.previous())).await;
    assert_eq!(next.stored.manifest, manifest_of(new), "the chunks do not depend on the previous version");
    reader.check_fetch(&next, basis(old, &saved.stored.outline), new).await;
    writer.traffic().size() + reader.traffic().size()
}

#[test]
fn an_edit_costs_kilobytes() {
    with_two_devices(async |writer, reader| {
        for old in [noise(100, 100 * KIB), noise(101, 2 * MIB), long_content()] {
            let saved = writer.save("/f", file_of(&old), None).await;
            let (end, middle) = (old.len(), old.len() / 2);
            let boundary =
                SplitRule::for_size(0).split(old.clone().into()).next().unwrap().len().min(end - 1);
            for (range, with, size_max) in [
                (middle..middle + 1, &b"x"[..], 24),
                (middle..middle, b"x", 24),
                (0..0, b"x", 24),
                (end..end, b"more", 24),
                // A longer deletion may move a boundary, which changes two chunks.
                (middle..middle + 3000, b"", 48),
                (middle..end, b"", 24),
                (0..0, b"", 12),
                // The byte after a chunk decides where it ends.
                (boundary..boundary + 1, b"x", 60),
            ] {
                let size =
                    sync_edit((&writer, &reader), (&saved, &old), &edited(&old, range.clone(), with)).await;
                assert!(size <= size_max * KIB, "{size} bytes for {range:?} of {end}");
            }
        }
    });
}

#[test]
fn a_rewritten_file_is_sent_whole_after_a_few_attempts() {
    with_two_devices(async |writer, reader| {
        let (old, new) = (noise(1, 8 * MIB), noise(2, 8 * MIB));
        let saved = writer.save("/f", file_of(&old), None).await;
        let size = sync_edit((&writer, &reader), (&saved, &old), &new).await;
        assert!((2 * new.len()..2 * new.len() + 100 * KIB).contains(&size), "{size}");
    });
}

/// I-GC: the chunks that an edit leaves alone are touched in the current epoch too.
#[test]
fn a_patched_manifest_has_a_fresh_receipt() {
    with_two_devices(async |writer, _| {
        let old = long_content();
        let saved = writer.save("/f", file_of(&old), None).await;
        let later = saved.stored.receipts[0].epoch.0 + 3;
        while writer.cluster.fetch_status().await.unwrap().map.gc_epoch.0 < later {
            time::sleep(Duration::from_secs(1)).await;
        }
        writer.traffic();
        let next = writer.save("/f", file_of(&edited(&old, 5..6, b"x")), Some(saved.previous())).await;
        assert!(next.stored.receipts[0].epoch.0 >= later);
        assert_eq!(writer.traffic().count(Method::Pin), 1, "only the changed chunk");
    });
}

#[test]
fn wrong_hints_are_harmless() {
    with_two_devices(async |writer, reader| {
        let old = long_content();
        let saved = writer.save("/f", file_of(&old), None).await;
        let foreign = writer.save("/g", file_of(&old[MIB..]), None).await.stored.outline;
        let damaged = Outline(edited(&saved.stored.outline.0, 50..51, b"").into());
        for (at, outline) in [Outline::default(), damaged, foreign].into_iter().enumerate() {
            let new = edited(&old, at..at, b"x");
            let previous = Previous { outline: outline.clone(), ..saved.previous() };
            writer.traffic();
            let next = writer.save("/f", file_of(&new), Some(previous)).await;
            assert_eq!(next.stored.manifest, manifest_of(&new));
            assert!(writer.traffic().size() < 24 * KIB, "the cluster knows the previous chunks");
            reader.check_fetch(&next, basis(&old, &outline), &new).await;
        }
        let gone = Previous { version: VersionId(99), ..saved.previous() };
        assert_eq!(writer.save("/f", file_of(&old), Some(gone)).await.stored.manifest, saved.stored.manifest);
    });
}

#[test]
fn a_basis_may_change_under_a_download() {
    with_two_devices(async |writer, reader| {
        let old = noise(1, 8 * MIB);
        let new = edited(&old, 5..6, b"x");
        let outline = writer.save("/f", file_of(&old), None).await.stored.outline;
        let saved = writer.save("/f", file_of(&new), None).await;
        let changes: [fn(&dyn env::File); 2] = [
            |file| (0..80).for_each(|at| file.write_at(&[b"scribble"], at * 100_000).unwrap()),
            |file| file.set_len(0).unwrap(),
        ];
        for change in changes {
            let file = file_of(&old);
            let changing = file.clone();
            reader.before_each_request(move |method| {
                if method != Method::OpenFiles {
                    change(&*changing);
                }
                Ok(())
            });
            reader.check_fetch(&saved, Some(Basis { file, outline: outline.clone() }), &new).await;
        }
    });
}

#[test]
fn a_download_resumes_and_replaces_whatever_the_target_holds() {
    with_two_devices(async |writer, reader| {
        let bytes = [noise(1, 6 * MIB), vec![0; 3 * MIB], noise(2, MIB)].concat();
        let (saved, target) = (writer.save("/f", file_of(&bytes), None).await, file_of(b""));
        let reads = std::sync::atomic::AtomicUsize::new(0);
        reader.before_each_request(move |method| {
            let is_read = usize::from(method == Method::GetDelta);
            let count = reads.fetch_add(is_read, std::sync::atomic::Ordering::Relaxed);
            if count == 22 { Err(Error::internal("interrupted")) } else { Ok(()) }
        });
        assert_eq!(reader.fetch(&saved, None, &target).await.unwrap_err().kind(), ErrorKind::Internal);
        reader.before_each_request(|_| Ok(()));
        reader.traffic();
        // Which of the concurrent reads were complete depends on their order.
        let partial = bytes_of(&target);
        let kept_size = partial.iter().zip(&bytes).filter(|(got, byte)| got == byte && **byte != 0).count();
        reader.fetch(&saved, None, &target).await.unwrap();
        assert!(bytes_of(&target) == bytes);
        let rest_size = reader.traffic().size();
        assert!(rest_size < 6 * MIB, "the bytes already received are kept");

        let garbage = file_of(&noise(3, 11 * MIB));
        reader.fetch(&saved, None, &garbage).await.unwrap();
        assert!(bytes_of(&garbage) == bytes);
        let saved_size = reader.traffic().size() - rest_size;
        assert!(kept_size > MIB / 4 && saved_size >= kept_size, "{saved_size} of {kept_size} bytes are kept");
    });
}

#[test]
fn a_short_file_and_a_missing_version_are_errors() {
    with_two_devices(async |writer, _| {
        for size in [10, 5000, 3 * MIB] {
            let stored =
                writer.transfers.store(&writer.home, file_of(&noise(1, size)), size as u64 + 1, None);
            assert_eq!(stored.await.unwrap_err().kind(), ErrorKind::Conflict, "{size}");
        }
        let saved = Saved { version: VersionId(9), ..writer.save("/f", file_of(b"a"), None).await };
        assert_eq!(writer.fetch(&saved, None, &file_of(b"")).await.unwrap_err().kind(), ErrorKind::NotFound);
    });
}

#[test]
fn files_are_compared_without_their_data() {
    with_two_devices(async |writer, reader| {
        for bytes in [noise(1, 100), noise(2, 2 * MIB), long_content()] {
            let (saved, end) = (writer.save("/f", file_of(&bytes), None).await, bytes.len());
            let compare = |bytes: Vec<u8>| {
                reader.transfers.compare(&reader.home, saved.inode, saved.version, file_of(&bytes))
            };
            assert!(compare(bytes.clone()).await.unwrap() == Some(saved.stored.outline.clone()));
            assert!(compare(edited(&bytes, end - 1..end, &[!bytes[end - 1]])).await.unwrap().is_none());
            assert!(compare(edited(&bytes, end..end, b"x")).await.unwrap().is_none());
            assert!(reader.traffic().size() < 32 * KIB);
        }
    });
}

#[test]
fn small_files_are_opened_in_bundles() {
    with_two_devices(async |writer, reader| {
        let save = async |seed| writer.save(&format!("/{seed}"), file_of(&noise(seed, 4 * KIB)), None).await;
        let all = join_all((0..500).map(save)).await;
        reader.traffic();
        let fetch = async |(saved, seed)| reader.check_fetch(saved, None, &noise(seed, 4 * KIB)).await;
        join_all(all.iter().zip(0..).map(fetch)).await;
        let traffic = reader.traffic();
        assert!(
            traffic.count(Method::OpenFiles) <= 10 && traffic.count(Method::OpenFile) == 0,
            "{traffic:?}"
        );
    });
}

/// The download outlasts its tickets.
#[test]
fn bandwidth_limits_hold_in_both_directions() {
    with_two_devices(async |writer, reader| {
        let (bytes, began) = (noise(1, 2_000_000), time::now());
        writer.transfers.set_limits(Some(100_000), None);
        writer.transfers.store(&writer.home, file_of(&bytes), 2_000_000, None).await.unwrap();
        assert!((19..=20).contains(&began.elapsed().as_secs()), "{:?}", began.elapsed());
        // That took longer than a simulated GC cycle, so its receipts are too old.
        writer.transfers.set_limits(None, None);
        let saved = writer.save("/f", file_of(&bytes), None).await;
        reader.transfers.set_limits(None, Some(10_000));
        let began = time::now();
        reader.check_fetch(&saved, None, &bytes).await;
        assert!((199..=200).contains(&began.elapsed().as_secs()), "{:?}", began.elapsed());
    });
}

#[test]
fn patches_work_across_regions() {
    in_three_regions(async |world, _| {
        let device = |number| Device::new(&world, World::client_address(number));
        let (writer, reader, old) = (device(1).await, device(2).await, long_content());
        assert_ne!(writer.cluster.region(), reader.cluster.region());
        let saved = writer.save("/f", file_of(&old), None).await;
        let size = sync_edit((&writer, &reader), (&saved, &old), &edited(&old, MIB..MIB, b"x")).await;
        assert!(size < 32 * KIB, "{size}");
    });
}
