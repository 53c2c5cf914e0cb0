//! Shared benchmark context: environment, plan, scratch directory and progress output.

use env::Env;
use types::{Name, Path, Result};

use crate::data::Scratch;
use crate::plan::Plan;

/// The context shared by all measurements.
pub struct Bench {
    /// The machine's environment.
    pub env: Env,
    /// The selected benchmarks, run counts and sizes.
    pub plan: Plan,
    /// A private directory, removed at the end.
    pub scratch: Scratch,
}

/// Prints a progress message.
pub fn log_progress(text: impl std::fmt::Display) {
    eprintln!("bench: {text}");
}

/// Builds a namespace path from valid names.
pub fn path(names: &[&str]) -> Result<Path> {
    Path::try_from(names.iter().map(|name| Name::parse(name)).collect::<Result<Vec<Name>>>()?)
}
