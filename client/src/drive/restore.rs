//! Restores from a drive's trash, into whichever volume the destination belongs to now.

use std::collections::BTreeMap;
use std::sync::Arc;

use env::mutant::Mutant;
use proto::drive::Leaving;
use proto::namespace::{Done, Entry, Expect, Mode, Op};
use types::{Error, ErrorKind, Name, Path, Result, Seq};

use super::trash::{Merge, Place, Source, named_by};
use super::volumes::{is_plain_id, is_tree_id};
use super::{Drive, Routed, TrashRow};
use crate::namespace::Namespace;

/// Whether the server has refused a whole restore because its place is outside the closed folder that it belongs in.
fn is_kept_closed(error: &Error) -> bool {
    error.reason().is_some_and(|reason| reason.id() == types::reason::deleted_in_closed(&"").id())
}

/// Finds the rows of a drive's trash by their ids.
#[derive(Debug)]
pub struct TrashRestorer<'a> {
    drive: &'a Drive,
    sources: Vec<Source>,
}

impl Drive {
    /// Prepares for looking up or restoring several rows.
    pub async fn restorer(&self) -> Result<TrashRestorer<'_>> {
        Ok(TrashRestorer { drive: self, sources: self.trash_sources(&Path::root()).await? })
    }

    /// Restores the row with an id: to `target`, or into the folder that it was in, wherever that is now.
    pub async fn restore(&self, id: u64, target: Option<Path>) -> Result<Done> {
        self.restorer().await?.restore(id, target).await
    }

    /// Takes the result of a change that was sent. If that was a restore which only a closed folder outside the drive
    /// may take, it is made there. Any other result is returned as it is.
    pub async fn finish_restore(&self, change: &Routed, done: Result<Done>) -> Result<Done> {
        match (change.returning, done) {
            (Some(id), Err(e)) if is_kept_closed(&e) => Box::pin(self.restorer().await?.follow(id, e)).await,
            (_, done) => done,
        }
    }

    /// Restores what was last deleted from a path, on its own or with a folder above it. `NotFound` if it is not in the
    /// trash; `Exists` if the path is taken.
    pub async fn bring_back(&self, path: &Path) -> Result<Done> {
        let (parent, _) = path.split_last().ok_or_else(|| Error::invalid("/ itself cannot be changed"))?;
        if let Some(found) = self.stat(path).await? {
            // This says so if it is there only as part of a deleted shared folder.
            found.volume.fetch_namespace().await?;
            return Err(Error::exists(format!(
                "{path} exists: move it away before restoring the removed entry"
            ))
            .because(types::reason::place_taken(&path)));
        }
        let restorer = TrashRestorer { drive: self, sources: self.trash_sources(&parent).await? };
        let (mut merge, mut holders) = (Merge::open(self, &restorer.sources[..1], None).await?, Vec::new());
        while let Some(row) = merge.next().await? {
            if row.path == *path {
                let row = restorer.with_parts(row).await?;
                return restorer.restore_row(&row, path).await;
            }
            holders.extend(path.is_within(&row.path).then_some(row));
        }
        for row in holders {
            if let Some(folders) = restorer.folders_above(&row, path).await? {
                return restorer.extract(&row, path, &folders).await;
            }
        }
        Err(Error::not_found(format!("the trash has no entry removed from {path}")))
    }
}

