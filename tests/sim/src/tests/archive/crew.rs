//! All meta nodes write the archive, and it needs none but the root leader.

use futures::future::join_all;
use proto::map::ROOT;
use types::NodeId;

use super::*;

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
    site.share.disk.create_dir_durably("/archive/base/2000-01-01T00-00-00-000".as_ref()).unwrap();
    let write = |first: u8| {
        let dir = std::path::PathBuf::from(format!("/archive/content/{first:02x}"));
        site.share.disk.create_dir_durably(&dir).unwrap();
        let path = dir.join(format!("{first:02x}{:030x}-1", 0));
        site.share.disk.write_atomic(&path, b"litter").map(|()| path).unwrap()
    };
    (0..=255).step_by(15).map(write).collect()
}

async fn full_drill(site: &Site) -> DrillReport {
    match site.admin.run_archive_task(ArchiveTask::Drill { is_full: true }).await.unwrap() {
        ArchiveTaskDone::Drilled(report) => report,
        other => panic!("{other:?}"),
    }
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
