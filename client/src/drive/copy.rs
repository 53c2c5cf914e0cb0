//! Copies a folder. No content moves. A closed folder's copy is closed, and any other is an ordinary folder.

use std::sync::Arc;

use env::mutant::Mutant;
use futures::stream::{self, StreamExt};
use proto::namespace::{Done, Expect, Op};
use proto::quotas::FetchQuota;
use types::{Error, NamespaceId, Path, Result};

use super::{Drive, DriveEntry, EntryKind, Routed, reword};
use crate::limits::COPY_FILE_COUNT_MAX;
use crate::namespace::Namespace;
use crate::upload::quota_exceeded;

/// The result of copying a folder.
#[derive(Debug)]
pub struct Copied {
    /// The new folder.
    pub top: Done,
    /// The number of entries that were copied, the folder included.
    pub count: u64,
    /// Why others were not.
    pub failures: Vec<Error>,
    /// The folders that were left out because they are closed to the caller.
    pub closed: Vec<Path>,
}

/// What goes into one volume: a folder, which is closed like another if one is named, and what is below it.
struct Part {
    like: Option<NamespaceId>,
    entries: Vec<DriveEntry>,
}

/// A part whose folders exist.
struct Made {
    top: Done,
    folder_count: u64,
    volume: Arc<Namespace>,
    /// Each with its path in the volume and in the drive.
    files: Vec<(DriveEntry, Path, Path)>,
}

impl Drive {
    /// Copies a folder to a path of `to` that must be free, and whose quota must have room for it.
    /// A folder in it that is closed to the caller is left out.
    pub async fn copy_folder(&self, source: DriveEntry, to: &Drive, target: &Path) -> Result<Copied> {
        let top = source.path.clone();
        if self.top.id() == to.top.id() && target.is_within(&top) {
            return Err(Error::invalid(format!("{top} cannot be copied into itself ({target})"))
                .because(types::reason::into_itself()));
        }
        if source.stored().is_closed() {
            return Err(Error::denied(format!("{top} is closed to you: ask its members for a copy"))
                .because(types::reason::closed(&top)));
        }
        let (volume, inner) = to.resolve_entry(target).await?;
        if volume.look_for(&inner).await.map_err(|e| reword(e, &inner, target))?.is_some() {
            return Err(Error::exists(format!("{target} exists: choose another name"))
                .because(types::reason::name_taken(&target)));
        }
        let (closed, open): (Vec<_>, Vec<_>) = self
            .walk(source)
            .without_hidden()
            .collect()
            .await?
            .into_iter()
            .partition(|it| it.stored().is_closed());
        check_room(&volume, &open).await?;
        // All folders come first, so that one which is refused leaves no file with the target's readers.
        let mut made = Vec::<Made>::new();
        for part in self.parts_of(open).await? {
            let below = part.entries[0].path.below(&top).expect("a walk stays below its top");
            if let Err(e) = self.make_folders(part, (to, &target.concat(&below)?), &mut made).await {
                if let Some(Made { top: Done { inode, namespace: None, .. }, .. }) = made.first() {
                    let (path, expect) = (target.clone(), Expect::Inode(*inode));
                    let removed = to.apply(Op::Remove { path, expect, recursive: true }).await;
                    removed.map_err(|_| e.clone().context(format!("{target} has only empty folders")))?;
                }
                return Err(e);
            }
        }
        let (top, mut count, mut failures) = (made[0].top, 0, Vec::new());
        for part in made {
            count += part.folder_count;
            let partly = |e: Error| {
                e.context(format!("{target} is only partly copied, so remove it first"))
                    .because(types::reason::partly_copied(target))
            };
            for result in self.copy_files(part).await.map_err(partly)? {
                match result {
                    Ok(_) => count += 1,
                    Err(e) => failures.push(e),
                }
            }
        }
        Ok(Copied { top, count, failures, closed: closed.into_iter().map(|entry| entry.path).collect() })
    }

