//! A process's environment, real or simulated: clocks, randomness, disk, tasks and child processes.
//!
//! Owns: the only calls to the operating system's clock, random source, file system and scheduler; clippy refuses
//! them everywhere else (decision 0002). A simulation passes [`Env::simulated`] and runs under a paused tokio clock.
//! Knows nothing of: the product.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod budget;
#[cfg(target_os = "linux")]
pub mod converter;
pub mod disk;
#[cfg(target_os = "linux")]
pub mod fork_server;
mod limits;
pub mod mutant;
#[cfg(target_os = "linux")]
pub mod network;
pub mod process;
pub mod supervisor;
pub mod task;
pub mod testing;
pub mod time;
pub mod volume;
#[cfg(windows)]
pub mod windows;

mod clock;
mod input;
#[cfg(target_os = "linux")]
mod memory;
mod random;
mod stop;

use std::sync::Arc;

pub use clock::Clock;
pub use disk::{Disk, File, FileKind, Metadata, OpenMode, Space};
pub use input::standard_input;
pub use random::{Choices, Random};
pub use stop::{Stop, StopSignals, on_hangup};

/// A crate's only access to the machine. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Env {
    /// Wall-clock time. For durations use [`time::now`].
    pub clock: Clock,
    /// Random bytes: from the operating system, or from a seed.
    pub random: Random,
    /// Files; all calls block.
    pub disk: Arc<dyn Disk>,
}

impl Env {
    /// The real machine, with fault injection if [`disk::FAULTS_VARIABLE`] is set.
    pub fn real() -> Self {
        Self { clock: Clock::real(), random: Random::real(), disk: disk::real_or_faulty() }
    }

    /// A machine whose randomness comes from `seed`, with a disk in memory that loses unsynced data in a
    /// crash.
    pub fn simulated(seed: u64) -> Self {
        Self {
            clock: Clock::simulated(),
            random: Random::seeded(seed),
            disk: Arc::new(disk::SimDisk::new(seed)),
        }
    }
}
