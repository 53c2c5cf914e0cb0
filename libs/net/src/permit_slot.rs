//! Lets a running request release its admission permit while it waits.

use std::future::Future;
use std::sync::{Arc, Mutex, PoisonError};

use types::Result;

use crate::admission::Permit;

tokio::task_local! {
    static CURRENT: Arc<PermitSlot>;
}

/// Awaits a future without counting the request as in flight. For long waits that the caller bounds. The
/// request is then readmitted or fails with `Busy`. Outside a server, it simply waits.
pub async fn without_permit<T>(wait: impl Future<Output = T>) -> Result<T> {
    let Ok(permit_slot) = CURRENT.try_with(Clone::clone) else { return Ok(wait.await) };
    let claim =
        permit_slot.0.lock().unwrap_or_else(PoisonError::into_inner).take().map(|permit| permit.claim());
    let found = wait.await;
    if let Some(claim) = claim {
        let permit = claim.take()?;
        *permit_slot.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(permit);
    }
    Ok(found)
}

/// Holds the permit of a request that is being answered.
#[derive(Debug)]
pub(crate) struct PermitSlot(Mutex<Option<Permit>>);

impl PermitSlot {
    pub(crate) fn new(permit: Permit) -> Self {
        Self(Mutex::new(Some(permit)))
    }

    /// Runs a handler, which may call [`without_permit`].
    pub(crate) fn hold<F: Future>(self: Arc<Self>, answer: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, answer)
    }

    /// Releases the permit.
    pub(crate) fn release(&self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
    }
}
