//! The connections to one target.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use env::time::{self, Duration, Instant};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use types::{Error, Result};

use super::dialer::Dialer;
use super::link::Link;
use super::roaming::Roaming;
use crate::limits::{QUIC_REDIAL_PAUSE, QUICK_REDIAL_COUNT};
use crate::{Reply, Request, Target, Transport};

/// A connection that is open or opening. All waiters share the result.
type Dialing = Shared<BoxFuture<'static, Result<Arc<Link>>>>;

pub(super) struct Pool {
    target: Target,
    dialer: Arc<Dialer>,
    slots: Vec<PoolSlot>,
    /// How many calls a connection carries before the next one is used.
    share: usize,
}

#[derive(Default)]
struct PoolSlot {
    /// The connection and the session token it presented.
    dialing: Mutex<Option<(Dialing, Option<Bytes>)>>,
    redials: Mutex<Redials>,
    in_flight: AtomicUsize,
}

/// The attempts to connect that have followed a failed one in a row, and when the last began.
#[derive(Default)]
struct Redials(Option<(usize, Instant)>);

impl Redials {
    /// Counts another, unless it is too soon.
    fn allow(&mut self, now: Instant) -> bool {
        let (count, last) = self.0.unwrap_or((0, now));
        let is_due = count < QUICK_REDIAL_COUNT || now >= last + QUIC_REDIAL_PAUSE;
        if is_due {
            self.0 = Some((count + 1, now));
        }
        is_due
    }
}

impl Pool {
    pub(super) fn new(target: Target, (connections, share): (usize, usize), dialer: Arc<Dialer>) -> Self {
        let slots = std::iter::repeat_with(PoolSlot::default).take(connections).collect();
        Self { target, dialer, slots, share }
    }

    /// Calls over the least busy connection. A request that was provably not sent is tried once more, over a new one.
    pub(super) async fn call(&self, request: Request, mut deadline: Instant) -> Result<Reply> {
        let load = |slot: &&PoolSlot| slot.in_flight.load(Relaxed) / self.share;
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
                Ok(frame) => return frame.into_result(),
                Err(failure) if failure.unsent && may_retry => may_retry = false,
                Err(failure) => return Err(self.locate(failure.error)),
            }
        }
    }

    /// Opens the first connection, unless it is open.
    pub(super) async fn open(&self, deadline: Instant) -> Result<()> {
        self.link(&self.slots[0], deadline).await.map(drop)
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
        self.is_first(Link::is_usable)
    }

    /// See [`super::quic::QuicLink::is_local_bulk`].
    pub(super) fn is_local_bulk(&self) -> bool {
        self.is_first(|link| matches!(link, Link::Quic(link) if link.is_alive() && link.is_local_bulk()))
    }

    /// Whether its connection is open, and carries fewer calls than this.
    pub(super) fn has_room(&self, count: usize) -> bool {
        self.is_open() && self.slots[0].in_flight.load(Relaxed) < count
    }

    /// Whether the first connection has opened and passes a test.
    fn is_first(&self, test: impl FnOnce(&Link) -> bool) -> bool {
        let dialing = self.slots[0].dialing.lock().expect("lock poisoned");
        dialing.as_ref().and_then(|(dialing, _)| dialing.peek()?.as_ref().ok()).is_some_and(|link| test(link))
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
            let redials = || slot.redials.lock().expect("lock poisoned");
            match dialing.peek() {
                Some(Ok(link)) if !link.is_usable() => *redials() = Redials::default(),
                Some(Err(_)) if self.target.transport != Transport::Quic || redials().allow(time::now()) => {}
                _ => return dialing.clone(),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_node_that_stays_down_is_dialled_rarely_however_many_ask() {
        let (mut redials, began) = (Redials::default(), time::now());
        let asked = (0..10_000).map(|ms| began + Duration::from_millis(ms));
        let allowed = Vec::from_iter(asked.filter(|at| redials.allow(*at)));
        assert!(allowed[QUICK_REDIAL_COUNT - 1] < began + Duration::from_millis(10));
        assert!(allowed[QUICK_REDIAL_COUNT - 1..].windows(2).all(|it| it[1] - it[0] == QUIC_REDIAL_PAUSE));
    }
}
