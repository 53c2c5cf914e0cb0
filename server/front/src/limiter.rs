//! Concurrency limits: in total, per user, per access key, per session and per address. A caller over its limit is told
//! to retry, without affecting others.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Mutex, MutexGuard};

use net::HttpCounters;
use proto::accounts::AccessKey;
use types::limits::GATEWAY_REQUEST_COUNT_MAX;
use types::{DeviceId, Login};

use crate::limits::{
    ADDRESS_REQUEST_COUNT_MAX, KEY_REQUEST_COUNT_MAX, SESSION_REQUEST_COUNT_MAX, USER_REQUEST_COUNT_MAX,
};

/// The permits in use. Clones share state.
#[derive(Clone, Debug)]
pub struct ConcurrencyLimiter {
    taken: Arc<Mutex<BTreeMap<LimitKey, usize>>>,
    counters: Arc<HttpCounters>,
}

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
    /// All who use one access key's presigned URLs and forms. They are not its application, and must not hold that up.
    Visitors(AccessKey),
    /// All who use any key's.
    AllVisitors,
    /// One browser, token or link, and whose it is.
    Session(DeviceId, Login),
    /// The anonymous and presigned requests from one place; see [`LimitKey::address`].
    Address(IpAddr),
}

impl LimitKey {
    /// The key of an address, which it shares with those that its holder can take at will.
    pub fn address(address: IpAddr) -> Self {
        Self::Address(network_of(address))
    }
}

/// An IPv4 address, or the first 64 bits of an IPv6 address: one subscriber has all that follow.
pub(crate) fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address => address,
    }
}

impl fmt::Display for LimitKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::All => f.write_str("all HTTP clients"),
            Self::Anonymous => f.write_str("anonymous S3 clients"),
            Self::Person(login) | Self::Session(_, login) => write!(f, "user/{login}"),
            Self::Key(key) => write!(f, "key {key}"),
            Self::Visitors(key) => write!(f, "presigned URLs of key {key}"),
            Self::AllVisitors => f.write_str("presigned URLs"),
            Self::Address(_) => f.write_str("public S3 requests from one address"),
        }
    }
}

/// A limit is reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Busy {
    /// The number of requests in progress.
    pub count: usize,
}

/// A permit, released on drop.
#[derive(Debug)]
pub struct Permit {
    limiter: ConcurrencyLimiter,
    limit_key: LimitKey,
}

impl ConcurrencyLimiter {
    /// `counters` learn who is refused.
    pub fn new(counters: Arc<HttpCounters>) -> Self {
        Self { taken: Arc::default(), counters }
    }

    /// Acquires a permit without waiting.
    pub fn take(&self, limit_key: LimitKey) -> Result<Permit, Busy> {
        let count_max = match limit_key {
            LimitKey::All => GATEWAY_REQUEST_COUNT_MAX,
            LimitKey::Key(_) | LimitKey::Visitors(_) => KEY_REQUEST_COUNT_MAX,
            LimitKey::Session(..) => SESSION_REQUEST_COUNT_MAX,
            LimitKey::Address(_) => ADDRESS_REQUEST_COUNT_MAX,
            LimitKey::Anonymous | LimitKey::AllVisitors | LimitKey::Person(_) => USER_REQUEST_COUNT_MAX,
        };
        let mut taken = self.lock();
        let count = taken.entry(limit_key.clone()).or_default();
        if *count >= count_max {
            self.counters.count_refusal(limit_key.to_string());
            return Err(Busy { count: *count });
        }
        *count += 1;
        drop(taken);
        Ok(Permit { limiter: self.clone(), limit_key })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<LimitKey, usize>> {
        self.taken.lock().expect("lock poisoned")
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
    fn a_subscriber_is_one_address() {
        let key = |text: &str| LimitKey::address(text.parse().unwrap());
        assert_eq!(key("2001:db8::1"), key("2001:db8::2:3"));
        assert_ne!(key("2001:db8::1"), key("2001:db8:0:1::1"));
        assert_eq!(key("::ffff:192.0.2.1"), key("192.0.2.1"));
        assert_ne!(key("::ffff:192.0.2.1"), key("::ffff:192.0.2.2"));
    }

    #[test]
    fn a_busy_client_leaves_capacity_for_others() {
        let server = net::Counters::default();
        let limiter = ConcurrencyLimiter::new(Arc::new(HttpCounters::beside(&server)));
        let person = |name: &str| LimitKey::Person(Login::parse(name).unwrap());
        let taken: Vec<Permit> =
            (0..USER_REQUEST_COUNT_MAX).map(|_| limiter.take(person("ann")).unwrap()).collect();
        assert_eq!(limiter.take(person("ann")).unwrap_err(), Busy { count: taken.len() });
        assert_eq!(server.slowdowns().recent()[0].who, "user/ann");
        assert!(limiter.take(person("bob")).is_ok() && limiter.take(LimitKey::Anonymous).is_ok());
        drop(taken);
        assert!(limiter.take(person("ann")).is_ok());
        assert!(limiter.lock().is_empty(), "idle callers must be forgotten");
    }
}
