//! Golden encodings of an import's commands.

use super::*;
use crate::import::{ImportKey, ImportNote, ImportStamp, NoteChange, Provenance};
use crate::imported_objects::KeyAlias;

#[test]
fn import_commands_are_frozen() {
    let (home, stamp) = (NamespaceId(1), |byte| ImportStamp([byte; 8]));
    let note = ImportNote {
        id: 2,
        version: VersionId(3),
        saved: Millis(4),
        place: stamp(5),
        state: stamp(6),
        history: stamp(9),
    };
    let provenance = Some(Provenance { author: "a".into(), saved: Millis(7), version_name: None });
    let change = NoteChange { key: ImportKey([8; 20]), before: None, after: Some(note), provenance };
    let inner = NamespaceCommand::Delete { namespace: home, force: true };
    let key = crate::accounts::AccessKey { device: types::DeviceId(2), salt: 3 };
    let lines = [
        command("import", NamespaceCommand::Import(home, vec![None], inner.into())),
        command("note", NamespaceCommand::NoteImport(home, change)),
        command("alias", RootCommand::SetKeyAlias("i".into(), vec![1].into())),
        hex(
            "its value",
            &KeyAlias {
                key,
                login: types::Login::parse("ann").unwrap(),
                secret: "s".into(),
                prefix: "p".into(),
                reserved: Default::default(),
            },
        ),
        hex("sign out if used", &crate::people::AccountEdit::SignOutIfUsed),
    ];
    expect![[r#"
        import 0101100000000100011c010100030101
        note 0101100000000100011d01080808080808080808080808080808080808080800010203040505050505050505060606060606060609090909090909090101610700
        alias 0101100000000100011501690101
        its value 0100020303616e6e0173017000
        sign out if used 01000b
    "#]].assert_eq(&lines.concat());
}
