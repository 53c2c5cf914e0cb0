//! Programs keep their files: open writers, mappings, databases and Git.

use chunk::manifest::Manifest;
use env::Disk;
use env::time::{Duration, sleep};
use env::volume::{Hint, Volume};
use proto::namespace::{Attributes, Expect, NewContent, Op};
use rules::limits::GIT_FINISH_TIME;
use types::Nanos;

use super::pair::{path, settle, with_pair};
use crate::FolderState::{Attention, Synced};
use crate::status::ActivityKind;
use crate::testing::Personality::{Ext4, Ntfs};
use crate::testing::SimDevice;

const DATABASE: &str = "SQLite format 3\0";
const GIT_CONFIG: &str = "[core]\n\trepositoryformatversion = 0\n\tnote = secret\n";

#[test]
fn an_open_file_is_neither_replaced_nor_deleted() {
    for is_deleted in [false, true] {
        with_pair(Ext4, async |pair| {
            pair.a.write("log", "a");
            settle().await;
            let inode = pair.a.open("log");
            settle().await;
            if is_deleted {
                pair.b.remove("log")
            } else {
                pair.b.write("log", "ab")
            }
            settle().await;
            assert_eq!((pair.a.status().state, pair.a.open("log")), (Attention, inode));
            assert!(pair.a.problems().contains("open for writing"));
            for text in ["a1", "a12"] {
                pair.a.write("log", text);
                settle().await;
            }
            pair.a.close("log");
            pair.expect(if is_deleted { "log:a12" } else { "log:ab" }).await;
            assert_eq!(
                (pair.a.status().state, pair.a.status().open_conflicts),
                (Synced, u64::from(!is_deleted))
            );
        });
    }
}

/// Writes to a file without closing it.
fn append(device: &SimDevice, relative: &str, size: usize) {
    device.user(|files| {
        let inode = files.lookup(&path(relative))?;
        files.inode(inode).bytes.extend(std::iter::repeat_n(b'.', size));
        files.touch(inode, true);
        files.hint(&path(relative), Hint::Writing);
        Ok(())
    });
}

#[test]
fn a_new_file_waits_for_the_end_of_a_slow_copy() {
    for personality in [Ext4, Ntfs] {
        with_pair(personality, async |pair| {
            pair.b.write("film", "");
            pair.b.open("film");
            for second in 1..=120 {
                append(&pair.b, "film", 40_000);
                sleep(Duration::from_secs(if second % 40 == 0 { 20 } else { 1 })).await;
                assert!(pair.a.snapshot().is_empty(), "{personality:?} after {second} writes");
            }
            assert!(
                pair.b.problems().starts_with("film: a program is still writing"),
                "{}",
                pair.b.problems()
            );
            pair.b.close("film");
            settle().await;
            assert_eq!(pair.a.snapshot()["film"].1.len(), 120 * 40_000);
            assert_eq!((pair.version_count("film"), pair.b.status().state), (1, Synced));
        });
    }
}

#[test]
fn a_wait_sends_the_file_that_was_closed_just_before() {
    for is_reported in [true, false] {
        with_pair(Ext4, async |pair| {
            pair.b.write("film", "");
            pair.b.open("film");
            append(&pair.b, "film", 40_000);
            sleep(Duration::from_secs(20)).await;
            assert_eq!(pair.b.folder().flush().await.state, Attention);
            assert!(pair.b.problems().contains("still writing"), "{}", pair.b.problems());
            append(&pair.b, "film", 40_000);
            if is_reported {
                pair.b.close("film");
            } else {
                pair.b.volume.machine().files.writers.clear();
            }
            let status = pair.b.folder().flush().await;
            assert_eq!(status.state, Synced, "{status:?}");
            assert_eq!(pair.version_count("film"), 1);
        });
    }
}

#[test]
fn a_directory_is_no_temporary_file_whatever_its_name() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("#dir#");
        pair.a.write("#dir#/f", "1");
        pair.expect("#dir#/ #dir#/f:1").await;
        pair.a.rename("#dir#", "~$dir");
        pair.expect("~$dir/ ~$dir/f:1").await;
    });
}

