//! Which followed documents have changed, and who is in them. Kept in memory only.
//!
//! Owns: waking a node's poll only for the documents that it follows.
//! Knows nothing of: what has changed, and what presence means.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use env::time::{Instant, now};
use proto::documents::DocumentCursor;
use tokio::sync::Notify;
use types::{InodeId, NodeId};

use crate::limits::BOARD_MEMORY_TIME;

/// The followed documents of all of a node's replicas.
#[derive(Debug)]
pub struct Board {
    notes: Mutex<Notes>,
    /// Signalled when a document may be due sooner.
    pub due: Notify,
    /// The documents that a request waits for.
    urgent: Mutex<BTreeSet<InodeId>>,
}

#[derive(Debug)]
struct Notes {
    /// The last stamp that was given.
    stamp: u64,
    files: BTreeMap<InodeId, Note>,
    swept: Instant,
}

#[derive(Debug)]
struct Note {
    stamp: u64,
    followers: BTreeMap<NodeId, Follower>,
}

#[derive(Debug)]
struct Follower {
    bell: Arc<Notify>,
    polled: Instant,
    /// What it last shared, and the stamp of that.
    presence: Option<(u64, Bytes)>,
}

/// A document that has changed since a cursor's stamp.
#[derive(Debug, PartialEq, Eq)]
pub struct Stamped {
    pub cursor: DocumentCursor,
    pub stamp: u64,
    pub presence: Vec<(NodeId, Bytes)>,
}

impl Board {
    /// `first_stamp` must be far from the stamps of other nodes and processes.
    pub fn new(first_stamp: u64) -> Self {
        let notes = Notes { stamp: first_stamp >> 1, files: BTreeMap::new(), swept: now() };
        Self { notes: Mutex::new(notes), due: Notify::new(), urgent: Mutex::default() }
    }

    /// Makes documents due at once.
    pub fn hurry(&self, files: &[InodeId]) {
        self.urgent.lock().expect("lock poisoned").extend(files);
        self.due.notify_one();
    }

    /// The documents that were hurried since the last call.
    pub fn take_urgent(&self) -> BTreeSet<InodeId> {
        std::mem::take(&mut self.urgent.lock().expect("lock poisoned"))
    }

    /// The documents that have changed since their cursors. `bell` rings at the next change of any.
    pub fn follow(&self, node: NodeId, cursors: &[DocumentCursor], bell: &Arc<Notify>) -> Vec<Stamped> {
        let (mut notes, now, mut changed) = (self.lock(), now(), Vec::new());
        notes.sweep(now);
        notes.stamp += 1;
        let stamp = notes.stamp;
        for cursor in cursors {
            let note =
                notes.files.entry(cursor.inode).or_insert_with(|| Note { stamp, followers: BTreeMap::new() });
            let presence = note.followers.remove(&node).and_then(|follower| follower.presence);
            if note.stamp != cursor.stamp {
                let shared =
                    note.followers.iter().filter_map(|(node, other)| Some((*node, other.presence.as_ref()?)));
                let new = shared.filter(|(_, (stamp, _))| *stamp > cursor.stamp);
                let presence = new.map(|(node, (_, bytes))| (node, bytes.clone())).collect();
                changed.push(Stamped { cursor: *cursor, stamp: note.stamp, presence });
            }
            note.followers.insert(node, Follower { bell: bell.clone(), polled: now, presence });
        }
        changed
    }

    /// Records that these files have changed.
    pub fn touch(&self, files: impl Iterator<Item = InodeId>) {
        let mut notes = self.lock();
        if !notes.files.is_empty() {
            for file in files {
                notes.touch(file);
            }
        }
    }

    /// Records that anything may have changed.
    pub fn touch_all(&self) {
        let files = Vec::from_iter(self.lock().files.keys().copied());
        self.touch(files.into_iter());
        self.due.notify_one();
    }

    /// Replaces what a node shares about a document, unless nobody follows it.
    pub fn share(&self, node: NodeId, file: InodeId, bytes: Bytes) {
        if let Some(note) = self.lock().touch(file) {
            let follower = || Follower { bell: Arc::default(), polled: now(), presence: None };
            note.followers.entry(node).or_insert_with(follower).presence = Some((note.stamp, bytes));
        }
    }

    fn lock(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().expect("lock poisoned")
    }
}

impl Notes {
    fn touch(&mut self, file: InodeId) -> Option<&mut Note> {
        let note = self.files.get_mut(&file)?;
        self.stamp += 1;
        note.stamp = self.stamp;
        note.followers.values().for_each(|follower| follower.bell.notify_one());
        Some(note)
    }

    fn sweep(&mut self, now: Instant) {
        if now < self.swept + BOARD_MEMORY_TIME {
            return;
        }
        self.swept = now;
        self.files.retain(|_, note| {
            note.followers.retain(|_, follower| now < follower.polled + BOARD_MEMORY_TIME);
            !note.followers.is_empty()
        });
    }
}
