//! Rewinds (I-REWIND), and the purges that they can undo (I-WINDOW).

use std::collections::BTreeMap;

use proptest::collection::vec;
use proto::audit::Actor;
use proto::command::LEVEL_REWIND;
use proto::drive::Leaving;
use proto::people::{PeopleChange, PeopleCommand};
use proto::protection::{Alarm, AlarmChange, AlarmKind, ErasureStep, PartitionRules, SetLegalHold};
use proto::retention::PurgeItem;
use proto::rewind::{RewindAction, RewindCommand, RewindJob, RewindPreview, RewindRequest, Undoing};
use types::DeviceId;

use super::*;
use crate::namespace::sharing::nesting::nested_at;

mod guesses;

/// A drive whose changes are each a millisecond later than the last.
struct Timed(Bench);

impl Timed {
    fn new() -> Self {
        let mut bench = Bench::new();
        bench.apply_bytes(&Logged::set_level(LEVEL_REWIND)).unwrap();
        let rules = PartitionRules { version: 1, is_protected: true, audits_reads: false };
        bench.ask::<()>(NamespaceCommand::Protect(rules)).unwrap();
        Self(bench)
    }

    fn now(&self) -> Millis {
        Millis(self.0.index)
    }

    fn ask<T: serde::de::DeserializeOwned>(&mut self, command: NamespaceCommand) -> Result<T> {
        answer::decode(&self.0.apply(command, self.0.index + 1))
    }

    fn request(&self) -> RequestId {
        RequestId(u128::from(self.0.index).to_le_bytes())
    }

    /// Applies a change as one of a person's devices.
    fn write_in(&mut self, namespace: NamespaceId, (author, device): (&str, u64), op: Op) -> Result<()> {
        let write = WriteNamespace { namespace, request: self.request(), mode: Mode::Atomic, ops: vec![op] };
        let write = NamespaceCommand::Write { author: author.into(), write };
        self.ask::<Written>(NamespaceCommand::OnDevice(DeviceId(device), Box::new(write)))?
            .results
            .remove(0)
            .map(drop)
    }

    fn write(&mut self, who: (&str, u64), op: Op) {
        self.write_in(NS, who, op).unwrap();
    }

    /// The namespace that lists a path, and the path there.
    fn resolve(&self, path: &str) -> (NamespaceId, String) {
        let (mut id, mut inner) = (NS, String::new());
        for name in path[1..].split('/') {
            if let Some(mount) =
                stat(&self.0.kv, id, &p(&format!("/{inner}"))).ok().and_then(|(entry, _)| entry.mount())
            {
                (id, inner) = (mount, String::new());
            }
            inner += &format!("/{name}");
        }
        (id, inner)
    }

    /// The kind and size of every entry, through shared folders. A copy of a mount is only a link, which may lead to a
    /// folder around it.
    fn tree(&self) -> BTreeMap<String, String> {
        let (mut found, mut todo) = (BTreeMap::new(), vec![(NS, String::new(), String::new())]);
        while let Some((namespace, top, dir)) = todo.pop() {
            let request = ListDir {
                view: View { namespace, freshness: Freshness::Stale },
                ..question(&format!("/{dir}"))
            };
            for entry in list_dir(&self.0.kv, &request).unwrap().entries {
                let (inner, path) = (format!("{dir}/{}", entry.name), format!("{top}{dir}/{}", entry.name));
                todo.extend(
                    entry
                        .mount()
                        .filter(|id| nested_at(&self.0.kv, entry.inode, *id).unwrap().is_some())
                        .map(|id| (id, path.clone(), String::new()))
                        .or(entry.is_dir().then(|| (namespace, top.clone(), inner))),
                );
                found.insert(path, if entry.is_folder() { "folder".into() } else { entry.size.to_string() });
            }
        }
        found
    }

    fn show(&self) -> String {
        Vec::from_iter(self.tree().iter().map(|(path, what)| format!("{path}={what}"))).join(" ")
    }

