//! Fetches the remaining quota and shares it among concurrent uploads.

use proto::quotas::FetchQuota;
use types::limits::PART_SIZE_MIN;
use types::{Error, ErrorCode, ErrorKind, Result};

use super::Uploader;
use super::quota::{QuotaFound, Reserved};

impl Uploader {
    /// Reserves `more` bytes in addition to the `own` bytes that the caller already holds. Returns `Conflict`
    /// if that exceeds a quota.
    pub(crate) async fn reserve(&self, more: u64, own: u64) -> Result<Reserved<'_>> {
        let account = &self.quota;
        if more > 0 {
            account.found.lock().await.take(self, more, own).await?;
        }
        Ok(Reserved::new(account, more))
    }

    /// The quota remaining for an upload of `wanted` bytes; `None` if unlimited.
    pub(crate) async fn quota_left(&self, wanted: u64) -> Result<Option<u64>> {
        if wanted < PART_SIZE_MIN && *self.quota.found.lock().await == QuotaFound::Unlimited {
            return Ok(None);
        }
        let left = match self.fetch_free_quota(wanted).await {
            // Outsiders admitted by a bucket policy cannot see the owner's quota.
            Err(e) if e.kind() == ErrorKind::Denied => None,
            left => left?,
        };
        // A quota may have been set since the last check.
        *self.quota.found.lock().await =
            if left.is_none() { QuotaFound::Unlimited } else { QuotaFound::Unknown };
        Ok(left)
    }

    /// Checks before sending that a file of `size` bytes fits the quota, given that it frees `free` bytes.
    pub async fn check_quota(&self, size: u64, free: u64) -> Result<()> {
        match self.quota_left(size).await? {
            Some(quota) if quota.saturating_add(free) < size => Err(quota_exceeded(size, quota)),
            _ => Ok(()),
        }
    }

    async fn fetch_free_quota(&self, wanted: u64) -> Result<Option<u64>> {
        let namespace = self.namespace.id();
        Ok(self.cluster.ask(namespace.slot(), &FetchQuota { namespace, wanted }).await?.bytes)
    }
}

impl QuotaFound {
    async fn take(&mut self, uploader: &Uploader, more: u64, own: u64) -> Result<()> {
        let mut in_flight = uploader.quota.in_flight.subscribe();
        loop {
            match self {
                Self::Unlimited => return Ok(()),
                Self::Left(left) if *left >= more => {
                    *left -= more;
                    return Ok(());
                }
                Self::Unknown | Self::Left(_) => {}
            }
            let sending = *in_flight.borrow_and_update();
            let Some(quota) = uploader.fetch_free_quota(sending.saturating_add(more)).await? else {
                *self = Self::Unlimited;
                continue;
            };
            if quota.saturating_sub(own) < more {
                return Err(quota_exceeded(more.saturating_add(own), quota));
            }
            let left = quota.saturating_sub(sending);
            *self = Self::Left(left);
            if left < more {
                // Other uploads may fail or may already be counted, so wait and recheck.
                let _ = in_flight.changed().await;
            }
        }
    }
}

/// The quota-exceeded error.
pub(crate) fn quota_exceeded(bytes: u64, quota: u64) -> Error {
    Error::conflict(format!(
        "the quota leaves {quota} bytes, and this needs {bytes}: remove something, or ask an administrator for more"
    )).because(types::reason::quota_short(&quota, &bytes))
    .with_code(ErrorCode::NoRoom)
}
