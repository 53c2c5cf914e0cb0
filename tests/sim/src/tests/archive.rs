//! Goal: a cluster that is rebuilt from its archive is the cluster of that second (I-CUT), with later restrictions in
//! force (I-ERASE). Method: full nodes that share a directory, and a new world for each restore.

mod crew;
mod cuts;
mod shares;
mod window;

use std::collections::BTreeMap;

use backup::archive::RecoveryGoal;
use env::Disk;
use proto::accounts::Proof;
use proto::archive::SetArchive;
use proto::archive::{
    ArchiveRetention, ArchiveStatus, ArchiveTask, ArchiveTaskDone, ControlArchive, DrillReport,
};
use proto::namespace::Expect;
use proto::retention::PurgeItem;
use proto::shares::AccessRole;
use types::{Millis, NamespaceId, TenantId};

use super::sharing::{Person, change, p, set_role};
use super::*;
use crate::restores::compare_restores;
use crate::world::share::{ARCHIVE, Mounted, Share};

const SMALL: Shape = Shape { nodes: 3, meta: 3, profile: Profile { k: 2, m: 1 }, pg_count: 8 };

/// The hash of each file's content, by name.
type Files = BTreeMap<String, [u8; 32]>;

/// A cluster with an archive.
struct Site {
    world: World,
    share: Share,
    admin: Arc<Cluster>,
}

async fn pause(ms: u64) {
    time::sleep(Duration::from_millis(ms)).await;
}

async fn until<T>(what: &str, mut probe: impl AsyncFnMut() -> Option<T>) -> T {
    for _ in 0..1200 {
        if let Some(found) = probe().await {
            return found;
        }
        pause(100).await;
    }
    panic!("never: {what}");
}

async fn until_status(admin: &Cluster, what: &str, holds: impl Fn(&ArchiveStatus) -> bool) {
    let deadline = time::now() + Duration::from_secs(120);
    loop {
        let status = admin.control_archive(ControlArchive::Show).await;
        if status.as_ref().is_ok_and(&holds) {
            return;
        }
        assert!(time::now() < deadline, "never: {what}: {status:?}");
        pause(100).await;
    }
}

fn is_current(status: &ArchiveStatus) -> bool {
    status.progress.content_lag_ms.is_some_and(|lag| lag < 1500)
}

impl Site {
    async fn new(seed: u64, day: Duration) -> Self {
        Self::with_trees(seed, day, 2).await
    }

    async fn with_trees(seed: u64, day: Duration, tree_count: u32) -> Self {
        let site = Self::without_archive(seed, day, tree_count).await;
        site.archive().await;
        site
    }

    async fn without_archive(seed: u64, day: Duration, tree_count: u32) -> Self {
        let (mut world, share) = (World::new(seed, SMALL, &Trace::new(false)), Share::new(seed));
        world.mount(&share);
        world.configure(|config| {
            (config.cluster.tree_partitions, config.cluster.index_partitions) = (tree_count as _, 1);
            (config.meta_expiry_day, config.log_tail_count) = (day, 50);
        });
        world.bootstrap().await.unwrap();
        let admin = world.client(1).await.unwrap();
        world.set_clock(&admin.env.clock);
        let is_whole = |status| missing(&status, Complement { nodes: 3, disks: 3, voters: 3 }).is_empty();
        until("healthy", async || admin.fetch_status().await.is_ok_and(is_whole).then_some(())).await;
        admin.refresh_map(admin.map().epoch).await;
        Self { world, share, admin }
    }

    async fn archive(&self) {
        let set = SetArchive { location: ARCHIVE.into(), ..Default::default() };
        until("it is set", async || self.admin.set_archive(&set).await.ok()).await;
        self.catch_up().await;
    }

    async fn catch_up(&self) {
        pause(2000).await;
        until_status(&self.admin, "the archive is current", is_current).await;
    }

    /// The present, once the archive has it and a later second has begun.
    async fn mark(&self) -> Millis {
        pause(1000).await;
        let now = self.admin.env.clock.agreed();
        self.catch_up().await;
        now
    }

    fn burn(&mut self) {
        self.world.ids().into_iter().for_each(|id| self.world.crash(id));
    }

    async fn drill(&self) -> DrillReport {
        match self.admin.run_archive_task(ArchiveTask::Drill { is_full: false }).await.unwrap() {
            ArchiveTaskDone::Drilled(report) => report,
            other => panic!("{other:?}"),
        }
    }

