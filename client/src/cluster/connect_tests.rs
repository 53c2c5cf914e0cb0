//! The first request of a client, to nodes that are busy or away, in simulated time.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use env::task::run_simulated;
use net::{Dial, Reply, Request, Target, Transport};
use proto::cluster::MapFetched;
use types::{Error, ErrorKind, Result};

use super::{Cluster, Endpoints};

const DEADLINE: Duration = Duration::from_secs(30);

/// The node at port 1 refuses so many requests for load, and then serves. No other listens.
struct BusyNode(AtomicUsize);

#[async_trait]
impl Dial for BusyNode {
    async fn call(&self, target: &Target, _: Request, _: Duration) -> Result<Reply> {
        if target.address.port() != 1 {
            return Err(Error::unavailable("connection refused"));
        }
        if self.0.fetch_sub(1, Relaxed) > 0 {
            return Err(Error::busy("this caller has 119 requests in progress", 50));
        }
        let answer = MapFetched { map: Some(crate::testing::status(1).map) };
        Ok(Reply { header: proto::encode(&answer), body: Bytes::new() })
    }
}

/// Why connecting has failed, and how long it took.
fn connect(ports: &'static [u16], refusal_count: usize) -> (Option<ErrorKind>, Duration) {
    run_simulated(1, async {
        let addresses =
            ports.iter().map(|port| std::net::SocketAddr::from(([127, 0, 0, 1], *port))).collect();
        let endpoints = Endpoints { addresses, transport: Transport::Tcp };
        let (dial, started) = (Arc::new(BusyNode(refusal_count.into())), env::time::now());
        let connected = Cluster::connect(Env::simulated(1), dial, endpoints, DEADLINE).await;
        (connected.err().map(|e| e.kind()), started.elapsed())
    })
}

#[test]
fn a_busy_node_is_asked_again_although_another_is_away() {
    assert_eq!(connect(&[1], 5).0, None);
    assert_eq!(connect(&[1, 2], 5).0, None);
}

#[test]
fn a_busy_cluster_is_waited_for_until_the_deadline_and_an_absent_one_not_at_all() {
    let (failure, took) = connect(&[1], usize::MAX);
    assert_eq!(failure, Some(ErrorKind::Busy));
    assert!(took > DEADLINE / 2 && took <= DEADLINE, "{took:?}");
    assert_eq!(connect(&[2], 0), (Some(ErrorKind::Unavailable), Duration::ZERO));
}
