//! Golden encodings of bucket and object commands.

use types::{ObjectKey, ObjectVersion};

use super::*;
use crate::accounts::{CreateKey, ExpireDevice};
use crate::buckets::{OpenObject, Span};
use crate::namespace::ObjectAction;
use crate::objects::{
    BucketChange, Condition, Content as Stored, Details, Lock, LockChange, ObjectOp, Versioning,
};
use crate::session_token::DeviceBounds;

fn about() -> Details {
    let fields = [("a".to_owned(), "b".to_owned())].into();
    Details { etag: "e".into(), fields, lock: Lock { until: Millis(300), is_soft: true, is_held: false } }
}

fn ops() -> Vec<(&'static str, ObjectOp)> {
    let secret = ClusterSecret::first([7; 32]);
    let receipt = secret.receipt(&CHUNK.within(SCOPE), Generation(3), GcEpoch(1), 300);
    let chunks = vec![ChunkRef { id: CHUNK, size: 300 }];
    let manifest = Manifest { size: 300, rule: 1, content: Content::Chunks(chunks) };
    let content = || Stored { manifest: manifest.clone(), receipts: vec![receipt] };
    let key = |text| ObjectKey::parse(text).unwrap();
    let condition = || Condition {
        matches: Some("m".into()),
        none_matches: Some("*".into()),
        size: Some(300),
        modified: Some(Millis(301)),
    };
    let (upload, version) = (VersionId(300), Some(ObjectVersion::Id(VersionId(2))));
    let fields = [("a".to_owned(), Some("b".to_owned())), ("c".to_owned(), None)].into();
    vec![
        ("put", ObjectOp::Put { key: key("k"), condition: condition(), content: content(), about: about() }),
        ("delete", ObjectOp::Delete { key: key("k"), version, condition: condition(), bypass: true }),
        (
            "describe",
            ObjectOp::Describe {
                key: key("k"),
                version: Some(ObjectVersion::Null),
                fields,
                lock: Some(LockChange::Held(true)),
                bypass: false,
            },
        ),
        ("begin", ObjectOp::BeginUpload { key: key("k"), about: about() }),
        ("part", ObjectOp::PutPart { key: key("k"), upload, number: 7, content: content(), about: about() }),
        (
            "complete",
            ObjectOp::CompleteUpload {
                key: key("k"),
                upload,
                condition: Condition::default(),
                parts: vec![(7, "t".into())],
                part_size_min: 5,
                about: about(),
            },
        ),
        ("abort", ObjectOp::AbortUpload { key: key("k"), upload }),
        (
            "rename",
            ObjectOp::Rename {
                source: key("k"),
                condition: Condition::default(),
                target: key("l"),
                replace: condition(),
            },
        ),
        ("append", ObjectOp::Append { key: key("k"), offset: 300, content: content(), about: about() }),
    ]
}

#[test]
fn object_commands_are_frozen() {
    let write = |op| WriteNamespace {
        namespace: NamespaceId(1),
        request: RequestId([1; 16]),
        mode: Mode::PerItem,
        ops: vec![Op::Object(Box::new(op))],
    };
    let ops = ops()
        .into_iter()
        .map(|(name, op)| command(name, NamespaceCommand::Write { author: "a".into(), write: write(op) }));
    let deed = ObjectAction::UploadAborted;
    let lines = [
        command(
            "create",
            NamespaceCommand::CreateBucket {
                name: NamespaceName::parse("b").unwrap(),
                owner: "o".into(),
                tenant: TenantId(2),
                changes: vec![BucketChange::Versioning(Versioning::Suspended), BucketChange::Lockable],
            },
        ),
        command(
            "change",
            NamespaceCommand::ChangeBucket {
                namespace: NamespaceId(1),
                changes: vec![BucketChange::Set("s".into(), Some(Bytes::from_static(b"v")))],
            },
        ),
        hex("record", &record(Change::Object { deed, version: VersionId(300), size: 5, etag: "e".into() })),
        hex(
            "open",
            &OpenObject {
                view: View { namespace: NamespaceId(1), freshness: Freshness::Linearizable },
                key: ObjectKey::parse("k").unwrap(),
                version: None,
                span: Span::Part(7),
            },
        ),
        hex("key", &CreateKey { name: "n".into(), bounds: DeviceBounds::default(), valid_ms: Some(300) }),
        hex("expire", &ExpireDevice { device: types::DeviceId(300), valid_ms: 301 }),
    ];
    expect![[r#"
        put 01010400000001000101016101100101010101010101010101010101010101010a00016b01016d01012a01ac0201ad02ac0201010120(chunk)ac02010301ac0201108c56f848b0e5eed1cc9512dc06c18b2b01650101610162ac020100
        delete 01010400000001000101016101100101010101010101010101010101010101010a01016b01020201016d01012a01ac0201ad0201
        describe 01010400000001000101016101100101010101010101010101010101010101010a02016b010002016101016201630001010100
        begin 01010400000001000101016101100101010101010101010101010101010101010a03016b01650101610162ac020100
        part 01010400000001000101016101100101010101010101010101010101010101010a04016bac0207ac0201010120(chunk)ac02010301ac0201108c56f848b0e5eed1cc9512dc06c18b2b01650101610162ac020100
        complete 01010400000001000101016101100101010101010101010101010101010101010a05016bac0200000000010701740501650101610162ac020100
        abort 01010400000001000101016101100101010101010101010101010101010101010a06016bac02
        rename 01010400000001000101016101100101010101010101010101010101010101010a07016b00000000016c01016d01012a01ac0201ad02
        append 01010400000001000101016101100101010101010101010101010101010101010a08016bac02ac0201010120(chunk)ac02010301ac0201108c56f848b0e5eed1cc9512dc06c18b2b01650101610162ac020100
        create 010104000000010001050162016f0202000201
        change 010104000000010001060101020173010176
        record 01000102016106022f6e0807ac02050165
        open 01000100016b000307
        key 0100016e000001ac02
        expire 0100ac02ad02
    "#]].assert_eq(&ops.chain(lines).collect::<String>());
}
