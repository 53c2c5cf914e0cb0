//! Arguments for file locks.

use clap::Subcommand;

use super::values::{Remote, remote};

/// Lock commands.
#[derive(Debug, Subcommand)]
pub enum LockCommand {
    /// Keep everybody else from changing a file or folder for a week
    Lock {
        /// File or folder to lock
        #[arg(value_parser = remote())]
        path: Remote,
    },
    /// End your locks on a file or folder
    Unlock {
        /// Also end other people's locks; for managers of the folder
        #[arg(long)]
        force: bool,
        /// File or folder to unlock
        #[arg(value_parser = remote())]
        path: Remote,
    },
    /// List the locks that cover a path, and those on a folder's own entries
    Locks {
        /// File or folder to show
        #[arg(value_parser = remote(), default_value = "/")]
        path: Remote,
    },
}
