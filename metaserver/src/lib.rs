//! Serves the state machines of `tree` over Raft: turns requests into commands or reads, and does the cluster's upkeep.
//!
//! Owns: which replica serves a request, read freshness (I-LIN), failure detection, partition voters, keeping
//! inline content encrypted except in responses, sign-in, and enforcing a revocation everywhere before
//! acknowledging it (I-ACL).
//! Knows nothing of: sockets, openraft types, the effects of commands, on-disk shard layout.

mod announcements;
mod backup_schedule;
mod balancer;
mod batches;
mod board;
mod bursts;
mod captures;
mod clock_trust;
mod copier;
mod encoded_map;
mod feed;
mod gc;
mod growth;
mod history_meter;
mod homes;
mod hooks;
mod keychain;
mod limits;
mod links;
mod liveness;
mod machine;
mod metadata_growth;
mod meter;
mod passwords;
mod polls;
mod provider;
mod push;
mod readers;
mod round_trips;
mod server;
mod sessions;
mod uncommitted;

pub use encoded_map::EncodedMap;
pub use growth::{are_too_large, is_short_of_partitions, is_short_of_slots};
pub use keychain::{UnlockKeys, Unlocking};
pub use limits::PARTITION_SIZE_MAX;
pub use links::{Archives, Backups, Connected, Directory, Links, Post};
pub use liveness::Liveness;
pub use passwords::check_hash;
pub use provider::ProviderConfig;
pub use push::PushConfig;
pub use server::{Config, GcFigures, MetaService, Protection, RegionFigures, Signer};
