//! What a device knows of a folder's locks and alarms, and what it holds back for them.

use std::collections::{BTreeMap, BTreeSet};

use proto::notices::{AlarmNotice, LockNotice, NoticeCursor, NoticeUpdate};
use proto::protection::{Alarm, AlarmKind};
use serde::{Deserialize, Serialize};
use types::{DeviceId, InodeId, Millis, NamespaceId, Seq, counted};

/// The notices of one namespace.
#[derive(Clone, Debug, Default)]
pub struct NoticeBoard {
    seen: NoticeCursor,
    locks: BTreeMap<InodeId, Vec<LockNotice>>,
    alarms: Vec<AlarmNotice>,
    suspects: BTreeSet<InodeId>,
}

impl NoticeBoard {
    /// What the next request says that the device knows.
    pub fn seen(&self) -> NoticeCursor {
        self.seen
    }

    /// Takes in an answer. Returns whether anything is different.
    pub fn absorb(&mut self, update: NoticeUpdate) -> bool {
        if let Some(notices) = update.changed {
            *self = Self { seen: self.seen, alarms: notices.alarms, ..Self::default() };
            notices.locks.into_iter().for_each(|lock| self.locks.entry(lock.inode).or_default().push(lock));
        }
        for (inode, is_suspect) in update.suspects {
            _ = if is_suspect { self.suspects.insert(inode) } else { self.suspects.remove(&inode) };
        }
        std::mem::replace(&mut self.seen, update.seen) != update.seen
    }

    /// All locks.
    pub fn locks(&self) -> impl Iterator<Item = &LockNotice> {
        self.locks.values().flatten()
    }

    /// The locks on one entry.
    pub fn locks_on(&self, inode: InodeId) -> &[LockNotice] {
        self.locks.get(&inode).map_or(&[], Vec::as_slice)
    }

    /// The lock on an entry that keeps this user from changing it, or with `is_above`, from changing what is below it.
    pub fn obstacle(&self, inode: InodeId, is_above: bool) -> Option<&LockNotice> {
        self.locks_on(inode)
            .iter()
            .find(|notice| notice.keeps_out && (!is_above || notice.lock.terms.is_deep))
    }

    /// The open alarms.
    pub fn alarms(&self) -> impl Iterator<Item = ShownAlarm> {
        self.alarms.iter().map(ShownAlarm::from)
    }

    /// The alarm that the user has answered in advance by confirming a mass deletion on this device.
    pub fn own_deletion(&self) -> Option<DeviceId> {
        let is_own =
            |notice: &&AlarmNotice| notice.is_about_caller && notice.alarm.kind == AlarmKind::Deletion;
        self.alarms.iter().find(is_own).map(|notice| notice.alarm.device)
    }

    /// Whether what the journal up to `cursor` has done to an entry waits for the answer to an alarm.
    pub fn is_suspect(&self, inode: InodeId, cursor: Seq) -> bool {
        !self.alarms.is_empty() && (self.seen.examined < cursor || self.suspects.contains(&inode))
    }
}

/// A lock, as a status shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownLock {
    /// As the status names its other entries.
    pub path: String,
    /// The holder's login.
    pub holder: String,
    /// The user cannot change the entry.
    pub keeps_out: bool,
}

impl ShownLock {
    /// The lock on the entry at a path.
    pub fn new(path: String, notice: &LockNotice) -> Self {
        let holder = notice.lock.holder.strip_prefix("user/").unwrap_or(&notice.lock.holder).to_owned();
        Self { path, holder, keeps_out: notice.keeps_out }
    }

    /// What it means for the user.
    pub fn text(&self) -> String {
        match self.keeps_out {
            true => format!("locked by {}, so it is read-only here", self.holder),
            false => "locked by you".to_owned(),
        }
    }

    /// Why a change that it covers is not sent.
    pub fn refusal(&self) -> String {
        let Self { path, holder, .. } = self;
        format!(
            "{path} is locked by {holder}, so your change is only on this device: it is sent when the lock has ended"
        )
    }
}

/// An alarm, as a status shows it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ShownAlarm {
    /// The top of the drive that was changed.
    pub namespace: u64,
    /// The accused device's id. It is text, since a browser would round the number.
    pub device: String,
    /// What has happened, as a sentence without its full stop.
    pub text: String,
    /// The time to rewind to.
    pub since: Millis,
    /// The device is one of the user's.
    pub is_own: bool,
    /// It accuses this device of encrypting, so only another one can dismiss it.
    pub needs_other_device: bool,
}

impl From<&AlarmNotice> for ShownAlarm {
    fn from(notice: &AlarmNotice) -> Self {
        let Alarm { namespace, device, since, .. } = notice.alarm;
        let text = describe(&notice.alarm, notice.device_name.as_deref());
        let needs_other_device = notice.is_about_caller && notice.alarm.kind == AlarmKind::Encryption;
        Self {
            namespace: namespace.0,
            device: device.to_string(),
            text,
            since,
            is_own: notice.device_name.is_some(),
            needs_other_device,
        }
    }
}

impl ShownAlarm {
    /// What has happened, and the commands that answer it, one to a line.
    pub fn lines(&self) -> [String; 4] {
        let Self { device, since, text, .. } = self;
        let command = format!("cloudsync --namespace id:{}", NamespaceId(self.namespace));
        let place = if self.needs_other_device { ", on another device" } else { "" };
        [
            format!("alarm: {text}"),
            match self.is_own {
                true => {
                    format!("if that was not meant, sign the device out: cloudsync device remove {device}")
                }
                false => {
                    "if that was not meant, tell its owner, or end their access with `cloudsync unshare`"
                        .to_owned()
                }
            },
            format!("and undo its changes: {command} rewind / --device {device} --to {} --yes", since.0),
            format!("to end the alarm and accept what is left{place}: {command} alarm dismiss {device}"),
        ]
    }
}

/// What an alarm says has happened.
pub fn describe(alarm: &Alarm, device_name: Option<&str>) -> String {
    let who = match device_name {
        Some(name) => format!("your device \"{name}\""),
        None => format!("a device of {}", alarm.author.strip_prefix("user/").unwrap_or(&alarm.author)),
    };
    let did = if alarm.kind == AlarmKind::Encryption { "encrypted" } else { "deleted" };
    format!("{who} has {did} at least {}, such as {}", counted(alarm.count, "file"), alarm.example)
}