#[test]
fn a_new_log_is_synced_while_it_stays_open() {
    for (personality, line_count) in [(Ext4, 1_usize), (Ext4, 120), (Ntfs, 1), (Ntfs, 120)] {
        with_pair(personality, async |pair| {
            pair.b.write("log", "");
            pair.b.open("log");
            for line in 0..120 {
                if line < line_count {
                    append(&pair.b, "log", 1);
                }
                sleep(Duration::from_secs(5)).await;
            }
            let half = format!("log:{}", ".".repeat(line_count.div_ceil(2)));
            assert!(pair.a.listing().starts_with(&half), "{personality:?}: {}", pair.a.listing());
            assert_eq!(pair.b.problems(), "");
        });
    }
}

#[test]
fn a_write_through_a_mapping_arrives_even_if_its_close_goes_unseen() {
    for case in ["event", "no event", "not running", "asked"] {
        with_pair(Ext4, async |pair| {
            pair.a.write("f", "START");
            settle().await;
            pair.a.write("f", "FIRST");
            pair.a.open("f");
            pair.expect("f:FIRST").await;
            pair.a.write_unseen("f", "FINAL");
            match case {
                "event" => pair.a.close("f"),
                "asked" => _ = pair.a.folder().flush().await,
                _ => pair.a.volume.machine().files.writers.clear(),
            }
            if case == "not running" {
                pair.a.kill().await;
                pair.a.start().await;
            }
            pair.expect("f:FINAL").await;
        });
    }
}

#[test]
fn a_database_waits_for_its_log_and_never_meets_another_devices() {
    with_pair(Ext4, async |pair| {
        pair.a.write("n.db", DATABASE);
        settle().await;
        pair.diverge(|| {
            pair.a.write("n.db", &format!("{DATABASE}a"));
            ["n.db-wal", "n.db-shm"].iter().for_each(|name| pair.b.write(name, "b"));
        })
        .await;
        assert_eq!(pair.a.listing(), format!("n.db:{DATABASE}a"));
        assert_eq!(pair.b.listing(), format!("n.db:{DATABASE} n.db-shm:b n.db-wal:b"));
        assert_eq!((pair.b.status().state, pair.b.status().problem_count), (Attention, 2));
        pair.b.write("n.db", &format!("{DATABASE}b"));
        ["n.db-wal", "n.db-shm"].iter().for_each(|name| pair.b.remove(name));
        pair.expect(&format!("n.db:{DATABASE}a")).await;
        assert_eq!((pair.b.status().state, pair.b.status().open_conflicts), (Synced, 1));
    });
}

#[test]
fn two_commits_on_one_branch_both_stay_reachable() {
    with_pair(Ext4, async |pair| {
        [".git", ".git/logs", ".git/refs", ".git/refs/heads"].iter().for_each(|dir| pair.a.mkdir(dir));
        let commit = |device: &SimDevice, tip: &str| {
            device.write(".git/refs/heads/main", &format!("{}\n", tip.repeat(40)));
            device.write(
                ".git/logs/HEAD",
                &format!("first\n{}", if tip == "0" { String::new() } else { format!("{tip}\n") }),
            );
        };
        commit(&pair.a, "0");
        settle().await;
        pair.diverge(|| {
            [(&pair.a, "a"), (&pair.b, "b")].iter().for_each(|(device, tip)| commit(device, tip))
        })
        .await;
        let [a, b] = ["a", "b"].map(|tip| tip.repeat(40));
        pair.expect(&format!(
            ".git/ .git/logs/ .git/logs/HEAD:first\na\nb\n .git/refs/ .git/refs/heads/ \
            .git/refs/heads/main:{a}\n .git/refs/heads/main-conflict-Ext4-bbbbbbbb:{b}\n"
        ))
        .await;
        assert_eq!(pair.b.status().open_conflicts, 0);
    });
}

#[test]
fn gits_hooks_and_configuration_stay_on_their_device_and_go_to_its_trash() {
    for top in [".git", "hub"] {
        with_pair(Ext4, async |pair| {
            let at = |inner: &str| format!("{top}/{inner}");
            pair.a.mkdir(top);
            ["hooks", "objects", "refs"].iter().for_each(|dir| pair.a.mkdir(&at(dir)));
            pair.a.write(&at("HEAD"), "head");
            ["config", "hooks/update"].iter().for_each(|file| pair.a.write(&at(file), GIT_CONFIG));
            let own = pair.a.listing();
            settle().await;
            assert_eq!(pair.b.listing(), format!("{top}/ {top}/HEAD:head {top}/objects/ {top}/refs/"));
            pair.b.write(&at("config"), "[remote \"b\"]\n");
            settle().await;
            assert_eq!(
                (pair.a.listing(), pair.a.status().state, pair.b.status().state),
                (own, Synced, Synced)
            );
            pair.b.remove(top);
            pair.expect("").await;
            assert_eq!(pair.a.trash().iter().filter(|text| *text == GIT_CONFIG).count(), 2, "{top}");
        });
    }
}

