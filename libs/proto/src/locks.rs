//! File locks, which every protocol shares (I-LOCK, decision 0061). Level 14.
//!
//! [`FileLock`] and [`LockOp`] are also persisted.

use serde::{Deserialize, Serialize};
use types::{Error, ErrorCode, Millis, Path, reason};

pub use crate::limits::{LOCK_OWNER_SIZE_MAX, MANUAL_LOCK_MS_MAX, PROGRAM_LOCK_MS_MAX};
use crate::namespace::View;

/// Identifies a lock. It is no secret, since only the lock's holder can use it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LockToken(#[serde(with = "serde_bytes")] pub [u8; 16]);

/// Whom a lock lets through.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LockKind {
    /// A person took it, and may write from any device.
    Manual,
    /// A program took it, and its writes must present the token.
    Program,
}

impl LockKind {
    /// How long such a lock lasts at most, unless it is refreshed.
    pub fn time_ms_max(self) -> u64 {
        match self {
            Self::Manual => MANUAL_LOCK_MS_MAX,
            Self::Program => PROGRAM_LOCK_MS_MAX,
        }
    }
}

/// What a lock is taken with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockTerms {
    /// Chosen at random by the taker.
    pub token: LockToken,
    /// Whom it lets through.
    pub kind: LockKind,
    /// Otherwise other shared locks may join it, and the holder of any of them may write.
    pub is_exclusive: bool,
    /// It covers everything below a folder, not only the folder's list of entries.
    pub is_deep: bool,
    /// How the program describes its user; at most [`LOCK_OWNER_SIZE_MAX`] bytes.
    pub owner: String,
}

/// A lock on a file or folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileLock {
    /// What it was taken with.
    pub terms: LockTerms,
    /// The taker's identity in text form.
    pub holder: String,
    /// When it was taken.
    pub taken: Millis,
    /// It ends at this time.
    pub expires: Millis,
}

impl FileLock {
    /// Whether it still holds. One that a wrong clock has dated far ahead does not.
    pub fn is_live(&self, now: Millis) -> bool {
        (1..=2 * self.terms.kind.time_ms_max()).contains(&self.expires.since(now))
    }

    /// Whether it lets a writer through.
    pub fn admits(&self, author: &str, tokens: &[LockToken]) -> bool {
        self.holder == author && (self.terms.kind == LockKind::Manual || tokens.contains(&self.terms.token))
    }

    /// The error for a change at a path that this lock forbids. `relation` leads from the path to "locked".
    pub fn refusal(&self, path: &Path, relation: &str) -> Error {
        let who = self.holder.strip_prefix("user/").unwrap_or(&self.holder);
        let (remedy, why) = match self.terms.kind {
            LockKind::Manual => ("ask them to unlock it", reason::locked(&who)),
            LockKind::Program => ("wait until they close it", reason::open_in_program(&who)),
        };
        Error::conflict(format!(
            "{path} {relation} locked by {who}: {remedy}, or have a manager of the folder end the lock"
        ))
        .because(why)
        .with_code(ErrorCode::FileIsLocked)
    }
}

/// The first of these locks that keeps a writer out. They must all cover the same entry.
pub fn first_obstacle<'a>(
    mut locks: impl Iterator<Item = &'a FileLock> + Clone,
    author: &str,
    tokens: &[LockToken],
) -> Option<&'a FileLock> {
    let is_sharing = locks.clone().any(|lock| !lock.terms.is_exclusive && lock.admits(author, tokens));
    locks.find(|lock| !lock.admits(author, tokens) && (lock.terms.is_exclusive || !is_sharing))
}

/// A change to the locks at a path. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LockOp {
    /// Locks the entry for a time in milliseconds, which is capped. A person's manual lock replaces their earlier one.
    Take(LockTerms, u64),
    /// Lets one of the caller's locks that cover the entry last for this time from now; `NotFound` if it has ended.
    Refresh(LockToken, u64),
    /// Ends one of the caller's locks that cover the entry; `NotFound` if it has ended.
    Release(LockToken),
    /// Ends everybody's locks on the entry. For managers, and audited.
    Break,
}

/// Requests the locks that cover an entry; `NotFound` if that does not exist.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListLocks {
    /// The namespace and required freshness.
    pub view: View,
    /// The entry's path.
    pub path: Path,
    /// Adds the locks on a folder's own entries.
    pub with_entries: bool,
}

/// Response to [`ListLocks`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockList {
    /// The entry's own locks and the deep ones above it, each with the number of levels that it is further up.
    pub covering: Vec<(u32, FileLock)>,
    /// Each with its entry's name. A very long list is cut short.
    pub entries: Vec<(String, FileLock)>,
}
