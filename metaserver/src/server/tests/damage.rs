//! An unreadable state serves no requests: callers fail over, and the first read to hit the damage marks the
//! store as damaged.

use std::future::Future;
use std::pin::Pin;

use futures::FutureExt;
use proto::Call;
use proto::catalog::{CreateNamespace, FindNamespace};
use proto::cluster::{FetchDigest, FetchStatus};
use proto::index::{FetchIndexStats, Register, Registration};
use proto::map::ROOT;
use proto::namespace::{
    Expect, FetchNamespace, Freshness, ListVersions, Mode, OpenVersion, PullJournal, Stat, View,
};
use raft::StoreFailure;
use types::{ChunkId, ErrorKind, GcEpoch, Generation, Identity, NamespaceName, PartitionId, Result, Seq};

use super::fixtures::{
    ANN_HOME, admin, ann, at_least, list, mkdir, newest, node, p, pin, refused, registration, save,
};
use super::world::World;

/// The partition of chunks whose first byte is below 128.
const INDEX: PartitionId = PartitionId(3);

type PendingRequest<'a> = Pin<Box<dyn Future<Output = Result<()>> + 'a>>;

fn ask<'a, Q: Call + 'a>(world: &'a World, who: Identity, question: Q) -> PendingRequest<'a> {
    async move { world.ask(1, &who, &question).await.map(drop) }.boxed_local()
}

fn name() -> NamespaceName {
    NamespaceName::parse("home").unwrap()
}

fn stored() -> Registration {
    let generation = Generation::new(GcEpoch(0), 1);
    registration(ChunkId([0; 32]), generation, 100)
}

/// One named request per read path.
fn sample_requests(world: &World) -> Vec<(&'static str, PendingRequest<'_>)> {
    let (view, path) = (newest(), p("/d/a"));
    let stale = View { freshness: Freshness::Stale, ..view };
    let list = list(view, "/d", None, 9);
    let pull = PullJournal { namespace: ANN_HOME, after: Seq(0), limit: 9, wait_ms: 0 };
    let write = world.batch(Mode::Atomic, vec![mkdir("/e")]);
    let pin = pin(INDEX, vec![stored().stored.chunk.id]);
    vec![
        ("stat", ask(world, ann(), Stat { view, path: path.clone() })),
        ("stale stat", ask(world, ann(), Stat { view: stale, path: path.clone() })),
        ("stat at", ask(world, ann(), Stat { view: at_least(Seq(1)), path: path.clone() })),
        ("list", ask(world, ann(), list)),
        ("open", ask(world, ann(), OpenVersion { view, path: path.clone(), version: None })),
        ("versions", ask(world, ann(), ListVersions { view, path, before: None, limit: 9 })),
        ("journal", ask(world, ann(), pull)),
        ("stats", ask(world, ann(), FetchNamespace { view })),
        ("write", ask(world, ann(), write)),
        ("pin", ask(world, ann(), pin)),
        ("index stats", ask(world, node(1), FetchIndexStats { partition: INDEX })),
        ("status", ask(world, admin(), FetchStatus {})),
        ("digest", ask(world, admin(), FetchDigest { partition: ROOT })),
        ("find namespace", ask(world, admin(), FindNamespace { name: name() })),
        ("create namespace", ask(world, admin(), CreateNamespace { name: name(), owner: None })),
    ]
}

/// Sends each request to its own freshly damaged state.
async fn check(damage: impl Fn(&World), what: &str) {
    let count = sample_requests(&World::one().await).len();
    for at in 0..count {
        let world = World::one().await;
        world.add_disks().await;
        world.write(vec![mkdir("/d"), save("/d/a", Expect::Absent, "1")]).await;
        world.ask(1, &node(1), &Register { partition: INDEX, chunks: vec![stored()] }).await.unwrap();
        damage(&world);
        let (name, pending) = sample_requests(&world).swap_remove(at);
        let error = pending.await.expect_err(name);
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{name}: {error}");
        let failure = world.server(1).failure();
        world.until(name, || failure.borrow().is_some()).await;
        let found = failure.borrow().clone().unwrap();
        assert!(matches!(&found, StoreFailure::State(e) if e.message().contains(what)), "{name}: {found:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn disk_corruption_is_never_served() {
    check(|world| world.kv(1).rot(), "checksum").await;
}

#[tokio::test(start_paused = true)]
async fn undecodable_rows_are_never_served() {
    check(World::corrupt_rows, "cannot be read").await;
}

/// Other replicas can serve the request.
#[tokio::test(start_paused = true)]
async fn another_replica_answers() {
    let world = World::three().await;
    let written = world.write(vec![mkdir("/d")]).await;
    let stat = Stat { view: at_least(written.seq), path: p("/d") };
    world.kv(3).rot();
    refused(world.ask(3, &ann(), &stat).await, ErrorKind::Unavailable, "ask another node");
    assert!(world.ask(2, &ann(), &stat).await.is_ok());
}
