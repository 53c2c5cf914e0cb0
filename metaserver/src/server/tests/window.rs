//! A protection window that an upgrade has added applies everywhere, and never stops writes (I-WINDOW).

use proto::accounts::{AccountChange, ChangeAccount};
use proto::buckets::CreateBucket;
use proto::cluster::{DiskReport, Heartbeat};
use proto::command::RootCommand;
use proto::map::{DiskState, PartitionKind, ROOT};
use proto::namespace::{Mode, Op, WriteNamespace};
use proto::objects::{Condition, Content, Details, ObjectOp};
use proto::protection::{ControlProtection, PROTECTION_WINDOW_DEFAULT, ProtectionSettings};
use tree::namespace;
use types::{DiskId, ErrorCode, NamespaceName, ObjectKey};

use super::fixtures::{eventually, heartbeat, sleep_ms};
use super::people::{UserCluster, login};
use super::world::World;
use crate::limits::PROTECTION_CHECK_PERIOD;

/// The root's settings are as an upgrade leaves them.
async fn add_window(world: &World) {
    let added = ProtectionSettings::default().upgraded().unwrap();
    let () = world.core(1).propose(ROOT, RootCommand::Protect(added)).await.unwrap();
}

/// A cluster with the default configuration, just after its upgrade. An administrator may have set the same window since.
async fn upgraded(is_chosen: bool) -> UserCluster {
    let mut world = World::one().await;
    // Its tasks must have ended, since its configuration has no window.
    world.server(1).retire();
    sleep_ms(1000).await;
    add_window(&world).await;
    world.stop(1).await;
    world.first_window = PROTECTION_WINDOW_DEFAULT;
    world.start(1).await;
    let cluster = UserCluster(world);
    if is_chosen {
        let window_ms = PROTECTION_WINDOW_DEFAULT.as_millis() as u64;
        cluster.administer(&ControlProtection::Window { window_ms, at_once: false }).await.unwrap();
    }
    wait_for_rules(&cluster.0, true).await;
    cluster
}

async fn wait_for_rules(world: &World, is_protected: bool) {
    let follows = |id| {
        world.group(1, id).read(|state| namespace::partition_rules(state)).unwrap().is_protected
            == is_protected
    };
    world.until("the rules everywhere", || world.map(1).of_kind(PartitionKind::Tree).all(follows)).await;
}

async fn settings(cluster: &UserCluster) -> ProtectionSettings {
    cluster.administer(&ControlProtection::Show).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_configuration_without_a_window_keeps_it_off() {
    let cluster = UserCluster::one().await;
    add_window(&cluster.0).await;
    let off =
        eventually("no window", async || Some(settings(&cluster).await).filter(|it| it.window_ms == 0)).await;
    assert!(!off.has_yielded());
}

#[tokio::test(start_paused = true)]
async fn only_an_added_window_yields_to_a_disk_that_fills_up() {
    for is_chosen in [false, true] {
        let cluster = upgraded(is_chosen).await;
        cluster.0.add_disks().await;
        let report = DiskReport { state: DiskState::BackfillFull, ..DiskReport::default() };
        cluster.0.net.set_heartbeat(Heartbeat { disks: [(DiskId(1), report)].into(), ..heartbeat(1) });
        sleep_ms(2 * PROTECTION_CHECK_PERIOD.as_millis() as u64).await;
        wait_for_rules(&cluster.0, is_chosen).await;
        assert_eq!(settings(&cluster).await.has_yielded(), !is_chosen);
        let is_audited = cluster.events().await.iter().any(|event| event.contains("a disk is nearly full"));
        assert_eq!(is_audited, !is_chosen);
    }
}

#[tokio::test(start_paused = true)]
async fn only_an_added_window_yields_to_a_person_whose_history_is_full() {
    for is_chosen in [false, true] {
        let cluster = upgraded(is_chosen).await;
        cluster.create("eve").await;
        let quota = ChangeAccount { login: login("eve"), change: AccountChange::SetQuota(Some(100_000)) };
        cluster.administer(&quota).await.unwrap();
        let eve = cluster.sign_in("eve").await.caller();
        let create = CreateBucket { name: NamespaceName::parse("scratch").unwrap(), changes: Vec::new() };
        let namespace = cluster.ask_any(&eve, &create).await.unwrap().namespace;
        let put = |number: u32| {
            let manifest = chunk::manifest::Manifest::inline(number.to_be_bytes().repeat(1000).into());
            let (key, content) = (ObjectKey::parse("k").unwrap(), Content { manifest, receipts: Vec::new() });
            let op =
                ObjectOp::Put { key, condition: Condition::default(), content, about: Details::default() };
            Op::Object(Box::new(op))
        };
        let mut refusal = None;
        for round in 0..20 {
            let ops = Vec::from_iter((0..25).map(|number| put(round * 25 + number)));
            let write = WriteNamespace { namespace, ..cluster.0.batch(Mode::Atomic, ops) };
            refusal = refusal.or(cluster.ask_any(&eve, &write).await.err());
        }
        assert_eq!(refusal.and_then(|e| e.code()), is_chosen.then_some(ErrorCode::NoRoom));
        let is_audited = cluster.events().await.iter().any(|event| event.contains("protection.release eve"));
        assert_eq!((is_audited, settings(&cluster).await.window_ms > 0), (!is_chosen, true));
    }
}
