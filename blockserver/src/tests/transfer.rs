//! Goal: a patch stores exactly the chunk that it names, from chunks that its sender may read.

use chunk::delta;
use chunk::manifest::{ChunkRef, TreeBuilder};
use proto::transfer::{GetDelta, IssueTickets, PatchChunk, ScheduleDownload, SignChunk, TicketedChunk};

use super::bench::{Bench, alice, caller, noise};
use super::*;

const BLOCK: u32 = 256;

fn ticketed(bench: &Bench, reader: &str, id: ChunkId) -> TicketedChunk {
    TicketedChunk { id, ticket: SECRET.ticket(reader, HOME, &id.within(SCOPE), bench.env.clock.wall()) }
}

async fn send<Q: Call>(bench: &Bench, request: &Q, body: Bytes) -> Result<(Q::Answer, Bytes)> {
    let reply = bench.server(2).call(&caller(alice()), Request::of(request, body), env::time::now()).await?;
    Ok((reply.answer::<Q>()?, reply.body))
}

fn patch_of(id: ChunkId, kind: ChunkKind, base: TicketedChunk, receipts: Vec<Option<Receipt>>) -> PatchChunk {
    PatchChunk {
        scope: SCOPE,
        id,
        kind,
        is_local: false,
        bases: vec![base],
        block_size: BLOCK,
        receipts,
        namespace: None,
    }
}

/// The id and bytes of the leaf that lists these chunks.
fn leaf(chunks: &[&Bytes]) -> (ChunkId, Bytes) {
    let mut builder = TreeBuilder::new();
    for bytes in chunks {
        builder.push(ChunkRef { id: chunk::chunk_id(bytes), size: bytes.len() as u32 });
    }
    builder.finish();
    builder.next_node().unwrap()
}

#[test]
fn bad_patches_are_refused_and_a_good_one_is_stored() {
    run_simulated(1, async {
        let (bench, old) = (Bench::new(), noise(1, 50_000));
        let new = [&old[..20_000], b"x", &old[20_000..]].concat();
        let (id, base) = (chunk::chunk_id(&new), ticketed(&bench, ALICE, chunk::chunk_id(&old)));
        bench.put(1, &old).await.unwrap();
        let ((), signature) =
            send(&bench, &SignChunk { chunk: base, block_size: BLOCK }, Bytes::new()).await.unwrap();
        let (good, patch) =
            (patch_of(id, ChunkKind::Data, base, vec![]), delta::diff(&signature, BLOCK, &new).unwrap());
        let foreign = ticketed(&bench, "user/bob", base.id);
        for (request, body, want) in [
            (good.clone(), patch.slice(..patch.len() - 1), ErrorKind::Invalid),
            (good.clone(), patch.slice(..12), ErrorKind::Invalid),
            (good.clone(), Bytes::new(), ErrorKind::Invalid),
            (PatchChunk { block_size: 0, ..good.clone() }, patch.clone(), ErrorKind::Invalid),
            (PatchChunk { bases: vec![], ..good.clone() }, patch.clone(), ErrorKind::Invalid),
            (PatchChunk { bases: vec![base; 5], ..good.clone() }, patch.clone(), ErrorKind::Invalid),
            (PatchChunk { bases: vec![foreign], ..good.clone() }, patch.clone(), ErrorKind::Denied),
            (PatchChunk { scope: Scope(2), ..good.clone() }, patch.clone(), ErrorKind::Denied),
        ] {
            assert_eq!(send(&bench, &request, body).await.unwrap_err().kind(), want, "{request:?}");
        }
        assert_eq!(bench.fake.index.lock().unwrap().len(), 1);
        let (stored, _) = send(&bench, &good, patch).await.unwrap();
        SECRET.check_receipt(&id.within(SCOPE), &stored.receipt).unwrap();
        assert!(bench.get(3, id).await.unwrap() == new);
    });
}

/// I-AUTH: even a cached read requires a ticket.
#[test]
fn every_read_needs_a_ticket() {
    run_simulated(1, async {
        let (bench, bytes, kind) = (Bench::new(), noise(1, 5000), ChunkKind::Data);
        bench.put(1, &bytes).await.unwrap();
        for (reader, want) in [(ALICE, None), ("user/bob", Some(ErrorKind::Denied))] {
            let chunk = ticketed(&bench, reader, chunk::chunk_id(&bytes));
            let errors = [
                send(&bench, &GetDelta { chunk, kind, block_size: None }, Bytes::new()).await.err(),
                send(&bench, &SignChunk { chunk, block_size: BLOCK }, Bytes::new()).await.err(),
                send(&bench, &ScheduleDownload { chunk, size: 1, is_in_use: false }, Bytes::new())
                    .await
                    .err(),
            ];
            assert_eq!(errors.map(|error| error.map(|e| e.kind())), [want; 3]);
        }
    });
}

/// I-AUTH: knowing a chunk's id is not enough to get it into a manifest, or to get its ticket.
#[test]
fn a_node_inherits_only_what_its_base_lists() {
    run_simulated(1, async {
        let (bench, kind) = (Bench::new(), ChunkKind::ManifestNode);
        let [kept, added, secret] = [1, 2, 3].map(|seed| noise(seed, 5000));
        let mut receipts = Vec::new();
        for bytes in [&kept, &added, &secret] {
            receipts.push(bench.put(1, bytes).await.unwrap());
        }
        let (old, old_bytes) = leaf(&[&kept]);
        send(
            &bench,
            &PutChunk { scope: SCOPE, id: old, kind, receipts: vec![receipts[0]], namespace: None },
            old_bytes,
        )
        .await
        .unwrap();
        let (old, fake_node) = (ticketed(&bench, ALICE, old), leaf(&[&secret]).1);
        bench.put(1, &fake_node).await.unwrap();
        let fake_node = ticketed(&bench, ALICE, chunk::chunk_id(&fake_node));
        let patch = async |chunks: &[&Bytes], base, receipts| {
            let (id, bytes) = leaf(chunks);
            let body = delta::diff(b"", BLOCK, &bytes).unwrap();
            send(&bench, &patch_of(id, kind, base, receipts), body).await.map(drop).map_err(|e| e.kind())
        };
        assert_eq!(patch(&[&kept, &added], old, vec![None, Some(receipts[1])]).await, Ok(()));
        assert_eq!(patch(&[&kept, &secret], old, vec![None, None]).await, Err(ErrorKind::Invalid));
        assert_eq!(patch(&[&kept, &secret], old, vec![None]).await, Err(ErrorKind::Invalid));
        assert_eq!(patch(&[&secret], fake_node, vec![None]).await, Err(ErrorKind::Invalid));

        let tickets = async |node, first| {
            let answer = send(&bench, &IssueTickets { node, first, count: u32::MAX }, Bytes::new()).await;
            answer.map(|(tickets, _)| tickets.len()).map_err(|e| e.kind())
        };
        assert_eq!([tickets(old, 0).await, tickets(old, u32::MAX).await], [Ok(1), Ok(0)]);
        assert_eq!(tickets(fake_node, 0).await, Err(ErrorKind::Invalid));
        assert_eq!(tickets(ticketed(&bench, "user/bob", old.id), 0).await, Err(ErrorKind::Denied));

        bench.fake.index.lock().unwrap().remove(&chunk::chunk_id(&kept).within(SCOPE));
        assert_eq!(patch(&[&kept, &kept], old, vec![None, None]).await, Err(ErrorKind::NotFound));
    });
}
