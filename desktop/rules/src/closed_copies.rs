//! Recognises a directory into which a program has copied a closed folder, so that it is not published (I-READERS).
//!
//! It goes by names alone: a copy may be half written, or edited before it is sent.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use types::{Result, printable};

/// An entry of a directory on the device.
#[derive(Debug)]
pub struct ReplicaEntry<Id> {
    /// What the tree calls it.
    pub id: Id,
    /// As programs see it.
    pub name: String,
    /// Whether it has entries of its own.
    pub is_dir: bool,
    /// Whether the cluster has yet to get it.
    pub is_new: bool,
}

/// The files that programs see on a device.
pub trait ReplicaTree<Id> {
    /// A directory and those above it, upwards, each with its name. The top of the replica is left out.
    fn upwards(&self, dir: Id) -> Result<Vec<(Id, String)>>;
    /// What a directory holds, except what is never sent.
    fn entries_of(&self, dir: Id) -> Result<Vec<ReplicaEntry<Id>>>;
}

/// A directory that looks like the copy of a shared folder.
#[derive(Debug, PartialEq, Eq)]
pub struct SuspectedCopy<Id> {
    /// The directory of the new entry, or one above it.
    pub copy: Id,
    /// The shared folder. Nothing is held back unless it is closed. `None` if the entry was held back before.
    pub original: Option<Id>,
    /// The shared folders from the new entry up to the copy. Nothing is held back if one of them is closed.
    pub fences: Vec<Id>,
}

/// The copies that a device has held back. It stores them, since the original may change or go.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldCopies<Id: Ord>(BTreeMap<Id, HeldCopy<Id>>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct HeldCopy<Id> {
    original_path: String,
    /// Ids only grow, so a later one is of an entry that was made since.
    last_entry: Id,
}

impl<Id: Ord> Default for HeldCopies<Id> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<Id: Copy + Ord> HeldCopies<Id> {
    /// Records that an entry is held back, and returns what the user is told.
    pub fn hold(
        &mut self,
        tree: &impl ReplicaTree<Id>,
        entry: Id,
        suspect: &SuspectedCopy<Id>,
    ) -> Result<String> {
        let path = |dir| -> Result<String> {
            Ok(Vec::from_iter(tree.upwards(dir)?.into_iter().rev().map(|(_, name)| name)).join("/"))
        };
        let held = self
            .0
            .entry(suspect.copy)
            .or_insert(HeldCopy { original_path: String::new(), last_entry: entry });
        held.last_entry = held.last_entry.max(entry);
        if let Some(original) = suspect.original {
            held.original_path = path(original)?;
        }
        Ok(explain_copy(&path(suspect.copy)?, &held.original_path))
    }

    fn has(&self, copy: Id, name: &Wording, entry: Id) -> bool {
        self.0.get(&copy).is_some_and(|held| {
            let original = held.original_path.rsplit('/').next().unwrap_or_default();
            entry <= held.last_entry && name.is_after(&Wording::of(original))
        })
    }
}

/// Remembers what it has compared, so it serves only while the tree does not change.
#[derive(Debug)]
pub struct CopyFinder<Id: Ord> {
    shared: BTreeMap<Id, Wording>,
    held: HeldCopies<Id>,
    compared: BTreeMap<(Id, Id), bool>,
}

impl<Id: Copy + Ord> CopyFinder<Id> {
    /// Takes the device's shared folders with their names.
    pub fn new(shared: impl IntoIterator<Item = (Id, String)>, held: HeldCopies<Id>) -> Self {
        let shared = shared.into_iter().map(|(id, name)| (id, Wording::of(&name))).collect();
        Self { shared, held, compared: BTreeMap::new() }
    }

    /// The reasons to hold back a new entry of `dir`, if other people read there.
    pub fn suspects(
        &mut self,
        tree: &impl ReplicaTree<Id>,
        dir: Id,
        entry: Id,
    ) -> Result<Vec<SuspectedCopy<Id>>> {
        let (mut found, mut fences) = (Vec::new(), Vec::new());
        if self.shared.is_empty() && self.held.0.is_empty() {
            return Ok(found);
        }
        let above = tree.upwards(dir)?;
        for (copy, name) in &above {
            fences.extend(self.shared.contains_key(copy).then_some(*copy));
            let name = Wording::of(name);
            if self.held.has(*copy, &name, entry) {
                found.push(SuspectedCopy { copy: *copy, original: None, fences: fences.clone() });
                continue;
            }
            for (original, _) in self.shared.iter().filter(|(_, own)| name.is_after(own)) {
                if above.iter().any(|(id, _)| id == original) {
                    continue;
                }
                let is_copy = match self.compared.get(&(*copy, *original)) {
                    Some(known) => *known,
                    None => repeats(tree, *copy, *original)?,
                };
                self.compared.insert((*copy, *original), is_copy);
                if is_copy {
                    found.push(SuspectedCopy {
                        copy: *copy,
                        original: Some(*original),
                        fences: fences.clone(),
                    });
                }
            }
        }
        Ok(found)
    }
}

fn explain_copy(copy: &str, original: &str) -> String {
    format!(
        "it was not sent, since {} looks like a copy of the closed folder {}, and other people would read it: delete \
         that and copy with `cloudsync cp -r`, or close it with `cloudsync share PATH NAME --only` and move back what \
         then goes to Unsent; to publish it, give it an unrelated name",
        printable(copy),
        printable(original)
    )
}

/// A name and its words in lower case. Numbers are no words, and in a script without case each letter is one.
#[derive(Debug)]
struct Wording {
    name: String,
    words: Vec<String>,
}

