//! Finds the volume that a path of a drive leads to.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use types::limits::MOUNT_DEPTH_MAX;
use types::{Error, ErrorKind, NamespaceId, Path, Result};

use crate::blocks::Blocks;
use crate::namespace::Namespace;

/// Supplies the handle of a namespace.
type Handles = Arc<dyn Fn(NamespaceId) -> Arc<Namespace> + Send + Sync>;

/// A namespace and everything that is mounted in it. Clones share their handles.
#[derive(Clone)]
pub struct Drive {
    pub(super) top: Arc<Namespace>,
    pub(super) blocks: Arc<Blocks>,
    handles: Handles,
}

impl std::fmt::Debug for Drive {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Drive").field("top", &self.top.id()).finish()
    }
}

impl Drive {
    /// The drive whose top is a namespace's root.
    pub fn new(top: Arc<Namespace>, blocks: Arc<Blocks>) -> Self {
        let (first, known) = (top.clone(), Mutex::new(BTreeMap::from([(top.id(), top.clone())])));
        Self::with_handles(top.id(), blocks, move |id| {
            let mut known = known.lock().expect("lock poisoned");
            known.entry(id).or_insert_with(|| Arc::new(first.for_namespace(id))).clone()
        })
    }

    /// A drive that uses the caller's handles, so that reads through those see its changes.
    pub fn with_handles(
        top: NamespaceId,
        blocks: Arc<Blocks>,
        handles: impl Fn(NamespaceId) -> Arc<Namespace> + Send + Sync + 'static,
    ) -> Self {
        Self { top: handles(top), blocks, handles: Arc::new(handles) }
    }

    /// A drive for a caller that has only a namespace.
    pub fn of(top: Arc<Namespace>) -> Self {
        let blocks = Arc::new(Blocks::new(top.cluster().clone()));
        Self::new(top, blocks)
    }

    /// The namespace at the top.
    pub fn top(&self) -> &Arc<Namespace> {
        &self.top
    }

    pub(crate) fn handle(&self, id: NamespaceId) -> Arc<Namespace> {
        (self.handles)(id)
    }

    /// The drive whose top is one of this drive's volumes.
    pub(super) fn at(&self, id: NamespaceId) -> Self {
        Self { top: self.handle(id), ..self.clone() }
    }

    /// The volume that holds what is at a path, and the path there. A shared folder is the root of its own.
    pub async fn resolve(&self, path: &Path) -> Result<(Arc<Namespace>, Path)> {
        let (mut namespace, mut at) = (self.top.clone(), path.clone());
        for _ in 0..MOUNT_DEPTH_MAX {
            match namespace.first_mount(&at).await? {
                Some((id, rest)) => (namespace, at) = (self.handle(id), rest),
                None => return Ok((namespace, at)),
            }
        }
        Err(Error::invalid(format!("{path} leads through more than {MOUNT_DEPTH_MAX} shared folders")))
    }

    /// The volume of the folder that lists a path, and the path there.
    pub async fn resolve_entry(&self, path: &Path) -> Result<(Arc<Namespace>, Path)> {
        let Some((parent, name)) = path.split_last() else { return Ok((self.top.clone(), path.clone())) };
        let (namespace, parent) = self.resolve(&parent).await?;
        Ok((namespace, parent.join(name.clone())?))
    }
}

/// The part of a path that precedes its end, `rest`.
pub(super) fn above(path: &Path, rest: &Path) -> Path {
    let count = path.names().len().saturating_sub(rest.names().len());
    Path::try_from(path.names()[..count].to_vec()).expect("a prefix of a valid path is valid")
}

/// Names a path in an error as the caller did, instead of as its volume does. So too the folders above it.
pub fn reword(error: Error, inner: &Path, path: &Path) -> Error {
    reword_all(error, &[(inner.clone(), path.clone())])
}

/// Like [`reword`], for a change's source and target: each path in its volume, with its path in the drive.
pub(super) fn reword_all(error: Error, paths: &[(Path, Path)]) -> Error {
    let mut paths = paths.to_vec();
    // If both have the same path in their volumes, the first is meant, but only a target can be in the way.
    if error.kind() == ErrorKind::Exists {
        paths.reverse();
        if let Some((_, path)) = paths.first().filter(|(inner, path)| inner.is_root() && inner != path) {
            return error
                .reworded(format!("{path} already exists"))
                .because(types::reason::name_taken(&path));
        }
    }
    let parents = |(inner, path): &(Path, Path)| {
        Some((inner.split_last()?.0, path.split_last()?.0)).filter(|(inner, _)| !inner.is_root())
    };
    let above = paths.iter().rev().flat_map(|pair| std::iter::successors(parents(pair), parents));
    let whole = paths.iter().map(|(_, path)| (path.clone(), path.clone()));
    let names = paths.iter().cloned().chain(above).chain(whole);
    let names = Vec::from_iter(names.map(|(inner, path)| (inner.to_string(), path.to_string())));
    error.edited(|text| replace_words(text, &names))
}

/// Replaces whole words in one pass. The longest match wins, and among equals the first.
fn replace_words(text: &str, words: &[(String, String)]) -> String {
    let (mut done, mut rest) = (String::new(), text);
    while !rest.is_empty() {
        let is_next = |(old, _): &&(String, String)| {
            let after = rest.strip_prefix(old.as_str());
            after.is_some_and(|after| after.is_empty() || after.starts_with([' ', ')', ':', ',', ';']))
        };
        let (size, word) = match words.iter().rev().filter(is_next).max_by_key(|(old, _)| old.len()) {
            Some((old, new)) => (old.len(), new.as_str()),
            None => {
                let size = rest.find([' ', '(']).map_or(rest.len(), |at| at + 1);
                (size, &rest[..size])
            }
        };
        done.push_str(word);
        rest = &rest[size..];
    }
    done
}
