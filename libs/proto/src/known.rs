//! Which folders an app that syncs by path has known, and which it may write into (I-READERS). Level 17.
//!
//! All but the requests are stored, so variants may only be appended.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use types::{DeviceId, InodeId, Login, Millis, NamespaceId, Path};

use crate::seen::Seen;

/// The credential of such an app.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncingApp {
    /// The account that it signs in to.
    pub login: Login,
    /// The credential that it signs in with.
    pub device: DeviceId,
}

/// A shared folder, under one unbroken access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pairing {
    /// The shared folder that the path led to.
    pub namespace: NamespaceId,
    /// A moment of that access.
    pub seen: Seen,
}

/// What a path stands for in an app's copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KnownFolder {
    /// A folder with the readers of the one around it. If it is shared later, it is approved.
    Plain(InodeId),
    /// What the app has there may go to this shared folder.
    Approved(Pairing),
    /// What the app has there may be meant for other readers.
    Doubtful,
    /// A change was refused, and the owner is asked.
    Waiting {
        /// What a yes approves.
        pairing: Pairing,
        /// The time of the first refusal.
        since: Millis,
        /// The change is from an access that has ended.
        has_lapsed: bool,
    },
}

/// All that is stored about an app's copy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownFolders {
    /// By their paths in the app's drive.
    pub folders: BTreeMap<Path, KnownFolder>,
    /// The credential is from an earlier release, and its folders have yet to be approved.
    pub awaits_migration: bool,
}

/// Roughly the bytes that a path takes in [`KnownFolders`].
pub fn known_size(path: &Path) -> usize {
    path.names().iter().map(|name| name.as_str().len() + 1).sum::<usize>() + size_of::<u128>()
}

/// A change to what one path stands for. It is skipped if another has come first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownEdit {
    /// The path in the app's drive.
    pub path: Path,
    /// What it was read as.
    pub old: Option<KnownFolder>,
    /// What it becomes.
    pub new: Option<KnownFolder>,
}

/// A change to an app's [`KnownFolders`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KnownChange {
    /// Records what the app was shown, has done or was refused.
    Note(Vec<KnownEdit>),
    /// Approves what a credential of an earlier release has, once.
    Migrate(Vec<(Path, Pairing)>),
    /// Approves what waits at a path.
    Allow(Path),
}

/// Reads what is stored about an app's copy. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchKnown(pub SyncingApp);

/// Changes that. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoteKnown(pub SyncingApp, pub Vec<KnownEdit>);

/// Lists the folders for which an account's apps wait. For administrators and the account's owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListWaitingApps(pub Login);

/// A folder for which an app waits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitingApp {
    /// The app's credential.
    pub device: DeviceId,
    /// That credential's name.
    pub name: String,
    /// The folder, in the app's drive.
    pub path: Path,
    /// The time of the first refusal.
    pub since: Millis,
    /// Its changes are from an access that has ended.
    pub has_lapsed: bool,
}

/// Lets an app write into a folder for which it waits. For administrators and the account's owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AllowApp(pub SyncingApp, pub Path);
