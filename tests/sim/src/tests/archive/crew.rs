//! All meta nodes write the archive, and it needs none but the root leader.

use backup::archive::{ArchiverSite, PruneWorker, TaskWorker};
use futures::future::join_all;
use proto::map::ROOT;
use proto::upkeep::{ArchiveObjects, LongTask, PruneArchive, PruneStep, TaskOutcome};
use types::{NodeId, Scope};

use super::*;
use crate::restores::{archive_access, scratch};
use crate::world::share::FileUse;

const DAY: Duration = Duration::from_secs(86_400);

const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

async fn put_many(session: &Session, prefix: &str, count: usize) -> Files {
    let names = Vec::from_iter((0..count).map(|number| format!("{prefix}{number}")));
    join_all(names.iter().map(async |name| put(session, &format!("/{name}"), name).await)).await;
    files(&Vec::from_iter(names.iter().map(|name| (&name[..], &name[..]))))
}

async fn root_leader(site: &Site) -> NodeId {
    let status = site.admin.fetch_status().await.unwrap();
    let leads = |id: &NodeId| {
        let reports = status.nodes[id].last.iter().flat_map(|last| &last.partitions);
        reports.into_iter().any(|report| report.id == ROOT && report.leading)
    };
    NODES.into_iter().find(leads).unwrap()
}

#[test]
fn each_node_copies_its_share_of_the_content() {
    scenario(|mut site| async move {
        let want = put_many(&site.home().await, "a", 108).await;
        site.catch_up().await;
        let counts = NODES.map(|node| site.share.created_count(node, "/archive/content"));
        assert_eq!(counts.iter().sum::<usize>(), want.len(), "{counts:?}");
        assert!(counts.iter().all(|count| *count >= want.len() / 6), "{counts:?}");
        site.burn();
        assert_eq!(read_all(&site.restored_at(None).await.home().await, "/").await.unwrap(), want);
    });
}

