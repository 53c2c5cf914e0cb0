//! Goal: a cluster changes its profile and splits its groups and partitions while it serves, and keeps every byte.
//! Method: full nodes, clients with outdated maps, and garbage collection every few seconds.

use std::sync::Mutex;

use chunk::manifest::{ChunkRef, Content, Manifest};
use client::Blocks;
use env::Random;
use proto::block::ChunkKind;
use proto::gc::{ControlGc, GcCommand};
use proto::growth::{ControlGrowth, Growth, GrowthChange, GrowthStatus};
use proto::map::PartitionKind::{Index, Tree};
use proto::namespace::{Attributes, Expect, NewContent};
use proto::slot_moves::ControlSlots;
use types::ErrorCode;

use super::slots::{Repeated, settle, write_all};
use super::*;
use crate::life::operator::Operator;
use crate::plan::life::Procedure;

const MIRRORED: Shape = Shape { nodes: 6, meta: 3, profile: Profile { k: 1, m: 1 }, pg_count: 4 };
const WIDE: GrowthChange = GrowthChange::Profile(Profile { k: 4, m: 2 });

pub async fn pause(ms: u64) {
    time::sleep(Duration::from_millis(ms)).await;
}

/// Files in several namespaces, as stripes and as copies.
pub struct Files {
    sessions: Vec<Session>,
    count: Mutex<u64>,
}

pub fn team(number: u64) -> NamespaceName {
    NamespaceName::parse(&format!("team{number}")).unwrap()
}

fn file(number: u64) -> (Path, Bytes) {
    let random = Random::seeded(number);
    let bytes = (0..if number.is_multiple_of(3) { 4500 } else { 200 }).flat_map(|_| random.bytes::<32>());
    (Path::parse(&format!("/{number}")).unwrap(), bytes.collect())
}

impl Files {
    const NAMESPACE_COUNT: u64 = 8;

    pub async fn new(client: Arc<Cluster>, count: u64) -> Arc<Self> {
        let mut sessions = Vec::new();
        for name in (0..Self::NAMESPACE_COUNT).map(team) {
            client.create_namespace(&name, None).await.unwrap();
            sessions.push(Session::new(client.clone(), &name).await.unwrap());
        }
        let files = Arc::new(Self { sessions, count: Mutex::default() });
        for _ in 0..count {
            files.add().await;
        }
        files
    }

    pub fn count(&self) -> u64 {
        *self.count.lock().unwrap()
    }

    fn session(&self, number: u64) -> &Session {
        &self.sessions[(number % Self::NAMESPACE_COUNT) as usize]
    }

    async fn add(&self) {
        let (path, bytes) = file(self.count());
        self.session(self.count()).put(&path, None, bytes).await.unwrap();
        *self.count.lock().unwrap() += 1;
    }

    /// Adds a file and reads an old one, again and again.
    pub fn keep_busy(self: &Arc<Self>, period_ms: u64) -> Repeated {
        let files = self.clone();
        Repeated::start(period_ms, move |round| {
            let files = files.clone();
            async move {
                files.add().await;
                assert_file(files.session(round), round).await;
            }
        })
    }
}

async fn assert_file(session: &Session, number: u64) {
    let (path, bytes) = file(number);
    let opened = session.namespace.open_version(&path, None).await.unwrap();
    assert_eq!(
        session.read(opened, None).await.unwrap().0,
        *blake3::hash(&bytes).as_bytes(),
        "file {number}"
    );
}

pub async fn assert_files(client: &Arc<Cluster>, count: u64) {
    for number in 0..count {
        let session = Session::new(client.clone(), &team(number % Files::NAMESPACE_COUNT)).await.unwrap();
        assert_file(&session, number).await;
    }
}

pub async fn control(admin: &Cluster, change: Option<GrowthChange>) -> types::Result<GrowthStatus> {
    admin.ask_root(&ControlGrowth { change, force: false }).await
}

async fn await_growth(admin: &Cluster) {
    let is_idle = |Growth { former, splits, .. }| former.is_none() && splits.is_empty();
    for _ in 0..600 {
        if control(admin, None).await.is_ok_and(|status| is_idle(status.growth)) {
            return settle(admin, MIRRORED.nodes as usize).await;
        }
        pause(500).await;
    }
    panic!("it is still growing: {:?}", control(admin, None).await.map(|status| status.growth));
}

async fn await_cycles(admin: &Cluster, count: u32) {
    let epoch = async || admin.fetch_status().await.unwrap().map.gc_epoch.0;
    let (goal, deadline) = (epoch().await + count, time::now() + Duration::from_secs(300));
    while epoch().await < goal {
        assert!(time::now() < deadline, "{:?}", admin.ask_root(&ControlGc { order: None }).await);
        pause(1000).await;
    }
}

const ALL: [GrowthChange; 4] =
    [WIDE, GrowthChange::PgCount(16), GrowthChange::Partitions(Tree, 4), GrowthChange::Partitions(Index, 4)];

fn in_a_small_cluster<F: Future<Output = ()>>(seed: u64, scenario: impl FnOnce(World, Arc<Cluster>) -> F) {
    env::task::run_simulated(seed, async move {
        let mut world = World::new(seed, MIRRORED, &Trace::new(false));
        world.configure(|config| (config.cluster.tree_partitions, config.cluster.index_partitions) = (2, 2));
        world.bootstrap().await.unwrap();
        let admin = world.client(1).await.unwrap();
        settle(&admin, 6).await;
        scenario(world, admin).await;
    });
}

