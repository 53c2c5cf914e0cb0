//! Slots move in a full cluster: without a failed request, through crashes, and to spread load (I-SLOT).

use std::collections::{BTreeMap, BTreeSet};

use env::task::JoinHandle;
use futures::future::join_all;
use net::testing::LinkFaults;
use proto::accounts::Proof;
use proto::groups::group_slot;
use proto::map::PartitionKind;
use proto::namespace::{Freshness, Stat, View};
use proto::shares::AccessRole;
use proto::slot_moves::ControlSlots;
use tokio::sync::watch;
use types::{PartitionId, Seq, Slot, TenantId};

use super::sharing::{Person, note, set_role};
use super::*;

/// Enough meta nodes for partitions to have different voters.
const WIDE: Shape = Shape { nodes: 6, meta: 6, profile: Profile { k: 2, m: 1 }, pg_count: 4 };

pub async fn pause(ms: u64) {
    time::sleep(Duration::from_millis(ms)).await;
}

/// Waits until the cluster is healthy, and its voters have been unchanged for two seconds.
pub async fn settle(admin: &Cluster, nodes: usize) {
    let mut before = Vec::new();
    for _ in 0..20 * nodes.max(10) {
        pause(2_000).await;
        let Ok(status) = admin.fetch_status().await else { continue };
        if missing(&status, Complement { nodes, disks: nodes, voters: 3 }).is_empty()
            && status.map.partitions == before
        {
            return admin.offer_map(status.map);
        }
        before = status.map.partitions;
    }
    panic!("the cluster does not settle");
}

pub fn in_a_wide_cluster<F: Future<Output = ()>>(scenario: impl FnOnce(World, Arc<Cluster>) -> F) {
    env::task::run_simulated(1, async move {
        let mut world = World::new(1, WIDE, &Trace::new(false));
        world.bootstrap().await.unwrap();
        let admin = world.client(1).await.unwrap();
        settle(&admin, 6).await;
        scenario(world, admin).await;
    });
}

/// The tree partition before the slot's own.
pub async fn elsewhere(admin: &Cluster, slot: Slot) -> PartitionId {
    let own = admin.ask_root(&ControlSlots::Show).await.unwrap().slots.partition(slot);
    PartitionId((own.0 + 2) % 4 + 1)
}

/// Repeats an action, which must never fail, with its round number.
pub struct Repeated(watch::Sender<bool>, JoinHandle<(u64, Duration)>);

