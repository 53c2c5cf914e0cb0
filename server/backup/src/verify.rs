//! Reads backups and verifies them against the partitions' digests.

use std::ops::ControlFlow;

use bytes::Bytes;
use kv::{Batch, Durability, Kv, MemKv};
use proto::map::{ClusterMap, PartitionKind, ROOT};
use tree::Digest;
use types::{Error, FeatureLevel, Result};

use crate::file;
use crate::location::BackupLocation;
use crate::record::{self, BackupRecord, CopiedPartition};

/// Rows in key order, each with its value.
pub type Rows = Vec<(Bytes, Bytes)>;

/// Reads all rows of a backup. `Corrupt` names the damaged file, or the partition whose digest differs.
pub async fn verify(location: &dyn BackupLocation, name: &str, record: &BackupRecord) -> Result<()> {
    for partition in &record.partitions {
        partition.read(location, name, |_| Ok(ControlFlow::Continue(()))).await?;
    }
    Ok(())
}

/// The digest and the pages of one file of rows.
pub(crate) async fn read_file(
    location: &dyn BackupLocation,
    (backup, name): (&str, &str),
    kind: PartitionKind,
    level: FeatureLevel,
) -> Result<(Digest, Vec<Rows>)> {
    let with_context = |e: Error| e.context(format!("{name} of backup {backup}"));
    let bytes = location.get(backup, name).await.map_err(with_context)?;
    let decode = move || {
        let pages = file::pages(file::unwrap(bytes)?)?;
        let pairs = pages.iter().flatten().map(|(key, value)| (&key[..], &value[..]));
        Ok((tree::digest_rows(kind, level, pairs)?, pages))
    };
    env::task::blocking(decode).await.map_err(with_context)
}

/// The cluster map in a backup.
pub async fn read_map(
    location: &dyn BackupLocation,
    name: &str,
    record: &BackupRecord,
) -> Result<ClusterMap> {
    let mut map = None;
    if let Some(root) = record.partitions.iter().find(|partition| partition.id == ROOT) {
        let look = |rows: Rows| {
            map = tree::root::map_among(&rows)?;
            Ok(if map.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        };
        root.read(location, name, look).await?;
    }
    map.ok_or_else(|| Error::corrupt(format!("backup {name} has no cluster map")))
}

/// Loads the root partition's rows, which are few.
pub async fn read_root(location: &dyn BackupLocation, name: &str, record: &BackupRecord) -> Result<MemKv> {
    let root = record.partitions.iter().find(|partition| partition.id == ROOT);
    let root = root.ok_or_else(|| Error::corrupt(format!("backup {name} has no root partition")))?;
    let kv = MemKv::new(0);
    root.read(location, name, |rows| {
        let mut batch = Batch::new();
        rows.iter().for_each(|(key, value)| batch.put(key, value));
        kv.write(batch, Durability::Buffered)?;
        Ok(ControlFlow::Continue(()))
    })
    .await?;
    Ok(kv)
}

impl CopiedPartition {
    /// Yields all rows page by page. They are verified only at the end, with `Corrupt` on a mismatch.
    pub async fn read(
        &self,
        location: &dyn BackupLocation,
        backup: &str,
        mut on_page: impl FnMut(Rows) -> Result<ControlFlow<()>>,
    ) -> Result<()> {
        let mut reader = self.reader(location, backup);
        while let Some(pages) = reader.next().await? {
            for rows in pages {
                if on_page(rows)?.is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Like [`CopiedPartition::read`], file by file.
    pub(crate) fn reader<'a>(&'a self, location: &'a dyn BackupLocation, backup: &'a str) -> RowReader<'a> {
        RowReader { partition: self, location, backup, number: 0, digest: Digest::default(), row_count: 0 }
    }
}

/// A position in a partition's files.
pub struct RowReader<'a> {
    partition: &'a CopiedPartition,
    location: &'a dyn BackupLocation,
    backup: &'a str,
    number: usize,
    digest: Digest,
    row_count: u64,
}

impl RowReader<'_> {
    /// The pages of the next file; `None` once all are read and verified.
    pub async fn next(&mut self) -> Result<Option<Vec<Rows>>> {
        let Self { partition: &CopiedPartition { id, kind, level, .. }, backup, row_count, .. } = *self;
        if self.number < self.partition.files.len() {
            let name = record::rows_file(id, self.number);
            let (digest, pages) = read_file(self.location, (backup, &name), kind, level).await?;
            self.digest = self.digest.plus(digest);
            self.row_count += pages.iter().map(|rows| rows.len() as u64).sum::<u64>();
            self.number += 1;
            return Ok(Some(pages));
        }
        if (row_count, self.digest.to_bytes()) != (self.partition.row_count, self.partition.digest) {
            return Err(Error::corrupt(format!(
                "partition {id} in backup {backup} has {row_count} rows whose digest does not match the leader's"
            )));
        }
        Ok(None)
    }
}
