//! The chunk index: where each chunk is stored, and the receipts that prove it.

use proto::index::{
    FetchIndexStats, IndexStats, Pin, PinArrived, Pinned, Register, Registered, Registration, SentMark,
};
use proto::map::ROOT;
use types::limits::{BATCH_OP_COUNT_MAX, PIN_COUNT_MAX};
use types::{ChunkId, ErrorKind, GcEpoch, Generation, Identity, PartitionId, Possession, Result, Scope};

use super::fixtures::{self, POSSESSION, SECRET, admin, ann, node, refused, registration};
use super::world::World;

/// The partition of chunks whose first byte is below 128.
const INDEX: PartitionId = PartitionId(3);

fn chunk(n: u32) -> ChunkId {
    let mut id = ChunkId([0; 32]);
    id.0[1..5].copy_from_slice(&n.to_be_bytes());
    id
}

fn new(n: u32, generation: Generation) -> Registration {
    registration(chunk(n), generation, 100)
}

fn mark(sender: &str, n: u32) -> SentMark {
    SECRET.sent_mark(sender, &chunk(n).within(Scope::FIRST))
}

async fn register(world: &World, chunks: Vec<Registration>) -> Result<Registered> {
    world.ask(1, &node(1), &Register { partition: INDEX, chunks }).await
}

async fn pin(world: &World, chunks: Vec<ChunkId>) -> Result<Pinned> {
    world.ask(1, &ann(), &fixtures::pin(INDEX, chunks)).await
}

async fn pin_in(
    world: &World,
    who: &Identity,
    scope: Scope,
    chunks: Vec<ChunkId>,
    shown: Possession,
) -> Result<Pinned> {
    let chunks = chunks.into_iter().map(|chunk| (chunk, shown)).collect();
    world.ask(1, who, &Pin { partition: INDEX, scope, chunks }).await
}

/// A chunk from the first epoch.
fn old() -> Generation {
    Generation::new(GcEpoch(0), 1)
}

#[tokio::test(start_paused = true)]
async fn a_stored_chunk_is_known_to_its_sender() {
    let world = World::one().await;
    world.add_disks().await;
    let registered = register(&world, vec![new(1, old()), new(2, old())]).await.unwrap().receipts;
    let pinned = pin(&world, vec![chunk(9), chunk(2), chunk(1), chunk(2)]).await.unwrap().receipts;
    assert_eq!(pinned, [None, registered[1], registered[0], registered[1]], "in the order of the request");
    for (n, receipt) in [1, 2].into_iter().zip(registered) {
        let receipt = receipt.unwrap();
        assert_eq!((receipt.generation, receipt.epoch, receipt.size), (Generation(0), GcEpoch(0), 100));
        assert_eq!(SECRET.check_receipt(&chunk(n).within(Scope::FIRST), &receipt).map(drop), Ok(()));
        assert!(SECRET.check_receipt(&chunk(3).within(Scope::FIRST), &receipt).is_err());
    }
}

/// I-AUTH: a leaked chunk id reveals nothing, in any scope.
#[tokio::test(start_paused = true)]
async fn a_chunk_is_visible_only_to_callers_with_its_bytes() {
    let world = World::one().await;
    world.add_disks().await;
    register(&world, vec![new(1, old())]).await.unwrap();
    let ask = async |who: Identity, scope, shown| pin_in(&world, &who, scope, vec![chunk(1)], shown).await;
    assert!(ask(ann(), Scope::FIRST, POSSESSION).await.unwrap().receipts[0].is_some());
    assert_eq!(ask(ann(), Scope::FIRST, Possession([8; 16])).await.unwrap().receipts, [None]);
    assert_eq!(
        ask(admin(), Scope(2), POSSESSION).await.unwrap().receipts,
        [None],
        "it is another chunk there"
    );
    refused(ask(ann(), Scope(2), POSSESSION).await, ErrorKind::Denied, "may not store data in scope 2");
    let state = world.state(1);
    let mut other = new(1, old());
    other.stored.chunk = chunk(1).within(Scope(2));
    register(&world, vec![other]).await.unwrap();
    assert_ne!(world.state(1), state, "both are kept");
    let stats = world.ask(1, &admin(), &FetchIndexStats { partition: INDEX }).await.unwrap();
    assert_eq!((stats.chunks, stats.plain_bytes), (2, 200));
}

