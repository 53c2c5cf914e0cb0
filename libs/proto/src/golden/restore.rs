//! Golden encodings of the commands that follow a restore.

use types::DiskUuid;

use super::*;
use crate::restore::{Claim, Readmit};

#[test]
fn readmissions_are_frozen() {
    let readmit = |name, claim| {
        let change = MapChange::Readmit(Readmit { node: NodeId(2), claim });
        command(name, RootCommand::ChangeMap(Box::new(ChangeMap { base: Epoch(7), change, placed: None })))
    };
    let address = "127.0.0.1:1".parse().unwrap();
    let node = NewNode {
        zone: "z".into(),
        roles: vec![Role::Block],
        native: address,
        control: address,
        store: None,
    };
    let lines = [
        readmit("node", Claim::Node { node, store_count: 3 }),
        readmit("disks", Claim::Disks(vec![(DiskId(5), DiskUuid([1; 16]), 300)])),
    ];
    expect![[r#"
        node 01010900000001000101070c0200017a0101007f00000101007f00000101000300
        disks 01010900000001000101070c020101051001010101010101010101010101010101ac0200
    "#]]
    .assert_eq(&lines.concat());
}
