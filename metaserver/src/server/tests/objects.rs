//! Object buckets: authorization and zero-copy copies.

use chunk::manifest::{ChunkRef, Content as Place, Manifest};
use proto::buckets::*;
use proto::catalog::NamespaceFound;
use proto::expiry::{EXPIRY, Expiry, ExpiryRule, ObjectFilter};
use proto::index::{Register, Registered};
use proto::namespace::{Freshness, Mode, Op, View, WriteNamespace, Written};
use proto::objects::*;
use types::{
    ChunkId, ErrorKind, GcEpoch, Generation, Identity, NamespaceId, NamespaceName, ObjectKey, PartitionId,
    RequestId, Result,
};

use super::fixtures::{ann, bob, node, refused, registration};
use super::world::{EXPIRY_DAY, World};

/// The partition of chunks whose first byte is below 128.
const INDEX: PartitionId = PartitionId(3);
const CHUNK: ChunkId = ChunkId([1; 32]);

async fn world() -> World {
    World::one().await
}

async fn create(world: &World, who: &Identity, name: &str) -> Result<NamespaceId> {
    let name = NamespaceName::parse(name).unwrap();
    let found: NamespaceFound = world.ask(1, who, &CreateBucket { name, changes: vec![] }).await?;
    Ok(found.namespace)
}

fn put(namespace: NamespaceId, key: &str, content: Content) -> WriteNamespace {
    let (key, condition, about) = (ObjectKey::parse(key).unwrap(), Condition::default(), Details::default());
    let op = Op::Object(Box::new(ObjectOp::Put { key, condition, content, about }));
    WriteNamespace {
        namespace,
        request: RequestId([namespace.0 as u8; 16]),
        mode: Mode::Atomic,
        ops: vec![op],
    }
}

fn open(namespace: NamespaceId, key: &str) -> OpenObject {
    let view = View { namespace, freshness: Freshness::Linearizable };
    OpenObject { view, key: ObjectKey::parse(key).unwrap(), version: None, span: Span::Range(0, 9) }
}

#[tokio::test(start_paused = true)]
async fn a_bucket_belongs_to_its_creator() {
    let world = world().await;
    let photos = create(&world, &ann(), "photos").await.unwrap();
    refused(create(&world, &ann(), "photos").await, ErrorKind::Exists, BUCKET_IS_YOURS);
    refused(create(&world, &bob(), "photos").await, ErrorKind::Exists, "another user owns");
    let name = NamespaceName::parse("photos").unwrap();
    let info = world.ask(1, &ann(), &FetchBucket { name: name.clone() }).await.unwrap();
    assert_eq!((info.id, &info.owner[..]), (photos, "user/ann"));
    refused(world.ask(1, &bob(), &FetchBucket { name }).await, ErrorKind::Denied, "ask its owner");
    refused(world.ask(1, &bob(), &open(photos, "k")).await, ErrorKind::Denied, "ask its owner");
}

/// I-AUTH: only a caller who can read an object can copy it without sending its content.
#[tokio::test(start_paused = true)]
async fn a_copy_requires_read_access_to_its_source() {
    let world = world().await;
    world.add_disks().await;
    let chunks = vec![registration(CHUNK, Generation::new(GcEpoch(0), 1), 100)];
    let registered: Registered =
        world.ask(1, &node(1), &Register { partition: INDEX, chunks }).await.unwrap();
    let content = Place::Chunks(vec![ChunkRef { id: CHUNK, size: 100 }]);
    let manifest = Manifest { size: 100, rule: 1, content };
    let stored = Content { manifest: manifest.clone(), receipts: vec![registered.receipts[0].unwrap()] };
    let (from, to) =
        (create(&world, &ann(), "from").await.unwrap(), create(&world, &ann(), "to").await.unwrap());
    let written: Written = world.ask(1, &ann(), &put(from, "k", stored)).await.unwrap();
    assert!(written.results[0].is_ok());

    let piece = world.ask(1, &ann(), &open(from, "k")).await.unwrap().pieces.remove(0);
    let refer = Refer { partition: INDEX, chunks: vec![(CHUNK, piece.tickets[0])] };
    refused(world.ask(1, &bob(), &refer).await, ErrorKind::Denied, "has no right to read");
    let other = Refer { partition: INDEX, chunks: vec![(ChunkId([2; 32]), piece.tickets[0])] };
    refused(world.ask(1, &ann(), &other).await, ErrorKind::Denied, "has no right to read");
    let receipts = world.ask(1, &ann(), &refer).await.unwrap().receipts;
    let copied = Content { manifest, receipts: vec![receipts[0].unwrap()] };
    let written: Written = world.ask(1, &ann(), &put(to, "k", copied)).await.unwrap();
    assert!(written.results[0].is_ok());
    assert_eq!(world.ask(1, &ann(), &open(to, "k")).await.unwrap().entry.size, 100);
}

/// The leader expires objects automatically, by each bucket's lifecycle rules.
#[tokio::test(start_paused = true)]
async fn objects_expire_by_the_rules_of_their_bucket() {
    let world = world().await;
    let (logs, others) =
        (create(&world, &ann(), "logs").await.unwrap(), create(&world, &ann(), "others").await.unwrap());
    let filter = ObjectFilter { prefix: "old/".into(), ..ObjectFilter::default() };
    let rule = ExpiryRule { filter, newest: Some(Expiry::Days(1)), ..ExpiryRule::default() };
    let rules = BucketChange::Set(EXPIRY.to_owned(), Some(proto::encode(&vec![rule])));
    world.ask(1, &ann(), &ChangeBucket { namespace: logs, changes: vec![rules] }).await.unwrap();
    let nothing = || Content { manifest: Manifest::inline(Default::default()), receipts: Vec::new() };
    for (bucket, key) in [(logs, "old/1"), (logs, "new/1"), (others, "old/1")] {
        let request = RequestId([bucket.0 as u8 ^ key.as_bytes()[0]; 16]);
        let write = WriteNamespace { request, ..put(bucket, key, nothing()) };
        let written: Written = world.ask(1, &ann(), &write).await.unwrap();
        assert!(written.results[0].is_ok());
    }
    world.ask(1, &ann(), &open(logs, "old/1")).await.unwrap();
    env::time::sleep(EXPIRY_DAY * 3).await;
    refused(world.ask(1, &ann(), &open(logs, "old/1")).await, ErrorKind::NotFound, NO_OBJECT);
    world.ask(1, &ann(), &open(logs, "new/1")).await.unwrap();
    world.ask(1, &ann(), &open(others, "old/1")).await.unwrap();
}
