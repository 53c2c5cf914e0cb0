//! Commands for shared folders, public links and webhooks.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use device::NamespaceRef;
use proto::shares::AccessRole;
use types::Principal;

use super::people::{RoleName, principal};
use super::values::{Remote, RemoteOrLocal, duration, namespace_ref, remote, remote_or_local};

/// Arguments of `share`.
#[derive(Clone, Debug, Args)]
pub struct ShareRequest {
    /// Folder or file to share, in the cluster or in a synced folder
    #[arg(value_parser = remote_or_local())]
    pub path: RemoteOrLocal,
    /// Login names, confirmed email addresses, or group/NAME
    #[arg(required = true, value_parser = principal)]
    pub who: Vec<Principal>,
    /// Role to grant; viewer by default, but with --history a member keeps theirs
    #[arg(long, value_enum)]
    pub role: Option<RoleName>,
    /// Lifetime of the grant, such as 12h or 30d; unlimited by default
    #[arg(long, value_parser = duration)]
    pub valid: Option<Duration>,
    /// Skip unknown names instead of failing
    #[arg(long)]
    pub partly: bool,
    /// Do not inherit access from parent folders
    #[arg(long)]
    pub only: bool,
    /// Also show them the old versions, trash and activity from before their access
    #[arg(long)]
    pub history: bool,
    /// A message for the new members' emails
    #[arg(long, default_value = "", hide_default_value = true)]
    pub message: String,
}

/// Arguments of `unshare`.
#[derive(Clone, Debug, Args)]
pub struct UnshareRequest {
    /// Shared folder or file
    #[arg(value_parser = remote())]
    pub path: Remote,
    /// Login names, or group/NAME; defaults to everyone
    #[arg(value_parser = principal)]
    pub who: Vec<Principal>,
}

/// Commands of `shared`. The default is to list.
#[derive(Clone, Debug, Subcommand)]
pub enum SharedCommand {
    /// Mount a folder that is shared with you in your home
    Add {
        /// Folder id, as listed: id:NUMBER
        #[arg(value_name = "ID", value_parser = namespace_ref)]
        folder: NamespaceRef,
        /// Path to mount it at
        #[arg(value_parser = remote())]
        path: Remote,
    },
    /// Leave a folder that is shared with you
    Leave {
        /// Folder id, as listed: id:NUMBER
        #[arg(value_name = "ID", value_parser = namespace_ref)]
        folder: NamespaceRef,
    },
}

/// Commands of `webhook`.
#[derive(Clone, Debug, Subcommand)]
pub enum WebhookCommand {
    /// Create a webhook and print its signing secret
    Create {
        /// HTTPS URL to notify
        url: String,
        /// Shared folder; defaults to your home
        #[arg(default_value = "/", value_parser = remote())]
        folder: Remote,
    },
    /// List webhooks
    List {
        /// Shared folder; defaults to your home
        #[arg(default_value = "/", value_parser = remote())]
        folder: Remote,
    },
    /// Remove a webhook
    Remove {
        /// Webhook id, as listed
        id: u64,
        /// Shared folder; defaults to your home
        #[arg(default_value = "/", value_parser = remote())]
        folder: Remote,
    },
}

/// Commands of `link`.
#[derive(Clone, Debug, Subcommand)]
pub enum LinkCommand {
    /// Create a public link, with which anyone can open a file or folder without an account, at /s/TOKEN in the web app
    Create {
        /// File or folder to link to, in the cluster or in a synced folder
        #[arg(value_parser = remote_or_local())]
        path: RemoteOrLocal,
        /// Role that a folder link grants
        #[arg(long, value_enum, default_value_t)]
        role: LinkRole,
        /// Lifetime, such as 30m, 12h or 90d; unlimited by default
        #[arg(long, value_parser = duration)]
        valid: Option<Duration>,
        /// Maximum number of downloads; such a link works only in browsers
        #[arg(long, value_name = "NUMBER", conflicts_with = "out", value_parser = clap::value_parser!(u32).range(1..))]
        downloads: Option<u32>,
        /// Prompt for a password to protect the link
        #[arg(long)]
        password: bool,
        /// Read that password from the first line of standard input
        #[arg(long)]
        password_stdin: bool,
        /// Name to show in your list; defaults to the path
        #[arg(long)]
        name: Option<String>,
        /// Write a folder link as a file for `cloudsync --credentials FILE` instead of printing it
        #[arg(long, value_name = "FILE", conflicts_with_all = ["password", "password_stdin"])]
        out: Option<PathBuf>,
    },
    /// List your links, and everybody's to your files
    List,
    /// Show a link's recent uses
    Log {
        /// Link id, as listed
        id: u64,
    },
    /// Let a link work again that was paused when its device was removed
    Resume {
        /// Link id, as listed
        id: u64,
    },
    /// Revoke a link immediately
    Remove {
        /// Link id, as listed
        id: u64,
    },
}

/// The roles that a link can grant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum LinkRole {
    /// Can list and read files.
    #[default]
    Viewer,
    /// Can add files but not see any.
    Uploader,
    /// Can read, change and delete files.
    Editor,
}

impl From<LinkRole> for AccessRole {
    fn from(name: LinkRole) -> Self {
        match name {
            LinkRole::Viewer => Self::Viewer,
            LinkRole::Uploader => Self::Uploader,
            LinkRole::Editor => Self::Editor,
        }
    }
}
