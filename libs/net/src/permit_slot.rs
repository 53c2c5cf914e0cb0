//! What a running request holds of its server's capacity: it waits for a turn, and releases both while it is idle.

use std::future::Future;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use env::time::{self, Instant};
use futures::future::BoxFuture;
use proto::overload::namespace_of;
use types::{Error, Result};

use crate::admission::Permit;
use crate::fair_queue::{Party, Turn};
use crate::limits::OVERLOAD_RETRY_MS;
use crate::{Caller, Reply};

tokio::task_local! {
    static CURRENT: Arc<PermitSlot>;
}

/// Awaits a future without counting the request as in flight. For long waits that the caller bounds. The
/// request is then readmitted or fails with `Busy`. Outside a server, it simply waits.
pub async fn without_permit<T>(wait: impl Future<Output = T>) -> Result<T> {
    let Ok(permit_slot) = CURRENT.try_with(Clone::clone) else { return Ok(wait.await) };
    permit_slot.end_turn(true);
    let claim = permit_slot.lock().permit.take().map(|permit| permit.claim());
    let found = wait.await;
    if let Some(claim) = claim {
        let permit = claim.take()?;
        permit_slot.lock().permit = Some(permit);
    }
    Ok(found)
}

/// Does the work of a client's request for metadata or content when it is that caller's turn. `Busy` if that has not
/// come after half of the time until the deadline. Any other request runs at once.
#[env::task::boxed]
pub async fn in_turn<'a>(
    caller: &'a Caller,
    request: (u16, Bytes),
    deadline: Instant,
    work: BoxFuture<'a, Result<Reply>>,
) -> Result<Reply> {
    let ((method, header), mut work) = (request, work);
    let Ok(permit_slot) = CURRENT.try_with(Clone::clone) else { return work.await };
    let found = permit_slot.lock().permit.as_ref().and_then(|permit| permit.queue_for(method));
    let Some((queue, shortage, counters)) = found else { return work.await };
    let turn = match queue.try_enter() {
        Some(turn) => turn,
        None => {
            let until = queue.latest_start(deadline);
            let entered =
                Box::pin(queue.enter(Party::of(caller), namespace_of(method, &header), until)).await;
            entered.map_err(|who| {
                counters.slowdowns().count(shortage, who);
                Error::busy(format!("the node {}; try again shortly", shortage.describe()), OVERLOAD_RETRY_MS)
            })?
        }
    };
    permit_slot.lock().turn = Some(turn);
    let done = time::timeout(queue.turn_time(), &mut work).await;
    permit_slot.end_turn(done.is_ok());
    match done {
        Ok(answer) => answer,
        Err(time::Elapsed) => work.await,
    }
}

/// Holds the permit and the turn of a request that is being answered.
#[derive(Debug)]
pub(crate) struct PermitSlot(Mutex<Held>);

#[derive(Debug, Default)]
struct Held {
    permit: Option<Permit>,
    turn: Option<Turn>,
}

impl PermitSlot {
    pub(crate) fn new(permit: Permit) -> Self {
        Self(Mutex::new(Held { permit: Some(permit), turn: None }))
    }

    /// Runs a handler, which may call [`without_permit`] and [`in_turn`].
    pub(crate) fn hold<F: Future>(self: Arc<Self>, answer: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, answer)
    }

    /// Releases both.
    pub(crate) fn release(&self) {
        *self.lock() = Held::default();
    }

    fn end_turn(&self, is_finished: bool) {
        if let Some(mut turn) = self.lock().turn.take() {
            turn.is_finished = is_finished;
        }
    }

    fn lock(&self) -> MutexGuard<'_, Held> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