#[tokio::test(start_paused = true)]
async fn a_chunk_that_is_stored_again_keeps_its_generation() {
    let world = World::one().await;
    world.add_disks().await;
    let later = Generation::new(GcEpoch(0), 2);
    let first = register(&world, vec![new(1, old())]).await.unwrap();
    assert_eq!(register(&world, vec![new(1, later)]).await, Ok(first));
    let stats = world.ask(1, &admin(), &FetchIndexStats { partition: INDEX }).await.unwrap();
    assert_eq!((stats.chunks, stats.plain_bytes, stats.disk_bytes), (1, 100, 150));
}

#[tokio::test(start_paused = true)]
async fn recent_pins_are_answered_without_the_log() {
    let world = World::one().await;
    world.add_disks().await;
    register(&world, vec![new(1, old())]).await.unwrap();
    let before = world.state(1);
    pin(&world, vec![chunk(1), chunk(2)]).await.unwrap();
    assert_eq!(world.state(1), before);
    let stats = world.ask(1, &admin(), &FetchIndexStats { partition: INDEX }).await.unwrap();
    assert_eq!(
        (stats.filter_negatives, stats.filter_positives),
        (0, 1),
        "a chunk without a mark is not looked up"
    );
    pin_in(&world, &node(1), Scope::FIRST, vec![chunk(2)], POSSESSION).await.unwrap();
    let stats = world.ask(1, &admin(), &FetchIndexStats { partition: INDEX }).await.unwrap();
    assert_eq!((stats.filter_negatives, stats.filter_positives), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn nobody_learns_of_a_chunk_that_another_has_sent() {
    let world = World::one().await;
    world.add_disks().await;
    let first = register(&world, vec![new(1, old())]).await.unwrap().receipts;
    let bob = Identity::User("bob".into());
    let ask =
        async |who: &Identity| pin_in(&world, who, Scope::FIRST, vec![chunk(1)], POSSESSION).await.unwrap();
    assert_eq!([ask(&bob).await.receipts, ask(&admin()).await.receipts], [[None], [None]]);
    let stats = world.ask(1, &bob, &FetchIndexStats { partition: INDEX }).await.unwrap();
    assert_eq!(stats, IndexStats { is_withheld: true, ..IndexStats::default() });

    let sent = |n| (chunk(n).within(Scope::FIRST), POSSESSION, Some(mark("user/bob", n)));
    let arrived = PinArrived { partition: INDEX, chunks: vec![sent(1), sent(2)] };
    refused(world.ask(1, &bob, &arrived).await, ErrorKind::Denied, "act as a node");
    assert_eq!(world.ask(1, &node(1), &arrived).await.unwrap().receipts, [first[0], None]);
    assert_eq!(ask(&bob).await.receipts, first, "he has sent it too");
    register(&world, vec![new(2, old())]).await.unwrap();
    let pinned = pin_in(&world, &bob, Scope::FIRST, vec![chunk(2)], POSSESSION).await.unwrap();
    assert_eq!(pinned.receipts, [None], "a chunk that was not stored left no mark");
}

/// Otherwise a sender could delete a guess, wait, and ask whether somebody else keeps it alive.
#[tokio::test(start_paused = true)]
async fn a_mark_ends_before_an_unused_chunk_would() {
    let world = World::one().await;
    world.add_disks().await;
    register(&world, vec![new(1, old()), new(2, old())]).await.unwrap();
    let known = async |chunks: Vec<ChunkId>| {
        Vec::from_iter(pin(&world, chunks).await.unwrap().receipts.iter().map(Option::is_some))
    };
    world.set_gc_epoch(INDEX, GcEpoch(2)).await;
    pin_in(&world, &node(1), Scope::FIRST, vec![chunk(1), chunk(2)], POSSESSION).await.unwrap();
    assert_eq!(known(vec![chunk(1)]).await, [true]);
    world.set_gc_epoch(INDEX, GcEpoch(3)).await;
    assert_eq!(known(vec![chunk(1), chunk(2)]).await, [true, false], "only her own pin renews her mark");
}

/// In a new GC epoch, a pin touches its own chunks once, and no others.
#[tokio::test(start_paused = true)]
async fn a_pin_in_a_later_epoch_touches_only_its_chunks() {
    let world = World::one().await;
    world.add_disks().await;
    register(&world, vec![new(1, old()), new(2, old()), new(3, old())]).await.unwrap();
    world.set_gc_epoch(INDEX, GcEpoch(2)).await;
    let epochs = async |chunks: &[u32]| {
        let receipts = pin(&world, chunks.iter().map(|n| chunk(*n)).collect()).await.unwrap().receipts;
        for (n, receipt) in chunks.iter().zip(&receipts) {
            assert!(receipt.is_none_or(|receipt| {
                SECRET.check_receipt(&chunk(*n).within(Scope::FIRST), &receipt).is_ok()
            }));
        }
        receipts.iter().map(|receipt| receipt.map(|r| r.epoch.0)).collect::<Vec<_>>()
    };
    assert_eq!(epochs(&[1]).await, [Some(2)]);
    let touched = world.state(1);
    assert_eq!(epochs(&[1]).await, [Some(2)]);
    assert_eq!(world.state(1), touched, "once");
    // Known and unknown, touched and not, mixed and repeated.
    assert_eq!(epochs(&[9, 3, 1, 3, 8, 2]).await, [None, Some(2), Some(2), Some(2), None, Some(2)]);
}

#[tokio::test(start_paused = true)]
async fn a_chunk_written_two_epochs_ago_is_written_again() {
    let world = World::one().await;
    world.add_disks().await;
    register(&world, vec![new(9, old())]).await.unwrap();
    world.set_gc_epoch(INDEX, GcEpoch(2)).await;
    let chunks = [0, 1, 2].map(|epoch| new(epoch, Generation::new(GcEpoch(epoch), 1)));
    let receipts = register(&world, chunks.to_vec()).await.unwrap().receipts;
    assert_eq!(receipts.iter().map(Option::is_some).collect::<Vec<_>>(), [false, true, true]);
    assert_eq!(pin(&world, vec![chunk(0)]).await.unwrap().receipts, [None]);
}

#[tokio::test(start_paused = true)]
async fn requests_are_accepted_up_to_their_limit() {
    let world = World::one().await;
    world.add_disks().await;
    let stored = |count: usize| (0..count as u32).map(|n| new(n, old())).collect::<Vec<_>>();
    let named = |count: usize| (0..count as u32).map(chunk).collect::<Vec<_>>();
    let before = world.state(1);
    let answer = register(&world, stored(BATCH_OP_COUNT_MAX + 1)).await;
    refused(answer, ErrorKind::Invalid, "513 chunks in one request");
    refused(pin(&world, named(PIN_COUNT_MAX + 1)).await, ErrorKind::Invalid, "4097 chunks in one request");
    assert_eq!(world.state(1), before);
    let registered = register(&world, stored(BATCH_OP_COUNT_MAX)).await.unwrap();
    assert!(registered.receipts.iter().all(Option::is_some));
    let pinned = pin(&world, named(PIN_COUNT_MAX)).await.unwrap();
    assert_eq!(pinned.receipts.len(), PIN_COUNT_MAX);
    assert_eq!(pinned.receipts.iter().flatten().count(), BATCH_OP_COUNT_MAX);
    for nothing in
        [register(&world, vec![]).await.unwrap().receipts, pin(&world, vec![]).await.unwrap().receipts]
    {
        assert!(nothing.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn a_non_index_partition_rejects_index_requests() {
    let world = World::one().await;
    world.add_disks().await;
    for (partition, kind, words) in [
        (ROOT, ErrorKind::Invalid, "not an index partition"),
        (PartitionId(1), ErrorKind::Invalid, "not an index partition"),
        (PartitionId(99), ErrorKind::StaleEpoch, "refresh the map"),
    ] {
        let answer = world.ask(1, &ann(), &fixtures::pin(partition, vec![chunk(1)])).await;
        refused(answer, kind, words);
        refused(world.ask(1, &ann(), &FetchIndexStats { partition }).await, kind, words);
    }
}

/// Current behaviour: nothing checks that a chunk belongs to the partition it is registered in. In the wrong
/// index partition it is never found. A partition of another kind decodes the command as its own and rejects
/// it on apply.
#[tokio::test(start_paused = true)]
async fn a_chunk_that_is_registered_elsewhere_is_not_found() {
    let world = World::one().await;
    world.add_disks().await;
    let register = async |partition| {
        let chunks = vec![new(1, old())];
        world.ask(1, &node(1), &Register { partition, chunks }).await
    };
    assert!(register(PartitionId(4)).await.unwrap().receipts[0].is_some());
    assert_eq!(pin(&world, vec![chunk(1)]).await.unwrap().receipts, [None]);
    for partition in [ROOT, PartitionId(1)] {
        let before = world.group(1, partition).applied();
        refused(register(partition).await, ErrorKind::Invalid, "is not an index partition");
        assert_eq!(world.group(1, partition).applied(), before, "another kind's log never sees it");
    }
}
