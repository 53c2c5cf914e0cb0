//! Per-request context for logs and events: the caller and any deleted objects.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard};

use front::{Busy, ConcurrencyLimiter, LimitKey, Permit};
use http::Extensions;
use net::HttpPeer;
use s3s::{S3Result, s3_error};
use types::Login;

use super::signer::Signer;

/// Shared by the service and the operation. Clones share state.
#[derive(Clone, Debug, Default)]
pub struct RequestContext(Arc<Mutex<RequestDetails>>);

#[derive(Debug, Default)]
struct RequestDetails {
    /// The request id.
    id: String,
    from: Option<IpAddr>,
    who: Option<Login>,
    removed: Vec<String>,
    /// Concurrency permits, held until the response has been sent.
    permits: Vec<Permit>,
}

impl RequestContext {
    /// Creates the context for a request id and peer.
    pub fn new(id: &str, from: HttpPeer) -> Self {
        let details =
            RequestDetails { id: id.to_owned(), from: Some(from.address.ip()), ..RequestDetails::default() };
        Self(Arc::new(Mutex::new(details)))
    }

    /// A request's context, or a throwaway one if it has none.
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get::<Self>().cloned().unwrap_or_default()
    }

    /// Records a verified or anonymous caller. `SlowDown` if it exceeds its concurrency limit.
    pub fn admit_caller(
        &self,
        limiter: &ConcurrencyLimiter,
        who: Option<&Login>,
        signer: &Signer,
    ) -> S3Result<()> {
        let (holder, key) = match signer.is_presigned() {
            true => (LimitKey::AllVisitors, signer.key.map(LimitKey::Visitors)),
            false => {
                (who.cloned().map_or(LimitKey::Anonymous, LimitKey::Person), signer.key.map(LimitKey::Key))
            }
        };
        self.take(limiter, holder)?;
        key.map(|key| self.take(limiter, key)).transpose()?;
        let (_, from) = self.origin();
        if let Some(from) = from.filter(|_| who.is_none() || signer.is_presigned()) {
            self.take(limiter, LimitKey::address(from))?;
        }
        self.lock().who = who.cloned();
        Ok(())
    }

    /// Gives up an anonymous caller's permits once its download has been charged. All strangers share them, so none may
    /// keep them by reading slowly.
    pub fn release_if_anonymous(&self) {
        let mut details = self.lock();
        if details.who.is_none() {
            details.permits.clear();
        }
    }

    /// Holds a permit until the response has been sent; `SlowDown` over the limit.
    pub fn take(&self, limiter: &ConcurrencyLimiter, holder: LimitKey) -> S3Result<()> {
        let slow_down = |Busy { count }| s3_error!(SlowDown, "{count} requests are in progress: try again");
        let permit = limiter.take(holder).map_err(slow_down)?;
        self.lock().permits.push(permit);
        Ok(())
    }

    /// Records an object deleted by a batch request.
    pub fn record_removed(&self, key: &str) {
        self.lock().removed.push(key.to_owned());
    }

    /// The caller, if authenticated.
    pub fn who(&self) -> Option<Login> {
        self.lock().who.clone()
    }

    /// The request id and client address.
    pub fn origin(&self) -> (String, Option<IpAddr>) {
        let details = self.lock();
        (details.id.clone(), details.from)
    }

    /// Takes the list of batch-deleted objects.
    pub fn take_removed(&self) -> Vec<String> {
        std::mem::take(&mut self.lock().removed)
    }

    fn lock(&self) -> MutexGuard<'_, RequestDetails> {
        self.0.lock().expect("lock poisoned")
    }
}
