//! Account-wide quotas. The account's slot holds the quota and leases portions of it to other slots where the
//! account owns data (decision 0029).

use serde::{Deserialize, Serialize};
use types::{ChunkId, Identity, Login, NamespaceId, PartitionId, Slot};

use crate::accounts::login_slot;
use crate::session_token::Represented;

/// Error message for an exhausted quota lease. The command has no effect and its response is not cached; the
/// proposer extends the lease and retries.
pub const ALLOTMENT_IS_SHORT: &str = "this slot has used up its part of the account's quota";

/// A quota lease: the portion of an account's quota held by one slot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaLease {
    /// Maximum total size of the account's namespaces in that slot.
    pub limit: u64,
    /// Sequence number from the account's slot. A delayed older update is ignored.
    pub stamp: u64,
}

/// One step of moving quota between slots. The leases never total more than the quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuotaLeaseStep {
    /// In the account's slot: grant the other slot this many bytes, or whatever is left.
    Give {
        /// The total lease, not an increment.
        want: u64,
    },
    /// In the other slot: install this lease.
    Take(QuotaLease),
    /// In the other slot: release the unused portion.
    Return {
        /// The lease's sequence number as known to the account. A newer lease is left alone.
        stamp: u64,
    },
    /// In the account's slot: record the other slot's remaining lease.
    Settle(QuotaLease),
}

/// Asks an account's slot to extend a quota lease. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShareQuota {
    /// The account that owns the quota.
    pub login: Login,
    /// The requesting slot. The account's own slot only reclaims unused quota from the others.
    pub slot: Slot,
    /// The total lease wanted, in bytes.
    pub want: u64,
}

/// Asks a slot to release its unused quota. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReturnQuota {
    /// The account that owns the quota.
    pub login: Login,
    /// The slot that holds the lease.
    pub slot: Slot,
    /// The lease's sequence number as known to the account.
    pub stamp: u64,
}

/// Requests a namespace's remaining quota before an upload. Requires upload access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchQuota {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// Bytes about to be uploaded. Up to this much unused quota is moved from the owner's other namespaces.
    /// With 0 nothing is moved, and the answer is what the whole account has left.
    pub wanted: u64,
}

/// Response to [`FetchQuota`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaLeft {
    /// Remaining bytes; `None` if unlimited.
    pub bytes: Option<u64>,
}

/// Requests what some accounts store in one partition. Allowed to each account itself, administrators and nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchUse {
    /// A tree partition.
    pub partition: PartitionId,
    /// At most `ACCESS_CHANGE_COUNT_MAX`. The answer has their order.
    pub logins: Vec<Login>,
}

/// An account's part in the response to [`FetchUse`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountUse {
    /// The bytes that count against its quota.
    pub bytes: u64,
    /// Its quota, if it has one and the account is in this partition.
    pub quota: Option<u64>,
}

/// What may have a quota.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum QuotaHolder {
    /// An account, for all that it owns.
    Account(Login),
    /// A namespace, for what is stored in it alone.
    Folder(NamespaceId),
}

impl QuotaHolder {
    /// The slot that keeps its quota.
    pub fn slot(&self) -> Slot {
        match self {
            Self::Account(login) => login_slot(login),
            Self::Folder(id) => id.slot(),
        }
    }
}

/// A chunk that has arrived at a blockserver.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UploadedChunk {
    /// The hash of its bytes.
    pub id: ChunkId,
    /// The number of those.
    pub size: u32,
    /// For a manifest node, its entries.
    pub children: Vec<ChunkId>,
}

/// Counts a chunk as uncommitted, and answers how many bytes may follow it; `None` without a quota. `NoRoom` if its sender
/// has too many such chunks (decision 0090). Blockservers only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CountChunk {
    /// The sender's account, or a namespace that they may add to. For that, its owner's quota applies too.
    pub holder: QuotaHolder,
    /// The blockserver's caller.
    pub sender: Identity,
    /// Its session, or whom it has admitted.
    pub represented: Option<Represented>,
    /// What it has sent.
    pub chunk: UploadedChunk,
}
