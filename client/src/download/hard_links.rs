//! Tracks hard links during a download.
//!
//! Owns: downloading hard-linked content once, whichever name comes first.
//! Knows nothing of: how files are fetched or linked.

use std::collections::BTreeMap;
use std::path::PathBuf;

use bytes::Bytes;
use proto::namespace::Entry;
use types::ChunkId;

use crate::transfer::HARD_LINK_ATTRIBUTE;

/// Identifies a hard link group: the uploader's file id and the content id.
pub(super) type HardLinkKey = (Bytes, ChunkId);

/// The hard link groups seen so far. `F` is a waiting name.
#[derive(Debug)]
pub(super) struct HardLinks<F>(BTreeMap<HardLinkKey, State<F>>);

#[derive(Debug)]
enum State<F> {
    /// One name is being downloaded; these wait for it.
    Downloading(Vec<F>),
    /// Downloaded to this path.
    Downloaded(PathBuf),
}

/// What to do for a name.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum HardLinkStep<F> {
    /// This is the first name: fetch the file, then call [`HardLinks::end`].
    Fetch(F),
    /// Create a hard link to this path.
    Link(F, PathBuf),
    /// Wait for the first name.
    Wait,
}

/// The entry's hard link group, if it has one.
pub(super) fn hard_link_key(entry: &Entry) -> Option<HardLinkKey> {
    let mark = entry.attributes.xattrs.get(HARD_LINK_ATTRIBUTE)?;
    Some((mark.clone(), entry.content_root))
}

impl<F> HardLinks<F> {
    /// Creates an empty tracker.
    pub(super) fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Registers a name and returns its action.
    pub(super) fn begin(&mut self, key: HardLinkKey, name: F) -> HardLinkStep<F> {
        match self.0.get_mut(&key) {
            None => {
                self.0.insert(key, State::Downloading(Vec::new()));
                HardLinkStep::Fetch(name)
            }
            Some(State::Downloading(waiting)) => {
                waiting.push(name);
                HardLinkStep::Wait
            }
            Some(State::Downloaded(path)) => HardLinkStep::Link(name, path.clone()),
        }
    }

    /// Records the file's path or its failure. Returns the waiting names to requeue.
    pub(super) fn end(&mut self, key: HardLinkKey, path: Option<PathBuf>) -> Vec<F> {
        let before = match path {
            Some(path) => self.0.insert(key, State::Downloaded(path)),
            None => self.0.remove(&key),
        };
        match before {
            Some(State::Downloading(waiting)) => waiting,
            _ => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_hard_link_is_fetched() {
        let key = |n: u8| (Bytes::from_static(b"8:15"), ChunkId([n; 32]));
        let mut hard_links = HardLinks::new();
        assert_eq!(hard_links.begin(key(1), "a"), HardLinkStep::Fetch("a"));
        assert_eq!(
            hard_links.begin(key(2), "changed"),
            HardLinkStep::Fetch("changed"),
            "the content differs"
        );
        assert_eq!(hard_links.begin(key(1), "b"), HardLinkStep::Wait);
        assert_eq!(hard_links.end(key(1), None), ["b"]);
        assert_eq!(hard_links.begin(key(1), "b"), HardLinkStep::Fetch("b"), "the first download failed");
        assert_eq!(hard_links.begin(key(1), "c"), HardLinkStep::Wait);
        assert_eq!(hard_links.end(key(1), Some("/b".into())), ["c"]);
        assert_eq!(hard_links.begin(key(1), "c"), HardLinkStep::Link("c", "/b".into()));
    }
}
