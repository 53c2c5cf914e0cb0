//! The index after crashes, takeovers and damage.

use env::Disk;

use super::*;

/// The node that indexes Ann's files, which are the only files in the cluster.
async fn owner(admin: &Cluster) -> NodeId {
    settle(admin).await.into_iter().max_by_key(|(_, jobs)| jobs.names).unwrap().0
}

#[test]
fn the_index_converges_on_the_tree_while_nodes_fail() {
    for seed in env::testing::seeds(20..23) {
        with_search(seed, |mut world, admin, ann| async move {
            let (random, home) = (env::Random::seeded(seed), ann.home());
            let folder =
                || (0..=random.below(2)).map(|_| format!("/d{}", random.below(3))).collect::<String>();
            put(&ann, "/back/in/again.txt", "common first").await;
            for step in 0..120 {
                if step % 40 == 20 {
                    let victim = owner(&admin).await;
                    world.crash(victim);
                    time::sleep(Duration::from_secs(random.below(12))).await;
                    world.start(victim).await.unwrap();
                }
                let op = match random.below(8) {
                    0 => rename(&folder(), &folder()),
                    1 => remove(&folder()),
                    2 => Op::Undelete { path: p(&folder()) },
                    _ => {
                        put(
                            &ann,
                            &format!("{}/f{}.txt", folder(), random.below(4)),
                            &format!("common s{step}"),
                        )
                        .await;
                        continue;
                    }
                };
                // Many of these find nothing at their path.
                home.apply_all(Mode::PerItem, vec![op]).await.unwrap();
            }
            settle(&admin).await;
            change(&home, remove("/back")).await;
            change(&home, Op::Undelete { path: p("/back") }).await;
            let reports = settle(&admin).await;

            let tree = client::list_whole_tree(&home, &Path::root()).await.unwrap();
            let all = |files_only: bool| {
                let entries =
                    tree.iter().filter(|(path, entry)| !(path.is_root() || files_only && entry.is_dir()));
                BTreeSet::from_iter(entries.map(|(path, _)| path.to_string()))
            };
            assert_eq!(BTreeSet::from_iter(find(&ann, "").await), all(false), "seed {seed}");
            assert_eq!(BTreeSet::from_iter(find(&ann, "common").await), all(true), "seed {seed}");
            let names: u64 = reports.iter().map(|(_, jobs)| jobs.names).sum();
            assert_eq!(names, all(false).len() as u64, "seed {seed}: nothing deleted stays in the index");
        });
    }
}

#[test]
fn another_node_takes_over_from_the_checkpoint_within_seconds() {
    with_search(30, |mut world, admin, ann| async move {
        for number in 0..20 {
            put(&ann, &format!("/{number}.txt"), &format!("early {number}")).await;
        }
        time::sleep(Duration::from_secs(320)).await;
        put(&ann, "/late.txt", "late").await;
        let (victim, runs) = (owner(&admin).await, run_count(&world));
        world.crash(victim);
        time::sleep(Duration::from_secs(12)).await;
        assert_eq!((find(&ann, "early").await.len(), find(&ann, "late").await.len()), (20, 1));
        assert_eq!(run_count(&world), runs + 1, "only what the checkpoint lacks is read again");
        let jobs = admin.control_jobs(false).await.unwrap().nodes;
        assert_eq!(Vec::from_iter(jobs.iter().filter(|it| it.1.is_err()).map(|it| it.0)), [victim]);
    });
}

#[test]
fn a_damaged_index_is_rebuilt_and_no_file_holds_plain_text() {
    with_search(31, |mut world, admin, ann| async move {
        put(&ann, "/confidentialname.txt", &"confidentialword ".repeat(1000)).await;
        for shard in ["contents", "names"] {
            let victim = owner(&admin).await;
            let (mut dirs, mut files) = (vec![std::path::PathBuf::from("/data/search")], Vec::new());
            while let Some(dir) = dirs.pop() {
                for path in world.disk(victim).read_dir(&dir).unwrap().into_iter().map(|name| dir.join(name))
                {
                    if world.disk(victim).metadata(&path).unwrap().is_dir() { &mut dirs } else { &mut files }
                        .push(path);
                }
            }
            for path in &files {
                let bytes = world.disk(victim).read(path).unwrap();
                assert!(!bytes.windows(12).any(|run| run == b"confidential"), "{path:?}");
            }
            // Everything is durable, so the flipped bits are the only damage.
            files.iter().for_each(|path| make_durable(world.disk(victim), path));
            files
                .retain(|path| path.parent().unwrap().ends_with(shard) && path.extension().unwrap() == "idx");
            assert!(!files.is_empty());
            files.iter().for_each(|path| world.disk(victim).flip_bit(path, 30, 1));
            world.crash(victim);
            world.start(victim).await.unwrap();
            settle(&admin).await;
            assert_eq!(find(&ann, "confidentialword").await, ["/confidentialname.txt"], "{shard}");
            assert_eq!(find(&ann, "confidentialname").await, ["/confidentialname.txt"], "{shard}");
        }
    });
}

fn make_durable(disk: &dyn Disk, path: &LocalPath) {
    disk.open(path, env::OpenMode::ReadWrite).unwrap().sync_data().unwrap();
    path.ancestors().skip(1).for_each(|dir| disk.sync_dir(dir).unwrap());
}

#[test]
fn a_deleted_namespace_takes_its_backlog_with_it() {
    with_search(32, |_world, admin, _| async move {
        let id = admin.create_namespace(&NamespaceName::parse("doomed").unwrap(), None).await.unwrap();
        Namespace::of(admin.clone(), id)
            .apply_all(Mode::Atomic, (0..200).map(photo).collect())
            .await
            .unwrap();
        time::sleep(Duration::from_secs(1)).await;
        admin.delete_namespace(id, true).await.unwrap();
        let reports = settle(&admin).await;
        assert_eq!(reports.iter().map(|(_, jobs)| jobs.names).sum::<u64>(), 0);
        assert!(reports.iter().map(|(_, jobs)| jobs.done).sum::<u64>() <= 200, "no job ran twice");
    });
}
