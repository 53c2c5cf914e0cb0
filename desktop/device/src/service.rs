//! Reports to the service manager.

use env::supervisor::{self, SupervisorEvent};
use tracing::warn;

/// Sends an event, and only logs a failure.
pub fn notify(event: SupervisorEvent) {
    if let Err(e) = supervisor::notify(event) {
        warn!("could not notify the service manager of {event:?}: {e}");
    }
}
