//! The names that a download has given out in one directory.
//!
//! Owns: that no two entries share a local name. One would overwrite the other, or a link would lead the contents of a
//! directory elsewhere.
//! Knows nothing of: servers.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::Path as LocalPath;

use env::{Disk, OpenMode};
use types::{Error, Result, printable};

use crate::names::{NameRules, loose_key};

/// How the directory compares names is found out only once two of them are alike.
#[derive(Debug, Default)]
pub(super) struct TakenNames {
    rules: OnceCell<NameRules>,
    /// Each name after its [`loose_key`].
    names: BTreeSet<(String, String)>,
}

impl TakenNames {
    /// For a directory that must not be probed.
    pub(super) fn with_rules(rules: NameRules) -> Self {
        Self { rules: rules.into(), names: BTreeSet::new() }
    }

    /// Returns `Exists` if an earlier entry has this local name.
    pub(super) fn take(&mut self, local_name: &str, probe: impl Fn() -> NameRules) -> Result<()> {
        if let Some(first) = self.find(local_name, probe) {
            return Err(Error::exists(format!(
                "this system cannot tell its name from another in the directory, {}: rename one of them",
                printable(first)
            )));
        }
        self.names.insert((loose_key(local_name), local_name.to_owned()));
        Ok(())
    }

    /// Whether a name on disk is a spelling of one that was given out.
    pub(super) fn has(&self, listed: &OsStr, probe: impl Fn() -> NameRules) -> bool {
        listed.to_str().is_some_and(|listed| self.find(listed, probe).is_some())
    }

    fn find(&self, name: &str, probe: impl Fn() -> NameRules) -> Option<&str> {
        let key = loose_key(name);
        let alike = self.names.range((key.clone(), String::new())..).take_while(|(other, _)| *other == key);
        alike
            .map(|(_, taken)| taken.as_str())
            .find(|taken| self.rules.get_or_init(&probe).collide(taken, name))
    }
}

/// How a directory compares names. Any system can have a disk that folds them, such as a memory card. Blocking.
pub(super) fn probe_rules(disk: &dyn Disk, dir: &LocalPath) -> NameRules {
    let folds = |written: &str, other: &str| {
        let [written, other] = [written, other].map(|name| dir.join(format!(".cloudsync-probe-{name}.part")));
        let is_found = disk.open(&written, OpenMode::CreateNew).is_ok() && disk.exists(&other);
        let _ = disk.remove_file(&written); // If it could not be made, neither can the entries.
        is_found
    };
    let native = NameRules::NATIVE;
    NameRules {
        ignores_case: native.ignores_case || folds("A", "a"),
        ignores_form: native.ignores_form || folds("\u{e9}", "e\u{301}"),
        ..native
    }
}

#[cfg(test)]
mod tests {
    use env::disk::SimDisk;

    use super::*;

    #[test]
    fn a_name_is_given_out_once_in_any_spelling() {
        for is_loose in [false, true] {
            let probe =
                || NameRules { ignores_case: is_loose, ignores_form: is_loose, ..NameRules::default() };
            let mut taken = TakenNames::default();
            let given =
                ["Link", "link", "caf\u{e9}", "cafe\u{301}"].map(|name| taken.take(name, probe).is_ok());
            assert_eq!(given, [true, !is_loose, true, !is_loose]);
            assert_eq!(["LINK", "other"].map(|name| taken.has(name.as_ref(), probe)), [is_loose, false]);
        }
    }

    #[test]
    fn a_probe_leaves_nothing() {
        let (disk, dir) = (SimDisk::new(0), LocalPath::new("/"));
        assert_eq!(probe_rules(&disk, dir), NameRules::NATIVE);
        assert!(disk.read_dir(dir).unwrap().is_empty());
    }
}
