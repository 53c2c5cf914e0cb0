//! Missing shards are detected and rebuilt, unrecoverable chunks are marked lost, and both heal.

use super::*;

#[test]
fn a_new_holder_is_backfilled_and_then_serves() {
    run_simulated(1, async {
        let bench = Bench::new();
        let chunks = samples();
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        bench.offline(&[2]);
        let task = Task { pg: PgId(0), slot: 1, disk: DiskId(7), since: Epoch(2) };
        bench.move_slot(task, Some(2));
        bench.until(async || bench.is_complete(task)).await;
        bench.change_slot(1, PgSlot::serving(DiskId(7)));
        bench.offline(&[2, 3, 4]);
        for bytes in &chunks {
            assert_eq!(bench.get(1, chunk::chunk_id(bytes)).await.unwrap(), *bytes);
        }
    });
}

#[test]
fn damaged_shards_are_rebuilt() {
    run_simulated(1, async {
        let bench = Bench::new();
        let chunks = samples();
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        // Block repair until all the damage has been detected.
        bench.offline(&[1, 2, 3, 4, 5, 6, 7, 8]);
        for node in [2, 3] {
            bench.damage(node);
            bench.read_shards(node, &chunks).await;
        }
        assert!(bench.lost(2) > 0 && bench.lost(3) > 0);
        let report = report_of(&bench.server(2).disks.get(&DiskId(2)).unwrap(), String::new());
        assert!(
            report.state == DiskState::Healthy && report.problem.contains("damaged shards are being rebuilt"),
            "{report:?}"
        );
        bench.offline(&[]);
        bench.until(async || bench.lost(2) + bench.lost(3) == 0).await;
        // Two nodes fail in addition to the damaged ones, which leaves no redundancy.
        bench.offline(&[1, 4]);
        for bytes in &chunks {
            assert_eq!(bench.get(5, chunk::chunk_id(bytes)).await.unwrap(), *bytes, "{} bytes", bytes.len());
        }
    });
}

/// More disks than the code tolerates return wrong bits for a while.
#[test]
fn a_passing_fault_on_three_disks_loses_nothing() {
    run_simulated(1, async {
        let bench = Bench::new();
        let chunks = samples();
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        for node in [2, 3, 4] {
            bench.invert(node);
            bench.read_shards(node, &chunks).await;
        }
        bench.until(async || bench.state_of(&chunks[3]) == ChunkState::Lost).await;
        assert!(bench.server(4).healing().disks[&DiskId(4)].aside > 0, "the status shows what is left");
        [2, 3, 4].into_iter().for_each(|node| bench.invert(node));
        bench.until(async || bench.lost(2) + bench.lost(3) + bench.lost(4) == 0).await;
        bench.until(async || bench.state_of(&chunks[3]) == ChunkState::Live).await;
        for bytes in &chunks {
            assert_eq!(bench.get(5, chunk::chunk_id(bytes)).await.unwrap(), *bytes, "{} bytes", bytes.len());
        }
    });
}

#[test]
fn a_damaged_shard_stays_until_the_new_holder_of_its_slot_has_it() {
    run_simulated(1, async {
        let bench = Bench::new();
        let chunks = [noise(31, 300_000)];
        bench.put(1, &chunks[0]).await.unwrap();
        bench.offline(&[1, 2, 3, 4, 5, 6, 7, 8]);
        bench.invert(2);
        bench.read_shards(2, &chunks).await;
        bench.move_slot(Task { pg: PgId(0), slot: 1, disk: DiskId(7), since: Epoch(2) }, Some(2));
        env::time::sleep(3 * crate::limits::HEAL_PERIOD).await;
        assert_eq!(bench.lost(2), 1);
        bench.offline(&[]);
        bench.until(async || bench.lost(2) == 0).await;
    });
}

