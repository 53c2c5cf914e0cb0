//! Runs overlays against a model of the cluster: scripted saves and races, then random work with crashes.

mod endings;
mod guard;
mod model;

use std::collections::BTreeSet;

use expect_test::{Expect as Snapshot, expect};
use proto::namespace::{Expect, Op};
use types::Path;

use super::PushStep;
use crate::fault::CallError;
use crate::inode::TOP;
use model::{Device, Server};

fn run(device: &mut Device, server: &mut Server, script: &str) {
    for command in script.split(';').map(str::trim).filter(|command| !command.is_empty()) {
        match command {
            "push" => device.push(server),
            "pull" => device.pull(server),
            "round" => device.round(server, false),
            "restart" => device.restart(),
            _ => device.run(server, command).unwrap_or_else(|e| panic!("{command}: {e:?}")),
        }
    }
}

fn start(base: &str) -> (Server, Device, Device) {
    let mut server = Server::default();
    let (mut here, mut there) = (Device::new(&server), Device::new(&server));
    run(&mut there, &mut server, &format!("{base}; push"));
    here.pull(&server);
    here.show(&server);
    (server, here, there)
}

/// Starts from `base`. The other device's changes reach the cluster first, unseen by this one.
#[track_caller]
fn check(base: &str, mine: &str, theirs: &str, want: Snapshot) {
    let (mut server, mut here, mut there) = start(base);
    run(&mut there, &mut server, &format!("{theirs}; push"));
    run(&mut here, &mut server, &format!("{mine}; push"));
    here.pull(&server);
    assert_eq!(here.show(&server), server.show(false));
    let conflicts: String = server.conflicts.iter().map(|text| format!(" conflict:{text}")).collect();
    want.assert_eq(&(server.show(true) + &conflicts));
}

#[test]
fn one_save_is_one_version() {
    for save in [
        "write a 2",
        "write t 2; mv t a",
        "write t 2; push; mv t a",
        "write t 2; round; round; mv t a",
        "mv a a~; write a 2; rm a~",
        "mv a a~; restart; write a 2; restart; rm a~",
        "write t 2; push; mv a b; mv t a; rm b",
        "rm a; write a 2",
        "write a 2; round; round; restart",
    ] {
        check("write a 1", save, "", expect!["a:2@2"]);
    }
    check("write a 1", "mv a a.bak; write a 2", "", expect!["a.bak:1@1 a:2@2"]);
    check("write a 1", "write a 2; round; round; write t 3; mv t a", "", expect!["a:3@3"]);
    check("", "write a 1; round; round; write t 2; mv t a", "", expect!["a:2@2"]);
}

#[test]
fn unchanged_content_makes_no_version() {
    for save in ["write a 1", "write t 1; mv t a", "mv a b; mv b a", "mv a b; round; mv b a"] {
        check("write a 1", save, "", expect!["a:1@1"]);
    }
    check("write a 1", "write a 2", "write a 2", expect!["a:2@2"]);
}

#[test]
fn renames_keep_history() {
    let base = "write a 0; push; write a 1; write b 2; mkdir d";
    check(base, "mv a t; mv b a; mv t b", "", expect!["a:2@1 b:1@2 d/"]);
    check(base, "mv a d/a; mv d e; mkdir d; mv e d/e", "", expect!["b:2@1 d/ d/e/ d/e/a:1@2"]);
    check(base, "mv a c", "write a 3", expect!["b:2@1 c:3@3 d/"]);
    check(base, "write a 3", "mv a d/c", expect!["b:2@1 d/ d/c:3@3"]);
    check("mkdir a; mkdir b", "mv a b/a", "mv b a/b", expect!["b/ b/a/"]);
}

#[test]
fn a_change_follows_its_directory_through_a_swap() {
    let (base, swap) = ("mkdir d; mkdir e; write d/in 0; write f 1", "mv d t; mv e d; mv t e");
    check(base, "write d/new 2", swap, expect!["d/ e/ e/in:0@1 e/new:2@1 f:1@1"]);
    check(base, "mkdir d/new", swap, expect!["d/ e/ e/in:0@1 e/new/ f:1@1"]);
    check(base, "mv f d/f", swap, expect!["d/ e/ e/f:1@1 e/in:0@1"]);
}

