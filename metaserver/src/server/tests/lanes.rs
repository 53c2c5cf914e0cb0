//! A long poll costs only a table entry, and clients cannot starve nodes.

use std::sync::Arc;

use bytes::Bytes;
use env::task::{JoinSet, spawn};
use env::time::Duration;
use net::testing::Switchboard;
use net::{Dial, Lane, Load, Request, Target, Transport};
use proto::namespace::{JournalPage, Mode, PullJournal, Stat, WriteNamespace};
use proto::{Call, Method};
use types::{ErrorKind, Identity, NamespaceId, Result, Seq};

use super::fixtures::{ANN_HOME, ann, bob, heartbeat, mkdir, newest, node, p, sleep_ms};
use super::world::World;

const LONG: Duration = Duration::from_secs(60);
/// The test server's limit on concurrent client requests.
const CLIENT_COUNT_MAX: usize = 64;
const POLL_COUNT: usize = 5_000;

/// A caller connected to the first node.
struct Client {
    dial: Arc<dyn Dial>,
    target: Target,
}

/// Connects each of `callers` to the first node.
fn clients<const N: usize>(world: &World, callers: [Identity; N]) -> [Arc<Client>; N] {
    let network = Switchboard::new();
    let target = Target { transport: Transport::Tcp, address: "10.0.0.1:1".parse().unwrap(), node: None };
    let mut load = Load { connection_requests: usize::MAX, ..Load::default() };
    load.lanes[Lane::Clients as usize].requests = CLIENT_COUNT_MAX;
    network.attach_with_load(target.address, world.server(1), load);
    callers.map(|who| Arc::new(Client { dial: network.dialer("10.0.0.2:1".parse().unwrap(), who), target }))
}

impl Client {
    async fn ask<Q: Call>(&self, question: &Q) -> Result<Q::Answer> {
        self.dial.call(&self.target, Request::of(question, Bytes::new()), LONG).await?.answer::<Q>()
    }
}

fn pull(namespace: NamespaceId) -> PullJournal {
    PullJournal { namespace, after: Seq(0), limit: 9, wait_ms: 60_000 }
}

/// Starts readers of a journal, a few at a time, and returns when all of them wait.
async fn follow(world: &World, client: &Arc<Client>, count: usize) -> JoinSet<Result<JournalPage>> {
    let mut waiting = JoinSet::new();
    let before = world.server(1).poll_count();
    while waiting.len() < count {
        for _ in 0..(count - waiting.len()).min(CLIENT_COUNT_MAX / 4) {
            let client = client.clone();
            waiting.spawn(async move { client.ask(&pull(ANN_HOME)).await });
        }
        world.until("all to wait", || world.server(1).poll_count() == before + waiting.len()).await;
    }
    waiting
}

#[tokio::test(start_paused = true)]
async fn clients_cannot_starve_nodes() {
    let world = World::three().await;
    let neighbour = world.create_namespace("bob", &bob()).await;
    let [anns, bobs, second] = clients(&world, [ann(), bob(), node(2)]);
    let mut polls = follow(&world, &anns, POLL_COUNT).await;
    assert_eq!(world.server(1).poll_count(), POLL_COUNT);

    // Without a majority every write stays in progress.
    world.net.cut(1);
    let mut writes = Vec::new();
    for n in 0..CLIENT_COUNT_MAX {
        let batch = world.batch(Mode::Atomic, vec![mkdir(&format!("/{n}"))]);
        let (client, namespace) =
            if n % 2 == 0 { (anns.clone(), ANN_HOME) } else { (bobs.clone(), neighbour) };
        let batch = WriteNamespace { namespace, ..batch };
        writes.push(spawn(async move { client.ask(&batch).await }));
    }
    sleep_ms(10).await;
    let read = Stat { view: newest(), path: p("/") };
    for client in [&anns, &bobs] {
        assert_eq!(client.ask(&read).await.unwrap_err().kind(), ErrorKind::Busy);
    }
    second.ask(&heartbeat(2)).await.unwrap();
    let raft = Request { method: Method::Raft as u16, header: Bytes::new(), body: Bytes::from_static(b"?") };
    let answer = second.dial.call(&second.target, raft, LONG).await;
    assert_eq!(answer.unwrap_err().kind(), ErrorKind::Invalid, "it was read, and is not a valid message");

    world.net.reconnect(1);
    for write in writes {
        write.await.unwrap().ok();
    }
    while let Some(page) = polls.join_next().await {
        match page.unwrap() {
            Ok(page) => assert_eq!(page.records[0].seq, Seq(1)),
            Err(e) => assert_eq!(e.kind(), ErrorKind::Busy, "{e}"),
        }
    }
    assert_eq!(anns.ask(&pull(ANN_HOME)).await.unwrap().records[0].seq, Seq(1));
    assert_eq!(world.server(1).poll_count(), 0);
}

/// A commit wakes its namespace's readers once, and no others in the partition.
#[tokio::test(start_paused = true)]
async fn a_change_wakes_the_readers_of_its_namespace() {
    const COUNT: usize = 20;
    let world = World::one().await;
    let neighbour = world.create_namespace("bob", &bob()).await;
    assert_eq!(world.map(1).namespace_partition(neighbour), world.map(1).namespace_partition(ANN_HOME));
    let [anns, bobs] = clients(&world, [ann(), bob()]);
    let mut waiting = follow(&world, &anns, COUNT).await;
    let woken = || world.server(1).poll_woken_count();
    assert_eq!(woken(), 0);
    for n in 0..10 {
        let batch = world.batch(Mode::Atomic, vec![mkdir(&format!("/{n}"))]);
        bobs.ask(&WriteNamespace { namespace: neighbour, ..batch }).await.unwrap();
    }
    sleep_ms(100).await;
    assert_eq!((woken(), world.server(1).poll_count()), (0, COUNT));
    world.write(vec![mkdir("/a"), mkdir("/b")]).await;
    while let Some(page) = waiting.join_next().await {
        assert_eq!(page.unwrap().unwrap().head, Seq(2));
    }
    assert_eq!((woken(), world.server(1).poll_count()), (COUNT as u64, 0));
}

/// A stopping node redirects its waiting readers.
#[tokio::test(start_paused = true)]
async fn a_stopping_node_redirects_its_waiting_readers() {
    for stop in [true, false] {
        let world = World::three().await;
        let [anns] = clients(&world, [ann()]);
        let mut waiting = follow(&world, &anns, 3).await;
        let before = env::time::now();
        if stop {
            world.server(1).retire();
        } else {
            world.server(1).shutdown().await;
        }
        while let Some(page) = waiting.join_next().await {
            assert_eq!(page.unwrap().unwrap_err().kind(), ErrorKind::StaleEpoch);
        }
        assert!(before.elapsed() < Duration::from_secs(10));
    }
}