/// Unread parity is wrong despite a valid checksum.
#[test]
fn inconsistent_shards_are_found_by_sampling() {
    run_simulated(1, async {
        for bytes in [noise(12, 300_000), noise(13, 5_000)] {
            let bench = Bench::new();
            bench.put(1, &bytes).await.unwrap();
            let chunk = chunk::chunk_id(&bytes).within(SCOPE);
            let node = if bytes.len() > 100_000 { 6 } else { 3 };
            let disk = bench.server(node).disks.get(&DiskId(node as u32)).unwrap();
            let found = disk.get_shard(chunk, None, None, None).await.unwrap();
            disk.delete(found.key).await.unwrap();
            let wrong = noise(99, found.bytes.len());
            disk.put_shard(found.key, found.meta, wrong, None, segments::Purpose::Store).await.unwrap();
            let task = Task { pg: PgId(0), slot: 0, disk: DiskId(1), since: Epoch(0) };
            let is_mended = async || {
                disk.get_shard(chunk, None, None, None).await.is_ok_and(|read| read.bytes == found.bytes)
            };
            for _ in 0..200 {
                bench.server(1).verify_random_chunk(task).await.unwrap();
                if is_mended().await {
                    break;
                }
            }
            bench.until(is_mended).await;
        }
    });
}

#[test]
fn damage_does_not_prove_that_a_chunk_never_existed() {
    run_simulated(1, async {
        let bench = Bench::new();
        let chunks = samples();
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        for node in [2, 3, 4] {
            bench.damage(node);
            bench.read_shards(node, &chunks).await;
        }
        // One loss more than the code tolerates, but a node that may have shards is unreachable.
        bench.offline(&[6]);
        let stripe = chunk::chunk_id(&chunks[3]);
        let error = bench.get(5, stripe).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
        let task = Task { pg: PgId(0), slot: 4, disk: DiskId(7), since: Epoch(2) };
        bench.move_slot(task, None);
        let server = bench.server(7);
        assert!(server.reconcile(task).await.unwrap().failed > 0, "the slot must not be called complete");
        assert_eq!(bench.state_of(&chunks[3]), ChunkState::Live, "nothing is proved");
    });
}

/// Once all nodes have responded, an unreadable chunk is reported lost to the index. Uploading it again heals
/// it.
#[test]
fn lost_chunks_are_reported_and_healed_by_a_put() {
    run_simulated(1, async {
        let bench = Bench::new();
        let chunks = samples();
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        let lost = &chunks[3];
        for node in [2, 3, 4] {
            bench.damage(node);
            bench.read_shards(node, &chunks).await;
        }
        bench.until(async || bench.state_of(lost) == ChunkState::Lost).await;
        let error = bench.get(5, chunk::chunk_id(lost)).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
        assert!(error.message().contains("Put the file again"), "{error}");
        // A node with a surviving shard does not report the chunk as recovered.
        for (node, slot) in [(1, 0), (5, 4), (6, 5)] {
            let task = Task { pg: PgId(0), slot, disk: DiskId(node as u32), since: Epoch(0) };
            assert!(bench.server(node).reconcile(task).await.unwrap().lost > 0, "node {node}");
            assert_eq!(bench.state_of(lost), ChunkState::Lost, "node {node}");
        }
        bench.put(1, lost).await.unwrap();
        assert_eq!(bench.state_of(lost), ChunkState::Live);
        assert_eq!(bench.get(5, chunk::chunk_id(lost)).await.unwrap(), *lost);
    });
}

/// Abandoned disks count as empty, so data that only they held is reported lost.
#[test]
fn data_only_on_abandoned_disks_is_lost() {
    run_simulated(1, async {
        let bench = Bench::new();
        let bytes = noise(31, 300_000);
        bench.put(1, &bytes).await.unwrap();
        bench.change_map(|map| {
            for (slot, disk) in [(3, 7), (4, 8)] {
                let gone = map.table.as_ref().unwrap().pgs[0][slot].disk;
                map.disks.remove(&gone);
                let state = SlotState::Syncing;
                let new = PgSlot {
                    disk: DiskId(disk),
                    state,
                    previous: Some(gone),
                    returns: false,
                    since: map.epoch,
                };
                map.table.as_mut().unwrap().pgs[0][slot] = new;
            }
            map.disks.remove(&DiskId(6));
        });
        bench.offline(&[4, 5, 6]);
        bench.until(async || bench.state_of(&bytes) == ChunkState::Lost).await;
        bench.put(1, &bytes).await.unwrap();
        assert_eq!(bench.get(2, chunk::chunk_id(&bytes)).await.unwrap(), bytes);
    });
}

