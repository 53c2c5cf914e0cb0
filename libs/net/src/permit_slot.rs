//! What a running request holds of its server's capacity: it waits for a turn, and releases both while it is idle.

use std::future::Future;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use env::time::{self, Instant};
use futures::FutureExt;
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
            // A request that has waited for a stream may have little of its time left, whatever it says.
            let abandonment = permit_slot.lock().abandonment.take();
            let is_abandoned = abandonment.is_some_and(|gone| gone.now_or_never().is_some());
            let entered =
                entered.and_then(|turn| if is_abandoned { Err(Party::of(caller).1) } else { Ok(turn) });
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
pub(crate) struct PermitSlot(Mutex<Held>);

#[derive(Default)]
struct Held {
    permit: Option<Permit>,
    turn: Option<Turn>,
    /// Completes once the caller has given up.
    abandonment: Option<BoxFuture<'static, ()>>,
}

impl PermitSlot {
    pub(crate) fn new(permit: Permit, abandonment: Option<BoxFuture<'static, ()>>) -> Self {
        Self(Mutex::new(Held { permit: Some(permit), turn: None, abandonment }))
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

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use proto::Method;
    use types::{ErrorKind, Identity};

    use super::*;
    use crate::Transport;
    use crate::admission::{Admission, Load};

    #[tokio::test(start_paused = true)]
    async fn a_request_that_was_abandoned_in_the_line_is_not_begun() {
        let admission = Admission::new(Load { running_requests: 1, ..Load::default() }, Arc::default());
        let caller = Caller {
            identity: Identity::User("ann".into()),
            pass: None,
            acts_for: None,
            address: ([127, 0, 0, 1], 1).into(),
            transport: Transport::Quic,
            is_in_process: false,
        };
        let (quota, method) =
            (admission.connect(&caller.identity, caller.transport).unwrap(), Method::Stat as u16);
        let ask = async |abandonment| {
            let slot = Arc::new(PermitSlot::new(quota.admit(method, 0).unwrap(), Some(abandonment)));
            let work = time::sleep(time::Duration::from_millis(10)).map(|()| Ok(Reply::default())).boxed();
            let deadline = time::now() + time::Duration::from_secs(5);
            slot.hold(in_turn(&caller, (method, Bytes::new()), deadline, work)).await.err().map(|e| e.kind())
        };
        let errors = futures::join!(ask(pending().boxed()), ask(ready(()).boxed()), ask(pending().boxed()));
        assert_eq!(errors, (None, Some(ErrorKind::Busy), None));
    }
}
