//! What an account may hold, wherever it is: the slot of the account has the quota, and allots parts of it to the other slots in
//! which the account owns something (decision 0029).

use serde::{Deserialize, Serialize};
use types::{Login, NamespaceId, Slot};

/// A slot has used up its part. Whoever proposed the command gets more of the quota, and proposes it again; nothing was
/// done, and nothing is remembered.
pub const ALLOTMENT_IS_SHORT: &str = "this slot has used up its part of the account's quota";

/// The part of a quota that one slot has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaLease {
    /// Bytes that the account's namespaces there may hold together.
    pub limit: u64,
    /// Which decision of the account this is: an earlier one that comes late changes nothing.
    pub stamp: u64,
}

/// A step of moving parts of a quota between slots. At no moment do they add up to more than the quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuotaLeaseStep {
    /// In the slot of the account: the other one is to have so many bytes, or as many as are left.
    Give {
        /// All of its part, not what is added.
        want: u64,
    },
    /// In the other slot: this is its part from now on.
    Take(QuotaLease),
    /// In the other slot: what it does not use is not its any more.
    Return {
        /// Of its part as the account knows it: a newer one is not touched.
        stamp: u64,
    },
    /// In the slot of the account: the other one has so much left.
    Settle(QuotaLease),
}

/// Asks the slot of an account for more of its quota. Only between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShareQuota {
    /// Whose quota.
    pub login: Login,
    /// For which slot; that of the account only gets back what others do not use.
    pub slot: Slot,
    /// Bytes that are to be there.
    pub want: u64,
}

/// Asks a slot for what it does not use of its part. Only between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReturnQuota {
    /// Whose quota.
    pub login: Login,
    /// Which slot.
    pub slot: Slot,
    /// Of its part as the account knows it.
    pub stamp: u64,
}

/// Asks how much more a namespace may hold, before anything is sent. For who may add to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchRoom {
    /// Which namespace.
    pub namespace: NamespaceId,
    /// Bytes that are to come: as much is brought here from what the owner's other namespaces do not use.
    pub wanted: u64,
}

/// Answer to [`FetchRoom`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomLeft {
    /// Bytes that quotas leave; `None` without any quota.
    pub bytes: Option<u64>,
}
