//! Goal: content across three regions: policies, remote reads, garbage collection and evacuation (I-REGION).
//! Method: nine full nodes, whose disks are listed to see where each chunk is.

use proto::gc::{Collect, GcCommand, GcStep, Judgement};
use proto::map::PartitionKind;
use proto::namespace::Expect;
use proto::regions::{ChangeRegions, RegionChange};
use proto::replication::{ContentPolicy, Lag};
use types::{GcEpoch, RegionId, Result};

use super::regions::in_three_regions;
use super::*;
use crate::copies::Holders;
use crate::plan::RegionFault;

pub(super) const EUROPE: RegionId = RegionId(2);

/// One chunk, determined by the file's path.
pub(super) fn content(path: &str) -> Bytes {
    path.repeat(3_000).into()
}

pub(super) async fn put(session: &Session, path: &str) {
    session.put(&Path::parse(path).unwrap(), None, content(path)).await.unwrap();
}

pub(super) async fn read(session: &Session, path: &str) -> Result<()> {
    session.namespace.fetch_namespace().await?;
    let opened = session.namespace.open_version(&Path::parse(path)?, None).await?;
    assert_eq!(session.read(opened, None).await?.0, *blake3::hash(&content(path)).as_bytes());
    Ok(())
}

/// The live regions whose disks hold a file's content.
pub(super) async fn regions_of(world: &World, path: &str) -> Vec<u8> {
    let mut map = world.client(0).await.unwrap().fetch_status().await.unwrap().map;
    map.disks.retain(|_, disk| map.nodes[&disk.node].up);
    let mut holders = Holders::find(world, &map).await.unwrap().0;
    holders.remove(&chunk::chunk_id(&content(path))).into_iter().flatten().map(|region| region.0).collect()
}

/// A session in a new namespace, in the region of another session.
pub(super) async fn with_policy(near: &Session, policy: ContentPolicy) -> Session {
    let name = NamespaceName::parse(policy.name()).unwrap();
    let id = near.cluster.create_namespace(&name, None).await.unwrap();
    near.cluster.set_content_policy(id, policy).await.unwrap();
    time::sleep(Duration::from_millis(500)).await;
    Session::new(near.cluster.clone(), &name).await.unwrap()
}

/// A session in the first region whose chunks, however equal, no other session can read.
pub(super) async fn other_tenant(world: &World, admin: &Session) -> Session {
    let tenant = admin.cluster.ask_root(&proto::keys::CreateTenant {}).await.unwrap().tenant;
    let person = super::sharing::Person::of_tenant(world, 3, "twin", tenant).await;
    Session::of(person.cluster.clone(), person.home())
}

pub(super) fn seen_from(reader: &Session, owner: &Session) -> Session {
    Session::of(reader.cluster.clone(), Arc::new(Namespace::of(reader.cluster.clone(), owner.namespace.id())))
}

pub(super) async fn until(what: &str, holds: impl AsyncFn() -> bool) {
    let deadline = time::now() + Duration::from_secs(90);
    while !holds().await {
        assert!(time::now() < deadline, "never: {what}");
        time::sleep(Duration::from_millis(500)).await;
    }
}

/// Waits for the audit, which would otherwise add copies that a test expects from elsewhere.
pub(super) async fn until_audited(session: &Session) {
    until("audited", async || {
        session.cluster.fetch_status().await.is_ok_and(|status| status.map.is_audited())
    })
    .await;
}

async fn stranded(session: &Session) -> Vec<String> {
    let mut paths = Vec::new();
    for lag in session.cluster.list_lag().await.unwrap() {
        paths.extend(
            session.cluster.list_stranded(lag.namespace, lag.replication.cursor, lag.head).await.unwrap(),
        );
    }
    paths
}