#[test]
fn a_directory_with_another_devices_configuration_becomes_no_repository() {
    for is_renamed in [true, false] {
        with_pair(Ext4, async |pair| {
            ["x", "x/objects", "x/refs"].iter().for_each(|dir| pair.a.mkdir(dir));
            pair.a.write("x/config", "a");
            settle().await;
            match is_renamed {
                true => pair.a.rename("x", ".git"),
                false => pair.a.write("x/HEAD", "head"),
            }
            settle().await;
            assert_eq!(pair.b.listing(), "x/ x/config:a x/objects/ x/refs/");
            assert!(pair.b.problems().contains("obey x/config"), "{}", pair.b.problems());
        });
    }
}

#[test]
fn settings_are_not_sent_from_a_repository_that_is_copied_slowly() {
    for (top, files) in [("x.git", ["hooks/update", "config"]), ("hub", ["config", "hooks/update"])] {
        with_pair(Ext4, async |pair| {
            let at = |inner: &str| format!("{top}/{inner}");
            pair.a.mkdir(top);
            for file in files {
                file.split_once('/').into_iter().for_each(|(dir, _)| pair.a.mkdir(&at(dir)));
                pair.a.write(&at(file), if file == "config" { GIT_CONFIG } else { "secret" });
                settle().await;
                assert_eq!(pair.b.listing(), at(""));
                assert!(pair.a.problems().contains("incomplete Git repository"), "{}", pair.a.problems());
            }
            ["objects", "refs"].iter().for_each(|dir| pair.a.mkdir(&at(dir)));
            pair.a.write(&at("HEAD"), "head");
            settle().await;
            let (own, other) = (pair.a.listing(), pair.b.listing());
            assert!(other.contains(&at("HEAD:head")) && !other.contains("secret"), "{other}");
            assert_eq!((own.matches("secret").count(), pair.a.status().state), (2, Synced));
        });
    }
}

#[test]
fn settings_are_not_sent_from_a_repository_that_another_device_takes_apart() {
    with_pair(Ext4, async |pair| {
        [".git", ".git/hooks"].iter().for_each(|dir| pair.a.mkdir(dir));
        [".git/config", ".git/hooks/update"].iter().for_each(|file| pair.a.write(file, GIT_CONFIG));
        settle().await;
        pair.b.rename(".git", "x");
        settle().await;
        pair.b.write("x/config", "b");
        pair.b.mkdir("x/hooks");
        settle().await;
        [("x/config", "c"), ("x/hooks", "h")].iter().for_each(|(from, to)| pair.b.rename(from, to));
        settle().await;
        assert_eq!((pair.b.listing().as_str(), pair.b.status().open_conflicts), ("c:b h/ x/", 0));
        assert_eq!(pair.a.listing().matches("secret").count(), 2);
        assert!(pair.a.problems().contains("x/config: "), "{}", pair.a.problems());
    });
}

#[test]
fn what_stays_in_a_directory_that_only_resembles_a_repository_is_named() {
    with_pair(Ext4, async |pair| {
        ["x", "x/objects", "x/refs"].iter().for_each(|dir| pair.a.mkdir(dir));
        ["x/HEAD", "x/config"].iter().for_each(|file| pair.a.write(file, "1"));
        settle().await;
        assert!(pair.a.problems().starts_with("x/config: Git would take"), "{}", pair.a.problems());
        pair.a.rename("x/HEAD", "x/top");
        pair.expect("x/ x/config:1 x/objects/ x/refs/ x/top:1").await;
        assert_eq!(pair.a.status().state, Synced);
    });
}

