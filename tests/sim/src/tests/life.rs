//! Goal: the procedures of the manual keep every acknowledged file, and every replica applies one history (I-LOG).
//! Method: scripted lives, with logs that are too large for one message and are never trimmed.

use std::num::NonZeroU64;

use chunk::manifest::{ChunkRef, Content, Manifest};
use client::Blocks;
use net::testing::LinkFaults;
use proto::block::ChunkKind;
use proto::map::PartitionKind;
use proto::namespace::{Attributes, Expect, NewContent};
use types::{ErrorCode, RegionId, Result};

use super::*;
use crate::life::operator::Operator;
use crate::plan::RegionFault;
use crate::plan::life::{FOUNDER, Hardware, Procedure};
use crate::world::healthy_links;

/// Inline files of 4,000 bytes, which travel in the log.
const FILE_COUNT: usize = 700;

struct Script {
    world: World,
    operator: Operator,
    file_count: usize,
}

fn machines(ids: impl IntoIterator<Item = u64>, region: u8) -> Vec<Hardware> {
    let machine = |id| Hardware { id: NodeId(id), region: RegionId(region), is_meta: true, disks: 1 };
    ids.into_iter().map(machine).collect()
}

fn path(number: usize) -> Path {
    Path::parse(&format!("/{number}")).unwrap()
}

async fn home(cluster: Arc<Cluster>) -> Result<Session> {
    Session::new(cluster, &NamespaceName::parse("home")?).await
}

impl Script {
    async fn founded() -> Self {
        let mut world = World::founded(1, u32::MAX.into(), &Trace::new(false));
        world.bootstrap().await.unwrap();
        let operator = Operator::new(&world).await.unwrap();
        operator.settle(&world).await.unwrap();
        Self { world, operator, file_count: 0 }
    }

    async fn take(&mut self, procedure: Procedure) {
        assert!(self.operator.begin(&mut self.world, &procedure).await.unwrap());
        self.operator.finish(&mut self.world, &procedure).await.unwrap();
    }

    async fn store(&mut self, count: usize) {
        let session = home(self.operator.admin.clone()).await.unwrap();
        for number in self.file_count..self.file_count + count {
            let bytes: Vec<u8> = (0..250).flat_map(|_| self.world.random.bytes::<16>()).collect();
            session.put(&path(number), None, bytes.into()).await.unwrap();
        }
        self.file_count += count;
    }

    /// Grows until node 1 has left the partition of the files, and drains voters until it is back. It is cut off
    /// once it has replayed a part of the log.
    async fn make_the_founder_rejoin(&mut self) {
        let (network, applied) = (self.world.network.clone(), self.world.applied.clone());
        network.set_default(LinkFaults { bytes_per_second: NonZeroU64::new(4 << 20), ..healthy_links() });
        let address = self.world.address(FOUNDER.id);
        let cut = env::task::spawn(async move {
            while applied.left_to_replay(FOUNDER.id) < FILE_COUNT as u64 / 4 {
                time::sleep(Duration::from_millis(1)).await;
            }
            network.isolate(address);
            time::sleep(Duration::from_secs(5)).await;
            network.rejoin(address);
        });
        self.take(Procedure::Join(machines(2..5, 0))).await;
        self.take(Procedure::Drain(FOUNDER.id)).await;
        self.store(1).await;
        self.take(Procedure::Retire(NodeId(2))).await;
        assert!(cut.is_finished(), "the founder never replayed its log");
        let map = self.operator.admin.map();
        assert!(map.of_kind(PartitionKind::Tree).all(|id| map.voters(id).contains(&FOUNDER.id)));
    }

    async fn assert_whole(&self) {
        assert_eq!(self.world.applied.judge().violations, [""; 0]);
        let session = home(self.world.client(1).await.unwrap()).await.unwrap();
        assert_eq!(session.namespace.list_whole_dir(&Path::root()).await.unwrap().len(), self.file_count);
    }
}

#[test]
fn the_founder_rejoins_without_leading_its_old_log() {
    env::task::run_simulated(1, async {
        let mut script = Script::founded().await;
        script.store(FILE_COUNT).await;
        script.make_the_founder_rejoin().await;
        script.assert_whole().await;
    });
}