#[test]
fn a_lost_precondition_is_a_conflict() {
    for save in ["write a mine", "write t mine; mv t a", "mv a a~; write a mine; rm a~"] {
        check("write a 1", save, "write a theirs", expect!["a:theirs@2 conflict:mine"]);
    }
    let (mine, theirs) = ("mkdir d; write d/a mine", "mkdir d; write d/a theirs");
    check("", mine, theirs, expect!["d/ d/a:theirs@1 conflict:mine"]);
    check("", "write a mine", "mkdir a", expect!["a (2):mine@1 a/"]);
}

#[test]
fn a_delete_never_beats_an_edit() {
    let (base, delete) = ("mkdir d; write d/a 1; write d/b 1", "rm d/a; rm d/b; rmdir d");
    check(base, delete, "write d/a 2", expect!["d/ d/a:2@2"]);
    check(base, delete, "write d/c 2", expect!["d/ d/c:2@1"]);
    check(base, "write d/a 2", delete, expect!["d/ d/a:2@1"]);
}

#[test]
fn a_delete_never_beats_a_rename() {
    // The device learns of the removal before it sends the rename, or from that attempt.
    for next in ["pull", "pull; restart", "round; restart"] {
        let mine = |script| format!("{script}; {next}");
        check("write draft 1", &mine("mv draft final"), "rm draft", expect!["final:1@1"]);
        check("write draft 1; write final 0", &mine("mv draft final"), "rm draft", expect!["final:1@2"]);
        check("write log 1", &mine("mv log log.1; write log 2"), "rm log", expect!["log.1:1@1 log:2@1"]);
        check("mkdir d; write d/a 1", &mine("mv d/a d/b"), "rm d/a; rmdir d", expect!["d/ d/b:1@1"]);
    }
}

#[test]
fn a_rename_whose_content_is_gone_can_be_abandoned() {
    let (mut server, mut here, mut there) = start("write draft 1; write final 0");
    run(&mut here, &mut server, "mv draft final");
    let at = here.locate(&server, "final").unwrap();
    let ino = here.overlay.find(&at).unwrap();
    here.overlay.abandon(ino);
    assert_eq!(here.show(&server), "final:1");
    run(&mut there, &mut server, "rm draft; push");
    here.pull(&server);
    here.overlay.abandon(ino);
    assert_eq!((here.show(&server).as_str(), here.overlay.pending_count()), ("final:0", 0));
}

#[test]
fn working_files_stay_local_until_they_are_renamed() {
    let (mut server, mut here, _) = start("");
    run(&mut here, &mut server, "write .a.swp 1; write b.part 2; push; restart");
    assert_eq!((here.show(&server).as_str(), server.journal.len()), (".a.swp:1 b.part:2", 0));
    run(&mut here, &mut server, "mv b.part b; push");
    assert_eq!(server.show(true), "b:2@1");
}

/// Gives the cluster a repository with a configuration and a hook.
const GIT_SETTINGS: &str = "mkdir x; mkdir x/hooks; write x/hooks/h old; write x/config old; push; mv x .git";

#[test]
fn gits_hooks_and_configuration_stay_on_their_device() {
    let (mut server, mut here, _) = start(GIT_SETTINGS);
    assert_eq!(here.show(&server), ".git/ .git/hooks/");
    run(&mut here, &mut server, "write .git/config mine; write .git/hooks/h mine; push; restart; push");
    assert_eq!(server.show(false), ".git/ .git/config:old .git/hooks/ .git/hooks/h:old");
    let own = ".git/ .git/config:mine .git/hooks/ .git/hooks/h:mine";
    for (removed, want) in [("/.git/config", own), ("/.git/hooks", own), ("/.git", "")] {
        server.apply(Op::Remove {
            path: Path::parse(removed).unwrap(),
            expect: Expect::Any,
            recursive: true,
        });
        here.pull(&server);
        assert_eq!((here.show(&server).as_str(), here.overlay.pending_count()), (want, 0), "{removed}");
    }
}

