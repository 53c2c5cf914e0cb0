//! What somebody has tried with a shared folder while nobody changed a right, and what the answer was: plain values.

use std::fmt;

use types::{ErrorCode, ErrorKind, NodeId, Result};

use super::rights::{Errand, Folder, Participant};

/// How somebody went there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// By the id of the folder, through a door that speaks for many.
    Direct,
    /// By a path of their own home, in which they have put it.
    Mount,
    /// At one node, which was shown a pass, an old one perhaps.
    Node {
        /// Which node.
        node: NodeId,
        /// Whatever state it has was good enough.
        is_stale: bool,
    },
}

/// A folder that was tried.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tried {
    /// By whom.
    pub who: Participant,
    /// Which one.
    pub folder: Folder,
    /// What for.
    pub errand: Errand,
    /// How they went there.
    pub way: Way,
    /// They may do that.
    pub is_allowed: bool,
    /// It was done.
    pub is_done: bool,
    /// How long before it began the last change of a right was acknowledged.
    pub after_ms: u64,
}

/// What an answer says of somebody who may do that, or may not: it was done, or refused. `None` when it says nothing.
pub fn decision<T>(is_allowed: bool, answer: &Result<T>) -> Option<bool> {
    match answer {
        Ok(_) => Some(true),
        // With another pass they get in.
        Err(e) if is_allowed && e.code() == Some(ErrorCode::SignInAgain) => None,
        Err(e) if e.kind() == ErrorKind::Denied => Some(false),
        Err(_) => None,
    }
}

impl fmt::Display for Tried {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { who, folder, errand, way, after_ms, .. } = self;
        write!(f, "{who:?} tried to {errand:?} in {folder:?} by {way:?}, {after_ms} ms after the last change")
    }
}
