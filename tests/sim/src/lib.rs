//! Whole clusters in one process: real nodes, real openraft, the real client library, on simulated time, disks and
//! network. A seed decides everything (decision 0014).
//!
//! Owns: the simulated world (machines, their platform, power loss, pauses and restarts), faults and their
//! budget, and the trace. The invariants are checked by `oracle`.
//! Knows nothing of: sockets, files, real time.

#[cfg(not(tokio_unstable))]
compile_error!(
    "the simulation draws tokio's own choices from its seed: build with --cfg tokio_unstable (.cargo/config.toml)"
);

mod clients;
mod copies;
pub mod decoders;
mod inject;
mod keeper;
mod life;
pub mod limits;
mod parts;
pub mod picture;
pub mod plan;
pub mod platform;
mod replicas;
pub mod report;
mod restores;
pub mod run;
mod slots;
pub mod trace;
mod witness;
pub mod world;

#[cfg(test)]
mod tests;
