//! Goal: garbage collection and backups go on while a region is down, and lose nothing (I-GC, I-REGION).
//! Method: nine full nodes in three regions, of which Europe fails.

use backup::BackupLocation;
use proto::gc::GcCommand;
use proto::growth::{ControlGrowth, GrowthChange};
use proto::replication::ContentPolicy;
use types::GcEpoch;

use super::content::{
    EUROPE, content, other_tenant, put, read, regions_of, seen_from, until, until_audited, with_policy,
};
use super::regions::in_three_regions;
use super::*;
use crate::plan::RegionFault;

/// Stores a chunk that no file references.
async fn litter(session: &Session, name: &str) {
    let chunk = chunk::chunk_id(&content(name)).within(types::Scope::FIRST);
    let blocks = client::Blocks::new(session.cluster.clone());
    blocks.put_chunk(chunk, proto::block::ChunkKind::Data, Vec::new(), content(name)).await.unwrap();
}

async fn lose_europe(world: &mut World, fault: RegionFault, witness: &Session) {
    world.fail_region(EUROPE, fault);
    let is_noticed = async || {
        witness.cluster.fetch_status().await.is_ok_and(|status| backup::down_regions(&status.map) == [EUROPE])
    };
    until("Europe is down", is_noticed).await;
}

async fn cycle(session: &Session) -> GcEpoch {
    session.cluster.control_gc(None).await.unwrap().cycle
}

async fn first_backup(session: &Session) -> Arc<dyn BackupLocation> {
    let place = backup::open_location(&session.cluster.env, "/backups", &[]).unwrap();
    backup::make(&session.cluster, &*place).await.unwrap();
    place
}

#[test]
fn garbage_is_collected_without_a_region_and_in_it_when_it_returns() {
    in_three_regions(async |mut world, [east, _, europe]| {
        until_audited(&east).await;
        let single = with_policy(&europe, ContentPolicy::OneRegion).await;
        put(&single, "/single").await;
        put(&europe, "/safe").await;
        for (fault, garbage) in [(RegionFault::Crash, "/garbage"), (RegionFault::CutOff, "/rubbish")] {
            litter(&europe, garbage).await;
            assert_eq!(regions_of(&world, garbage).await, [0, 2]);
            lose_europe(&mut world, fault, &east).await;
            // `regions_of` asks every node that counts as up, and the last one may be noticed later.
            until("all its nodes are down", async || {
                let map = east.cluster.fetch_status().await.unwrap().map;
                map.nodes.iter().all(|(id, node)| !node.up || map.region_of(*id) != EUROPE)
            })
            .await;
            let first = cycle(&east).await;
            until("it is deleted in America", async || regions_of(&world, garbage).await.is_empty()).await;
            until("Europe has missed three cycles", async || cycle(&east).await.0 > first.0 + 3).await;
            read(&east, "/safe").await.unwrap();

            east.cluster.control_gc(Some(GcCommand::Pause)).await.unwrap();
            until("no cycle", async || east.cluster.control_gc(None).await.unwrap().step.is_empty()).await;
            world.restore_region(EUROPE, fault).await.unwrap();
            world.settle().await.unwrap();
            assert_eq!(regions_of(&world, garbage).await, [2]);
            let copy = Path::parse(&format!("{garbage}-copy")).unwrap();
            let source = (&*single.namespace, &Path::parse("/single").unwrap(), None);
            let blocks = client::Blocks::new(europe.cluster.clone());
            let copied =
                single.namespace.copy_from(&blocks, source, (&copy, proto::namespace::Expect::Absent));
            copied.await.expect("its index pins chunks in the current epoch");

            east.cluster.control_gc(Some(GcCommand::Resume)).await.unwrap();
            until("it is deleted in Europe", async || regions_of(&world, garbage).await.is_empty()).await;
        }
        assert_eq!(regions_of(&world, "/safe").await, [0, 2]);
        read(&single, "/single").await.unwrap();
    });
}

#[test]
fn a_backup_from_an_outage_restores_all_regions_and_their_copies() {
    in_three_regions(async |mut world, [east, _, europe]| {
        until_audited(&east).await;
        let single = with_policy(&europe, ContentPolicy::OneRegion).await;
        put(&single, "/single").await;
        put(&other_tenant(&world, &east).await, "/twin").await;
        let place = first_backup(&east).await;
        put(&europe, "/between").await;
        put(&single, "/twin").await;
        put(&single, "/forgotten").await;
        litter(&europe, "/garbage").await;
        lose_europe(&mut world, RegionFault::Crash, &east).await;
        let first = cycle(&east).await;
        until("Europe's newest shards look old", async || cycle(&east).await.0 > first.0 + 2).await;
        for path in ["/during", "/later"] {
            put(&east, path).await;
            backup::make(&east.cluster, &*place).await.unwrap();
        }

        world.ids().into_iter().for_each(|id| world.crash(id));
        world.ids().into_iter().for_each(|id| world.damage_metadata(id, MetadataDamage::Lost));
        world.restore(NodeId(1), place).await.unwrap();
        for id in world.ids() {
            world.start(id).await.unwrap();
        }
        let east = session(&world.client(0).await.unwrap()).await;
        until_audited(&east).await;
        let missing = east.cluster.fetch_status().await.unwrap().map.regions.audit.missing;
        assert_eq!(missing, 0, "what only Europe stored after its index was saved is found on its disks");
        until("orphans are deleted again", async || regions_of(&world, "/garbage").await.is_empty()).await;
        assert_eq!(regions_of(&world, "/forgotten").await, [2]);
        assert_eq!(regions_of(&world, "/twin").await, [0, 1, 2], "each tenant keeps its own");
        for path in ["/between", "/during", "/later"] {
            assert_eq!(regions_of(&world, path).await.len(), 2, "{path}");
            read(&east, path).await.unwrap();
        }
        for path in ["/single", "/forgotten", "/twin"] {
            read(&seen_from(&east, &single), path).await.unwrap();
        }
    });
}

#[test]
fn an_index_from_before_the_cluster_grew_is_not_backed_up() {
    in_three_regions(async |mut world, [east, ..]| {
        let place = first_backup(&east).await;
        let change = Some(GrowthChange::PgCount(2 * east.cluster.map().pg_count));
        east.cluster.ask_root(&ControlGrowth { change, force: false }).await.unwrap();
        lose_europe(&mut world, RegionFault::Crash, &east).await;
        let refusal = backup::make(&east.cluster, &*place).await.unwrap_err();
        assert!(refusal.message().contains("no longer fits"), "{refusal}");
        assert_eq!(place.names().await.unwrap().len(), 1);
    });
}
