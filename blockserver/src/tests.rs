//! Goal: a chunk is acknowledged only if it can survive one more loss, stays readable with `m` disks
//! unavailable, and regains its redundancy. Method: eight in-process blockservers on simulated disks and in
//! simulated time, with links that can be cut.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chunk::sealed::SealKey;
use env::disk::SimDisk;
use env::task::run_simulated;
use env::{Env, OpenMode};
use kv::MemKv;
use net::{Caller, Reply, Request, Service, Transport};
use placement::{PgSlot, SlotState};
use proto::Call;
use proto::block::{
    ChunkKind, GetChunk, GetShard, Layout, PutChunk, PutShard, ShardKey, ShardMeta, ShardRead,
};
use proto::cluster::FilledSlot;
use proto::index::{
    Amendment, ChunkEvent, ChunkList, ChunkState, Exception, Holder, KnownChunk, Registration,
};
use proto::keys::Keys;
use proto::map::{ClusterMap, DiskInfo, DiskState, NodeInfo, Partition, PartitionKind, Role};
use proto::replication::Copies;
use proto::seal::{ClusterSecret, Receipt};
use proto::slots::SlotMap;
use segments::{DiskConfig, DiskStore};
use tokio::sync::watch;
use types::limits::DISK_FULL_RETRY_MS;
use types::{
    Advice, ChunkId, ChunkKey, ClusterId, DiskId, DiskUuid, Epoch, Error, ErrorKind, GcEpoch, Identity,
    KeyId, NodeId, PartitionId, PgId, Profile, Result, Scope, TenantId,
};

use crate::disks::{Disks, report_of};
use crate::links::ClusterLinks;
use crate::reconcile::Reconciled;
use crate::server::{Blockserver, Config};
use crate::task::Task;

mod bench;
mod cold;
mod exposure;
mod recoding;
mod repair;
mod restore;
mod sealed;
mod strays;
mod transfer;
mod unfinished;

const SCOPE: Scope = Scope::FIRST;
const SECRET: ClusterSecret = ClusterSecret::first([5; 32]);
const HOME: types::NamespaceId = types::NamespaceId(7);
const ALICE: &str = "user/alice";

pub use bench::*;

#[test]
fn a_read_survives_any_two_nodes_being_down() {
    run_simulated(1, async {
        let bench = Bench::new();
        for bytes in samples() {
            bench.put(1, &bytes).await.unwrap();
            let id = chunk::chunk_id(&bytes);
            for (a, b) in (1..=6).flat_map(|a| (a + 1..=6).map(move |b| (a, b))) {
                bench.offline(&[a, b]);
                let reader = (1..=8).find(|n| *n != a && *n != b).unwrap();
                assert_eq!(
                    bench.get(reader, id).await.unwrap(),
                    bytes,
                    "{} bytes without {a} and {b}",
                    bytes.len()
                );
            }
            bench.offline(&[]);
        }
        assert_eq!(bench.fake.index.lock().unwrap().len(), samples().len());
    });
}

/// I-ACK: all shards are durable. They go to substitutes while their home disks are unavailable, and move
/// back afterwards.
#[test]
fn shards_of_absent_disks_go_to_substitutes_and_return() {
    run_simulated(1, async {
        let bench = Bench::new();
        bench.offline(&[3, 4]);
        let chunks = samples();
        for bytes in &chunks {
            bench.put(1, bytes).await.unwrap();
        }
        let spares: BTreeSet<_> = bench.exceptions().iter().map(|exception| exception.disk).collect();
        assert_eq!(spares, [7, 8].map(|id| Some(DiskId(id))).into());
        // Full redundancy: two more nodes may fail.
        bench.offline(&[1, 2, 3, 4]);
        for bytes in &chunks {
            assert_eq!(bench.get(5, chunk::chunk_id(bytes)).await.unwrap(), *bytes);
        }
        bench.offline(&[]);
        bench.until(async || bench.exceptions().is_empty()).await;
        bench.offline(&[1, 2, 7, 8]);
        for bytes in &chunks {
            assert_eq!(bench.get(5, chunk::chunk_id(bytes)).await.unwrap(), *bytes);
        }
    });
}

