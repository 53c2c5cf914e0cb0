//! Commands for an organisation's team folders, service accounts, rules, links and directories.

use clap::{Args, Subcommand};
use device::NamespaceRef;
use types::{GroupName, Login, Principal};

use super::people::{PasswordArgs, Quota, bytes, group, login, principal, quota};
use super::values::namespace_ref;

/// Commands of `admin team`.
#[derive(Debug, Subcommand)]
pub enum AdminTeam {
    /// Create a folder that the organisation owns, and that appears in its members' homes
    Create {
        /// Name of the folder
        name: String,
        /// Who decides on its members: a login name, or group/NAME; can be repeated
        #[arg(long = "manager", value_name = "WHO", value_parser = principal)]
        managers: Vec<Principal>,
        /// Who can change its files; can be repeated
        #[arg(long = "editor", value_name = "WHO", value_parser = principal)]
        editors: Vec<Principal>,
        /// Who can read its files; can be repeated
        #[arg(long = "viewer", value_name = "WHO", value_parser = principal)]
        viewers: Vec<Principal>,
        /// Storage quota, such as 1TB
        #[arg(long, value_parser = bytes)]
        quota: Option<u64>,
        /// Take over a person's shared folder, with its name, files and members: id:NUMBER
        #[arg(long, value_name = "ID", value_parser = namespace_ref)]
        from: Option<NamespaceRef>,
    },
    /// Give a team folder another name, also in its members' homes
    Rename {
        /// Its name, or the login name of its account
        team: String,
        /// The new name
        name: String,
    },
    /// List team folders; `access` changes their members, and `admin user quota` their quota
    List,
}

/// Commands of `admin service`.
#[derive(Debug, Subcommand)]
pub enum AdminService {
    /// Create an account for an application, which nobody signs in to
    Create {
        /// Login name, which can never be reused
        #[arg(value_parser = login)]
        login: Login,
        /// Display name
        #[arg(long, default_value = "")]
        name: String,
        /// Storage quota, such as 10GB
        #[arg(long, value_parser = bytes)]
        quota: Option<u64>,
    },
    /// List service accounts
    List,
    /// Create an S3 key for a service account
    Key {
        /// Login name of the service account
        #[arg(value_parser = login)]
        login: Login,
        /// Descriptive name
        name: String,
        /// Create a token for the web API and WebDAV instead
        #[arg(long, conflicts_with_all = ["id", "prefix"])]
        token: bool,
        /// The access key id that an application has already; its secret is asked for, like a password
        #[arg(long)]
        id: Option<String>,
        /// Where that secret comes from.
        #[command(flatten)]
        password: PasswordArgs,
        /// Limit the key to the objects that begin like this
        #[arg(long, value_name = "BUCKET/PREFIX")]
        prefix: Option<String>,
    },
    /// List a service account's keys and tokens; `device remove --user` revokes one
    Keys {
        /// Login name of the service account
        #[arg(value_parser = login)]
        login: Login,
    },
}

/// Commands of `admin link`.
#[derive(Debug, Subcommand)]
pub enum AdminLink {
    /// List everybody's links, without their addresses
    List,
    /// Revoke a link immediately
    Remove {
        /// Link id, as listed
        id: u64,
    },
}

/// Commands of `admin directory`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Subcommand)]
pub enum AdminDirectory {
    /// Show how the LDAP server was last read; exit code 3 if that failed, or after a mass removal
    Status,
    /// Read the LDAP server now
    Sync,
    /// End the alarm about a mass removal, and let lists disable any number of people for an hour
    AllowRemovals,
    /// Create a token for an identity provider's SCIM requests
    ScimToken,
}

/// Commands of `admin rules`.
#[derive(Debug, Subcommand)]
pub enum AdminRules {
    /// Show the rules
    Show,
    /// Change rules; the others stay as they are
    Set(Box<RuleChanges>),
}

/// Arguments of `admin rules set`.
#[derive(Debug, Args)]
pub struct RuleChanges {
    /// Who may have public links: `everybody`, `nobody`, or groups separated by commas
    #[arg(long, value_name = "WHO", value_parser = permitted)]
    pub links: Option<Permitted>,
    /// Who may invite guests: `everybody`, `nobody`, or groups separated by commas
    #[arg(long, value_name = "WHO", value_parser = permitted)]
    pub invitations: Option<Permitted>,
    /// Whether a public link needs a password
    #[arg(long, value_name = "required|optional", value_parser = is_required)]
    pub link_password: Option<bool>,
    /// End each public link this many days after it was made, or `none`
    #[arg(long, value_name = "DAYS", value_parser = bound)]
    pub link_days: Option<Bound>,
    /// Whether buckets and objects can be public
    #[arg(long, value_name = "allowed|forbidden", value_parser = is_forbidden)]
    pub public_buckets: Option<bool>,
    /// Whether a password needs an authenticator with it
    #[arg(long, value_name = "required|optional", value_parser = is_required)]
    pub second_factor: Option<bool>,
    /// Whether members must sign in through the identity provider
    #[arg(long, value_name = "required|optional", value_parser = is_required)]
    pub single_sign_on: Option<bool>,
    /// The quota of members who have none of their own, or `none`
    #[arg(long, value_name = "SIZE", value_parser = quota)]
    pub default_quota: Option<Quota>,
    /// To whom no rule applies: `nobody`, or groups separated by commas
    #[arg(long, value_name = "WHO", value_parser = exempt)]
    pub exempt: Option<Permitted>,
    /// How many people can be disabled within an hour before that is a mass removal, or `none` for the default
    #[arg(long, value_name = "COUNT", value_parser = bound)]
    pub removals: Option<Bound>,
    /// Apply the change; by default, only show what it would stop
    #[arg(long)]
    pub yes: bool,
}

/// Some groups, or else everybody.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Permitted(pub Option<Vec<GroupName>>);

/// A number, or none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bound(pub Option<u32>);

fn permitted(text: &str) -> Result<Permitted, String> {
    match text {
        "everybody" => Ok(Permitted(None)),
        "nobody" => Ok(Permitted(Some(Vec::new()))),
        _ => {
            text.split(',').map(|name| group(name.trim())).collect::<Result<_, _>>().map(Some).map(Permitted)
        }
    }
}

fn exempt(text: &str) -> Result<Permitted, String> {
    if text == "everybody" { Err("turn the rules off instead".to_owned()) } else { permitted(text) }
}

fn bound(text: &str) -> Result<Bound, String> {
    let number = || text.parse().map_err(|_| "a number, or `none`".to_owned());
    Ok(Bound(if text == "none" { None } else { Some(number()?) }))
}

fn either(text: &str, yes: &str, no: &str) -> Result<bool, String> {
    if text == yes || text == no { Ok(text == yes) } else { Err(format!("`{yes}` or `{no}`")) }
}

fn is_required(text: &str) -> Result<bool, String> {
    either(text, "required", "optional")
}

fn is_forbidden(text: &str) -> Result<bool, String> {
    either(text, "forbidden", "allowed")
}
