//! Limits for the simulated components.

use std::time::Duration;

/// The duration of a simulated decode: about that of a photo's tile.
pub const SIM_DECODE_TIME: Duration = Duration::from_millis(50);
