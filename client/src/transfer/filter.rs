//! Transfer filters, from command-line rules and ignore files.
//!
//! Patterns use `.gitignore` syntax. On the command line the first match wins, as in rsync. In an ignore file
//! the last match wins, as in git, and deeper files override their ancestors. The command line overrides all
//! files.

#[cfg(test)]
mod tests;

use std::path::Path as LocalPath;
use std::sync::Arc;

use env::Disk;
use types::{Error, Result, decode_text_file};

use super::pattern::Pattern;
use crate::limits::IGNORE_FILE_SIZE_MAX;
use crate::upload::{open, unreadable};

/// Name of the per-directory file that lists entries to exclude.
pub(crate) const IGNORE_FILE: &str = ".cloudsyncignore";

/// Command-line rules. An empty filter includes everything.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// Each pattern with true for include or false for exclude.
    rules: Vec<(Pattern, bool)>,
}

/// The rules from all ignore files from the top of a tree down to one of its directories.
#[derive(Clone, Debug, Default)]
pub struct IgnoreFiles(Option<Arc<IgnoreFile>>);

#[derive(Debug)]
struct IgnoreFile {
    patterns: Vec<Pattern>,
    /// Length of its directory's path including the trailing `/`. Patterns match the remainder.
    dir_size: usize,
    above: IgnoreFiles,
}

impl Filter {
    /// Builds a filter from ordered (pattern, include) rules; `Invalid` for a malformed pattern.
    pub fn new<'a>(rules: impl IntoIterator<Item = (&'a str, bool)>) -> Result<Self> {
        let mut read = Vec::new();
        for (pattern, takes) in rules {
            // A leading negation would invert the option's meaning.
            let text =
                if pattern.starts_with(['!', '#']) { format!("\\{pattern}") } else { pattern.to_owned() };
            let parsed = Pattern::parse(&text);
            let parsed = parsed.map_err(|e| e.context(format!("{pattern:?} is not a valid pattern")))?;
            read.extend(parsed.map(|pattern| (pattern, takes)));
        }
        Ok(Self { rules: read })
    }

    /// Whether to include the entry at this `/`-separated path, relative to the top. Callers do not descend
    /// into excluded directories.
    pub fn takes(&self, path: &str, is_dir: bool) -> bool {
        self.judge(path, is_dir).unwrap_or(true)
    }

    /// Like [`Filter::takes`], but `None` if no rule matches.
    pub fn judge(&self, path: &str, is_dir: bool) -> Option<bool> {
        let matching = self.rules.iter().find(|(pattern, _)| pattern.matches(path, is_dir));
        matching.map(|(_, takes)| *takes)
    }

    /// Whether the filter has no rules.
    pub fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }
}

impl IgnoreFiles {
    /// Adds the ignore file of `dir`, a relative path that is empty or ends in `/`. A malformed line is
    /// `Invalid`, since skipping it could upload files meant to be excluded.
    pub fn with(&self, dir: &str, text: &str) -> Result<Self> {
        let mut patterns = Vec::new();
        for (index, line) in text.lines().enumerate() {
            let parsed = Pattern::parse(line)
                .map_err(|e| e.context(format!("line {}: {line:?} is not a valid pattern", index + 1)));
            patterns.extend(parsed?);
        }
        let file = IgnoreFile { patterns, dir_size: dir.len(), above: self.clone() };
        Ok(Self(Some(Arc::new(file))))
    }

    /// Adds an ignore file from its raw bytes.
    pub(crate) fn with_saved(&self, dir: &str, bytes: &[u8]) -> Result<Self> {
        decode_text_file(bytes).and_then(|text| self.with(dir, &text)).map_err(|e| e.context(IGNORE_FILE))
    }

    /// Adds the ignore file of the local directory `local_path`, which must have one.
    pub(crate) fn with_file_of(&self, disk: &dyn Disk, local_path: &LocalPath, dir: &str) -> Result<Self> {
        let read = || {
            let (file, found) = open(disk, &local_path.join(IGNORE_FILE))?;
            if found.size > IGNORE_FILE_SIZE_MAX {
                return Err(Error::invalid("it is too large for a list of patterns"));
            }
            let mut bytes = vec![0; found.size as usize];
            file.read_exact_at(&mut bytes, 0).map_err(unreadable)?;
            Ok(bytes)
        };
        self.with_saved(dir, &read().map_err(|e| e.context(IGNORE_FILE))?)
    }

    /// Whether to include the entry at this path, relative to the top.
    pub fn takes(&self, path: &str, is_dir: bool) -> bool {
        let mut next = &self.0;
        while let Some(file) = next {
            let below = &path[file.dir_size..];
            match file.patterns.iter().rev().find(|pattern| pattern.matches(below, is_dir)) {
                None => next = &file.above.0,
                Some(found) => return found.is_exception,
            }
        }
        true
    }

    /// True when there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }
}
