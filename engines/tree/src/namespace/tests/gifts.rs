//! A drive has one owner, and a gift or a hand-over takes all of it along (I-DRIVE, I-HOLD, I-ERASE).

use proto::audit::Actor;
use proto::command::{LEVEL_KEEP, LEVEL_NEWEST};
use proto::gifts::{DriveChange, FindMount, MountPlace};
use proto::holds::HeldPeople;
use proto::people::{NewAccount, PeopleChange, PeopleChanged, PeopleCommand};
use proto::protection::{ErasureStep, SetLegalHold};
use proto::shares::{AccessRole, CloseFolder};
use proto::sharing::{Accessor, FoundTeam, SharingChange};
use proto::teams::{ChangeTeam, TeamChange};
use types::{FeatureLevel, Login, Principal};

use super::sharing::share;
use super::*;

/// Ann's account. It skips the row checks, which know only one slot.
struct Firm {
    bench: Bench,
    home: NamespaceId,
}

fn ann() -> Login {
    Login::parse("ann").unwrap()
}

impl Firm {
    fn at(level: FeatureLevel) -> Self {
        let mut firm = Self { bench: Bench::new(), home: NS };
        firm.apply(&Logged::set_level(level));
        let (name, email, password) = Default::default();
        let new = NewAccount { login: ann(), tenant: TenantId::FIRST, name, email, password, quota: None };
        firm.home = firm.people(PeopleChange::CreateAccount(new)).home.unwrap();
        firm
    }

    fn apply(&mut self, bytes: &[u8]) -> Bytes {
        self.bench.index += 1;
        let mut overlay = Overlay::new(&self.bench.kv);
        let reply = self.bench.replica.apply(&mut overlay, self.bench.index, bytes).unwrap();
        self.bench.kv.write(overlay.into_batch(), Durability::Buffered).unwrap();
        reply
    }

    fn ask<T: serde::de::DeserializeOwned>(&mut self, command: NamespaceCommand) -> Result<T> {
        let time = Millis(self.bench.index);
        answer::decode(&self.apply(&Stamped { time, command }.encode()))
    }

    #[track_caller]
    fn people(&mut self, change: PeopleChange) -> PeopleChanged {
        let command = PeopleCommand { actor: Actor { who: "admin/a".into(), from: None }, change };
        self.ask(NamespaceCommand::People(Box::new(command))).unwrap()
    }

    #[track_caller]
    fn drive(&mut self, change: DriveChange) {
        self.ask::<()>(NamespaceCommand::Drive(change)).unwrap();
    }

    #[track_caller]
    fn write(&mut self, namespace: NamespaceId, op: Op) -> proto::namespace::Done {
        self.bench.requests += 1;
        let request = RequestId([self.bench.requests; 16]);
        let write = WriteNamespace { namespace, request, mode: Mode::Atomic, ops: vec![op] };
        let command = NamespaceCommand::Write { author: "user/ann".into(), write };
        self.ask::<Written>(command).unwrap().results.remove(0).unwrap()
    }

    fn folder(&mut self, path: &str) -> NamespaceId {
        self.write(self.home, mkdirs(path));
        self.write(self.home, share(path)).namespace.unwrap()
    }

    /// An administrator needs no quota in this slot.
    fn give(&mut self, namespace: NamespaceId, owner: &str) {
        self.ask::<()>(NamespaceCommand::SetOwner { namespace, owner: owner.into() }).unwrap();
    }

    fn owner(&self, id: NamespaceId) -> String {
        head(&self.bench.kv, id).unwrap().owner
    }

    fn members(&self, id: NamespaceId) -> Vec<String> {
        let grants = list_access(&self.bench.kv, id).unwrap().grants;
        grants.iter().map(|grant| format!("{}={}", grant.who, grant.role)).collect()
    }

    fn may_purge(&mut self, namespace: NamespaceId) -> bool {
        let purge = RetentionCommand::Purge { namespace, items: Vec::new() };
        self.ask::<Purged>(NamespaceCommand::Retention(purge)).is_ok()
    }

    /// The folder `/t` with the shared folder `/t/in`, as if Ann were a team.
    fn team(&mut self) -> [NamespaceId; 2] {
        let [inner, folder] = ["/t/in", "/t"].map(|path| self.folder(path));
        let team = FoundTeam { folder, team: ann(), founded: Millis(1) };
        self.people(PeopleChange::Sharing(SharingChange::FoundTeam(team)));
        [folder, inner]
    }

    fn change_team(&mut self, folder: NamespaceId, change: TeamChange) {
        self.drive(DriveChange::Team(ChangeTeam(folder, change)));
    }

