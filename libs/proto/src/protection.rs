//! The protection window, legal holds, alarms and the erasure of people. Level 13.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{DeviceId, InodeId, Login, Millis, NamespaceId, PartitionId, TenantId};

pub use crate::limits::{ALARM_HOLD_TIME, PROTECTION_WINDOW_DEFAULT, PROTECTION_WINDOW_MAX};

/// What administrators have set for the whole cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProtectionSettings {
    /// Grows with every change.
    pub version: u64,
    /// How long purged history stays recoverable, in milliseconds; 0 for not at all.
    pub window_ms: u64,
    /// A longer window that was set before, and the time until which it still applies. If the cluster has set its window
    /// itself, this is the empty one that it had before the upgrade.
    pub earlier: Option<(u64, Millis)>,
    /// Every read of content is audited.
    pub audits_reads: bool,
}

/// What [`ProtectionSettings::earlier`] holds from an upgrade until somebody sets a window.
const NEVER_CHOSEN: Option<(u64, Millis)> = Some((0, Millis(0)));

impl ProtectionSettings {
    /// The settings with which a cluster of an earlier release goes on; `None` if somebody may have chosen its window.
    pub fn upgraded(&self) -> Option<Self> {
        // Turning the audit of reads on is the only other change.
        let is_untouched = self.window_ms == 0 && self.version == u64::from(self.audits_reads);
        let window_ms = PROTECTION_WINDOW_DEFAULT.as_millis() as u64;
        is_untouched.then_some(Self { version: self.version + 1, window_ms, earlier: NEVER_CHOSEN, ..*self })
    }

    /// Whether an upgrade has added the window. Nobody has planned its space, so it must not stop writes.
    pub fn is_added(&self) -> bool {
        self.earlier == NEVER_CHOSEN && self.window_ms > 0
    }

    /// Whether such a window has ended for lack of space.
    pub fn has_yielded(&self) -> bool {
        self.earlier == NEVER_CHOSEN && self.window_ms == 0
    }

    /// The window that applies at a time.
    pub fn window_at(&self, now: Millis) -> u64 {
        self.earlier.filter(|(_, until)| now < *until).map_or(self.window_ms, |(window_ms, _)| window_ms)
    }

    /// Sets the window. A shorter one applies once the present one has passed, which takes `lasting(window)`.
    #[must_use]
    pub fn with_window(self, window_ms: u64, now: Millis, lasting: impl Fn(u64) -> u64) -> Self {
        let pending = self.earlier.filter(|(_, until)| now < *until);
        let present = self.window_at(now);
        let until = match pending {
            Some((_, until)) if window_ms >= self.window_ms => until,
            Some((_, until)) => until.max(now.plus(lasting(self.window_ms))),
            None => now.plus(lasting(present)),
        };
        Self { window_ms, earlier: (window_ms < present).then_some((present, until)), ..self }
    }

    /// What the tree partitions must do at a time.
    pub fn rules_at(&self, now: Millis) -> PartitionRules {
        let Self { version, audits_reads, .. } = *self;
        PartitionRules { version, is_protected: self.window_at(now) > 0, audits_reads }
    }
}

/// A tree partition's copy of the [`ProtectionSettings`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionRules {
    /// The version of the settings.
    pub version: u64,
    /// A purge only hides.
    pub is_protected: bool,
    /// Every read of content is audited.
    pub audits_reads: bool,
}

/// Shows or changes the [`ProtectionSettings`]. Only administrators change them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ControlProtection {
    /// Changes nothing.
    Show,
    /// Sets the window.
    Window {
        /// In milliseconds; 0 turns it off.
        window_ms: u64,
        /// Applies a shorter window at once. Needs an administrator's certificate.
        at_once: bool,
    },
    /// Turns the audit of reads on or off.
    AuditReads(bool),
    /// Ends the window at once, if an upgrade has added it. Meta nodes only.
    EndAdded {
        /// What is running out of space; `None` if the node is configured to have no window.
        shortage: Option<Shortfall>,
    },
}

/// Why a window that an upgrade has added yields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Shortfall {
    /// A disk with content is nearly full.
    Data,
    /// The caller's metadata disk is.
    Metadata,
}

/// Makes a tree partition follow the root's settings now. Meta nodes only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowProtection(pub PartitionId);

/// Measures a page of what a partition keeps only because of the window. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MeasureHidden {
    /// A tree partition.
    pub partition: PartitionId,
    /// Where to continue; empty to begin.
    pub from: Bytes,
}

/// Response to [`MeasureHidden`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HiddenSpace {
    /// Versions and trash entries.
    pub count: u64,
    /// Their size, which is an upper bound on the space that they take, since chunks may be shared.
    pub bytes: u64,
    /// Where to continue; `None` at the end.
    pub next: Option<Bytes>,
}

/// Brings back a deleted namespace whose rows are still there. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UndeleteNamespace(pub NamespaceId);

