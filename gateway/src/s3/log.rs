//! Server access logging, delivered as objects in another bucket.

mod buffer;
mod delivery;
mod line;
mod target;

pub use buffer::Logs;
pub use delivery::{deliver, keep};
pub use line::{Logged, Refused};
pub use target::{get, set};