#[test]
fn each_policy_gets_its_copies_and_readers_keep_theirs() {
    in_three_regions(async |world, [_, west, safe]| {
        until_audited(&safe).await;
        put(&safe, "/safe").await;
        assert_eq!(regions_of(&world, "/safe").await, [0, 2], "the writer's region and the nearest");

        let single = with_policy(&safe, ContentPolicy::OneRegion).await;
        for path in ["/known", "/copied", "/read", "/late"] {
            put(&single, path).await;
            assert_eq!(regions_of(&world, path).await, [2]);
        }
        put(&safe, "/known").await;
        assert_eq!(regions_of(&world, "/known").await, [0, 2], "deduplication does not weaken a policy");
        let (blocks, path) = (client::Blocks::new(safe.cluster.clone()), Path::parse("/copied").unwrap());
        safe.namespace
            .copy_from(&blocks, (&single.namespace, &path, None), (&path, Expect::Absent))
            .await
            .unwrap();
        assert_eq!(regions_of(&world, "/copied").await, [0, 2], "nor does a copy");
        read(&seen_from(&west, &single), "/read").await.unwrap();
        until("the reader keeps it", async || regions_of(&world, "/read").await == [1, 2]).await;

        single.cluster.set_content_policy(single.namespace.id(), ContentPolicy::RegionSafe).await.unwrap();
        put(&single, "/unaware").await;
        assert_eq!(regions_of(&world, "/unaware").await, [0, 2], "nor does a client's outdated policy");
        until("no lag", async || safe.cluster.list_lag().await.unwrap().is_empty()).await;
        assert_eq!(regions_of(&world, "/late").await, [0, 2]);

        let before = blocks.stats().await.unwrap().chunks;
        let paths = ["/a", "/b"].map(|path| Path::parse(path).unwrap());
        tokio::try_join!(
            west.put(&paths[0], None, content("/both")),
            safe.put(&paths[1], None, content("/both"))
        )
        .unwrap();
        assert_eq!(
            blocks.stats().await.unwrap().chunks - before,
            3,
            "equal content is one chunk in each region"
        );
    });
}

#[test]
fn home_first_lists_content_lost_with_a_region_and_catches_up() {
    in_three_regions(async |mut world, [east, _, europe]| {
        until_audited(&east).await;
        let writer = with_policy(&europe, ContentPolicy::HomeFirst).await;
        let other = seen_from(&east, &writer);
        let is_complete = async || {
            east.cluster.list_lag().await.unwrap().iter().all(|lag| lag.replication.cursor == Some(lag.head))
        };
        put(&writer, "/early").await;
        until("copied", is_complete).await;
        put(&writer, "/last").await;
        world.fail_region(EUROPE, RegionFault::Crash);
        time::sleep(Duration::from_secs(8)).await;
        assert_eq!(stranded(&east).await, ["/last"]);
        read(&other, "/early").await.unwrap();
        put(&other, "/during").await;
        until("later writes are copied", async || regions_of(&world, "/during").await == [0, 1]).await;

        world.restore_region(EUROPE, RegionFault::Crash).await.unwrap();
        until("caught up", is_complete).await;
        assert_eq!(regions_of(&world, "/last").await.len(), 2);
    });
}

#[test]
fn another_tenants_copy_does_not_count_as_a_second_one() {
    in_three_regions(async |mut world, [east, _, europe]| {
        until_audited(&east).await;
        put(&other_tenant(&world, &east).await, "/twin").await;
        let writer = with_policy(&europe, ContentPolicy::HomeFirst).await;
        put(&writer, "/twin").await;
        world.fail_region(EUROPE, RegionFault::Crash);
        time::sleep(Duration::from_secs(8)).await;
        assert_eq!(stranded(&east).await, ["/twin"]);

        world.restore_region(EUROPE, RegionFault::Crash).await.unwrap();
        let is_complete = |lag: &Lag| lag.replication.cursor == Some(lag.head);
        until("caught up", async || east.cluster.list_lag().await.unwrap().iter().all(is_complete)).await;
        world.settle().await.unwrap();
        world.fail_region(EUROPE, RegionFault::Crash);
        read(&seen_from(&east, &writer), "/twin").await.unwrap();
    });
}

#[test]
fn home_first_content_is_copied_when_its_slot_moves() {
    in_three_regions(async |world, [east, _, europe]| {
        until_audited(&east).await;
        let writer = with_policy(&europe, ContentPolicy::HomeFirst).await;
        let (slot, map) = (writer.namespace.id().slot(), east.cluster.map());
        let target = map.of_kind(PartitionKind::Tree).find(|id| *id != map.tree_partition(slot)).unwrap();
        let paths = Vec::from_iter((0..20).map(|number| format!("/{number}")));
        let writes = async {
            for path in &paths {
                put(&writer, path).await;
            }
        };
        tokio::join!(east.cluster.move_slot(slot, target), writes).0.unwrap();
        let is_complete = |lag: &Lag| lag.replication.cursor == Some(lag.head);
        until(
            "copied",
            async || matches!(&east.cluster.list_lag().await.unwrap()[..], [lag] if is_complete(lag)),
        )
        .await;
        for path in &paths {
            assert_eq!(regions_of(&world, path).await, [0, 2], "{path}");
        }
    });
}

