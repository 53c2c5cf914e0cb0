//! Goal: a cluster that begins with one node grows by itself as others join, and each of them adds as much as the first.
//! Method: files are written and read throughout, while nodes lose power. No request may fail.

use std::path::PathBuf;

use node::JoinToken;
use node::config::{ClusterConfig, NodeConfig};
use proto::map::PartitionKind::{Index, Tree};

use super::growth::{Files, assert_files, control, pause, team};
use super::slots::rate_per_node;
use super::*;

/// From this size on, partitions split by themselves.
const SPLITTING_SIZE: u64 = 8;
const POWER_CUT_PERIOD: Duration = Duration::from_secs(30);
/// Long enough for every periodic question to come up.
const IDLE_SECONDS: u64 = 16;

/// A cluster's figures at one size.
#[derive(Debug)]
struct Stage {
    partitions: usize,
    power_cuts: u64,
    commits_per_node: u64,
    /// Requests and responses that an idle node sends in a second.
    messages_per_node: u64,
}

struct GrowingCluster {
    world: World,
    token: JoinToken,
    admin: Arc<Cluster>,
    size: u64,
    disks_per_node: usize,
    namespaces: Vec<Arc<Namespace>>,
}

impl GrowingCluster {
    /// Each node has enough disks to store files alone.
    async fn found(shape: Shape, configure: fn(&mut NodeConfig)) -> Self {
        let (mut world, disks_per_node) = (World::new(1, shape, &Trace::new(false)), shape.profile.n());
        let disks =
            Vec::from_iter((1..=disks_per_node).map(|number| PathBuf::from(format!("/disk{number}"))));
        world.configure(|config| config.disks.clone_from(&disks));
        world.configure(configure);
        let token = world.begin().await.unwrap();
        let admin = world.client(1).await.unwrap();
        let mut cluster = Self { world, token, admin, size: 1, disks_per_node, namespaces: Vec::new() };
        cluster.grow_to(1).await;
        cluster
    }

    /// Returns the number of power cuts on the way.
    async fn grow_to(&mut self, size: u64) -> u64 {
        let began = time::now();
        for node in (self.size + 1..=size).map(NodeId) {
            self.world.join(node, &self.token).await.unwrap();
            self.world.start(node).await.unwrap();
        }
        self.size = size;
        let (mut power_cuts, mut last_cut) = (0, began);
        while let Some(unfinished) = self.unfinished().await {
            assert!(began.elapsed().as_secs() < 60 * size.max(10), "at {size} nodes, {unfinished}");
            if size >= SPLITTING_SIZE && last_cut.elapsed() >= POWER_CUT_PERIOD {
                println!("{size} nodes after {} s: {unfinished}", began.elapsed().as_secs());
                self.cut_power(power_cuts % 4 == 0).await;
                (power_cuts, last_cut) = (power_cuts + 1, time::now());
            }
        }
        println!("{size} nodes after {} s: grown", began.elapsed().as_secs());
        power_cuts
    }

    /// Watches for two seconds, and says why the cluster has not finished growing.
    async fn unfinished(&self) -> Option<String> {
        let before = self.admin.fetch_status().await.unwrap().map.partitions;
        pause(2000).await;
        let splits = control(&self.admin, None).await.unwrap().growth.splits.len();
        let (status, nodes) = (self.admin.fetch_status().await.unwrap(), self.size as usize);
        let map = &status.map;
        self.admin.offer_map(map.clone());
        let is_short = |kind| self.size >= SPLITTING_SIZE && map.of_kind(kind).count() < nodes;
        if splits > 0 || is_short(Tree) || is_short(Index) || map.partitions != before {
            return Some(format!(
                "map {} has {} partitions, with {splits} splits to go",
                map.epoch,
                map.partitions.len()
            ));
        }
        let missing =
            missing(&status, Complement { nodes, disks: nodes * self.disks_per_node, voters: nodes.min(3) });
        (!missing.is_empty()).then(|| format!("{missing:?}"))
    }

