//! The shutdown signal for a server's tasks.

use tokio::sync::watch;

/// Becomes true once, when the server stops.
#[derive(Clone)]
pub(super) struct Stop(watch::Receiver<bool>);

impl Stop {
    /// Follows the `stopping` flag.
    pub(super) fn new(stopping: watch::Receiver<bool>) -> Self {
        Self(stopping)
    }

    /// Waits until the server stops.
    pub(super) async fn wait(&mut self) {
        // An error means that the server was dropped, which also counts as stopping.
        let _ = self.0.wait_for(|stop| *stop).await;
    }

    pub(super) fn is_set(&self) -> bool {
        *self.0.borrow()
    }
}
