//! Slot moves, stopped at chosen steps (I-SLOT). `sim` runs them under load and faults.

use net::Request;
use proto::Method;
use proto::gc::{Collect, GcCommand, GcStep};
use proto::namespace::{Mode, PullJournal, Stat};
use proto::slot_moves::{ControlSlots, SlotLedger, SlotStep, TransferSlot};
use proto::waiting::{FeedCursor, WatchPartition};
use types::{ErrorKind, PartitionId, Seq};

use super::fixtures::{ANN_HOME, admin, ann, eventually, mkdir, newest, node, p, refused};
use super::gc::{NO_HASTE, control, cycle, id, small, store};
use super::world::World;
use crate::limits::GC_STEP_TIME;

/// A world, the partition of Ann's namespace, and the other one.
async fn world() -> (World, PartitionId, PartitionId) {
    let world = World::one().await;
    let source = world.map(1).namespace_partition(ANN_HOME);
    (world, source, PartitionId(3 - source.0))
}

/// Gives an order and waits until no slot is moving.
async fn order(world: &World, order: ControlSlots) -> SlotLedger {
    world.ask(1, &admin(), &order).await.unwrap();
    let ledger = async || world.ask(1, &admin(), &ControlSlots::Show).await.unwrap().ledger;
    eventually("the end of a move", async || Some(ledger().await).filter(|ledger| ledger.current.is_none()))
        .await
}

fn is_import(request: &Request) -> bool {
    request.method == Method::TransferSlot as u16
        && matches!(proto::decode::<TransferSlot>(&request.header).unwrap().1.step, SlotStep::Import(_))
}

#[tokio::test(start_paused = true)]
async fn a_frozen_slot_is_closed_until_its_move_is_aborted() {
    let (world, source, target) = world().await;
    world.net.stall(|_, request| is_import(request));
    for (next, reason) in [(ControlSlots::Show, "did not take over"), (ControlSlots::Cancel, "cancelled")] {
        world.ask(1, &admin(), &ControlSlots::Move(ANN_HOME.slot(), target)).await.unwrap();
        env::time::sleep(GC_STEP_TIME).await;
        let write = world.batch(Mode::Atomic, vec![mkdir(&format!("/{reason}"))]);
        refused(world.ask(1, &ann(), &write).await, ErrorKind::StaleEpoch, "is moving");
        let stat = Stat { view: newest(), path: p("/") };
        refused(world.ask(1, &ann(), &stat).await, ErrorKind::StaleEpoch, "is moving");
        let after = Some(FeedCursor { index: world.group(1, source).applied(), upload_count: 0 });
        let follow = WatchPartition { partition: source, after, wait_ms: 0 };
        assert!(order(&world, next).await.failure.unwrap().contains(reason));
        assert_eq!(world.map(1).namespace_partition(ANN_HOME), source);
        assert!(world.ask(1, &node(1), &follow).await.unwrap().has_gap);
        assert!(world.ask(1, &ann(), &write).await.unwrap().results[0].is_ok());
    }
}

#[tokio::test(start_paused = true)]
async fn a_retry_after_a_move_gets_the_original_response() {
    let (world, _, target) = world().await;
    let write = world.batch(Mode::Atomic, vec![mkdir("/a")]);
    let first = world.ask(1, &ann(), &write).await.unwrap();
    assert_eq!(order(&world, ControlSlots::Move(ANN_HOME.slot(), target)).await.failure, None);
    assert_eq!(world.map(1).namespace_partition(ANN_HOME), target);
    assert_eq!(world.ask(1, &ann(), &write).await, Ok(first));
}

#[tokio::test(start_paused = true)]
async fn a_long_poll_is_released_when_its_slot_freezes() {
    let (world, _, target) = world().await;
    world.net.stall(|_, request| is_import(request));
    world.ask(1, &admin(), &ControlSlots::Move(ANN_HOME.slot(), target)).await.unwrap();
    let pull = PullJournal { namespace: ANN_HOME, after: Seq(0), limit: 1, wait_ms: 20_000 };
    refused(world.ask(1, &ann(), &pull).await, ErrorKind::StaleEpoch, "is moving");
}

/// I-GC: the target is marked before the slot arrives, and the source after it has left.
#[tokio::test(start_paused = true)]
async fn a_slot_that_moves_during_marking_keeps_its_chunks() {
    let (world, source, target) = world().await;
    world.add_disks().await;
    world.write(vec![small("/kept", id(1), store(&world, id(1)).await)]).await;
    cycle(&world, NO_HASTE).await;
    world.net.stall(move |partition, request| {
        partition == source
            && request.method == Method::Collect as u16
            && matches!(proto::decode::<Collect>(&request.header).unwrap().step, GcStep::Mark(_))
    });
    control(&world, Some(GcCommand::Start(NO_HASTE))).await;
    env::time::sleep(GC_STEP_TIME).await;
    order(&world, ControlSlots::Move(ANN_HOME.slot(), target)).await;
    world.net.stall(|_, _| false);
    env::time::sleep(GC_STEP_TIME).await;
    let status = control(&world, None).await;
    assert!(status.ledger.cycles.iter().all(|cycle| cycle.tally.condemned.chunks == 0));
    assert!(status.problem.unwrap().contains("slots have moved"));
    let tally = cycle(&world, NO_HASTE).await;
    assert_eq!((tally.marked, tally.condemned.chunks), (1, 0));
}
