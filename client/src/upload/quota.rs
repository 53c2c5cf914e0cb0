//! Client-side quota accounting, so that an upload over quota fails before its data is sent.
//!
//! Owns: keeping concurrent uploads from counting on the same quota, with few requests.
//! Knows nothing of: quota scope. The cluster makes the final decision at commit time.

use tokio::sync::{Mutex, watch};

/// The client's view of a namespace's remaining quota.
#[derive(Debug, Default)]
pub(super) struct QuotaAccount {
    pub(super) found: Mutex<QuotaFound>,
    /// Bytes in flight that the cluster has not counted yet.
    pub(super) in_flight: watch::Sender<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum QuotaFound {
    /// Not fetched yet.
    #[default]
    Unknown,
    /// Bytes remaining and not reserved locally.
    Left(u64),
    /// There is no quota.
    Unlimited,
}

/// A quota reservation. Drop it once the upload has been committed or abandoned.
#[derive(Debug)]
pub(crate) struct Reserved<'a> {
    account: &'a QuotaAccount,
    bytes: u64,
}

impl<'a> Reserved<'a> {
    pub(super) fn new(account: &'a QuotaAccount, bytes: u64) -> Self {
        account.in_flight.send_modify(|sum| *sum += bytes);
        Self { account, bytes }
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Merges another reservation into this one.
    pub(super) fn absorb(&mut self, mut other: Self) {
        self.bytes += std::mem::take(&mut other.bytes);
    }
}

impl Drop for Reserved<'_> {
    fn drop(&mut self) {
        self.account.in_flight.send_modify(|sum| *sum -= self.bytes);
    }
}
