//! Durations and waiting. Under a paused tokio runtime this is simulated time.

use std::future::Future;
pub use std::time::Duration;

use futures::TryFutureExt;

use crate::task::Owner;

/// A point on the monotonic clock.
pub use tokio::time::Instant;

/// A point on that clock as other libraries pass it.
pub type ForeignInstant = std::time::Instant;

/// The monotonic time. As on Linux, it stops while the machine is suspended.
pub fn now() -> Instant {
    Instant::now() - Owner::time_suspended()
}

/// Global simulated time, unaffected by any machine's suspension. Used for the network.
pub fn world_now() -> Instant {
    Instant::now()
}

/// Waits until `deadline`, on the clock of [`world_now`].
pub async fn sleep_until_world(deadline: Instant) {
    tokio::time::sleep_until(deadline).await;
}

/// Waits for `duration`.
pub async fn sleep(duration: Duration) {
    tokio::time::sleep(duration).await;
}

/// Waits until `deadline`.
pub async fn sleep_until(deadline: Instant) {
    tokio::time::sleep_until(deadline + Owner::time_suspended()).await;
}

/// The deadline passed before the future was done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Elapsed;

/// Runs `future` for at most `duration`, then drops it.
///
/// Not an `async fn`: that would hold two copies of `future`, and nested timeouts four or eight.
pub fn timeout<F: Future>(duration: Duration, future: F) -> impl Future<Output = Result<F::Output, Elapsed>> {
    tokio::time::timeout(duration, future).map_err(|_| Elapsed)
}

/// Runs `future` until `deadline`, then drops it.
pub fn timeout_at<F: Future>(
    deadline: Instant,
    future: F,
) -> impl Future<Output = Result<F::Output, Elapsed>> {
    tokio::time::timeout_at(deadline + Owner::time_suspended(), future).map_err(|_| Elapsed)
}