    /// A new site, and the time that it is from.
    async fn restored(&self, goal: RecoveryGoal, is_archiving: bool) -> types::Result<(Self, Millis)> {
        let mut world = World::founded(self.world.random.u64(), 200, &Trace::new(false));
        world.mount(&self.share);
        world.set_clocks_by(&self.world);
        let time = world.rebuild(self.world.unlock_key()?, (goal, is_archiving)).await?.time;
        let admin = world.client(1).await?;
        Ok((Self { world, share: self.share.clone(), admin }, time))
    }

    async fn restored_at(&self, time: Option<Millis>) -> Self {
        self.restored(RecoveryGoal { time, ..RecoveryGoal::default() }, false).await.unwrap().0
    }

    /// An operator's machine, with the archive and the key.
    fn desk(&self) -> env::Env {
        let disk = Arc::new(Mounted(env::disk::SimDisk::new(0), self.share.clone()));
        disk.write_atomic("/key".as_ref(), &self.world.unlock_key().unwrap()).unwrap();
        env::Env { disk, ..env::Env::simulated(self.world.random.u64()) }
    }

    async fn home(&self) -> Session {
        session(&self.admin).await
    }

    fn session(&self, id: NamespaceId) -> Session {
        Session::of(self.admin.clone(), Arc::new(Namespace::of(self.admin.clone(), id)))
    }
}

fn scenario<F: Future<Output = ()>>(run: impl FnOnce(Site) -> F) {
    env::task::run_simulated(1, async { run(Site::new(1, Duration::from_secs(86_400)).await).await });
}

/// One chunk, which differs for each text.
fn content(text: &str) -> Bytes {
    text.repeat(6000 / text.len() + 1).into()
}

fn files(all: &[(&str, &str)]) -> Files {
    all.iter().map(|(name, text)| (name.to_string(), *blake3::hash(&content(text)).as_bytes())).collect()
}

async fn put(session: &Session, path: &str, text: &str) {
    let seen = session.namespace.stat(&p(path)).await.unwrap();
    session.put(&p(path), seen, content(text)).await.unwrap();
}

/// Removes a file, and purges it from the trash.
async fn destroy(session: &Session, path: &str) {
    let remove = Op::Remove { path: p(path), expect: Expect::Any, recursive: true };
    let removed = session.namespace.apply(remove, 0).await.unwrap().seq;
    session.cluster.purge(session.namespace.id(), &[PurgeItem::Removed(removed)]).await.unwrap();
}

/// Reads every file of a folder.
async fn read_all(session: &Session, dir: &str) -> types::Result<Files> {
    let mut found = Files::new();
    for entry in
        session.namespace.list_whole_dir(&p(dir)).await?.into_iter().filter(|entry| !entry.is_folder())
    {
        let opened = session.namespace.open_version(&p(&format!("{dir}/{}", entry.name)), None).await?;
        found.insert(entry.name, session.read(opened, None).await?.0);
    }
    Ok(found)
}

#[test]
fn a_restored_cluster_serves_at_once_refills_and_goes_on_archiving() {
    scenario(|mut site| async move {
        let home = site.home().await;
        put(&home, "/a", "first").await;
        let then = site.mark().await;
        put(&home, "/lost", "later").await;
        let lost = home.namespace.stat(&p("/lost")).await.unwrap().unwrap().inode;
        site.catch_up().await;
        site.burn();
        let goal = RecoveryGoal { time: Some(then), ..RecoveryGoal::default() };
        let (mut new, _) = site.restored(goal, true).await.unwrap();
        let home = new.home().await;
        until_status(&new.admin, "it is refilled", |status| status.source.is_none() && is_current(status))
            .await;
        put(&home, "/b", "second").await;
        assert!(home.namespace.stat(&p("/b")).await.unwrap().unwrap().inode > lost, "no id is used twice");
        assert_eq!(new.drill().await.problem, None);
        new.share.fail(Some(ARCHIVE));
        assert_eq!(
            read_all(&home, "/").await,
            Ok(files(&[("a", "first"), ("b", "second")])),
            "it has its own copy"
        );
        new.share.fail(None);
        new.burn();
        let again = new.restored_at(None).await;
        assert_eq!(read_all(&again.home().await, "/").await, Ok(files(&[("a", "first"), ("b", "second")])));
    });
}

