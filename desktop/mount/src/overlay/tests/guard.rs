//! The deletion guard, received folders, and the list of unsent changes.

use std::collections::BTreeMap;
use std::time::Duration;

use proto::namespace::{Entry, Kind, Op, mount_target};
use types::{InodeId, NamespaceId, Nanos, Seq};

use super::{run, start};
use crate::inode::{Dentry, Ino, TOP};
use crate::overlay::{DirSnapshot, Overlay, PushStep, Verdicts};
use crate::status::summarize;

const NOTHING: [&str; 0] = [];

/// A home with `count` files named by number, and a received folder `team` with as many.
fn home(count: u64) -> (Overlay, Ino) {
    let mut overlay = Overlay::new(NamespaceId(1), Nanos(0));
    let fill = |overlay: &mut Overlay, volume, more: Option<Entry>| {
        let files =
            (0..count).map(|number| Entry::new(&number.to_string(), InodeId(10 + number), Kind::File));
        let entries: BTreeMap<_, _> = files.chain(more).map(|entry| (entry.inode, entry)).collect();
        overlay.enter(volume, InodeId(0), Seq(1));
        overlay.install(volume, &DirSnapshot { dir: InodeId(0), seq: Seq(1), entries });
    };
    let link =
        Entry { target: mount_target(NamespaceId(2)), ..Entry::new("team", InodeId(1), Kind::Symlink) };
    fill(&mut overlay, TOP, Some(link));
    let team = overlay.find(&at(TOP, "team")).unwrap();
    fill(&mut overlay, team, None);
    (overlay, team)
}

fn at(dir: Ino, name: impl ToString) -> Dentry {
    Dentry { dir, name: name.to_string() }
}

fn unlink(overlay: &mut Overlay, dir: Ino, numbers: std::ops::Range<u64>) {
    numbers.for_each(|number| overlay.unlink(&at(dir, number), false).unwrap());
}

/// The paths whose removal is sent an hour later, when the folder has `file_count` files.
fn sent(overlay: &mut Overlay, file_count: u64, is_last: bool) -> Vec<String> {
    overlay.set_time(Nanos(0), overlay.now + Duration::from_secs(3600));
    overlay.review(is_last).uncounted.into_iter().for_each(|(group, _)| overlay.counted(group, file_count));
    let steps = overlay.plan(1, is_last).steps;
    let path = |(ino, step)| match step {
        PushStep::Send(send) if matches!(send.0, Op::Remove { .. }) => overlay.describe(ino),
        other => panic!("{other:?}"),
    };
    steps.into_iter().map(path).collect()
}

fn held(overlay: &Overlay) -> u64 {
    summarize(overlay, &[]).held
}

fn restart(mut overlay: Overlay, keeps_verdicts: bool) -> Overlay {
    let verdicts = postcard::from_bytes(&postcard::to_vec(overlay.verdicts()).unwrap()).unwrap();
    let delta = postcard::from_bytes(&postcard::to_vec(&overlay.take_delta(true).0).unwrap()).unwrap();
    let mut overlay = Overlay::restore(vec![delta], |_| None);
    overlay.resume(if keeps_verdicts { verdicts } else { Verdicts::default() });
    overlay
}

#[test]
fn a_slow_removal_of_a_received_folder_only_leaves_it() {
    let (mut overlay, team) = home(3);
    overlay.open_dir(1, team);
    for number in 0..3 {
        unlink(&mut overlay, team, number..number + 1);
        assert_eq!(sent(&mut overlay, 3, false), NOTHING);
    }
    overlay.close_dir(1);
    overlay.unlink(&at(TOP, "team"), true).unwrap();
    assert_eq!(sent(&mut restart(overlay, true), 3, false), ["/team"]);
}

#[test]
fn single_files_of_a_received_folder_are_deleted() {
    let (mut overlay, team) = home(3);
    unlink(&mut overlay, team, 0..2);
    assert_eq!(sent(&mut overlay, 3, false), ["/team/0", "/team/1"]);
    let (mut overlay, team) = home(1);
    unlink(&mut overlay, team, 0..1);
    assert_eq!(sent(&mut overlay, 1, true), ["/team/0"]);
}

/// Deletes a file, and lets that be judged after a pause, when the cluster has `file_count` files in its folder.
fn unlink_and_pause(overlay: &mut Overlay, at: &Dentry, seconds: u64, file_count: u64) {
    overlay.unlink(at, false).unwrap();
    overlay.set_time(Nanos(0), overlay.now + Duration::from_secs(seconds));
    overlay.review(false).uncounted.into_iter().for_each(|(group, _)| overlay.counted(group, file_count));
    overlay.review(false);
}

