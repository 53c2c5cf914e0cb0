//! The command line that the full program and the desktop client share.
//!
//! Owns: the arguments of all commands, exit codes and output; and the commands for files, people, sync and mount.
//! Knows nothing of: running or administering a server.

pub mod args;
pub mod doctor;
pub mod exit;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
pub mod log;
pub mod output;
pub mod people;
pub mod progress;

mod dispatch;
mod ended;
mod files;
mod interrupt;
mod invocation;
pub mod known;
mod lan;
mod limits;
mod manual;
#[cfg(target_os = "linux")]
mod mount;
mod program;
mod sync;

pub use dispatch::run;
pub use interrupt::{advice_if_unfinished, with_advice};
pub use invocation::{Invocation, Program};
pub use program::main;
