//! Messages for retention policies and purging.

use serde::{Deserialize, Serialize};
use types::limits::EXPIRY_DAY_DEFAULT;
use types::{Error, InodeId, Millis, NamespaceId, Path, Result, Seq, Slot, VersionId};

use crate::limits::{
    DAILY_VERSION_AGE, EVERY_VERSION_AGE, HOURLY_VERSION_AGE, NEWEST_VERSION_COUNT, RETENTION_AGE_MAX,
    TRASH_AGE, WEEKLY_VERSION_AGE,
};
use crate::namespace::View;

/// A retention policy for old versions and the trash. Ages are in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retention {
    /// Keep all versions up to this age, except autosaves.
    pub every_ms: u64,
    /// Keep the last version of each hour up to this age.
    pub hourly_ms: u64,
    /// Keep the last version of each day up to this age.
    pub daily_ms: u64,
    /// Keep the last version of each week up to this age.
    pub weekly_ms: u64,
    /// Number of newest versions kept regardless of age; at least 1.
    pub newest_count: u32,
    /// How long to keep trash entries; `None` for forever.
    pub trash_ms: Option<u64>,
}

impl Default for Retention {
    fn default() -> Self {
        let ms = |age: std::time::Duration| age.as_millis() as u64;
        Self {
            every_ms: ms(EVERY_VERSION_AGE),
            hourly_ms: ms(HOURLY_VERSION_AGE),
            daily_ms: ms(DAILY_VERSION_AGE),
            weekly_ms: ms(WEEKLY_VERSION_AGE),
            newest_count: NEWEST_VERSION_COUNT,
            trash_ms: Some(ms(TRASH_AGE)),
        }
    }
}

impl Retention {
    /// Returns `Invalid` if the policy keeps recent versions more sparsely than older ones.
    pub fn check(&self) -> Result<()> {
        let ages = [self.every_ms, self.hourly_ms, self.daily_ms, self.weekly_ms];
        if !ages.is_sorted() {
            return Err(Error::invalid(
                "the retention periods for all, hourly, daily and weekly versions must not decrease",
            ));
        }
        if self.newest_count == 0 {
            return Err(Error::invalid("the newest version of a file is always kept: specify at least 1"));
        }
        if ages.iter().chain(&self.trash_ms).any(|age| u128::from(*age) > RETENTION_AGE_MAX.as_millis()) {
            return Err(Error::invalid("a retention period must be at most 100 years"));
        }
        Ok(())
    }
}

/// Converts to policy time, in which a day lasts `day_ms` milliseconds. Short days are for testing policies.
pub fn policy_time(time: Millis, day_ms: u64) -> Millis {
    let time = u128::from(time.0) * EXPIRY_DAY_DEFAULT.as_millis() / u128::from(day_ms.max(1));
    Millis(u64::try_from(time).unwrap_or(u64::MAX))
}

/// Retention and purge commands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RetentionCommand {
    /// Changes a namespace's retention settings.
    Set {
        /// The target namespace.
        namespace: NamespaceId,
        /// The change to apply.
        change: RetentionChange,
    },
    /// Permanently deletes versions and trash entries, skipping protected ones.
    Purge {
        /// The target namespace.
        namespace: NamespaceId,
        /// At most `PURGE_COUNT_MAX`.
        items: Vec<PurgeItem>,
    },
    /// Purges a deleted namespace.
    PurgeDeleted(NamespaceId),
    /// Erases a batch of purged rows, so that no single command deletes thousands.
    Erase {
        /// The slot that holds the rows.
        slot: Slot,
        /// Approximate maximum number of rows; may be slightly exceeded.
        count: u32,
    },
    /// Trims the oldest records of a journal.
    CutJournal {
        /// The target namespace.
        namespace: NamespaceId,
        /// Trim up to this position, by at most `JOURNAL_CUT_COUNT` records.
        floor: Seq,
    },
    /// Deletes for good what purges have hidden, skipping what is held. Level 13.
    Release {
        /// The slot that holds the rows.
        slot: Slot,
        /// Their keys, each with the time at which it was hidden.
        rows: Vec<(bytes::Bytes, Millis)>,
    },
    /// Brings back a deleted namespace that has not been purged. Level 13.
    Undelete(NamespaceId),
}

