//! Garbage collection, from the administrator's request to the resulting index (I-GC).
//! `engines/tree/tests/collection.rs` explores the protocol itself.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use chunk::manifest::{ChunkRef, Content, Manifest, TreeBuilder};
use proto::Method;
use proto::gc::{
    Collect, ControlGc, ExplainChunk, GcCommand, GcHaste, GcStatus, GcStep, GcTally, Mark, RECEIPT_IS_OLD,
};
use proto::index::{ChunkState, Register};
use proto::namespace::{Expect, Mode, NewContent, Op, Written};
use proto::seal::Receipt;
use types::{ChunkId, ErrorKind, GcEpoch, Generation, PartitionId, Scope};

use super::fixtures::{SECRET, admin, ann, eventually, node, p, refused, registration, replica};
use super::world::{EXPIRY_DAY, World};
use crate::limits::{GC_RETRY_PERIOD, GC_STEP_TIME};

async fn world() -> World {
    let world = World::one().await;
    world.add_disks().await;
    world
}

pub fn id(n: u8) -> ChunkId {
    ChunkId([n; 32])
}

/// Registers a ten-byte chunk, as a node does after storing it.
pub async fn store(world: &World, id: ChunkId) -> Receipt {
    let partition = world.map(1).chunk_partition(&id);
    let chunks = vec![registration(id, Generation::new(world.map(1).gc_epoch, 1), 10)];
    let registered = world.ask(1, &node(1), &Register { partition, chunks }).await.unwrap();
    registered.receipts[0].unwrap()
}

fn file(path: &str, manifest: Manifest, receipts: Vec<Receipt>) -> Op {
    let content = NewContent::File { manifest, receipts };
    Op::CommitVersion { path: p(path), expect: Expect::Any, content, attributes: Default::default() }
}

pub fn small(path: &str, id: ChunkId, receipt: Receipt) -> Op {
    let content = Content::Chunks(vec![ChunkRef { id, size: 10 }]);
    file(path, Manifest { size: 10, content, ..Manifest::inline(Bytes::new()) }, vec![receipt])
}

pub async fn control(world: &World, order: Option<GcCommand>) -> GcStatus {
    world.ask(1, &admin(), &ControlGc { order }).await.unwrap()
}

/// Runs a cycle to completion.
pub async fn cycle(world: &World, haste: GcHaste) -> GcTally {
    let cycle = control(world, Some(GcCommand::Start(haste))).await.cycle;
    let status = eventually("the end of a cycle", async || {
        Some(control(world, None).await).filter(|status| status.cycle > cycle)
    })
    .await;
    status.ledger.cycles.last().unwrap().tally
}

async fn state(world: &World, id: ChunkId) -> Option<ChunkState> {
    let partition = world.map(1).chunk_partition(&id);
    let found = world.ask(1, &admin(), &ExplainChunk { partition, id }).await.unwrap().found;
    found.first().map(|(known, _)| known.state)
}

pub const NO_HASTE: GcHaste = GcHaste { without_grace: false, force: false };

#[tokio::test(start_paused = true)]
async fn only_unreferenced_chunks_are_deleted() {
    let world = world().await;
    for n in 1..=4 {
        store(&world, id(n)).await;
    }
    world.write(vec![small("/kept", id(1), store(&world, id(1)).await)]).await;
    world.write(vec![small("/removed", id(2), store(&world, id(2)).await)]).await;
    world.write(vec![super::fixtures::rm("/removed")]).await;
    assert_eq!(cycle(&world, NO_HASTE).await.condemned.chunks, 0, "its writer may still reference it");
    let tally = cycle(&world, NO_HASTE).await;
    assert_eq!((tally.marked, tally.chunks, tally.condemned.chunks), (2, 4, 2), "the trash counts");
    assert_eq!(state(&world, id(3)).await, Some(ChunkState::Condemned(GcEpoch(1))));
    assert_eq!(cycle(&world, NO_HASTE).await.swept.chunks, 0, "readers get a grace period");
    env::time::sleep(EXPIRY_DAY * 2).await;
    // Rescued at the last moment by a client that has its bytes.
    world.write(vec![small("/late", id(4), store(&world, id(4)).await)]).await;
    assert_eq!(cycle(&world, NO_HASTE).await.swept.chunks, 1);
    let left = [state(&world, id(1)).await, state(&world, id(2)).await, state(&world, id(4)).await];
    assert_eq!(left, [Some(ChunkState::Live); 3]);
    assert_eq!(state(&world, id(3)).await, None);
}