    /// Rewinds in batches of a size, planning anew for each, as a new leader would.
    fn rewind(&mut self, path: &str, time: Millis, undoing: Undoing, batch: usize) -> (u64, RewindPreview) {
        let request = RewindRequest { namespace: NS, path: p(path), time, undoing };
        let scope = rewind_scope(&self.0.kv, (request, ANN.0.into()), &|_| Ok(true), &|_| Ok(true), &|_| {
            Ok(Default::default())
        })
        .unwrap();
        let preview = plan_rewind(&self.0.kv, &scope, None).unwrap().preview;
        let begin = RewindCommand::Begin {
            scope: scope.clone(),
            request: self.request(),
            by: Actor { who: ANN.0.into(), from: None },
        };
        let RewindJob { id, .. } = self.ask(NamespaceCommand::Rewind(NS, Box::new(begin))).unwrap();
        for round in 0.. {
            let mut steps = plan_rewind(&self.0.kv, &scope, Some(id)).unwrap().steps;
            if steps.is_empty() {
                break;
            }
            assert!(round < 200, "a rewind ends: {steps:?}");
            // A step that only makes way is planned together with the one that it serves.
            steps.truncate(
                steps
                    .iter()
                    .skip(batch - 1)
                    .position(|(_, action)| action.is_some())
                    .map_or(usize::MAX, |at| at + batch),
            );
            self.ask::<bool>(NamespaceCommand::Rewind(
                NS,
                Box::new(RewindCommand::Advance { id, steps, left: 0 }),
            ))
            .unwrap();
        }
        self.0.apply(
            NamespaceCommand::Rewind(NS, Box::new(RewindCommand::End(id, RewindPreview::default()))),
            self.0.index + 1,
        );
        (id, preview)
    }

    fn purge_all(&mut self, namespace: NamespaceId) {
        let trash = list_trash(&self.0.kv, namespace, &Path::root(), None, 100).unwrap().removed;
        let items = trash.iter().map(|removed| PurgeItem::Removed(removed.seq)).collect();
        self.ask::<Purged>(NamespaceCommand::Retention(RetentionCommand::Purge { namespace, items }))
            .unwrap();
    }

    /// Attempts a change; many are refused.
    fn attempt(&mut self, (kind, first, second, size): &Attempt) {
        let ((from, source), (id, target)) = (self.resolve(first), self.resolve(second));
        let op = match kind {
            0 | 1 => mkdir(&target),
            2..=4 => save(&target, Expect::Any, &"123456789"[..*size]),
            5 => rm(&target, true),
            6..=8 if from == id => {
                replace(&source, &target, if *kind == 6 { Expect::Any } else { Expect::Absent })
            }
            6..=8 => {
                let source = Leaving::Entry(p(&source), Expect::Any);
                Op::MoveFrom { from, source, target: p(&target), replace: Expect::Absent }
            }
            9 => Op::Undelete { path: p(&target) },
            10 => Op::Share { dir: DirRef::Path(p(&target)) },
            11 => Op::Copy { source: p(&source), version: None, target: p(&target), expect: Expect::Absent },
            _ => return self.purge_all(id),
        };
        let _ = self.write_in(id, ANN, op);
    }
}

type Attempt = (u8, String, String, usize);

const ANN: (&str, u64) = ("user/ann", 1);
const ANNS_PHONE: (&str, u64) = ("user/ann", 2);
const BOB: (&str, u64) = ("user/bob", 3);

fn attempts() -> impl Strategy<Value = Vec<Attempt>> {
    let path = || "/[abc]|/[ab]/[ab]|/[ab]/[ab]/[ab]";
    vec((0..13u8, path(), path(), 1..9usize), 0..40)
}

proptest! {
    #[test]
    fn a_rewind_brings_any_tree_back_and_can_be_undone(before in attempts(), after in attempts(), batch in prop::sample::select(vec![1, 3, 1000])) {
        let mut drive = Timed::new();
        before.iter().for_each(|attempt| drive.attempt(attempt));
        let (then, time) = (drive.tree(), drive.now());
        after.iter().for_each(|attempt| drive.attempt(attempt));
        let now = drive.tree();
        let (id, preview) = drive.rewind("/", time, Undoing::Own, batch);
        prop_assert_eq!(&drive.tree(), &then, "{:?}", preview);
        let (_, preview) = drive.rewind("/", time, Undoing::Rewind(id), batch);
        prop_assert_eq!(&drive.tree(), &now, "{:?}", preview);
    }
}

/// A folder in which Ann's laptop has damaged everything, and others have worked on.
fn damaged() -> (Timed, Millis) {
    let mut drive = Timed::new();
    drive.write(ANN, mkdir("/d"));
    ["/d/a", "/d/b", "/d/c", "/outside"]
        .into_iter()
        .for_each(|path| drive.write(ANN, save(path, Expect::Any, "1")));
    let time = drive.now();
    ["/d/a", "/d/b", "/d/note", "/outside"]
        .into_iter()
        .for_each(|path| drive.write(ANN, save(path, Expect::Any, "22")));
    drive.write(BOB, save("/d/b", Expect::Any, "333"));
    drive.write(BOB, save("/d/bobs", Expect::Any, "333"));
    drive.write(BOB, rm("/d/c", false));
    drive.write(ANNS_PHONE, save("/d/photo", Expect::Any, "4444"));
    drive.purge_all(NS);
    (drive, time)
}

