//! Messages about people: signing in, their accounts, and what they sign in with.

use std::net::IpAddr;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{DeviceId, Login, Millis, NamespaceId, PartitionId, Slot, TenantId};

pub use crate::access_key::{AccessKey, CreateKey, ExpireDevice, KeyCreated, secret_text};
use crate::provider::{Returned, Vouched};
use crate::session_token::DeviceBounds;
use crate::shares::{LinkTarget, Told};

/// The slot in which an account is: names that look alike share one, so that they are seen side by side.
pub fn login_slot(login: &Login) -> Slot {
    Slot::of_hash(blake3::hash(format!("login {}", login.alike()).as_bytes()).as_bytes())
}

/// Signs in. Any meta node answers, also somebody without a certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignIn {
    /// What proves who it is.
    pub proof: Proof,
    /// Where it comes from, when a node passes it on; believed of nodes only.
    pub from: Option<IpAddr>,
}

/// What proves who somebody is.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Proof {
    /// What people know. Makes a new device.
    Password {
        /// Whose account it is.
        login: Login,
        /// At most `PASSWORD_SIZE_MAX` bytes.
        password: String,
        /// From an authenticator, or one of the recovery codes; for accounts that ask for it.
        code: Option<String>,
        /// What the device will be called.
        device: String,
    },
    /// What a device, a program or a script has.
    Token(DeviceToken),
    /// What somebody has brought from a provider. Makes a new device.
    Returned(Returned),
    /// Another node has exchanged that. Believed of nodes only.
    Vouched(Vouched),
    /// What somebody without an account was given: `Conflict` when it asks for a password and none is here, `Denied` when that is
    /// wrong.
    Link {
        /// The secret of the link.
        token: DeviceToken,
        /// What its holder knows besides.
        password: Option<String>,
        /// Whoever passes this on says what is done with the link ([`UseLink`](crate::links::UseLink)). Believed of nodes only.
        is_counted: bool,
    },
}

impl From<DeviceToken> for Proof {
    fn from(token: DeviceToken) -> Self {
        Self::Token(token)
    }
}

impl std::fmt::Debug for Proof {
    /// Without what is secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Password { login, .. } => write!(f, "Password({login})"),
            Self::Token(token) => write!(f, "Token({})", token.id),
            Self::Returned(returned) => returned.fmt(f),
            Self::Vouched(vouched) => vouched.fmt(f),
            Self::Link { token, .. } => write!(f, "Link({})", token.id),
        }
    }
}

/// The secret of a device. Its id says in which slot the cluster knows it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceToken {
    /// Which device.
    pub id: DeviceId,
    /// Random bytes, of which the cluster keeps a hash.
    #[serde(with = "serde_bytes")]
    pub secret: [u8; 32],
}

impl std::fmt::Debug for DeviceToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "DeviceToken({}, …)", self.id)
    }
}

/// Answer to [`SignIn`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedIn {
    /// Who it is; of a link, who has made it.
    pub login: Login,
    /// Their own namespace; of a link the one that it opens, or that its file is in.
    pub home: NamespaceId,
    /// To be shown with every connection, until it has run out or is refused.
    pub pass: Bytes,
    /// When it runs out.
    pub expires: Millis,
    /// Of a new device: what gets the next pass.
    pub token: Option<DeviceToken>,
    /// The password is one that somebody else has chosen: change it.
    pub is_temporary: bool,
    /// What a link opens, for who has come with [`Proof::Link`].
    #[serde(with = "crate::trailing")]
    pub link: Option<LinkTarget>,
}

/// Creates an account with a home. For administrators.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateAccount {
    /// What they will sign in with.
    pub login: Login,
    /// Whose data they will work with.
    pub tenant: TenantId,
    /// What they are called.
    pub name: String,
    /// Where they are written to; may be empty.
    pub email: String,
    /// The first password; `None` for one that is made up.
    pub password: Option<String>,
    /// Bytes that their home may hold.
    pub quota: Option<u64>,
}

/// Answer to [`CreateAccount`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountCreated {
    /// Their own namespace.
    pub home: NamespaceId,
    /// The password that was made up.
    pub password: Option<String>,
    /// Accounts whose names people could take for this one.
    pub alike: Vec<Login>,
}

impl std::fmt::Debug for CreateAccount {
    /// Without the password.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { login, tenant, name, email, quota, .. } = self;
        write!(f, "CreateAccount({login} of tenant {tenant}, {name:?}, {email:?}, {quota:?})")
    }
}

/// Creates an account for somebody whom somebody else invites, as [`CreateAccount`] does. Only between nodes: the door that the other has
/// come to knows whether they may.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invite {
    /// Their address for mail, which they will sign in with.
    pub login: Login,
    /// Who invites them: they work with the data of the same tenant.
    pub by: Login,
}

/// Asks for an account. For administrators, and for oneself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchAccount {
    /// Whose account it is.
    pub login: Login,
}

/// What may be told of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountInfo {
    /// What they sign in with.
    pub login: Login,
    /// Whose data they work with.
    pub tenant: TenantId,
    /// What they are called.
    pub name: String,
    /// Where they are written to.
    pub email: String,
    /// Whether they can sign in.
    pub state: AccountState,
    /// When it was created.
    pub created: Millis,
    /// Their own namespace.
    pub home: NamespaceId,
    /// Bytes that it may hold.
    pub quota: Option<u64>,
    /// They have to show a code besides the password.
    pub has_codes: bool,
    /// Recovery codes that are left.
    pub recovery_count: u32,
    /// The last time that somebody signed in with a password.
    pub signed_in: Option<Millis>,
}

