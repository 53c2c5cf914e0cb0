//! App passwords, guests, and which credential has made which (I-SCOPE). Level 16.

use serde::{Deserialize, Serialize};
use types::{DeviceId, Login, NamespaceId};

use crate::accounts::CreateDevice;

/// Creates a credential that opens the caller's files and nothing else. If it is bound to one namespace, that is its top
/// folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateAppPassword {
    /// Its name and bounds.
    pub new: CreateDevice,
    /// It is listed among the devices, not the tokens.
    pub is_device: bool,
}

/// Creates an API token that can do all that the caller can, within its bounds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateAccountToken(pub CreateDevice);

/// Makes a guest a full member. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PromoteGuest(pub Login);

/// For nodes, administrators and the account's owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchScopes(pub Login);

/// How far an account and its credentials reach.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AccountScopes {
    /// It can sign in.
    pub is_active: bool,
    /// It reaches only what is shared with it.
    pub is_guest: bool,
    /// Where its folders are mounted.
    pub home: Option<NamespaceId>,
    /// Its devices, tokens, keys and links.
    pub credentials: Vec<CredentialScope>,
}

impl AccountScopes {
    /// One credential, unless it was removed.
    pub fn find(&self, id: DeviceId) -> Option<&CredentialScope> {
        self.credentials.iter().find(|credential| credential.id == id)
    }

    /// What a credential has made, itself or through others. It may have been removed since.
    pub fn made_by(&self, maker: DeviceId) -> impl Iterator<Item = &CredentialScope> {
        self.credentials.iter().filter(move |credential| credential.makers.contains(&maker))
    }
}

/// One of an account's credentials.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CredentialScope {
    /// The id that removes it.
    pub id: DeviceId,
    /// Display name.
    pub name: String,
    /// It is a shared link.
    pub is_link: bool,
    /// It is an app password.
    pub is_app: bool,
    /// It is an app password, or a token for which no more was asked.
    pub opens_only_files: bool,
    /// It is a token from before level 17, or a Nextcloud app from before level 16, when it opened more than files.
    pub is_narrowed: bool,
    /// The credential that made it, after those that made that. Empty for a sign-in, and before level 16.
    pub makers: Vec<DeviceId>,
}
