//! I-IMPORT: a note changes with its item or not at all.

use proto::command::LEVEL_KEEP;
use proto::import::{ImportKey, ImportNote, ImportedItem, NoteChange, NoteSelection, Provenance};
use proto::namespace::Done;

use super::*;

const KEY: ImportKey = ImportKey([1; 20]);

fn start() -> Bench {
    let mut bench = Bench::new();
    bench.apply_bytes(&Logged::set_level(LEVEL_KEEP)).unwrap();
    bench
}

fn command(bench: &mut Bench, op: Op, before: Option<ImportNote>) -> NamespaceCommand {
    bench.requests += 1;
    let write = WriteNamespace {
        namespace: NS,
        request: RequestId([bench.requests; 16]),
        mode: Mode::PerItem,
        ops: vec![op],
    };
    let provenance = Some(Provenance { author: "user/bob".into(), saved: Millis(7), version_name: None });
    let change = NoteChange { key: KEY, before, after: Some(before.unwrap_or_default()), provenance };
    NamespaceCommand::Import(
        NS,
        vec![Some(change)],
        Box::new(NamespaceCommand::Write { author: "import/a".into(), write }),
    )
}

fn import(bench: &mut Bench, op: Op, before: Option<ImportNote>) -> Result<Done> {
    let command = command(bench, op, before);
    bench.ask::<Written>(command).unwrap().results.remove(0)
}

fn item(bench: &Bench) -> Option<ImportedItem> {
    list_imported(&bench.kv, NS, &NoteSelection::Entries(vec![KEY])).unwrap().pop()
}

#[test]
fn a_note_changes_only_with_its_item_and_from_what_was_seen() {
    let mut bench = start();
    assert!(import(&mut bench, save("/missing/a", Expect::Absent, "x"), None).is_err());
    assert_eq!(item(&bench), None);
    let done = import(&mut bench, save("/a", Expect::Absent, "x"), None).unwrap();
    let note = item(&bench).unwrap().note;
    assert_eq!((InodeId(note.id), Some(note.version)), (done.inode, done.version));
    assert!(import(&mut bench, save("/a (2)", Expect::Absent, "x"), None).is_err(), "a second importer");
    assert_eq!(bench.names("/"), ["a"]);
    let seen = bench.seen("/a");
    import(&mut bench, save("/a", seen, "y"), Some(note)).unwrap();
    assert_eq!(item(&bench).unwrap().note.version, VersionId(2));
}

#[test]
fn only_the_imported_version_has_the_sources_author_and_time() {
    let mut bench = start();
    import(&mut bench, save("/a", Expect::Absent, "x"), None).unwrap();
    bench.ok(restore("/a", 1));
    let versions = list_versions(&bench.kv, NS, &p("/a"), None, 10).unwrap().versions;
    let history = Vec::from_iter(versions.iter().map(|it| (it.author.as_str(), it.committed.0)));
    assert_eq!(history, [("user/ann", 1000), ("user/bob", 7)]);
}

#[test]
fn a_folder_is_found_wherever_it_goes_until_it_is_deleted() {
    let mut bench = start();
    import(&mut bench, mkdir("/a"), None).unwrap();
    let here = |bench: &Bench| item(bench).unwrap().here.map(|it| (it.path.to_string(), it.shared.is_some()));
    assert_eq!(here(&bench), Some(("/a".into(), false)));
    bench.ok(Op::Share { dir: DirRef::Path(p("/a")) });
    bench.ok(mv("/a", "/b"));
    assert_eq!(here(&bench), Some(("/b".into(), true)));
    bench.ok(rm("/b", true));
    assert_eq!(here(&bench), None);
}

#[test]
fn the_archive_learns_of_imported_content() {
    let chunks = vec![chunk::manifest::ChunkRef { id: types::ChunkId([3; 32]), size: 5000 }];
    let manifest = Manifest { size: 5000, rule: 1, content: chunk::manifest::Content::Chunks(chunks) };
    let content = NewContent::File { manifest, receipts: Vec::new() };
    let op = Op::CommitVersion {
        path: p("/a"),
        expect: Expect::Absent,
        content,
        attributes: Attributes::default(),
    };
    let logged = Stamped { time: Millis(1), command: command(&mut start(), op, None) }.encode();
    assert_eq!(crate::cut::added_content(&logged).chunks.len(), 1);
}