#[test]
fn a_synced_setting_is_set_aside_if_somebody_else_wrote_it_and_an_own_token_leaves_the_cluster() {
    const TOKEN: &str = "https://ann:secret@host/";
    with_pair(Ext4, async |pair| {
        ["x", "x/hooks"].iter().for_each(|dir| pair.a.mkdir(dir));
        ["edited", "foreign", "own"].iter().for_each(|hook| pair.a.write(&format!("x/hooks/{hook}"), hook));
        pair.a.write("x/config", TOKEN);
        settle().await;
        pair.a.kill().await;
        pair.b.kill().await;
        let cloud = pair.cloud.clone();
        let remote = |path: &str| cloud.tree().find(&types::Path::parse(&format!("/synced/{path}")).unwrap());
        for hook in ["edited", "foreign"] {
            let inode = remote(&format!("x/hooks/{hook}")).unwrap().inode;
            pair.cloud.tree().versions.get_mut(&inode).unwrap()[0].author = "user/bob".to_owned();
        }
        // The state is then as after an upgrade: these files are synced, and in a repository.
        ["x/objects", "x/refs"].iter().for_each(|dir| pair.b.mkdir(dir));
        pair.b.write("x/HEAD", "head");
        pair.b.write("x/hooks/edited", "mine");
        pair.b.start().await;
        settle().await;
        let hooks = "x/hooks/ x/hooks/edited:mine x/hooks/foreign.from-sync:foreign x/hooks/own:own";
        assert_eq!(pair.b.listing(), format!("x/ x/HEAD:head x/config:{TOKEN} {hooks} x/objects/ x/refs/"));
        let told = pair.b.status().recent.into_iter().filter(|change| change.kind == ActivityKind::SetAside);
        assert_eq!(Vec::from_iter(told.map(|change| change.path)), ["x/hooks/foreign.from-sync"]);
        assert_eq!([remote("x/config").is_some(), remote("x/hooks/own").is_some()], [false, true]);
    });
}

#[test]
fn a_reftable_repository_stays_on_its_device_until_it_is_converted() {
    with_pair(Ext4, async |pair| {
        [".git", ".git/objects", ".git/reftable"].iter().for_each(|dir| pair.a.mkdir(dir));
        [".git/HEAD", ".git/objects/1", ".git/reftable/list"].iter().for_each(|file| pair.a.write(file, "1"));
        settle().await;
        assert_eq!((pair.b.listing().as_str(), pair.a.status().state), (".git/", Attention));
        assert!(pair.a.problems().starts_with(".git/reftable: "), "{}", pair.a.problems());
        pair.a.remove(".git/reftable");
        pair.expect(".git/ .git/HEAD:1 .git/objects/ .git/objects/1:1").await;
        assert_eq!(pair.a.status().state, Synced);
    });
}

#[test]
fn no_ref_leaves_a_repository_with_an_unknown_extension() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir(".git");
        pair.a.write(".git/config", "[extensions]\nnovel = true\n");
        pair.a.write(".git/HEAD", "1");
        settle().await;
        assert_eq!(pair.b.listing(), ".git/");
        assert!(pair.a.problems().contains("[extensions]"), "{}", pair.a.problems());
    });
}

#[test]
fn no_ref_arrives_while_git_switches_branches() {
    with_pair(Ext4, async |pair| {
        [".git", ".git/refs"].iter().for_each(|dir| pair.a.mkdir(dir));
        pair.a.write(".git/refs/topic", "old");
        settle().await;
        pair.b.write(".git/index.lock", "DIRC");
        pair.a.write(".git/refs/topic", "new");
        settle().await;
        assert!(pair.b.problems().contains("Git is using"), "{}", pair.b.problems());
        pair.b.write(".git/index", "DIRC");
        pair.b.remove(".git/index.lock");
        sleep(GIT_FINISH_TIME / 2).await;
        assert!(pair.b.listing().contains("topic:old"), "HEAD has yet to be written");
        settle().await;
        assert!(pair.b.listing().contains("topic:new"));
        assert_eq!(pair.b.status().state, Synced);
    });
}

#[test]
fn a_branch_never_arrives_before_its_objects() {
    with_pair(Ext4, async |pair| {
        [".git", ".git/objects", ".git/refs", ".git/refs/heads"].iter().for_each(|dir| pair.a.mkdir(dir));
        pair.a.folder().hold_large_transfers(true).await;
        pair.b.folder().hold_large_transfers(true).await;
        pair.a.write(".git/objects/pack", &"x".repeat(2 << 20));
        pair.a.write(".git/refs/heads/main", "tip");
        for device in [&pair.a, &pair.b] {
            settle().await;
            assert!(!pair.b.snapshot().contains_key(".git/refs/heads/main"));
            device.folder().hold_large_transfers(false).await;
        }
        settle().await;
        assert_eq!(pair.a.snapshot(), pair.b.snapshot());
    });
}

