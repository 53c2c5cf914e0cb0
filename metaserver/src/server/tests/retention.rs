//! Retention: the leader purges data automatically according to the configured policies.

use std::time::Duration;

use proto::command::NamespaceCommand;
use proto::namespace::{Expect, JournalPage, ListTrash, ListVersions, Op, PullJournal};
use proto::retention::*;
use types::{ErrorKind, Identity, NamespaceId, Result, Seq, VersionId};

use super::fixtures::{ANN_HOME, HOME, admin, ann, bob, eventually, mkdir, newest, p, refused, rm, save};
use super::world::{EXPIRY_DAY, World};

const DAY_MS: u64 = 86_400_000;

async fn world() -> World {
    World::one().await
}

async fn set(world: &World, who: &Identity, namespace: NamespaceId, change: RetentionChange) -> Result<()> {
    world.ask(1, who, &SetRetention { namespace, change }).await
}

/// Purges the trash after a day.
fn short() -> Retention {
    Retention { trash_ms: Some(DAY_MS), ..Retention::default() }
}

async fn versions(world: &World) -> Vec<u64> {
    let question = ListVersions { view: newest(), path: p("/f"), before: None, limit: 100 };
    world.ask(1, &ann(), &question).await.unwrap().versions.iter().map(|version| version.id.0).collect()
}

async fn removed(world: &World) -> usize {
    let question = ListTrash { view: newest(), under: p("/"), before: None, limit: 100 };
    world.ask(1, &ann(), &question).await.unwrap().removed.len()
}

