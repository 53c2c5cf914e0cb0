//! Goal: metadata across three regions: latency, local reads, failover and moving homes. Method: nine full nodes, 80 to
//! 140 ms apart, timed on the simulated clock.

use futures::future::join_all;
use proto::map::{ClusterMap, PartitionKind};
use proto::regions::{ChangeRegions, RegionChange};
use types::limits::{LEADER_TENURE_MIN, SIM_META_DOWN_OUT};
use types::{PartitionId, RegionId, Result, Seq};

use super::*;
use crate::plan::RegionFault;

/// Runs a scenario on three settled regions, with a session in each.
pub(super) fn in_three_regions(scenario: impl AsyncFnOnce(World, [Session; 3])) {
    env::task::run_simulated(1, async move {
        let mut world = World::regional(1, 3, &Trace::new(false));
        world.bootstrap().await.unwrap();
        let settling = timed(world.settle()).await;
        assert!(settling < LEADER_TENURE_MIN * 3, "{settling:?}");
        let open = async |region| session(&world.client(region).await.unwrap()).await;
        let sessions = [open(0).await, open(1).await, open(2).await];
        assert_eq!(sessions.each_ref().map(|session| session.cluster.region().0), [0, 1, 2]);
        scenario(world, sessions).await;
    });
}

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

async fn timed<T>(work: impl Future<Output = Result<T>>) -> Duration {
    let started = time::now();
    work.await.unwrap();
    started.elapsed()
}

fn new_path(session: &Session) -> Path {
    Path::parse(&format!("/{}", session.cluster.env.random.u64())).unwrap()
}

async fn mkdir(session: &Session) -> Result<Seq> {
    let op = Op::Mkdir { path: new_path(session), parents: false, attributes: Default::default() };
    let mut written = session.write(Mode::Atomic, vec![op]).await?;
    written.results.remove(0).map(|_| written.seq)
}

/// Writes continuously, allowing no failure, and returns the sorted latencies.
async fn write_for(session: &Session, time: Duration) -> Vec<Duration> {
    let (started, mut times) = (time::now(), Vec::new());
    while started.elapsed() < time {
        times.push(timed(mkdir(session)).await);
    }
    times.sort();
    times
}

async fn newest_map(session: &Session) -> ClusterMap {
    session.cluster.fetch_status().await.unwrap().map
}

fn partition_of(session: &Session) -> PartitionId {
    session.cluster.map().namespace_partition(session.namespace.id())
}

/// The sessions by distance from their namespace's home.
fn from_home(mut sessions: [Session; 3]) -> [Session; 3] {
    let home = sessions[0].cluster.map().regions.homes[&partition_of(&sessions[0])];
    sessions.sort_by_key(|session| World::round_trip(home, session.cluster.region()));
    sessions
}

fn voter_regions(map: &ClusterMap, partition: PartitionId) -> Vec<u8> {
    map.voters(partition).iter().map(|voter| map.region_of(*voter).0).collect()
}

#[track_caller]
fn check_spread(map: &ClusterMap) {
    for partition in &map.partitions {
        let want = match map.store_of(partition.id) {
            Ok(store) => vec![store.region.0; 3],
            Err(_) => [[0, 0, 1, 1, 2], [1, 1, 0, 0, 2], [2, 2, 0, 0, 1]]
                [usize::from(map.home_of(partition).0)]
            .to_vec(),
        };
        assert_eq!(voter_regions(map, partition.id), want, "{partition:?}");
    }
    for region in map.regions.all.keys() {
        assert!(map.of_kind(PartitionKind::Tree).any(|id| map.regions.homes[&id] == *region));
    }
}

#[track_caller]
fn check_no_votes(map: &ClusterMap, region: RegionId) {
    for id in map.of_kind(PartitionKind::Tree).chain([ROOT]) {
        let regions = voter_regions(map, id);
        assert!(regions.len() == 4 && !regions.contains(&region.0), "partition {id}: {regions:?}");
    }
}

#[test]
fn commits_take_one_round_trip_and_reads_stay_local() {
    in_three_regions(async |_world, sessions| {
        let [home, near, far] = &from_home(sessions);
        check_spread(&newest_map(home).await);
        let [to_near, to_far] =
            [near, far].map(|to| World::round_trip(home.cluster.region(), to.cluster.region()));
        let overlapping = (0..60).map(async |count| {
            time::sleep(ms(count * 3)).await;
            timed(mkdir(home)).await
        });
        let times = join_all(overlapping).await;
        assert!(times.iter().all(|time| (to_near..to_near + ms(20)).contains(time)), "{times:?}");

        let seq = mkdir(far).await.unwrap();
        let poll = async {
            let page = far.namespace.pull_journal(seq, ms(5_000)).await;
            page.map(|page| assert_eq!(page.records.len(), 1))
        };
        let (visible, _) = tokio::join!(timed(poll), timed(mkdir(home)));
        assert!(visible < to_near + to_far / 2 + ms(20), "{visible:?}");
        assert!(timed(far.namespace.list_dir(&Path::root(), None)).await < ms(10));
        // Followers of the journal ask this after every page.
        assert!(timed(far.cluster.fetch_history(far.namespace.id().slot())).await < ms(10));
        let linearizable = timed(far.namespace.fetch_namespace()).await;
        assert!((to_far..to_far + ms(5)).contains(&linearizable), "{linearizable:?}");
    });
}