impl Wording {
    fn of(name: &str) -> Self {
        let spaced = |letter: char| match letter {
            _ if letter.is_lowercase() || letter.is_uppercase() => letter.to_lowercase().to_string(),
            _ if letter.is_alphabetic() => format!(" {letter} "),
            _ => " ".to_owned(),
        };
        let text: String = name.chars().map(spaced).collect();
        Self { name: name.to_owned(), words: text.split_whitespace().map(str::to_owned).collect() }
    }

    /// Whether a copy of `original` could have this name.
    fn is_after(&self, original: &Self) -> bool {
        match original.words.len() {
            0 => self.words.is_empty() || self.name.contains(&original.name),
            count => self.words.windows(count).any(|part| part == original.words.as_slice()),
        }
    }
}

/// Whether `copy` has new entries at paths that `original` has too. One of them is a deliberate act if the cluster
/// already has a file in `copy`.
fn repeats<Id: Copy + Ord>(tree: &impl ReplicaTree<Id>, copy: Id, original: Id) -> Result<bool> {
    if tree.upwards(original)?.iter().any(|(id, _)| *id == copy) {
        return Ok(false);
    }
    let (mut pairs, mut count, mut is_in_use) = (vec![(copy, original)], 0, false);
    while let Some((dir, model)) = pairs.pop() {
        let theirs = tree.entries_of(model)?;
        let theirs = BTreeMap::from_iter(theirs.iter().map(|entry| (entry.name.as_str(), entry)));
        for entry in tree.entries_of(dir)? {
            is_in_use |= dir == copy && !entry.is_dir && !entry.is_new;
            let namesake = theirs.get(entry.name.as_str()).filter(|other| other.is_dir == entry.is_dir);
            let Some(namesake) = namesake else { continue };
            count += usize::from(entry.is_new);
            pairs.extend(entry.is_dir.then_some((entry.id, namesake.id)));
        }
        if count > usize::from(is_in_use) {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Paths, of which those with a dot are files. The second list is new.
    struct Paths(&'static str, &'static str);

    fn split(path: &str) -> (&str, &str) {
        path.rsplit_once('/').unwrap_or(("", path))
    }

    impl ReplicaTree<&'static str> for Paths {
        fn upwards(&self, dir: &'static str) -> Result<Vec<(&'static str, String)>> {
            let dirs = std::iter::successors(Some(dir), |&dir| Some(split(dir).0));
            Ok(dirs.take_while(|dir| !dir.is_empty()).map(|dir| (dir, split(dir).1.to_owned())).collect())
        }

        fn entries_of(&self, dir: &'static str) -> Result<Vec<ReplicaEntry<&'static str>>> {
            let mut entries = Vec::new();
            for (paths, is_new) in [(self.0, false), (self.1, true)] {
                for id in paths.split_whitespace().filter(|path| split(path).0 == dir) {
                    entries.push(ReplicaEntry {
                        id,
                        name: split(id).1.to_owned(),
                        is_dir: !id.contains('.'),
                        is_new,
                    });
                }
            }
            Ok(entries)
        }
    }

    #[test]
    fn a_copy_keeps_the_words_of_the_name() {
        let is_copy = |name: &str, original: &str| Wording::of(name).is_after(&Wording::of(original));
        for name in ["hr", "hr copy", "Copy of HR", "hr (2)", "hr_old", "hr2027", "hrのコピー"] {
            assert!(is_copy(name, "hr"), "{name}");
        }
        assert!(is_copy("pay 2027", "pay 2026") && is_copy("人事のコピー", "人事"));
        assert!(is_copy("2027", "2026") && is_copy("2026 copy", "2026"));
        assert!(!is_copy("three", "hr") && !is_copy("plans", "2026"));
    }

    #[test]
    fn a_copy_repeats_new_entries() {
        let stored = "t t/hr t/hr/a.x t/hr/b.x t/hr/d t/hr/d/c.x t/hr2 t/hr2/d t/hr-faq t/hr-faq/own.x";
        for (new, dir, is_held) in [
            ("hr hr/a.x", "hr", true),
            ("hr hr/d", "hr", true),
            ("hr hr/a.x hr/other hr/other/e.x", "hr/other", true),
            ("t/hr2/d/c.x", "t/hr2/d", true),
            ("t/hr-faq/a.x t/hr-faq/b.x", "t/hr-faq", true),
            ("t/hr-faq/a.x", "t/hr-faq", false),
            ("hr hr/e.x", "hr", false),
            ("t/a.x", "t", false),
            ("t/hr/hr t/hr/hr/a.x", "t/hr/hr", false),
        ] {
            let mut finder = CopyFinder::new([("t/hr", "hr".to_owned())], HeldCopies::default());
            let found = finder.suspects(&Paths(stored, new), dir, new).unwrap();
            assert_eq!(!found.is_empty(), is_held, "{new}");
        }
    }

    #[test]
    fn what_was_held_stays_held_without_the_original() {
        let (mut held, tree) = (HeldCopies::default(), Paths("t t/hr t/hr/a.x", "hr2 hr2/a.x hr2/b.x"));
        let mut finder = CopyFinder::new([("t/hr", "hr".to_owned())], held.clone());
        let suspect = finder.suspects(&tree, "hr2", "hr2/a.x").unwrap().remove(0);
        let reason = held.hold(&tree, "hr2/a.x", &suspect).unwrap();
        assert!(reason.contains("hr2 looks like a copy of the closed folder t/hr,"), "{reason}");
        let (mut finder, tree) = (CopyFinder::new([], held.clone()), Paths("t", tree.1));
        let suspect = finder.suspects(&tree, "hr2", "hr2/a.x").unwrap().remove(0);
        assert_eq!(held.hold(&tree, "hr2/a.x", &suspect).unwrap(), reason);
        assert_eq!(finder.suspects(&tree, "hr2", "hr2/b.x").unwrap(), [], "a later entry");
    }
}