/// Whether somebody can sign in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountState {
    /// They can.
    Active,
    /// They cannot, and nothing of theirs is gone.
    Disabled,
    /// They cannot, and after this time never will again.
    Deleted(Millis),
}

/// Asks a partition for its accounts. For administrators.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListAccounts {
    /// Which partition.
    pub partition: PartitionId,
    /// Continue after this one.
    pub after: Option<Login>,
}

/// Answer to [`ListAccounts`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountPage {
    /// In the order of their names.
    pub accounts: Vec<AccountInfo>,
    /// Where to go on.
    pub next: Option<Login>,
}

/// Asks which of these names are accounts, and whose. Only between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindAccounts {
    /// Which partition.
    pub partition: PartitionId,
    /// Names whose slots are there.
    pub logins: Vec<Login>,
}

/// Answer to [`FindAccounts`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountsFound {
    /// The tenant of each, in order; `None` where there is no account that can be used.
    pub tenants: Vec<Option<TenantId>>,
}

/// Changes an account. For administrators; some of it for oneself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeAccount {
    /// Whose account it is.
    pub login: Login,
    /// What is to change.
    pub change: AccountChange,
}

/// A change of an account.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountChange {
    /// They are called otherwise, or written to elsewhere. Also for oneself.
    Describe {
        /// What they are called; `None` as before.
        name: Option<String>,
        /// Where they are written to; `None` as before.
        email: Option<String>,
    },
    /// Another password, for oneself. All other devices are signed out.
    ChangePassword {
        /// The one that it replaces.
        old: String,
        /// The new one.
        new: String,
    },
    /// A password is made up, codes are not asked for any more, and all devices are signed out.
    Reset,
    /// Bytes that their home may hold.
    SetQuota(Option<u64>),
    /// They cannot sign in, and what they have signed in with ends.
    Disable,
    /// They can again.
    Enable,
    /// They cannot sign in, and after a while they never can again.
    Delete,
    /// From now on a code is asked for, once one was shown. For oneself.
    UseCodes {
        /// From an authenticator that has the secret of [`CodesPrepared`].
        code: String,
        /// That secret, as it was sealed.
        sealed: Bytes,
    },
    /// None is asked for any more. For oneself.
    DropCodes {
        /// A last one, or a recovery code.
        code: String,
    },
    /// Whoever comes from the provider under this name next gets in. Also for oneself.
    Link,
}

impl std::fmt::Debug for AccountChange {
    /// Without what is secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

impl AccountChange {
    /// What the audit calls it.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Describe { .. } => "account.describe",
            Self::ChangePassword { .. } => "account.password",
            Self::Reset => "account.reset",
            Self::SetQuota(_) => "account.quota",
            Self::Disable => "account.disable",
            Self::Enable => "account.enable",
            Self::Delete => "account.delete",
            Self::UseCodes { .. } => "account.codes-on",
            Self::DropCodes { .. } => "account.codes-off",
            Self::Link => "account.link",
        }
    }
}

/// Answer to [`ChangeAccount`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountChanged {
    /// A password that was made up, or recovery codes: shown once.
    pub secrets: Vec<String>,
    /// Who was turned away because of it.
    pub told: Told,
}

/// Asks for a secret for an authenticator. For oneself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrepareCodes {}

/// Answer to [`PrepareCodes`]. Nothing has changed until a code was shown.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodesPrepared {
    /// What the authenticator is given, base32.
    pub secret: String,
    /// The same, to be sent back with the first code.
    pub sealed: Bytes,
}

/// What a device is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeviceKind {
    /// Something that somebody has signed in on.
    Device,
    /// A program or a script that was given a token.
    Token,
    /// A program that speaks S3. Level 4.
    Key,
}

/// Creates a token for a program or a script. For oneself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateDevice {
    /// What it will be called.
    pub name: String,
    /// What it may do at most.
    pub bounds: DeviceBounds,
    /// Milliseconds from now until it ends; `None` for never.
    pub valid_ms: Option<u64>,
}

/// Answer to [`CreateDevice`].
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceCreated {
    /// Shown once.
    pub token: DeviceToken,
}

/// Asks for what somebody has signed in with. For administrators, and for oneself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListDevices {
    /// Whose account it is.
    pub login: Login,
}

/// Answer to [`ListDevices`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceList {
    /// In the order in which they came.
    pub devices: Vec<DeviceInfo>,
}

/// What may be told of a device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceInfo {
    /// What it is removed by.
    pub id: DeviceId,
    /// What it is.
    pub kind: DeviceKind,
    /// What it is called.
    pub name: String,
    /// What it may do at most.
    pub bounds: DeviceBounds,
    /// When it came.
    pub created: Millis,
    /// The day on which it was last used.
    pub used: Millis,
    /// Not valid after this time.
    pub expires: Option<Millis>,
}

/// Signs a device out for ever. For administrators, and for oneself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoveDevice {
    /// Whose account it is.
    pub login: Login,
    /// Which one; `None` for all.
    pub device: Option<DeviceId>,
}
