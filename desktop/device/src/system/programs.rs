//! Starts the desktop's own programs.

use std::ffi::OsString;

use types::{Error, Result, printable};

/// Returns once the program has been started. It may outlive this process.
pub(super) fn start(command: Vec<OsString>) -> Result<()> {
    env::process::start_unattended(&command)
        .map_err(|e| Error::invalid(format!("{} cannot be started ({e})", printable(&command[0]))))
}