async fn recover_home(site: &Site, time: Millis) -> Files {
    let home = site.home().await;
    let task = ArchiveTask::Recover { namespace: home.namespace.id(), path: Path::root(), time };
    match site.admin.run_archive_task(task).await.unwrap() {
        ArchiveTaskDone::Recovered { folder, .. } => read_all(&home, &folder.to_string()).await.unwrap(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_first_copy_drills_and_recoveries_pass_the_root_leader_by() {
    for count in [3, 30, 300] {
        env::task::run_simulated(1, async {
            let site = Site::without_archive(1, DAY, 2).await;
            let (want, root) = (put_many(&site.home().await, "a", count).await, root_leader(&site).await);
            site.archive().await;
            let then = site.mark().await;
            assert_eq!(full_drill(&site).await.problem, None);
            for node in NODES {
                let copied = site.share.created_count(node, "/archive/content");
                assert!(if node == root { copied == 0 } else { copied >= count / 3 }, "{node}: {copied}");
            }
            assert_eq!(recover_home(&site, then).await, want);
            let read_count = |text| site.share.use_count(root, FileUse::Read, text);
            assert_eq!(read_count("/content/"), 0);
            // It reads back the files of the partitions that it leads.
            assert!(read_count("/partition-") < site.share.created_count(root, "/archive/base"));
        });
    }
}

#[test]
fn long_tasks_go_on_without_a_node_that_cannot_reach_the_archive_or_has_died() {
    env::task::run_simulated(1, async {
        let mut site = Site::without_archive(1, DAY, 2).await;
        let (want, root) = (put_many(&site.home().await, "a", 60).await, root_leader(&site).await);
        let others = Vec::from_iter(NODES.into_iter().filter(|node| *node != root));
        let set = SetArchive { location: ARCHIVE.into(), ..Default::default() };
        site.admin.set_archive(&set).await.unwrap();
        while site.share.created_count(others[0], "/archive/content") == 0 {
            pause(1).await;
        }
        site.share.cut_off(Some(others[1]));
        site.world.crash(others[0]);
        assert!(site.share.objects("/archive/content".as_ref()).len() < want.len(), "the copy is under way");
        let then = site.mark().await;
        assert_eq!(full_drill(&site).await.problem, None);
        site.world.start(others[0]).await.unwrap();
        assert_eq!(recover_home(&site, then).await, want);
    });
}

#[test]
fn recoveries_that_are_asked_for_at_once_get_their_result_or_do_not_begin() {
    scenario(|site| async move {
        let home = site.home().await;
        put(&home, "/a", "first").await;
        let task =
            ArchiveTask::Recover { namespace: home.namespace.id(), path: p("/a"), time: site.mark().await };
        let recover = async |number: u64| {
            pause(70 * number).await;
            site.admin.run_archive_task(task.clone()).await.err().map(|e| e.kind())
        };
        let refusals = Vec::from_iter(join_all((0..4).map(recover)).await.into_iter().flatten());
        assert!(refusals.len() < 4 && refusals.iter().all(|kind| *kind == ErrorKind::Busy), "{refusals:?}");
        let entries = home.namespace.list_whole_dir(&Path::root()).await.unwrap();
        assert_eq!(entries.iter().filter(|entry| entry.is_folder()).count(), 4 - refusals.len());
        let events = site.admin.list_audit_events().await.unwrap();
        let audited = events.iter().filter(|event| event.action == "archive.recover").count();
        assert_eq!(audited, 4 - refusals.len(), "waiting for a turn is no event");
    });
}

#[test]
fn a_recovery_lasts_as_long_as_its_command() {
    scenario(|site| async move {
        let (home, count) = (site.home().await, 400);
        let folder = |number| Op::Mkdir {
            path: p(&format!("/all/{number}")),
            parents: true,
            attributes: Default::default(),
        };
        for first in (0..count).step_by(100) {
            home.write(Mode::Atomic, (first..first + 100).map(folder).collect()).await.unwrap();
        }
        let (namespace, time) = (home.namespace.id(), site.mark().await);
        // Each folder now takes a tenth of a second.
        site.world.network.set_latency(Duration::from_millis(40));
        let mut counts = Vec::new();
        for patience in [DAY, Duration::from_secs(3)] {
            let task = ArchiveTask::Recover { namespace, path: p("/all"), time };
            let done = time::timeout(patience, site.admin.run_archive_task(task)).await;
            assert_eq!(done.ok().map(|done| done.map(drop)), (patience == DAY).then_some(Ok(())));
            pause(120_000).await;
            let made = home.namespace.list_whole_dir(&Path::root()).await.unwrap();
            let made = made.iter().find(|entry| entry.name != "all").unwrap();
            let path = p(&format!("/{}", made.name));
            counts.push(home.namespace.list_whole_dir(&path).await.unwrap().len());
            destroy(&home, &path.to_string()).await;
        }
        assert!(counts[0] == count && counts[1] < count * 2 / 3, "{counts:?}");
    });
}

#[test]
fn a_node_works_only_for_as_long_as_the_root_leader_waits() {
    scenario(|site| async move {
        let desk = site.desk();
        let (archive, key, unlocking) = archive_access().open(&desk, &Default::default()).await.unwrap();
        let pruner = Arc::new(PruneWorker::start(site.admin.clone(), "/deletions".into()));
        let stray = litter(&site).remove(0);
        for (patience, is_deleted) in [(0, false), (1000, true)] {
            let step = PruneStep::Delete(vec![(0, Scope(1))], site.admin.env.clock.agreed().plus(patience));
            let done = pruner.take(&site.admin, &archive, PruneArchive(key.place(ARCHIVE, &[]), step)).await;
            assert_eq!((done.is_ok(), site.share.disk.exists(&stray)), (is_deleted, !is_deleted));
        }
        let own = ArchiverSite {
            cluster: site.admin.clone(),
            node: NodeId(9),
            pruner,
            jobs: Default::default(),
            unlock: unlocking.key,
            scratch: scratch(&desk),
            day: DAY,
            variables: Vec::new(),
        };
        let (worker, task) =
            (TaskWorker::default(), LongTask::ExtendLocks(ArchiveObjects::Folder("log/".into()), Millis(0)));
        for id in [1, 2] {
            worker.accept(id, (own.clone(), archive.clone()), task.clone()).await.unwrap();
        }
        for _ in 0..3 {
            pause(3000).await;
            assert_eq!(worker.wait(1).await, Ok(Some(Ok(TaskOutcome::default()))));
        }
        assert_eq!(worker.wait(2).await.unwrap_err().kind(), ErrorKind::Conflict);
    });
}

#[test]
fn each_leader_writes_its_partitions_of_a_base() {
    env::task::run_simulated(1, async {
        let site = Site::new(1, Duration::from_secs(20)).await;
        let have_written = || NODES.iter().all(|node| site.share.created_count(*node, "/archive/base") > 0);
        until("the leaders have spread", async || have_written().then_some(())).await;
        assert_eq!(site.drill().await.problem, None);
    });
}

#[test]
fn the_archive_goes_on_without_a_node_that_cannot_reach_it_or_has_died() {
    scenario(|mut site| async move {
        let (home, root) = (site.home().await, root_leader(&site).await);
        let others = Vec::from_iter(NODES.into_iter().filter(|node| *node != root));
        site.share.cut_off(Some(others[0]));
        let mut want = put_many(&home, "a", 40).await;
        site.catch_up().await;
        site.share.cut_off(None);
        want.extend(put_many(&home, "b", 40).await);
        site.world.crash(others[1]);
        site.catch_up().await;
        site.burn();
        assert_eq!(read_all(&site.restored_at(None).await.home().await, "/").await.unwrap(), want);
    });
}

#[test]
fn a_drill_reports_an_outage_that_began_under_another_leader() {
    scenario(|mut site| async move {
        let (home, root) = (site.home().await, root_leader(&site).await);
        site.drill().await;
        site.share.fail(Some(ARCHIVE));
        put(&home, "/a", "first").await;
        pause(20_000).await;
        site.world.crash(root);
        site.world.start(root).await.unwrap();
        pause(5000).await;
        site.share.fail(None);
        site.catch_up().await;
        let report = site.drill().await;
        assert!((25_000..40_000).contains(&report.metadata_rpo_ms), "{report:?}");
    });
}

#[test]
fn pruning_does_not_wait_a_day_after_an_outage() {
    env::task::run_simulated(1, async {
        let site = Site::new(1, Duration::from_secs(100)).await;
        let stray = std::path::Path::new("/archive/base/2000-01-01T00-00-00-000");
        site.share.disk.create_dir_durably(stray).unwrap();
        site.share.fail(stray.to_str());
        let is_stuck = |status: &ArchiveStatus| {
            status.progress.problem.as_ref().is_some_and(|it| it.contains("old objects"))
        };
        until_status(&site.admin, "pruning fails", is_stuck).await;
        site.share.fail(None);
        pause(40_000).await;
        assert_eq!(site.admin.control_archive(ControlArchive::Show).await.unwrap().progress.problem, None);
        assert!(!site.share.disk.exists(stray));
    });
}

/// Objects that nothing needs, in every folder's range, and a base whose removal makes the next round sweep.
fn litter(site: &Site) -> Vec<std::path::PathBuf> {
    litter_every(site, 15)
}

fn litter_every(site: &Site, folder_count: usize) -> Vec<std::path::PathBuf> {
    site.share.disk.create_dir_durably("/archive/base/2000-01-01T00-00-00-000".as_ref()).unwrap();
    let write = |first: u8| {
        let dir = std::path::PathBuf::from(format!("/archive/content/{first:02x}"));
        site.share.disk.create_dir_durably(&dir).unwrap();
        let path = dir.join(format!("{first:02x}{:030x}-1", 0));
        site.share.disk.write_atomic(&path, b"litter").map(|()| path).unwrap()
    };
    (0..=255).step_by(folder_count).map(write).collect()
}

async fn full_drill(site: &Site) -> DrillReport {
    match site.admin.run_archive_task(ArchiveTask::Drill { is_full: true }).await.unwrap() {
        ArchiveTaskDone::Drilled(report) => report,
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_node_deletes_its_share_of_the_garbage() {
    env::task::run_simulated(1, async {
        let site = Site::new(1, Duration::from_secs(40)).await;
        let litter = litter_every(&site, 1);
        let is_clean = async || (!litter.iter().any(|path| site.share.disk.exists(path))).then_some(());
        until("the litter is gone", is_clean).await;
        let counts = NODES.map(|node| site.share.use_count(node, FileUse::Remove, "/content/"));
        assert!(counts.iter().all(|count| *count >= litter.len() / 6), "{counts:?}");
    });
}

#[test]
fn a_node_that_misses_marks_has_nothing_pruned() {
    env::task::run_simulated(1, async {
        let site = Site::new(1, Duration::from_secs(40)).await;
        let (home, root) = (site.home().await, root_leader(&site).await);
        for name in put_many(&home, "a", 24).await.keys() {
            destroy(&home, &format!("/{name}")).await;
        }
        site.catch_up().await;
        let (needed, litter) = (site.share.objects("/archive/content".as_ref()), litter(&site));
        let others = Vec::from_iter(NODES.into_iter().filter(|node| *node != root));
        site.world.network.cut(site.world.address(others[0]), site.world.address(others[1]));
        let is_clean = async || (!litter.iter().any(|path| site.share.disk.exists(path))).then_some(());
        until("the litter is gone", is_clean).await;
        assert_eq!(site.share.objects("/archive/content".as_ref()), needed);
    });
}

#[test]
fn pruning_outlasts_its_nodes_and_spares_content_that_returns() {
    env::task::run_simulated(1, async {
        let (mut site, random) = (Site::new(1, Duration::from_secs(4)).await, env::Random::seeded(1));
        let (home, mut last) = (site.home().await, Vec::new());
        for round in 0..12 {
            last = litter(&site);
            // Each text comes back after a while.
            put(&home, "/a", &format!("text {}", round % 3)).await;
            pause(random.below(4000)).await;
            let node = NODES[random.below(3) as usize];
            site.world.crash(node);
            site.world.start(node).await.unwrap();
            destroy(&home, "/a").await;
        }
        let is_clean = async || (!last.iter().any(|path| site.share.disk.exists(path))).then_some(());
        until("the litter is gone", is_clean).await;
        site.world.settle().await.unwrap();
        assert_eq!(full_drill(&site).await.problem, None);
    });
}

/// Pauses a node in its first deletions, until the same content has been archived again. Returns all its objects.
async fn overtake_deletions(is_root: bool) -> (Site, NodeId, Vec<std::path::PathBuf>) {
    let site = Site::without_archive(1, Duration::from_secs(60), 2).await;
    let retention = ArchiveRetention { days: 1, daily: 0, years: 0 };
    let set = SetArchive { location: ARCHIVE.into(), otherwise: retention, ..Default::default() };
    site.admin.set_archive(&set).await.unwrap();
    let home = site.home().await;
    let names = put_many(&home, "a", 120).await;
    site.catch_up().await;
    let (all, root) = (content(&site), root_leader(&site).await);
    join_all(names.keys().map(async |name| destroy(&home, &format!("/{name}")).await)).await;
    let victim = NODES.into_iter().find(|node| (*node == root) == is_root).unwrap();
    let deadline = time::now() + Duration::from_secs(600);
    while site.share.use_count(victim, FileUse::Remove, "/content/") == 0 {
        assert!(time::now() < deadline, "nothing is pruned");
        pause(1).await;
    }
    site.world.pause(victim);
    pause(4000).await;
    put_many(&home, "a", 120).await;
    site.catch_up().await;
    assert_eq!(content(&site), all);
    site.world.resume(victim);
    (site, victim, all)
}

fn content(site: &Site) -> Vec<std::path::PathBuf> {
    site.share.objects("/archive/content".as_ref())
}

#[test]
fn a_leader_that_is_paused_while_it_prunes_costs_no_content_that_has_returned() {
    env::task::run_simulated(1, async {
        let (site, _, all) = overtake_deletions(true).await;
        pause(500).await;
        assert!(content(&site).len() + 12 >= all.len(), "only the deletions that had begun go on");
        // The next daily drill is further away.
        pause(20_000).await;
        assert_eq!(content(&site), all);
    });
}

#[test]
fn a_worker_that_wakes_after_a_late_deletion_has_it_undone() {
    env::task::run_simulated(1, async {
        let (site, _, all) = overtake_deletions(false).await;
        pause(500).await;
        assert!(content(&site).len() + 12 >= all.len(), "only the deletions that had begun go on");
        pause(20_000).await;
        assert_eq!(content(&site), all);
    });
}

#[test]
fn a_node_that_is_killed_after_a_late_deletion_has_it_undone() {
    env::task::run_simulated(1, async {
        let (mut site, victim, all) = overtake_deletions(false).await;
        pause(20).await;
        site.world.crash(victim);
        assert_ne!(content(&site), all);
        site.world.start(victim).await.unwrap();
        pause(15_000).await;
        assert_eq!(content(&site), all);
    });
}

#[test]
fn the_daily_copy_is_also_the_backup_if_that_goes_to_the_archive() {
    env::task::run_simulated(1, async {
        let mut site = Site::new(1, Duration::from_secs(20)).await;
        site.burn();
        let period = Duration::from_secs(20);
        site.world.configure(|config| (config.gc_backups, config.gc_period) = (ARCHIVE.to_owned(), period));
        for node in NODES {
            site.world.start(node).await.unwrap();
        }
        site.catch_up().await;
        pause(40_000).await;
        let count = |dir: &str| site.share.disk.read_dir(dir.as_ref()).unwrap().len();
        let (before, home) = ((count(ARCHIVE), count("/archive/base")), site.home().await);
        pause(60_000).await;
        assert_eq!(count(ARCHIVE), before.0, "no plain backup is made");
        assert!((2..=3).contains(&(count("/archive/base") - before.1)), "one base for each day");
        let listed = site.admin.list_backups().await.into_iter().next().unwrap().1.unwrap();
        assert!(listed.backups.len() >= count("/archive/base") - 1);
        put(&home, "/a", "first").await;
        destroy(&home, "/a").await;
        let blocks = client::Blocks::new(site.admin.clone());
        until("garbage is collected", async || (blocks.stats().await.ok()?.chunks == 0).then_some(())).await;
    });
}