/// The paths of the files that the next save would set aside.
fn set_aside(device: &Device) -> Vec<String> {
    let mut paths = Vec::new();
    for settings in &device.overlay.dropped.settings {
        paths
            .extend(settings.files.iter().map(|(names, _)| format!("{}/{}", settings.name, names.join("/"))));
    }
    paths.sort();
    paths
}

#[test]
fn the_settings_of_a_repository_are_set_aside_if_it_is_deleted_elsewhere() {
    let base = "mkdir r; mkdir r/.git; write r/.git/HEAD h";
    let own =
        "mkdir r/.git/hooks; write r/.git/config c; write r/.git/hooks/h h; write r/.git/ORIG_HEAD o; push";
    let (mut server, mut here, _) = start(base);
    run(&mut here, &mut server, own);
    server.apply(Op::Remove { path: Path::parse("/r").unwrap(), expect: Expect::Any, recursive: true });
    while let Some(dir) = here.overlay.take_unexamined(true) {
        here.overlay.examined(dir, false);
    }
    here.pull(&server);
    assert_eq!(set_aside(&here), ["r/config", "r/hooks/h"]);
    assert_eq!(here.show(&server), "");
}

#[test]
fn nothing_is_set_aside_of_a_repository_that_is_deleted_here() {
    let (mut server, mut here, _) = start("mkdir .git");
    run(&mut here, &mut server, "write .git/config c; push; rm .git/config; rmdir .git; push; pull");
    assert_eq!((server.show(false), set_aside(&here).len()), (String::new(), 0));
}

#[test]
fn settings_from_an_earlier_release_come_back_to_their_author_only() {
    let (mut server, mut here, _) = start(GIT_SETTINGS);
    here.overlay.note_inherited();
    while let Some((ino, _)) = here.overlay.next_inherited() {
        let is_own = here.overlay.describe(ino).ends_with("config");
        here.overlay.judge_inherited(ino, is_own);
    }
    assert!(!here.overlay.may_part(), "the content is still in the cluster");
    run(&mut here, &mut server, "push");
    assert!(here.overlay.may_part());
    run(&mut here, &mut server, "restart; push");
    assert_eq!(here.show(&server), ".git/ .git/config:old .git/hooks/");
}

#[test]
fn hidden_files_go_with_their_directory_and_none_is_moved_among_them() {
    let (mut server, mut here, _) = start(&format!("write f 1; {GIT_SETTINGS}"));
    assert_eq!(here.run(&server, "mv f .git/hooks/f"), Err(CallError(libc::EXDEV)));
    run(&mut here, &mut server, "rmdir .git/hooks; rmdir .git");
    assert_eq!(here.show(&server), "f:1");
}

#[test]
fn a_configuration_is_judged_anew_when_its_directory_becomes_a_repository() {
    let (mut server, mut here, mut there) = start("mkdir b; write b/config theirs");
    let at = here.locate(&server, "b/config").unwrap();
    let ino = here.overlay.lookup(&at).unwrap();
    run(&mut there, &mut server, "mkdir b/hooks; write b/hooks/h own");
    run(&mut there, &mut server, "mkdir b/objects; mkdir b/refs; write b/HEAD h; push");
    assert_eq!(server.show(false), "b/ b/HEAD:h b/config:theirs b/objects/ b/refs/");
    here.pull(&server);
    assert_eq!(here.overlay.open(ino, false), Err(CallError(libc::ESTALE)));
    assert_eq!(here.overlay.lookup(&at), Err(CallError(libc::ENOENT)));
}

