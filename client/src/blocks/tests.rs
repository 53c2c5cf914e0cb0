//! How long a chunk request is tried, on a link that fails in simulated time.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use async_trait::async_trait;
use env::Env;
use env::task::run_simulated;
use net::{Dial, Reply, Target, Transport};
use proto::Method;
use tokio::sync::watch;

use super::*;
use crate::cluster::Endpoints;

const DEADLINE: Duration = Duration::from_secs(30);

/// Breaks the first chunk requests, each after the time that `lasts` makes of its timeout.
struct Link {
    failures: AtomicUsize,
    lasts: fn(Duration) -> Duration,
}

#[async_trait]
impl Dial for Link {
    async fn call(&self, _: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        if request.method != Method::PutChunk as u16 {
            return Err(Error::unavailable("only chunks are served"));
        }
        if self.failures.fetch_sub(1, Relaxed) == 0 {
            return Ok(Reply { header: Bytes::new(), body: Bytes::new() });
        }
        env::time::sleep((self.lasts)(timeout)).await;
        Err(Error::unavailable("the connection was closed by the peer"))
    }
}

/// Whether the request succeeded, and how long it took.
fn send(failures: usize, lasts: fn(Duration) -> Duration) -> (bool, Duration) {
    run_simulated(1, async {
        let link = Arc::new(Link { failures: failures.into(), lasts });
        let endpoints = Endpoints { addresses: Vec::new(), transport: Transport::Quic };
        let (map, _) = watch::channel(Arc::new(crate::testing::status(6).map));
        let blocks = Blocks::new(Arc::new(Cluster::new(Env::simulated(1), link, endpoints, map, DEADLINE)));
        let (id, started) = (ChunkId([1; 32]), env::time::now());
        let put = PutChunk {
            scope: Scope::FIRST,
            id,
            kind: ChunkKind::Data,
            receipts: Vec::new(),
            namespace: None,
        };
        let sent = blocks.call_holders(&id, Request::of(&put, Bytes::new()), |_, _| Ok(())).await;
        (sent.is_ok(), started.elapsed())
    })
}

#[test]
fn a_chunk_is_sent_again_when_a_slow_link_breaks_after_the_deadline() {
    assert!(send(2, |_| DEADLINE * 2).0);
}

#[test]
fn silent_nodes_are_given_up_at_the_deadline() {
    let (is_sent, took) = send(usize::MAX, |timeout| timeout);
    assert_eq!((is_sent, took.as_secs()), (false, DEADLINE.as_secs()));
}

#[test]
fn a_link_that_always_breaks_is_given_up() {
    assert!(!send(usize::MAX, |_| DEADLINE * 2).0);
}