    /// Lets a drive ask where its mount is, as its leader does.
    fn follow(&mut self, drive: NamespaceId) -> MountPlace {
        let before = drive_seat(&self.bench.kv, drive).unwrap().unwrap();
        let question = FindMount { drive, home: self.home, known: before.seat };
        let (mount, place) = find_mount(&self.bench.kv, question).unwrap().unwrap();
        self.drive(DriveChange::Follow { before, mount, place });
        place
    }
}

#[test]
fn a_gift_takes_along_what_is_nested_and_what_is_in_its_trash() {
    let mut firm = Firm::at(LEVEL_NEWEST);
    let [live, deleted, top, beside] = ["/p/live", "/p/deleted", "/p", "/q"].map(|path| firm.folder(path));
    firm.write(top, rm("/deleted", true));
    firm.give(top, "admin/bob");
    let owners = [live, deleted, top, beside].map(|id| firm.owner(id));
    assert_eq!(owners, ["admin/bob", "admin/bob", "admin/bob", "user/ann"]);
    firm.write(top, Op::Undelete { path: p("/deleted") });
    firm.give(top, "admin/cy");
    assert_eq!(firm.owner(deleted), "admin/cy", "its mount is found, though it was made in the home");
}

#[test]
fn a_hand_over_gives_the_home_and_stays_under_the_leavers_holds() {
    let mut firm = Firm::at(LEVEL_NEWEST);
    let old = firm.home;
    assert_eq!(is_unused(&firm.bench.kv, old), Ok(true));
    let inner = firm.folder("/inner");
    firm.write(old, mkdirs("/later"));
    firm.people(PeopleChange::SetLegalHold(SetLegalHold { namespace: old, reason: Some("A".into()) }));
    assert_eq!(is_unused(&firm.bench.kv, old), Ok(false));
    firm.drive(DriveChange::HandOver(old, "admin/bob".into()));

    let new = account(&firm.bench.kv, &ann()).unwrap().info.home;
    assert_eq!([old, inner, new].map(|id| firm.owner(id)), ["admin/bob", "admin/bob", "user/ann"]);
    let holds = list_holds(&firm.bench.kv).unwrap();
    let holds = Vec::from_iter(holds.into_iter().map(|hold| (hold.held.id, hold.placed_on, hold.person)));
    assert_eq!(holds, [(old, new, None), (inner, new, None), (new, new, Some(ann()))]);
    firm.people(PeopleChange::SetLegalHold(SetLegalHold { namespace: new, reason: None }));
    assert!(firm.may_purge(old));

    let later = firm.write(old, share("/later")).namespace.unwrap();
    firm.ask::<()>(NamespaceCommand::HoldPeople(HeldPeople { version: 1, logins: [ann()].into() })).unwrap();
    assert_eq!([old, inner, later].map(|id| firm.may_purge(id)), [false; 3]);
    let left = list_holdings(&firm.bench.kv, &ann()).unwrap().into_iter().filter(|it| it.is_handed_over);
    let paths = Vec::from_iter(left.map(|it| it.path));
    assert_eq!(paths, ["Files of ann", "Files of ann/inner", "Files of ann/later"]);
}

#[test]
fn a_folder_left_in_another_owners_becomes_a_drive_that_no_erasure_destroys() {
    let mut firm = Firm::at(LEVEL_KEEP);
    let [open, closed, top] = ["/p/open", "/p/closed", "/p"].map(|path| firm.folder(path));
    firm.people(PeopleChange::CloseFolder(CloseFolder { namespace: closed, is_closed: true }));
    let changes = vec![(Principal::parse("user/cy").unwrap(), Some(AccessRole::Viewer))];
    firm.people(PeopleChange::ChangeAccess { namespace: top, changes, until: None, partly: false });
    firm.give(top, "admin/bob");
    firm.apply(&Logged::set_level(LEVEL_NEWEST));

    assert_eq!(list_strays(&firm.bench.kv, &[open, closed, top]), Ok(vec![open, closed]));
    for id in [open, closed, open] {
        firm.drive(DriveChange::Part(id));
    }
    assert_eq!(list_strays(&firm.bench.kv, &[open, closed, top]), Ok(Vec::new()));
    assert_eq!(firm.members(open), ["admin/bob=manager", "user/cy=viewer"]);
    assert!(firm.members(closed).is_empty(), "nobody gets in who did not");

    let all = list_holdings(&firm.bench.kv, &ann()).unwrap();
    let spared = Vec::from_iter(all.into_iter().filter_map(|it| Some((it.id, it.lies_in?))));
    assert_eq!(spared, [(open, "p".to_owned())]);
    for id in [open, closed] {
        firm.people(PeopleChange::Erase(ann(), ErasureStep::Namespace(id)));
    }
    assert_eq!([open, closed].map(|id| head(&firm.bench.kv, id).is_ok()), [true, false]);
}