#[test]
fn growing_fails_no_request() {
    in_a_small_cluster(1, |mut world, admin| async move {
        let files = Files::new(world.client(2).await.unwrap(), 60).await;
        let busy = files.keep_busy(150);
        for change in ALL {
            control(&admin, Some(change)).await.unwrap();
            await_growth(&admin).await;
        }
        let (rounds, longest) = busy.stop().await;
        assert!(
            rounds > 50 && longest < Duration::from_secs(3),
            "{rounds} rounds, the longest of {longest:?}"
        );
        let map = admin.map();
        assert!(map.partitions[1..].iter().all(|partition| map.slot_count(partition.id) == 4096));
        await_cycles(&admin, 4).await;
        let written: usize = (0..files.count()).map(|number| file(number).1.len()).sum();
        assert_eq!(Blocks::new(admin.clone()).stats().await.unwrap().plain_bytes, written as u64);
        assert_eq!(crate::replicas::judge(&admin).await.violations, [""; 0]);
        // With 1+1, these two would have had the only copies of some chunks.
        for slots in map.placement_groups() {
            let holders = [0, 1].map(|index| map.disks[&slots[index].disk].node);
            if holders.iter().any(|node| node.0 > MIRRORED.meta) {
                holders.into_iter().for_each(|node| world.crash(node));
                return assert_files(&admin, files.count()).await;
            }
        }
        panic!("every group begins on two voters");
    });
}

#[test]
fn growing_goes_on_while_nodes_lose_power() {
    for seed in env::testing::seeds(1..3) {
        in_a_small_cluster(seed, |mut world, admin| async move {
            let files = Files::new(world.client(2).await.unwrap(), 30).await;
            let busy = files.keep_busy(700);
            for change in ALL {
                control(&admin, Some(change)).await.unwrap();
                for round in 0..4 {
                    pause(world.random.below(if round == 0 { 20 } else { 900 })).await;
                    let victim = NodeId(1 + world.random.below(if change == WIDE { 6 } else { 3 }));
                    world.crash(victim);
                    pause(world.random.below(2500)).await;
                    world.start(victim).await.unwrap();
                }
                await_growth(&admin).await;
            }
            busy.stop().await;
            await_cycles(&admin, 3).await;
            assert_files(&admin, files.count()).await;
            assert_eq!(world.applied.judge().violations, [""; 0]);
            assert_eq!(crate::replicas::judge(&admin).await.violations, [""; 0]);
        });
    }
}

/// I-GC: the chunk of an old receipt is gone, and no cycle has fenced the new partition.
#[test]
fn a_new_partition_refuses_receipts_that_its_parent_would() {
    in_a_small_cluster(1, |_world, admin| async move {
        let (files, bytes) = (Files::new(admin.clone(), 0).await, file(1).1);
        let chunk = ChunkRef { id: chunk::chunk_id(&bytes), size: bytes.len() as u32 };
        let key = chunk.id.within(files.session(0).namespace.scope().await.unwrap());
        let receipt =
            Blocks::new(admin.clone()).put_chunk(key, ChunkKind::Data, Vec::new(), bytes).await.unwrap();
        await_cycles(&admin, 4).await;
        admin.ask_root(&ControlGc { order: Some(GcCommand::Pause) }).await.unwrap();
        pause(2000).await;
        control(&admin, Some(GrowthChange::Partitions(Tree, 4))).await.unwrap();
        await_growth(&admin).await;
        let is_new = |session: &&Session| admin.map().namespace_partition(session.namespace.id()).0 > 4;
        let manifest = Manifest {
            size: chunk.size.into(),
            content: Content::Chunks(vec![chunk]),
            ..Manifest::inline(Bytes::new())
        };
        let (content, attributes) =
            (NewContent::File { manifest, receipts: vec![receipt] }, Attributes::default());
        let commit = Op::CommitVersion { path: file(1).0, expect: Expect::Absent, content, attributes };
        let refused =
            files.sessions.iter().find(is_new).unwrap().namespace.apply(commit, 1).await.unwrap_err();
        assert_eq!(refused.code(), Some(ErrorCode::ReceiptIsOld));
    });
}

/// The shards that the backup knows were deleted when their chunks were recoded.
#[test]
fn a_backup_from_before_growing_is_restored() {
    for remembers_layout in [true, false] {
        in_a_small_cluster(1, |mut world, admin| async move {
            let files = Files::new(admin.clone(), 24).await;
            let mut operator = Operator::new(&world).await.unwrap();
            operator.begin(&mut world, &Procedure::BackUp).await.unwrap();
            let saved = LocalPath::new("/data/map");
            let layout = env::Disk::read(world.disk(NodeId(1)), saved).unwrap();
            for change in ALL {
                control(&admin, Some(change)).await.unwrap();
                await_growth(&admin).await;
            }
            if !remembers_layout {
                env::Disk::write_atomic(world.disk(NodeId(1)), saved, &layout).unwrap();
            }
            operator.begin(&mut world, &Procedure::Restore(NodeId(1))).await.unwrap();
            operator.settle(&world).await.unwrap();
            assert_eq!(operator.admin.map().profile == MIRRORED.profile, !remembers_layout);
            await_cycles(&operator.admin, 4).await;
            assert_files(&operator.admin, files.count()).await;
        });
    }
}

#[test]
fn partitions_follow_a_load_that_lasts() {
    in_a_small_cluster(1, |_world, admin| async move {
        let files = Files::new(admin.clone(), 0).await;
        let namespaces = Vec::from_iter(files.sessions[..3].iter().map(|session| session.namespace.clone()));
        let counts = || [Tree, Index].map(|kind| admin.map().of_kind(kind).count());
        admin.ask_root(&ControlSlots::Balance(Some(1))).await.unwrap();
        for (load_ms, want) in [(200_000, [2, 2]), (140_000, [4, 4])] {
            write_all(&namespaces, 500, load_ms).await;
            await_growth(&admin).await;
            assert_eq!(counts(), want);
        }
    });
}