/// Places or lifts a legal hold without a name, in a log from before level 16.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetLegalHold {
    /// The hold also covers the shared folders nested in this one.
    pub namespace: NamespaceId,
    /// Why it is held; `None` lifts the hold.
    pub reason: Option<String>,
}

/// A hold that only administrators can lift.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LegalHold {
    /// Why it was placed.
    pub reason: String,
    /// Who placed it.
    pub by: String,
    /// When it was placed.
    pub since: Millis,
}

/// A namespace under a legal hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldNamespace {
    /// As `admin hold lift id:NUMBER` takes it.
    pub id: NamespaceId,
    /// Its name, or that of its folder.
    pub name: String,
    /// Its owner's identity.
    pub owner: String,
    /// The hold on it.
    pub hold: LegalHold,
}

/// What a device seems to be doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AlarmKind {
    /// Replacing files with unreadable ones.
    Encryption,
    /// Deleting most files.
    Deletion,
}

/// An alarm about one device's changes to one person's files. While it exists, their purges only hide.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alarm {
    /// The top of the drive that was changed.
    pub namespace: NamespaceId,
    /// The device that changed it.
    pub device: DeviceId,
    /// The identity that the device acts as.
    pub author: String,
    /// What it did.
    pub kind: AlarmKind,
    /// The time to rewind its changes to.
    pub since: Millis,
    /// When the alarm was raised.
    pub raised: Millis,
    /// How many files it had affected by then.
    pub count: u64,
    /// The name of one of them.
    pub example: String,
    /// Somebody has dealt with it. The hold stays until it expires.
    pub is_dismissed: bool,
}

/// Lists the alarms about the files of a namespace's owner. For that owner and administrators.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListAlarms(pub NamespaceId);

/// Dismisses one of the alarms that [`ListAlarms`] shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DismissAlarm {
    /// As in the listing.
    pub namespace: NamespaceId,
    /// The device that the alarm is about.
    pub device: DeviceId,
}

/// A change to an alarm.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AlarmChange {
    /// Raises it, unless one about the device is open.
    Raise(Alarm),
    /// Marks it as dealt with.
    Dismiss(DeviceId),
    /// Forgets it, which ends its hold.
    End(DeviceId),
}

/// Erases some of what a partition knows of a person. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasePerson {
    /// A tree partition.
    pub partition: PartitionId,
    /// Whom to erase.
    pub login: Login,
    /// Their tenant.
    pub tenant: TenantId,
    /// Only counts.
    pub dry_run: bool,
    /// Where to continue; empty to begin.
    pub from: Bytes,
}

/// Response to [`ErasePerson`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    /// Homes, shared folders and buckets that the person owned.
    pub namespaces: u64,
    /// Their comments.
    pub comments: u64,
    /// Their namespaces that are under a legal hold, which prevents the erasure.
    pub held: Vec<NamespaceId>,
    /// Where to continue; `None` at the end.
    pub next: Option<Bytes>,
}

/// The part of an erasure that concerns one slot. Each is idempotent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ErasureStep {
    /// The account, its devices and its links. Only the login remains, so that it is never given again.
    Account,
    /// A namespace that the person owns, or else their access to it.
    Namespace(NamespaceId),
    /// Their group memberships.
    Memberships(TenantId),
    /// Their comments on a file.
    Comments(InodeId),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shorter_window_applies_once_the_longer_one_has_passed() {
        let set =
            |settings: ProtectionSettings, window, now| settings.with_window(window, Millis(now), |ms| ms);
        let at =
            |settings: ProtectionSettings, times: [u64; 2]| times.map(|now| settings.window_at(Millis(now)));
        let week = set(ProtectionSettings::default(), 700, 0);
        assert_eq!(at(week, [0, 9000]), [700, 700]);
        let day = set(week, 100, 1000);
        assert_eq!(at(day, [1699, 1700]), [700, 100]);
        assert_eq!(
            at(set(day, 100, 1500), [1699, 1700]),
            [700, 100],
            "repeating it does not restart the wait"
        );
        assert_eq!(at(set(day, 0, 1001), [1699, 1700]), [700, 0], "nor does a second step shorten it");
        assert_eq!(at(set(day, 0, 1690), [1789, 1790]), [700, 0]);
        assert_eq!(at(set(day, 900, 1001), [1001, 9000]), [900, 900]);
    }

    #[test]
    fn an_added_window_always_applies_and_becomes_an_ordinary_one_when_it_is_set() {
        let added = ProtectionSettings::default().upgraded().unwrap();
        assert!(added.is_added() && added.window_at(Millis(0)) == added.window_ms);
        for window_ms in [0, 1, added.window_ms] {
            let chosen = added.with_window(window_ms, Millis(5), |ms| ms);
            assert!(!chosen.is_added() && !chosen.has_yielded(), "{window_ms}");
            assert_eq!(chosen.window_at(Millis(6)), added.window_ms);
        }
    }
}
