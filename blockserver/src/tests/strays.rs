//! Shards that a moved slot leaves behind are found, however few groups hold anything.

use super::*;

#[test]
fn strays_are_found_among_empty_groups() {
    run_simulated(1, async {
        let (bench, chunks) = (Bench::new(), [noise(1, 300_000), noise(2, 300_000), noise(3, 300_000)]);
        bench.change_map(|map| {
            let pgs = &mut map.table.as_mut().unwrap().pgs;
            *pgs = vec![pgs[0].clone(); 256];
            map.pg_count = 256;
        });
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        bench.change_map(|map| {
            map.table
                .as_mut()
                .unwrap()
                .pgs
                .iter_mut()
                .for_each(|slots| slots[5] = PgSlot::serving(DiskId(7)));
        });
        let (server, all) = (bench.server(6), BTreeSet::from_iter((0..256).map(PgId)));
        let (map, disk) = (server.current_map(), server.disks.get(&DiskId(6)).unwrap());
        let held = BTreeSet::from_iter(chunks.iter().map(|bytes| map.pg(&chunk::chunk_id(bytes))));
        let count =
            async || disk.list_shards(ChunkId([0; 32]), ChunkId([0xff; 32]), None, 9).await.unwrap().len();
        let failed = server.clear_groups(&map, DiskId(6), &all).await;
        assert_eq!(
            (BTreeSet::from_iter(failed), count().await),
            (held.clone(), 3),
            "the new disk has none yet"
        );
        for pg in held {
            let task = Task { pg, slot: 5, disk: DiskId(7), since: Epoch(0) };
            assert_eq!(bench.server(7).reconcile(task).await.unwrap().failed, 0);
        }
        assert_eq!((server.clear_groups(&map, DiskId(6), &all).await, count().await), (Vec::new(), 0));
        assert_eq!(server.clear_groups(&map, DiskId(9), &all).await.len(), 256, "a closed disk is not clean");
    });
}
