//! What was deleted in a closed folder can always be restored, but never to new readers (I-READERS).

use proto::audit::Actor;
use proto::command::LEVEL_NEWEST;
use proto::drive::Leaving;
use proto::people::{PeopleChange, PeopleChanged, PeopleCommand};
use proto::retention::PurgeItem;
use proto::shares::{AccessRole, CloseFolder};
use proto::sharing::{FoundTeam, SharingChange};
use types::{Login, Principal};

use super::sharing::{home, share};
use super::*;

fn change(bench: &mut Bench, change: PeopleChange) {
    let command = PeopleCommand { actor: Actor { who: "user/ann".into(), from: None }, change };
    bench.ask::<PeopleChanged>(NamespaceCommand::People(Box::new(command))).unwrap();
}

fn set_role(bench: &mut Bench, namespace: NamespaceId, who: &str, role: Option<AccessRole>) {
    let changes = vec![(Principal::parse(who).unwrap(), role)];
    change(bench, PeopleChange::ChangeAccess { namespace, changes, until: None, partly: false });
}

fn close(bench: &mut Bench, namespace: NamespaceId) {
    change(bench, PeopleChange::CloseFolder(CloseFolder { namespace, is_closed: true }));
}

/// Shares the folder `/a`, and in it `/b` and an empty `/own`. `/b` is closed, and `/b/f` is in its trash.
fn folders() -> (Bench, [NamespaceId; 3], Seq) {
    let mut bench = home();
    bench.apply_bytes(&Logged::set_level(LEVEL_NEWEST)).unwrap();
    bench.ok(mkdir("/a/own"));
    let a = bench.shared("/a");
    let [b, own] = ["/b", "/own"].map(|path| bench.within(a, share(path)).unwrap().namespace.unwrap());
    close(&mut bench, b);
    let removed = bench.within(b, rm("/f", false)).unwrap().seq;
    (bench, [a, b, own], removed)
}

/// Bob restores a trash entry as `/back`. False if that is refused because others could read it.
fn restores(bench: &mut Bench, (from, removed): (NamespaceId, Seq), namespace: NamespaceId) -> bool {
    let source = Leaving::Removed(removed);
    let ops = vec![Op::MoveFrom { from, source, target: p("/back"), replace: Expect::Absent }];
    bench.requests += 1;
    let request = RequestId([bench.requests; 16]);
    let write = WriteNamespace { namespace, request, mode: Mode::PerItem, ops };
    let mut written: Written =
        bench.ask(NamespaceCommand::Write { author: "user/bob".into(), write }).unwrap();
    let Err(error) = written.results.remove(0) else { return true };
    assert!(error.message().contains("others could read it"), "{error}");
    false
}

#[test]
fn the_trash_of_a_purged_closed_folder_returns_to_a_team_member_alone() {
    let (mut bench, [a, b, own], file) = folders();
    let team = FoundTeam { folder: a, team: Login::parse("ann").unwrap(), founded: Millis(1) };
    change(&mut bench, PeopleChange::Sharing(SharingChange::FoundTeam(team)));
    let folder = bench.within(a, rm("/b", true)).unwrap().seq;
    bench.retain(RetentionCommand::Purge { namespace: a, items: vec![PurgeItem::Removed(folder)] }).unwrap();
    bench.retain(RetentionCommand::Erase { slot: NS.slot(), count: 1000 }).unwrap();
    set_role(&mut bench, own, "user/bob", Some(AccessRole::Editor));
    assert!(!restores(&mut bench, (b, file), own), "it is open to the team");
    close(&mut bench, own);
    set_role(&mut bench, own, "user/cy", Some(AccessRole::Viewer));
    assert!(!restores(&mut bench, (b, file), own), "it has another member");
    set_role(&mut bench, own, "user/cy", None);
    assert!(restores(&mut bench, (b, file), own));
    assert_eq!(stat(&bench.kv, own, &p("/back")).unwrap().0.size, 3);
}

#[test]
fn the_trash_of_a_moved_folder_returns_to_where_that_is_now() {
    let (mut bench, [a, b, _], _) = folders();
    bench.within(a, mkdir("/d")).unwrap();
    bench.within(a, save("/d/f", Expect::Absent, "1")).unwrap();
    let file = bench.within(a, rm("/d/f", false)).unwrap().seq;
    let source = Leaving::Entry(p("/d"), Expect::Any);
    bench.within(b, Op::MoveFrom { from: a, source, target: p("/d"), replace: Expect::Absent }).unwrap();
    let back = bench.within(a, Op::RestoreRemoved { removed: file, target: None });
    assert!(back.is_err_and(|e| e.message().contains("others could read it")));
    assert!(restores(&mut bench, (a, file), b));
}
