//! Arguments for file locks.

use clap::Subcommand;

use super::values::{RemoteOrLocal, remote_or_local};

/// Lock commands.
#[derive(Debug, Subcommand)]
pub enum LockCommand {
    /// Keep everybody else from changing a file or folder for a week
    Lock {
        /// File or folder to lock: a remote path, or a local one in a synced folder
        #[arg(value_parser = remote_or_local())]
        path: RemoteOrLocal,
    },
    /// End your locks on a file or folder
    Unlock {
        /// Also end other people's locks; for managers of the folder
        #[arg(long)]
        force: bool,
        /// File or folder to unlock: a remote path, or a local one in a synced folder
        #[arg(value_parser = remote_or_local())]
        path: RemoteOrLocal,
    },
    /// List the locks that cover a path, and those on a folder's own entries
    Locks {
        /// File or folder to show: a remote path, or a local one in a synced folder
        #[arg(value_parser = remote_or_local(), default_value = "/")]
        path: RemoteOrLocal,
    },
}

impl LockCommand {
    /// The file or folder that it is about.
    pub fn path(&self) -> &RemoteOrLocal {
        let (Self::Lock { path } | Self::Unlock { path, .. } | Self::Locks { path }) = self;
        path
    }
}
