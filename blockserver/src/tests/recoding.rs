//! A recoding that is cut short at any point leaves the chunk readable, and is taken up again.

use super::*;
use crate::put::{Incoming, Plan};

/// A chunk of the `former` profile, whose new shards have reached only the slots that are set in `written`.
async fn interrupted(former: Profile, bytes: &Bytes, written: u8) -> Bench {
    let bench = Bench::new();
    bench.change_map(|map| {
        map.profile = former;
        map.table.as_mut().unwrap().pgs[0].truncate(former.n());
    });
    bench.put(1, bytes).await.unwrap();
    let wide = first_map();
    // In a later epoch the new shards are the ones that a disk offers first.
    bench.change_map(|map| {
        (map.profile, map.table, map.gc_epoch) = (wide.profile, wide.table.clone(), map.gc_epoch.next());
    });
    let (server, chunk) = (bench.server(6), chunk::chunk_id(bytes).within(SCOPE));
    let (map, incoming) =
        (server.current_map(), Incoming::of(chunk, ChunkKind::Data, bytes.clone()).unwrap());
    let Plan { meta, parts, .. } = server.plan(&map, incoming, &key(2), 0).await.unwrap();
    for part in parts.into_iter().filter(|part| written >> part.key.slot & 1 == 1) {
        server.put_shard_on(&map, part.home, part.key, meta, part.bytes).await.unwrap();
    }
    bench
}

#[test]
fn unfinished_shards_do_not_hide_the_registered_ones() {
    let bytes = noise(1, types::limits::STRIPE_SIZE_MIN);
    for former in [Profile { k: 1, m: 1 }, Profile { k: 2, m: 1 }] {
        for written in 0..1 << 6 {
            run_simulated(1, async {
                let bench = interrupted(former, &bytes, written).await;
                // The former profile survives the loss of any node.
                for down in 0..=6 {
                    bench.offline(&[down]);
                    let read = bench.get(down % 6 + 1, chunk::chunk_id(&bytes)).await;
                    let read = read.unwrap_or_else(|e| panic!("{former}, {written:06b}, {down} down: {e}"));
                    assert_eq!(read, bytes);
                }
                bench.offline(&[]);
                let task = Task { pg: PgId(0), slot: 5, disk: DiskId(6), since: Epoch(4) };
                bench.move_slot(task, None);
                bench.until(async || bench.is_complete(task)).await;
                bench.offline(&[1, 2]);
                assert_eq!(bench.get(3, chunk::chunk_id(&bytes)).await.unwrap(), bytes);
            });
        }
    }
}
