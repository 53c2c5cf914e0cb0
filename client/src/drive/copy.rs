//! Copies a folder. The copy is an ordinary folder, whatever is shared in the original, and no content moves.

use futures::stream::{self, StreamExt};
use proto::namespace::{Done, Expect, Op};
use types::{Error, Path, Result};

use super::{Drive, DriveEntry, EntryKind, Routed, reword};
use crate::limits::COPY_FILE_COUNT_MAX;

/// The result of copying a folder.
#[derive(Debug)]
pub struct Copied {
    /// The new folder.
    pub top: Done,
    /// The number of entries that were copied, the folder included.
    pub count: u64,
    /// Why others were not.
    pub failures: Vec<Error>,
}

impl Drive {
    /// Copies a folder to a path of `to` that must be free.
    pub async fn copy_folder(&self, source: DriveEntry, to: &Drive, target: &Path) -> Result<Copied> {
        let top = source.path.clone();
        if self.top.id() == to.top.id() && target.is_within(&top) {
            return Err(Error::invalid(format!("{top} cannot be copied into itself ({target})")));
        }
        let (volume, inner) = to.resolve_entry(target).await?;
        if volume.look_for(&inner).await.map_err(|e| reword(e, &inner, target))?.is_some() {
            return Err(Error::exists(format!("{target} exists: choose another name")));
        }
        let (mut local, mut others) = (Vec::new(), Vec::new());
        for entry in self.walk(source).without_hidden().collect().await? {
            let below = entry.path.below(&top).expect("a walk stays below its top");
            let path = inner.concat(&below)?;
            let paths = vec![(path.clone(), target.concat(&below)?)];
            let op = match entry.kind() {
                EntryKind::Folder => {
                    Op::Mkdir { path, parents: false, attributes: entry.stored().attributes.clone() }
                }
                _ if entry.volume.id() == volume.id() => {
                    Op::Copy { source: entry.inner_path, version: None, target: path, expect: Expect::Absent }
                }
                _ => {
                    others.push((entry, path));
                    continue;
                }
            };
            local.push(Routed::new(volume.clone(), op, paths));
        }
        let top = self.send_one(local.remove(0)).await?;
        let mut results = self.send_all(local).await?;
        let copies = stream::iter(others).map(|(entry, path)| {
            let volume = &volume;
            async move {
                volume
                    .copy_from(
                        &self.blocks,
                        (&entry.volume, &entry.inner_path, None),
                        (&path, Expect::Absent),
                    )
                    .await
            }
        });
        results.extend(copies.buffer_unordered(COPY_FILE_COUNT_MAX).collect::<Vec<_>>().await);
        let count = 1 + results.iter().flatten().count() as u64;
        Ok(Copied { top, count, failures: results.into_iter().filter_map(Result::err).collect() })
    }
}