#[test]
fn settings_that_were_sent_before_there_was_a_repository_stay_with_their_author() {
    let marks = "mkdir b/objects; mkdir b/refs; write b/HEAD h";
    // They are unsent, stored, in flight, or in the cluster.
    for sending in ["", "round", "round; round", "round; round; round", "push"] {
        let (mut server, mut here, mut there) = start("mkdir b; mkdir b/hooks; write b/hooks/t theirs");
        run(
            &mut here,
            &mut server,
            &format!("write b/config mine; write b/hooks/h mine; {sending}; {marks}"),
        );
        let own = "b/ b/HEAD:h b/config:mine b/hooks/ b/hooks/h:mine b/objects/ b/refs/";
        for next in ["", "push", "restart; push"] {
            run(&mut here, &mut server, next);
            assert_eq!(here.show(&server), own, "{sending}; {next}");
        }
        there.pull(&server);
        assert!(!there.show(&server).contains("mine"), "{sending}");
        let path = Path::parse("/b/config").unwrap();
        server.apply(Op::Remove { path, expect: Expect::Any, recursive: true });
        here.pull(&server);
        assert_eq!((here.show(&server).as_str(), here.overlay.pending_count()), (own, 0), "{sending}");
    }
}

#[test]
fn settings_stay_with_an_author_who_renames_their_directory_to_a_repository() {
    let (mut server, mut here, _) = start("");
    run(&mut here, &mut server, &format!("{GIT_SETTINGS}; push; restart"));
    assert_eq!(here.show(&server), ".git/ .git/config:old .git/hooks/ .git/hooks/h:old");
}

#[test]
fn another_device_makes_no_hook_of_a_script_that_was_written_here() {
    let (mut server, mut here, mut there) = start("mkdir b");
    run(&mut here, &mut server, "mkdir scripts; write scripts/h mine; push");
    run(&mut there, &mut server, "pull; mv scripts b/hooks; push");
    run(&mut here, &mut server, "pull; mkdir b/objects; mkdir b/refs; write b/HEAD h; push");
    assert_eq!(here.show(&server), "b/ b/HEAD:h b/hooks/ b/objects/ b/refs/");
}

fn unsent_details(device: &Device) -> Vec<String> {
    device.overlay.unsent().into_iter().map(|ino| device.overlay.unsent_change(ino).detail).collect()
}

#[test]
fn settings_are_not_sent_from_an_incomplete_repository() {
    for (above, dir) in [("", "b"), ("", "b.git"), ("mkdir .git; mkdir .git/modules", ".git/modules/lib")] {
        let (mut server, mut here, _) = start(above);
        let script =
            "mkdir @; mkdir @/hooks; write @/hooks/h mine; write @/config mine,repositoryformatversion";
        run(&mut here, &mut server, &format!("{script}; write @/HEAD h; restart").replace('@', dir));
        run(&mut here, &mut server, &"round;".repeat(8));
        assert_eq!(unsent_details(&here), [rules::git::REPOSITORY_INCOMPLETE; 2]);
        run(&mut here, &mut server, &"mkdir @/objects; mkdir @/refs; push".replace('@', dir));
        assert!(!server.show(false).contains("mine"), "{dir}");
        assert_eq!(
            (here.show(&server).matches("mine").count(), unsent_details(&here).len()),
            (2, 0),
            "{dir}"
        );
    }
}

#[test]
fn another_device_moves_no_setting_to_where_it_is_sent() {
    for moves in [vec![(".git", "x")], vec![(".git/config", "c"), (".git/hooks", "h")]] {
        let (mut server, mut here, _) = start(GIT_SETTINGS);
        run(
            &mut here,
            &mut server,
            "write .git/config mine,repositoryformatversion; write .git/hooks/h mine",
        );
        for (from, to) in &moves {
            let [source, target] = [from, to].map(|name| Path::parse(&format!("/{name}")).unwrap());
            server
                .apply(Op::Rename { source, expect: Expect::Any, target, replace: Expect::Absent })
                .unwrap();
        }
        run(&mut here, &mut server, &format!("pull; restart; {}", "round;".repeat(8)));
        assert!(!server.show(false).contains("mine") && server.conflicts.is_empty(), "{moves:?}");
        assert_eq!(here.show(&server).matches("mine").count(), 2, "{moves:?}");
    }
}

