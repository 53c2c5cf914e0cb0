//! Legal holds, the gate for destruction (I-HOLD), and the size of history.

use proto::audit::{Actor, Remember};
use proto::command::{LEVEL_GROWTH, LEVEL_KEEP};
use proto::comments::{CommentChange, CommentCommand};
use proto::drive::Leaving;
use proto::files::FindFile;
use proto::holds::{ChangeHold, Destruction, HeldPeople};
use proto::objects::{BucketChange, Condition, Content, Details, Lock, ObjectOp};
use proto::people::{PeopleChange, PeopleChanged, PeopleCommand};
use proto::protection::{ErasureStep, PartitionRules, SetLegalHold};
use proto::retention::{PurgeItem, RetentionChange};
use proto::rewind::{RewindAction, RewindRequest, Undoing};
use types::{ErrorCode, FeatureLevel, Login, ObjectKey};

use super::*;
use crate::namespace::protection::restored::carry_holds;
use crate::{At, Draft};

/// Ann's namespace.
struct Case(Bench);

fn actor() -> Actor {
    Actor { who: "admin/a".into(), from: None }
}

fn login(name: &str) -> Login {
    Login::parse(name).unwrap()
}

fn words() -> Manifest {
    Manifest::inline(Bytes::from_static(b"words"))
}

impl Case {
    fn at(level: FeatureLevel) -> Self {
        let mut bench = Bench::new();
        bench.apply_bytes(&Logged::set_level(level)).unwrap();
        Self(bench)
    }

    fn people(&mut self, change: PeopleChange) -> Result<()> {
        self.0
            .ask::<PeopleChanged>(NamespaceCommand::People(Box::new(PeopleCommand {
                actor: actor(),
                change,
            })))
            .map(drop)
    }

    fn place(&mut self, namespace: NamespaceId, reason: &str) {
        self.people(PeopleChange::SetLegalHold(SetLegalHold { namespace, reason: Some(reason.into()) }))
            .unwrap();
    }

    fn lift(&mut self, namespace: NamespaceId, name: Option<&str>) -> Result<()> {
        let name = name.map(str::to_owned);
        self.people(PeopleChange::ChangeHold(ChangeHold {
            namespace,
            name,
            reason: None,
            reserved: Default::default(),
        }))
    }

    fn hold_people(&mut self, version: u64, names: &[&str]) {
        let logins = names.iter().copied().map(login).collect();
        self.0.ask::<()>(NamespaceCommand::HoldPeople(HeldPeople { version, logins })).unwrap();
    }

    fn names_on(&self, id: NamespaceId) -> String {
        let holds = list_holds(&self.0.kv).unwrap().into_iter().filter(|hold| hold.held.id == id);
        holds.map(|hold| hold.name).collect()
    }

    fn share(&mut self, path: &str) -> NamespaceId {
        self.0.ok(mkdirs(path));
        self.0.one(Op::Share { dir: DirRef::Path(p(path)) }).unwrap().namespace.unwrap()
    }

    /// Moves an entry from the top into a shared folder.
    fn move_into(&mut self, folder: NamespaceId, path: &str) {
        let source = Leaving::Entry(p(path), Expect::Any);
        let op = Op::MoveFrom { from: NS, source, target: p(path), replace: Expect::Absent };
        self.ask_at::<Written>(2000, write_of(folder, op)).unwrap().results.remove(0).unwrap();
    }

    fn give_away(&mut self, namespace: NamespaceId) {
        self.0.ask::<()>(NamespaceCommand::SetOwner { namespace, owner: "admin/a".into() }).unwrap();
    }

    fn may_purge(&mut self, namespace: NamespaceId) -> bool {
        self.0.retain(RetentionCommand::Purge { namespace, items: Vec::new() }).is_ok()
    }

    fn comment(&mut self, author: &str, id: u64, change: CommentChange<Manifest>) -> Result<()> {
        let (file, actor) =
            (FindFile { inode: self.0.entry("/f").inode, hint: NS }, format!("user/{author}"));
        self.0.ask(NamespaceCommand::Comment(Box::new(CommentCommand {
            file,
            id,
            actor,
            can_manage: false,
            change,
        })))
    }

    /// Bob begins a thread, and Ann answers twice.
    fn discuss(&mut self) -> InodeId {
        self.0.ok(save("/f", Expect::Any, "1"));
        for (author, id) in [("bob", 1), ("ann", 2), ("ann", 3)] {
            self.comment(author, id, CommentChange::Add(1, words())).unwrap();
        }
        self.0.entry("/f").inode
    }

