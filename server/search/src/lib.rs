//! Search and thumbnails, derived from the journals by the nodes that store data (docs/guide/search.md).
//!
//! Owns: the index of names and text, the cache of thumbnails, the jobs that fill both, and checking every answer
//! against the caller's current access (I-ACL).
//! Knows nothing of: file formats (`extract`), access rules (`access`), uploads.

mod bucket;
mod cache;
mod checkpoint;
mod contents;
mod coordinator;
mod derive;
mod directory;
mod follower;
mod indexer;
mod jobs;
mod limits;
mod names;
mod pictures;
mod query;
mod ranking;
mod rights;
mod service;
mod shard;
mod snippet;
mod source;
mod vault;
mod words;

pub use indexer::IndexerConfig;
pub use limits::{CACHE_SIZE_DEFAULT, CHECKPOINT_SIZE_MIN};
pub use service::SearchService;
