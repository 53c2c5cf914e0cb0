//! Drives that change their owner, and their mounts in the new owner's home (decision 0092). Level 17.

use serde::{Deserialize, Serialize};
use types::{InodeId, Login, NamespaceId, PartitionId, Slot};

use crate::teams::{ChangeTeam, ClaimName};

/// A change to a whole drive. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DriveChange {
    /// Gives a leaver's drive to this identity, and notes who left it. If it is their home, they get an empty one.
    HandOver(NamespaceId, String),
    /// Makes a drive of a nested folder whose owner is not that of the folder around it.
    Part(NamespaceId),
    /// Notes, beside a mount, that a drive follows it.
    Seat {
        /// It lies in the slot that this changes.
        mount: InodeId,
        /// The top that the mount leads to.
        drive: NamespaceId,
        /// The drive last learnt that the mount is in a tree.
        is_live: bool,
    },
    /// Takes a drive where its owner's mount has gone. Nothing happens if it has another owner or seat by now.
    Follow {
        /// The drive, as it was read.
        before: DriveSeat,
        /// Its seat from now on.
        mount: InodeId,
        /// Where that is.
        place: MountPlace,
    },
    /// Changes a team's folder.
    Team(ChangeTeam),
    /// Reserves the name of a team's bucket.
    Claim(ClaimName),
}

impl DriveChange {
    /// The slot that it changes.
    pub fn slot(&self) -> Slot {
        match self {
            Self::HandOver(id, _) | Self::Part(id) => id.slot(),
            Self::Seat { mount, .. } => mount.slot(),
            Self::Follow { before, .. } => before.drive.slot(),
            Self::Team(ChangeTeam(folder, _)) => folder.slot(),
            Self::Claim(claim) => crate::catalog::name_slot(&claim.name),
        }
    }
}

/// A person's drive that is neither a home nor has a name of its own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DriveSeat {
    /// Its top namespace.
    pub drive: NamespaceId,
    /// The account that owns it.
    pub owner: Login,
    /// The mount that it follows.
    pub seat: Option<InodeId>,
    /// It has followed that to the trash.
    pub is_trashed: bool,
}

/// Where the mount of a drive is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MountPlace {
    /// In a tree.
    Live,
    /// It was deleted from the owner's home, and a restore or a rewind can bring it back.
    Trashed,
    /// It was deleted from a shared folder, whose members have no say over the drive.
    Aside,
    /// It was erased.
    Gone,
}

/// Asks where a mount is, or without one, for a mount of the drive in the home's tree. Nodes only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindMount {
    /// The top that the mount leads to.
    pub drive: NamespaceId,
    /// Its owner's home.
    pub home: NamespaceId,
    /// The mount that the drive follows.
    pub known: Option<InodeId>,
}

impl FindMount {
    /// The slot that answers.
    pub fn slot(&self) -> Slot {
        self.known.map_or(self.home.slot(), |mount| mount.slot())
    }
}

/// Lets a drive look where its owner's mount is, and follow it. Nodes only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowMount(pub NamespaceId);

/// Gives the home of somebody who can no longer sign in to the second login, and returns it, unless it has never held
/// anything of theirs. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HandOverHome(pub Login, pub Login);

/// Lists the namespaces of a partition that a person owns, or has left to a successor. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListHoldings(pub PartitionId, pub Login);

/// A namespace that a person owns or has left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldVolume {
    /// As in `--namespace id:NUMBER`.
    pub id: NamespaceId,
    /// Its own name; empty for a folder.
    pub name: String,
    /// The present owner's identity in text form.
    pub owner: String,
    /// The top of its drive, which may be itself.
    pub top: NamespaceId,
    /// The name of the outermost folder, and the path from there. In the trash, its last one.
    pub path: String,
    /// It belongs to a successor.
    pub is_handed_over: bool,
    /// The path of somebody else's folder in which its members use it, so that an erasure spares it.
    pub lies_in: Option<String>,
}

impl HeldVolume {
    /// The sentence that says why an erasure spares it, for the top of such a drive.
    pub fn reprieve(&self) -> Option<String> {
        let around = self.lies_in.as_ref().filter(|_| self.top == self.id)?;
        Some(format!(
            "{} stays, because it lies in {around}: hand it on with `cloudsync --namespace id:{} access give LOGIN`",
            self.path, self.id
        ))
    }

    /// Whether an erasure of the person destroys it.
    pub fn is_erasable(&self) -> bool {
        !self.is_handed_over && self.lies_in.is_none()
    }
}