/// A change to a namespace's retention settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RetentionChange {
    /// The namespace's own policy; `None` for the cluster default.
    Policy(Option<Retention>),
    /// Sets or clears a hold, which blocks all purging.
    Hold(bool),
}

/// An item to delete permanently.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PurgeItem {
    /// An old version of a file; the newest and pinned versions are kept.
    Version(InodeId, VersionId),
    /// A trash entry and its contents, identified by the position of its removal.
    Removed(Seq),
}

/// Requests a namespace's retention settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchRetention {
    /// The target namespace.
    pub namespace: NamespaceId,
}

/// Response to [`FetchRetention`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionFound {
    /// The namespace's own policy; `None` for the cluster default.
    pub own: Option<Retention>,
    /// A hold blocks all purging.
    pub is_held: bool,
    /// The policy of the cluster.
    pub cluster: Retention,
}

/// Changes a namespace's retention settings. Managers only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetRetention {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// The change to apply.
    pub change: RetentionChange,
}

/// Requests the policy of namespaces that have none of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchClusterRetention {}

/// Sets the cluster's default policy. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetClusterRetention {
    /// The new policy.
    pub retention: Retention,
}

/// Previews one page of what a policy would purge now. Managers only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreviewRetention {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// The policy to preview; `None` for the effective one.
    pub retention: Option<Retention>,
    /// Exclusive start of the page; `None` for the first page.
    pub after: Option<PreviewMark>,
}

/// A preview cursor. Versions are scanned first, then the trash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PreviewMark {
    /// Versions of files up to this one; `None` once all have been scanned.
    Files(Option<InodeId>),
    /// Trash entries up to this position.
    Trash(Seq),
}

/// Response to [`PreviewRetention`]: the totals of one page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionPreview {
    /// Versions that would be purged.
    pub versions: u64,
    /// Files affected.
    pub files: u64,
    /// Their total size: an upper bound on the space freed, since chunks may be shared.
    pub bytes: u64,
    /// Trash entries that would be purged.
    pub removed: u64,
    /// Continuation cursor; `None` at the end.
    pub next: Option<PreviewMark>,
}

/// Permanently deletes items. Managers only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Purge {
    /// The owning namespace.
    pub namespace: NamespaceId,
    /// At most `PURGE_COUNT_MAX`.
    pub items: Vec<PurgeItem>,
}

/// Response to [`Purge`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Purged {
    /// In request order.
    pub results: Vec<Result<()>>,
}

/// Asks which versions of a file are pinned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListPins {
    /// The namespace and required freshness.
    pub view: View,
    /// The target file.
    pub path: Path,
}

/// Response to [`ListPins`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinList {
    /// Newest first.
    pub pins: Vec<VersionPin>,
}

/// A pin, which exempts a version from retention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionPin {
    /// The version id.
    pub version: VersionId,
    /// A user-chosen label; may be empty.
    pub name: String,
    /// The identity that pinned it.
    pub author: String,
    /// Event time, by the leader's clock.
    pub time: Millis,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn policies_are_checked() {
        let good = Retention::default();
        assert_eq!(good.check(), Ok(()));
        assert_eq!(Retention { trash_ms: None, ..good }.check(), Ok(()));
        for (bad, want) in [
            (Retention { hourly_ms: 0, ..good }, "must not decrease"),
            (Retention { newest_count: 0, ..good }, "specify at least 1"),
            (Retention { trash_ms: Some(u64::MAX), ..good }, "at most 100 years"),
        ] {
            assert!(bad.check().unwrap_err().message().contains(want), "{bad:?}");
        }
    }

    #[test]
    fn policies_count_in_days_of_any_length() {
        let day = 86_400_000;
        assert_eq!(policy_time(Millis(123), day), Millis(123));
        assert_eq!(policy_time(Millis(20_000), 10_000), Millis(2 * day));
        assert_eq!(policy_time(Millis(u64::MAX), 1), Millis(u64::MAX));
    }
}