/// Missing shards are detected without a client read.
#[test]
fn vanished_shards_are_found_and_rebuilt() {
    run_simulated(1, async {
        let bench = Bench::new();
        let chunks = samples();
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        let server = bench.server(2);
        let disk = server.disks.get(&DiskId(2)).unwrap();
        let range = (ChunkId([0; 32]), ChunkId([0xff; 32]));
        let before = disk.list_shards(range.0, range.1, None, 99).await.unwrap();
        for (key, _) in &before {
            disk.delete(*key).await.unwrap();
        }
        let task = Task { pg: PgId(0), slot: 1, disk: DiskId(2), since: Epoch(0) };
        let found = server.reconcile(task).await.unwrap();
        assert_eq!(found, Reconciled { restored: before.len() as u64, ..Reconciled::default() });
        assert_eq!(disk.list_shards(range.0, range.1, None, 99).await.unwrap(), before);
        assert_eq!(server.reconcile(task).await.unwrap(), Reconciled::default());
    });
}

/// I-GC: only shards that the index has released are deleted, regardless of age.
#[test]
fn shards_that_no_chunk_needs_are_deleted() {
    run_simulated(1, async {
        let bench = Bench::new();
        let chunks = samples();
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        let parts = || -> u64 {
            let disks = (1..=8).flat_map(|node| bench.server(node).disks.open().into_values());
            disks.map(|disk| disk.stats().unwrap().records).sum()
        };
        let all = parts();
        let (gone, kept) = chunks.split_at(2);
        for bytes in gone {
            bench.fake.index.lock().unwrap().remove(&chunk::chunk_id(bytes).within(SCOPE));
        }
        let delete_orphans = async |epoch| {
            let mut deleted = 0;
            for node in 1..=8 {
                for disk in bench.server(node).disks.open().values() {
                    deleted += bench.server(node).delete_orphans(disk, GcEpoch(epoch)).await.unwrap();
                }
            }
            deleted
        };
        // Written in epoch 2, so they can still be registered in the next.
        assert_eq!((delete_orphans(3).await, parts()), (0, all));
        *bench.fake.index_epoch.lock().unwrap() = Some(GcEpoch(3));
        assert_eq!((delete_orphans(9).await, parts()), (0, all), "the index has missed those cycles");
        *bench.fake.index_epoch.lock().unwrap() = None;
        assert_eq!((delete_orphans(4).await, parts()), (6, all - 6), "two small chunks, three copies each");
        for bytes in kept {
            assert_eq!(bench.get(1, chunk::chunk_id(bytes)).await.unwrap(), *bytes);
        }
    });
}

/// Stores samples, and then lets node 2's disk lose them without a trace.
async fn roll_back(bench: &Bench) -> (Arc<DiskStore>, usize) {
    bench.until(async || problem(bench).is_empty()).await;
    for bytes in &samples() {
        bench.put(1, bytes).await.unwrap();
    }
    let disk = bench.server(2).disks.get(&DiskId(2)).unwrap();
    let shards = disk.list_shards(ChunkId([0; 32]), ChunkId([0xff; 32]), None, 99).await.unwrap();
    assert!(shards.len() > 2, "several pages of the index");
    for (key, _) in &shards {
        disk.delete(*key).await.unwrap();
    }
    (disk, shards.len())
}

fn problem(bench: &Bench) -> String {
    bench.server(2).disk_reports()[&DiskId(2)].problem.clone()
}

