//! Common request handling for all transports: counting, admission and deadlines.

use std::future::Future;
use std::net::IpAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use env::time::{self, Duration, Instant};
use futures::FutureExt;
use futures::future::{BoxFuture, OptionFuture};
use proto::Method;
use proto::overload::Shortage;
use types::{ClusterId, Error, ErrorKind, Identity, Result};

use crate::admission::{Admission, ConnectionQuota, Load, Permit};
use crate::announced_tunnels::AnnouncedTunnels;
use crate::fair_queue::Party;
use crate::frame::{Frame, Hello, Prefix};
use crate::limits::{
    CONNECTION_STREAM_COUNT_MAX, FINAL_FLUSH_TIMEOUT, HANDSHAKE_LINE_COUNT_MAX, HANDSHAKE_LINE_TIME_MAX,
    REQUEST_DEADLINE_MS_DEFAULT, REQUEST_DEADLINE_MS_MAX,
};
use crate::permit_slot::PermitSlot;
use crate::{Caller, Counters, Guest, Lane, Pacer, Request, Service, hello};

/// Delivers a response, dropping it if the caller is gone.
pub(crate) trait ResponseSink: Send {
    fn deliver(self, answer: Frame) -> impl Future<Output = ()> + Send;

    /// Completes once the caller has given up, if the transport tells.
    fn abandonment(&self) -> Option<BoxFuture<'static, ()>> {
        None
    }
}

/// The request dispatcher of one server.
pub(crate) struct Dispatcher {
    cluster: ClusterId,
    service: Arc<dyn Service>,
    admission: Arc<Admission>,
    tunnels: AnnouncedTunnels,
    handshakes: Pacer,
    pub counters: Arc<Counters>,
}

/// The peer of a connection.
pub(crate) struct ConnectionPeer {
    pub caller: Arc<Caller>,
    pub quota: ConnectionQuota,
    /// Whether it may be silent while idle, and slow to send.
    pub is_roaming: bool,
    guest: Option<Guest>,
}

impl ConnectionPeer {
    /// False once the session token has been invalidated.
    pub(crate) fn is_session_valid(&self) -> bool {
        self.guest.as_ref().is_none_or(Guest::is_session_valid)
    }

    /// Returns shortly after the session token is invalidated, so that a last request such as sign-out still
    /// gets its response. Never returns for certificate holders.
    pub(crate) async fn dismissed(&self) {
        match &self.guest {
            Some(guest) => {
                guest.dismissed().await;
                time::sleep(FINAL_FLUSH_TIMEOUT).await;
            }
            None => std::future::pending().await,
        }
    }
}

/// An admitted request whose bytes may still be in transit.
pub(crate) struct Admitted {
    pub id: u64,
    pub deadline: Instant,
    timeout: Duration,
    permit: Permit,
}

impl Admitted {
    /// Does not count the time that the request took to arrive.
    pub(crate) fn starting_now(self) -> Self {
        Self { deadline: time::now() + self.timeout, ..self }
    }
}

/// The response to a request that was not admitted.
pub(crate) struct Refusal {
    pub frame: Frame,
    /// The pause before it is sent.
    pub hold: Option<BoxFuture<'static, ()>>,
}

impl Refusal {
    pub(crate) async fn deliver(self, sink: impl ResponseSink) {
        OptionFuture::from(self.hold).await;
        sink.deliver(self.frame).await;
    }
}

impl Dispatcher {
    pub(crate) fn new(cluster: ClusterId, service: Arc<dyn Service>, load: Load) -> Arc<Self> {
        let counters: Arc<Counters> = Arc::default();
        let admission = Admission::new(load, counters.clone());
        let (tunnels, handshakes) = Default::default();
        Arc::new(Self { cluster, service, admission, tunnels, handshakes, counters })
    }

    /// Waits until there is time for a new connection's handshake. False if it must be dropped instead.
    pub(crate) async fn admit_handshake(&self, address: IpAddr) -> bool {
        if !self.service.paces(address) {
            return true;
        }
        let is_admitted = self.handshakes.line_length() < HANDSHAKE_LINE_COUNT_MAX
            && time::timeout(HANDSHAKE_LINE_TIME_MAX, self.handshakes.turn(1)).await.is_ok();
        if !is_admitted {
            self.counters.slowdowns().count(Shortage::Handshakes, Party::Address(address));
        }
        is_admitted
    }

    /// Admits a connection; `Busy` if there are too many.
    pub(crate) fn connect(&self, caller: &Caller) -> Result<ConnectionQuota> {
        self.admission.connect(&caller.identity, caller.transport)
    }

    /// Handles a connection's hello and authenticates any session token.
    pub(crate) fn handle_hello(&self, caller: Caller, first: &Frame) -> Result<(Frame, ConnectionPeer)> {
        let (answer, is_roaming) = self.greet(&caller.identity, first)?;
        let peer = self.admit_caller(self.tunnels.trace(caller), first.pass())?;
        Ok((answer, ConnectionPeer { is_roaming, ..peer }))
    }

