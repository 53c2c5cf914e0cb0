//! Golden encodings of slot move commands.

use super::*;
use crate::slot_moves::{SlotChange, SlotCommand, SlotPage, SlotSeal, SlotStep};

#[test]
fn slot_move_commands_are_frozen() {
    let slot = types::Slot::new(300).unwrap();
    let root = |name, change| command(name, RootCommand::Slots(change));
    let tree = |name, step| command(name, NamespaceCommand::Transfer(SlotCommand { id: 7, slot, step }));
    let rows = vec![("a".into(), Some("b".into())), ("c".into(), None)];
    let seal = Some(SlotSeal { digest: [1; 32], frozen_at: 9 });
    let lines = [
        root("begin", SlotChange::Begin(slot, types::PartitionId(2))),
        root("commit", SlotChange::Commit { id: 7, frozen_at: 9 }),
        root("abort", SlotChange::Abort(7, "a".into())),
        root("end", SlotChange::End(7)),
        root("balance", SlotChange::Balance(Some(5))),
        tree("open", SlotStep::Open),
        tree("export", SlotStep::Export(3)),
        tree("import", SlotStep::Import(SlotPage { number: 3, level: FeatureLevel(8), rows, seal })),
        tree("serve", SlotStep::Serve),
        tree("erase", SlotStep::Erase),
    ];
    expect![[r#"
        begin 0101080000000100010c00ac0202
        commit 0101080000000100010c010709
        abort 0101080000000100010c02070161
        end 0101080000000100010c0307
        balance 0101080000000100010c040105
        open 0101080000000100010a07ac0200
        export 0101080000000100010a07ac020103
        import 0101080000000100010a07ac0202030802016101016201630001010101010101010101010101010101010101010101010101010101010101010109
        serve 0101080000000100010a07ac0203
        erase 0101080000000100010a07ac0204
    "#]].assert_eq(&lines.concat());
}