    /// The id and thread of each comment that is left.
    fn erase_bobs_comments(&mut self, file: InodeId) -> Vec<(u64, u64)> {
        self.people(PeopleChange::Erase(login("bob"), ErasureStep::Comments(file))).unwrap();
        list_comments(&self.0.kv, file).unwrap().iter().map(|comment| (comment.id, comment.thread)).collect()
    }

    /// Skips the row checks, which know only one slot and no buckets.
    fn ask_at<T: serde::de::DeserializeOwned>(&mut self, time: u64, command: NamespaceCommand) -> Result<T> {
        let mut overlay = Overlay::new(&self.0.kv);
        let reply = self
            .0
            .replica
            .apply(&mut overlay, 99, &Stamped { time: Millis(time), command }.encode())
            .unwrap();
        self.0.kv.write(overlay.into_batch(), Durability::Buffered).unwrap();
        answer::decode(&reply)
    }
}

fn write_of(namespace: NamespaceId, op: Op) -> NamespaceCommand {
    let write =
        WriteNamespace { namespace, request: RequestId([200; 16]), mode: Mode::Atomic, ops: vec![op] };
    NamespaceCommand::Write { author: "user/ann".into(), write }
}

#[test]
fn holds_add_up_and_are_lifted_where_they_were_placed() {
    let mut case = Case::at(LEVEL_KEEP);
    let folder = case.share("/d");
    for (id, name) in [(folder, "A"), (NS, "A"), (NS, "B")] {
        case.place(id, name);
    }
    let later = case.share("/later");
    assert_eq!([NS, folder, later].map(|id| case.names_on(id)), ["AB", "ABA", "AB"]);
    assert!(case.lift(NS, None).is_err() && case.lift(later, None).is_err());
    case.lift(NS, Some("A")).unwrap();
    case.lift(NS, None).unwrap();
    assert_eq!([NS, folder, later].map(|id| case.may_purge(id)), [true, false, true]);
}

#[test]
fn an_unnamed_hold_goes_by_its_reason() {
    let mut case = Case::at(LEVEL_GROWTH);
    let folders = [case.share("/a"), case.share("/b")];
    case.place(NS, "A");
    case.place(folders[1], "B");
    case.0.apply_bytes(&Logged::set_level(LEVEL_KEEP)).unwrap();
    let later = case.share("/later");
    case.place(NS, "C");
    case.lift(NS, Some("A")).unwrap();
    assert_eq!([NS, folders[0], folders[1], later].map(|id| case.names_on(id)), ["C", "C", "BC", "C"]);
}

#[test]
fn an_old_hold_gains_what_had_moved_into_it() {
    let mut case = Case::at(LEVEL_GROWTH);
    let [inner, outer, moved] = ["/o/i", "/o", "/x"].map(|path| case.share(path));
    case.place(outer, "A");
    case.move_into(outer, "/x");
    assert!(case.may_purge(moved), "an old log replays as it did");
    case.0.apply_bytes(&Logged::set_level(LEVEL_KEEP)).unwrap();
    assert!(!case.may_purge(moved));
    case.lift(inner, None).unwrap();
    assert!(!case.may_purge(inner), "it still lies in a held folder");
    case.lift(outer, None).unwrap();
    assert!(list_holds(&case.0.kv).unwrap().is_empty());
}

#[test]
fn a_hold_covers_the_folders_in_it_that_were_given_away() {
    for level in [LEVEL_GROWTH, LEVEL_KEEP] {
        let mut case = Case::at(level);
        let [deep, given, outer, other] = ["/o/i/j", "/o/i", "/o", "/x"].map(|path| case.share(path));
        case.give_away(given);
        case.give_away(other);
        let copy = Op::Copy { source: p("/x"), version: None, target: p("/mount"), expect: Expect::Absent };
        let write = WriteNamespace {
            namespace: NS,
            request: RequestId([201; 16]),
            mode: Mode::Atomic,
            ops: vec![copy],
        };
        case.ask_at::<Written>(5, NamespaceCommand::Write { author: "user/ann".into(), write }).unwrap();
        case.move_into(outer, "/mount");
        case.place(outer, "A");
        case.0.apply_bytes(&Logged::set_level(LEVEL_KEEP)).unwrap();
        assert_eq!([deep, given, other].map(|id| case.may_purge(id)), [false, false, true]);
        case.lift(outer, None).unwrap();
        assert!(list_holds(&case.0.kv).unwrap().is_empty());
    }
}

#[test]
fn a_folder_whose_mount_returns_from_the_trash_is_held() {
    let mut case = Case::at(LEVEL_KEEP);
    let given = case.share("/i");
    case.give_away(given);
    case.0.ok(rm("/i", true));
    case.place(NS, "A");
    assert!(case.may_purge(given));
    case.0.ok(Op::Undelete { path: p("/i") });
    assert!(!case.may_purge(given));
}

