//! Unfinished uploads into a namespace of files.

use proto::command::LEVEL_NEWEST;
use proto::objects::ObjectOp;
use types::ObjectKey;

use super::*;

#[test]
fn an_unfinished_upload_is_not_journaled() {
    let mut bench = Bench::new();
    bench.apply_bytes(&Logged::set_level(LEVEL_NEWEST)).unwrap();
    let key = || ObjectKey::parse(".uploads/a").unwrap();
    let begin = || Op::Object(Box::new(ObjectOp::BeginUpload { key: key(), about: Default::default() }));
    let (first, second) = (bench.ok(begin()).unwrap(), bench.ok(begin()).unwrap());
    assert_ne!(first, second);
    bench.ok(Op::Object(Box::new(ObjectOp::AbortUpload { key: key(), upload: first })));
    assert_eq!(bench.digest().seq, Seq(0));
}
