//! Commands for sign-in, devices, groups and access control.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use device::NamespaceRef;
use proto::shares::AccessRole;
use types::{DeviceId, GroupName, Login, Principal};

use super::values::{duration, message, namespace_ref};

/// Options for non-interactive password input.
#[derive(Clone, Copy, Debug, Args)]
pub struct PasswordArgs {
    /// Read the password from the first line of standard input
    #[arg(long)]
    pub password_stdin: bool,
}

/// Arguments of `login`.
#[derive(Clone, Debug, Args)]
pub struct LoginRequest {
    /// The web app's address, to approve this device in a browser; or your login name, to use a password
    #[arg(value_name = "ADDRESS|LOGIN", value_parser = login_target, conflicts_with = "sso")]
    pub target: Option<LoginTarget>,
    /// With an address: refuse an approval by anybody else
    #[arg(long = "as", value_name = "LOGIN", value_parser = login, conflicts_with = "sso")]
    pub expected: Option<Login>,
    /// With an address: only print the page and the code, for a browser on another machine
    #[arg(long, conflicts_with = "sso")]
    pub no_browser: bool,
    /// Also trust this certificate authority (PEM) for the web address
    #[arg(long, value_name = "FILE")]
    pub ca_file: Option<std::path::PathBuf>,
    /// Sign in through your organisation's identity provider in a browser
    #[arg(long, conflicts_with_all = ["code", "password_stdin"])]
    pub sso: bool,
    /// Use a browser on another machine, and paste the URL that it is redirected to
    #[arg(long, requires = "sso")]
    pub paste: bool,
    /// The web app's address, the connection string printed by `admin user create`, or a file containing that;
    /// defaults to the cluster in the current credential file
    #[arg(long, value_name = "LINE")]
    pub cluster: Option<String>,
    /// Device name; defaults to the host name
    #[arg(long, value_name = "NAME")]
    pub device: Option<String>,
    /// Authenticator code or recovery code
    #[arg(long)]
    pub code: Option<String>,
    /// Password input options.
    #[command(flatten)]
    pub password: PasswordArgs,
}

/// The argument of `login`.
#[derive(Clone, Debug)]
pub enum LoginTarget {
    /// The web app's address, as typed.
    Address(String),
    /// A login name. One that looks like a host name may still be an address.
    Login(Login),
}

fn login_target(text: &str) -> Result<LoginTarget, String> {
    match login(text) {
        Err(_) if text.contains([':', '/']) => Ok(LoginTarget::Address(text.to_owned())),
        // A directory's name, such as o'brien.
        Err(_) if text.contains(char::is_alphanumeric) => Ok(LoginTarget::Login(Login::derived(text, 0))),
        parsed => parsed.map(LoginTarget::Login),
    }
}

/// Commands of `codes`.
#[derive(Debug, Subcommand)]
pub enum CodesCommand {
    /// Require an authenticator code when signing in with a password
    On {
        /// First authenticator code, for non-interactive setup; omit it to print the secret
        #[arg(long, requires = "sealed")]
        code: Option<String>,
        /// Setup value that was printed with the secret
        #[arg(long)]
        sealed: Option<String>,
    },
    /// Turn off two-factor authentication
    Off {
        /// Current authenticator code or a recovery code
        code: String,
    },
}

/// Commands of `device`.
#[derive(Debug, Subcommand)]
pub enum DeviceCommand {
    /// List signed-in devices
    List {
        /// Act on this user's devices (administrators only)
        #[arg(long, value_name = "LOGIN", value_parser = login)]
        user: Option<Login>,
    },
    /// List the folders into which Nextcloud's desktop app may not write until you allow it
    Waiting,
    /// Let Nextcloud's desktop app send its changes to a folder for which it waits
    Allow {
        /// Device id, as listed by `device waiting`
        device: u64,
        /// The folder, as listed there
        path: String,
    },
    /// Sign a device out immediately, end the credentials that it has made, and pause its links
    Remove {
        /// Device id, as listed, or `all`
        #[arg(value_parser = device)]
        device: DeviceSelector,
        /// Also end its links for good, and the shares that it has made
        #[arg(long)]
        with_made: bool,
        /// Keep its credentials and links working
        #[arg(long, conflicts_with = "with_made")]
        keep_made: bool,
        /// Act on this user's devices (administrators only)
        #[arg(long, value_name = "LOGIN", value_parser = login)]
        user: Option<Login>,
    },
}

