//! A restore, a drill and the recovery of one person each load only some partitions.

use std::sync::Mutex;

use backup::archive::{ArchivedFiles, ScratchBudget, ScratchSpace, Timeline, verify_archive};
use kv::{Kv, MemKv};
use proto::map::PartitionKind;

use super::*;
use crate::restores::{archive_access, restore_shares, scratch};
use crate::tests::sharing::note;

const DAY: Duration = Duration::from_secs(86_400);

/// A folder with a file in it for each number, which fall into all partitions.
async fn teams(site: &Site, count: usize) -> Vec<NamespaceId> {
    let mut ids = Vec::new();
    for number in 0..count {
        let name = NamespaceName::parse(&format!("team{number}")).unwrap();
        ids.push(site.admin.create_namespace(&name, None).await.unwrap());
        put(&site.session(ids[number]), "/a", &number.to_string()).await;
    }
    ids
}

fn new_site(old: &Site) -> World {
    let mut world = World::new(2, SMALL, &Trace::new(false));
    world.mount(&old.share);
    world.set_clocks_by(&old.world);
    world
}

#[test]
fn machines_restore_the_same_rows_as_one() {
    env::task::run_simulated(1, async {
        let mut site = Site::with_trees(1, DAY, 4).await;
        let (bob, eve) = (Person::new(&site.world, 3, "bob").await, Person::new(&site.world, 4, "eve").await);
        for id in teams(&site, 8).await {
            site.admin.set_owner(id, "user/eve".into()).await.unwrap();
        }
        let then = site.mark().await;
        site.admin.place_hold(bob.signed.home, None, "case 7").await.unwrap();
        site.admin.erase_person(&eve.signed.login, TenantId::FIRST, false).await.unwrap();
        site.catch_up().await;
        site.burn();
        let goal = RecoveryGoal { time: Some(then), ..RecoveryGoal::default() };
        for (machine_count, loaded_count) in [(1, 4), (3, 2), (4, 1), (6, 1)] {
            assert_eq!(compare_restores(&site.desk(), goal, machine_count).await, Ok(loaded_count));
        }
    });
}

/// The most bytes that a machine puts into scratch space, when each has one of this many equal partitions to restore.
fn scratch_size(count: usize) -> u64 {
    env::task::run_simulated(1, async move {
        let mut site = Site::without_archive(1, DAY, count as u32).await;
        let mut homes = BTreeMap::new();
        for number in 0.. {
            let name = NamespaceName::parse(&format!("team{number}")).unwrap();
            let id = site.admin.create_namespace(&name, None).await.unwrap();
            homes.insert(site.admin.map().namespace_partition(id), id);
            if homes.len() == count {
                break;
            }
        }
        for id in homes.into_values() {
            let folder = |number| {
                let path = p(&format!("/{number:0200}"));
                Op::Mkdir { path, parents: false, attributes: Default::default() }
            };
            site.session(id).write(Mode::Atomic, (0..200).map(folder).collect()).await.unwrap();
        }
        site.archive().await;
        site.burn();
        let desk = site.desk();
        let stores = Vec::from_iter((0..count).map(|_| Arc::new(Mutex::new(Vec::<Arc<dyn Kv>>::new()))));
        let spaces = Vec::from_iter(stores.iter().cloned().map(|opened| {
            let open = move |_: &LocalPath| {
                let store: Arc<dyn Kv> = Arc::new(MemKv::new(0));
                opened.lock().unwrap().push(store.clone());
                Ok(store)
            };
            ScratchSpace::new(&desk, "/scratch".into(), Arc::new(open))
        }));
        let _shares = restore_shares(&desk, RecoveryGoal::default(), &spaces).await.unwrap();
        let size = |store: &Arc<dyn Kv>| store.approximate_size(&[], &[u8::MAX; 9]).unwrap();
        stores.iter().map(|opened| opened.lock().unwrap().iter().map(size).sum()).max().unwrap()
    })
}

#[test]
fn scratch_space_stays_flat_with_a_machine_for_each_partition() {
    let sizes = [1, 10, 100].map(scratch_size);
    println!("bytes of scratch space: {sizes:?}");
    // Each machine also has the root partition, whose map grows.
    assert!(sizes.iter().all(|size| (sizes[0] / 2..sizes[0] * 2).contains(size)), "{sizes:?}");
}

#[test]
fn machines_that_are_killed_while_they_restore_become_one_cluster() {
    env::task::run_simulated(1, async {
        let mut site = Site::with_trees(1, DAY, 4).await;
        let ids = teams(&site, 8).await;
        site.catch_up().await;
        site.burn();
        let (mut world, key) = (new_site(&site), site.world.unlock_key().unwrap());
        // Every attempt gets a little further, and ends in a power cut.
        let (mut are_done, mut patience) = ([false; 3], 0);
        while are_done.contains(&false) {
            let times = [0, 1, 2].map(|at| Duration::from_millis(patience * (10 + 20 * at)));
            for (is_done, outcome) in are_done.iter_mut().zip(world.rebuild_together(&key, &times).await) {
                match outcome {
                    Err(e) if e.kind() != ErrorKind::Exists => assert_eq!(e.message(), "it was killed"),
                    _ => *is_done = true,
                }
            }
            world.ids().into_iter().for_each(|id| world.crash(id));
            patience += 1 + patience / 2;
            assert!(patience < 10_000, "{are_done:?}");
        }
        for id in world.ids().into_iter().rev() {
            world.start(id).await.unwrap();
            pause(5000).await;
        }
        let new = Site { admin: world.client(1).await.unwrap(), world, share: site.share.clone() };
        let is_whole = |status| missing(&status, Complement { nodes: 3, disks: 3, voters: 3 }).is_empty();
        until("healthy", async || new.admin.fetch_status().await.is_ok_and(is_whole).then_some(())).await;
        for (number, id) in ids.iter().enumerate() {
            assert_eq!(read_all(&new.session(*id), "/").await, Ok(files(&[("a", &number.to_string())])));
            put(&new.session(*id), "/b", "later").await;
        }
        until_status(&new.admin, "it is refilled", |status| status.source.is_none() && is_current(status))
            .await;
        assert_eq!(new.drill().await.problem, None);
    });
}

