//! The administrators' pages.

pub mod accounts;
pub mod audit;
pub mod directory;
pub mod import;
pub mod jobs;
pub mod links;
pub mod maintenance;
pub mod overview;
pub mod people;
pub mod person;
pub mod rules;
pub mod teams;