/// Writes do not wait for a disk that the map marks down.
#[test]
fn without_spares_a_chunk_is_degraded_or_refused() {
    run_simulated(1, async {
        let bench = Bench::new();
        let (bytes, small) = (noise(7, 300_000), noise(8, 5_000));
        bench.offline(&[3, 4, 7, 8]);
        let error = bench.put(1, &bytes).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unavailable);
        assert!(error.message().contains("4 of 6 shards are durable, 5 are needed"), "{error}");
        assert!(bench.fake.index.lock().unwrap().is_empty(), "a chunk that is not durable is not registered");

        bench.offline(&[4, 7, 8]);
        env::time::sleep(crate::limits::DISK_SUSPECT_TIME).await;
        bench.put(1, &bytes).await.unwrap();
        assert_eq!(bench.exceptions(), [Exception { slot: 3, disk: None }]);
        bench.change_map(|map| (3..=8).for_each(|id| map.nodes.get_mut(&NodeId(id)).unwrap().up = false));
        bench.put(1, &small).await.unwrap();
        assert_eq!(bench.exceptions().len(), 2, "two copies of three are durable");
        bench.offline(&[]);
        bench.change_map(|map| map.nodes.values_mut().for_each(|node| node.up = true));
        bench.until(async || bench.exceptions().is_empty()).await;
        // The missing shard now exists, so the two nodes with its neighbours may fail.
        bench.offline(&[2, 3]);
        assert_eq!(bench.get(5, chunk::chunk_id(&bytes)).await.unwrap(), bytes);
        bench.offline(&[1, 2]);
        assert_eq!(bench.get(5, chunk::chunk_id(&small)).await.unwrap(), small);
    });
}

/// Full disks are not transient: the writer gets an error instead of retrying for long.
#[test]
fn a_chunk_is_refused_without_space() {
    run_simulated(1, async {
        let bench = Bench::new();
        bench.disk.set_capacity(1);
        // Two attempts before the map shows the disks as full, and one after.
        for is_known in [false, false, true] {
            if is_known {
                bench.change_map(|map| map.disks.values_mut().for_each(|disk| disk.state = DiskState::Full));
            }
            let error = bench.put(1, &noise(7, 300_000)).await.unwrap_err();
            assert_eq!(error.advice(), Advice::Retry(DISK_FULL_RETRY_MS.into()));
            assert!(error.message().starts_with("no space: 0 of 6 shards are durable"), "{error}");
        }
    });
}

/// Peer responses are untrusted: the reader gets correct bytes from other nodes, or an error.
#[test]
fn impossible_responses_are_errors() {
    run_simulated(1, async {
        let bench = Bench::new();
        let bytes = noise(11, 300_000);
        bench.put(1, &bytes).await.unwrap();
        let id = chunk::chunk_id(&bytes);
        let tampers: [fn(&GetShard, &mut ShardRead); 6] = [
            |_, read| read.meta.layout = Layout::Shard { k: 255, m: 255 },
            |_, read| read.meta.layout = Layout::Shard { k: 0, m: 0 },
            |_, read| read.meta.stored_size = u32::MAX,
            |_, read| read.key.slot = 77,
            |request, read| read.key.slot = request.slot.map_or(read.key.slot, |slot| (slot + 1) % 6),
            |request, read| {
                read.key.generation = request.generation.map_or(read.key.generation, |request| request.next())
            },
        ];
        for (which, tamper) in tampers.into_iter().enumerate() {
            bench.tamper::<GetShard>(tamper);
            // Node 7 holds no shard of the chunk; node 2 holds one.
            for reader in [7, 2] {
                let found = bench.get(reader, id).await;
                assert!(
                    found.as_ref().map_or(true, |found| *found == bytes),
                    "tamper {which}, reader {reader}"
                );
            }
        }
        bench.tamper::<GetShard>(|_, _| {});
        assert_eq!(bench.get(7, id).await.unwrap(), bytes);
    });
}

/// Authenticated encryption detects wrong bytes under a valid checksum, and the shard is rebuilt.
#[test]
fn corrupt_shards_with_valid_checksums_are_detected() {
    run_simulated(1, async {
        for bytes in [noise(12, 300_000), noise(13, 5_000)] {
            let bench = Bench::new();
            bench.put(1, &bytes).await.unwrap();
            let id = chunk::chunk_id(&bytes);
            let (server, chunk) = (bench.server(2), id.within(SCOPE));
            let disk = server.disks.get(&DiskId(2)).unwrap();
            let found = disk.get_shard(chunk, None, None, None).await.unwrap();
            let wrong = noise(99, found.bytes.len());
            disk.delete(found.key).await.unwrap();
            disk.put_shard(found.key, found.meta, wrong.clone(), None, segments::Purpose::Store)
                .await
                .unwrap();
            // Node 7 holds nothing, node 2 holds the corrupt shard.
            for reader in [7, 2, 1] {
                assert_eq!(bench.get(reader, id).await.unwrap(), bytes, "reader {reader}");
            }
            let is_mended = async || {
                disk.get_shard(chunk, None, None, None).await.is_ok_and(|read| read.bytes == found.bytes)
            };
            bench.until(is_mended).await;
        }
    });
}

