//! Simulated devices for testing the whole engine, against a model of the cluster here and a real one in `sim`.
//!
//! Everything runs under [`env::task::run_simulated`], so a seed replays a run exactly.

#[cfg(test)]
mod cloud;
mod device;
mod files;
#[cfg(test)]
mod tests;
mod user;
mod volume;
mod world;

pub use device::{Connect, SimDevice};
pub use files::Personality;
pub use world::{SyncWorld, Writers};