#[test]
fn a_repository_goes_however_long_its_deletion_takes_but_not_for_a_lost_head() {
    for is_finished in [true, false] {
        with_pair(Ext4, async |pair| {
            [".git", ".git/objects", ".git/refs"].iter().for_each(|dir| pair.a.mkdir(dir));
            let objects = Vec::from_iter((0..20).map(|number| format!(".git/objects/{number}")));
            objects.iter().for_each(|object| pair.a.write(object, "1"));
            pair.a.write(".git/description", "code");
            pair.a.write(".git/HEAD", "ref: refs/heads/main\n");
            settle().await;
            let whole = pair.b.listing();
            pair.a.remove(".git/HEAD");
            for object in &objects {
                sleep(Duration::from_millis(300)).await;
                assert_eq!(pair.b.listing(), whole);
                assert!(!pair.a.snapshot().contains_key(".git/HEAD"), "`rm -r` would fail");
                pair.a.remove(object);
            }
            if is_finished {
                pair.a.remove(".git");
            }
            pair.expect(if is_finished { "" } else { &whole }).await;
        });
    }
}

#[test]
fn a_commit_elsewhere_at_any_moment_of_a_slow_deletion_leaves_the_repository_whole_or_gone() {
    let others = ["objects/1", "description", "refs/main", "objects/2", "refs/tag", "objects/3"];
    for (head_at, commit_at) in
        (0..=others.len()).flat_map(|head| (0..=others.len()).map(move |at| (head, at)))
    {
        with_pair(Ext4, async |pair| {
            let mut names = others.to_vec();
            names.insert(head_at, "HEAD");
            let paths = Vec::from_iter(names.iter().map(|name| format!(".git/{name}")));
            [".git", ".git/objects", ".git/refs"].iter().for_each(|dir| pair.a.mkdir(dir));
            paths.iter().for_each(|path| pair.a.write(path, "old"));
            settle().await;
            let mut whole = String::new();
            for (at, path) in paths.iter().enumerate() {
                pair.a.remove(path);
                if at == commit_at {
                    [".git/objects/new", ".git/refs/main"].iter().for_each(|path| pair.b.write(path, "new"));
                    whole = pair.b.listing();
                }
                sleep(Duration::from_millis(600)).await;
            }
            settle().await;
            let (found, case) = (pair.b.listing(), (head_at, commit_at));
            assert_eq!(pair.a.listing(), found, "{case:?}");
            // Only a device that has received the commit before `HEAD` went can delete that too.
            let may_go = commit_at < head_at.min(names.iter().position(|name| *name == "refs/main").unwrap());
            assert!(found == whole || may_go && !found.contains(":old"), "{case:?}: {found}");
        });
    }
}

#[test]
fn a_tag_that_overtakes_the_deletion_of_its_repository_keeps_it_whole() {
    with_pair(Ext4, async |pair| {
        [".git", ".git/objects", ".git/refs", ".git/refs/tags"].iter().for_each(|dir| pair.a.mkdir(dir));
        let files = ["HEAD", "description", "objects/1", "refs/main", "refs/tags/v1"];
        files.iter().for_each(|file| pair.a.write(&format!(".git/{file}"), "1"));
        settle().await;
        let whole = format!("{} .git/refs/tags/v2:2", pair.a.listing());
        let remote = |inner: &str| types::Path::parse(&format!("/synced/.git/{inner}")).unwrap();
        let tag = Op::CommitVersion {
            path: remote("refs/tags/v2"),
            expect: Expect::Absent,
            content: NewContent::File { manifest: Manifest::inline("2".into()), receipts: Vec::new() },
            attributes: Attributes::at(Nanos(0)),
        };
        pair.cloud.tree().overtaking = Some((remote("HEAD"), tag));
        pair.a.remove(".git");
        pair.expect(&whole).await;
        pair.a.remove(".git");
        pair.expect("").await;
    });
}

#[test]
fn a_new_time_travels_alone_and_a_private_directory_stays_private() {
    with_pair(Ext4, async |pair| {
        pair.a.mkdir("private");
        pair.a.volume.set_attributes(&path("private"), Some(0o700), None).unwrap();
        pair.a.write("f", "1");
        settle().await;
        pair.a.volume.set_attributes(&path("f"), None, Some(Nanos(1_000_000_000))).unwrap();
        sleep(Duration::from_secs(5)).await;
        let stat = |name| pair.b.volume.stat(&path(name)).unwrap();
        assert_eq!((stat("f").modified, stat("private").mode), (Nanos(1_000_000_000), 0o700));
        assert_eq!((pair.version_count("f"), pair.b.status().state), (1, Synced));
    });
}
