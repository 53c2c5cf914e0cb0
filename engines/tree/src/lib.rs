//! The metadata state machines: namespaces, the chunk index and the cluster's root.
//!
//! Owns: the tree, its versions and its journal (I-TREE, I-JRN, I-CAS), the set of existing chunks, the
//! cluster map and its change rules, and each partition's feature level. Pure: state and command in, changes
//! and response out (I-DET), or a halt on local failure (decision 0015). Reads are plain functions over any
//! state.
//! Knows nothing of: Raft, sockets, clocks, callers.

mod answer;
mod carried;
pub mod cut;
mod digest;
mod draft;
mod failure;
mod golden;
pub mod index;
mod kind;
mod level;
mod limits;
pub mod moving;
pub mod namespace;
mod replica;
pub mod restore;
pub mod root;
mod row;

#[cfg(test)]
mod tests;
mod trailing;

use bytes::Bytes;
use types::{Error, FeatureLevel, Result};

pub use answer::decode as decode_answer;
pub use digest::Digest;
pub use draft::{At, Draft};
pub use failure::Halt;
pub use kind::{digest_of, digest_rows};
pub use replica::{Machine, Replica};

/// Encodes the response to a rejected command of any kind.
pub fn encode_refusal(error: Error) -> Bytes {
    answer::encode::<()>(&Err(error))
}

/// The feature level that a partition has reached.
pub fn level(state: &dyn kv::Read) -> Result<FeatureLevel> {
    level::level(state).map_err(Halt::into_error)
}
