//! Earlier states of files, and the ways back to them.

pub mod history;
pub mod past;
pub mod rewinds;
pub mod trash;
