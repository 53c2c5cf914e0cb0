//! Anchors, by which work that is sent later names the folder that its author saw (I-READERS).
//!
//! Owns: leading a path to that folder wherever it is now, never to another of its name, and only under the access that
//! the caller had then.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use client::Cluster;
use proto::drive::Locate;
use proto::files::FileRef;
use proto::namespace::{Freshness, Kind, View};
use proto::seen::{ConfirmAccess, Seen};
use types::{ErrorKind, InodeId, Millis, NamespaceId, Path, reason};

use crate::problem::{Problem, Result};
use crate::request::person::{Person, Space};

/// What tells an anchor from a namespace id.
const PREFIX: &str = "folder-";

/// A folder as a caller saw it. It gives no right, so it needs no seal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Anchor {
    namespace: NamespaceId,
    folder: InodeId,
    /// Not for a link, whose access cannot begin anew.
    seen: Seen,
}

impl fmt::Display for Anchor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{}-{}-{}", self.namespace.0, self.folder.0, self.seen.0.0)
    }
}

impl FromStr for Anchor {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let numbers = Vec::from_iter(text.strip_prefix(PREFIX).ok_or(())?.split('-').map(str::parse::<u64>));
        let [Ok(namespace), Ok(folder), Ok(seen)] = numbers[..] else { return Err(()) };
        Ok(Self { namespace: NamespaceId(namespace), folder: InodeId(folder), seen: Seen(Millis(seen)) })
    }
}

impl Anchor {
    /// For a folder that the person has just been shown.
    pub async fn of(person: &Person, namespace: NamespaceId, folder: InodeId) -> Result<Self> {
        Ok(Self { namespace, folder, seen: confirm(person, namespace, None).await? })
    }

    /// Where the folder is now. `node` asks for that, since a link may not.
    pub async fn find(self, node: &Cluster, person: &Person) -> Result<(Arc<Space>, Path)> {
        let gone = || {
            Problem::not_found("the folder that this was meant for is gone: choose another")
                .because(reason::upload_folder_gone())
        };
        let (namespace, path) = match locate(node, self.namespace, self.folder).await {
            Err(e) if e.kind() == ErrorKind::NotFound => return Err(gone()),
            found => found?,
        };
        let (space, folder) = (person.space(namespace), FileRef::Inode(self.folder));
        // Errors name the path, so the caller must see the folder itself.
        let (confirmed, found) =
            futures::join!(confirm(person, namespace, Some(self.seen)), space.namespace.find(&folder));
        confirmed?;
        found?.filter(|found| found.entry.kind == Kind::Dir).ok_or_else(gone)?;
        Ok((space, path))
    }
}

async fn confirm(person: &Person, namespace: NamespaceId, seen: Option<Seen>) -> types::Result<Seen> {
    if person.link_target.is_some() || (namespace == person.home && seen.is_some()) {
        return Ok(Seen(Millis(0)));
    }
    person.cluster.ask(namespace.slot(), &ConfirmAccess { namespace, seen }).await
}

/// The namespace that holds an entry now, and its path there. The caller must check who may know that.
pub async fn locate(node: &Cluster, hint: NamespaceId, inode: InodeId) -> types::Result<(NamespaceId, Path)> {
    let question = |namespace| Locate { view: View { namespace, freshness: Freshness::Linearizable }, inode };
    let mut found = node.ask(hint.slot(), &question(hint)).await?;
    let namespace = found.namespace;
    if namespace != hint {
        found = node.ask(namespace.slot(), &question(namespace)).await?;
    }
    match found.path {
        Some(path) if found.namespace == namespace => Ok((namespace, path)),
        _ => Err(types::Error::unavailable("it is being moved: try again")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_anchor_is_told_from_a_namespace_id() {
        let anchor = Anchor { namespace: NamespaceId(7), folder: InodeId(8), seen: Seen(Millis(9)) };
        assert_eq!(anchor.to_string().parse(), Ok(anchor));
        for text in ["7", "home", "7-8-9", "folder-7-8", "folder-7-8-x", "folder-7-8-9-1"] {
            assert!(text.parse::<Anchor>().is_err(), "{text}");
        }
    }
}
