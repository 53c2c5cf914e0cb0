//! Golden encodings of the commands that decide who reads what, of feature level 17.

use types::{DeviceId, GroupName, Login, Principal};

use super::people::people;
use super::*;
use crate::conflicts::LosingEdit;
use crate::gifts::{DriveChange, DriveSeat, MountPlace};
use crate::known::{KnownChange, KnownEdit, KnownFolder, Pairing, SyncingApp};
use crate::links::{LinkInfo, LinkTerms};
use crate::marks::{ChangeMarks, MarkChange};
use crate::people::PeopleChange;
use crate::seen::Seen;
use crate::shares::AccessRole;
use crate::sharing::{Accessor, FoundTeam, SharingChange};
use crate::teams::{ChangeTeam, ClaimName, ReceiveLink, TeamChange};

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
            "accessor",
            NamespaceCommand::AsAccessor(who, Box::new(write(Op::Undelete { path: path.clone() }))),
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
        accessor 0101110000000100011e0208757365722f616e6e000767726f75702f6704010000010161011000000000000000000000000000000000000107010161
        conflict 0101110000000100010101610110000000000000000000000000000000000001120101610201640101610000000000010100017800
        resolve 01011100000001000101016101100000000000000000000000000000000000011302030101610101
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

#[test]
fn drive_commands_are_frozen() {
    let (drive, mount, owner) = (NamespaceId(1), InodeId(2), Login::parse("ann").unwrap());
    let before = DriveSeat { drive, owner, seat: Some(mount), is_trashed: true };
    let changes = [
        DriveChange::HandOver(drive, "o".into()),
        DriveChange::Part(drive),
        DriveChange::Seat { mount, drive, is_live: true },
        DriveChange::Follow { before, mount, place: MountPlace::Gone },
    ];
    let want: [&[u8]; 4] =
        [b"\0\x01\x01o", b"\x01\x01", b"\x02\x02\x01\x01", b"\x03\x01\x03ann\x01\x02\x01\x02\x03"];
    for (change, want) in changes.iter().zip(want) {
        assert_eq!(&crate::encode_plain(change)[..], want);
    }
}

#[test]
fn team_life_commands_are_frozen() {
    let (folder, heir) = (NamespaceId(1), Login::parse("ann").unwrap());
    let name = NamespaceName::parse("sales").unwrap();
    let team = |label, change| {
        command(label, NamespaceCommand::Drive(DriveChange::Team(ChangeTeam(folder, change))))
    };
    let claim = ClaimName { name: name.clone(), folder, replaces: Some(NamespaceId(2)) };
    let info = LinkInfo {
        id: DeviceId(3),
        namespace: folder,
        inode: InodeId(4),
        is_file: true,
        role: AccessRole::Viewer,
        has_password: true,
        name: "n".into(),
        created: Millis(5),
        expires: Some(Millis(6)),
        download_limit: Some(7),
        download_count: 2,
    };
    let link = ReceiveLink {
        heir: heir.clone(),
        info,
        hash: [8; 32],
        password: Some("p".into()),
        terms: LinkTerms { message: "m".into(), recipient: None },
        salt: Some(9),
        granted: Millis(10),
    };
    let lines = [
        team("archive", TeamChange::Archive),
        team("delete", TeamChange::Delete),
        team("restore", TeamChange::Restore),
        team("editors", TeamChange::EditorLinks(true)),
        team("bucket", TeamChange::Bucket(name)),
        command("claim", NamespaceCommand::Drive(DriveChange::Claim(claim))),
        people("receive", PeopleChange::Sharing(SharingChange::ReceiveLink(Box::new(link)))),
        people("pass", PeopleChange::Sharing(SharingChange::PassLink(DeviceId(3), DeviceId(11), heir))),
    ];
    expect![[""]].assert_eq(&lines.concat());
}
