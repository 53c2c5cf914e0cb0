//! What every handler needs of a request: who sends it, from where, and which place it means.

pub mod anchor;
pub mod checksums;
pub mod cookie;
pub mod followed;
pub mod input;
pub mod link_key;
pub mod origin;
pub mod person;
pub mod place;
pub mod sub_path;
pub mod visitor;