#[test]
fn a_drive_follows_its_mount_only_out_of_its_owners_home() {
    let mut firm = Firm::at(LEVEL_NEWEST);
    let [inner, drive] = ["/x/d/inner", "/x/d"].map(|path| firm.folder(path));
    for owner in ["admin/bob", "user/ann"] {
        firm.give(drive, owner);
    }
    let are_trashed = |firm: &Firm| [drive, inner].map(|id| trashed(&firm.bench.kv, id).unwrap().is_some());
    assert_eq!(firm.follow(drive), MountPlace::Live);
    firm.write(firm.home, rm("/x", true));
    assert_eq!((firm.follow(drive), are_trashed(&firm)), (MountPlace::Trashed, [true; 2]));
    firm.write(firm.home, Op::Undelete { path: p("/x") });
    assert_eq!((firm.follow(drive), are_trashed(&firm)), (MountPlace::Live, [false; 2]));

    let shared = firm.write(firm.home, share("/x")).namespace.unwrap();
    firm.write(shared, rm("/d", true));
    assert_eq!((firm.follow(drive), are_trashed(&firm)), (MountPlace::Aside, [false; 2]));
    let before = drive_seat(&firm.bench.kv, drive).unwrap().unwrap();
    let mount = before.seat.unwrap();
    firm.drive(DriveChange::Follow { before, mount, place: MountPlace::Gone });
    assert_eq!(firm.owner(drive), "user/ann", "only a drive in the trash is deleted");
}

#[test]
fn a_deleted_team_folder_is_purged_as_a_whole_after_thirty_days_unless_a_part_is_held() {
    let (mut firm, day_ms) = (Firm::at(LEVEL_NEWEST), types::limits::DAY_MS);
    let [folder, inner] = firm.team();
    let is_due = |firm: &Firm, days: u64| {
        let (cluster, now) = (Default::default(), Millis(days * day_ms));
        let terms = crate::namespace::RetentionScanParams {
            cluster,
            only: None,
            instead: None,
            now,
            day_ms,
            window_ms: 0,
        };
        crate::namespace::overdue(&firm.bench.kv, &terms, None)
            .unwrap()
            .0
            .contains(&RetentionCommand::PurgeDeleted(folder))
    };
    let purge = |firm: &mut Firm| {
        firm.ask::<Purged>(NamespaceCommand::Retention(RetentionCommand::PurgeDeleted(folder))).is_ok()
    };
    let are_trashed = |firm: &Firm| {
        [folder, inner].map(|id| crate::namespace::trashed(&firm.bench.kv, id).unwrap().is_some())
    };
    firm.change_team(folder, TeamChange::Delete);
    assert_eq!((are_trashed(&firm), is_due(&firm, 29), is_due(&firm, 31)), ([true; 2], false, true));
    firm.change_team(folder, TeamChange::Restore);
    assert_eq!((are_trashed(&firm), is_due(&firm, 31), purge(&mut firm)), ([false; 2], false, false));

    firm.people(PeopleChange::SetLegalHold(SetLegalHold { namespace: inner, reason: Some("case".into()) }));
    firm.change_team(folder, TeamChange::Delete);
    assert_eq!((is_due(&firm, 31), purge(&mut firm)), (false, false));
    firm.people(PeopleChange::SetLegalHold(SetLegalHold { namespace: inner, reason: None }));
    assert!(purge(&mut firm));
    assert!([folder, inner].iter().all(|id| head(&firm.bench.kv, *id).is_err()));
}

#[test]
fn an_editor_may_link_only_since_the_team_has_allowed_it_and_goes_on_as_a_manager() {
    use crate::namespace::{ReachJudge, ReachPurpose};
    let (mut firm, bob) = (Firm::at(LEVEL_NEWEST), Principal::parse("user/bob").unwrap());
    let ([folder, inner], who) = (firm.team(), Accessor::of(bob.clone(), []));
    let grant = |firm: &mut Firm, role| {
        let changes = vec![(bob.clone(), Some(role))];
        firm.people(PeopleChange::ChangeAccess { namespace: folder, changes, until: None, partly: false });
    };
    let since = |firm: &Firm| {
        let (judge, now) =
            (ReachJudge { state: &firm.bench.kv, who: &who, now: Millis(0) }, Millis(firm.bench.index));
        judge.since_in(inner, ReachPurpose::Linking(now)).unwrap()
    };
    grant(&mut firm, AccessRole::Editor);
    assert_eq!(since(&firm), None, "a team of an earlier release");
    firm.change_team(folder, TeamChange::EditorLinks(true));
    let first = since(&firm).unwrap();
    [false, true].into_iter().for_each(|is_on| firm.change_team(folder, TeamChange::EditorLinks(is_on)));
    let second = since(&firm).unwrap();
    assert!(second > first, "links from before the break stay paused");
    grant(&mut firm, AccessRole::Manager);
    assert!(since(&firm).unwrap() <= second);
    grant(&mut firm, AccessRole::Viewer);
    assert_eq!(since(&firm), None);
}
