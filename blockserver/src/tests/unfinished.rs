//! Goal: no chunk is stored for somebody with a quota unless it is counted.

use proto::audit::Actor;
use proto::quotas::QuotaHolder;
use types::{Login, NamespaceId};

use super::bench::{Bench, alice, caller, noise};
use super::*;

async fn put(bench: &Bench, who: &Caller, namespace: Option<u64>, seed: u64) -> bool {
    let (bytes, namespace) = (noise(seed, 1000), namespace.map(NamespaceId));
    let id = chunk::chunk_id(&bytes);
    let request = PutChunk { scope: SCOPE, id, kind: ChunkKind::Data, receipts: Vec::new(), namespace };
    let is_stored = bench.server(1).put_chunk(who, request, bytes, Copies::Two).await.is_ok();
    assert_eq!(bench.fake.index.lock().unwrap().contains_key(&id.within(SCOPE)), is_stored);
    is_stored
}

#[test]
fn a_chunk_beyond_the_bound_is_not_written_whatever_it_names() {
    run_simulated(1, async {
        let (bench, user, node) = (Bench::new(), caller(alice()), caller(Identity::Node(NodeId(2))));
        let actor = Actor { who: "anonymous".to_owned(), from: None };
        let stranger = Caller { acts_for: Some(Arc::new(actor)), ..node.clone() };
        *bench.fake.room.lock().unwrap() = Some(3500);
        for (seed, namespace) in [(1, None), (2, Some(0)), (3, Some(7))] {
            assert!(put(&bench, &user, namespace, seed).await);
        }
        let own = QuotaHolder::Account(Login::parse("alice").unwrap());
        let want = [own.clone(), own, QuotaHolder::Folder(NamespaceId(7))];
        assert_eq!(*bench.fake.counted.lock().unwrap(), want);
        assert!(!put(&bench, &user, Some(7), 4).await && !put(&bench, &stranger, Some(7), 4).await);
        assert!(put(&bench, &node, Some(7), 4).await, "the cluster's own writes are not counted");
    });
}

#[test]
fn without_a_quota_only_the_first_chunk_is_counted() {
    run_simulated(1, async {
        let bench = Bench::new();
        for seed in 1..4 {
            assert!(put(&bench, &caller(alice()), Some(7), seed).await);
        }
        assert_eq!(bench.fake.counted.lock().unwrap().len(), 1);
    });
}