#[tokio::test(start_paused = true)]
async fn a_dry_run_requested_during_a_cycle_follows_it() {
    let world = world().await;
    world.write(vec![small("/kept", id(1), store(&world, id(1)).await)]).await;
    store(&world, id(2)).await;
    cycle(&world, NO_HASTE).await;
    cycle(&world, NO_HASTE).await;
    let pause = world.backups.pause.lock().await;
    control(&world, Some(GcCommand::Start(GcHaste { without_grace: true, force: false }))).await;
    eventually("the backup", async || control(&world, None).await.step.contains("backing up").then_some(()))
        .await;
    control(&world, Some(GcCommand::Try)).await;
    drop(pause);
    let tally = eventually("the dry run", async || control(&world, None).await.trial).await;
    assert_eq!(tally.chunks, 1, "the cycle has swept the other");
}

#[tokio::test(start_paused = true)]
async fn nothing_is_swept_without_a_backup() {
    let world = world().await;
    world.until("the scheduled backup", || world.backups.made.load(Ordering::Relaxed) == 1).await;
    store(&world, id(1)).await;
    cycle(&world, NO_HASTE).await;
    assert_eq!(cycle(&world, NO_HASTE).await.condemned.chunks, 1);
    assert_eq!(world.backups.made.load(Ordering::Relaxed), 1, "nothing could be swept yet");
    world.backups.capacity.store(0, Ordering::Relaxed);
    let now = GcHaste { without_grace: true, force: false };
    control(&world, Some(GcCommand::Start(now))).await;
    let problem = eventually("a problem", async || control(&world, None).await.problem).await;
    assert!(problem.contains("nothing is deleted without a backup"), "{problem}");
    assert_eq!(control(&world, Some(GcCommand::Try)).await.problem, None);
    eventually("a dry run", async || control(&world, None).await.trial).await;
    assert_eq!(control(&world, None).await.problem, Some(problem), "a dry run mends nothing");
    assert!(state(&world, id(1)).await.is_some());
    world.backups.capacity.store(2, Ordering::Relaxed);
    assert_eq!(cycle(&world, now).await.swept.chunks, 1);
    assert_eq!(world.backups.made.load(Ordering::Relaxed), 2);
    store(&world, id(2)).await;
    cycle(&world, GcHaste { without_grace: true, force: true }).await;
    cycle(&world, GcHaste { without_grace: true, force: true }).await;
    assert_eq!(
        cycle(&world, GcHaste { without_grace: true, force: true }).await.swept.chunks,
        1,
        "force needs no backup"
    );
}

#[tokio::test(start_paused = true)]
async fn a_late_commit_is_rejected() {
    let world = world().await;
    let receipt = store(&world, id(1)).await;
    cycle(&world, NO_HASTE).await;
    let commit = |receipt| world.batch(Mode::PerItem, vec![small("/f", id(1), receipt)]);
    // An upload survives one cycle.
    assert!(world.ask(1, &ann(), &commit(receipt)).await.unwrap().results[0].is_ok());
    cycle(&world, NO_HASTE).await;
    let written: Written = world.ask(1, &ann(), &commit(receipt)).await.unwrap();
    refused(written.results.into_iter().next().unwrap(), ErrorKind::StaleEpoch, RECEIPT_IS_OLD);
    let again = store(&world, id(1)).await;
    assert!(world.ask(1, &ann(), &commit(again)).await.unwrap().results[0].is_ok());
}

/// A large file's row holds only the manifest root; the other nodes are on the disks.
#[tokio::test(start_paused = true)]
async fn long_files_are_marked_through_their_manifests() {
    let world = world().await;
    let chunks: Vec<ChunkRef> =
        (0..100u8).map(|n| ChunkRef { id: chunk::chunk_id(&[n]), size: 10 }).collect();
    for chunk in &chunks {
        store(&world, chunk.id).await;
    }
    let mut builder = TreeBuilder::new();
    chunks.iter().for_each(|chunk| builder.push(*chunk));
    let content = builder.finish();
    let (mut nodes, mut root) = (Vec::new(), None);
    while let Some((id, bytes)) = builder.next_node() {
        root = Some(store(&world, id).await);
        nodes.push((id, bytes));
    }
    let manifest = Manifest { size: 1000, content, ..Manifest::inline(Bytes::new()) };
    let Receipt { generation, epoch, .. } = root.unwrap();
    let root = SECRET.receipt(&nodes.last().unwrap().0.within(Scope::FIRST), generation, epoch, 1000);
    world.write(vec![file("/long", manifest, vec![root])]).await;
    let first = control(&world, Some(GcCommand::Start(NO_HASTE))).await.cycle;
    let problem = eventually("a problem", async || control(&world, None).await.problem).await;
    assert!(problem.contains("a file needs chunk") && problem.contains("no disk has it"), "{problem}");
    env::time::sleep(GC_RETRY_PERIOD * 2).await;
    assert_eq!(control(&world, None).await.cycle, first, "incomplete marks condemn nothing");
    control(&world, Some(GcCommand::Try)).await;
    assert_eq!(eventually("a failed dry run", async || control(&world, None).await.problem).await, problem);
    nodes.into_iter().for_each(|(id, bytes)| world.net.put_node(id, bytes));
    eventually("the end", async || {
        let status = control(&world, None).await;
        assert_eq!(status.trial, None, "a failed dry run is not repeated");
        (status.cycle > first).then_some(())
    })
    .await;
    let tally = cycle(&world, NO_HASTE).await;
    assert_eq!((tally.condemned.chunks, tally.marked > 100), (0, true));
}

