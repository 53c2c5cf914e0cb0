//! The administrators' pages.

pub mod accounts;
pub mod jobs;
pub mod maintenance;
pub mod overview;
