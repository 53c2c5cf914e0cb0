//! Messages and commands about signing in through a provider (OpenID Connect).
//!
//! The user authenticates at the provider and returns with an authorization code. The cluster exchanges it
//! for their identity and signs them in to the linked account.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{GroupName, Login, Millis, Slot, TenantId};

/// A user's stable identity at a provider. Unlike a name, it never changes and is never reassigned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    /// The provider's issuer URL.
    pub issuer: String,
    /// The subject identifier.
    pub id: String,
}

impl Subject {
    /// The lookup key for this subject.
    pub fn hash(&self) -> [u8; 32] {
        *blake3::hash(format!("subject {}\0{}", self.issuer, self.id).as_bytes()).as_bytes()
    }

    /// The slot that maps this subject to an account.
    pub fn slot(&self) -> Slot {
        Slot::of_hash(&self.hash())
    }

    /// The provider's name in the audit log and as the grantor of memberships.
    pub fn provider(&self) -> String {
        format!("provider/{}", self.issuer)
    }
}

/// Requests the authorization URL for a browser sign-in. Needs no authentication.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeginSignIn {
    /// The redirect URI.
    pub redirect: String,
    /// Echoed in the callback, so that the client can match it to its request.
    pub state: String,
    /// Echoed in the ID token, so that the cluster can match it to the request.
    pub nonce: String,
    /// The PKCE challenge: base64url SHA-256 of the verifier (RFC 7636).
    pub challenge: String,
}

/// Response to [`BeginSignIn`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignInBegun {
    /// The authorization URL.
    pub url: String,
}

/// The result of a browser sign-in.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Returned {
    /// The single-use authorization code; valid only with the verifier.
    pub code: String,
    /// The PKCE verifier.
    pub verifier: String,
    /// As in the authorization request.
    pub nonce: String,
    /// As in the authorization request.
    pub redirect: String,
    /// The new device's name.
    pub device: String,
}

/// Lets the cluster ask the provider about a user who is not present.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefreshToken(pub String);

/// Verified provider claims, forwarded to the node that leads the account's slot. Trusted only from nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vouched {
    /// The user's identity at the provider.
    pub subject: Subject,
    /// The account to sign in to.
    pub login: Login,
    /// The basis for matching the user to the account.
    pub claim: Claim,
    /// Groups listed by the provider; `None` if it does not manage groups.
    pub groups: Option<Vec<GroupName>>,
    /// The new device's name.
    pub device: String,
    /// `None` unless the provider has issued one that outlasts the user's session there.
    pub refresh_token: Option<RefreshToken>,
}

/// The basis for matching the user to the account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Claim {
    /// The subject used this account last time.
    Known,
    /// The name at the provider matches. Links the account if it is open for linking.
    Named,
    /// Like [`Claim::Named`], but creates the account if it does not exist.
    New {
        /// The user's tenant.
        tenant: TenantId,
        /// The user's name.
        name: String,
        /// Email address.
        email: String,
    },
}

/// Looks up or sets the account of a provider subject. For nodes, and for administrators linking an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindSubject {
    /// The user's identity at the provider.
    pub subject: Subject,
    /// The account to record; `None` to only look it up.
    pub login: Option<Login>,
}

/// Response to [`FindSubject`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubjectFound {
    /// The recorded account. Only a hint: the account itself is authoritative.
    pub login: Option<Login>,
}

/// Synchronizes a user's groups with the provider's. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowProvider {
    /// The owning tenant.
    pub tenant: TenantId,
    /// The user to synchronize.
    pub login: Login,
    /// The user's identity at the provider.
    pub subject: Subject,
    /// The provider's groups. Those unknown here are ignored.
    pub groups: Vec<GroupName>,
}

/// A change driven by the identity provider. Persisted within [`crate::people::PeopleChange`]: variants are
/// append-only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProviderChange {
    /// Opens an account for linking to a provider identity.
    Expect {
        /// The account's login name.
        login: Login,
        /// End of the linking window.
        until: Millis,
    },
    /// Links an account to a provider identity.
    Link {
        /// The account's login name.
        login: Login,
        /// The user's identity at the provider.
        subject: Subject,
    },
    /// Creates an account on first sign-in.
    Create {
        /// The login name, which is never reassigned.
        login: Login,
        /// The user's tenant.
        tenant: TenantId,
        /// Full name; may be empty.
        name: String,
        /// Email address; may be empty.
        email: String,
        /// The user's identity at the provider.
        subject: Subject,
    },
    /// Records a subject's account for later sign-ins.
    Remember {
        /// The user's identity at the provider.
        subject: Subject,
        /// The account's login name.
        login: Login,
    },
    /// Adds the user to the provider's groups and removes memberships that it no longer lists.
    Follow {
        /// The owning tenant.
        tenant: TenantId,
        /// The account whose memberships are checked.
        login: Login,
        /// The groups currently listed.
        groups: Vec<GroupName>,
    },
    /// Records that the provider knows an account's user. Level 17.
    Confirm {
        /// The account's login name.
        login: Login,
        /// The confirmation that this renews; nothing changes if there is a later one. `None` for a sign-in, which also
        /// ends a suspension.
        renews: Option<Millis>,
        /// The refresh token, encrypted with the tenant's key.
        token: Option<Bytes>,
        /// A hash of the groups that the account has been made to follow; 0 if unknown.
        groups: u64,
    },
    /// Disables an account until its user signs in through the provider. Level 17.
    Suspend {
        /// The account's login name.
        login: Login,
        /// The confirmation that could not be renewed; nothing changes if there is a later one.
        confirmed: Millis,
    },
}

impl std::fmt::Debug for RefreshToken {
    /// Omits the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("RefreshToken")
    }
}

impl std::fmt::Debug for BeginSignIn {
    /// Omits values that only the browser should return.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "BeginSignIn({})", self.redirect)
    }
}

impl std::fmt::Debug for Returned {
    /// Omits secrets.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Returned({})", self.redirect)
    }
}
