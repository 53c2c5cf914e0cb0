//! Closes a connection that nobody needs.

use std::sync::{Arc, Mutex};

use env::time;

use crate::limits::UNUSED_TIMEOUT;

/// Whether a connection is needed.
#[derive(Default)]
pub(super) struct Usage(Mutex<UsageState>);

#[derive(Default)]
struct UsageState {
    /// Every request in flight holds a clone.
    in_flight: Arc<()>,
    /// No request was in flight at the last check, and none has begun since.
    is_unused: bool,
}

impl Usage {
    /// Counts a request until the result is dropped.
    pub(super) fn begin(&self) -> Arc<()> {
        let mut state = self.0.lock().expect("lock poisoned");
        state.is_unused = false;
        state.in_flight.clone()
    }

    /// Calls `close` and completes once the connection has been unused for a whole period.
    pub(super) async fn retire(&self, close: impl Fn()) {
        while !self.close_if_unused(&close) {
            time::sleep(UNUSED_TIMEOUT).await;
        }
    }

    /// Calls `close` and returns true if there was no request since the previous check. The lock makes a concurrent
    /// request either prevent that or fail as unsent, in which case the pool sends it over a new connection.
    fn close_if_unused(&self, close: impl FnOnce()) -> bool {
        let mut state = self.0.lock().expect("lock poisoned");
        if state.is_unused {
            close();
            return true;
        }
        state.is_unused = Arc::strong_count(&state.in_flight) == 1;
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_closes_only_after_a_whole_period_without_requests() {
        let usage = Usage::default();
        let closes = || usage.close_if_unused(|| {});
        let long_poll = usage.begin();
        assert_eq!([closes(), closes(), closes()], [false; 3]);
        drop(long_poll);
        assert!(!closes());
        drop(usage.begin());
        assert_eq!([closes(), closes()], [false, true]);
    }
}
