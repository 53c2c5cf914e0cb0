//! Live documents, comments and mentions.

pub mod comments;
pub mod documents;
pub mod mentions;
