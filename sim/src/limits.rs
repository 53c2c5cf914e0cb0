//! Limits of the simulated parts.

use std::time::Duration;

/// What a simulated decoder takes: about as long as a photo's tile.
pub const SIM_DECODE_TIME: Duration = Duration::from_millis(50);