#[test]
fn only_the_changes_that_were_asked_for_are_undone() {
    for (undoing, want) in [
        (Undoing::Own, "/d/a=1 /d/b=3 /d/bobs=3 /d/c=1"),
        (Undoing::Everyone, "/d/a=1 /d/b=1 /d/c=1"),
        (Undoing::Device(DeviceId(ANN.1)), "/d/a=1 /d/b=3 /d/bobs=3 /d/photo=4"),
        (Undoing::Person(BOB.0.into()), "/d/a=2 /d/b=2 /d/c=1 /d/note=2 /d/photo=4"),
    ] {
        let (mut drive, time) = damaged();
        let (_, preview) = drive.rewind("/d", time, undoing.clone(), 1000);
        assert_eq!(drive.show(), format!("/d=folder {want} /outside=2"), "{undoing:?}");
        assert_eq!(preview.tally.of(RewindAction::Skip), 0);
    }
}

#[test]
fn a_rewind_of_one_author_names_only_what_is_left_of_theirs() {
    for (undoing, want) in [
        (Undoing::Device(DeviceId(ANN.1)), &["/d/b"][..]),
        (Undoing::Device(DeviceId(ANNS_PHONE.1)), &[][..]),
        (Undoing::Person(BOB.0.into()), &[][..]),
    ] {
        let (mut drive, time) = damaged();
        let (_, preview) = drive.rewind("/d", time, undoing.clone(), 1000);
        let kept = preview.items.iter().filter(|item| item.action == RewindAction::Keep);
        assert_eq!(Vec::from_iter(kept.map(|item| item.path.as_str())), want, "{undoing:?}");
    }
}

#[test]
fn what_was_undone_before_a_colleagues_edit_is_not_left() {
    let (mut drive, bob) = (Timed::new(), Undoing::Person(BOB.0.into()));
    drive.write(ANN, save("/f", Expect::Any, "1"));
    let time = drive.now();
    drive.write(BOB, save("/f", Expect::Any, "22"));
    let (id, _) = drive.rewind("/", time, bob.clone(), 1000);
    drive.write(ANN, save("/f", Expect::Any, "333"));
    let kept =
        [bob, Undoing::Rewind(id)].map(|it| drive.rewind("/", time, it, 1000).1.tally.of(RewindAction::Keep));
    assert_eq!(kept, [0, 1]);
}

#[test]
fn a_folder_that_holds_a_colleagues_work_stays() {
    let mut drive = Timed::new();
    let time = drive.now();
    drive.write(ANN, mkdir("/new"));
    drive.write(ANN, save("/new/anns", Expect::Any, "1"));
    drive.write(BOB, save("/new/bobs", Expect::Any, "22"));
    drive.rewind("/", time, Undoing::Own, 1000);
    assert_eq!(drive.show(), "/new=folder /new/bobs=2");
}

#[test]
fn a_purged_version_is_hidden_at_once_and_still_rewound_to() {
    let mut drive = Timed::new();
    drive.write(ANN, save("/f", Expect::Any, "1"));
    let time = drive.now();
    drive.write(ANN, save("/f", Expect::Any, "22"));
    let items = vec![PurgeItem::Version(drive.0.entry("/f").inode, VersionId(1))];
    drive
        .ask::<Purged>(NamespaceCommand::Retention(RetentionCommand::Purge { namespace: NS, items }))
        .unwrap();
    assert_eq!(list_versions(&drive.0.kv, NS, &p("/f"), None, 10).unwrap().versions.len(), 1);
    assert_eq!(scan_hidden(&drive.0.kv, b"", |_| false).unwrap().count, 1);
    drive.rewind("/f", time, Undoing::Own, 1000);
    assert_eq!(drive.show(), "/f=1");
}

#[test]
fn a_purge_during_a_rewind_does_not_defeat_it() {
    let mut drive = Timed::new();
    ["/changed", "/removed"].into_iter().for_each(|path| drive.write(ANN, save(path, Expect::Any, "1")));
    let request =
        RewindRequest { namespace: NS, path: Path::root(), time: drive.now(), undoing: Undoing::Own };
    drive.write(ANN, save("/changed", Expect::Any, "22"));
    drive.write(ANN, rm("/removed", false));
    let scope = rewind_scope(&drive.0.kv, (request, ANN.0.into()), &|_| Ok(true), &|_| Ok(true), &|_| {
        Ok(Default::default())
    })
    .unwrap();
    let begin = RewindCommand::Begin {
        scope: scope.clone(),
        request: drive.request(),
        by: Actor { who: ANN.0.into(), from: None },
    };
    let RewindJob { id, .. } = drive.ask(NamespaceCommand::Rewind(NS, Box::new(begin))).unwrap();
    let steps = plan_rewind(&drive.0.kv, &scope, Some(id)).unwrap().steps;
    let items = vec![PurgeItem::Version(drive.0.entry("/changed").inode, VersionId(1))];
    drive
        .ask::<Purged>(NamespaceCommand::Retention(RetentionCommand::Purge { namespace: NS, items }))
        .unwrap();
    drive.purge_all(NS);
    drive
        .ask::<bool>(NamespaceCommand::Rewind(NS, Box::new(RewindCommand::Advance { id, steps, left: 0 })))
        .unwrap();
    assert_eq!(drive.show(), "/changed=1 /removed=1");
}

