//! Garbage collection must keep every chunk that any row references (I-GC).

use chunk::manifest::{ChunkRef, Content};
use kv::{Order, Read};
use proto::command::{LEVEL_ERROR_CODES, LEVEL_GC, Logged};
use proto::gc::RECEIPT_IS_OLD;
use proto::seal::{ClusterSecret, Receipt};
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use types::{ChunkId, ErrorCode, ErrorKind, GcEpoch, Generation, Scope, SecretId};

use super::*;

/// A unique chunk id that is recognizable in raw rows.
fn id(n: u8) -> ChunkId {
    ChunkId([n; 32])
}

fn receipt(n: u8, epoch: u32) -> Receipt {
    let secret = ClusterSecret { id: SecretId(1), bytes: [0; 32] };
    secret.receipt(&id(n).within(Scope::FIRST), Generation(0), GcEpoch(epoch), 10)
}

/// A two-chunk file, since a single chunk's id would also appear in the listing.
pub fn chunked(path: &str, chunks: [u8; 2], epoch: u32) -> Op {
    let receipts = chunks.map(|n| receipt(n, epoch)).into();
    let chunks = chunks.map(|n| ChunkRef { id: id(n), size: 10 }).into();
    let manifest = Manifest { size: 20, content: Content::Chunks(chunks), ..Manifest::inline(Bytes::new()) };
    let content = NewContent::File { manifest, receipts };
    Op::CommitVersion { path: p(path), expect: Expect::Any, content, attributes: Attributes::at(Nanos(5)) }
}

/// Lists all references with several page sizes and compares them with a byte search of the rows.
#[track_caller]
pub fn check(state: &dyn Read, known: impl Iterator<Item = ChunkId>) -> BTreeSet<ChunkId> {
    let list = |limit| {
        let (mut found, mut from) = (BTreeSet::new(), Vec::new());
        loop {
            let page = list_references(state, &from, limit).unwrap();
            assert!(page.rows <= limit);
            found.extend(page.chunks.into_iter().chain(page.nodes));
            match page.next {
                Some(next) => from = next,
                None => return found,
            }
        }
    };
    let found = list(1);
    assert_eq!((list(2), list(1000)), (found.clone(), found.clone()));
    let mut in_rows = BTreeSet::new();
    for id in known {
        let mut visit = |_: &[u8], value: &[u8]| {
            if value.windows(32).any(|window| window == id.0) {
                in_rows.insert(id);
            }
            ControlFlow::Continue(())
        };
        state.scan(b"", b"", Order::Forward, &mut visit).unwrap();
    }
    assert_eq!(found, in_rows, "a table that garbage collection does not scan would lose data");
    found
}

#[test]
fn all_restorable_content_is_referenced() {
    let mut bench = Bench::new();
    bench.ok(mkdir("/d"));
    bench.ok(chunked("/d/f", [1, 2], 0));
    bench.ok(chunked("/d/f", [3, 4], 0));
    bench.ok(chunked("/g", [5, 6], 0));
    bench.ok(save("/short", Expect::Absent, "travels in its row"));
    bench.ok(Op::Copy { source: p("/g"), version: None, target: p("/h"), expect: Expect::Absent });
    bench.ok(rm("/g", false));
    bench.ok(rm("/d", true));
    let found = check(&bench.kv, (1..9).map(id));
    assert_eq!(found, (1..=6).map(id).collect());
}

/// A chunk stored before a completed cycle may be gone, so it cannot gain new references.
#[test]
fn receipts_older_than_the_fence_are_refused() {
    let mut bench = Bench::new();
    bench.ok(chunked("/a", [1, 2], 0));
    bench.apply_bytes(&Logged::set_level(LEVEL_GC)).unwrap();
    for (epoch, want) in [(2, 2), (1, 2)] {
        assert_eq!(
            bench.ask(NamespaceCommand::Fence(GcEpoch(epoch))),
            Ok(GcEpoch(want)),
            "the fence never moves back"
        );
    }
    bench.refused(chunked("/b", [1, 2], 1), RECEIPT_IS_OLD);
    bench.ok(chunked("/b", [1, 2], 2));
    // A retry gets the same error, however the partition caches it.
    for (id, level, kind) in
        [(201, LEVEL_GC, ErrorKind::Busy), (202, LEVEL_ERROR_CODES, ErrorKind::StaleEpoch)]
    {
        bench.apply_bytes(&Logged::set_level(level)).unwrap();
        for _ in 0..2 {
            let written = bench.write_as(RequestId([id; 16]), Mode::PerItem, vec![chunked("/e", [1, 2], 1)]);
            let error = written.unwrap().results.remove(0).unwrap_err();
            assert_eq!((error.kind(), error.code()), (kind, Some(ErrorCode::ReceiptIsOld)));
        }
    }
    // Existing references and inline content need no receipt.
    bench.ok(Op::Copy { source: p("/a"), version: None, target: p("/c"), expect: Expect::Absent });
    bench.ok(save("/d", Expect::Absent, "short"));
    assert_eq!(gc_fence(&bench.kv), Ok(GcEpoch(2)));
}
