//! Fault plans, injection and counters for the simulated disk.
//!
//! Knows nothing of: what a fault does to bytes and names.

use std::io;
use std::ops::Range;
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use crate::Random;
use crate::disk::codes;

/// The default capacity: 1 TiB.
const CAPACITY_DEFAULT: u64 = 1 << 40;

/// The fault plan of a [`super::SimDisk`]. The default is a healthy disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskFaults {
    /// For each operation and fault, the first matching rule applies.
    pub rules: Vec<FaultRule>,
    /// Capacity in bytes. Writes beyond it are cut short.
    pub capacity: u64,
    /// How long an operation takes, uniformly distributed; see [`super::SimDisk::delay`].
    pub delay: Range<Duration>,
    /// No operation completes while this is set; see [`super::SimDisk::delay`].
    pub hung: bool,
}

/// A fault, with where and when it applies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultRule {
    /// The file or directory, and everything below it; `/` for everything.
    pub prefix: PathBuf,
    /// The fault to inject.
    pub fault: DiskFault,
    /// Which eligible operations the fault hits.
    pub when: When,
}

/// A fault in one operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskFault {
    /// EIO from reading a file.
    ReadError,
    /// EIO from a write, truncate or allocate, with no effect.
    WriteError,
    /// EIO from `sync_data` or `sync_dir`. Some of the file's writes are then lost, although reads still see
    /// them and the next sync succeeds.
    SyncError,
    /// EIO from an open, list, stat, create, rename or remove, with no effect.
    NameError,
    /// Fewer bytes than were asked for, at least one.
    ShortRead,
    /// EIO after a partial write.
    ShortWrite,
    /// A write that succeeds and never reaches the platter: it is gone when the cache is dropped.
    LostWrite,
    /// A write that succeeds and goes to another sector of the same file, or of another one in its directory.
    MisdirectedWrite,
    /// A read that succeeds with bytes of another sector of the same file, or of another one in its directory.
    MisdirectedRead,
}

/// Which eligible operations the fault hits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum When {
    /// No operation.
    #[default]
    Never,
    /// Each operation with this probability, in millionths.
    PerMillion(u32),
    /// The next N operations; counts down.
    Next(u64),
    /// Every operation.
    Always,
}

impl When {
    /// Whether the fault hits this operation. Draws from `random` only for a probability.
    pub fn strikes(&mut self, random: &Random) -> bool {
        match self {
            When::Never | When::Next(0) => false,
            When::PerMillion(chance) => random.below(1_000_000) < u64::from(*chance),
            When::Next(left) => {
                *left -= 1;
                true
            }
            When::Always => true,
        }
    }
}

macro_rules! counts {
    ($($(#[$doc:meta])* $name:ident),* $(,)?) => {
        /// Fault counts since the disk was created.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct DiskCounts { $($(#[$doc])* pub $name: u64),* }

        impl DiskCounts {
            /// All counts with their names, in a fixed order.
            pub fn rows(&self) -> Vec<(&'static str, u64)> {
                vec![$((stringify!($name), self.$name)),*]
            }
        }
    };
}

counts! {
    /// [`DiskFault::ReadError`].
    read_errors,
    /// [`DiskFault::WriteError`].
    write_errors,
    /// [`DiskFault::SyncError`].
    sync_errors,
    /// [`DiskFault::NameError`].
    name_errors,
    /// [`DiskFault::ShortRead`].
    short_reads,
    /// [`DiskFault::ShortWrite`].
    short_writes,
    /// [`DiskFault::LostWrite`].
    lost_writes,
    /// [`DiskFault::MisdirectedWrite`].
    misdirected_writes,
    /// [`DiskFault::MisdirectedRead`].
    misdirected_reads,
    /// Writes and allocations that ran out of space.
    full,
    /// Bits that were flipped.
    rotten_bits,
    /// Operations that were delayed.
    slow,
    /// Operations that hung.
    hung,
    /// Operations through handles from before a crash or a restart.
    stale,
    /// Directories that were rolled back to an earlier state.
    rollbacks,
    /// Power cuts.
    crashes,
    /// Creations, renames and removals lost in crashes.
    crash_lost_names,
    /// File changes lost in crashes.
    crash_lost_changes,
    /// Writes torn by a crash.
    crash_torn_writes,
}

impl Default for DiskFaults {
    fn default() -> Self {
        let delay = Duration::ZERO..Duration::ZERO;
        Self { rules: Vec::new(), capacity: CAPACITY_DEFAULT, delay, hung: false }
    }
}

impl DiskCounts {
    fn of(&mut self, fault: DiskFault) -> &mut u64 {
        match fault {
            DiskFault::ReadError => &mut self.read_errors,
            DiskFault::WriteError => &mut self.write_errors,
            DiskFault::SyncError => &mut self.sync_errors,
            DiskFault::NameError => &mut self.name_errors,
            DiskFault::ShortRead => &mut self.short_reads,
            DiskFault::ShortWrite => &mut self.short_writes,
            DiskFault::LostWrite => &mut self.lost_writes,
            DiskFault::MisdirectedWrite => &mut self.misdirected_writes,
            DiskFault::MisdirectedRead => &mut self.misdirected_reads,
        }
    }
}

/// Executes the fault plan.
#[derive(Debug)]
pub struct FaultInjector {
    pub plan: DiskFaults,
    pub counts: DiskCounts,
    pub random: Random,
}

impl FaultInjector {
    pub fn new(seed: u64) -> Self {
        let (plan, counts) = (DiskFaults::default(), DiskCounts::default());
        Self { plan, counts, random: Random::seeded(seed) }
    }

    /// True when `fault` hits this operation on `path`; counts it.
    pub fn strikes(&mut self, fault: DiskFault, path: &Path) -> bool {
        let Self { plan, counts, random } = self;
        let mut rules =
            plan.rules.iter_mut().filter(|rule| rule.fault == fault && is_below(path, &rule.prefix));
        let hit = rules.any(|rule| rule.when.strikes(random));
        *counts.of(fault) += u64::from(hit);
        hit
    }

    /// EIO when `fault` hits this operation on `path`.
    pub fn check(&mut self, fault: DiskFault, path: &Path) -> io::Result<()> {
        if self.strikes(fault, path) { Err(io_error()) } else { Ok(()) }
    }

    /// How long an operation takes; `None` while the disk hangs.
    pub fn delay(&mut self) -> Option<Duration> {
        if self.plan.hung {
            self.counts.hung += 1;
            return None;
        }
        let Range { start, end } = self.plan.delay;
        let spread = u64::try_from(end.saturating_sub(start).as_nanos()).unwrap_or(u64::MAX);
        let more = if spread == 0 { 0 } else { self.random.below(spread) };
        let delay = start + Duration::from_nanos(more);
        self.counts.slow += u64::from(!delay.is_zero());
        Some(delay)
    }
}

/// True when `path` is `prefix` or below it.
pub fn is_below(path: &Path, prefix: &Path) -> bool {
    let mut parts = names(path);
    names(prefix).all(|name| parts.next() == Some(name))
}

fn names(path: &Path) -> impl Iterator<Item = Component<'_>> {
    path.components().filter(|part| matches!(part, Component::Normal(_)))
}

/// The error that a failing disk returns.
pub fn io_error() -> io::Error {
    io::Error::from_raw_os_error(codes::EIO)
}
