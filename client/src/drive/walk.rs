//! Walks a tree through its shared folders.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::join_all;
use proto::namespace::{Entry, HIDDEN_DIR, Kind};
use types::{ErrorKind, Name, NamespaceId, Path, Result};

use super::Drive;
use crate::limits::DRIVE_READ_COUNT_MAX;
use crate::namespace::Namespace;

/// What an entry is to the people who use it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// A folder, shared or not.
    Folder,
    /// A file with versions.
    File,
    /// A symbolic link that a user made.
    Symlink,
}

/// An entry of a drive.
#[derive(Clone, Debug)]
pub struct DriveEntry {
    /// Its path in the drive.
    pub path: Path,
    /// The volume of the folder that lists it.
    pub volume: Arc<Namespace>,
    /// Its path in that volume.
    pub inner_path: Path,
    stored: Entry,
}

impl DriveEntry {
    pub(super) fn new(path: Path, (volume, inner_path): (Arc<Namespace>, Path), stored: Entry) -> Self {
        Self { path, volume, inner_path, stored }
    }

    /// What it is.
    pub fn kind(&self) -> EntryKind {
        match self.stored.kind {
            _ if self.stored.is_folder() => EntryKind::Folder,
            Kind::Symlink => EntryKind::Symlink,
            _ => EntryKind::File,
        }
    }

    /// The entry as its volume stores it, for its attributes. Only [`DriveEntry::kind`] knows a shared folder.
    pub fn stored(&self) -> &Entry {
        &self.stored
    }
}

/// An entry that a walk has yet to return.
#[derive(Debug)]
struct Pending {
    entry: DriveEntry,
    /// The volumes on the way to it. Two homes that are mounted in each other would otherwise be walked without end.
    above: Arc<[NamespaceId]>,
    children: Option<Vec<Pending>>,
}

/// Returns each folder before its entries, and those by name. A shared folder that the caller cannot enter is empty.
#[derive(Debug)]
pub struct Walk {
    drive: Drive,
    stack: Vec<Pending>,
    skips_hidden: bool,
    unlisted: BTreeMap<Path, &'static str>,
}

impl Drive {
    /// Walks an entry and everything below it.
    pub fn walk(&self, top: DriveEntry) -> Walk {
        let above = [top.volume.id()].into();
        Walk {
            drive: self.clone(),
            stack: vec![Pending { entry: top, above, children: None }],
            skips_hidden: false,
            unlisted: BTreeMap::new(),
        }
    }
}

impl Walk {
    /// Leaves out the files that clients keep for themselves, such as the losing sides of conflicts.
    pub fn without_hidden(self) -> Self {
        Self { skips_hidden: true, ..self }
    }

    /// The next entry; `None` at the end.
    pub async fn next(&mut self) -> Result<Option<DriveEntry>> {
        let is_unlisted =
            |pending: &Pending| pending.children.is_none() && pending.entry.kind() == EntryKind::Folder;
        if self.stack.last().is_some_and(is_unlisted) {
            // The folders that come next are listed at the same time.
            let near = self.stack.iter().enumerate().rev().take(DRIVE_READ_COUNT_MAX);
            let near =
                Vec::from_iter(near.filter(|(_, pending)| is_unlisted(pending)).map(|(index, _)| index));
            let listed = join_all(near.iter().map(|index| self.list(&self.stack[*index]))).await;
            for (index, children) in near.into_iter().zip(listed) {
                let (pending, children) = (&mut self.stack[index], children?);
                self.unlisted.extend(children.as_ref().err().map(|why| (pending.entry.path.clone(), *why)));
                pending.children = Some(children.unwrap_or_default());
            }
        }
        let Some(Pending { entry, children, .. }) = self.stack.pop() else { return Ok(None) };
        self.stack.extend(children.into_iter().flatten().rev());
        Ok(Some(entry))
    }

    /// Why a folder that the walk has returned only looks empty, if it does.
    pub fn why_unlisted(&self, folder: &Path) -> Option<&'static str> {
        self.unlisted.get(folder).copied()
    }

    /// All remaining entries.
    pub async fn collect(mut self) -> Result<Vec<DriveEntry>> {
        let mut all = Vec::new();
        while let Some(entry) = self.next().await? {
            all.push(entry);
        }
        Ok(all)
    }

    /// A folder's entries, or why they are left out.
    async fn list(
        &self,
        Pending { entry: folder, above, .. }: &Pending,
    ) -> Result<Result<Vec<Pending>, &'static str>> {
        let mount = folder.stored.mount();
        let (volume, dir, above) = match mount {
            Some(id) if above.contains(&id) => return Ok(Err("the folder leads back to one above it")),
            Some(id) => (self.drive.handle(id), Path::root(), above.iter().copied().chain([id]).collect()),
            None => (folder.volume.clone(), folder.inner_path.clone(), above.clone()),
        };
        let entries = match volume.list_whole_dir(&dir).await {
            Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Denied) && mount.is_some() => {
                return Ok(Err("you cannot open this folder"));
            }
            Err(e) if e.kind() == ErrorKind::NotFound => {
                return Ok(Err("the folder was moved or removed meanwhile"));
            }
            entries => entries?,
        };
        let child = |stored: Entry| {
            let name = Name::parse(&stored.name)?;
            let entry =
                DriveEntry::new(folder.path.join(name.clone())?, (volume.clone(), dir.join(name)?), stored);
            Ok(Pending { entry, above: above.clone(), children: None })
        };
        entries
            .into_iter()
            .filter(|entry| !self.skips_hidden || entry.name != HIDDEN_DIR)
            .map(child)
            .collect::<Result<_>>()
            .map(Ok)
    }
}