#[test]
fn a_preview_knows_that_nothing_is_rewound_out_of_a_hold() {
    let mut case = Case::at(LEVEL_KEEP);
    let held = case.share("/o");
    case.0.ok(save("/f", Expect::Any, "1"));
    case.move_into(held, "/f");
    case.place(held, "A");
    let request = RewindRequest { namespace: NS, path: p("/"), time: Millis(1500), undoing: Undoing::Own };
    let state = &case.0.kv;
    let scope = rewind_scope(state, (request, "user/ann".into()), &|_| Ok(true), &|_| Ok(true), &|_| {
        Ok(Default::default())
    })
    .unwrap();
    let plan = plan_rewind(state, &scope, None).unwrap();
    let preview = plan.foresee(state, &scope, ("user/ann", Millis(3000))).unwrap();
    assert_eq!((preview.tally.change_count(), preview.tally.of(RewindAction::Skip)), (0, 1));
    assert!(preview.items[0].detail.contains("legal hold"));
}

#[test]
fn nothing_moves_out_of_a_hold_and_what_moves_in_is_held() {
    let mut case = Case::at(LEVEL_KEEP);
    let (held, other) = (case.share("/held"), case.share("/other"));
    case.place(held, "A");
    case.0.retain(RetentionCommand::Set { namespace: other, change: RetentionChange::Hold(true) }).unwrap();
    assert_eq!([NS, other].map(|target| can_move(&case.0.kv, held, target)), [Ok(false), Ok(false)]);
    let source = Leaving::Entry(p("/other"), Expect::Any);
    let op = Op::MoveFrom { from: NS, source, target: p("/other"), replace: Expect::Absent };
    case.0.ask::<Written>(write_of(held, op)).unwrap().results.remove(0).unwrap();
    assert_eq!(case.names_on(other), "A");
}

#[test]
fn a_persons_hold_covers_what_they_get_and_what_they_give_away() {
    let mut case = Case::at(LEVEL_KEEP);
    case.hold_people(2, &["ann"]);
    case.hold_people(1, &[]);
    assert!(!case.may_purge(NS), "an older list changes nothing");
    assert!(case.0.ask::<()>(NamespaceCommand::Delete { namespace: NS, force: true }).is_err());
    assert!(case.people(PeopleChange::Erase(login("ann"), ErasureStep::Namespace(NS))).is_err());
    case.0.ask::<()>(NamespaceCommand::SetOwner { namespace: NS, owner: "admin/a".into() }).unwrap();
    assert_eq!((case.may_purge(NS), case.names_on(NS)), (false, "~ann".to_owned()));
}

#[test]
fn comments_stay_while_their_file_or_author_is_held() {
    let mut case = Case::at(LEVEL_KEEP);
    let file = case.discuss();
    case.hold_people(1, &["bob"]);
    assert!(case.comment("bob", 1, CommentChange::Edit(words())).is_err());
    case.comment("ann", 3, CommentChange::Remove).unwrap();
    case.hold_people(2, &[]);
    case.place(NS, "A");
    assert!(case.comment("ann", 2, CommentChange::Remove).is_err());
    case.comment("ann", 1, CommentChange::Resolve(true)).unwrap();
    case.0.ok(rm("/f", false));
    assert_eq!(case.erase_bobs_comments(file), [(1, 1), (2, 1)], "also in the trash");
}

#[test]
fn an_erasure_spares_the_answers_of_others() {
    for (level, want) in [(LEVEL_GROWTH, vec![]), (LEVEL_KEEP, vec![(2, 2), (3, 2)])] {
        let mut case = Case::at(level);
        let file = case.discuss();
        assert_eq!(case.erase_bobs_comments(file), want);
    }
}