    /// The root leader coordinates all growth, and chance would hardly ever pick it.
    async fn cut_power(&mut self, of_root_leader: bool) {
        let victim = match of_root_leader {
            true => leader(&self.admin.fetch_status().await.unwrap(), ROOT).unwrap(),
            false => NodeId(1 + self.world.random.below(self.size)),
        };
        self.world.crash(victim);
        pause(self.world.random.below(5000)).await;
        self.world.start(victim).await.unwrap();
    }

    /// With sixteen equally busy namespaces for each node.
    async fn commits_per_node(&mut self) -> u64 {
        for number in self.namespaces.len() as u64..16 * self.size {
            let id = self.admin.create_namespace(&team(100 + number), None).await.unwrap();
            self.namespaces.push(Arc::new(Namespace::of(self.admin.clone(), id)));
        }
        rate_per_node(&self.admin, &self.namespaces, 1000).await
    }

    async fn messages_per_node(&self) -> u64 {
        let sent = self.world.network.counts().sent;
        pause(IDLE_SECONDS * 1000).await;
        (self.world.network.counts().sent - sent) / IDLE_SECONDS / self.size
    }
}

fn grow_through(
    sizes: &[u64],
    profile: Profile,
    pg_count: u16,
    configure: fn(&mut NodeConfig),
) -> Vec<Stage> {
    let nodes = *sizes.last().unwrap();
    env::task::run_simulated(1, async move {
        let mut cluster =
            GrowingCluster::found(Shape { nodes, meta: nodes, profile, pg_count }, configure).await;
        let files = Files::new(cluster.world.client(2).await.unwrap(), 8).await;
        let mut stages = Vec::new();
        for nodes in sizes.iter().copied() {
            let busy = files.keep_busy(2000);
            let power_cuts = cluster.grow_to(nodes).await;
            let (rounds, longest) = busy.stop().await;
            let stage = Stage {
                partitions: cluster.admin.map().partitions.len(),
                power_cuts,
                commits_per_node: cluster.commits_per_node().await,
                messages_per_node: cluster.messages_per_node().await,
            };
            println!("{nodes} nodes: {stage:?}; {rounds} files written and read, the slowest in {longest:?}");
            stages.push(stage);
        }
        assert_files(&cluster.admin, files.count()).await;
        assert_eq!(cluster.world.applied.judge().violations, [""; 0]);
        assert_eq!(crate::replicas::judge(&cluster.admin).await.violations, [""; 0]);
        stages
    })
}

/// Undoes what the simulator changes to make things happen sooner. Search stays off, since it needs threads.
fn use_defaults(config: &mut NodeConfig) {
    let NodeConfig { data, zone, roles, native, control, disks, search, .. } = config.clone();
    *config = NodeConfig { data, zone, roles, native, control, disks, search, ..NodeConfig::default() };
}

/// `GROWTH_NODES='27 100'` goes on to those sizes, and uses the default settings.
#[test]
fn partitions_follow_the_number_of_nodes() {
    let more = std::env::var("GROWTH_NODES").unwrap_or_default();
    let sizes =
        Vec::from_iter([3, 9].into_iter().chain(more.split_whitespace().map(|count| count.parse().unwrap())));
    let ClusterConfig { profile, pg_count, .. } = ClusterConfig::default();
    let stages = match more.is_empty() {
        true => grow_through(&sizes, Profile { k: 2, m: 1 }, 64, |_| {}),
        false => grow_through(&sizes, profile, pg_count, use_defaults),
    };
    let (three, nine) = (&stages[0], &stages[1]);
    assert_eq!([three.partitions, nine.partitions], [9, 33]);
    assert!(nine.power_cuts > 0 && nine.commits_per_node * 100 >= three.commits_per_node * 70, "{stages:?}");
    for stage in &stages[2..] {
        assert!(stage.commits_per_node * 100 >= nine.commits_per_node * 80, "{stages:?}");
        assert!(stage.messages_per_node <= 2 * nine.messages_per_node, "{stages:?}");
    }
}