/// The user of a front end may have written through another.
#[test]
fn a_front_end_sees_a_write_that_its_local_replica_lacks() {
    in_three_regions(async |_world, sessions| {
        let [home, _, far] = &from_home(sessions);
        let front = client::Namespace::of(far.cluster.clone(), far.namespace.id()).always_newest();
        let count = async |handle: &client::Namespace| {
            handle.list_dir(&Path::root(), None).await.unwrap().entries.len()
        };
        mkdir(home).await.unwrap();
        assert_eq!((count(&front).await, count(&far.namespace).await), (1, 1));
        mkdir(home).await.unwrap();
        assert_eq!(count(&far.namespace).await, 1, "the local replica is behind");
        assert_eq!(count(&front).await, 2);
    });
}

#[test]
fn writes_resume_within_seconds_of_losing_a_region() {
    in_three_regions(async |mut world, sessions| {
        let [first, second, far] = &from_home(sessions);
        // One leads the namespace, the other the root partition.
        for (lost, near, fault) in [
            (first, second, RegionFault::Crash),
            (second, first, RegionFault::Crash),
            (first, second, RegionFault::CutOff),
        ] {
            mkdir(far).await.unwrap();
            world.fail_region(lost.cluster.region(), fault);
            let path = new_path(near);
            let upload = near.put(&path, None, Bytes::from(path.to_string().repeat(1_000)));
            let seeded = async {
                let cluster = world.client(3 + u64::from(far.cluster.region().0)).await?;
                mkdir(&session(&cluster).await).await
            };
            let times = tokio::join!(timed(mkdir(far)), timed(upload), timed(seeded));
            // Two silent voters cost less than two timeouts.
            assert!(times.0 < ms(3_000) && times.1.max(times.2) < ms(5_000), "{fault:?}: {times:?}");
            world.restore_region(lost.cluster.region(), fault).await.unwrap();
            world.settle().await.unwrap();
        }
    });
}

#[test]
fn one_region_alone_serves_reads_and_takes_no_writes() {
    in_three_regions(async |mut world, sessions| {
        let [home, near, far] = &from_home(sessions);
        let seq = mkdir(home).await.unwrap();
        home.namespace.see(seq);
        [near, far].iter().for_each(|lost| world.fail_region(lost.cluster.region(), RegionFault::Crash));
        assert!(mkdir(home).await.unwrap_err().is_transient());
        assert_eq!(home.namespace.list_whole_dir(&Path::root()).await.unwrap().len(), 1);
        world.restore_region(far.cluster.region(), RegionFault::Crash).await.unwrap();
        assert!(mkdir(home).await.unwrap() > seq);
    });
}

#[test]
fn a_region_that_was_away_for_long_gets_its_votes_back() {
    in_three_regions(async |mut world, [east, west, _]| {
        world.fail_region(RegionId(0), RegionFault::Crash);
        time::sleep(SIM_META_DOWN_OUT + ms(8_000)).await;
        check_no_votes(&newest_map(&west).await, RegionId(0));
        let seq = mkdir(&west).await.unwrap();
        world.restore_region(RegionId(0), RegionFault::Crash).await.unwrap();
        world.settle().await.unwrap();
        check_spread(&newest_map(&west).await);
        east.namespace.see(seq);
        assert_eq!(east.namespace.list_whole_dir(&Path::root()).await.unwrap().len(), 1);
    });
}

#[test]
fn a_home_follows_its_writers_and_leaves_an_evacuated_region() {
    in_three_regions(async |_world, sessions| {
        let [home, _, far] = &from_home(sessions);
        let region = far.cluster.region();
        assert!(write_for(far, SIM_META_DOWN_OUT * 3 / 2 + ms(5_000)).await.pop() < Some(ms(1_500)));
        let map = newest_map(far).await;
        assert_eq!(map.regions.homes[&partition_of(far)], region);
        assert!(timed(mkdir(far)).await < ms(110));

        let change = RegionChange::SetEvacuating(region, true);
        home.cluster.ask_root(&ChangeRegions { change, dry_run: false }).await.unwrap();
        assert!(write_for(far, LEADER_TENURE_MIN + ms(5_000)).await.pop() < Some(ms(1_500)));
        let map = newest_map(home).await;
        check_no_votes(&map, region);
        assert!(map.regions.homes.values().all(|home| *home != region));
    });
}

#[test]
fn slow_and_lossy_links_are_measured_and_carry_writes() {
    in_three_regions(async |mut world, sessions| {
        let [home, ..] = &from_home(sessions);
        for (loss_per_million, median) in [(0, ms(320)), (50_000, ms(700))] {
            let fault = RegionFault::Links { round_trip_ms: 300, loss_per_million };
            world.regions().for_each(|region| world.fail_region(region, fault));
            let times = write_for(home, ms(18_000)).await;
            assert!(times[times.len() / 2] < median, "{times:?}");
            let map = newest_map(home).await;
            assert!(map.nodes.values().all(|node| node.up));
            assert!((ms(300)..ms(310)).contains(&map.round_trip_max()), "{:?}", map.round_trip_max());
        }
    });
}

#[test]
fn a_backup_does_not_hold_writes_while_a_region_is_down() {
    in_three_regions(async |mut world, sessions| {
        let [home, _, far] = from_home(sessions);
        world.fail_region(far.cluster.region(), RegionFault::Crash);
        time::sleep(Duration::from_secs(10)).await;
        let place = backup::open_location(&home.cluster.env, "/backups", &[]).unwrap();
        let (made, times) =
            tokio::join!(backup::make(&home.cluster, &*place), write_for(&home, Duration::from_secs(10)));
        assert!(made.as_ref().is_err_and(|e| e.message().contains("is down")), "{made:?}");
        assert!(times.last() < Some(&ms(1000)), "{times:?}");
    });
}