/// Commands of `token`.
#[derive(Debug, Subcommand)]
pub enum TokenCommand {
    /// Create a token for a script; it opens only your files
    Create {
        /// Descriptive name
        name: String,
        /// Let it do all that you can: change your account, make credentials, and administer
        #[arg(long)]
        account: bool,
        /// Restrict access to this role
        #[arg(long, value_enum)]
        role: Option<RoleName>,
        /// Restrict access to this namespace; can be repeated
        #[arg(long = "only", value_name = "NAMESPACE", value_parser = namespace_ref)]
        namespaces: Vec<NamespaceRef>,
        /// Lifetime, such as 30m, 12h or 90d; unlimited by default
        #[arg(long, value_parser = duration)]
        valid: Option<Duration>,
        /// Write a credential file instead of printing the token
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// List your tokens
    List,
    /// Revoke a token immediately
    Revoke {
        /// Token id, as listed
        id: u64,
    },
}

/// A selection of devices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeviceSelector {
    /// The device with this id.
    Device(DeviceId),
    /// All devices.
    All,
}

/// Commands of `group`.
#[derive(Debug, Subcommand)]
pub enum GroupCommand {
    /// List groups
    List,
    /// Create a group
    Create {
        /// What people call it; commands use a short form, such as domain-users for "Domain Users"
        #[arg(value_parser = label)]
        group: String,
    },
    /// Change what people call a group; its short name stays
    Rename {
        /// Name of the group
        #[arg(value_parser = group)]
        group: GroupName,
        /// What people call it from now on
        #[arg(value_parser = label)]
        label: String,
    },
    /// Delete a group; its members lose the access it gave them
    Delete {
        /// Name of the group
        #[arg(value_parser = group)]
        group: GroupName,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// List a group's members
    Members {
        /// Name of the group
        #[arg(value_parser = group)]
        group: GroupName,
    },
    /// Add users or groups to a group
    Add {
        /// Name of the group
        #[arg(value_parser = group)]
        group: GroupName,
        /// Login names, or group/NAME
        #[arg(required = true, value_parser = principal)]
        who: Vec<Principal>,
        /// Also let them manage the group's membership
        #[arg(long)]
        manager: bool,
    },
    /// Remove users or groups from a group
    Remove {
        /// Name of the group
        #[arg(value_parser = group)]
        group: GroupName,
        /// Login names, or group/NAME
        #[arg(required = true, value_parser = principal)]
        who: Vec<Principal>,
    },
}

/// A role on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum RoleName {
    /// Can list and read files.
    Viewer,
    /// Can add files but not see any.
    Uploader,
    /// Can read and comment.
    Commenter,
    /// Can read, change and delete files.
    Editor,
    /// Can also manage access.
    Manager,
}

impl From<RoleName> for AccessRole {
    fn from(name: RoleName) -> Self {
        match name {
            RoleName::Viewer => Self::Viewer,
            RoleName::Uploader => Self::Uploader,
            RoleName::Commenter => Self::Commenter,
            RoleName::Editor => Self::Editor,
            RoleName::Manager => Self::Manager,
        }
    }
}

