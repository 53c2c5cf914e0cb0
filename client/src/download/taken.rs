//! The names that a download has given out in one directory.
//!
//! Owns: that no two entries share a local name. One would overwrite the other, or a link would lead the contents of a
//! directory elsewhere.
//! Knows nothing of: disks, servers.

use std::collections::BTreeSet;
use std::ffi::OsStr;

use types::{Error, Result};

use crate::names::NameRules;

/// Stays empty where names are compared exactly.
#[derive(Debug)]
pub(super) struct TakenNames {
    rules: NameRules,
    keys: BTreeSet<String>,
}

impl Default for TakenNames {
    fn default() -> Self {
        Self { rules: NameRules::NATIVE, keys: BTreeSet::new() }
    }
}

impl TakenNames {
    /// Returns `Exists` if an earlier entry has this local name.
    pub(super) fn take(&mut self, local_name: &str) -> Result<()> {
        if self.rules == NameRules::default() || self.keys.insert(self.rules.key(local_name).into_owned()) {
            return Ok(());
        }
        Err(Error::exists(
            "this system cannot tell its name from another in the directory: rename one of them",
        ))
    }

    /// Whether a name on disk is a spelling of one that was given out.
    pub(super) fn has(&self, listed: &OsStr) -> bool {
        listed.to_str().is_some_and(|listed| self.keys.contains(&*self.rules.key(listed)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_given_out_once_in_any_spelling() {
        for is_loose in [false, true] {
            let rules = NameRules { ignores_case: is_loose, ignores_form: is_loose, ..NameRules::default() };
            let mut taken = TakenNames { rules, keys: BTreeSet::new() };
            let given = ["Link", "link", "caf\u{e9}", "cafe\u{301}"].map(|name| taken.take(name).is_ok());
            assert_eq!(given, [true, !is_loose, true, !is_loose]);
            assert_eq!(["LINK", "other"].map(|name| taken.has(name.as_ref())), [is_loose, false]);
        }
    }
}
