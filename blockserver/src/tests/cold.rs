//! Small chunks become stripes once they are cold, and are never less protected on the way.

use types::limits::{COLD_STRIPE_SIZE_MIN, STRIPE_SIZE_MIN};

use super::*;
use crate::cold::Pass;
use crate::put::{Incoming, Plan};

fn known(bench: &Bench, bytes: &Bytes) -> KnownChunk {
    bench.fake.index.lock().unwrap()[&chunk::chunk_id(bytes).within(SCOPE)].clone()
}

fn is_striped(bench: &Bench, bytes: &Bytes) -> bool {
    known(bench, bytes).part_count(first_map().profile) == 6
}

/// The chunks are from epoch 2, and it is epoch 9.
async fn aged(chunks: &[Bytes]) -> Bench {
    let bench = Bench::new();
    for bytes in chunks {
        bench.put(1, bytes).await.unwrap();
    }
    bench.change_map(|map| map.gc_epoch = GcEpoch(9));
    bench
}

async fn pass(bench: &Bench, room: u64) {
    for node in 1..=8 {
        Pass::new(DiskId(node), GcEpoch(2), room).run(&Arc::downgrade(&bench.server(node.into()))).await;
    }
}

async fn delete_orphans(bench: &Bench, epoch: u32) -> u64 {
    let mut count = 0;
    for server in (1..=8).map(|node| bench.server(node)) {
        for disk in server.disks.open().values() {
            count += server.delete_orphans(disk, GcEpoch(epoch)).await.unwrap();
        }
    }
    count
}

async fn assert_survives_two_losses(bench: &Bench, bytes: &Bytes) {
    for (a, b) in (1..=6).flat_map(|a| (a + 1..=6).map(move |b| (a, b))) {
        bench.offline(&[a, b]);
        for reader in (1..=7).filter(|reader| ![a, b].contains(reader)) {
            let read = bench.get(reader, chunk::chunk_id(bytes)).await;
            assert!(read.unwrap_or_else(|e| panic!("node {reader} without {a} and {b}: {e}")) == *bytes);
        }
    }
    bench.offline(&[]);
}

#[test]
fn only_cold_chunks_that_are_worth_it_become_stripes() {
    run_simulated(1, async {
        let (compressible, new) = (Bytes::from(types::hex(noise(1, 100_000))), noise(2, 50_000));
        let chunks =
            [noise(3, 5000), noise(4, COLD_STRIPE_SIZE_MIN), noise(5, STRIPE_SIZE_MIN - 100), compressible];
        let bench = aged(&chunks).await;
        bench.put(1, &new).await.unwrap();
        pass(&bench, u64::MAX).await;
        assert_eq!(chunks.each_ref().map(|bytes| is_striped(&bench, bytes)), [false, true, true, true]);
        assert!(!is_striped(&bench, &new));
        assert_eq!(delete_orphans(&bench, 10).await, 0, "the newest backup may name the copies");
        assert_eq!(delete_orphans(&bench, 11).await, 9);
        for bytes in &chunks {
            assert_survives_two_losses(&bench, bytes).await;
            let (chunk, start) = (chunk::chunk_id(bytes).within(SCOPE), bytes.len() - 3000);
            let end = bench.server(7).read_chunk(chunk, Some((start as u32, 3000))).await.unwrap();
            assert!(end == bytes[start..]);
        }
    });
}

#[test]
fn an_unfinished_stripe_does_not_hide_the_copies() {
    let chunks = [noise(1, COLD_STRIPE_SIZE_MIN)];
    for written in 0..1 << 6 {
        run_simulated(1, async {
            let (bench, [bytes]) = (aged(&chunks).await, &chunks);
            let (server, chunk) = (bench.server(1), known(&bench, bytes).stored.chunk);
            let (map, incoming) =
                (server.current_map(), Incoming::of(chunk, ChunkKind::Data, bytes.clone()).unwrap());
            let Plan { meta, parts, .. } = server.plan(&map, incoming, &key(2), 0).await.unwrap();
            for part in parts.into_iter().filter(|part| written >> part.key.slot & 1 == 1) {
                server.put_shard_on(&map, part.home, part.key, meta, part.bytes).await.unwrap();
            }
            assert_survives_two_losses(&bench, bytes).await;
            pass(&bench, u64::MAX).await;
            assert!(is_striped(&bench, bytes), "{written:06b}");
        });
    }
}

