//! Server access logging, delivered as objects in another bucket.

mod buffer;
mod delivery;
mod line;
mod place;

pub use buffer::Logs;
pub use delivery::{deliver, keep};
pub use line::{Logged, Refused};
pub use place::{get, set};
