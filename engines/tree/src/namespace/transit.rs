//! Moves that one command cannot make (decision 0091).
//!
//! Owns: the rows of arrivals and departures, and the order in which a cargo's rows are read.
//! Knows nothing of: what the tree allows (`tree/arrival.rs` and `tree/departure.rs`), and who drives the steps.

pub(super) mod cargo;
mod golden;
pub(super) mod row;
pub(super) mod walk;
