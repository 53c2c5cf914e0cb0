//! Copies a bucket's index files into the cluster and back, so that its next owner need not read every file again.
//!
//! The files are copied as they are, encrypted. A checkpoint that two owners have mixed up fails its checksums, and
//! the bucket is rebuilt.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use client::{Blocks, Cluster, Download, FileState, Namespace, Uploader};
use env::task::blocking;
use env::{File, OpenMode};
use futures::{Stream, TryStreamExt, stream};
use proto::catalog::name_slot;
use proto::indexing::{CHECKPOINTS, OpenCheckpoints};
use proto::namespace::{Attributes, Expect, Op};
use proto::retention::{Retention, RetentionChange};
use types::{Name, NamespaceId, NamespaceName, Path, Result, Slot};

use crate::bucket::BucketId;
use crate::directory::SealedDirectory;
use crate::limits::FILE_READ_SIZE;
use crate::shard::{Shard, ShardSnapshot};

/// An index needs neither old versions nor deleted files.
const KEEP_NOTHING: Retention =
    Retention { every_ms: 0, hourly_ms: 0, daily_ms: 0, weekly_ms: 0, newest_count: 1, trash_ms: Some(0) };

/// The checkpoints of all buckets.
#[derive(Clone)]
pub struct Checkpoints {
    pub cluster: Arc<Cluster>,
    pub blocks: Arc<Blocks>,
}

impl Checkpoints {
    /// Replaces an index's checkpoint with its last commit, uploading only the new files. Without `create`, only an
    /// existing one is replaced, so that it does not keep deleted text.
    pub async fn save(&self, bucket: BucketId, name: &str, shard: Arc<Shard>, create: bool) -> Result<()> {
        let Some(namespace) = self.open(create).await? else { return Ok(()) };
        if !create && namespace.stat(&path_of(bucket, name)?).await?.is_none() {
            return Ok(());
        }
        if self.cluster.fetch_retention(namespace.id()).await?.own != Some(KEEP_NOTHING) {
            self.cluster.set_retention(namespace.id(), RetentionChange::Policy(Some(KEEP_NOTHING))).await?;
        }
        let (dir, attributes) = (path_of(bucket, name)?, Attributes::default());
        namespace
            .apply(Op::Mkdir { path: dir.clone(), parents: true, attributes: attributes.clone() }, 0)
            .await?;
        let old = namespace.list_whole_dir(&dir).await?;
        let state = |name: &str| old.iter().find(|entry| entry.name == name).cloned();

        let ShardSnapshot { files, manifests } = blocking(move || shard.snapshot()).await?;
        let uploader =
            Uploader::new(self.cluster.clone(), namespace.clone(), self.blocks.clone(), Arc::default());
        let mut kept = BTreeSet::new();
        for (name, file) in files {
            // A segment's name is random and its files never change, but two owners may name their deletions alike.
            if state(&name).is_none() || name.ends_with(".del") {
                let (path, there) = (dir.join(Name::parse(&name)?)?, state(&name));
                let there = there.map_or(FileState::Absent, FileState::Present);
                Box::pin(uploader.upload_stream(parts_of(file), &path, &there, attributes.clone())).await?;
            }
            kept.insert(name);
        }
        for (name, bytes) in manifests {
            let (path, there) =
                (dir.join(Name::parse(name)?)?, state(name).map_or(FileState::Absent, FileState::Present));
            let source = stream::iter([Ok(Bytes::from(bytes))]);
            Box::pin(uploader.upload_stream(source, &path, &there, attributes.clone())).await?;
            kept.insert(name.to_owned());
        }
        for entry in old.iter().filter(|entry| !kept.contains(&entry.name)) {
            let path = dir.join(Name::parse(&entry.name)?)?;
            namespace
                .apply(Op::Remove { path, expect: Expect::Inode(entry.inode), recursive: false }, 0)
                .await?;
        }
        Ok(())
    }

    /// Downloads an index's checkpoint into an empty directory; false if there is none.
    pub async fn restore(&self, bucket: BucketId, name: &str, directory: &SealedDirectory) -> Result<bool> {
        let Some(namespace) = self.open(false).await? else { return Ok(false) };
        let dir = path_of(bucket, name)?;
        if namespace.stat(&dir).await?.is_none() {
            return Ok(false);
        }
        let (entries, storage) = (namespace.list_whole_dir(&dir).await?, directory.storage.clone());
        let size = entries.iter().map(|entry| entry.size).sum();
        blocking(move || storage.check_space(size)).await?;
        // In name order, so `meta.json` is last and an interrupted download leaves no index.
        for entry in entries {
            let opened = namespace.open_version(&dir.join(Name::parse(&entry.name)?)?, None).await?;
            let range = 0..opened.version.size;
            let download = Download::open(self.blocks.clone(), opened, range.clone()).await?;
            let (disk, local) = (directory.storage.disk.clone(), directory.path.clone());
            let create = move || {
                Ok(disk
                    .create_dir_durably(&local)
                    .and_then(|()| disk.open(&local.join(entry.name), OpenMode::CreateNew))?)
            };
            let (file, mut offset) = (blocking(create).await?, 0);
            let mut parts = std::pin::pin!(download.read(range));
            while let Some(part) = parts.try_next().await? {
                let (file, at) = (file.clone(), offset);
                offset += part.len() as u64;
                blocking(move || Ok(file.write_at(&[&part], at)?)).await?;
            }
            blocking(move || Ok(file.sync_data()?)).await?;
        }
        Ok(true)
    }

    /// Whether this namespace holds the checkpoints.
    pub async fn is_own_namespace(&self, namespace: NamespaceId) -> Result<bool> {
        Ok(namespace.slot() == slot()? && self.open(false).await?.is_some_and(|own| own.id() == namespace))
    }

    async fn open(&self, create: bool) -> Result<Option<Arc<Namespace>>> {
        let id = self.cluster.ask(slot()?, &OpenCheckpoints { create }).await?;
        Ok(id.map(|id| Arc::new(Namespace::of(self.cluster.clone(), id))))
    }
}

fn slot() -> Result<Slot> {
    Ok(name_slot(&NamespaceName::parse(CHECKPOINTS)?))
}

fn path_of(bucket: BucketId, name: &str) -> Result<Path> {
    Path::parse(&format!("/{bucket}/{name}"))
}

fn parts_of(file: Arc<dyn File>) -> impl Stream<Item = Result<Bytes>> + Send {
    stream::try_unfold(0, move |offset| {
        let file = file.clone();
        blocking(move || {
            let mut part = vec![0; FILE_READ_SIZE.min(file.len()?.saturating_sub(offset) as usize)];
            file.read_exact_at(&mut part, offset)?;
            let next = offset + part.len() as u64;
            Ok((next > offset).then(|| (Bytes::from(part), next)))
        })
    })
}