#[test]
fn a_bucket_lasts_as_long_as_its_locks() {
    let mut case = Case::at(LEVEL_GROWTH);
    let (name, tenant) = (NamespaceName::parse("vault").unwrap(), TenantId(2));
    let create = NamespaceCommand::CreateBucket {
        name,
        owner: "admin/a".into(),
        tenant,
        changes: vec![BucketChange::Lockable],
    };
    let namespace: NamespaceId = case.ask_at(1, create).unwrap();
    let put = ObjectOp::Put {
        key: ObjectKey::parse("k").unwrap(),
        condition: Condition::default(),
        content: Content { manifest: words(), receipts: Vec::new() },
        about: Details { lock: Lock { until: Millis(100), ..Lock::default() }, ..Details::default() },
    };
    case.ask_at::<Written>(1, write_of(namespace, Op::Object(Box::new(put))))
        .unwrap()
        .results
        .remove(0)
        .unwrap();
    let delete = || NamespaceCommand::Delete { namespace, force: true };
    assert_eq!(case.ask_at(2, delete()), Ok(()), "an old log replays as it did");

    let mut overlay = Overlay::new(&case.0.kv);
    case.0.replica.apply(&mut overlay, 99, &Logged::set_level(LEVEL_KEEP)).unwrap();
    case.0.kv.write(overlay.into_batch(), Durability::Buffered).unwrap();
    assert!(
        case.ask_at::<Purged>(3, NamespaceCommand::Retention(RetentionCommand::PurgeDeleted(namespace)))
            .is_err()
    );
    case.ask_at::<Purged>(4, NamespaceCommand::Retention(RetentionCommand::Undelete(namespace))).unwrap();
    let count = |time| find_obstacles(&case.0.kv, &Destruction::Tenant(tenant), Millis(time)).unwrap().len();
    assert_eq!([count(99), count(100)], [1, 0]);
    assert_eq!(case.ask_at::<()>(99, delete()).unwrap_err().code(), Some(ErrorCode::ObjectIsLocked));
    assert_eq!(case.ask_at(100, delete()), Ok(()));
}

#[test]
fn a_restore_gets_exactly_the_later_holds() {
    for level in [LEVEL_GROWTH, LEVEL_KEEP] {
        let [then, mut later] = [level; 2].map(|level| {
            let mut case = Case::at(level);
            case.0.ok(mkdir("/d"));
            case.place(NS, "A");
            case
        });
        later.people(PeopleChange::SetLegalHold(SetLegalHold { namespace: NS, reason: None })).unwrap();
        let folder = later.share("/d");
        later.place(folder, "B");
        let mut draft = Draft::new(&then.0.kv, At { index: 0, time: Millis(9), level });
        assert_eq!(
            carry_holds(&mut draft, (&[&later.0.kv], &Default::default()), &|_| true).unwrap().len(),
            2
        );
        let found = list_holds(&draft).unwrap().into_iter().map(|hold| (hold.placed_on, hold.name));
        assert_eq!(Vec::from_iter(found), [(NS, "B".to_owned())]);
    }
}

#[test]
fn history_counts_once_what_no_present_file_needs() {
    let mut case = Case::at(LEVEL_KEEP);
    case.0
        .ask::<()>(NamespaceCommand::Protect(PartitionRules {
            version: 1,
            is_protected: true,
            audits_reads: false,
        }))
        .unwrap();
    let sizes = |case: &Case, owner: &str| {
        let found = history_content(&case.0.kv, NS.slot(), owner).unwrap();
        (found.bytes(false), found.bytes(true))
    };
    case.0.ok(mkdir("/d"));
    for (path, content) in
        [("/f", "1"), ("/f", "22"), ("/f", "22"), ("/f", "1"), ("/d/g", "4444"), ("/d/g", "88888888")]
    {
        case.0.ok(save(path, Expect::Any, content));
    }
    let items = vec![PurgeItem::Removed(case.0.one(rm("/d", true)).unwrap().seq)];
    assert_eq!([sizes(&case, "user/ann"), sizes(&case, "user/bob")], [(14, 0), (0, 0)]);
    case.0.retain(RetentionCommand::Purge { namespace: NS, items }).unwrap();
    let release = releases(&case.0.kv, NS.slot(), "user/ann", Millis(1)).unwrap().remove(0);
    for (version, held, want) in [(1, "ann", (2, 12)), (2, "bob", (2, 0))] {
        case.hold_people(version, &[held]);
        case.0.retain(release.clone()).unwrap();
        assert_eq!(sizes(&case, "user/ann"), want);
    }
}

/// I-AUDIT.
#[test]
fn an_entry_is_committed_with_its_change_and_delivered_once() {
    let mut case = Case::at(LEVEL_KEEP);
    let entry = |action: &str| Remember { actor: actor(), action: action.into(), target: String::new() };
    for action in ["deleted", "refused"] {
        let delete = NamespaceCommand::Delete { namespace: NS, force: true };
        let done = case.ask_at::<()>(1, NamespaceCommand::Audited(entry(action).into(), delete.into()));
        assert_eq!(done.is_ok(), action == "deleted");
    }
    for (number, time, action) in [(7, 5, "first"), (7, 5, "again"), (8, 4, "next"), (2, 9, "restored")] {
        case.ask_at::<()>(1, NamespaceCommand::DeliverAudit(number, entry(action).at(Millis(time)).into()))
            .unwrap();
    }
    let actions = list_audit_events(&case.0.kv, 0).unwrap().events.into_iter().map(|(_, event)| event.action);
    assert_eq!(Vec::from_iter(actions), ["deleted", "first", "next", "restored"]);
}
