//! The job that moves an entry where one command cannot (decision 0091). Level 17.
//!
//! A write whose last change is such an [`Op::MoveFrom`](crate::namespace::Op::MoveFrom) starts it. The target has an
//! *arrival*, and the source a *departure*, under the same number.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{DeviceId, Error, GcEpoch, InodeId, NamespaceId, Path, TenantId};

use crate::locks::LockToken;
use crate::namespace::{Expect, Kind, WriteNamespace};
use crate::replication::ContentPolicy;
use crate::shares::AccessGrant;

/// What the source is asked to give up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveOrder {
    /// The mover's identity in text form.
    pub author: String,
    /// Their session, in a form that only metaservers know. It holds no secret.
    pub mover: Bytes,
    /// Where the entry is in the source.
    pub path: Path,
    /// What it must be.
    pub expect: Expect,
    /// The tokens of the mover's locks.
    pub tokens: Vec<LockToken>,
    /// The namespace that it goes to.
    pub target: NamespaceId,
    /// That one's owner.
    pub owner: String,
    /// That one's tenant.
    pub tenant: TenantId,
    /// The mover may give its shared folders their members there.
    pub may_share: bool,
}

/// A locked entry with all that is below it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveCargo {
    /// The namespace that it is in.
    pub source: NamespaceId,
    /// That one's owner.
    pub owner: String,
    /// Its id there.
    pub top: InodeId,
    /// A shared folder counts as a directory.
    pub kind: Kind,
    /// The number of entries, itself included.
    pub count: u64,
    /// The size of the files' newest versions.
    pub bytes: u64,
    /// How deeply the folders are nested whose members follow.
    pub depth: u32,
}

/// A position among a cargo's rows, which are in depth-first order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MoveCursor {
    /// At the entry with these names below the top, or at its row with this key.
    At(Vec<String>, Option<Vec<u8>>),
    /// After the last row.
    End,
}

/// A row on its way, encoded as the source stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MovedRow {
    /// The next entry.
    Entry {
        /// 0 for the top.
        depth: u32,
        /// Its name in the directory above.
        name: String,
        /// Its directory entry.
        row: Bytes,
        /// Its latest ids, oldest first.
        ids: Vec<InodeId>,
    },
    /// A version, pin, comment or conflict of the last entry.
    Part {
        /// Its table's tag.
        table: u8,
        /// What follows the entry's id in its key.
        suffix: Vec<u8>,
        /// Its value, with the row's version.
        row: Bytes,
    },
}

/// The rows between two positions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MovePage {
    /// It is ignored unless the arrival is here.
    pub from: MoveCursor,
    /// Where the next one begins.
    pub next: MoveCursor,
    /// Each entry is followed by its parts.
    pub rows: Vec<MovedRow>,
    /// The target's GC fence before their chunks were pinned, if they have any. It is ignored if that has risen (I-GC).
    pub fence: Option<GcEpoch>,
}

/// What a departure asks of its arrival. Each step can be repeated. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ArrivalStep {
    /// Checks that the cargo fits, and reserves its ids.
    Claim(MoveCargo),
    /// Adds rows where nobody reaches them.
    Page(MovePage),
    /// Links the cargo in, which decides the move. It has this many bytes.
    Land(u64),
    /// Unless it has landed, drops the rows and refuses the write.
    Abort(Error),
    /// Answers the write, with an error if something has gone wrong since the landing.
    Close(Option<Error>),
}

/// Response to an [`ArrivalStep`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MoveProgress {
    /// The write has its answer, so nothing will land any more.
    Gone,
    /// It waits for rows.
    Copying {
        /// Where they continue.
        cursor: MoveCursor,
        /// The id of the top's copy.
        first: InodeId,
        /// The partition's GC fence.
        fence: GcEpoch,
        /// The target's policy.
        policy: ContentPolicy,
    },
    /// The top has this id now. The other entries have the following ones, in depth-first order.
    Landed(InodeId),
}

/// A change to an arrival or a departure. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MoveCommand {
    /// Notes the arrival for an author's write, or returns that write's answer if it has one.
    Open(String, WriteNamespace),
    /// Advances an arrival.
    Receive(ArrivalStep),
    /// Locks an entry, and notes its departure.
    Begin(MoveOrder),
    /// Puts the original in the trash, given the id under which it has landed.
    Remove(InodeId),
    /// Records the new ids of some more entries.
    Forward,
    /// Unlocks the entry, and forgets its departure.
    End,
}

/// Has the source begin the departure with this number, unless it has. For metaservers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartMove(pub NamespaceId, pub u64, pub MoveOrder);

/// Advances the target's arrival with this number. For metaservers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdvanceMove(pub NamespaceId, pub u64, pub ArrivalStep);

/// Gives what has landed a route of its original, as [`MoveOrder::mover`] would. The response is the namespace that the
/// route leads to. For metaservers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CarryRoute(pub Bytes, pub CarriedRoute);

/// A route that follows a move.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CarriedRoute {
    /// Shares this directory, with these members.
    Folder(InodeId, Vec<AccessGrant>),
    /// Lets a link lead to this item.
    Link(DeviceId, NamespaceId, InodeId),
}

/// Asks for the ids that some entries had before a move, as pairs of a former id and the given one, oldest first. An
/// original that is back from the trash is left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchFormerIds {
    /// The namespace that they are in.
    pub namespace: NamespaceId,
    /// At most `BATCH_OP_COUNT_MAX`.
    pub items: Vec<InodeId>,
}
