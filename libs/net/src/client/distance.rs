//! Artificial distances, for development clusters on machines without network namespaces.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::LazyLock;
use std::time::Duration;

/// The environment variable with one-way delays to loopback ports, as `PORT=MILLISECONDS,…`.
pub const DELAYS_VARIABLE: &str = "CLOUDSYNC_DEV_DELAYS";

static DELAYS: LazyLock<BTreeMap<u16, u16>> = LazyLock::new(|| {
    let entry =
        |text: &str| text.split_once('=').and_then(|(port, ms)| port.parse().ok().zip(ms.parse().ok()));
    std::env::var(DELAYS_VARIABLE).unwrap_or_default().split(',').filter_map(entry).collect()
});

/// Waits for as long as a message to or from this address would travel.
pub(super) async fn delay(address: SocketAddr) {
    if let Some(ms) = DELAYS.get(&address.port()).filter(|_| address.ip().is_loopback()) {
        env::time::sleep(Duration::from_millis((*ms).into())).await;
    }
}