#[test]
fn a_restore_takes_no_file_whose_content_is_missing() {
    scenario(|mut site| async move {
        let home = site.home().await;
        put(&home, "/a", "first").await;
        site.catch_up().await;
        site.share.fail(Some("/archive/content"));
        put(&home, "/a", "second").await;
        until_status(&site.admin, "it complains", |status| !status.problems().is_empty()).await;
        site.burn();
        site.share.fail(None);
        assert_eq!(
            read_all(&site.restored_at(None).await.home().await, "/").await,
            Ok(files(&[("a", "first")]))
        );
        let (newest, _) = site
            .restored(RecoveryGoal { accepts_missing_content: true, ..Default::default() }, false)
            .await
            .unwrap();
        assert_eq!(read_all(&newest.home().await, "/").await.unwrap_err().kind(), ErrorKind::NotFound);
        let is_reported = |status: &ArchiveStatus| {
            status.problems().iter().any(|problem| problem.contains("1 chunk missing"))
        };
        until_status(&newest.admin, "the loss is reported", is_reported).await;
    });
}

#[test]
fn a_restore_lasts_until_the_content_that_was_away_is_back() {
    scenario(|mut site| async move {
        put(&site.home().await, "/a", "first").await;
        site.catch_up().await;
        // Until the log says that the content is copied, a restore would take an earlier second instead.
        assert_eq!(site.drill().await.problem, None);
        site.burn();
        let (disk, aside) = (&site.share.disk, LocalPath::new("/archive/aside"));
        let object = site.share.objects("/archive/content".as_ref()).remove(0);
        disk.rename(&object, aside).unwrap();
        let new = site.restored_at(None).await;
        pause(20_000).await;
        until_status(&new.admin, "it waits", |status| {
            status.source.is_some() && !status.problems().is_empty()
        })
        .await;
        disk.rename(aside, &object).unwrap();
        until_status(&new.admin, "it ends", |status| status.source.is_none() && status.problems().is_empty())
            .await;
        new.share.fail(Some(ARCHIVE));
        assert_eq!(read_all(&new.home().await, "/").await, Ok(files(&[("a", "first")])));
    });
}

#[test]
fn an_outage_blocks_no_write_and_loses_no_second() {
    scenario(|site| async move {
        let home = site.home().await;
        site.share.fail(Some(ARCHIVE));
        put(&home, "/a", "first").await;
        pause(1000).await;
        let then = site.admin.env.clock.agreed();
        pause(1000).await;
        put(&home, "/a", "second").await;
        until_status(&site.admin, "it complains", |status| !status.problems().is_empty()).await;
        site.share.fail(None);
        until_status(&site.admin, "it recovers", |status| status.problems().is_empty() && is_current(status))
            .await;
        assert_eq!(
            read_all(&site.restored_at(Some(then)).await.home().await, "/").await,
            Ok(files(&[("a", "first")]))
        );
    });
}

#[test]
fn a_gap_is_followed_by_a_new_base() {
    scenario(|site| async move {
        let home = site.home().await;
        site.admin.control_archive(ControlArchive::Off).await.unwrap();
        for round in 0..300 {
            put(&home, "/a", &format!("round {round}")).await;
            pause(300).await;
        }
        site.archive().await;
        assert_eq!(site.share.disk.read_dir("/archive/base".as_ref()).unwrap().len(), 2);
        assert_eq!(site.drill().await.problem, None);
        assert_eq!(
            read_all(&site.restored_at(None).await.home().await, "/").await,
            Ok(files(&[("a", "round 299")]))
        );
    });
}

#[test]
fn a_copy_does_not_take_the_archive_from_a_running_cluster() {
    scenario(|site| async move {
        let (copy, _) = site.restored(RecoveryGoal::default(), true).await.unwrap();
        let is_refused =
            |status: &ArchiveStatus| status.problems().iter().any(|problem| problem.contains("another copy"));
        until_status(&copy.admin, "the copy yields", is_refused).await;
        assert_eq!(site.drill().await.problem, None);
    });
}

#[test]
fn a_drill_outlasts_its_leader() {
    scenario(|mut site| async move {
        let admin = site.admin.clone();
        let leader = client::health::leader(&admin.fetch_status().await.unwrap(), proto::map::ROOT).unwrap();
        let crash = async {
            until_status(&admin, "it runs", |status| matches!(status.progress.task, Some((_, None)))).await;
            site.world.crash(leader);
        };
        let (done, ()) = tokio::join!(admin.run_archive_task(ArchiveTask::Drill { is_full: true }), crash);
        assert!(
            matches!(&done, Ok(ArchiveTaskDone::Drilled(report)) if report.problem.is_none()),
            "{done:?}"
        );
    });
}

