//! The connections to one target.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use env::time::{self, Duration, Instant};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use proto::Capabilities;
use types::{Error, Result};

use super::dialer::Dialer;
use super::link::Link;
use super::roaming::Roaming;
use crate::limits::{QUIC_SHARED_REQUEST_COUNT, SHARED_WAIT_REQUEST_COUNT};
use crate::{Reply, Request, Target, Transport};

/// A connection that is open or opening. All waiters share the result.
type Dialing = Shared<BoxFuture<'static, Result<Arc<Link>>>>;

pub(super) struct Pool {
    target: Target,
    dialer: Arc<Dialer>,
    slots: Vec<PoolSlot>,
}

#[derive(Default)]
struct PoolSlot {
    /// The connection and the session token it presented.
    dialing: Mutex<Option<(Dialing, Option<Bytes>)>>,
    in_flight: AtomicUsize,
}

impl Pool {
    pub(super) fn new(target: Target, connections: usize, dialer: Arc<Dialer>) -> Self {
        Self { target, dialer, slots: std::iter::repeat_with(PoolSlot::default).take(connections).collect() }
    }

    /// Calls over the least busy connection. A request that was provably not sent is tried once more, over a new one.
    pub(super) async fn call(&self, request: Request, mut deadline: Instant) -> Result<Reply> {
        let share = match (self.target.transport, &self.dialer.roaming) {
            (Transport::Quic, _) => QUIC_SHARED_REQUEST_COUNT,
            (_, Some(_)) => usize::MAX,
            (_, None) => 1,
        };
        let load = |slot: &&PoolSlot| slot.in_flight.load(Relaxed) / share;
        let slot = self.slots.iter().min_by_key(load).expect("a pool has a connection");
        slot.in_flight.fetch_add(1, Relaxed);
        let _in_flight = InFlightGuard(slot);
        let mut may_retry = true;
        loop {
            // On a slow link, the time that a connection needs to open is not the request's.
            let grace = self.dialer.roaming.as_ref().map_or(Duration::ZERO, Roaming::opening_time);
            let asked = time::now();
            let link = self.link(slot, deadline + grace).await.map_err(|e| self.locate(e))?;
            deadline += asked.elapsed().min(grace);
            match link.call(request.clone(), deadline).await {
                Ok(frame) if link.capabilities().has(Capabilities::ERROR_CAUSES) => {
                    return frame.into_result();
                }
                Ok(frame) => return frame.into_result().map_err(Error::with_inferred_cause),
                Err(failure) if failure.unsent && may_retry => may_retry = false,
                Err(failure) => return Err(self.locate(failure.error)),
            }
        }
    }

    pub(super) async fn capabilities(&self, deadline: Instant) -> Result<Capabilities> {
        Ok(self.link(&self.slots[0], deadline).await.map_err(|e| self.locate(e))?.capabilities())
    }

    /// Adds the target to an error. A roaming client may have used any transport.
    fn locate(&self, error: Error) -> Error {
        match self.dialer.roaming {
            Some(_) => error.context(self.target.address),
            None => error.context(self.target),
        }
    }

    /// Whether a call is waiting for its answer, which keeps a connection open.
    pub(super) fn is_in_use(&self) -> bool {
        self.slots.iter().any(|slot| slot.in_flight.load(Relaxed) > 0)
    }

    /// Whether a call would need no new connection.
    pub(super) fn is_open(&self) -> bool {
        let dialing = self.slots[0].dialing.lock().expect("lock poisoned");
        let link = dialing.as_ref().and_then(|(dialing, _)| dialing.peek()?.as_ref().ok());
        link.is_some_and(|link| link.is_usable())
    }

    /// Whether its connection is open, and carries so little that other calls may share it.
    pub(super) fn has_room(&self) -> bool {
        self.is_open() && self.slots[0].in_flight.load(Relaxed) < SHARED_WAIT_REQUEST_COUNT
    }

    async fn link(&self, slot: &PoolSlot, deadline: Instant) -> Result<Arc<Link>> {
        let dialing = self.dialing(slot);
        if let Some(Ok(link)) = dialing.peek() {
            return Ok(link.clone());
        }
        time::timeout_at(deadline, dialing).await.unwrap_or_else(|time::Elapsed| {
            let late = "no connection within the time of this call; check that the node runs, or wait longer";
            Err(self
                .dialer
                .roaming
                .as_ref()
                .and_then(Roaming::trouble)
                .unwrap_or_else(|| Error::unavailable(late)))
        })
    }

    /// Returns the connection, replacing it if it is broken, stalled, a detour, failed to open, or uses an old session token.
    fn dialing(&self, slot: &PoolSlot) -> Dialing {
        let mut held = slot.dialing.lock().expect("lock poisoned");
        let pass = self.dialer.own.pass();
        if let Some((dialing, presented)) = &*held
            && *presented == pass
        {
            let usable = match dialing.peek() {
                None => true,
                Some(Ok(link)) => link.is_usable(),
                Some(Err(_)) => false,
            };
            if usable {
                return dialing.clone();
            }
        }
        // Dial in a separate task, so that it completes even if the first callers time out.
        let (dialer, target) = (self.dialer.clone(), self.target);
        let task = env::task::spawn(async move { Link::open(&dialer, target).await.map(Arc::new) });
        let outcome =
            async { task.await.unwrap_or_else(|e| Err(Error::internal(format!("connecting failed: {e}")))) };
        let dialing = outcome.boxed().shared();
        *held = Some((dialing.clone(), pass));
        dialing
    }
}

/// Counts a call against a connection until it completes or is cancelled.
struct InFlightGuard<'a>(&'a PoolSlot);

impl Drop for InFlightGuard<'_> {
    fn drop(&mut self) {
        self.0.in_flight.fetch_sub(1, Relaxed);
    }
}