    /// Outer parts come first.
    async fn parts_of(&self, entries: Vec<DriveEntry>) -> Result<Vec<Part>> {
        let mut parts = Vec::<Part>::new();
        for entry in entries {
            let like = self.closed_at(&entry).await?;
            match parts.iter_mut().rfind(|part| entry.path.is_within(&part.entries[0].path)) {
                Some(part) if like.is_none() => part.entries.push(entry),
                _ => parts.push(Part { like, entries: vec![entry] }),
            }
        }
        Ok(parts)
    }

    /// The closed folder that an entry is at its own place.
    async fn closed_at(&self, entry: &DriveEntry) -> Result<Option<NamespaceId>> {
        let Some(id) = entry.stored().mount().filter(|_| !Mutant::CopyOpens.is_planted()) else {
            return Ok(None);
        };
        let nested = self.nested_below(entry.volume.id(), &entry.inner_path).await?;
        Ok(nested.iter().any(|mount| mount.target == id && mount.is_closed).then_some(id))
    }

    /// Adds to `made` as soon as the part's top exists.
    async fn make_folders(
        &self,
        Part { like, mut entries }: Part,
        (to, target): (&Drive, &Path),
        made: &mut Vec<Made>,
    ) -> Result<()> {
        let folder = entries.remove(0);
        let ((outer, path), attributes) =
            (to.resolve_entry(target).await?, folder.stored().attributes.clone());
        let paths = vec![(path.clone(), target.clone())];
        let op = match like {
            Some(like) => Op::MkdirClosed { path: path.clone(), like, attributes },
            None => Op::Mkdir { path: path.clone(), parents: false, attributes },
        };
        let top = self.send_one(Routed::new(outer.clone(), op, paths)).await?;
        // By its id, since another folder may take its name.
        let (volume, inner) = top.namespace.map_or((outer, path), |id| (to.handle(id), Path::root()));
        let (mut folders, mut files) = (Vec::new(), Vec::new());
        for entry in entries {
            let below = entry.path.below(&folder.path).expect("a walk stays below its top");
            let (path, shown) = (inner.concat(&below)?, target.concat(&below)?);
            if entry.kind() == EntryKind::Folder {
                let attributes = entry.stored().attributes.clone();
                let op = Op::Mkdir { path: path.clone(), parents: false, attributes };
                folders.push(Routed::new(volume.clone(), op, vec![(path, shown)]));
            } else {
                files.push((entry, path, shown));
            }
        }
        made.push(Made { top, folder_count: 1 + folders.len() as u64, volume, files });
        self.send_all(folders).await?.into_iter().try_for_each(|result| result.map(drop))
    }

    async fn copy_files(&self, Made { volume, files, .. }: Made) -> Result<Vec<Result<Done>>> {
        let (local, others): (Vec<_>, Vec<_>) =
            files.into_iter().partition(|(entry, ..)| entry.volume.id() == volume.id());
        let local = Vec::from_iter(local.into_iter().map(|(entry, path, shown)| {
            let (source, target) = (entry.inner_path, path.clone());
            let op = Op::Copy { source, version: None, target, expect: Expect::Absent };
            Routed::new(volume.clone(), op, vec![(path, shown)])
        }));
        let mut results = self.send_all(local).await?;
        let copies = stream::iter(others).map(|(entry, path, _)| {
            let volume = &volume;
            async move {
                let source = (&*entry.volume, &entry.inner_path, None);
                volume.copy_from(&self.blocks, source, (&path, Expect::Absent)).await
            }
        });
        results.extend(copies.buffer_unordered(COPY_FILE_COUNT_MAX).collect::<Vec<_>>().await);
        Ok(results)
    }
}

/// Refuses files that a volume's quota has no room for. Any other failure is left to the copy.
async fn check_room(volume: &Namespace, entries: &[DriveEntry]) -> Result<()> {
    let files = entries.iter().filter(|entry| entry.kind() == EntryKind::File);
    let (namespace, wanted) = (volume.id(), files.map(|file| file.stored().size).sum::<u64>());
    if wanted == 0 {
        return Ok(());
    }
    let room = volume.cluster().ask(namespace.slot(), &FetchQuota { namespace, wanted }).await;
    match room.ok().and_then(|room| room.bytes) {
        Some(left) if left < wanted => Err(quota_exceeded(wanted, left)),
        _ => Ok(()),
    }
}
