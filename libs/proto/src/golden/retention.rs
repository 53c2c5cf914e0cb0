//! Golden encodings of retention and purge commands.

use types::Slot;

use super::*;
use crate::retention::{PurgeItem, Retention, RetentionChange, RetentionCommand};

#[test]
fn retention_commands_are_frozen() {
    let namespace = NamespaceId(1);
    let retention = |name, retention| command(name, NamespaceCommand::Retention(retention));
    let policy = RetentionChange::Policy(Some(Retention::default()));
    let items = vec![PurgeItem::Version(InodeId(5), VersionId(300)), PurgeItem::Removed(Seq(301))];
    let path = Path::parse("/a").unwrap();
    let pin = Op::PinVersion { path, version: Some(VersionId(2)), pin: Some("b".into()) };
    let lines = [
        retention("policy", RetentionCommand::Set { namespace, change: policy }),
        retention("hold", RetentionCommand::Set { namespace, change: RetentionChange::Hold(true) }),
        retention("purge", RetentionCommand::Purge { namespace, items }),
        retention("purge_deleted", RetentionCommand::PurgeDeleted(namespace)),
        retention("erase", RetentionCommand::Erase { slot: Slot::new(300).unwrap(), count: 301 }),
        retention("cut_journal", RetentionCommand::CutJournal { namespace, floor: Seq(300) }),
        command("cluster", RootCommand::SetRetention(Retention { trash_ms: None, ..Retention::default() })),
        command(
            "pin",
            NamespaceCommand::Write {
                author: "a".into(),
                write: WriteNamespace { ops: vec![pin], ..write() },
            },
        ),
    ];
    expect![[r#"
        policy 010105000000010001070001000180b899298088b2a00280b0f1fb1c80d8c4bd750a018090fbd309
        hold 0101050000000100010700010101
        purge 010105000000010001070101020005ac0201ad02
        purge_deleted 010105000000010001070201
        erase 0101050000000100010703ac02ad02
        cut_journal 010105000000010001070401ac02
        cluster 0101050000000100010980b899298088b2a00280b0f1fb1c80d8c4bd750a00
        pin 01010500000001000101016101100101010101010101010101010101010101010b0101610102010162
    "#]]
    .assert_eq(&lines.concat());
}
