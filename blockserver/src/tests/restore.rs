//! After a restore from backup, shards are found wherever they are.

use proto::verify::VerifyChunk;

use super::*;

/// Restores a map whose table is from before every slot moved to the disk of the next.
fn restore_stale_table(bench: &Bench) {
    bench.change_map(|map| {
        map.epoch = Epoch(Epoch::HISTORY_SPAN);
        for slot in &mut map.table.as_mut().unwrap().pgs[0] {
            *slot = PgSlot {
                state: SlotState::Syncing,
                since: map.epoch,
                ..PgSlot::serving(DiskId(slot.disk.0 + 2))
            };
        }
    });
}

/// Whether each disk of the table has its shard of a striped chunk.
async fn is_in_place(bench: &Bench, bytes: &Bytes) -> bool {
    let chunk = chunk::chunk_id(bytes).within(SCOPE);
    let generation = bench.fake.index.lock().unwrap()[&chunk].stored.generation;
    for slot in 0..6 {
        let disk = bench.server(u64::from(slot) + 3).disks.get(&DiskId(u32::from(slot) + 3)).unwrap();
        if disk.get_shard(chunk, Some(slot), Some(generation), None).await.is_err() {
            return false;
        }
    }
    true
}

#[test]
fn moved_shards_are_read_at_once_and_brought_back() {
    run_simulated(1, async {
        let (bench, chunks) = (Bench::new(), samples());
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        restore_stale_table(&bench);
        for bytes in &chunks {
            assert_eq!(bench.get(8, chunk::chunk_id(bytes)).await.unwrap(), *bytes);
        }
        bench.until(async || is_in_place(&bench, &chunks[3]).await).await;
    });
}

#[test]
fn a_chunk_that_is_found_again_gets_all_its_shards_back() {
    run_simulated(1, async {
        let (bench, bytes) = (Bench::new(), noise(41, 300_000));
        bench.put(1, &bytes).await.unwrap();
        // The disks have compared their slots and given the chunk up, while the disks with its shards were unknown.
        restore_stale_table(&bench);
        bench.change_map(|map| {
            map.table.as_mut().unwrap().pgs[0].iter_mut().for_each(|slot| *slot = PgSlot::serving(slot.disk))
        });
        bench.fake.index.lock().unwrap().values_mut().for_each(|known| known.state = ChunkState::Lost);
        let first = Task { pg: PgId(0), slot: 0, disk: DiskId(3), since: Epoch(0) };
        bench.server(3).reconcile(first).await.unwrap();
        assert_eq!(bench.state_of(&bytes), ChunkState::Live);
        for node in 4..=8 {
            bench.server(node).restore_displaced().await.unwrap();
        }
        assert!(is_in_place(&bench, &bytes).await && bench.exceptions().is_empty());
    });
}

#[test]
fn a_chunk_that_was_uploaded_again_after_the_backup_is_recovered() {
    run_simulated(1, async {
        let (bench, bytes) = (Bench::new(), noise(42, 300_000));
        bench.put(1, &bytes).await.unwrap();
        let collected = types::Generation::new(GcEpoch(0), 7);
        bench.fake.index.lock().unwrap().values_mut().for_each(|known| known.stored.generation = collected);
        restore_stale_table(&bench);
        bench
            .until(async || is_in_place(&bench, &bytes).await && bench.state_of(&bytes) == ChunkState::Live)
            .await;
    });
}

#[test]
fn only_an_administrator_verifies_and_data_never_passes_for_a_node() {
    run_simulated(1, async {
        let (bench, bytes) = (Bench::new(), noise(43, 300_000));
        bench.put(1, &bytes).await.unwrap();
        let (chunk, server) = (chunk::chunk_id(&bytes).within(SCOPE), bench.server(1));
        let verify = async |who, kind| {
            server.verify_chunk(&caller(who), VerifyChunk { chunk, kind }).await.map_err(|e| e.kind())
        };
        let admin = || Identity::Admin("admin".into());
        assert_eq!(verify(admin(), ChunkKind::Data).await, Ok(Vec::new()));
        assert_eq!(verify(admin(), ChunkKind::ManifestNode).await, Err(ErrorKind::Corrupt));
        assert_eq!(verify(alice(), ChunkKind::Data).await, Err(ErrorKind::Denied));
        bench.offline(&[2, 3, 4]);
        assert_eq!(verify(admin(), ChunkKind::Data).await, Err(ErrorKind::Unavailable));
    });
}

#[test]
fn shards_under_a_key_that_the_restore_lost_do_not_hide_a_new_upload() {
    run_simulated(1, async {
        let (bench, chunks) = (Bench::new(), [noise(44, 5000), noise(45, 300_000)]);
        for (version, keys, epoch) in [(2, vec![key(2), key(4)], 5), (3, vec![key(2)], 2)] {
            bench.set_keys(version, keys, vec![]);
            bench.fake.index.lock().unwrap().clear();
            bench.change_map(|map| map.gc_epoch = GcEpoch(epoch));
            env::time::sleep(2 * crate::limits::KEYS_REFRESH_PERIOD).await;
            for bytes in &chunks {
                bench.put(1, bytes).await.unwrap();
                assert!(bench.get(7, chunk::chunk_id(bytes)).await.unwrap() == *bytes);
            }
        }
    });
}

#[test]
fn unknown_shards_stay_while_a_restored_cluster_lacks_content() {
    run_simulated(1, async {
        let (bench, bytes) = (Bench::new(), samples().remove(0));
        bench.put(1, &bytes).await.unwrap();
        bench.fake.index.lock().unwrap().clear();
        let (server, late) = (bench.server(1), GcEpoch(9));
        let disk = server.disks.get(&DiskId(1)).unwrap();
        bench.change_map(|map| (map.epoch, map.regions.audit.missing) = (Epoch(Epoch::HISTORY_SPAN), 1));
        assert_eq!(server.delete_orphans(&disk, late).await.unwrap_err().kind(), ErrorKind::Unavailable);
        bench.change_map(|map| map.regions.audit.missing = 0);
        assert_eq!(server.delete_orphans(&disk, late).await.unwrap(), 1);
    });
}
