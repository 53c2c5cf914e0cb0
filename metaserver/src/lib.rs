//! Serves the state machines of `tree` over Raft: turns requests into commands or reads, and does the cluster's upkeep.
//!
//! Owns: which replica answers what, the freshness of reads (I-LIN), the failure detector and its decisions, the voters
//! of every partition, that inline content is plain in answers only, who signs in, and that a revoke counts everywhere when it
//! is answered (I-ACL).
//! Knows nothing of: sockets, openraft types, what a command changes, where shards lie on a disk.

mod belief;
mod captures;
mod feed;
mod gc;
mod hooks;
mod keychain;
mod links;
mod liveness;
mod machine;
mod passwords;
mod polls;
mod provider;
mod push;
mod readers;
mod server;
mod sessions;

pub use keychain::Unlocking;
pub use links::{Backups, Links};
pub use liveness::Liveness;
pub use provider::ProviderConfig;
pub use push::PushConfig;
pub use server::{Config, MetaService, Metaserver, Signer};