impl Repeated {
    pub fn start<F>(period_ms: u64, action: impl Fn(u64) -> F + Send + 'static) -> Self
    where
        F: Future<Output = ()> + Send,
    {
        let (stop, stopped) = watch::channel(false);
        let task = env::task::spawn(async move {
            let (mut rounds, mut longest) = (0, Duration::ZERO);
            while !*stopped.borrow() {
                let began = time::now();
                action(rounds).await;
                (rounds, longest) = (rounds + 1, longest.max(began.elapsed()));
                time::sleep_until(began + Duration::from_millis(period_ms)).await;
            }
            (rounds, longest)
        });
        Self(stop, task)
    }

    /// Creates a new entry in each round. A lost or repeated commit would show in the journal position.
    async fn write(period_ms: u64, namespace: Arc<Namespace>) -> Self {
        let first = namespace.fetch_namespace().await.unwrap().seq.0 + 1;
        Self::start(period_ms, move |round| {
            let namespace = namespace.clone();
            async move {
                let done =
                    namespace.apply_all(Mode::Atomic, vec![note(&format!("/{}", first + round))]).await;
                assert_eq!(done.unwrap().remove(0).unwrap().seq, Seq(first + round));
            }
        })
    }

    /// The number of rounds, and the duration of the longest.
    pub async fn stop(self) -> (u64, Duration) {
        self.0.send_replace(true);
        self.1.await.unwrap()
    }
}

/// Adds more than a page of rows.
async fn fill(namespace: &Namespace) {
    for batch in 0..2 {
        let ops = (0..300).map(|file| note(&format!("/{batch}-{file}"))).collect();
        namespace.apply_all(Mode::Atomic, ops).await.unwrap();
    }
}

#[test]
fn planned_slot_moves_fail_no_request() {
    in_a_wide_cluster(|world, admin| async move {
        let ann = Arc::new(Person::new(&world, 2, "ann").await);
        let (home, front_end) = (ann.home(), world.front_end(3, NodeId(1)).await.unwrap());
        fill(&home).await;
        let idle = ann.sign_in_again(&world, 4).await.home();
        let writer = Repeated::write(10, home.clone()).await;
        let watched = ann.sign_in_again(&world, 5).await.home();
        let reader = Repeated::start(20, move |_| {
            let watched = watched.clone();
            async move {
                let head = watched.fetch_namespace().await.unwrap().seq;
                let next = watched.pull_journal(head, Duration::from_secs(20)).await.unwrap().records[0].seq;
                assert!(watched.stat(&Path::parse(&format!("/{next}")).unwrap()).await.unwrap().is_some());
            }
        });
        let visitor = Repeated::start(20, move |_| {
            let (ann, front_end) = (ann.clone(), front_end.clone());
            async move {
                front_end.admit(Proof::Token(ann.signed.token.unwrap()), None).await.unwrap();
                assert_eq!(front_end.find_unknown([ann.signed.login.clone()]).await.unwrap(), []);
                assert_eq!(ann.cluster.list_devices(&ann.signed.login).await.unwrap().len(), 1);
            }
        });
        for slot in [home.id().slot(), group_slot(TenantId::FIRST)].repeat(6) {
            admin.move_slot(slot, elsewhere(&admin, slot).await).await.unwrap();
            pause(300).await;
        }
        let results = [reader.stop().await, visitor.stop().await, writer.stop().await];
        println!("rounds and longest round of reader, visitor and writer: {results:?}");
        assert!(results.iter().all(|(rounds, longest)| *rounds > 50 && *longest < Duration::from_secs(2)));
        assert_eq!(idle.list_whole_dir(&Path::root()).await.unwrap().len() as u64, 600 + results[2].0);
    });
}

/// A step takes about 6 ms, so the delays cover a move from its first step to its last.
#[test]
fn a_slot_move_survives_the_crash_of_any_leader_at_any_step() {
    in_a_wide_cluster(|mut world, admin| async move {
        let home = session(&world.client(2).await.unwrap()).await.namespace;
        fill(&home).await;
        let (slot, writer) = (home.id().slot(), Repeated::write(400, home.clone()).await);
        let mut seen = BTreeMap::<String, u32>::new();
        for (delay_ms, role) in (0..12).flat_map(|step| [0, 1, 2].map(|role| (step * 6, role))) {
            let (status, target) = (admin.fetch_status().await.unwrap(), elsewhere(&admin, slot).await);
            let leaders =
                [ROOT, status.map.tree_partition(slot), target].map(|id| leader(&status, id).unwrap());
            let applied = async || admin.fetch_digest(leaders[2], target).await.unwrap().applied;
            let idle = applied().await;
            let started = admin.ask_root(&ControlSlots::Move(slot, target)).await.unwrap();
            while applied().await == idle {}
            pause(delay_ms).await;
            let phase = admin
                .ask_root(&ControlSlots::Show)
                .await
                .unwrap()
                .ledger
                .current
                .map(|current| current.phase);
            world.crash(leaders[role]);
            let is_moved = admin.await_move(started).await.is_ok();
            let victim = ["coordinator", "source", "target"][role];
            *seen.entry(format!("{victim} {phase:?} {is_moved}")).or_default() += 1;
            home.fetch_namespace().await.expect("the slot is served while the node is down");
            world.start(leaders[role]).await.unwrap();
            settle(&admin, 6).await;
        }
        let (written, longest) = writer.stop().await;
        println!("victim, phase, moved: {seen:?}; {written} commits, the longest in {longest:?}");
        for victim in ["coordinator", "source", "target"] {
            assert!(
                ["Copying", "Committed"]
                    .iter()
                    .all(|phase| seen.contains_key(&format!("{victim} Some({phase}) true")))
            );
        }
        assert_eq!(home.list_whole_dir(&Path::root()).await.unwrap().len() as u64, 600 + written);
        assert_eq!(crate::replicas::judge(&admin).await.violations, [""; 0]);
    });
}

#[test]
fn a_listing_includes_a_slot_that_moves_behind_it() {
    in_a_wide_cluster(|world, admin| async move {
        let slot = session(&admin).await.namespace.id().slot();
        admin.move_slot(slot, PartitionId(4)).await.unwrap();
        let distant = world.client(2).await.unwrap();
        let all = distant.list_namespaces().await.unwrap();
        for node in world.ids() {
            let slow = LinkFaults { delay: Duration::from_millis(300), ..LinkFaults::default() };
            world.network.set_link(world.address(node), World::client_address(2), slow);
        }
        let (listed, moved) = tokio::join!(distant.list_namespaces(), admin.move_slot(slot, PartitionId(1)));
        assert_eq!((listed, moved), (Ok(all), Ok(())));
    });
}

/// I-ACL: access is revoked while the slot is away, and a cut-off follower still has the grant when it returns.
#[test]
fn a_replica_that_missed_a_slot_move_authorizes_no_one() {
    in_a_wide_cluster(|world, admin| async move {
        let (ann, bob) = (Person::new(&world, 2, "ann").await, Person::new(&world, 3, "bob").await);
        let (namespace, slot) = (ann.signed.home, ann.signed.home.slot());
        set_role(&ann.cluster, namespace, "user/bob", Some(AccessRole::Viewer)).await;
        pause(20_000).await;
        let status = admin.fetch_status().await.unwrap();
        let led_by = |id| leader(&status, id).unwrap();
        let source = status.map.of_kind(PartitionKind::Tree).find(|id| led_by(*id) != led_by(ROOT)).unwrap();
        let target =
            status.map.of_kind(PartitionKind::Tree).find(|id| led_by(*id) != led_by(source)).unwrap();
        let behind = *status
            .map
            .voters(source)
            .iter()
            .find(|id| ![led_by(ROOT), led_by(source)].contains(id))
            .unwrap();
        // Sign-ins and grants then need no request across the cut.
        for other in [bob.signed.home.slot(), group_slot(TenantId::FIRST)] {
            admin.move_slot(other, target).await.unwrap();
        }
        admin.move_slot(slot, source).await.unwrap();
        let front_end = world.front_end(5, NodeId(1)).await.unwrap();
        let read = async || {
            pause(1_000).await;
            let pass = front_end.admit(Proof::Token(bob.signed.token.unwrap()), None).await.unwrap().pass;
            let stat =
                Stat { view: View { namespace, freshness: Freshness::AtLeast(Seq(0)) }, path: Path::root() };
            let node = net::Target {
                transport: net::Transport::Quic,
                address: world.address(behind),
                node: Some(behind),
            };
            let dial = world.dialers(4)(Some(pass));
            dial.call(&node, Request::of(&stat, Bytes::new()), Duration::from_secs(5))
                .await
                .map(drop)
                .map_err(|e| e.kind())
        };
        assert_eq!(read().await, Ok(()));
        world.network.cut(world.address(behind), world.address(led_by(source)));
        admin.move_slot(slot, target).await.unwrap();
        set_role(&ann.cluster, namespace, "user/bob", None).await;
        admin.move_slot(slot, source).await.unwrap();
        assert_eq!(read().await, Err(ErrorKind::StaleEpoch));
    });
}

/// Commits per second and node if the busiest node applied 1,000 tree commands per second. Simulated nodes have no
/// CPU limit, so this counts what each one applies for a fixed number of commits.
pub async fn rate_per_node(admin: &Cluster, namespaces: &[Arc<Namespace>], period_ms: u64) -> u64 {
    let applied = async || {
        pause(1_000).await;
        let status = admin.fetch_status().await.unwrap();
        let used = BTreeSet::from_iter(
            namespaces.iter().map(|namespace| status.map.namespace_partition(namespace.id())),
        );
        Vec::from_iter(status.nodes.values().map(|node| {
            let reports = node.last.iter().flat_map(|last| &last.partitions);
            reports.filter(|report| used.contains(&report.id)).map(|report| report.applied).sum::<u64>()
        }))
    };
    let before = applied().await;
    let commits = write_all(namespaces, period_ms, 2_000).await;
    let work = Vec::from_iter(applied().await.iter().zip(before).map(|(after, before)| after - before));
    let rate = 1_000 * commits / work.iter().max().unwrap() / work.len() as u64;
    println!("{commits} commits, applied by node {work:?}: {rate} commits/s per node");
    rate
}

pub async fn write_all(namespaces: &[Arc<Namespace>], period_ms: u64, for_ms: u64) -> u64 {
    let writers =
        join_all(namespaces.iter().map(|namespace| Repeated::write(period_ms, namespace.clone()))).await;
    pause(for_ms).await;
    join_all(writers.into_iter().map(Repeated::stop)).await.iter().map(|(rounds, _)| rounds).sum()
}

#[test]
fn commits_per_node_hold_from_three_nodes_to_nine() {
    env::task::run_simulated(1, async move {
        let mut world = World::new(1, Shape { nodes: 9, meta: 9, ..WIDE }, &Trace::new(false));
        world.configure(|config| config.cluster.tree_partitions = 16);
        let token = world.begin().await.unwrap();
        let admin = world.client(1).await.unwrap();
        let mut grow = async |first, last| {
            for node in (first..=last).map(NodeId) {
                world.join(node, &token).await.unwrap();
                world.start(node).await.unwrap();
            }
            settle(&admin, last as usize).await;
        };
        grow(2, 3).await;
        let mut namespaces = Vec::new();
        for number in 1..=9 {
            let id =
                admin.create_namespace(&NamespaceName::parse(&format!("team{number}")).unwrap(), None).await;
            namespaces.push(Arc::new(Namespace::of(admin.clone(), id.unwrap())));
        }
        let three = rate_per_node(&admin, &namespaces, 20).await;
        grow(4, 9).await;
        // The balancer skips its turn whenever it finds a split's move under way.
        let splits = async || super::growth::control(&admin, None).await.unwrap().growth.splits;
        while admin.map().of_kind(PartitionKind::Index).count() < 16 || !splits().await.is_empty() {
            settle(&admin, 9).await;
        }
        let moves_before = admin.ask_root(&ControlSlots::Show).await.unwrap().ledger.count;
        let unbalanced = rate_per_node(&admin, &namespaces, 20).await;
        admin.ask_root(&ControlSlots::Balance(Some(1))).await.unwrap();
        write_all(&namespaces, 400, 120_000).await;
        println!(
            "{} moves",
            admin.ask_root(&ControlSlots::Balance(None)).await.unwrap().ledger.count - moves_before
        );
        let nine = rate_per_node(&admin, &namespaces, 20).await;
        assert!(unbalanced * 100 < three * 85, "new nodes alone are not enough");
        assert!(nine * 100 >= three * 85);
    });
}