/// Counts the versions, files and deleted entries that would be purged.
async fn preview(world: &World, retention: Option<Retention>) -> (u64, u64, u64) {
    let (mut sum, mut after) = ((0, 0, 0), None);
    loop {
        let question = PreviewRetention { namespace: ANN_HOME, retention, after };
        let page = world.ask(1, &ann(), &question).await.unwrap();
        sum = (sum.0 + page.versions, sum.1 + page.files, sum.2 + page.removed);
        after = page.next;
        if after.is_none() {
            return sum;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn old_versions_are_purged_and_pinned_ones_kept() {
    let world = world().await;
    world.write((0..30).map(|_| save("/f", Expect::Any, "1")).collect()).await;
    world
        .write(vec![Op::PinVersion { path: p("/f"), version: Some(VersionId(7)), pin: Some("x".into()) }])
        .await;
    env::time::sleep(EXPIRY_DAY * 2).await;
    let want: Vec<u64> = (21..=30).rev().chain([7]).collect();
    eventually("fewer versions", async || (versions(&world).await == want).then_some(())).await;
    let pins = world.ask(1, &ann(), &ListPins { view: newest(), path: p("/f") }).await.unwrap().pins;
    assert_eq!((pins[0].version, &pins[0].author[..]), (VersionId(7), "user/ann"));
}

#[tokio::test(start_paused = true)]
async fn the_trash_is_emptied_unless_it_is_held() {
    let world = world().await;
    set(&world, &ann(), ANN_HOME, RetentionChange::Policy(Some(short()))).await.unwrap();
    set(&world, &ann(), ANN_HOME, RetentionChange::Hold(true)).await.unwrap();
    world.write(vec![mkdir("/d"), save("/d/f", Expect::Any, "1"), rm("/d/f"), rm("/d")]).await;
    env::time::sleep(EXPIRY_DAY * 3).await;
    assert_eq!((removed(&world).await, preview(&world, None).await), (2, (0, 0, 0)));
    let purge = Purge { namespace: ANN_HOME, items: vec![PurgeItem::Removed(Seq(4))] };
    refused(world.ask(1, &ann(), &purge).await, ErrorKind::Denied, "is on hold");
    set(&world, &ann(), ANN_HOME, RetentionChange::Hold(false)).await.unwrap();
    assert_eq!(preview(&world, None).await, (0, 0, 2));
    let forever = Retention { trash_ms: None, ..Retention::default() };
    assert_eq!(preview(&world, Some(forever)).await, (0, 0, 0));
    eventually("an empty trash", async || (removed(&world).await == 0).then_some(())).await;
    let partition = world.map(1).namespace_partition(ANN_HOME);
    let is_erased =
        || world.group(1, partition).read(|state| tree::namespace::next_slot_to_erase(state)) == Ok(None);
    world.until("nothing is left of it", is_erased).await;
}

/// Purging requires a clock that has been stable for a while.
#[tokio::test(start_paused = true)]
async fn a_clock_jump_purges_nothing_immediately() {
    let world = world().await;
    set(&world, &ann(), ANN_HOME, RetentionChange::Policy(Some(short()))).await.unwrap();
    world.write(vec![save("/f", Expect::Any, "1"), rm("/f")]).await;
    env::time::sleep(EXPIRY_DAY / 4).await;
    world.env.clock.jump(EXPIRY_DAY.as_millis() as i64 * 5);
    // Shorter than the scan interval.
    env::time::sleep(EXPIRY_DAY / 25).await;
    assert_eq!(removed(&world).await, 1);
    eventually("an empty trash", async || (removed(&world).await == 0).then_some(())).await;
}

#[tokio::test(start_paused = true)]
async fn the_manager_of_a_namespace_sets_its_retention() {
    let world = world().await;
    let policy = RetentionChange::Policy(Some(short()));
    for (who, namespace) in [(bob(), ANN_HOME), (admin(), ANN_HOME), (ann(), HOME)] {
        refused(set(&world, &who, namespace, policy).await, ErrorKind::Denied, "may not");
        let purge = Purge { namespace, items: vec![] };
        refused(world.ask(1, &who, &purge).await, ErrorKind::Denied, "may not");
        let question = PreviewRetention { namespace, retention: None, after: None };
        refused(world.ask(1, &who, &question).await, ErrorKind::Denied, "may not");
    }
    let cluster = SetClusterRetention { retention: short() };
    refused(world.ask(1, &ann(), &cluster).await, ErrorKind::Denied, "administer the cluster");
    let bad = SetClusterRetention { retention: Retention { newest_count: 0, ..short() } };
    refused(world.ask(1, &admin(), &bad).await, ErrorKind::Invalid, "is always kept");
    let found = async || world.ask(1, &ann(), &FetchRetention { namespace: ANN_HOME }).await.unwrap();
    let (own, is_held, before) = (None, false, Retention::default());
    assert_eq!(found().await, RetentionFound { own, is_held, cluster: before });
    world.ask(1, &admin(), &cluster).await.unwrap();
    set(&world, &ann(), ANN_HOME, RetentionChange::Hold(true)).await.unwrap();
    assert_eq!(found().await, RetentionFound { own, is_held: true, cluster: short() });
}

/// A reader behind the journal floor is told immediately and must relist the tree (I-JRN).
#[tokio::test(start_paused = true)]
async fn a_reader_behind_the_floor_does_not_wait() {
    let world = world().await;
    world.write((1..=5).map(|n| mkdir(&format!("/{n}"))).collect()).await;
    let cut = RetentionCommand::CutJournal { namespace: ANN_HOME, floor: Seq(3) };
    let partition = world.map(1).namespace_partition(ANN_HOME);
    let _: Purged = world.core(1).propose(partition, NamespaceCommand::Retention(cut)).await.unwrap();
    let pull = async |after| {
        let question = PullJournal { namespace: ANN_HOME, after: Seq(after), limit: 9, wait_ms: 60_000 };
        env::time::timeout(Duration::from_secs(1), world.ask(1, &ann(), &question)).await.unwrap().unwrap()
    };
    for after in [0, 2] {
        assert_eq!(pull(after).await, JournalPage { records: vec![], head: Seq(5), floor: Seq(3) });
    }
    assert_eq!(pull(3).await.records.len(), 2);
}
