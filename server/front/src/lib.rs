//! What every HTTP protocol of a node shares, whether S3 or the web API.
//!
//! Owns: trusted proxies, request bodies with their deadlines, concurrency limits, the memory of downloads, the session
//! cache, ranges, preconditions, and the encodings of header values.
//! Knows nothing of: routes, credentials, error documents.

mod assets;
mod body;
mod cache;
mod conditions;
pub mod date;
pub mod download;
mod limiter;
mod limits;
pub mod percent;
pub mod range;
mod readers;
mod service;

pub use assets::{Asset, AssetFile, Assets};
pub use body::{BodyError, RequestBody};
pub use cache::{Cache, Sessions};
pub use conditions::{Conditions, Unmet, Validators};
pub use limiter::{Busy, ConcurrencyLimiter, LimitKey, Permit};
pub use readers::{HttpReader, Payload};
pub use service::{Front, Protocol};
