//! What is noted of a request while it is answered, for who looks at it afterwards: who asks, and what it removes.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard};

use http::Extensions;
use net::HttpPeer;
use proto::accounts::AccessKey;
use s3s::S3Result;
use types::Login;

use super::limiter::{ConcurrencyLimiter, LimitKey, Permit};

/// Shared by the door and the operation. Clones are the same.
#[derive(Clone, Debug, Default)]
pub struct RequestContext(Arc<Mutex<RequestDetails>>);

#[derive(Debug, Default)]
struct RequestDetails {
    /// What its answer calls it.
    id: String,
    from: Option<IpAddr>,
    who: Option<Login>,
    removed: Vec<String>,
    /// Taken until the answer was sent.
    permits: Vec<Permit>,
}

impl RequestContext {
    /// Those of a request that has this id, and comes from somewhere.
    pub fn new(id: &str, from: HttpPeer) -> Self {
        let details =
            RequestDetails { id: id.to_owned(), from: Some(from.address.ip()), ..RequestDetails::default() };
        Self(Arc::new(Mutex::new(details)))
    }

    /// Those of a request; nobody reads them when it has none.
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get::<Self>().cloned().unwrap_or_default()
    }

    /// Somebody asks whose signature is good, or a stranger. `SlowDown` when they ask too much at once.
    pub fn enter(
        &self,
        limiter: &ConcurrencyLimiter,
        who: Option<&Login>,
        key: Option<AccessKey>,
    ) -> S3Result<()> {
        let holder = who.map_or(LimitKey::Strangers, |who| LimitKey::Person(who.clone()));
        self.take(limiter, holder)?;
        key.map(|key| self.take(limiter, LimitKey::Key(key))).transpose()?;
        self.lock().who = who.cloned();
        Ok(())
    }

    /// Takes a place until the answer was sent; `SlowDown` when the holder has too many.
    pub fn take(&self, limiter: &ConcurrencyLimiter, holder: LimitKey) -> S3Result<()> {
        let permit = limiter.take(holder)?;
        self.lock().permits.push(permit);
        Ok(())
    }

    /// An object was removed by a request that is about several.
    pub fn remove(&self, key: &str) {
        self.lock().removed.push(key.to_owned());
    }

    /// Who asked, if they have said it.
    pub fn who(&self) -> Option<Login> {
        self.lock().who.clone()
    }

    /// What its answer calls it, and where it comes from.
    pub fn origin(&self) -> (String, Option<IpAddr>) {
        let details = self.lock();
        (details.id.clone(), details.from)
    }

    /// Takes what it has removed besides what it is about.
    pub fn take_removed(&self) -> Vec<String> {
        std::mem::take(&mut self.lock().removed)
    }

    fn lock(&self) -> MutexGuard<'_, RequestDetails> {
        self.0.lock().expect("no panic while it is held")
    }
}
