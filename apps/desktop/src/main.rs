//! The desktop client: the user's commands, sync and mount, without any server code.
//!
//! Owns: its list of libraries.
//! Knows nothing of: what the commands do.

use std::process::ExitCode;

use commands::Program;

fn main() -> ExitCode {
    commands::main(Program { has_server: false, licences: include_str!("licences.txt") }, commands::run)
}
