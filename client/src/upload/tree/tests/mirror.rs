//! An upload that deletes removes only what the source is known to lack, and can count that beforehand.

use std::path::Path as LocalPath;

use env::{Disk, FileKind};
use types::Path;

use super::{TOP, failures, fill, noise, put, write};
use crate::MirrorSurvey;
use crate::transfer::{Filter, TransferOptions};
use crate::upload::flow::tests::fake::FakeCluster;

fn deleting(excluded: &[&str]) -> TransferOptions {
    let filter = Filter::new(excluded.iter().map(|pattern| (*pattern, false))).unwrap();
    TransferOptions { delete: true, filter, ..TransferOptions::default() }
}

/// A cluster that has the first entries, and a source that now has the second.
async fn changed(stored: &[&str], source: &[&str]) -> FakeCluster {
    let fake = FakeCluster::start().await;
    fill(&fake.disk, stored);
    put(&fake, &TransferOptions::default()).await;
    fake.disk.remove_dir_all(LocalPath::new(TOP)).unwrap();
    fill(&fake.disk, source);
    fake
}

#[tokio::test]
async fn nothing_gives_way_to_what_cannot_be_stored() {
    let stored = [
        "bad/",
        "bad/f 1",
        "build/",
        "build/f 2",
        "dir 3",
        "large/",
        "large/f 4",
        "pipe 5",
        "socket 6",
        "x.o 7",
    ];
    let fake =
        changed(&stored, &["bad file", "build file", "dir/", "dir/.cloudsyncignore [z-a]", "x.o new"]).await;
    let at = |name: &str| LocalPath::new(TOP).join(name);
    fake.disk.fail_reads(&at("bad"));
    fake.disk.put_special(&at("pipe"), FileKind::Pipe);
    fake.disk.put_special(&at("socket"), FileKind::Socket);
    write(&fake.disk, "large", &noise(100_000));
    fake.set_quota(50_000);
    let before = fake.show();
    let report = put(&fake, &deleting(&["build/", "*.o"])).await;
    assert_eq!((report.removed, report.failures.len()), (0, 5), "{}", failures(&report));
    assert_eq!(fake.show(), before);
}

#[tokio::test]
async fn removals_are_counted_without_a_change() {
    let stored = [".git/", ".git/loose", "a", "d/", "d/e/", "d/e/f", "d/x.o", "gone", "kind/", "kind/f"];
    let fake = changed(&stored, &[".git/", "a changed", "kind file", "new/", "new/f"]).await;
    let (before, target) = (fake.show(), Path::parse("/t").unwrap());
    for (options, removal_count) in [(deleting(&[]), 4), (deleting(&["*.o"]), 3)] {
        let survey = fake.uploader.survey(LocalPath::new(TOP), &target, &options).await;
        assert_eq!(survey, Ok(MirrorSurvey { source_count: 3, kept_count: 1, removal_count }));
    }
    assert_eq!(fake.show(), before);
}
