//! Messages for sign-in, accounts and devices.

use std::net::IpAddr;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{DeviceId, Login, Millis, NamespaceId, PartitionId, Slot, TenantId};

pub use crate::access_key::{AccessKey, CreateKey, ExpireDevice, KeyCreated, secret_text};
use crate::provider::{Returned, Vouched};
use crate::session_token::DeviceBounds;
use crate::shares::{LinkTarget, Told};

/// An account's slot. Confusable names share a slot so that they can be compared.
pub fn login_slot(login: &Login) -> Slot {
    Slot::of_hash(blake3::hash(format!("login {}", login.alike()).as_bytes()).as_bytes())
}

/// Signs in. Served by any meta node; needs no client certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignIn {
    /// The caller's credential.
    pub proof: Proof,
    /// The client's address on a forwarded request. Trusted only from nodes.
    pub from: Option<IpAddr>,
}

/// A sign-in credential.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Proof {
    /// Password sign-in. Creates a new device.
    Password {
        /// The account's login name.
        login: Login,
        /// At most `PASSWORD_SIZE_MAX` bytes.
        password: String,
        /// An authenticator or recovery code, if the account requires one.
        code: Option<String>,
        /// Name of the new device.
        device: String,
    },
    /// A device token or API token.
    Token(DeviceToken),
    /// An authorization code from the identity provider. Creates a new device.
    Returned(Returned),
    /// The result of another node's code exchange. Trusted only from nodes.
    Vouched(Vouched),
    /// A shared link. Fails with `Conflict` if a required password is missing, or `Denied` if it is wrong.
    Link {
        /// The secret of the link.
        token: DeviceToken,
        /// The link's password, if it has one.
        password: Option<String>,
        /// The forwarding node will report each access ([`UseLink`](crate::links::UseLink)). Trusted only
        /// from nodes.
        is_counted: bool,
    },
}

impl From<DeviceToken> for Proof {
    fn from(token: DeviceToken) -> Self {
        Self::Token(token)
    }
}

impl std::fmt::Debug for Proof {
    /// Omits secrets.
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

/// A device's credential. The id determines the slot that stores the device.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceToken {
    /// The device id.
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

/// Response to [`SignIn`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedIn {
    /// The user; for a link, its creator.
    pub login: Login,
    /// The user's home; for a link, the namespace that it opens or that holds its file.
    pub home: NamespaceId,
    /// The session token. Present it on every connection until it expires or is rejected.
    pub pass: Bytes,
    /// Expiry of the session token.
    pub expires: Millis,
    /// For a new device, the device token used for renewals.
    pub token: Option<DeviceToken>,
    /// The password was assigned to the user and should be changed.
    pub is_temporary: bool,
    /// The link's target, after signing in with [`Proof::Link`].
    pub link: Option<LinkTarget>,
}

/// Creates an account with a home. Administrators only.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateAccount {
    /// Login name.
    pub login: Login,
    /// The account's tenant.
    pub tenant: TenantId,
    /// Display name.
    pub name: String,
    /// Email address; may be empty.
    pub email: String,
    /// The initial password; `None` to generate one.
    pub password: Option<String>,
    /// Quota of the home, in bytes.
    pub quota: Option<u64>,
}

/// Response to [`CreateAccount`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountCreated {
    /// The home namespace.
    pub home: NamespaceId,
    /// The generated password, if any.
    pub password: Option<String>,
    /// Existing accounts with confusable names.
    pub alike: Vec<Login>,
    /// Where the person signs in, if the node has `web.address`.
    pub web_address: Option<String>,
}

impl std::fmt::Debug for CreateAccount {
    /// Omits the password.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { login, tenant, name, email, quota, .. } = self;
        write!(f, "CreateAccount({login} of tenant {tenant}, {name:?}, {email:?}, {quota:?})")
    }
}

/// Creates an account for an invited user, like [`CreateAccount`]. Nodes only: the front end checks that the
/// inviter is allowed to invite.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invite {
    /// The invitee's email address, which becomes the login name.
    pub login: Login,
    /// The inviter, whose tenant the new account joins.
    pub by: Login,
}

/// Fetches an account. For administrators and the account's owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchAccount {
    /// The account's login.
    pub login: Login,
}

/// The non-secret details of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountInfo {
    /// Login name.
    pub login: Login,
    /// The account's tenant.
    pub tenant: TenantId,
    /// Display name.
    pub name: String,
    /// Email address.
    pub email: String,
    /// Whether the user can sign in.
    pub state: AccountState,
    /// Creation time.
    pub created: Millis,
    /// The home namespace.
    pub home: NamespaceId,
    /// Quota of the home, in bytes.
    pub quota: Option<u64>,
    /// Two-factor authentication is enabled.
    pub has_codes: bool,
    /// Number of unused recovery codes.
    pub recovery_count: u32,
    /// Time of the last password sign-in.
    pub signed_in: Option<Millis>,
}

