//! Limits for the web API: sessions, requests and live connections.

use std::time::Duration;

/// How often a live client is sent all current positions, so that a lost message only causes a delay.
pub const LIVE_REPEAT_PERIOD: Duration = Duration::from_secs(20);
