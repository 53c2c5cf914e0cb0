//! Golden encodings of an import's commands.

use super::*;
use crate::import::{ImportKey, ImportNote, ImportStamp, NoteChange, Provenance};

#[test]
fn import_commands_are_frozen() {
    let (home, stamp) = (NamespaceId(1), |byte| ImportStamp([byte; 8]));
    let note =
        ImportNote { id: 2, version: VersionId(3), saved: Millis(4), place: stamp(5), state: stamp(6) };
    let provenance = Some(Provenance { author: "a".into(), saved: Millis(7) });
    let change = NoteChange { key: ImportKey([8; 20]), before: None, after: Some(note), provenance };
    let inner = NamespaceCommand::Delete { namespace: home, force: true };
    let lines = [
        command("import", NamespaceCommand::Import(home, vec![None], inner.into())),
        command("note", NamespaceCommand::NoteImport(home, change)),
    ];
    expect![[r#"
        import 0101100000000100011c010100030101
        note 0101100000000100011d01080808080808080808080808080808080808080800010203040505050505050505060606060606060601016107
    "#]].assert_eq(&lines.concat());
}