#[test]
fn copies_stay_while_a_stripe_would_be_weaker() {
    let obstacles: [fn(&Bench); 3] = [
        |bench| bench.offline(&[6]),
        |bench| bench.change_map(|map| map.disks.get_mut(&DiskId(5)).unwrap().state = DiskState::Full),
        |bench| bench.change_map(|map| map.nodes.get_mut(&NodeId(2)).unwrap().zone = "second".into()),
    ];
    for obstacle in obstacles {
        run_simulated(1, async {
            let chunks = [noise(1, 50_000)];
            let bench = aged(&chunks).await;
            obstacle(&bench);
            pass(&bench, u64::MAX).await;
            delete_orphans(&bench, 20).await;
            assert!(!is_striped(&bench, &chunks[0]));
            assert_survives_two_losses(&bench, &chunks[0]).await;
        });
    }
}

#[test]
fn a_pass_keeps_to_its_room_and_the_next_goes_on() {
    run_simulated(1, async {
        let chunks = Vec::from_iter((0..600).map(|seed| noise(seed, 10_000)));
        let bench = aged(&chunks).await;
        let count = || chunks.iter().filter(|bytes| is_striped(&bench, bytes)).count();
        pass(&bench, 100 * 15_000).await;
        assert!((100..=100 + crate::limits::COLD_CHUNKS_IN_FLIGHT).contains(&count()), "{}", count());
        pass(&bench, u64::MAX).await;
        assert_eq!(count(), 600);
    });
}

/// I-GC: the index of an old backup names copies that are gone, so the stripe is all that is left.
#[test]
fn the_stripe_is_no_orphan_until_a_restored_chunk_is_recovered() {
    for (state, slot_state) in
        [(ChunkState::Live, SlotState::Syncing), (ChunkState::Lost, SlotState::Serving)]
    {
        run_simulated(1, async {
            let chunks = [noise(1, 50_000)];
            let (bench, [bytes]) = (aged(&chunks).await, &chunks);
            let backed_up = known(&bench, bytes);
            pass(&bench, u64::MAX).await;
            assert_eq!(delete_orphans(&bench, 11).await, 3);

            bench.offline(&[1, 2, 3, 4, 5, 6]);
            bench
                .fake
                .index
                .lock()
                .unwrap()
                .insert(backed_up.stored.chunk, KnownChunk { state, ..backed_up });
            bench.change_map(|map| {
                map.epoch = Epoch(Epoch::HISTORY_SPAN);
                map.table.as_mut().unwrap().pgs[0][0].state = slot_state;
            });
            assert_eq!(delete_orphans(&bench, 20).await, 0);
            bench.offline(&[]);
            bench.until(async || known(&bench, bytes).stored.generation.epoch() == GcEpoch(9)).await;
            assert_eq!(
                is_striped(&bench, bytes),
                state == ChunkState::Live,
                "only a lost chunk starts again as copies"
            );
            assert_survives_two_losses(&bench, bytes).await;
        });
    }
}

/// A backup from before the rotation has only the old key.
#[test]
fn a_recoded_chunk_keeps_its_key() {
    run_simulated(1, async {
        let chunks = [noise(1, 50_000)];
        let bench = aged(&chunks).await;
        bench.set_keys(2, vec![key(2), key(4)], vec![]);
        env::time::sleep(2 * crate::limits::KEYS_REFRESH_PERIOD).await;
        pass(&bench, u64::MAX).await;
        assert_eq!(delete_orphans(&bench, 11).await, 3);
        bench.set_keys(3, vec![key(2)], vec![]);
        env::time::sleep(2 * crate::limits::KEYS_REFRESH_PERIOD).await;
        assert_survives_two_losses(&bench, &chunks[0]).await;
    });
}