#[test]
fn a_drill_names_any_damaged_object() {
    scenario(|site| async move {
        let home = site.home().await;
        put(&home, "/a", "first").await;
        put(&home, "/b", "second").await;
        assert_eq!(site.drill().await.problem, None);
        let disk = &site.share.disk;
        let all = site.share.objects(ARCHIVE.as_ref());
        for (at, path) in all.iter().enumerate().skip(1) {
            let foreign = disk.read(&all[at - 1]).unwrap();
            // The cluster copies missing content again after a failed drill, so the next kind finds it there.
            for kind in 0..4 {
                // It also replaces a damaged note, after which only the new one counts.
                let notes = site.share.objects("/archive/notes".as_ref());
                let path =
                    if path.starts_with("/archive/notes") { notes.iter().max().unwrap() } else { path };
                let good = disk.read(path).unwrap();
                let altered = [&good[..good.len() - 1], &[!good[good.len() - 1]]].concat();
                let bad = [Some(altered), Some(good[..good.len() / 2].to_vec()), Some(foreign.clone()), None]
                    [kind]
                    .take();
                bad.map_or_else(|| disk.remove_file(path), |bytes| disk.write_atomic(path, &bytes)).unwrap();
                let (problem, name) =
                    (site.drill().await.problem.unwrap_or_default(), path.strip_prefix(ARCHIVE).unwrap());
                let name = name.to_str().unwrap().trim_end_matches("-1");
                let parts = name.rsplit('/').take(if name.starts_with("base") { 2 } else { 0 });
                assert!(
                    problem.contains(name)
                        || (name.starts_with("base") && { parts }.all(|part| problem.contains(part))),
                    "{name}: {problem:?}"
                );
                disk.write_atomic(path, &good).unwrap();
                // It makes a new base meanwhile.
                site.catch_up().await;
            }
        }
        assert_eq!(site.drill().await.problem, None);
    });
}

#[test]
fn later_revocations_holds_and_erasures_stay_in_force() {
    scenario(|site| async move {
        let (ann, bob) = (Person::new(&site.world, 2, "ann").await, Person::new(&site.world, 3, "bob").await);
        let eve = Person::new(&site.world, 4, "eve").await;
        change(&eve.home(), super::sharing::note("/diary")).await;
        set_role(&ann.cluster, ann.signed.home, "user/bob", Some(AccessRole::Editor)).await;
        let name = NamespaceName::parse("team").unwrap();
        let team = site.admin.create_namespace(&name, Some("user/bob".into())).await.unwrap();
        let then = site.mark().await;
        site.admin.set_owner(team, "user/ann".into()).await.unwrap();
        set_role(&ann.cluster, ann.signed.home, "user/bob", None).await;
        site.admin.remove_device(&ann.signed.login, None).await.unwrap();
        site.admin.place_hold(bob.signed.home, None, "case 7").await.unwrap();
        site.admin.erase_person(&eve.signed.login, TenantId::FIRST, false).await.unwrap();
        site.catch_up().await;
        let events = site.admin.list_audit_events().await.unwrap();

        let new = site.restored_at(Some(then)).await;
        let sign_in = async |person: &Person| {
            Person::sign_in(&new.world, 5, Proof::Token(person.signed.token.unwrap())).await
        };
        assert!(sign_in(&ann).await.is_err() && sign_in(&eve).await.is_err());
        let bobs = sign_in(&bob).await.unwrap();
        for id in [ann.signed.home, team] {
            let listed = bobs.namespace(id).list_whole_dir(&Path::root()).await;
            assert_eq!(listed.map_err(|error| error.kind()), Err(ErrorKind::Denied), "{id}");
        }
        assert_eq!(
            Vec::from_iter(new.admin.list_holds().await.unwrap().iter().map(|hold| hold.held.id)),
            [bob.signed.home]
        );
        assert!(
            new.admin.list_accounts().await.unwrap().iter().all(|account| account.login != eve.signed.login)
        );
        assert!(new.admin.list_namespaces().await.unwrap().iter().all(|info| info.id != eve.signed.home));
        let kept = new.admin.list_audit_events().await.unwrap();
        assert!(events.iter().all(|event| kept.contains(event)), "the audit log is not rolled back");
        assert!(new.admin.verify_audit(&BTreeMap::new()).await.unwrap().values().all(Result::is_ok));
    });
}