#[test]
fn a_disk_that_opens_is_not_healthy_before_it_is_complete() {
    run_simulated(1, async {
        let bench = Bench::new();
        let (disk, count) = roll_back(&bench).await;
        bench.offline(&[1, 3, 4, 5, 6]);
        bench.server(2).disks.insert(DiskId(2), disk.clone(), Default::default());
        assert_eq!(problem(&bench), crate::BEING_COMPARED);
        env::time::sleep(2 * crate::limits::COMPARISON_REPORT_TIME).await;
        assert!(problem(&bench).starts_with("has lost shards"), "{}", problem(&bench));
        bench.offline(&[]);
        bench.until(async || problem(&bench).is_empty()).await;
        assert_eq!(disk.stats().unwrap().records, count as u64);
    });
}

#[test]
fn a_disk_that_returns_is_not_healthy_while_spares_stand_in_for_it() {
    run_simulated(1, async {
        let (bench, chunks) = (Bench::new(), samples());
        let set_up = |up| bench.change_map(|map| map.nodes.get_mut(&NodeId(2)).unwrap().up = up);
        set_up(false);
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        let disk = bench.server(2).disks.get(&DiskId(2)).unwrap();
        bench.offline(&[1, 3, 4, 5, 6, 7, 8]);
        bench.server(2).disks.insert(DiskId(2), disk, Default::default());
        env::time::sleep(Duration::from_secs(60)).await;
        assert!(problem(&bench).starts_with("is catching up"), "the cluster has not heard of its return");
        set_up(true);
        env::time::sleep(Duration::from_secs(60)).await;
        assert!(problem(&bench).starts_with("is catching up"), "the shards cannot be fetched");
        bench.offline(&[]);
        bench.until(async || problem(&bench).is_empty()).await;
        assert_eq!(bench.exceptions(), []);
    });
}

#[test]
fn a_node_that_was_silent_is_not_healthy_while_spares_stand_in_for_it() {
    run_simulated(1, async {
        let bench = Bench::new();
        bench.until(async || problem(&bench).is_empty()).await;
        bench.offline(&[2]);
        for bytes in &samples() {
            bench.put(1, bytes).await.unwrap();
        }
        assert_ne!(bench.exceptions(), []);
        bench.offline(&[1, 3, 4, 5, 6, 7, 8]);
        bench.server(2).note_silence();
        env::time::sleep(Duration::from_secs(60)).await;
        assert!(problem(&bench).starts_with("is catching up"), "the shards cannot be fetched");
        bench.offline(&[]);
        bench.until(async || problem(&bench).is_empty()).await;
        assert_eq!(bench.exceptions(), []);
    });
}

#[test]
fn only_a_map_with_other_holders_starts_a_search_for_displaced_shards() {
    run_simulated(1, async {
        let bench = Bench::new();
        let searches_per_node = async |change: fn(&mut ClusterMap)| {
            env::time::sleep(Duration::from_secs(60)).await;
            bench.fake.flagged_listings.store(0, Ordering::Relaxed);
            for _ in 0..16 {
                bench.change_map(change);
                env::time::sleep(Duration::from_secs(1)).await;
            }
            bench.fake.flagged_listings.load(Ordering::Relaxed) / 8
        };
        assert_eq!(searches_per_node(|_| {}).await, 1);
        assert_eq!(searches_per_node(|map| map.nodes.get_mut(&NodeId(8)).unwrap().up ^= true).await, 16);
    });
}

/// A machine that is rolled back with its memory never opens its disks again.
#[test]
fn a_shard_that_the_audit_misses_has_the_whole_disk_compared() {
    run_simulated(1, async {
        let bench = Bench::new();
        let (disk, count) = roll_back(&bench).await;
        bench.offline(&[1, 3, 4, 5, 6]);
        assert_eq!(problem(&bench), "");
        bench.until(async || problem(&bench).starts_with("has lost shards")).await;
        bench.offline(&[]);
        bench.until(async || problem(&bench).is_empty()).await;
        assert_eq!(disk.stats().unwrap().records, count as u64);
    });
}
