//! The access that a credential has given to others, so that it can end with the credential (I-SCOPE). Level 16.

use serde::{Deserialize, Serialize};
use types::{DeviceId, GroupName, InodeId, Login, NamespaceId, Principal, TenantId};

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
    /// That folder's root.
    pub root: Option<InodeId>,
    /// What it gives out.
    pub handouts: Vec<Handout>,
    /// Part of the stored format.
    pub reserved: crate::Reserved,
}

/// A page of an account's handouts after the given one; empty at the end. For administrators and the account's owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListHandouts(pub Login, pub Option<Handout>);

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
    /// Its folder's root, by which a move to another owner is found.
    pub root: Option<InodeId>,
    /// The folders that such moves have made, with the same members. Looked up for each listing; `None` if that failed.
    pub copies: Option<Vec<NamespaceId>>,
}

impl NotedHandout {
    /// The record that is stored with the account.
    pub fn new(handout: Handout, folder: String, root: Option<InodeId>, makers: Vec<DeviceId>) -> Self {
        Self { handout, folder, makers, root, copies: Some(Vec::new()) }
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
