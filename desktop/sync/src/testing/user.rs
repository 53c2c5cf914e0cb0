//! A user who works at random, and the ledger of what must not be lost.
//!
//! Every write adds a unique token. A token is live until a user overwrites or deletes it on some device.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use env::volume::Hint;
use env::{FileKind, Random};
use types::limits::INLINE_SIZE_MAX;

use super::files::Files;
use crate::local::STATE_DIR;

/// The synced folder on every device.
pub(super) const FOLDER: &str = "/folder";

/// Few names, so that users collide, and some that file systems disagree on.
const NAMES: [&str; 8] = ["a", "b", "c", "d.txt", "e.txt", "A", "caf\u{e9}", "what?"];

/// Number of lines in a text file. Users edit the even ones, so that edits of different lines merge.
const LINE_COUNT: u64 = 7; // Four lines to edit make both merges and overlaps common.

/// What the users of all devices have written.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    pub live: BTreeSet<u64>,
    /// Tokens written in the middle of an engine's step. Only for these does the local trash count as safe.
    pub raced: BTreeSet<u64>,
    count: u64,
}

#[derive(Clone, Debug)]
pub(super) struct User {
    pub random: Random,
    pub ledger: Arc<Mutex<Ledger>>,
    /// How many of the names to use.
    pub name_count: u64,
    pub is_racing: bool,
}

/// The tokens in a file.
pub(super) fn tokens(bytes: &[u8]) -> BTreeSet<u64> {
    String::from_utf8_lossy(bytes).split(['\n', '\0']).filter_map(|token| token.parse().ok()).collect()
}

/// Whether a user or a merge can have produced these bytes: seven lines, or one token repeated.
pub(super) fn is_intact(bytes: &[u8]) -> bool {
    match bytes.contains(&0) {
        true => tokens(bytes).len() == 1 && bytes.len().is_multiple_of(8),
        false => bytes.len() as u64 == 8 * LINE_COUNT,
    }
}

/// The user's entries with their inodes.
pub(super) fn entries(files: &Files) -> Vec<(PathBuf, u64)> {
    let mut all = files.walk(Path::new(FOLDER));
    all.retain(|(path, _)| !path.starts_with(Path::new(FOLDER).join(STATE_DIR)));
    all
}

/// Creates or overwrites a file in place.
pub(super) fn write(files: &mut Files, path: &Path, bytes: Vec<u8>) -> io::Result<()> {
    let inode = files.lookup(path).or_else(|_| files.create(path, FileKind::File, Vec::new()))?;
    if files.inode(inode).status.kind != FileKind::File {
        return Err(io::ErrorKind::IsADirectory.into());
    }
    (files.inode(inode).bytes, files.inode(inode).is_durable) = (bytes, true);
    files.touch(inode, true);
    files.hint(path, Hint::Closed);
    Ok(())
}

impl User {
    /// Does one thing, durably. An operation that is impossible, such as a move to a taken name, does nothing.
    pub(super) fn act(&self, files: &mut Files) {
        // Copies of a token are numbered, because sync can briefly leave two.
        let present = |files: &Files| {
            let mut copies = BTreeSet::new();
            for token in entries(files).iter().flat_map(|(_, inode)| tokens(&files.inodes[inode].bytes)) {
                copies.insert((token, copies.range((token, 0)..(token + 1, 0)).count()));
            }
            copies
        };
        let before = present(files);
        let _ = self.try_to_act(files);
        files.synced_entries = None;
        let (after, mut ledger) = (present(files), self.ledger());
        before.difference(&after).for_each(|(token, _)| _ = ledger.live.remove(token));
        let written = after.difference(&before).map(|(token, _)| *token);
        ledger.live.extend(written.clone());
        ledger.raced.extend(written.filter(|_| self.is_racing));
    }

    pub(super) fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().expect("lock poisoned")
    }

    fn try_to_act(&self, files: &mut Files) -> io::Result<()> {
        let all = entries(files);
        let pick = |kind: Option<FileKind>| {
            let fitting: Vec<_> = all
                .iter()
                .filter(|(_, inode)| kind.is_none_or(|kind| files.inodes[inode].status.kind == kind))
                .collect();
            fitting.get(self.random.below(fitting.len().max(1) as u64) as usize).map(|entry| (*entry).clone())
        };
        let dir = pick(Some(FileKind::Dir))
            .filter(|_| self.random.below(3) > 0)
            .map_or(FOLDER.into(), |(path, _)| path);
        let new = dir.join(NAMES[self.random.below(self.name_count) as usize]);
        let (Some((any, _)), Some((file, inode)), Some((other, _))) =
            (pick(None), pick(Some(FileKind::File)), pick(None))
        else {
            return write(files, &new, self.edited(&[]));
        };
        let (edited, temporary) =
            (self.edited(&files.inodes[&inode].bytes), Path::new(FOLDER).join("temporary"));
        match self.random.below(22) {
            0..3 => write(files, &new, self.edited(&[])),
            3..5 => files.create(&new, FileKind::Dir, Vec::new()).map(drop),
            5..11 => write(files, &file, edited),
            11 => write(files, &temporary, edited).and_then(|()| files.rename(&temporary, &file, true)),
            12 => {
                files.rename(&file, &temporary, true)?;
                write(files, &file, edited)?;
                files.remove(&temporary)
            }
            13..17 => files.rename(&any, &new, true),
            17 if !any.starts_with(&other) && !other.starts_with(&any) => files.exchange(&any, &other),
            18 | 19 => files.remove(&any),
            20 => files.create(&new, FileKind::Symlink, b"target".into()).map(drop),
            _ => {
                files.inode(inode).status.mode ^= 0o111;
                files.touch(inode, false);
                files.hint(&file, Hint::Changed);
                Ok(())
            }
        }
    }

    /// The content after an edit. Sizes rarely change, so that only timestamps show the edit.
    fn edited(&self, old: &[u8]) -> Vec<u8> {
        let token = {
            let mut ledger = self.ledger();
            ledger.count += 1;
            ledger.count
        };
        let mut text = match (old.is_empty(), self.random.below(4)) {
            (true, 0) => return format!("{token:07}\0").repeat(INLINE_SIZE_MAX / 8 + 1).into(),
            (true, 1) => return format!("{token:07}\0").repeat(2).into(),
            (true, _) => (0..LINE_COUNT).flat_map(|line| format!("line {line}:\n").into_bytes()).collect(),
            _ if old.contains(&0) => return format!("{token:07}\0").repeat(old.len() / 8).into(),
            _ => old.to_vec(),
        };
        let start = 16 * self.random.below(LINE_COUNT.div_ceil(2)) as usize;
        text.splice(start..start + 8, format!("{token:07}\n").into_bytes());
        text
    }
}
