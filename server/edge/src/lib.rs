//! The edge: a chunk cache near its readers, for S3, the web API and native clients (decision 0045).
//!
//! Owns: the cache, the reverse proxy, and the part of a node that serves edges ([`EdgeOrigin`]).
//! Knows nothing of: users, paths, S3 signatures. The cluster authenticates and authorizes every download.

mod body;
mod cache;
mod digest;
mod limits;
mod metrics;
mod native;
mod origin;
mod proxy;
mod server;
mod uplink;

pub use digest::name_by_digest;
pub use origin::{EdgeOrigin, PLAN_HEADER};
pub use server::{Edge, EdgeConfig};