/// Commands of `access`, which act on the namespace given with --namespace.
#[derive(Debug, Subcommand)]
pub enum AccessCommand {
    /// List who has access to the namespace
    List,
    /// List who reaches a file or folder, or anything in it, and by which route
    Who {
        /// File or folder
        #[arg(value_parser = super::values::remote())]
        path: super::values::Remote,
    },
    /// Grant access to users or groups
    Grant {
        /// Role to grant
        #[arg(value_enum)]
        role: RoleName,
        /// Login names, or group/NAME
        #[arg(required = true, value_parser = principal)]
        who: Vec<Principal>,
        /// Lifetime of the grant, such as 12h or 30d; unlimited by default
        #[arg(long, value_parser = duration)]
        valid: Option<Duration>,
        /// Skip unknown names instead of failing
        #[arg(long)]
        partly: bool,
    },
    /// Revoke access; every node enforces this by the time the command returns
    Revoke {
        /// Login names, or group/NAME
        #[arg(required = true, value_parser = principal)]
        who: Vec<Principal>,
        /// Skip names that have no access instead of failing
        #[arg(long)]
        partly: bool,
    },
    /// Transfer the namespace to another user, giving up your own access
    Give {
        /// Login name of the new owner
        #[arg(value_parser = login)]
        owner: Login,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// Stop a shared folder from inheriting access from its parents
    Close,
    /// Inherit access from parent folders again
    Open,
    /// Explain whether and why a user or group has access
    Explain {
        /// Login name, or group/NAME
        #[arg(value_parser = principal)]
        who: Principal,
    },
    /// List the namespaces that you, or another user or group, can access
    Reach {
        /// Login name, or group/NAME
        #[arg(value_parser = principal)]
        who: Option<Principal>,
    },
}

/// Commands of `admin user`.
#[derive(Debug, Subcommand)]
pub enum AdminUser {
    /// Create an account and its home, and print sign-in instructions
    Create {
        /// Login name, which can never be reused
        #[arg(value_parser = login)]
        login: Login,
        /// Display name
        #[arg(long, default_value = "")]
        name: String,
        /// Email address
        #[arg(long, default_value = "")]
        email: String,
        /// Tenant id
        #[arg(long, default_value_t = 1)]
        tenant: u32,
        /// Storage quota, such as 10GB
        #[arg(long, value_parser = bytes)]
        quota: Option<u64>,
        /// Write the cluster's connection string to this file
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
        /// Input options for the initial password, which is generated by default.
        #[command(flatten)]
        password: PasswordArgs,
    },
    /// List accounts
    List,
    /// List guests, and who has invited them
    Guests,
    /// Show an account and the namespaces it can access
    Show {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
    },
    /// Disable an account but keep its data
    Disable {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
    },
    /// Disable an account, and give all that it owns to a successor; its links end
    HandOver {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
        /// Login name of the successor
        #[arg(long, value_name = "LOGIN", value_parser = login)]
        to: Login,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// Give a person another name to sign in with; commands keep using the login
    Rename {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
        /// Any text, such as o'brien
        name: String,
    },
    /// Mail a person how to sign in, with a link for choosing a password
    Welcome {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
    },
    /// Make a guest a full member, who has storage and can share
    Promote {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
    },
    /// Confirm an account's email address, and that an invited account belongs to the person who was invited
    Confirm {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
    },
    /// Enable a disabled account
    Enable {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
    },
    /// Delete an account; `enable` can restore it for 30 days
    Delete {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// Erase a person for good, with their files, comments and search entries; no restore brings them back
    Erase {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// After a break-in: generate a new password, turn off two-factor authentication, sign out all devices and end the links
    Secure {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
    },
    /// Turn off two-factor authentication for somebody who has lost their authenticator
    ResetCodes {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
    },
    /// Generate a new password for somebody who has forgotten theirs
    Reset {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
    },
    /// Print the single sign-on command, which is the same for all users
    Invite,
    /// Link an account to an identity at the single sign-on provider
    Link {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
        /// The user's ID at the provider (`sub`), shown when `login --sso` is refused. If omitted, link the first
        /// person to sign in under this name within a week; this is allowed only if users cannot choose their names
        #[arg(long, value_name = "ID")]
        subject: Option<String>,
    },
    /// Set an account's storage quota
    Quota {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
        /// A size such as 10GB, or `none`
        #[arg(value_parser = quota)]
        limit: Quota,
    },
    /// Write all accounts as CSV: login,name,email,tenant,quota,state
    Export,
    /// Create accounts from CSV with the columns of `export`; nothing is imported if any line is invalid
    Import(ImportRequest),
}

/// Arguments of `admin user import`.
#[derive(Clone, Debug, Args)]
pub struct ImportRequest {
    /// CSV file, or `-` for standard input
    pub file: PathBuf,
    /// Also change the accounts that exist; an empty cell keeps its value
    #[arg(long)]
    pub update: bool,
    /// Like --update, and disable whoever came from an earlier list and is missing
    #[arg(long)]
    pub complete: bool,
    /// Mail each new person a link for choosing a password, instead of printing one
    #[arg(long)]
    pub welcome: bool,
    /// Only show what would change
    #[arg(long)]
    pub dry_run: bool,
}

/// A limit, or none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quota(pub Option<u64>);

/// Commands of `admin tenant`.
#[derive(Debug, Subcommand)]
pub enum AdminTenant {
    /// Create a tenant with its own encryption keys and deduplication scope
    Create,
    /// List tenants
    List,
}

/// Arguments of `admin audit`.
#[derive(Clone, Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct AuditRequest {
    /// Subcommand; by default, list the entries
    #[command(subcommand)]
    pub command: Option<AuditCommand>,
    /// Show only entries newer than this, such as 2h or 30d
    #[arg(long, value_parser = duration)]
    pub since: Option<Duration>,
    /// Show only actions by this identity, such as user/ann
    #[arg(long, value_name = "WHO")]
    pub actor: Option<String>,
    /// Show only entries that contain all these words, in any case
    #[arg(long, value_name = "WORDS")]
    pub search: Option<String>,
}

/// Commands of `admin audit`.
#[derive(Clone, Debug, Subcommand)]
pub enum AuditCommand {
    /// Check that no entry was altered or removed; exit code 3 if one was
    Verify {
        /// File that records where the log ended at the last check, which also exposes a log that was rewritten whole
        #[arg(long, value_name = "FILE")]
        anchor: Option<PathBuf>,
    },
}

/// Arguments of `admin break-glass`.
#[derive(Clone, Debug, Args)]
pub struct BreakGlassRequest {
    /// Reason to record in the audit log
    #[arg(long)]
    pub reason: String,
    /// Duration of access, at most a day
    #[arg(long, value_parser = duration, default_value = "1h")]
    pub valid: Duration,
}

/// Parses a login name.
pub fn login(text: &str) -> Result<Login, String> {
    Login::parse(text).map_err(message)
}

fn label(text: &str) -> Result<String, String> {
    let text = text.strip_prefix("group/").unwrap_or(text).trim();
    if text.is_empty() { Err("it cannot be empty".to_owned()) } else { Ok(text.to_owned()) }
}

/// Parses a group's short name.
pub fn group(text: &str) -> Result<GroupName, String> {
    GroupName::parse(text.strip_prefix("group/").unwrap_or(text)).map_err(message)
}

/// Parses a login name or group/NAME.
pub fn principal(text: &str) -> Result<Principal, String> {
    Principal::parse(text).map_err(message)
}

fn device(text: &str) -> Result<DeviceSelector, String> {
    match text {
        "all" => Ok(DeviceSelector::All),
        _ => text
            .parse()
            .map(|id| DeviceSelector::Device(DeviceId(id)))
            .map_err(|_| "a number, or `all`".to_owned()),
    }
}

/// Parses a size with a unit, such as `10GB`.
pub fn bytes(text: &str) -> Result<u64, String> {
    types::parse_size(text).map_err(|e| e.message().to_owned())
}

/// Parses a size or `none`.
pub fn quota(text: &str) -> Result<Quota, String> {
    if text == "none" { Ok(Quota(None)) } else { bytes(text).map(|limit| Quota(Some(limit))) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_parse_in_their_printed_form() {
        for (text, want) in [
            ("0", 0),
            ("1.5GB", 1_500_000_000),
            ("512", 512),
            ("10GB", 10_000_000_000),
            ("1 kB", 1000),
            ("2t", 2_000_000_000_000),
        ] {
            assert_eq!(bytes(text), Ok(want), "{text}");
        }
        for bad in ["", "GB", "-1", "1.500GB", "1.5", "10XB", "99999999999TB"] {
            assert!(bytes(bad).is_err(), "{bad}");
        }
        assert_eq!(quota("none"), Ok(Quota(None)));
    }
}
