//! Goal: TCP, and so the tunnel, has the limits that QUIC keeps with streams. Method: frames through a pipe to a service
//! that never answers, on a paused clock.

use std::future::pending;

use async_trait::async_trait;
use env::time::{self, Duration, Instant};
use proto::Method;
use tokio::io::DuplexStream;
use types::{ClusterId, ErrorKind, Identity, NodeId};

use super::*;
use crate::limits::{CONNECTION_STREAM_COUNT_MAX, REFUSAL_HOLD_MAX, REFUSED_STREAM_COUNT};
use crate::{Counters, Load, Reply, Request, Service, Transport, in_turn, without_permit};

const TIMEOUT: Duration = Duration::from_secs(60);

struct Stuck;

#[async_trait]
impl Service for Stuck {
    async fn call(&self, caller: &Caller, request: Request, deadline: Instant) -> Result<Reply> {
        if request.method == Method::PullJournal as u16 {
            return without_permit(pending::<Reply>()).await;
        }
        in_turn(caller, (request.method, request.header), deadline, Box::pin(pending::<Result<Reply>>()))
            .await
    }
}

struct Pipe {
    peer: Arc<ConnectionPeer>,
    requests: DuplexStream,
    answers: mpsc::Receiver<Frame>,
}

impl Pipe {
    fn new(identity: Identity) -> Self {
        let load = Load { running_requests: 1, ..Load::default() };
        let dispatcher = Dispatcher::new(ClusterId([1; 16]), Arc::new(Stuck), load);
        let (address, transport) = (([127, 0, 0, 1], 1).into(), Transport::Tcp);
        let caller =
            Caller { identity, pass: None, acts_for: None, address, transport, is_in_process: false };
        let peer = Arc::new(dispatcher.admit_caller(caller, None).unwrap());
        let ((requests, read), (queue, answers)) = (tokio::io::duplex(4096), mpsc::channel(QUEUE_COUNT_MAX));
        let (mut reader, served) = (FrameReader::new(read, TIMEOUT, Arc::default()), peer.clone());
        env::task::spawn(async move { drop(receive(&mut reader, &served, &dispatcher, queue).await) });
        Self { peer, requests, answers }
    }

    async fn send(&mut self, method: Method, count: usize) {
        let counters = Counters::default();
        for _ in 0..count {
            let request = Request { method: method as u16, ..Request::default() };
            let frame = Frame::request(1, request, TIMEOUT.as_millis() as u32);
            write_now(&mut self.requests, frame, &counters).await.unwrap();
            time::sleep(Duration::from_millis(1)).await;
        }
    }

    async fn refusal_count(&mut self) -> usize {
        time::sleep(2 * REFUSAL_HOLD_MAX).await;
        let answers = std::iter::from_fn(|| self.answers.try_recv().ok());
        let kinds = Vec::from_iter(answers.map(|answer| answer.into_result().unwrap_err().kind()));
        assert!(kinds.iter().all(|kind| *kind == ErrorKind::Busy), "{kinds:?}");
        kinds.len()
    }
}

#[tokio::test(start_paused = true)]
async fn a_clients_long_waits_are_bounded() {
    for (identity, want) in [(Identity::User("ann".into()), 3), (Identity::Node(NodeId(1)), 0)] {
        let mut pipe = Pipe::new(identity);
        pipe.send(Method::PullJournal, CONNECTION_STREAM_COUNT_MAX as usize + 3).await;
        assert_eq!(pipe.refusal_count().await, want);
    }
}

#[tokio::test(start_paused = true)]
async fn a_connection_that_is_being_refused_keeps_few_requests() {
    for (is_refused, want) in [(true, 3), (false, 0)] {
        let mut pipe = Pipe::new(Identity::User("ann".into()));
        pipe.send(Method::Stat, REFUSED_STREAM_COUNT - 1).await;
        if is_refused {
            assert!(pipe.peer.quota.hold_refusal(TIMEOUT, TIMEOUT).is_some(), "there is a line");
        }
        pipe.send(Method::Stat, 4).await;
        assert_eq!(pipe.refusal_count().await, want);
    }
}