impl TrashRestorer<'_> {
    /// The row with an id, and its parts if the id stands for a tree.
    pub async fn row(&self, id: u64) -> Result<TrashRow> {
        let mut found = Vec::new();
        for (source, volume, seq) in named_by(&self.sources, id, self.drive.top.id()) {
            let (rows, _) = self.drive.read_rows(source, volume, Some(seq.next()), None, 1).await?;
            found.extend(rows.into_iter().filter(|row| row.removed.seq == seq));
        }
        match found.pop() {
            Some(_) if !found.is_empty() => {
                Err(Error::conflict("restore this from the trash of its own folder"))
            }
            Some(row) if is_tree_id(id) => self.with_parts(row).await,
            Some(row) => Ok(row),
            None => Err(Error::not_found(format!("the trash has no entry {id}: list it again"))),
        }
    }

    async fn with_parts(&self, row: TrashRow) -> Result<TrashRow> {
        if row.removed.contents.is_none_or(|contents| contents.entries > 0) {
            return Ok(row);
        }
        let (volume, seq, time) = (row.volume, row.removed.seq, row.removed.time);
        let mut merge = Merge::open(self.drive, &self.sources, Some(time)).await?;
        merge.skip_to(&Place { volume, seq, time }).await?;
        let page = self.drive.read_trash(merge, &row.path, |_| true, 1).await?;
        Ok(page
            .rows
            .into_iter()
            .find(|found| (found.volume, found.removed.seq) == (volume, seq))
            .unwrap_or(row))
    }

    /// Restores the row with an id, like [`Drive::restore`].
    pub async fn restore(&self, id: u64, target: Option<Path>) -> Result<Done> {
        let is_returning = target.is_none();
        match self.restore_in_drive(id, target).await {
            Err(e) if is_returning && is_kept_closed(&e) => Box::pin(self.follow(id, e)).await,
            done => done,
        }
    }

    async fn restore_in_drive(&self, id: u64, target: Option<Path>) -> Result<Done> {
        if let Some(change) = self.route(id, target.clone()).await? {
            return self.drive.send_one(change).await;
        }
        let row = self.row(id).await?;
        let target = match target {
            Some(target) => target,
            None => self.home_of(&row).await?,
        };
        self.restore_row(&row, &target).await
    }

    /// Restores a row into its folder, which has left the drive for a closed one, or returns the `refusal` of its old
    /// place. A folder that has left for an open one is not followed: whoever restores does not expect its readers.
    async fn follow(&self, id: u64, refusal: Error) -> Result<Done> {
        let row = self.row(id).await?;
        let source = self.sources.iter().find(|source| source.volumes.get(row.volume).is_some());
        let (Some(source), Some(dir), Some((_, name))) = (source, row.dir, row.path.split_last()) else {
            return Err(refusal);
        };
        let Some(found) = self.drive.at(source.volumes.top().id).locate(dir).await? else {
            return Err(refusal);
        };
        let drive = self.drive.at(found.namespace);
        let Some(folder) = drive.locate(dir).await?.and_then(|found| found.path) else { return Err(refusal) };
        if !drive.top.can_take_from(&drive.handle(row.volume)).await? {
            return Err(refusal);
        }
        let target = folder.join(name.clone())?;
        let there = TrashRestorer { drive: &drive, sources: Vec::new() };
        there.restore_row(&row, &target).await
    }

    /// The one change that restores the row with an id; `None` if it is a tree, which takes several. Pass its result
    /// to [`Drive::finish_restore`].
    pub async fn route(&self, id: u64, target: Option<Path>) -> Result<Option<Routed>> {
        if is_tree_id(id) {
            return Ok(None);
        }
        let returning = target.is_none().then_some(id);
        let mut change = self.route_row(id, target).await?;
        change.returning = returning;
        Ok(Some(change))
    }

    async fn route_row(&self, id: u64, target: Option<Path>) -> Result<Routed> {
        let is_plain = self.sources.len() == 1 && self.sources[0].volumes.is_plain();
        let row = match is_plain && is_plain_id(id) && target.is_none() {
            true => None,
            false => match self.row(id).await {
                // A retry is answered only if it is the same request.
                Err(e) if e.kind() == ErrorKind::NotFound && is_plain_id(id) => None,
                row => Some(row?),
            },
        };
        let Some(row) = row else {
            let op = Op::RestoreRemoved { removed: Seq(id), target };
            return Ok(Routed::new(self.drive.top.clone(), op, Vec::new()));
        };
        let path = match &target {
            Some(target) => target.clone(),
            None => self.home_of(&row).await?,
        };
        let (volume, inner) = self.drive.resolve_entry(&path).await?;
        if target.is_none()
            && volume.id() == row.volume
            && (row.dir.is_none() || row.volume == self.drive.top.id())
        {
            let op = Op::RestoreRemoved { removed: row.removed.seq, target: None };
            return Ok(Routed::new(volume, op, vec![(inner, path)]));
        }
        self.route_to(&row, (volume, inner), &path).await
    }

    /// Where a row returns to: into the folder that it was in, or to its old path if that folder is gone.
    async fn home_of(&self, row: &TrashRow) -> Result<Path> {
        let source = self.sources.iter().find(|source| source.volumes.get(row.volume).is_some());
        let (Some(source), Some(dir), Some((_, name))) = (source, row.dir, row.path.split_last()) else {
            return Ok(row.path.clone());
        };
        match self.drive.at(source.volumes.top().id).locate(dir).await?.and_then(|found| found.path) {
            Some(folder) => source.top.concat(&folder)?.join(name.clone()),
            None => Ok(row.path.clone()),
        }
    }

    async fn route_to(
        &self,
        row: &TrashRow,
        (volume, inner): (Arc<Namespace>, Path),
        path: &Path,
    ) -> Result<Routed> {
        let (removed, paths) = (row.removed.seq, vec![(inner.clone(), path.clone())]);
        let op = if volume.id() == row.volume {
            Op::RestoreRemoved { removed, target: Some(inner) }
        } else if volume.can_take_from(&self.drive.handle(row.volume)).await? {
            Op::MoveFrom {
                from: row.volume,
                source: Leaving::Removed(removed),
                target: inner,
                replace: Expect::Absent,
            }
        } else {
            return Err(Error::conflict(format!(
                "{} cannot be restored to {path}, which is in another shared folder: restore it elsewhere, then move it",
                row.path
            )).because(types::reason::restore_elsewhere()));
        };
        Ok(Routed::new(volume, op, paths))
    }

    /// Restores a row and then its parts.
    async fn restore_row(&self, row: &TrashRow, target: &Path) -> Result<Done> {
        let drive = self.drive;
        let done =
            drive.send_one(self.route_to(row, drive.resolve_entry(target).await?, target).await?).await?;
        let partly = |e: Error| {
            e.context(format!("{target} is only partly restored, and the rest is still in the trash"))
                .because(types::reason::partly_restored(target))
        };
        self.restore_parts(row, target).await.map(|()| done).map_err(partly)
    }

    /// It takes one level at a time, since a part may be a shared folder.
    async fn restore_parts(&self, row: &TrashRow, target: &Path) -> Result<()> {
        let drive = self.drive;
        let mut levels = BTreeMap::<usize, BTreeMap<Path, Vec<(&TrashRow, Name)>>>::new();
        for part in &row.parts {
            let path = target.concat(&part.path.below(&row.path).expect("a part is below its row"))?;
            let (parent, name) = path.split_last().expect("a part is below its row");
            levels
                .entry(parent.names().len())
                .or_default()
                .entry(parent)
                .or_default()
                .push((part, name.clone()));
        }
        for folders in levels.into_values() {
            let mut changes = Vec::new();
            for (parent, parts) in folders {
                let (volume, inner) = drive.resolve(&parent).await?;
                for (part, name) in parts {
                    let (inner, path) = (inner.join(name.clone())?, parent.join(name)?);
                    changes.push(self.route_to(part, (volume.clone(), inner), &path).await?);
                }
            }
            drive.send_all(changes).await?.into_iter().try_for_each(|result| result.map(drop))?;
        }
        Ok(())
    }

    /// A deleted folder and those in it that lead to the entry that was at a path; `None` if it has no such entry.
    async fn folders_above(&self, row: &TrashRow, path: &Path) -> Result<Option<Vec<Entry>>> {
        let mut folders = Vec::new();
        let (mut entry, mut dir, mut shared) = (row.removed.entry.clone(), Path::root(), None);
        for name in &path.names()[row.path.names().len()..] {
            if let Some(id) = entry.mount() {
                (dir, shared) =
                    (Path::root(), self.sources[0].volumes.get(id).map(|_| self.drive.handle(id)));
            }
            let inner = dir.join(name.clone())?;
            let found = match &shared {
                Some(volume) if entry.is_folder() => volume.stat(&inner).await?,
                None if entry.is_dir() => {
                    self.drive.handle(row.volume).find_removed(row.removed.seq, &dir, name).await?
                }
                _ => None,
            };
            let Some(found) = found else { return Ok(None) };
            folders.push(std::mem::replace(&mut entry, found));
            dir = inner;
        }
        Ok(Some(folders))
    }

    /// Takes one entry out of a deleted folder, and leaves the rest in the trash. Within one volume that is one command.
    async fn extract(&self, row: &TrashRow, path: &Path, folders: &[Entry]) -> Result<Done> {
        let drive = self.drive;
        let (volume, inner) = drive.resolve_entry(&row.path).await?;
        let occupant = volume.stat(&inner).await?;
        let Source { top, volumes, .. } = &self.sources[0];
        let is_inside = |mount: &proto::drive::DriveMount| {
            top.concat(&mount.path).is_ok_and(|mount| mount.is_within(&row.path))
        };
        let closed =
            volumes.mounts.iter().filter(|mount| mount.is_closed && !Mutant::RestoreByName.is_planted());
        if let Some(closed) = closed
            .flat_map(|mount| top.concat(&mount.path))
            .find(|closed| closed.is_within(&row.path) && path.is_within(closed) && path != closed)
        {
            return Err(Error::conflict(format!(
                "{path} was in a closed folder, and others could read it without that: restore {closed}"
            )));
        }
        if volume.id() == row.volume && !volumes.mounts.iter().any(is_inside) {
            let wanted = inner.concat(&path.below(&row.path).expect("the row holds the path"))?;
            let ops = volume.extraction(&wanted, (&inner, folders), row.removed.seq, occupant.is_some())?;
            let results = volume.apply_all(Mode::Atomic, ops).await?;
            return crate::restore::outcome(results);
        }
        let mut last = None;
        for op in drive.top.extraction(path, (&row.path, folders), row.removed.seq, occupant.is_some())? {
            let change = match op {
                Op::RestoreRemoved { .. } => {
                    self.route_to(row, (volume.clone(), inner.clone()), &row.path).await
                }
                op => drive.route(op, drive).await,
            };
            let has_begun = last.is_some();
            let partly = |e: Error| match has_begun {
                true => e
                    .context(format!("the restore has stopped halfway, so look at and beside {}", row.path))
                    .because(types::reason::partly_restored(&row.path)),
                false => e,
            };
            last = Some(drive.send_one(change.map_err(partly)?).await.map_err(partly)?);
        }
        Ok(last.expect("an extraction has several steps"))
    }
}
