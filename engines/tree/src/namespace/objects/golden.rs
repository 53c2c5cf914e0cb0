//! Golden row encodings of buckets.
#![cfg(test)]

use bytes::Bytes;
use chunk::manifest::Manifest;
use expect_test::expect;
use proptest::prelude::*;
use proto::objects::{Details, Lock, Versioning};
use types::{Millis, NamespaceId, Slot, VersionId};

use super::key;
use super::row::{Body, BodyRow, BucketRow, ObjectRow, PartRow, SettingRow, UploadRow};
use crate::golden::{self, GoldenRow, row};
use crate::namespace::NamespaceMachine;
use crate::namespace::row::Pointer;

fn rows() -> Vec<GoldenRow> {
    let id = NamespaceId::new(Slot::new(0x0102).unwrap(), 7);
    let fields = || [("a".to_owned(), "b".to_owned())].into();
    let lock = Lock { until: Millis(300), is_soft: true, is_held: false };
    let manifest = || Manifest::inline(Bytes::from_static(b"xy"));
    let body = |content| BodyRow { author: "user/ann".into(), fields: fields(), lock, content };
    let object = |is_marker| ObjectRow {
        is_null: true,
        is_marker,
        size: 300,
        modified: Millis(301),
        etag: "e".into(),
    };
    let upload = UploadRow {
        begun: Millis(300),
        author: "user/ann".into(),
        about: Details { etag: String::new(), fields: fields(), lock },
        bytes: 301,
    };
    let part = PartRow { etag: "e".into(), modified: Millis(300), fields: fields(), manifest: manifest() };
    let parts = Body::Parts { upload: VersionId(3), parts: vec![(1, 300), (9, 5)] };
    let name = super::imported::VersionNameRow(VersionId(2), "n".into());
    vec![
        row("bucket", key::of_bucket(id), &BucketRow { versioning: Versioning::On, is_lockable: true }),
        row("setting", key::of_setting(id, "s"), &SettingRow(b"v".to_vec())),
        row("object", key::of_object(id, "k", VersionId(2)), &object(false)),
        row("marker", key::of_object(id, "k", VersionId(1)), &object(true)),
        row("whole", key::of_body(id, "k", VersionId(2)), &body(Body::Whole(manifest()))),
        row("in parts", key::of_body(id, "k", VersionId(1)), &body(parts)),
        row("upload", key::of_upload(id, "k", VersionId(3)), &upload),
        row("part", key::of_part(id, VersionId(3), 9), &part),
        row("gone", key::of_gone(id, VersionId(3)), &Pointer),
        row("name by id", super::imported::key_by_id(id, name.0), &name),
        row(
            "name by name",
            super::imported::key_by_name(id, &types::ObjectKey::parse("k").unwrap(), "n"),
            &name,
        ),
    ]
}

#[test]
fn bucket_rows_are_frozen() {
    golden::check::<NamespaceMachine>(
        &rows(),
        expect![[r#"
        bucket: 010242000000000007 = 0101000101
        setting: 01025400000000000773 = 0101000176
        object: 01024f0000000000076b00fffffffffffffffd = 0101000100ac02ad020165
        marker: 01024f0000000000076b00fffffffffffffffe = 0101000101ac02ad020165
        whole: 0102430000000000076b00fffffffffffffffd = 01010008757365722f616e6e0101610162ac02010000020100027879
        in parts: 0102430000000000076b00fffffffffffffffe = 01010008757365722f616e6e0101610162ac02010001030201ac020905
        upload: 0102550000000000076b000000000000000003 = 010100ac0208757365722f616e6e000101610162ac020100ad02
        part: 010256000000000007000000000000000300000009 = 0101000165ac020101610162020100027879
        gone: 0102470000000000070000000000000003 = 010100
        name by id: 01021d000000000007000000000000000002 = 01010002016e
        name by name: 01021d00000000000701079296284b795cd547a8a863d883ebabca89e3bb = 01010002016e
    "#]],
    );
}

proptest! {
    #[test]
    fn damaged_bucket_rows_are_handled_safely(damage in golden::damage()) {
        golden::check_corruption::<NamespaceMachine>(&rows(), &damage);
    }
}