#[test]
fn rewind_rows_are_frozen() {
    let (mut drive, time) = damaged();
    let (slot, login) = (NS.slot(), types::Login::parse("eve").unwrap());
    let (device, author, example, kind) = (DeviceId(2), "a".into(), "e".into(), AlarmKind::Encryption);
    let alarm = Alarm {
        namespace: NS,
        device,
        author,
        kind,
        since: time,
        raised: time,
        count: 5,
        example,
        is_dismissed: false,
    };
    let items = vec![PurgeItem::Version(drive.0.entry("/outside").inode, VersionId(1))];
    drive
        .ask::<Purged>(NamespaceCommand::Retention(RetentionCommand::Purge { namespace: NS, items }))
        .unwrap();
    drive.rewind("/d/a", time, Undoing::Own, 1000);
    for change in [
        PeopleChange::ChangeAlarm { slot, owner: ANN.0.into(), change: AlarmChange::Raise(alarm) },
        PeopleChange::SetLegalHold(SetLegalHold { namespace: NS, reason: Some("r".into()) }),
        PeopleChange::Erase(login, ErasureStep::Account),
    ] {
        drive.0.apply(
            NamespaceCommand::People(Box::new(PeopleCommand {
                actor: Actor { who: "w".into(), from: None },
                change,
            })),
            99,
        );
    }
    let mut lines = String::new();
    let show = &mut |key: &[u8], value: &[u8]| {
        if b"():;<=>./".contains(&key[2]) {
            lines += &format!("{} {} = {}\n", key[2] as char, types::hex(key), types::hex(value));
        }
        std::ops::ControlFlow::Continue(())
    };
    kv::Read::scan(&drive.0.kv, b"", b"", kv::Order::Forward, show).unwrap();
    expect_test::expect![[r#"
        ; 0d533b00657665 = 010100
        ( 3d9b28000000000000060000000000000001 = 01010012818080808080c0cd3d0100868080808080c0cd3d010008757365722f616e6e080a00000000000101000131
        ( 3d9b2801000000000001000000000000000c = 01010011818080808080c0cd3d01010c828080808080c0cd3d042f642f63858080808080c0cd3d0101070120d63bd9a826af91c1fea371965a64e11ee20f13e46b5f52c59901136605b3a487000a00000000000f08757365722f626f6200
        ) 3d9b29757365722f616e6e000000000000000002 = 010100818080808080c0cd3d02016100080805016500
        : 3d9b3a000000000001 = 0101000172017763
        < 3d9b3c0000000000010000000000000000 = 01010001818080808080c0cd3d
        < 3d9b3c0000000000010000000000000001 = 0101000101
        < 3d9b3c000000000001000000000000000a = 0101000103
        < 3d9b3c000000000001000000000000000d = 0101000102
        < 3d9b3c000000000001000000000000000e = 01010001818080808080c0cd3d
        = 3d9b3d000000000001c264fffffffffffe = 010100818080808080c0cd3d1012000000000000000000000000000000818080808080c0cd3d0201640161080008757365722f616e6e01818080808080c0cd3d050d0108757365722f616e6e13011501000000000000000000
        . ffff2e0000000000000000 = 0101008a412a1aacd98031cb7af562a9e5bf18104fd8bf00e3b417271c394c323722d2
        . ffff2e0000000000000001 = 010100b527375b4e44c299d2fd9159f4dbd0e7a1c91ef5b91ba0efb3b17bde6025d9d8
        . ffff2e0000000000000002 = 01010047f89848d9c6878636fac5a4bb2072a488eff4b05c7265a38dce76741f2938d8
        . ffff2e0000000000000003 = 01010070aaa46287326bcea35ab88e4185c1954ba25592044b5ea723eda68ce3e79971
        / ffff2f = 01010000000000000000000000000000000000000000000000000000000000000000000070aaa46287326bcea35ab88e4185c1954ba25592044b5ea723eda68ce3e79971
        > ffff3e = 010100010100
    "#]].assert_eq(&lines);
    crate::digest_of(proto::map::PartitionKind::Tree, &drive.0.kv).unwrap();
}
