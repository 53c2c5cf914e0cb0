//! Every message on every wire and every persisted envelope.
//!
//! Owns: the shapes, their versions, their encoding, and the receipts and tickets that messages carry.
//! Knows nothing of: sockets, disks, behaviour.

mod access_key;
pub mod accounts;
pub mod approvals;
pub mod archive;
pub mod audit;
pub mod audit_chain;
pub mod backup;
pub mod block;
pub mod buckets;
mod call;
mod capabilities;
pub mod catalog;
pub mod certificates;
pub mod cluster;
pub mod command;
pub mod comments;
mod coverage;
pub mod directory;
pub mod disks;
pub mod distance;
pub mod documents;
pub mod drive;
pub mod edge;
mod entry;
mod envelope;
pub mod expiry;
pub mod export;
pub mod feed;
pub mod files;
pub mod gc;
mod golden;
pub mod groups;
pub mod growth;
pub mod hooks;
pub mod index;
pub mod indexing;
mod journal;
pub mod keys;
pub mod layout;
mod level;
mod limits;
pub mod links;
pub mod location;
pub mod locks;
pub mod map;
pub mod marks;
mod mount;
pub mod namespace;
mod new_node;
pub mod objects;
pub mod people;
pub mod pictures;
pub mod protection;
pub mod provider;
pub mod push;
pub mod quotas;
pub mod regions;
pub mod replication;
pub mod restore;
pub mod retention;
pub mod revocations;
pub mod rewind;
pub mod seal;
pub mod search;
pub mod session_token;
pub mod shares;
pub mod slot_moves;
pub mod slots;
pub mod stamps;
pub mod store;
pub mod streaming;
mod tail;
mod trailing;
pub mod transfer;
mod trash;
pub mod usage;
pub mod verify;

pub use call::{Call, Method};
pub use capabilities::Capabilities;
pub use envelope::{
    decode, decode_body, decode_plain, encode, encode_plain, encode_uncompressed, open, wrap_plain,
};
pub use tail::{MessageTail, TailField};