#[test]
fn what_stays_in_a_directory_that_only_resembles_a_repository_is_named() {
    let (mut server, mut here, _) = start("mkdir b; mkdir b/objects; mkdir b/refs; write b/HEAD h");
    run(&mut here, &mut server, "write b/config mine; push");
    assert_eq!(unsent_details(&here), [rules::git::REPOSITORY_DOUBTFUL]);
}

#[test]
fn a_reftable_repository_stays_here_and_is_listed_as_unsent() {
    let (mut server, mut here, _) = start("");
    run(&mut here, &mut server, "mkdir .git; write .git/HEAD h; mkdir .git/reftable; push; restart; push");
    assert_eq!(server.show(false), ".git/");
    let details =
        Vec::from_iter(here.overlay.unsent().into_iter().map(|ino| here.overlay.unsent_change(ino).detail));
    assert_eq!(details, [rules::git::REFTABLE_STAYS; 2]);
    run(&mut here, &mut server, "rmdir .git/reftable; mkdir .git/refs; push");
    assert_eq!(server.show(false), ".git/ .git/HEAD:h .git/refs/");
}

#[test]
fn a_repository_is_deleted_only_with_the_refs_that_were_seen() {
    let dirs = "mkdir .git; mkdir .git/refs; mkdir .git/refs/tags";
    let (mut server, mut here, mut there) =
        start(&format!("{dirs}; write .git/HEAD h; write .git/description d; write .git/refs/tags/v1 1"));
    let [dir, head] = [".git", ".git/HEAD"].map(|path| {
        let at = here.locate(&server, path).unwrap();
        here.overlay.find(&at).unwrap()
    });
    let removals =
        "rm .git/refs/tags/v1; rmdir .git/refs/tags; rmdir .git/refs; rm .git/HEAD; rm .git/description";
    run(&mut here, &mut server, &format!("{removals}; round; round"));
    let removed = here.overlay.removed_objects(dir);
    here.overlay.judge_objects(removed, false);
    run(&mut there, &mut server, "write .git/refs/tags/v2 2; push");

    let mut round = here.overlay.plan(usize::MAX, true);
    assert!(
        matches!(round.steps[..], [(ino, PushStep::Send(_))] if ino == head),
        "the rest waits: {round:?}"
    );
    let ops = round.companions.remove(&head).unwrap();
    assert!(ops.iter().all(|op| matches!(op, Op::Remove { recursive: false, .. })) && ops.len() == 3);

    // The cluster refuses them all, since `refs/tags` is not empty.
    here.pull(&server);
    here.overlay.confirm(TOP);
    let round = here.overlay.plan(usize::MAX, true);
    assert!(matches!(round.steps[..], [(_, PushStep::CheckObjects(_))]), "it is judged again: {round:?}");
}

#[test]
fn open_files_keep_their_version() {
    let (mut server, mut here, mut there) = start("write a 1; write b 1");
    let [reader, writer] = [("a", false), ("b", true)].map(|(name, writes)| {
        let at = here.locate(&server, name).unwrap();
        let ino = here.overlay.lookup(&at).unwrap();
        here.overlay.open(ino, writes).map(|()| ino).unwrap()
    });
    run(&mut there, &mut server, "write a 2; write b 2; push");
    here.pull(&server);
    assert_eq!((here.read(&server, reader).unwrap(), here.show(&server)), ("1".into(), "a:2 b:1".into()));
    assert_eq!(here.overlay.open(reader, true), Err(CallError(libc::ESTALE)));
    assert!(!here.overlay.take_invalidations().is_empty());
    here.overwrite(writer, "3");
    here.overlay.release(writer, true);
    here.push(&mut server);
    assert_eq!((here.show(&server), server.conflicts), ("a:2 b:2".into(), BTreeSet::from(["3".into()])));
}