/// Whether an account can sign in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountState {
    /// Sign-in is allowed.
    Active,
    /// Sign-in is blocked; all data is kept.
    Disabled,
    /// Sign-in is blocked; the deletion becomes permanent at this time.
    Deleted(Millis),
}

/// A page of a partition's accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountPage {
    /// In name order.
    pub accounts: Vec<AccountInfo>,
    /// Continuation cursor.
    pub next: Option<Login>,
}

/// Looks up which logins exist, and their tenants. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindAccounts {
    /// The target partition.
    pub partition: PartitionId,
    /// Logins whose slots belong to that partition.
    pub logins: Vec<Login>,
}

/// Response to [`FindAccounts`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountsFound {
    /// Each login's tenant, in order; `None` if there is no usable account.
    pub tenants: Vec<Option<TenantId>>,
}

/// Changes an account. For administrators; owners may make some changes themselves.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeAccount {
    /// The account's login.
    pub login: Login,
    /// The change to apply.
    pub change: AccountChange,
}

/// A change to an account.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountChange {
    /// Changes the display name or email address. Also allowed for the owner.
    Describe {
        /// New display name; `None` leaves it unchanged.
        name: Option<String>,
        /// New email address; `None` leaves it unchanged.
        email: Option<String>,
    },
    /// Changes the caller's own password and signs out all other devices.
    ChangePassword {
        /// The current password.
        old: String,
        /// The new password.
        new: String,
    },
    /// Generates a new password, and changes nothing else.
    Reset,
    /// Sets the home's quota, in bytes.
    SetQuota(Option<u64>),
    /// Blocks sign-in and ends existing sessions.
    Disable,
    /// Allows sign-in again.
    Enable,
    /// Blocks sign-in; becomes permanent after a grace period.
    Delete,
    /// Enables two-factor authentication for the caller, given a valid code.
    UseCodes {
        /// A code generated from the secret in [`CodesPrepared`].
        code: String,
        /// That secret in encrypted form.
        sealed: Bytes,
    },
    /// Disables two-factor authentication for the caller.
    DropCodes {
        /// A current code or a recovery code.
        code: String,
    },
    /// Links the account to the next provider sign-in under this name. Also allowed for the owner.
    Link,
    /// Disables two-factor authentication for somebody who has lost their authenticator.
    ResetCodes,
    /// Ends a break-in: generates a new password, disables two-factor authentication, signs out all devices and ends
    /// the links.
    Secure,
}

impl std::fmt::Debug for AccountChange {
    /// Omits secrets.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

impl AccountChange {
    /// The action name in the audit log.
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
            Self::ResetCodes => "account.reset-codes",
            Self::Secure => "account.secure",
            Self::Link => "account.link",
        }
    }
}

/// Response to [`ChangeAccount`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountChanged {
    /// A generated password or recovery codes. Returned only once.
    pub secrets: Vec<String>,
    /// The outcome of propagating the resulting revocations.
    pub told: Told,
}

/// Requests an authenticator secret for the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrepareCodes {}

/// Response to [`PrepareCodes`]. Nothing changes until a code confirms it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodesPrepared {
    /// The authenticator secret, in base32.
    pub secret: String,
    /// The encrypted secret, to be returned with the first code.
    pub sealed: Bytes,
}

/// The kind of a device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeviceKind {
    /// An interactive sign-in.
    Device,
    /// An API token for a program or script.
    Token,
    /// An S3 access key. Level 4.
    Key,
    /// A password that a person has made for an app. Only in answers: it is stored as a token with a mark.
    AppPassword,
}

impl DeviceKind {
    /// Display name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Device => "device",
            Self::Token => "token",
            Self::Key => "key",
            Self::AppPassword => "app-password",
        }
    }
}

/// Creates an API token that opens only the caller's files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateDevice {
    /// Display name.
    pub name: String,
    /// Upper bound on its permissions.
    pub bounds: DeviceBounds,
    /// Lifetime in milliseconds; `None` for no expiry.
    pub valid_ms: Option<u64>,
}

/// Response to [`CreateDevice`].
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceCreated {
    /// Shown once.
    pub token: DeviceToken,
}

/// Lists an account's devices. For administrators and the account's owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListDevices {
    /// The account's login.
    pub login: Login,
}

/// Response to [`ListDevices`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceList {
    /// In creation order.
    pub devices: Vec<DeviceInfo>,
}

/// The non-secret details of a device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceInfo {
    /// The id used to revoke it.
    pub id: DeviceId,
    /// The kind of device.
    pub kind: DeviceKind,
    /// Display name.
    pub name: String,
    /// Upper bound on its permissions.
    pub bounds: DeviceBounds,
    /// Creation time.
    pub created: Millis,
    /// The day on which it was last used.
    pub used: Millis,
    /// Not valid after this time.
    pub expires: Option<Millis>,
}

/// Permanently revokes a device with the credentials that it has made, and pauses its links. For administrators and the account's owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoveDevice {
    /// The account's login.
    pub login: Login,
    /// The device; `None` for all.
    pub device: Option<DeviceId>,
    /// What it has made goes on working, as after signing out.
    pub keeps_made: bool,
}