#[test]
fn content_survives_garbage_collection_and_leaves_an_evacuated_region() {
    in_three_regions(async |mut world, [east, west, safe]| {
        let single = with_policy(&safe, ContentPolicy::OneRegion).await;
        put(&safe, "/safe").await;
        put(&single, "/single").await;
        // Copying and auditing touch the files' chunks, which can keep them a cycle longer than the first garbage.
        until_audited(&safe).await;
        for garbage in ["/garbage", "/later"] {
            let (chunk, kind) = (
                chunk::chunk_id(&content(garbage)).within(types::Scope::FIRST),
                proto::block::ChunkKind::Data,
            );
            let blocks = client::Blocks::new(safe.cluster.clone());
            blocks.put_chunk(chunk, kind, Vec::new(), content(garbage)).await.unwrap();
            assert!(!regions_of(&world, garbage).await.is_empty());
            until("garbage is deleted everywhere", async || regions_of(&world, garbage).await.is_empty())
                .await;
        }
        assert_eq!(regions_of(&world, "/single").await, [2]);
        assert_eq!(regions_of(&world, "/safe").await, [0, 2]);

        let change = async |change| east.cluster.ask_root(&ChangeRegions { change, dry_run: false }).await;
        change(RegionChange::SetEvacuating(EUROPE, true)).await.unwrap();
        put(&safe, "/during").await;
        until_audited(&east).await;
        world.fail_region(EUROPE, RegionFault::Crash);
        until("removed", async || {
            change(RegionChange::Remove { region: EUROPE, force: false }).await.is_ok()
        })
        .await;
        for (path, count) in [("/safe", 2), ("/during", 2), ("/single", 1)] {
            assert_eq!(regions_of(&world, path).await.len(), count, "{path}");
        }
        read(&seen_from(&west, &single), "/single").await.unwrap();
    });
}

/// The test plays a cycle whose marks predate the file, in the two regions that have a leftover copy.
#[test]
fn a_copy_that_counts_as_the_second_survives_a_running_cycle() {
    in_three_regions(async |world, [east, _, europe]| {
        until_audited(&east).await;
        let writer = with_policy(&europe, ContentPolicy::HomeFirst).await;
        east.cluster.control_gc(Some(GcCommand::Pause)).await.unwrap();
        until("no cycle", async || east.cluster.control_gc(None).await.unwrap().step.is_empty()).await;
        let (id, kind) = (chunk::chunk_id(&content("/file")), proto::block::ChunkKind::Data);
        let blocks = client::Blocks::new(east.cluster.clone());
        blocks.put_chunk(id.within(types::Scope::FIRST), kind, Vec::new(), content("/file")).await.unwrap();
        assert_eq!(regions_of(&world, "/file").await, [0, 1]);

        let (node, mut sweeps) = (world.front_end(0, NodeId(1)).await.unwrap(), Vec::new());
        let cycle = east.cluster.control_gc(None).await.unwrap().cycle.next();
        for partition in Vec::from_iter(node.map().stores().take(2).map(|store| store.partition(&id))) {
            let done = node.ask(partition, &Collect { partition, cycle, step: GcStep::TakeMarks }).await;
            let step = GcStep::Sweep(Judgement { marks: done.unwrap().marks, condemned_by: GcEpoch(0) });
            sweeps.push(Collect { partition, cycle, step });
        }
        put(&writer, "/file").await;
        let is_complete = |lag: &Lag| lag.replication.cursor == Some(lag.head);
        until("copied", async || east.cluster.list_lag().await.unwrap().iter().all(is_complete)).await;
        for sweep in sweeps {
            assert!(node.ask(sweep.partition, &sweep).await.unwrap().is_done);
        }
        let regions = regions_of(&world, "/file").await;
        assert!(regions.len() >= 2, "{regions:?}");
    });
}