#[test]
fn a_machine_that_does_not_fit_in_is_told_why() {
    scenario(|mut site| async move {
        site.burn();
        let (mut world, key) = (new_site(&site), site.world.unlock_key().unwrap());
        let times = [Duration::from_secs(3); 3];
        world.rebuild_together(&key, &times[..1]).await;
        let refusal = async |mut other: World| {
            other.mount(&site.share);
            other.rebuild_together(&key, &times[..1]).await.remove(0).unwrap_err().message().to_owned()
        };
        let shaped = |shape| World::new(3, shape, &Trace::new(false));
        for (shape, words) in [
            (SMALL, "another data directory has begun with the address 10.0.0.1:7400"),
            (Shape { pg_count: 16, ..SMALL }, "`cluster.pg_count` is 16 here, but 8"),
            (Shape { nodes: 4, ..SMALL }, "--machines is 4 here, but 3"),
        ] {
            let message = refusal(shaped(shape)).await;
            assert!(message.contains(words), "{message}");
        }
    });
}

#[test]
fn a_restore_does_not_go_on_past_later_changes_of_the_old_cluster() {
    scenario(|site| async move {
        let (mut world, key) = (new_site(&site), site.world.unlock_key().unwrap());
        let mut patience = 0;
        while !site.share.disk.exists("/offsite/meet/steps/plan/0".as_ref()) {
            patience += 100;
            world.rebuild_together(&key, &[Duration::from_millis(patience); 3]).await;
        }
        Person::new(&site.world, 2, "ann").await;
        site.catch_up().await;
        for outcome in world.rebuild_together(&key, &[DAY; 3]).await {
            assert!(outcome.unwrap_err().message().contains("has archived further changes"));
        }
    });
}

#[test]
fn one_person_is_read_from_their_own_partitions() {
    for tree_count in [1, 4, 16] {
        env::task::run_simulated(1, async {
            let mut site = Site::with_trees(1, DAY, tree_count).await;
            let (ann, eve) =
                (Person::new(&site.world, 2, "ann").await, Person::new(&site.world, 3, "eve").await);
            change(&ann.home(), note("/diary")).await;
            let then = site.mark().await;
            site.admin.erase_person(&eve.signed.login, TenantId::FIRST, false).await.unwrap();
            site.catch_up().await;
            site.burn();
            let (desk, goal) = (site.desk(), RecoveryGoal { time: Some(then), ..RecoveryGoal::default() });
            let (archive, _, unlocking) = archive_access().open(&desk, &Default::default()).await.unwrap();
            let (timeline, mut scratch) = (Timeline::open(&archive).await.unwrap(), scratch(&desk));
            scratch.budget.row_size = 0;
            let read = async |home: NamespaceId| {
                let list = move |files: &Arc<ArchivedFiles>| {
                    files
                        .walk(home, &Path::root())?
                        .map(|entry| Ok(entry?.path))
                        .collect::<types::Result<Vec<_>>>()
                };
                ArchivedFiles::open((&timeline, &scratch), goal, &unlocking.key, list).await
            };
            let (files, paths) = read(ann.signed.home).await.unwrap();
            assert_eq!(paths, ["diary"]);
            assert!(files.recovery().then.trees().len() <= 2, "the home's and the login's");
            assert_eq!(read(eve.signed.home).await.err().map(|e| e.kind()), Some(ErrorKind::Denied));
        });
    }
}

#[test]
fn an_archive_that_is_verified_in_parts_is_verified_whole() {
    env::task::run_simulated(1, async {
        let mut site = Site::with_trees(1, Duration::from_secs(30), 4).await;
        teams(&site, 12).await;
        pause(40_000).await;
        site.catch_up().await;
        assert_eq!(site.admin.map().of_kind(PartitionKind::Tree).count(), 4);
        site.burn();
        let desk = site.desk();
        let (archive, _, unlocking) = archive_access().open(&desk, &Default::default()).await.unwrap();
        let (timeline, whole, mut small) =
            (Timeline::open(&archive).await.unwrap(), scratch(&desk), scratch(&desk));
        small.budget = ScratchBudget { row_size: 0, name_count: 3 };
        let verify = async |scratch| verify_archive(&desk, &timeline, scratch, &unlocking.key, true).await;
        assert_eq!(verify(&small).await.unwrap().objects, verify(&whole).await.unwrap().objects);
        let aside = LocalPath::new("/archive/aside");
        for object in site.share.objects("/archive/content".as_ref()).into_iter().step_by(4) {
            site.share.disk.rename(&object, aside).unwrap();
            let found = verify(&small).await.unwrap_err();
            assert_eq!(found, verify(&whole).await.unwrap_err());
            site.share.disk.rename(aside, &object).unwrap();
        }
    });
}
