//! Server access logging, delivered as objects in another bucket.

mod buffer;
mod delivery;
mod line;
mod target;

pub use buffer::Logs;
pub use delivery::{deliver, run_delivery};
pub use line::{LoggedError, LoggedRequest};
pub use target::{get, set};