#[test]
fn pauses_do_not_hide_the_removal_of_a_received_folder() {
    for (file_count, deleted, seconds, want) in
        [(3, 3, 10, 1), (3, 3, 3600, 0), (60, 55, 10, 6), (60, 55, 100, 0), (200, 55, 10, 0)]
    {
        let (mut overlay, team) = home(file_count);
        for number in 0..deleted {
            unlink_and_pause(&mut overlay, &at(team, number), seconds, file_count - number);
        }
        assert_eq!(held(&overlay), want, "{deleted} of {file_count}, every {seconds} s");
    }
}

#[test]
fn confirmed_deletions_do_not_count_again() {
    let (mut overlay, team) = home(60);
    (0..50).for_each(|number| unlink_and_pause(&mut overlay, &at(team, number), 10, 60 - number));
    assert_eq!(held(&overlay), 1);
    overlay.unsent().into_iter().for_each(|ino| overlay.answer(ino, true));
    overlay.prune_verdicts();
    unlink_and_pause(&mut overlay, &at(team, 50), 10, 10);
    assert_eq!(held(&overlay), 0);
}

#[test]
fn an_unfinished_removal_of_a_received_folder_is_held() {
    for end in ["rm dies", "mount dies", "unmount", "no rmdir"] {
        let (mut overlay, team) = home(3);
        overlay.open_dir(1, if end == "no rmdir" { TOP } else { team });
        let count = if end == "no rmdir" { 3 } else { 2 };
        unlink(&mut overlay, team, 0..count);
        match end {
            "rm dies" => assert!(overlay.close_dir(1)),
            "mount dies" => overlay = restart(overlay, false),
            _ => {}
        }
        assert_eq!((sent(&mut overlay, 3, end == "unmount").len(), held(&overlay)), (0, count), "{end}");
        overlay.unsent().into_iter().for_each(|ino| overlay.answer(ino, false));
        assert_eq!((overlay.children(team).count(), overlay.pending_count()), (3, 0), "{end}");
    }
}

#[test]
fn a_shared_folder_of_the_user_is_deleted_like_any_other() {
    let (mut overlay, team) = home(2);
    overlay.set_nested(team, true);
    unlink(&mut overlay, team, 0..2);
    overlay.unlink(&at(TOP, "team"), true).unwrap();
    assert_eq!(sent(&mut restart(overlay, true), 4, false), ["/team/0", "/team/1"]);
}

#[test]
fn mass_deletions_are_held_until_they_are_confirmed() {
    for (count, file_count, is_held) in
        [(49, 49, false), (50, 100, false), (50, 99, true), (999, 9999, false), (1000, 9999, true)]
    {
        let (mut overlay, _) = home(count);
        unlink(&mut overlay, TOP, 0..count);
        assert_eq!(sent(&mut overlay, file_count, false).is_empty(), is_held, "{count} of {file_count}");
        let mut overlay = restart(overlay, true);
        assert_eq!(held(&overlay), if is_held { count } else { 0 });
        if is_held {
            overlay.unsent().into_iter().for_each(|ino| overlay.answer(ino, true));
            assert!(!sent(&mut restart(overlay, true), file_count, false).is_empty());
        }
    }
}

#[test]
fn the_guard_can_be_turned_off() {
    let (mut overlay, _) = home(60);
    unlink(&mut overlay, TOP, 0..60);
    assert_eq!(sent(&mut overlay, 60, false), NOTHING);
    overlay.configure_guard(TOP, false);
    assert_eq!(sent(&mut overlay, 60, false).len(), 60);
}

#[test]
fn dropping_shows_the_cluster_again() {
    for script in [
        "write a mine; write d/new 1; write x.part 1; rm b",
        "mkdir e; mkdir e/f; mv a e/f/a; write e/f/a mine; mv d e/d",
        "mv a t; mv b a; mv t b",
        "mv a a.bak; write a mine",
        "rm d/c; rmdir d; write d 1",
        "write t mine; mv t a; restart",
    ] {
        let (mut server, mut here, _) = start("write a 1; write b 2; mkdir d; write d/c 3");
        run(&mut here, &mut server, script);
        here.overlay.drop_changes(here.overlay.unsent());
        assert_eq!((here.show(&server), here.overlay.unsent()), (server.show(false), vec![]), "{script}");
    }
}

#[test]
fn unsent_changes_have_reasons_and_take_quota() {
    let (mut server, mut here, _) = start("write a 1; write b 22");
    run(&mut here, &mut server, "write a 1234; rm b; write c 123; write x.part 12345");
    here.overlay.set_refusal(here.overlay.find(&at(TOP, "c")).unwrap(), Some("full".into()));
    let changes = summarize(&here.overlay, &[]).changes;
    let lines = changes.iter().map(|one| format!("{} {:?} {:?}", one.path, one.change, one.reason));
    let want = ["/c Created Refused", "/x.part Created LocalName", "/a Edited Waiting", "/b Deleted Waiting"];
    assert_eq!(Vec::from_iter(lines), want);
    assert_eq!(here.overlay.unsent_growth(TOP), 3 - 2 + 3);
}
