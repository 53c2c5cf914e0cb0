//! Locks a document while an office program has it open, which its owner file shows.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use proto::locks::{LockKind, LockOp, LockTerms, LockToken};
use types::InodeId;

use crate::limits::{OFFICE_LOCK_PERIOD, OFFICE_LOCK_TIME};
use crate::notices::NoticeBoard;

/// Whether a file's name is that of an owner file.
pub fn is_owner_file(name: &str) -> bool {
    name.starts_with("~$") || name.starts_with(".~lock.") && name.ends_with('#')
}

/// Whether an owner file stands for the document of this name in its directory.
pub fn stands_for(owner_file: &str, document: &str) -> bool {
    let Some(rest) = owner_file.strip_prefix("~$") else {
        return owner_file.strip_prefix(".~lock.").and_then(|rest| rest.strip_suffix('#')) == Some(document);
    };
    // Word writes over as much of the name as keeps the stem within eight characters, or as long as it was.
    let (stem, extension) = document.rsplit_once('.').unwrap_or((document, ""));
    let is_words =
        ["doc", "dot", "rtf", "odt"].iter().any(|kind| extension.to_ascii_lowercase().starts_with(kind));
    let dropped = if is_words { stem.chars().count().saturating_sub(6).min(2) } else { 0 };
    !is_owner_file(document) && (document == rest || document.chars().skip(dropped).eq(rest.chars()))
}

/// The locks that one folder or mount takes. They are known by their tokens, so none needs to be stored.
#[derive(Debug)]
pub struct OfficeLocks {
    seed: Vec<u8>,
    /// When each document's lock was last asked for, or with `false`, its end.
    asked: BTreeMap<InodeId, (bool, Duration)>,
}

impl OfficeLocks {
    /// `place` is the same at each start, and differs from that of the user's other folders and mounts.
    pub fn new(place: &str) -> Self {
        Self { seed: place.as_bytes().to_vec(), asked: BTreeMap::new() }
    }

    /// The requests that are due at a monotonic time. `open` has the open documents, each with its namespace's notices.
    /// A closed one stays locked while it `is_unsent`.
    pub fn step<'a>(
        &mut self,
        now: Duration,
        open: &BTreeMap<InodeId, &NoticeBoard>,
        boards: impl Iterator<Item = &'a NoticeBoard>,
        is_unsent: impl Fn(InodeId) -> bool,
    ) -> Vec<(InodeId, LockOp)> {
        let own = boards
            .flat_map(NoticeBoard::locks)
            .filter(|held| held.lock.terms.token == self.token(held.inode));
        let own = BTreeSet::from_iter(own.map(|held| held.inode));
        self.asked.retain(|inode, (_, time)| {
            (own.contains(inode) || open.contains_key(inode)) && now < *time + OFFICE_LOCK_PERIOD
        });
        let (time_ms, mut requests) = (OFFICE_LOCK_TIME.as_millis() as u64, Vec::new());
        for inode in BTreeSet::from_iter(open.keys().chain(&own).copied()) {
            let (token, board) = (self.token(inode), open.get(&inode));
            let op = match board {
                Some(_) if own.contains(&inode) => LockOp::Refresh(token, time_ms),
                // It would replace a lock that the user has taken by hand.
                Some(board) if !board.locks_on(inode).is_empty() => continue,
                Some(_) => {
                    let (kind, owner) = (LockKind::Manual, String::new());
                    LockOp::Take(
                        LockTerms { token, kind, is_exclusive: true, is_deep: false, owner },
                        time_ms,
                    )
                }
                None if is_unsent(inode) => continue,
                None => LockOp::Release(token),
            };
            if self.asked.get(&inode).is_none_or(|(was_open, _)| *was_open != board.is_some()) {
                self.asked.insert(inode, (board.is_some(), now));
                requests.push((inode, op));
            }
        }
        requests
    }

    /// When a request may be due although nothing has changed.
    pub fn next_due(&self) -> Option<Duration> {
        self.asked.values().map(|(_, time)| *time + OFFICE_LOCK_PERIOD).min()
    }

    fn token(&self, inode: InodeId) -> LockToken {
        let hash = chunk::chunk_id(&[&self.seed[..], &inode.0.to_le_bytes()].concat());
        LockToken(*hash.0.first_chunk().expect("a hash has 32 bytes"))
    }
}

#[cfg(test)]
mod tests {
    use proto::locks::FileLock;
    use proto::notices::{LockNotice, NoticeUpdate};
    use types::Millis;

    use super::*;

    #[test]
    fn an_owner_file_names_one_document() {
        for (owner_file, document, want) in [
            (".~lock.a b.odt#", "a b.odt", true),
            (".~lock.a.odt#", "b.odt", false),
            ("~$Budget 2027.xlsx", "Budget 2027.xlsx", true),
            ("~$dget 2027.xlsx", "Budget 2027.xlsx", false),
            ("~$plan.docx", "plan.docx", true),
            ("~$plan.docx", "a plan.docx", false),
            ("~$inutes.docx", "Minutes.docx", true),
            ("~$ersicht.DOC", "\u{dc}bersicht.DOC", true),
        ] {
            assert_eq!(stands_for(owner_file, document), want, "{owner_file} {document}");
        }
    }

    #[test]
    fn a_lock_is_taken_once_renewed_and_ended_after_the_last_save() {
        let (mut locks, mut board, file) = (OfficeLocks::new("here"), NoticeBoard::default(), InodeId(7));
        let mut step = |board: &NoticeBoard, now, is_open: bool, is_unsent| {
            let open = BTreeMap::from_iter(is_open.then_some((file, board)));
            locks.step(now, &open, [board].into_iter(), |_| is_unsent).pop().map(|(_, op)| op)
        };
        let Some(LockOp::Take(terms, _)) = step(&board, Duration::ZERO, true, false) else {
            panic!("no lock")
        };
        let lock = FileLock { terms, holder: "user/ann".into(), taken: Millis(0), expires: Millis(1) };
        board.absorb(NoticeUpdate::new(
            board.seen(),
            1,
            (vec![LockNotice::new(file, lock, false)], Vec::new()),
        ));
        assert_eq!(step(&board, OFFICE_LOCK_PERIOD / 2, true, false), None);
        assert!(matches!(step(&board, OFFICE_LOCK_PERIOD, true, false), Some(LockOp::Refresh(..))));
        assert_eq!(step(&board, OFFICE_LOCK_PERIOD, false, true), None);
        assert!(matches!(step(&board, OFFICE_LOCK_PERIOD, false, false), Some(LockOp::Release(_))));
        let open = BTreeMap::from([(file, &board)]);
        let elsewhere =
            OfficeLocks::new("there").step(Duration::ZERO, &open, [&board].into_iter(), |_| false);
        assert_eq!(elsewhere, []);
    }
}
