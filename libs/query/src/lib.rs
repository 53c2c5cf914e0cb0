//! What people type into a search box (docs/guide/search.md). Pure.
//!
//! Owns: the syntax of queries, and which words compare equal.
//! Knows nothing of: indexes, ranking, access.

mod clause;
pub mod fuzz;
mod limits;
mod operators;
#[cfg(test)]
mod tests;
mod token;
pub mod words;

pub use clause::{Clause, QueryTerm, TermPlace};
pub use operators::{Calendar, TypedSearch};