#[test]
fn a_chunk_that_a_restore_forgot_cannot_be_committed() {
    env::task::run_simulated(1, async {
        let mut script = Script::founded().await;
        script.take(Procedure::BackUp).await;
        let bytes = Bytes::from(vec![7; 100_000]);
        let chunk = ChunkRef { id: chunk::chunk_id(&bytes), size: 100_000 };
        let content = Content::Chunks(vec![chunk]);
        let manifest = Manifest { size: 100_000, content, ..Manifest::inline(Bytes::new()) };
        // The second restore must outdate the receipts of the first.
        for _ in 0..2 {
            let admin = script.operator.admin.clone();
            let scope = home(admin.clone()).await.unwrap().namespace.scope().await.unwrap();
            let blocks = Blocks::new(admin);
            let put = blocks.put_chunk(chunk.id.within(scope), ChunkKind::Data, Vec::new(), bytes.clone());
            let content = NewContent::File { manifest: manifest.clone(), receipts: vec![put.await.unwrap()] };
            script.take(Procedure::Restore(FOUNDER.id)).await;
            let session = home(script.operator.admin.clone()).await.unwrap();
            let attributes = Attributes::default();
            let commit = Op::CommitVersion { path: path(0), expect: Expect::Absent, content, attributes };
            let refused = session.namespace.apply(commit, 1).await.unwrap_err();
            assert_eq!(refused.code(), Some(ErrorCode::ReceiptIsOld));
            session.put(&path(0), None, bytes.clone()).await.unwrap();
        }
    });
}

#[test]
fn a_lost_voter_that_stays_away_does_not_keep_the_others_out() {
    env::task::run_simulated(1, async {
        let mut script = Script::founded().await;
        script.take(Procedure::Join(machines(2..5, 0))).await;
        let admin = script.operator.admin.clone();
        let mut voters = admin.fetch_status().await.unwrap().map.voters(ROOT).to_vec();
        voters.sort();
        let [survivor, dead, returning] = voters[..] else { panic!("{voters:?}") };
        [dead, returning].into_iter().for_each(|id| script.world.take_away(id));
        script.world.crash(survivor);
        script.world.declare_lost(survivor, vec![dead, returning]).await.unwrap();
        script.world.start(survivor).await.unwrap();
        time::sleep(Duration::from_secs(10)).await;
        script.world.bring_back(returning).await.unwrap();
        time::sleep(Duration::from_secs(90)).await;
        let status = admin.fetch_status().await.unwrap();
        assert!(!client::health::may_vote(&status, dead) && status.map.voters(ROOT).len() == 3);
        script.store(3).await;
        script.assert_whole().await;
    });
}

/// Three regions vote 2+2+1, so the last one has two replicas of some partitions and one of others.
#[test]
fn the_last_region_recovers_one_history() {
    env::task::run_simulated(1, async {
        let mut world = World::regional(1, 3, &Trace::new(false));
        world.bootstrap().await.unwrap();
        world.settle().await.unwrap();
        let operator = Operator::new(&world).await.unwrap();
        let mut script = Script { world, operator, file_count: 0 };
        script.store(10).await;
        let (survivors, lost) = (script.world.nodes_in(RegionId(0)), Vec::from_iter((4..=9).map(NodeId)));
        lost.iter().for_each(|id| script.world.take_away(*id));
        script.world.fail_region(RegionId(0), RegionFault::Crash);
        for id in survivors {
            script.world.declare_lost(id, lost.clone()).await.unwrap();
        }
        script.world.restore_region(RegionId(0), RegionFault::Crash).await.unwrap();
        script.store(10).await;
        for region in [1, 2].map(RegionId) {
            script.operator.evacuate(region, true).await.unwrap();
        }
        for region in [1, 2].map(RegionId) {
            script.operator.remove_region(&mut script.world, region).await.unwrap();
        }
        script.operator.settle(&script.world).await.unwrap();
        script.assert_whole().await;
    });
}