#[test]
fn a_save_is_uploaded_while_the_document_is_open_again() {
    let (mut server, mut here, mut there) = start("write a 1");
    run(&mut here, &mut server, "write t 2; mv t a");
    let at = here.locate(&server, "a").unwrap();
    let ino = here.overlay.lookup(&at).unwrap();
    here.overlay.open(ino, true).unwrap();
    run(&mut here, &mut server, "round; round; round; round");
    assert_eq!(server.show(true), "a:2@2");
    there.pull(&server);
    run(&mut there, &mut server, "write a 3; push");
    here.pull(&server);
    here.overlay.close(ino, true);
    here.push(&mut server);
    assert_eq!((here.show(&server), server.conflicts.len()), ("a:3".into(), 0));
}

#[test]
fn a_file_written_again_during_its_removal_stays() {
    check("write a 1", "rm a; round; write a 1", "", expect!["a:1@1"]);
    check("write a 1; write b 1", "rm a; round; mv b a", "", expect!["a:1@1"]);
}

#[test]
fn bad_calls_are_refused() {
    let (server, mut here, _) = start("mkdir d; write d/a 1; write f 1");
    for (command, errno) in [
        ("mkdir .cloudsync", libc::EPERM),
        ("mkdir f", libc::EEXIST),
        ("rmdir d", libc::ENOTEMPTY),
        ("rm d", libc::EISDIR),
        ("mv d d/e", libc::EINVAL),
        ("mv d f", libc::ENOTDIR),
        ("rm g", libc::ENOENT),
    ] {
        assert_eq!(here.run(&server, command), Err(CallError(errno)), "{command}");
    }
}

/// Two devices work on a few names while requests are lost, processes die and journals are trimmed. All trees must
/// end up equal, and content may vanish only where a program on the device that shows it replaced it.
#[test]
fn random_work_converges_and_loses_nothing() {
    for seed in 0..1500_u64 {
        let mut state = seed;
        let mut below = |count: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) % count
        };
        let (mut server, here, there) = start("mkdir d; mkdir e; write a a; write d/a b");
        let (mut devices, mut kept) = ([here, there], BTreeSet::new());
        for step in 0..60 {
            let device = &mut devices[below(2) as usize];
            let [one, two] = [(); 2]
                .map(|()| ["a", "b", "d", "e", "d/a", "d/e", "e/a", "e/d", "d/e/a"][below(9) as usize]);
            let (command, victim) = match below(20) {
                0..=4 => (format!("write {one} {step}"), one),
                5..=8 if one != two => (format!("mv {one} {two}"), two),
                9 => (format!("rm {one}"), one),
                10 => (format!("{} {one}", ["mkdir", "rmdir"][below(2) as usize]), one),
                choice => {
                    disturb(device, &mut server, choice, one);
                    continue;
                }
            };
            let _ = device.locate(&server, one);
            let replaced = device.locate(&server, victim).ok().and_then(|at| device.overlay.find(&at));
            let replaced = replaced.and_then(|ino| device.read(&server, ino));
            if device.run(&server, &command).is_ok() {
                kept.retain(|text| Some(text) != replaced.as_ref());
                kept.extend(command.starts_with("write").then(|| step.to_string()));
            }
        }
        for index in [0, 1, 0, 1, 0, 1] {
            devices[index].pull(&server);
            devices[index].show(&server);
            devices[index].push(&mut server);
        }
        for device in &mut devices {
            device.pull(&server);
            assert_eq!(device.show(&server), server.show(false), "seed {seed}");
        }
        kept.retain(|text| !server.conflicts.contains(text) && !server.versions.values().any(|v| v == text));
        assert_eq!(kept, BTreeSet::new(), "seed {seed}");
    }
}

fn disturb(device: &mut Device, server: &mut Server, choice: u64, path: &str) {
    match choice {
        5..=8 => {
            let path = Path::parse(&format!("/{path}")).unwrap();
            server.apply(Op::Remove { path, expect: Expect::Any, recursive: true });
        }
        11 => device.restart(),
        12 => device.pull(server),
        13 if path == "a" => device.start_over(server),
        13 => device.overlay.trim(&BTreeSet::new()),
        _ => device.round(server, choice == 14),
    }
}