#[tokio::test(start_paused = true)]
async fn a_dry_run_changes_nothing_and_a_pause_stops_cycles() {
    let world = world().await;
    store(&world, id(1)).await;
    cycle(&world, NO_HASTE).await;
    control(&world, Some(GcCommand::Try)).await;
    let trial = eventually("a trial", async || control(&world, None).await.trial).await;
    assert_eq!(trial.condemned.chunks, 1);
    assert_eq!(state(&world, id(1)).await, Some(ChunkState::Live));
    assert!(control(&world, Some(GcCommand::Pause)).await.next_s.is_none());
    assert!(control(&world, Some(GcCommand::Resume)).await.next_s.is_some());
    refused(world.ask(1, &ann(), &ControlGc { order: None }).await, ErrorKind::Denied, "administer");
}

#[tokio::test(start_paused = true)]
async fn marks_that_reach_a_follower_are_sent_on() {
    let world = World::three().await;
    let partition = world.map(1).chunk_partition(&id(1));
    let leader = world.leader(partition).await;
    let mark = Mark { partition, marks: 7, chunks: vec![id(1)], nodes: Vec::new() };
    refused(world.ask(leader, &node(1), &mark).await, ErrorKind::Conflict, "marks were lost");
    refused(world.ask(leader % 3 + 1, &node(1), &mark).await, ErrorKind::StaleEpoch, "does not lead");
}

async fn lead(world: &World, partition: PartitionId, id: u64) {
    eventually("the new leader", async || {
        for leader in (1..=3).filter(|other| *other != id && world.group(*other, partition).is_leader()) {
            let _ = world.group(leader, partition).transfer_leader(replica(id)).await;
        }
        world.group(id, partition).still_leader().then_some(())
    })
    .await;
}

/// Its first leader returns with marks that lack the chunk.
#[tokio::test(start_paused = true)]
async fn an_index_that_misses_marks_sits_out_the_cycle() {
    let world = World::three_with_indexes(8).await;
    for partition in &world.map(1).partitions {
        lead(&world, partition.id, 1).await;
    }
    world.add_disks().await;
    world.write(vec![small("/kept", id(1), store(&world, id(1)).await)]).await;
    let index = world.map(1).chunk_partition(&id(1));
    let garbage = (2..).map(id).find(|id| world.map(1).chunk_partition(id) != index).unwrap();
    store(&world, garbage).await;
    cycle(&world, NO_HASTE).await;
    let stall = |is_held: fn(&GcStep) -> bool| {
        world.net.stall(move |_, request| {
            request.method == Method::Collect as u16
                && is_held(&proto::decode::<Collect>(&request.header).unwrap().step)
        });
    };
    lead(&world, index, 2).await;
    stall(|step| matches!(step, GcStep::Mark(_)));
    control(&world, Some(GcCommand::Start(NO_HASTE))).await;
    env::time::sleep(GC_STEP_TIME).await;
    lead(&world, index, 1).await;
    stall(|step| matches!(step, GcStep::Weigh(_)));
    eventually("the marks", async || control(&world, None).await.step.contains("weighing").then_some(()))
        .await;
    let jobs = world.ask(1, &admin(), &proto::upkeep::ListUpkeep).await.unwrap();
    assert_eq!((&jobs[0].name[..], jobs[0].task_count), ("garbage collection", 8));
    lead(&world, index, 2).await;
    stall(|_| false);
    let status = eventually("its end", async || {
        Some(control(&world, None).await).filter(|it| it.ledger.cycles.len() == 2)
    })
    .await;
    let tally = status.ledger.cycles[1].tally;
    assert_eq!((tally.chunks, tally.condemned.chunks), (1, 1), "the others went on");
    lead(&world, index, 1).await;
    assert_eq!(state(&world, id(1)).await, Some(ChunkState::Live));
    assert_eq!(cycle(&world, NO_HASTE).await.chunks, 2, "it takes part in the next");
}
