//! Paged manifest listing returns each version once, wherever a page ends.

use proto::usage::{ListManifests, Top};

use super::*;
use crate::namespace::manifests::list;

/// Lists versions and sizes with the given page limits.
fn paged(bench: &Bench, top: &Top, limits: (usize, usize)) -> Vec<(u64, bool, u64)> {
    let (mut found, mut from) = (Vec::new(), None);
    loop {
        let question = ListManifests { view: question("/").view, top: top.clone(), from: from.take() };
        let (page, next) = list(&bench.kv, &question, limits).unwrap();
        found
            .extend(page.iter().map(|(version, is_newest, manifest)| (version.0, *is_newest, manifest.size)));
        match next {
            Some(next) => from = Some(next),
            None => return found,
        }
    }
}

#[track_caller]
fn check(bench: &Bench, top: Top, want: &[(u64, bool, u64)]) {
    for limits in [(1, 1), (1, 100), (2, 2), (3, 100), (100, 1), (100, 3), (100, 100)] {
        assert_eq!(paged(bench, &top, limits), want, "{limits:?}");
    }
}

#[test]
fn every_version_is_listed_once() {
    let mut bench = Bench::new();
    bench.ok(mkdirs("/d/e"));
    bench.ok(mkdir("/empty"));
    for content in ["1", "22", "333"] {
        bench.ok(save("/d/e/f", Expect::Any, content));
    }
    bench.ok(save("/d/g", Expect::Any, "4444"));
    bench.ok(link("/d/link", Expect::Absent, "g"));
    bench.ok(save("/h", Expect::Any, "55555"));
    let below = [(3, true, 3), (2, false, 2), (1, false, 1), (1, true, 4)];
    check(&bench, Top::Path(p("/d")), &below);
    check(&bench, Top::Path(p("/")), &[&below[..], &[(1, true, 5)]].concat());
    check(&bench, Top::Path(p("/d/e/f")), &below[..3]);
    check(&bench, Top::Path(p("/empty")), &[]);
    bench.ok(rm("/d", true));
    check(&bench, Top::Path(p("/")), &[(1, true, 5)]);
    let removed = list_trash(&bench.kv, NS, &p("/"), None, 10).unwrap().removed[0].seq;
    check(&bench, Top::Removed(removed), &below);
    let question = ListManifests { view: question("/").view, top: Top::Removed(Seq(99)), from: None };
    let error = list_manifests(&bench.kv, &question).unwrap_err();
    assert!(error.message().contains("not in the trash"), "{error}");
}
