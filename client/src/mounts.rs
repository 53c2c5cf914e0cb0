//! Searches a path for mounts by choosing which prefix to query next.
//!
//! Owns: minimizing queries. A path without a mount costs one.
//! Knows nothing of: servers. Pure.

use std::collections::BTreeSet;

use proto::namespace::Entry;
use types::{ErrorKind, Name, NamespaceId, Path, Result};

use crate::limits::MOUNT_MEMORY_COUNT_MAX;

/// The namespace behind an entry that is a mount.
pub fn mount_of(entry: &Entry) -> Option<NamespaceId> {
    entry.mount()
}

/// Cached mount locations. Only hints, since mounts move like any entry.
#[derive(Debug, Default)]
pub struct KnownMounts(BTreeSet<(NamespaceId, Path)>);

impl KnownMounts {
    /// Number of path components up to a cached mount, or the full length if none is cached.
    pub fn guess(&self, namespace: NamespaceId, path: &Path) -> usize {
        let all = path.names().len();
        if self.0.is_empty() {
            return all;
        }
        (1..all).find(|count| self.0.contains(&(namespace, first(path, *count)))).unwrap_or(all)
    }

    /// Updates the cache, clearing it when it is full.
    pub fn note(&mut self, namespace: NamespaceId, path: Path, is_mount: bool) {
        if !is_mount {
            self.0.remove(&(namespace, path));
            return;
        }
        if self.0.len() >= MOUNT_MEMORY_COUNT_MAX {
            self.0.clear();
        }
        self.0.insert((namespace, path));
    }
}

/// The search for the first mount on a path of one namespace.
///
/// For a path through a mount, the cluster reports only that a component is not a directory. The mount is the
/// longest prefix without that error.
#[derive(Debug)]
pub struct Search {
    path: Path,
    /// Length of the prefix known to consist of directories.
    dirs: usize,
    /// Length of a prefix known to go past a non-directory.
    beyond: Option<usize>,
    /// Length of the prefix being queried.
    queried: usize,
}

/// The outcome of one query.
#[derive(Debug, PartialEq, Eq)]
pub enum SearchStep {
    /// Query the next prefix.
    Nothing,
    /// The path contains no mount.
    End,
    /// The mounted namespace and the remaining path within it.
    Mount(NamespaceId, Path),
}

impl Search {
    /// Starts with a prefix of the given number of components.
    pub fn new(path: Path, queried: usize) -> Self {
        Self { path, dirs: 0, beyond: None, queried }
    }

    /// The prefix to query next.
    pub fn question(&self) -> Path {
        first(&self.path, self.queried)
    }

    /// Processes a query's result. An error means that the request failed, not that the path is bad.
    pub fn take(&mut self, answer: Result<Option<Entry>>) -> Result<SearchStep> {
        let all = self.path.names().len();
        match answer {
            Ok(Some(entry)) => {
                if let Some(namespace) = mount_of(&entry) {
                    let rest = self.path.names()[self.queried..].to_vec();
                    return Ok(SearchStep::Mount(namespace, Path::try_from(rest)?));
                }
                if self.queried == all || !entry.is_dir() {
                    return Ok(SearchStep::End);
                }
                self.dirs = self.queried;
            }
            Ok(None) => return Ok(SearchStep::End),
            Err(e) if e.kind() == ErrorKind::Invalid => self.beyond = Some(self.queried),
            // An upload-only caller sees neither files nor mounts.
            Err(e) if e.kind() == ErrorKind::Denied => return Ok(SearchStep::End),
            Err(e) => return Err(e),
        }
        self.queried = match self.beyond {
            Some(beyond) if beyond - self.dirs <= 1 => return Ok(SearchStep::End),
            Some(beyond) => self.dirs.midpoint(beyond),
            None => all,
        };
        Ok(SearchStep::Nothing)
    }
}

fn first(path: &Path, count: usize) -> Path {
    let names: Vec<Name> = path.names()[..count].to_vec();
    Path::try_from(names).expect("a prefix of a valid path is valid")
}

#[cfg(test)]
mod tests {
    use proto::namespace::{Kind, mount_target};
    use types::{Error, InodeId};

    use super::*;

    fn p(path: &str) -> Path {
        Path::parse(path).unwrap()
    }

    /// Simulates a namespace with these paths. Directories end in '/', mounts of namespace 7 in '@'.
    fn stat(tree: &[&str], path: &Path) -> Result<Option<Entry>> {
        let entry = |kind, target| Entry { target, ..Entry::new("n", InodeId(1), kind) };
        for count in 1..=path.names().len() {
            let part = first(path, count).to_string();
            let found = tree.iter().find(|known| known.trim_end_matches(['/', '@']) == part);
            let Some(found) = found else { return Ok(None) };
            if count == path.names().len() {
                return Ok(Some(match found.as_bytes().last() {
                    Some(b'/') => entry(Kind::Dir, String::new()),
                    Some(b'@') => entry(Kind::Symlink, mount_target(NamespaceId(7))),
                    _ => entry(Kind::File, String::new()),
                }));
            }
            if !found.ends_with('/') {
                return Err(Error::invalid("a part is a file"));
            }
        }
        unreachable!("a queried path is never the root")
    }

    /// Checks where the first mount leads and how many queries it takes to find.
    #[track_caller]
    fn check(path: &str, guess: usize, want: Option<&str>, questions: usize) {
        const TREE: [&str; 8] = ["/a/", "/a/b/", "/a/b/m@", "/a/f", "/m@", "/d/", "/d/d/", "/d/d/d/"];
        let mut search = Search::new(p(path), guess);
        for count in 1.. {
            let found = search.take(stat(&TREE, &search.question())).unwrap();
            if found != SearchStep::Nothing {
                let want = want.map_or(SearchStep::End, |rest| SearchStep::Mount(NamespaceId(7), p(rest)));
                assert_eq!((found, count), (want, questions), "{path}");
                return;
            }
        }
    }

    #[test]
    fn mounts_are_found_in_few_queries() {
        check("/a/b", 2, None, 1);
        check("/a/new", 2, None, 1);
        check("/a/f", 2, None, 1);
        check("/d/d/d/new", 4, None, 1);
        check("/m", 1, Some("/"), 1);
        check("/m/x", 2, Some("/x"), 2);
        check("/a/b/m/x/y/z", 6, Some("/x/y/z"), 2);
        check("/a/b/m/x/y/z", 3, Some("/x/y/z"), 1);
        check("/m/1/2/3/4/5/6/7", 8, Some("/1/2/3/4/5/6/7"), 4);
        // A file in the middle of the path is left for the caller to report.
        check("/a/f/x", 3, None, 3);
        // The mount that was known has become a directory.
        check("/a/b/m/x", 1, Some("/x"), 4);
    }

    #[test]
    fn cached_mounts_are_only_a_guess() {
        let mut known = KnownMounts::default();
        assert_eq!(known.guess(NamespaceId(1), &p("/a/b/c")), 3);
        known.note(NamespaceId(1), p("/a"), true);
        assert_eq!(known.guess(NamespaceId(1), &p("/a/b/c")), 1);
        assert_eq!(known.guess(NamespaceId(2), &p("/a/b/c")), 3);
        known.note(NamespaceId(1), p("/a"), false);
        assert_eq!(known.guess(NamespaceId(1), &p("/a/b/c")), 3);
        for n in 0..=MOUNT_MEMORY_COUNT_MAX {
            known.note(NamespaceId(1), p(&format!("/{n}")), true);
        }
        assert_eq!(known.0.len(), 1);
    }
}
