//! Ignore rules for `--delete`. An ignored entry was never meant to be in the source, so it is kept.
//!
//! Owns: honouring both local and stored ignore files, and deleting nothing where one is unreadable.
//! Knows nothing of: the source's contents, entry removal.

use std::path::Path as LocalPath;

use env::Disk;
use types::Result;

use super::file::existing_metadata;
use crate::transfer::{IGNORE_FILE, IgnoreFiles, TransferOptions};

/// The rules for one directory's entries.
#[derive(Clone, Debug, Default)]
pub(super) struct Rules {
    local: IgnoreFiles,
    stored: IgnoreFiles,
    /// An ignore file was unreadable, so any entry might be protected.
    is_unknown: bool,
}

/// Whether an entry absent from the source may be deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RuleVerdict {
    /// No rule keeps it.
    Delete,
    /// The command line keeps it.
    Excluded,
    /// An ignore file protects it, and must itself be kept for the next run.
    Ignored,
}

impl Rules {
    /// Adds the ignore file of the local directory `local_path`, whose relative path is `relative_path`.
    pub(super) fn with_local(
        self,
        disk: &dyn Disk,
        local_path: &LocalPath,
        relative_path: &str,
    ) -> Result<Self> {
        if existing_metadata(disk, &local_path.join(IGNORE_FILE))?.is_none() {
            return Ok(self);
        }
        Ok(Self { local: self.local.with_file_of(disk, local_path, relative_path)?, ..self })
    }

    /// Adds a stored ignore file.
    pub(super) fn with_stored(self, bytes: &[u8], relative_path: &str) -> Result<Self> {
        Ok(Self { stored: self.stored.with_saved(relative_path, bytes)?, ..self })
    }

    /// Rules that protect every entry.
    pub(super) fn unknown() -> Self {
        Self { is_unknown: true, ..Self::default() }
    }

    /// Evaluates a path relative to the top. As in uploads, command-line rules take precedence.
    pub(super) fn judge(&self, options: &TransferOptions, path: &str, is_dir: bool) -> RuleVerdict {
        match options.filter.judge(path, is_dir) {
            Some(true) => RuleVerdict::Delete,
            Some(false) => RuleVerdict::Excluded,
            None if self.is_unknown => RuleVerdict::Ignored,
            None if self.local.takes(path, is_dir) && self.stored.takes(path, is_dir) => RuleVerdict::Delete,
            None => RuleVerdict::Ignored,
        }
    }
}
