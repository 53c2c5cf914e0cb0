//! Concurrency limits: in total, per user and per access key. A caller over its limit is told to retry,
//! without affecting others.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use proto::accounts::AccessKey;
use s3s::{S3Result, s3_error};
use types::Login;
use types::limits::GATEWAY_REQUEST_COUNT_MAX;

use crate::limits::{GATEWAY_KEY_REQUEST_COUNT_MAX, GATEWAY_USER_REQUEST_COUNT_MAX};

/// The permits in use. Clones share state.
#[derive(Clone, Debug, Default)]
pub struct ConcurrencyLimiter(Arc<Mutex<BTreeMap<LimitKey, usize>>>);

/// The scope of a limit.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LimitKey {
    /// All requests.
    All,
    /// All anonymous requests.
    Anonymous,
    /// One user, across all keys.
    Person(Login),
    /// One access key.
    Key(AccessKey),
}

/// A permit, released on drop.
#[derive(Debug)]
pub struct Permit {
    limiter: ConcurrencyLimiter,
    limit_key: LimitKey,
}

impl ConcurrencyLimiter {
    /// Acquires a permit; `SlowDown` over the limit.
    pub fn take(&self, limit_key: LimitKey) -> S3Result<Permit> {
        let count_max = match limit_key {
            LimitKey::All => GATEWAY_REQUEST_COUNT_MAX,
            LimitKey::Key(_) => GATEWAY_KEY_REQUEST_COUNT_MAX,
            LimitKey::Anonymous | LimitKey::Person(_) => GATEWAY_USER_REQUEST_COUNT_MAX,
        };
        let mut taken = self.lock();
        let count = taken.entry(limit_key.clone()).or_default();
        if *count >= count_max {
            return Err(s3_error!(SlowDown, "{count_max} requests are in progress: try again"));
        }
        *count += 1;
        drop(taken);
        Ok(Permit { limiter: self.clone(), limit_key })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<LimitKey, usize>> {
        self.0.lock().expect("lock poisoned")
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut taken = self.limiter.lock();
        match taken.get_mut(&self.limit_key) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(taken.remove(&self.limit_key)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_client_leaves_capacity_for_others() {
        let limiter = ConcurrencyLimiter::default();
        let person = |name: &str| LimitKey::Person(Login::parse(name).unwrap());
        let taken: Vec<Permit> =
            (0..GATEWAY_USER_REQUEST_COUNT_MAX).map(|_| limiter.take(person("ann")).unwrap()).collect();
        assert_eq!(limiter.take(person("ann")).unwrap_err().code().as_str(), "SlowDown");
        assert!(limiter.take(person("bob")).is_ok() && limiter.take(LimitKey::Anonymous).is_ok());
        drop(taken);
        assert!(limiter.take(person("ann")).is_ok());
        assert!(limiter.lock().is_empty(), "idle callers must be forgotten");
    }
}