#[test]
fn another_nodes_slot_is_not_backfilled() {
    run_simulated(1, async {
        let server = Bench::new().server(7);
        let task = Task { pg: PgId(0), slot: 5, disk: DiskId(6), since: Epoch(0) };
        assert_eq!(server.reconcile(task).await.unwrap_err().kind(), ErrorKind::Unavailable);
    });
}

#[test]
fn impossible_shards_are_refused() {
    run_simulated(1, async {
        let bench = Bench::new();
        let put = |slot, layout| {
            let (server, body) = (bench.server(3), noise(1, 100));
            let meta =
                ShardMeta { layout, plain_size: 300, stored_size: 300, compressed: false, key: KeyId(1) };
            let key =
                ShardKey { chunk: ChunkId([3; 32]).within(SCOPE), generation: types::Generation(1), slot };
            let request = PutShard { disk: DiskId(3), key, meta, crc: crc32fast::hash(&body) };
            async move {
                let caller = caller(Identity::Node(NodeId(1)));
                server.call(&caller, Request::of(&request, body), env::time::now()).await.map(|_| ())
            }
        };
        assert_eq!(put(5, Layout::Shard { k: 4, m: 2 }).await, Ok(()));
        for (slot, layout) in [
            (6, Layout::Shard { k: 4, m: 2 }),
            (0, Layout::Shard { k: 0, m: 2 }),
            (0, Layout::Shard { k: 255, m: 255 }),
            (200, Layout::Replica),
        ] {
            assert_eq!(put(slot, layout).await.unwrap_err().kind(), ErrorKind::Invalid);
        }
    });
}

#[test]
fn concurrent_puts_of_a_chunk_store_it_once() {
    run_simulated(1, async {
        let bench = Bench::new();
        let bytes = noise(9, 200_000);
        let puts = (0..20).map(|_| bench.put(1, &bytes));
        let receipts: BTreeSet<_> =
            futures::future::join_all(puts).await.into_iter().map(|r| r.unwrap().generation).collect();
        assert_eq!(receipts.len(), 1);
        assert_eq!(bench.fake.index.lock().unwrap().len(), 1);
    });
}

#[test]
fn invalid_requests_are_refused() {
    run_simulated(1, async {
        let bench = Bench::new();
        let bytes = noise(1, 1000);
        let id = chunk::chunk_id(&bytes);
        let server = bench.server(1);
        let put = |id, kind, receipts, bytes: Bytes, who: Identity| {
            let server = server.clone();
            async move {
                server
                    .put_chunk(
                        &caller(who),
                        PutChunk { scope: SCOPE, id, kind, receipts, namespace: None },
                        bytes,
                        Copies::Two,
                    )
                    .await
                    .unwrap_err()
            }
        };
        let data = ChunkKind::Data;
        assert!(put(id, data, vec![], noise(2, 10), alice()).await.message().contains("send them again"));
        assert!(put(id, data, vec![], Bytes::new(), alice()).await.message().contains("a chunk has 1 to"));
        assert_eq!(put(id, data, vec![], bytes.clone(), Identity::Anonymous).await.kind(), ErrorKind::Denied);
        // Bytes stored as file content are not a manifest node, whatever they look like.
        let node = put(id, ChunkKind::ManifestNode, vec![], bytes.clone(), alice()).await;
        assert!(node.message().contains("send them again"), "{node}");

        bench.put(1, &bytes).await.unwrap();
        let get = |ticket, kind, who: Identity| {
            let server = server.clone();
            async move { server.get_chunk(&caller(who), GetChunk { id, ticket, kind, range: None }).await }
        };
        let now = bench.env.clock.wall();
        let ticket = SECRET.ticket(ALICE, HOME, &id.within(SCOPE), now);
        assert!(get(ticket, data, alice()).await.is_ok());
        assert_eq!(
            get(ticket, data, Identity::User("bob".into())).await.unwrap_err().kind(),
            ErrorKind::Denied
        );
        let foreign = ClusterSecret::first([6; 32]).ticket(ALICE, HOME, &id.within(SCOPE), now);
        assert_eq!(get(foreign, data, alice()).await.unwrap_err().kind(), ErrorKind::Denied);
        let error = get(ticket, ChunkKind::ManifestNode, alice()).await.unwrap_err();
        assert!(error.message().contains("is not a manifest node"), "{error}");
        let missing = bench.get(1, ChunkId([9; 32])).await.unwrap_err();
        assert_eq!(missing.kind(), ErrorKind::NotFound);
        bench.offline(&[4]);
        let unknown = bench.get(1, ChunkId([9; 32])).await.unwrap_err();
        assert_eq!(unknown.kind(), ErrorKind::Unavailable, "a possible holder did not respond");
    });
}

