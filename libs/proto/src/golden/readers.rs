//! Golden encodings of the commands that decide who reads what, of feature level 17.

use types::{DeviceId, GroupName, Login, Principal};

use super::people::people;
use super::*;
use crate::conflicts::LosingEdit;
use crate::known::{KnownChange, KnownEdit, KnownFolder, Pairing, SyncingApp};
use crate::marks::{ChangeMarks, MarkChange};
use crate::people::PeopleChange;
use crate::seen::Seen;
use crate::sharing::{Accessor, FoundTeam, SharingChange};

#[test]
fn readers_commands_are_frozen() {
    let (path, login) = (Path::parse("/a").unwrap(), Login::parse("ann").unwrap());
    let (id, inode, ann) = (NamespaceId(1), InodeId(2), Principal::User(login.clone()));
    let write = |op| {
        let write =
            WriteNamespace { namespace: id, request: RequestId([0; 16]), mode: Mode::Atomic, ops: vec![op] };
        NamespaceCommand::Write { author: "a".into(), write }
    };
    let edit = Box::new(LosingEdit {
        device: "d".into(),
        authors: vec!["a".into()],
        attributes: Attributes::default(),
        manifest: Manifest::inline(Bytes::from_static(b"x")),
        receipts: Vec::new(),
    });
    let (conflict, commit) = (VersionId(3), Some(Expect::Absent));
    let who = Accessor {
        is_guest: true,
        ..Accessor::of(ann.clone(), [(GroupName::parse("g").unwrap(), Millis(4))])
    };
    let sharing = |name, change| people(name, PeopleChange::Sharing(change));
    let app = SyncingApp { login: login.clone(), device: DeviceId(5) };
    let known = |name, change| people(name, PeopleChange::ChangeKnown(app.clone(), change));
    let pairing = Pairing { namespace: id, seen: Seen(Millis(6)) };
    let waiting = KnownFolder::Waiting { pairing, since: Millis(7), has_lapsed: true };
    let edits =
        [(KnownFolder::Plain(inode), KnownFolder::Approved(pairing)), (KnownFolder::Doubtful, waiting)]
            .map(|(old, new)| KnownEdit { path: path.clone(), old: Some(old), new: Some(new) });
    let lost = ChangeMarks { login: login.clone(), change: MarkChange::Lost(id, Some(path.clone())) };
    let lines = [
        command(
            "closed",
            write(Op::MkdirClosed { path: path.clone(), like: id, attributes: Attributes::default() }),
        ),
        command(
            "arrive",
            NamespaceCommand::AsAccessor(who, Box::new(write(Op::Arrive { path: path.clone() }))),
        ),
        command("conflict", write(Op::RecordConflict { path: path.clone(), file: inode, edit })),
        command(
            "resolve",
            write(Op::ResolveConflict { holder: inode, conflict, path: path.clone(), commit }),
        ),
        hex("conflicted", &record(Change::Conflicted { holder: inode, conflict })),
        sharing(
            "found",
            SharingChange::FoundTeam(FoundTeam { folder: id, team: login.clone(), founded: Millis(8) }),
        ),
        sharing("name", SharingChange::Name(crate::sharing::NameFolder(id, "n".into()))),
        sharing("tie", SharingChange::Tie { item: inode, team: Some(id), people: vec![login] }),
        sharing("history", SharingChange::OpenHistory(id, vec![ann])),
        known("note", KnownChange::Note(edits.into())),
        known("migrate", KnownChange::Migrate(vec![(path.clone(), pairing)])),
        known("allow", KnownChange::Allow(path)),
        people("lost", PeopleChange::ChangeMarks(lost)),
    ];
    expect![[r#"
        closed 010111000000010001010161011000000000000000000000000000000000000111010161010000000000
        arrive 0101110000000100011e0208757365722f616e6e000767726f75702f6704010000010161011000000000000000000000000000000000000112010161
        conflict 0101110000000100010101610110000000000000000000000000000000000001130101610201640101610000000000010100017800
        resolve 01011100000001000101016101100000000000000000000000000000000000011402030101610101
        conflicted 01000102016106022f6e090203
        found 0101110000000100010408757365722f616e6e01000a00000121000103616e6e08
        name 0101110000000100010408757365722f616e6e01000a000001210301016e
        tie 0101110000000100010408757365722f616e6e01000a00000121010201010103616e6e
        history 0101110000000100010408757365722f616e6e01000a0000012102010108757365722f616e6e
        note 0101110000000100010408757365722f616e6e01000a0000012203616e6e050002010161010002010101060101610102010301060701
        migrate 0101110000000100010408757365722f616e6e01000a0000012203616e6e0501010101610106
        allow 0101110000000100010408757365722f616e6e01000a0000012203616e6e0502010161
        lost 0101110000000100010408757365722f616e6e01000a0000011503616e6e050101010161
    "#]].assert_eq(&lines.concat());
}
