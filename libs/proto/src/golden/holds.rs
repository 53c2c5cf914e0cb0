//! Golden encodings of named holds, audited commands and the size of history.

use types::{Login, PartitionId, Slot};

use super::*;
use crate::audit::{Actor, DeliverAudit, Remember};
use crate::history::{HistorySpace, MeasureHistory, ReleaseHidden};
use crate::holds::{
    ChangeHold, Destruction, FindObstacles, HeldPeople, ListHolds, NamedHold, ObstacleList, RelayHolds,
};
use crate::people::{PeopleChange, PeopleCommand};
use crate::protection::{HeldNamespace, LegalHold};

#[test]
fn holds_and_audited_commands_are_frozen() {
    let (namespace, ann) = (NamespaceId(1), || Login::parse("ann").unwrap());
    let actor = || Actor { who: "w".into(), from: None };
    let entry = || Remember { actor: actor(), action: "a".into(), target: "t".into() };
    let people = || HeldPeople { version: 2, logins: [ann()].into() };
    let change = PeopleChange::ChangeHold(ChangeHold {
        namespace,
        name: Some("n".into()),
        reason: Some("r".into()),
        reserved: Default::default(),
    });
    let hold = LegalHold { reason: "r".into(), by: "b".into(), since: Millis(3) };
    let delete = NamespaceCommand::Delete { namespace, force: true };
    let lines = [
        command("hold", NamespaceCommand::People(Box::new(PeopleCommand { actor: actor(), change }))),
        command("audited", NamespaceCommand::Audited(entry().into(), delete.into())),
        command("deliver", NamespaceCommand::DeliverAudit(4, entry().at(Millis(5)).into())),
        command("people", NamespaceCommand::HoldPeople(people())),
        command(
            "root audited",
            RootCommand::Audited(entry().into(), Some(RootCommand::ForgetExpired.into())),
        ),
        command("root delivered", RootCommand::AuditDelivered(4)),
        command("root people", RootCommand::HoldPeople(people())),
        hex("list", &ListHolds(PartitionId(1))),
        hex(
            "listed",
            &NamedHold::unnamed(HeldNamespace { id: namespace, name: "n".into(), owner: "o".into(), hold }),
        ),
        hex("relay", &RelayHolds(Some(people()))),
        hex("find", &FindObstacles(PartitionId(1), Destruction::Tenant(TenantId(2)))),
        hex("found", &ObstacleList(vec!["o".into()])),
        hex("measure", &MeasureHistory(ann(), Slot::default())),
        hex("measured", &HistorySpace::default()),
        hex("release", &ReleaseHidden(ann(), Slot::default())),
        hex("event", &DeliverAudit(4, entry().at(Millis(5)))),
    ];
    expect![[r#"
        hold 010110000000010001040177001a0101016e01017200
        audited 0101100000000100011501770001610174030101
        deliver 0101100000000100011604050177000161017400
        people 01011000000001000117020103616e6e
        root audited 0101100000000100010f017700016101740107
        root delivered 0101100000000100011004
        root people 01011000000001000111020103616e6e
        list 010001
        listed 010001016e016f01720162030172010001
        relay 010001020103616e6e
        find 0100010302
        found 010001016f
        measure 010003616e6e00
        measured 010000000000000000
        release 010003616e6e00
        event 010004050177000161017400
    "#]]
    .assert_eq(&lines.concat());
}
