//! Ids after a restore from backup.

use proto::map::PartitionKind;
use types::limits::CLOCK_MIN;
use types::{Epoch, FeatureLevel};

use super::*;

/// A backup with the file `/old`, restored at this time if any.
fn restored(second: Option<u64>) -> Bench {
    let mut bench = Bench::new();
    bench.raise();
    bench.ok(save("/old", Expect::Absent, "1"));
    let mut batch = kv::Batch::new();
    if let Some(second) = second {
        let epoch = crate::root::restored_epoch(Epoch(9), CLOCK_MIN.plus(second * 1000), 0);
        for (key, value) in crate::restore::rewrites(PartitionKind::Tree, FeatureLevel::FIRST, epoch) {
            batch.put(&key, &value.unwrap());
        }
    }
    bench.kv.write(batch, Durability::Buffered).unwrap();
    bench
}

/// The ids that the same changes get: an inode, a version, an upload, a namespace.
fn ids(mut bench: Bench) -> [u64; 4] {
    bench.ok(save("/new", Expect::Absent, "1"));
    assert_eq!(bench.ok(save("/new", Expect::Any, "2")), Some(VersionId(2)), "a new file counts from 1");
    let version = bench.ok(save("/old", bench.seen("/old"), "2")).unwrap();
    assert_eq!(bench.ok(save("/old", bench.seen("/old"), "3")), Some(version.next()));
    let key = types::ObjectKey::parse("big").unwrap();
    let begin = proto::objects::ObjectOp::BeginUpload { key, about: Default::default() };
    let upload = bench.ok(Op::Object(Box::new(begin))).unwrap();
    let inode = bench.entry("/new").inode;
    bench.ask::<()>(NamespaceCommand::Delete { namespace: NS, force: true }).unwrap();
    let namespace: Result<NamespaceId> = answer::decode(&bench.apply_unchecked("ns", "admin/admin"));
    [inode.0, version.0, upload.0, namespace.unwrap().0]
}

#[test]
fn no_restore_reuses_an_id() {
    let [lost, first, second] = [None, Some(1000), Some(1100)].map(|second| ids(restored(second)));
    for kind in 0..4 {
        assert!(
            lost[kind] + 1000 < first[kind] && first[kind] + 1000 < second[kind],
            "{lost:?} {first:?} {second:?}"
        );
    }
}

#[test]
fn a_change_based_on_a_lost_version_is_a_conflict() {
    let mut bench = restored(Some(1000));
    let lost = Expect::Version(bench.entry("/old").inode, VersionId(2));
    bench.ok(save("/old", Expect::Any, "another second version"));
    assert_eq!(bench.one(save("/old", lost, "3")).unwrap_err().kind(), types::ErrorKind::Conflict);
}

/// Sync merges like this.
#[test]
fn a_batch_can_commit_twice_across_the_jump() {
    let mut bench = restored(Some(1000));
    let based_on = |version| Expect::Version(bench.entry("/old").inode, VersionId(version));
    let ops = vec![save("/old", based_on(1), "mine"), save("/old", based_on(2), "merged")];
    assert!(bench.write(Mode::Atomic, ops).unwrap().results.iter().all(Result::is_ok));
    assert_eq!(bench.entry("/old").size, 6);
}
