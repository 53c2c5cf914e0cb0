//! The access that a credential has given to others, so that it can end with the credential (I-SCOPE). Level 16.

use serde::{Deserialize, Serialize};
use types::{DeviceId, GroupName, Login, NamespaceId, Principal, TenantId};

use crate::tail::MessageTail;

/// A way in for somebody else. Part of the stored format: variants are append-only.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Handout {
    /// A grant on a folder.
    Share(NamespaceId, Principal),
    /// A place in a group.
    Membership(TenantId, GroupName, Principal),
    /// A folder's webhook.
    Hook(NamespaceId, u64),
    /// An account whose first password the credential was told.
    Invitation(Login),
}

/// Records what a credential gives out. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoteHandouts {
    /// The credential's account.
    pub login: Login,
    /// `NotFound` if it has been removed.
    pub maker: DeviceId,
    /// The name of the folder that they concern, if any.
    pub folder: String,
    /// What it gives out.
    pub handouts: Vec<Handout>,
    /// For later fields.
    pub tail: MessageTail,
}

/// A page of an account's handouts after the given one; empty at the end. For administrators and the account's owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListHandouts(pub Login, pub Option<Handout>, pub MessageTail);

/// A handout, which may have failed or ended since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NotedHandout {
    /// What was given out.
    pub handout: Handout,
    /// The name that its folder had then.
    pub folder: String,
    /// The credential that gave it out last, after those that made that.
    pub makers: Vec<DeviceId>,
}

impl NotedHandout {
    /// The record that is stored with the account.
    pub fn new(handout: Handout, folder: String, makers: Vec<DeviceId>) -> Self {
        Self { handout, folder, makers }
    }

    /// A name that needs no translation.
    pub fn name(&self) -> String {
        match &self.handout {
            Handout::Share(_, who) => format!("{}: {who}", self.folder),
            Handout::Membership(_, group, who) => format!("group/{group}: {who}"),
            Handout::Hook(_, id) => format!("{}: webhook {id}", self.folder),
            Handout::Invitation(login) => login.to_string(),
        }
    }
}