#[test]
fn a_file_that_was_deleted_400_days_ago_is_recovered() {
    const DAY: Duration = Duration::from_secs(2);
    env::task::run_simulated(1, async {
        let site = Site::new(1, DAY).await;
        let (home, content) = (site.home().await, || site.share.objects("/archive/content".as_ref()).len());
        put(&home, "/contract", "signed").await;
        time::sleep(DAY * 45).await;
        let then = site.admin.env.clock.agreed();
        destroy(&home, "/contract").await;
        for day in 0..20 {
            put(&home, "/draft", &format!("day {day}")).await;
            destroy(&home, "/draft").await;
            time::sleep(DAY).await;
        }
        let most = content();
        time::sleep(DAY * 380).await;
        assert_eq!(
            client::Blocks::new(site.admin.clone()).stats().await.unwrap().chunks,
            0,
            "the cluster has nothing left"
        );
        assert!(content() < most, "what no point needs is pruned");
        assert!(site.share.disk.read_dir("/archive/base".as_ref()).unwrap().len() < 55);
        let recover =
            ArchiveTask::Recover { namespace: home.namespace.id(), path: p("/contract"), time: then };
        let Ok(ArchiveTaskDone::Recovered { folder, .. }) = site.admin.run_archive_task(recover).await else {
            panic!()
        };
        assert_eq!(read_all(&home, &folder.to_string()).await, Ok(files(&[("contract", "signed")])));
        assert!(
            site.admin
                .control_archive(ControlArchive::Show)
                .await
                .unwrap()
                .drills
                .iter()
                .all(|drill| drill.problem.is_none())
        );
    });
}

#[test]
fn a_second_restore_keeps_the_revocations_of_an_abandoned_history() {
    scenario(|mut site| async move {
        let early = site.mark().await;
        let (ann, bob) = (Person::new(&site.world, 2, "ann").await, Person::new(&site.world, 3, "bob").await);
        set_role(&ann.cluster, ann.signed.home, "user/bob", Some(AccessRole::Editor)).await;
        let late = site.mark().await;
        set_role(&ann.cluster, ann.signed.home, "user/bob", None).await;
        site.catch_up().await;
        site.burn();
        let (mut first, _) =
            site.restored(RecoveryGoal { time: Some(early), ..Default::default() }, true).await.unwrap();
        first.catch_up().await;
        first.burn();

        compare_restores(&first.desk(), RecoveryGoal { time: Some(late), ..Default::default() }, 2)
            .await
            .unwrap();
        let second = first.restored_at(Some(late)).await;
        let reached = second.admin.list_reach(&types::Principal::User(bob.signed.login)).await.unwrap();
        assert_eq!(Vec::from_iter(reached.iter().map(|namespace| namespace.id)), [bob.signed.home]);
    });
}

#[test]
fn any_second_before_or_after_a_split_is_restored() {
    use proto::growth::GrowthChange::Partitions;
    use proto::map::PartitionKind::{Index, Tree};

    scenario(|mut site| async move {
        let mut ids = Vec::new();
        for number in 0..8 {
            let name = NamespaceName::parse(&format!("team{number}")).unwrap();
            ids.push(site.admin.create_namespace(&name, None).await.unwrap());
            put(&site.session(ids[number]), "/a", "first").await;
        }
        let before = site.mark().await;
        let is_settled = async |admin: &Cluster| {
            let status = super::growth::control(admin, None).await.ok();
            status.filter(|status| status.growth.splits.is_empty()).map(|status| status.map)
        };
        for change in [Partitions(Index, 2), Partitions(Tree, 4)] {
            super::growth::control(&site.admin, Some(change)).await.unwrap();
        }
        until("it has split", async || is_settled(&site.admin).await).await;
        for id in &ids {
            put(&site.session(*id), "/b", "second").await;
        }
        site.catch_up().await;
        assert_eq!(site.drill().await.problem, None);
        site.burn();
        let both = [("a", "first"), ("b", "second")];
        for (time, want) in [(Some(before), &both[..1]), (None, &both)] {
            compare_restores(&site.desk(), RecoveryGoal { time, ..Default::default() }, 4).await.unwrap();
            let new = site.restored_at(time).await;
            let map = until("all partitions have slots", async || is_settled(&new.admin).await).await;
            assert_eq!(Vec::from_iter(map.of_kind(Tree).map(|id| map.slot_count(id))), [4096; 4]);
            for id in &ids {
                assert_eq!(read_all(&new.session(*id), "/").await, Ok(files(want)));
            }
        }
    });
}

#[test]
fn an_idle_cluster_writes_once_a_minute_and_is_not_taken_over() {
    scenario(|site| async move {
        let count = || site.share.objects("/archive/log".as_ref()).len();
        site.admin.control_gc(Some(proto::gc::GcCommand::Pause)).await.unwrap();
        pause(90_000).await;
        let before = count();
        let (copy, _) = site.restored(RecoveryGoal::default(), true).await.unwrap();
        until_status(&copy.admin, "the copy yields", |status| {
            status.problems().iter().any(|problem| problem.contains("another copy"))
        })
        .await;
        assert_eq!(count() - before, 1);
    });
}
