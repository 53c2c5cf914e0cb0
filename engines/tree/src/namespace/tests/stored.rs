//! The listing that `admin verify` works from.

use super::*;
use crate::limits::CONTENT_PAGE_COUNT;

#[test]
fn every_version_is_listed_once() {
    let mut bench = Bench::new();
    bench.ok(mkdir("/d"));
    let many = (0..CONTENT_PAGE_COUNT).map(|number| save(&format!("/{number}"), Expect::Absent, "x"));
    bench.write(Mode::Atomic, many.collect()).unwrap();
    for op in
        [save("/d/a", Expect::Any, "1"), save("/d/a", Expect::Any, "bad"), save("/gone", Expect::Any, "1")]
    {
        bench.ok(op);
    }
    bench.ok(link("/l", Expect::Any, "a"));
    bench.ok(rm("/gone", false));
    let open = |manifest: Manifest| Ok((manifest.size == 3).then(|| "no key".to_owned()));
    let first = list_stored(&bench.kv, NS.slot(), None, &open).unwrap();
    assert_eq!(first.versions.len(), CONTENT_PAGE_COUNT);
    let rest = list_stored(&bench.kv, NS.slot(), first.next, &open).unwrap();
    let found =
        rest.versions.iter().map(|v| (v.namespace, &*v.path, v.version.0, v.is_newest, v.problem.as_deref()));
    assert_eq!(
        Vec::from_iter(found),
        [(NS, "/d/a", 2, true, Some("no key")), (NS, "/d/a", 1, false, None), (NS, "gone", 1, true, None)]
    );
    assert_eq!(Vec::from_iter(rest.versions.iter().map(|v| v.is_removed)), [false, false, true]);
    assert_eq!(rest.next, None);
}

#[test]
fn a_deleted_namespace_is_listed_until_it_is_purged() {
    let mut bench = Bench::new();
    bench.raise();
    bench.ok(save("/f", Expect::Absent, "1"));
    let listed = |bench: &Bench| {
        let page = list_stored(&bench.kv, NS.slot(), None, &|_| Ok(None)).unwrap();
        Vec::from_iter(page.versions.into_iter().map(|v| (v.path, v.is_removed)))
    };
    bench.ask::<()>(NamespaceCommand::Delete { namespace: NS, force: true }).unwrap();
    assert_eq!(listed(&bench), [("/f".to_owned(), true)]);
    bench.retain(RetentionCommand::PurgeDeleted(NS)).unwrap();
    assert!(listed(&bench).is_empty());
}
