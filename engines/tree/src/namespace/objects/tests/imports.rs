//! I-IMPORT: an import covers, changes and deletes only the versions that it has brought.

use proto::import::{ImportKey, NoteChange, Provenance};
use proto::imported_objects::TranslateVersions;

use super::*;

fn object() -> ObjectKey {
    key("k")
}

fn store() -> ObjectOp {
    put("k", "x")
}

fn delete(version: Option<ObjectVersion>) -> ObjectOp {
    super::delete("k", version)
}

fn start(changes: Vec<BucketChange>) -> Bench {
    let mut bench = Bench::new(changes);
    let _: Result<types::FeatureLevel> = bench.log(&Logged::set_level(LEVEL_KEEP));
    bench
}

fn import(bench: &mut Bench, op: ObjectOp, name: &str) -> Result<Done> {
    let (request, ops) = (RequestId([bench.index as u8; 16]), vec![Op::Object(Box::new(op))]);
    let write = WriteNamespace { namespace: bench.id, request, mode: Mode::PerItem, ops };
    let provenance =
        Provenance { author: "user/ann".into(), saved: Millis(7), version_name: Some(name.into()) };
    let note =
        NoteChange { key: ImportKey([1; 20]), before: None, after: None, provenance: Some(provenance) };
    let write = Box::new(NamespaceCommand::Write { author: "import/a".into(), write });
    bench.ask::<Written>(NamespaceCommand::Import(bench.id, vec![Some(note)], write))?.results.remove(0)
}

#[test]
fn a_version_keeps_its_sources_id_and_time() {
    let mut bench = start(vec![BucketChange::Versioning(Versioning::On)]);
    let [_, first, marker] = [(store(), "null"), (store(), "one"), (delete(None), "two")]
        .map(|(op, name)| import(&mut bench, op, name).unwrap().version.unwrap());
    let own = bench.apply(store()).unwrap().version.unwrap();
    let names = ["one", "three"].map(|name| (object(), name.to_owned())).into();
    let request = TranslateVersions { namespace: bench.id, names, ids: vec![marker, own] };
    let found = translate_versions(&bench.kv, &request).unwrap();
    assert_eq!((found.ids, found.names), (vec![Some(first), None], vec![Some("two".to_owned()), None]));
    let (_, null) = read::find(&bench.kv, bench.id, &object(), ObjectVersion::Null).unwrap().unwrap();
    assert_eq!(null.modified, Millis(7));
}

#[test]
fn what_was_written_here_is_out_of_an_imports_reach() {
    for versioning in [Versioning::On, Versioning::Suspended] {
        for own in [store(), delete(None)] {
            let mut bench = start(vec![BucketChange::Versioning(versioning)]);
            import(&mut bench, store(), "one").unwrap();
            let own = bench.apply(own).unwrap().version.filter(|id| id.0 != 0);
            let version = Some(own.map_or(ObjectVersion::Null, ObjectVersion::Id));
            let describe = ObjectOp::Describe {
                key: object(),
                version,
                fields: Default::default(),
                lock: None,
                bypass: false,
            };
            for op in [store(), delete(None), delete(version), describe] {
                for name in ["two", "null"] {
                    assert_eq!(import(&mut bench, op.clone(), name).unwrap_err().kind(), ErrorKind::Exists);
                }
            }
        }
    }
}
