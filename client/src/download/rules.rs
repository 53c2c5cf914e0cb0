//! Ignore rules for `--delete`. An ignored entry was never meant to be in the source, so it is kept.
//!
//! Owns: honouring both local and stored ignore files, and deleting nothing where one is unreadable.
//! Knows nothing of: the source's contents, how entries are removed.

use std::path::Path as LocalPath;

use env::Disk;
use types::Result;

use super::file::existing_metadata;
use crate::transfer::{IGNORE_FILE, IgnoreFiles, TransferOptions};

/// The rules for one directory's entries.
#[derive(Clone, Debug, Default)]
pub(super) struct Rules {
    here: IgnoreFiles,
    there: IgnoreFiles,
    /// An ignore file was unreadable, so any entry might be protected.
    is_unknown: bool,
}

/// Whether an entry absent from the source may be deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Judgement {
    /// No rule keeps it.
    Goes,
    /// The command line keeps it.
    Excluded,
    /// An ignore file protects it, and must itself be kept for the next run.
    Ignored,
}

impl Rules {
    /// Adds the ignore file of the local directory `local_path`, whose relative path is `below`.
    pub(super) fn with_local(self, disk: &dyn Disk, local_path: &LocalPath, below: &str) -> Result<Self> {
        if existing_metadata(disk, &local_path.join(IGNORE_FILE))?.is_none() {
            return Ok(self);
        }
        Ok(Self { here: self.here.with_file_of(disk, local_path, below)?, ..self })
    }

    /// Adds a stored ignore file.
    pub(super) fn with_stored(self, bytes: &[u8], below: &str) -> Result<Self> {
        Ok(Self { there: self.there.with_saved(below, bytes)?, ..self })
    }

    /// Rules that protect every entry.
    pub(super) fn unknown() -> Self {
        Self { is_unknown: true, ..Self::default() }
    }

    /// Evaluates a path relative to the top. As in uploads, command-line rules take precedence.
    pub(super) fn judge(&self, options: &TransferOptions, path: &str, is_dir: bool) -> Judgement {
        match options.filter.judge(path, is_dir) {
            Some(true) => Judgement::Goes,
            Some(false) => Judgement::Excluded,
            None if self.is_unknown => Judgement::Ignored,
            None if self.here.takes(path, is_dir) && self.there.takes(path, is_dir) => Judgement::Goes,
            None => Judgement::Ignored,
        }
    }
}
