//! What a device must know of a folder besides its journal: locks and alarms (decision 0061).

use serde::{Deserialize, Serialize};
use types::{DeviceId, InodeId, Seq};

use crate::locks::FileLock;
use crate::protection::Alarm;
use crate::streaming::{FollowJournal, JournalNews};

/// A [`FollowJournal`] that also stops waiting when the folder's notices change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchFolder {
    /// The long poll.
    pub follow: FollowJournal,
    /// The folder in that namespace; `None` for all of it.
    pub top: Option<InodeId>,
    /// From the previous response, or the default.
    pub seen: NoticeCursor,
    /// The voter first applies this partition's log up to this index, which the asking node's feed has reached.
    pub applied: Option<(types::PartitionId, u64)>,
}

/// How much of a folder's notices a device has been told.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NoticeCursor {
    /// Stands for the locks and alarms; 0 if there are none.
    pub digest: u64,
    /// While there is an alarm, the suspect changes up to this position have been named.
    pub examined: Seq,
}

/// Response to [`WatchFolder`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderNews {
    /// The new records and the running uploads.
    pub journal: JournalNews,
    /// The notices as of the journal's head.
    pub notices: NoticeUpdate,
}

/// The difference between the notices that a device has been told and the present ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NoticeUpdate {
    /// For the next request.
    pub seen: NoticeCursor,
    /// Replaces the earlier notices and their suspects, unless it is `None`.
    pub changed: Option<FolderNotices>,
    /// Further entries that were changed or removed since an alarm's time, and whether its device was the last to do so.
    pub suspects: Vec<(InodeId, bool)>,
}

/// The locks and alarms that concern a folder.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FolderNotices {
    /// The locks in the folder, without those in its shared subfolders. A lock above it counts as the folder's own.
    pub locks: Vec<LockNotice>,
    /// The open alarms, for the folder's owner.
    pub alarms: Vec<AlarmNotice>,
}

/// A lock as one caller sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LockNotice {
    /// The entry that it is on.
    pub inode: InodeId,
    /// It may have been renewed since.
    pub lock: FileLock,
    /// It keeps the caller from changing the entry.
    pub keeps_out: bool,
}

/// An alarm as one caller sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AlarmNotice {
    /// It has not been dismissed.
    pub alarm: Alarm,
    /// The accused device's name, if it is the caller's and still signed in.
    pub device_name: Option<String>,
    /// The caller is that device.
    pub is_about_caller: bool,
}

impl WatchFolder {
    /// Whether its caller knows of locks, alarms or uploads. Those can end with time, which no feed reports.
    pub fn can_expire(&self) -> bool {
        self.seen.digest != 0 || !self.follow.known.is_empty()
    }
}

impl NoticeUpdate {
    /// The update from `earlier` to these notices. `digest` stands for them.
    pub fn new(
        earlier: NoticeCursor,
        digest: u64,
        (locks, alarms): (Vec<LockNotice>, Vec<AlarmNotice>),
    ) -> Self {
        let changed = (digest != earlier.digest).then_some(FolderNotices { locks, alarms });
        Self { seen: NoticeCursor { digest, examined: Seq(0) }, changed, suspects: Vec::new() }
    }
}

impl LockNotice {
    /// The notice of a lock on an entry.
    pub fn new(inode: InodeId, lock: FileLock, keeps_out: bool) -> Self {
        Self { inode, lock, keeps_out }
    }
}

impl AlarmNotice {
    /// The notice for a caller with this device, as yet without a name.
    pub fn new(alarm: Alarm, caller: Option<DeviceId>) -> Self {
        Self { is_about_caller: caller == Some(alarm.device), device_name: None, alarm }
    }
}