#[test]
fn a_manifest_node_vouches_for_what_it_lists() {
    run_simulated(1, async {
        let bench = Bench::new();
        let chunks: Vec<Bytes> = (0..100).map(|n| noise(n, 100)).collect();
        let mut builder = chunk::manifest::TreeBuilder::new();
        let mut receipts = Vec::new();
        for bytes in &chunks {
            receipts.push(bench.put(1, bytes).await.unwrap());
            builder.push(chunk::manifest::ChunkRef { id: chunk::chunk_id(bytes), size: 100 });
        }
        let _ = builder.finish();
        let (id, node) = builder.next_node().unwrap();
        let count = chunk::manifest::parse_node(&node).unwrap().entries.len();
        let children = receipts[..count].to_vec();
        let put = |receipts| {
            let request =
                PutChunk { scope: SCOPE, id, kind: ChunkKind::ManifestNode, receipts, namespace: None };
            let (server, node) = (bench.server(1), node.clone());
            async move { server.put_chunk(&caller(alice()), request, node, Copies::Two).await }
        };
        assert!(
            put(children[1..].to_vec()).await.unwrap_err().message().contains("receipts for a manifest node")
        );
        let mut swapped = children.clone();
        swapped.swap(0, 1);
        assert_eq!(put(swapped).await.unwrap_err().kind(), ErrorKind::Denied);
        // A node's receipt is only as new as the oldest receipt of its children.
        let first = chunk::chunk_id(&chunks[0]);
        let mut old = children.clone();
        old[0] = SECRET.receipt(&first.within(SCOPE), children[0].generation, GcEpoch(1), children[0].size);
        assert_eq!(put(old).await.unwrap().receipt.epoch, GcEpoch(1));
        assert_eq!(put(children).await.unwrap().receipt.epoch, GcEpoch(2));

        let ticket = SECRET.ticket(ALICE, HOME, &id.within(SCOPE), bench.env.clock.wall());
        let request = GetChunk { id, ticket, kind: ChunkKind::ManifestNode, range: None };
        let (read, bytes) = bench.server(2).get_chunk(&caller(alice()), request).await.unwrap();
        assert_eq!((bytes, read.tickets.len()), (node, count));
        SECRET.check_ticket(ALICE, &first.within(SCOPE), &read.tickets[0], bench.env.clock.wall()).unwrap();
    });
}

#[test]
fn only_its_own_process_is_believed_or_served_from_the_cache() {
    use proto::block::{GetCached, PutHashed};
    run_simulated(1, async {
        let (bench, bytes) = (Bench::new(), noise(1, 1000));
        let (server, remote) = (bench.server(1), caller(alice()));
        let (id, copies) = (chunk::chunk_id(&bytes), Copies::Two);
        let put = PutChunk { scope: SCOPE, id, kind: ChunkKind::Data, receipts: Vec::new(), namespace: None };
        let request = PutHashed { put, possession: types::Possession([0; 16]), copies };
        let error = server.put_hashed(&remote, request.clone(), noise(2, 1000)).await.unwrap_err();
        assert!(error.message().contains("send them again"), "{error}");
        server.put_hashed(&remote, request, bytes.clone()).await.unwrap();
        let stored = bench.fake.index.lock().unwrap()[&id.within(SCOPE)].stored;
        assert_eq!(stored.possession, chunk::possession(&bytes));
        let error = server.get_cached(&remote, GetCached(Vec::new())).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Denied);
    });
}