    /// Admits a caller's connection, with an optional session token.
    pub(crate) fn admit_caller(&self, caller: Caller, pass: Option<&[u8]>) -> Result<ConnectionPeer> {
        let guest = pass.map(|pass| self.service.recognise(pass)).transpose()?;
        let caller = match &guest {
            Some(guest) => {
                let pass = guest.pass().clone();
                Caller { identity: pass.identity(), pass: Some(pass), ..caller }
            }
            None => caller,
        };
        let quota = self.connect(&caller)?;
        Ok(ConnectionPeer { caller: Arc::new(caller), quota, is_roaming: false, guest })
    }

    /// Answers a peer's first frame, and says whether the peer is roaming. An error means that the connection ends here.
    pub(crate) fn greet(&self, who: &Identity, first: &Frame) -> Result<(Frame, bool)> {
        let theirs = Hello::decode(first)?;
        let checked = hello::check_client(self.cluster, (who, &theirs), || self.service.download_page());
        if checked.as_ref().is_err_and(Error::is_other_protocol) {
            self.service.note_other_protocol(who);
        }
        checked?;
        Ok((Frame::hello(&hello::ours(self.cluster, false)), theirs.is_roaming))
    }

    /// Admits a request by its prefix, before buffering it. `Err` holds the response to send.
    pub(crate) fn admit(
        &self,
        caller: &Caller,
        quota: &ConnectionQuota,
        prefix: &Prefix,
    ) -> Result<Admitted, Refusal> {
        self.admit_beside(caller, quota, prefix, None)
    }

    /// A transport that has no streams to withhold says how many of a client's requests are `open`.
    pub(crate) fn admit_beside(
        &self,
        caller: &Caller,
        quota: &ConnectionQuota,
        prefix: &Prefix,
        open: Option<usize>,
    ) -> Result<Admitted, Refusal> {
        let tally = self.counters.tally(caller.transport);
        tally.count_request();
        let ms = match prefix.deadline_ms {
            0 => REQUEST_DEADLINE_MS_DEFAULT,
            ms => ms.min(REQUEST_DEADLINE_MS_MAX),
        };
        let timeout = Duration::from_millis(u64::from(ms));
        let lane = Lane::of(&caller.identity, prefix.method);
        let checked = open.map_or(Ok(()), |open| quota.check_streams(lane, open));
        let permit =
            checked.and_then(|()| quota.admit(prefix.method, prefix.payload_size())).map_err(|e| {
                tally.count_error();
                let may_hold = lane == Lane::Clients
                    && open.is_none_or(|open| open < CONNECTION_STREAM_COUNT_MAX as usize);
                let hold = if may_hold { quota.hold_refusal(timeout, timeout) } else { None };
                Refusal { frame: Frame::error(prefix.id, &e), hold: hold.map(FutureExt::boxed) }
            })?;
        self.counters.count_admitted(permit.lane(), prefix.payload_size());
        Ok(Admitted { id: prefix.id, deadline: time::now() + timeout, timeout, permit })
    }

    /// Runs the service to completion, even past the deadline. The permit is held until then, so abandoned
    /// work still counts as load, unless the service releases it while waiting.
    pub(crate) async fn answer(
        &self,
        caller: &Caller,
        admitted: Admitted,
        request: Request,
        sink: impl ResponseSink,
    ) {
        let Admitted { id, deadline, permit, timeout } = admitted;
        let (lane, quota) = (permit.lane(), permit.quota());
        // The transfers of a node's own front ends share a connection, and borrow their memory from the pool.
        let _turn = if caller.is_in_process { None } else { permit.read_turn(request.method).await };
        let permit_slot =
            Arc::new(PermitSlot::new(permit, (lane == Lane::Clients).then(|| sink.abandonment()).flatten()));
        let call = permit_slot.clone().hold(match request.method == Method::AnnounceTunnel as u16 {
            true => std::future::ready(self.tunnels.announce(caller, &request)).boxed(),
            false => self.service.call(caller, request, deadline),
        });
        let mut work = std::pin::pin!(AssertUnwindSafe(call).catch_unwind());
        let done = time::timeout_at(deadline, &mut work).await;
        let late = done.is_err();
        let result = match done {
            Ok(Ok(result)) => result,
            Ok(Err(_)) => Err(report_panic(caller)),
            Err(time::Elapsed) => {
                Err(Error::unavailable("the server did not finish before the deadline; it may still finish"))
            }
        };
        if result.is_err() {
            self.counters.tally(caller.transport).count_error();
        }
        let is_error = result.is_err();
        let is_refused = lane == Lane::Clients && result.as_ref().is_err_and(|e| e.kind() == ErrorKind::Busy);
        let answer = Frame::answer(id, result);
        self.counters.count_answer(lane, answer.prefix.payload_size(), is_error);
        if late {
            if let ((), Err(_)) = futures::join!(sink.deliver(answer), work) {
                report_panic(caller);
            }
        } else {
            permit_slot.release();
            let left = deadline.saturating_duration_since(time::now());
            if is_refused && let Some(hold) = quota.hold_refusal(timeout, left) {
                Box::pin(hold).await;
            }
            sink.deliver(answer).await;
        }
    }
}

fn report_panic(caller: &Caller) -> Error {
    tracing::error!(%caller.identity, %caller.address, "a request made the service panic");
    Error::internal("the server failed while handling the request; see its log")
}
