//! Golden encodings of the commands of feature level 13.

use types::{DeviceId, Login, Slot};

use super::*;
use crate::archive::{ArchiveChange, ArchivePlace, ArchiveRetention, DrillReport};
use crate::audit::Actor;
use crate::namespace::Place;
use crate::people::PeopleChange;
use crate::protection::{Alarm, AlarmChange, AlarmKind, ErasureStep, ProtectionSettings, SetLegalHold};
use crate::retention::RetentionCommand;
use crate::rewind::{
    RewindAction, RewindCommand, RewindItem, RewindPreview, RewindRequest, RewindScope, RewindStep,
    RewindTally, RewindVolume, Undoing,
};

const ID: NamespaceId = NamespaceId(1);

fn rewinds() -> Vec<RewindCommand> {
    let (inode, place) = (InodeId(3), || Place { dir: InodeId(4), name: types::Name::parse("n").unwrap() });
    let begin = |undoing| {
        let request = RewindRequest { namespace: ID, path: Path::root(), time: Millis(5), undoing };
        let volumes = vec![RewindVolume { id: ID, after: Seq(6), head: Seq(7), may_recover: true }];
        let (scope, by) =
            (RewindScope { request, own: "o".into(), volumes }, Actor { who: "w".into(), from: None });
        RewindCommand::Begin { scope, request: RequestId([8; 16]), by }
    };
    let steps = [
        RewindStep::Recover(Bytes::from_static(b"k")),
        RewindStep::Trash(inode, VersionId(2)),
        RewindStep::Move(inode, place(), place()),
        RewindStep::Restore(ID, Seq(6), place()),
        RewindStep::Revert { inode, newest: VersionId(2), version: VersionId(1), attributes: None },
    ];
    let steps = steps.into_iter().cycle().zip(RewindAction::ALL.map(Some)).collect();
    let items = vec![RewindItem { action: RewindAction::Skip, path: "p".into(), detail: "d".into() }];
    let end = RewindCommand::End(9, RewindPreview { tally: RewindTally([1, 2, 3, 4, 5, 6, 7, 8]), items });
    let whose = [
        Undoing::Own,
        Undoing::Everyone,
        Undoing::Person("p".into()),
        Undoing::Device(DeviceId(2)),
        Undoing::Rewind(9),
    ];
    whose.map(begin).into_iter().chain([RewindCommand::Advance { id: 9, steps, left: 10 }, end]).collect()
}

fn people_changes() -> Vec<PeopleChange> {
    let (device, author, example) = (DeviceId(2), "a".into(), "e".into());
    let (kind, since, raised) = (AlarmKind::Deletion, Millis(3), Millis(4));
    let alarm =
        Alarm { namespace: ID, device, author, kind, since, raised, count: 5, example, is_dismissed: true };
    let alarms = [AlarmChange::Raise(alarm), AlarmChange::Dismiss(device), AlarmChange::End(device)];
    let alarms =
        alarms.map(|change| PeopleChange::ChangeAlarm { slot: Slot::default(), owner: "o".into(), change });
    let steps = [
        ErasureStep::Account,
        ErasureStep::Namespace(ID),
        ErasureStep::Memberships(TenantId(6)),
        ErasureStep::Comments(InodeId(7)),
    ];
    let hold = PeopleChange::SetLegalHold(SetLegalHold { namespace: ID, reason: Some("r".into()) });
    let reads = PeopleChange::NoteReads("a".into(), vec![("t".into(), "d".into())]);
    alarms
        .into_iter()
        .chain(steps.map(|step| PeopleChange::Erase(Login::parse("ann").unwrap(), step)))
        .chain([hold, reads])
        .collect()
}

#[test]
fn rewind_commands_are_frozen() {
    let settings =
        ProtectionSettings { version: 1, window_ms: 2, earlier: Some((3, Millis(4))), audits_reads: true };
    let place = ArchivePlace { location: "l".into(), variables: Bytes::from_static(b"v") };
    let report = DrillReport {
        started: Millis(1),
        target: Millis(2),
        rto_ms: 3,
        objects: 4,
        problem: Some("p".into()),
        ..Default::default()
    };
    let changes = [
        ArchiveChange::Target(Some((place, ArchiveRetention::default()))),
        ArchiveChange::Refilled,
        ArchiveChange::Drilled(report),
    ];
    let release = RetentionCommand::Release {
        slot: Slot::default(),
        rows: vec![(Bytes::from_static(b"k"), Millis(5))],
    };
    let undelete = NamespaceCommand::Retention(RetentionCommand::Undelete(ID));
    let mut lines = vec![
        command("protect", RootCommand::Protect(settings)),
        command("rules", NamespaceCommand::Protect(settings.rules_at(Millis(0)))),
        command("release", NamespaceCommand::Retention(release)),
        command("on device", NamespaceCommand::OnDevice(DeviceId(2), Box::new(undelete))),
    ];
    lines.extend(changes.map(|change| command("archive", RootCommand::Archive(change))));
    lines.extend(
        rewinds().into_iter().map(|rewind| command("rewind", NamespaceCommand::Rewind(ID, Box::new(rewind)))),
    );
    lines.extend(people_changes().iter().map(|change| hex("people", change)));
    expect![[r#"
        protect 01010d0000000100010d010201030401
        rules 01010d00000001000112010101
        release 01010d00000001000107050001016b05
        on device 01010d0000000100011102070601
        archive 01010d0000000100010e0001016c0176072307
        archive 01010d0000000100010e01
        archive 01010d0000000100010e02010200000300000004010170
        rewind 01010d00000001000113010001000500016f01010607011008080808080808080808080808080808017700
        rewind 01010d00000001000113010001000501016f01010607011008080808080808080808080808080808017700
        rewind 01010d000000010001130100010005020170016f01010607011008080808080808080808080808080808017700
        rewind 01010d0000000100011301000100050302016f01010607011008080808080808080808080808080808017700
        rewind 01010d0000000100011301000100050409016f01010607011008080808080808080808080808080808017700
        rewind 01010d000000010001130101090800016b01000103020101020304016e04016e010203010604016e01030403020100010400016b01050103020106020304016e04016e01070a
        rewind 01010d000000010001130102090102030405060708010701700164
        people 01001700016f000102016101030405016501
        people 01001700016f0102
        people 01001700016f0202
        people 01001803616e6e00
        people 01001803616e6e0101
        people 01001803616e6e0206
        people 01001803616e6e0307
        people 01001601010172
        people 01001901610101740164
    "#]].assert_eq(&lines.concat());
}
