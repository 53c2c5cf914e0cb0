//! Survey concurrency and timeouts.

use std::time::Duration;

use types::Result;

/// Maximum number of versions or chunks read concurrently.
pub(super) const READS_IN_FLIGHT: usize = 8;
/// Time allowed for a node to catch up.
pub(super) const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);
/// Polling interval.
pub(super) const CATCH_UP_PERIOD: Duration = Duration::from_millis(100);

/// Retries transient errors for as long as recovery can take.
pub async fn with_retries<T>(ask: impl AsyncFn() -> Result<T>) -> Result<T> {
    let deadline = env::time::now() + CATCH_UP_TIMEOUT;
    loop {
        match ask().await {
            Err(e) if e.is_transient() && env::time::now() < deadline => {
                env::time::sleep(CATCH_UP_PERIOD).await
            }
            answer => return answer,
        }
    }
}
