//! Copies files from a past state into a new folder of the running cluster.

use std::sync::Arc;

use client::{Blocks, Namespace, Uploader};
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::archive::ArchiveTaskDone;
use proto::namespace::{Attributes, Expect, Kind, NewContent, Op};
use proto::quotas::FetchQuota;
use types::{Error, Millis, Name, NamespaceId, Path, Result};

use super::files::{ArchivedEntry, ArchivedFiles};
use super::objects::Archive;
use super::recovery::RecoveryGoal;
use super::site::ArchiverSite;
use super::timeline::Timeline;
use crate::limits::{COMMIT_WEIGHT_MAX, RECOVERED_FILES_IN_FLIGHT};

pub async fn recover(
    site: &ArchiverSite,
    archive: &Archive,
    (id, path): (NamespaceId, &Path),
    time: Millis,
) -> Result<ArchiveTaskDone> {
    let target = Arc::new(Namespace::of(site.cluster.clone(), id));
    let goal = RecoveryGoal { time: Some(time), ..RecoveryGoal::default() };
    let top = path.clone();
    let measure = move |files: &Arc<ArchivedFiles>| {
        if files.is_bucket(id)? {
            return Err(Error::invalid(
                "this is a bucket: read its objects out with `cloudsync admin archive get`",
            ));
        }
        files.walk(id, &top)?.map(|entry| entry.map(|entry| entry.size)).sum()
    };
    let timeline = Timeline::open(archive).await?;
    let (files, wanted) =
        ArchivedFiles::open((&timeline, &site.scratch), goal, &site.unlock, measure).await?;
    let (time, entries) = (files.recovery().then.time, files.walk(id, path)?);
    if let Some(left) = site
        .cluster
        .ask(id.slot(), &FetchQuota { namespace: id, wanted })
        .await?
        .bytes
        .filter(|left| *left < wanted)
    {
        let advice = "raise it with `cloudsync admin user quota`, or recover less";
        return Err(Error::conflict(format!(
            "this needs {wanted} bytes, and the quota has {left} left: {advice}"
        )));
    }
    let folder = free_folder(&target, time).await?;
    let attributes = Attributes::at(site.cluster.env.clock.agreed().into());
    target.apply(Op::Mkdir { path: folder.clone(), parents: false, attributes }, 0).await?;
    let blocks = Arc::new(Blocks::new(site.cluster.clone()));
    let uploader = Uploader::new(site.cluster.clone(), target.clone(), blocks, Arc::default());
    let copy = Copy { files, target, uploader, folder: folder.clone() };
    // A folder exists before its entries are started.
    let started = stream::iter(entries).and_then(|entry| copy.make_folder(entry));
    let sizes = started.map_ok(|entry| copy.write(entry)).try_buffer_unordered(RECOVERED_FILES_IN_FLIGHT);
    let add = async |(files, bytes), size: Option<u64>| {
        Ok(size.map_or((files, bytes), |size| (files + 1, bytes + size)))
    };
    let counted = sizes.boxed().try_fold((0, 0), add).await;
    let (files, bytes) = counted.map_err(|e| e.context(format!("{folder} is incomplete")))?;
    Ok(ArchiveTaskDone::Recovered { time, folder, files, bytes })
}

async fn free_folder(namespace: &Namespace, time: Millis) -> Result<Path> {
    let time = jiff::Timestamp::from_millisecond(time.0 as i64).map_err(|e| Error::invalid(e.to_string()))?;
    let name = time.strftime("Recovered %Y-%m-%d %H-%M-%S UTC").to_string();
    for number in 1.. {
        let path = Path::root().join(Name::parse(&if number == 1 {
            name.clone()
        } else {
            format!("{name} ({number})")
        })?)?;
        if namespace.stat(&path).await?.is_none() {
            return Ok(path);
        }
    }
    unreachable!("some name is free")
}

struct Copy {
    files: Arc<ArchivedFiles>,
    target: Arc<Namespace>,
    uploader: Uploader,
    folder: Path,
}

impl Copy {
    fn path_of(&self, entry: &ArchivedEntry) -> Result<Path> {
        self.folder.concat(&Path::parse(&format!("/{}", entry.path))?)
    }

    async fn make_folder(&self, entry: ArchivedEntry) -> Result<ArchivedEntry> {
        if entry.kind == Kind::Dir {
            let op = Op::Mkdir {
                path: self.path_of(&entry)?,
                parents: true,
                attributes: entry.attributes.clone(),
            };
            self.target.apply(op, entry.path.len()).await?;
        }
        Ok(entry)
    }

    /// Returns the size of a file.
    async fn write(&self, entry: ArchivedEntry) -> Result<Option<u64>> {
        let (path, attributes) = (self.path_of(&entry)?, entry.attributes.clone());
        match entry.kind {
            Kind::Dir => Ok(None),
            Kind::Symlink => {
                let content = NewContent::Symlink { target: entry.target };
                let op = Op::CommitVersion { path, expect: Expect::Absent, content, attributes };
                self.target.apply(op, entry.path.len()).await.map(|_| None)
            }
            Kind::File => {
                let stored = self.uploader.store_stream(entry.size, self.files.read(&entry)).await;
                let (manifest, receipts) = stored.map_err(|e| e.context(&entry.path))?;
                let op = Op::CommitVersion {
                    path,
                    expect: Expect::Absent,
                    content: NewContent::File { manifest, receipts },
                    attributes,
                };
                let weight = entry.path.len() + entry.size.min(COMMIT_WEIGHT_MAX) as usize;
                self.target.apply(op, weight).await.map(|_| Some(entry.size))
            }
        }
    }
}
