//! Search and thumbnails, derived from the journals by the nodes that store data (docs/guide/search.md).
//!
//! Owns: the index of names and text, the cache of thumbnails, the jobs that fill both, and checking every answer
//! against the caller's current access (I-ACL).
//! Knows nothing of: file formats (`extract`), access rules (`access`), uploads.

mod bucket;
mod cache;
mod candidates;
mod checkpoint;
mod contents;
mod coordinator;
mod derive;
mod directory;
mod evidence;
mod find;
mod follower;
mod indexer;
mod jobs;
mod limits;
mod lookalikes;
mod names;
mod pictures;
mod ranking;
mod rights;
mod service;
mod shard;
mod snippet;
mod source;
mod term;
mod vault;
mod video;
mod view;
mod vocabulary;

pub use indexer::IndexerConfig;
pub use limits::{CACHE_SIZE_DEFAULT, CHECKPOINT_SIZE_MIN};
pub use service::SearchService;
