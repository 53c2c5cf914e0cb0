//! Carries a device's chunks over TCP while a node is on its local network (decision 0083).
//!
//! Owns: opening those connections without making a call wait, and giving them up after a failure.
//! Knows nothing of: which calls carry chunks, how near a node is.

use std::sync::{Arc, Mutex};

use env::time::{self, Instant};
use types::{ErrorKind, Result};

use super::dialer::Dialer;
use super::pool::Pool;
use crate::limits::{BULK_OPEN_TIMEOUT, SHARED_REQUEST_COUNT, STALLED_PATH_PENALTY};
use crate::{Reply, Request, Target, Transport};

pub(super) struct Bulk {
    pool: Pool,
    /// No connection is opened before this time: one is opening, or has failed.
    barred_until: Mutex<Option<Instant>>,
}

impl Bulk {
    pub(super) fn new(target: Target, connections: usize, dialer: Arc<Dialer>) -> Self {
        let target = Target { transport: Transport::Tcp, ..target };
        Self {
            pool: Pool::new(target, (connections, SHARED_REQUEST_COUNT), dialer),
            barred_until: Mutex::default(),
        }
    }

    /// Whether a call can go this way at once. If not, and if it `pays`, a connection is opened for later calls.
    pub(super) fn is_ready(self: &Arc<Self>, pays: impl FnOnce() -> bool) -> bool {
        let mut barred_until = self.barred_until.lock().expect("lock poisoned");
        if barred_until.is_some_and(|end| time::now() < end) {
            return false;
        }
        let is_open = self.pool.is_open();
        if !is_open && pays() {
            *barred_until = Some(time::now() + STALLED_PATH_PENALTY);
            env::task::spawn(self.clone().open());
        }
        is_open
    }

    async fn open(self: Arc<Self>) {
        if self.pool.open(time::now() + BULK_OPEN_TIMEOUT).await.is_ok() {
            *self.barred_until.lock().expect("lock poisoned") = None;
        }
    }

    /// Some firewalls let a handshake through and drop what follows, so the caller's next attempt goes the usual way.
    pub(super) async fn call(&self, request: Request, deadline: Instant) -> Result<Reply> {
        let reply = self.pool.call(request, deadline).await;
        if reply.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable) {
            *self.barred_until.lock().expect("lock poisoned") = Some(time::now() + STALLED_PATH_PENALTY);
        }
        reply
    }
}

#[cfg(test)]
mod tests {
    use env::Env;

    use super::*;
    use crate::conformance::{ECHO, LONG, TestService, authority, loopback, node, request, target};
    use crate::{Client, ClientConfig, Roaming, Server};

    #[tokio::test]
    async fn it_opens_only_if_that_pays_and_is_given_up_after_a_failure() {
        let (env, authority) = (Env::real(), authority(1));
        let server = Server::start(&env, loopback(), &node(&authority, 1), TestService::new()).await.unwrap();
        let client = Client::new(&env, &node(&authority, 2), ClientConfig::default()).unwrap();
        let dialer = client.roaming(Roaming::default()).dialer;
        let bulk = Arc::new(Bulk::new(target(&server, Transport::Quic), 2, dialer));
        let echo = || bulk.call(request(ECHO, b"", &b"chunk"[..]), time::now() + LONG);

        assert!(!bulk.is_ready(|| false) && bulk.barred_until.lock().unwrap().is_none());
        assert!(!bulk.is_ready(|| true), "no call waits for the handshake");
        assert!(!bulk.is_ready(|| panic!("it is opening already")));
        bulk.clone().open().await;
        assert!(bulk.is_ready(|| false));
        assert_eq!(echo().await.unwrap().body, &b"chunk"[..]);

        let unavailable = ErrorKind::ALL.iter().position(|kind| *kind == ErrorKind::Unavailable).unwrap();
        let failing =
            Request { header: vec![unavailable as u8].into(), ..request(crate::conformance::FAIL, b"", "") };
        bulk.call(failing, time::now() + LONG).await.unwrap_err();
        assert!(!bulk.is_ready(|| true));
    }
}
