//! Rewinds part of a drive: one job for the drive's own volumes, and one for each folder that was received.

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::rewind::{
    ListRewinds, PreviewRewind, RewindAction, RewindItem, RewindJob, RewindPreview, RewindRequest,
    StartRewind, Undoing,
};
use types::{Error, ErrorKind, Millis, NamespaceId, Path, RequestId, Result};

use super::Drive;
use super::paths::above;
use crate::cluster::Cluster;
use crate::limits::{JOB_POLL_PERIOD, REWIND_LISTS_IN_FLIGHT};

/// A rewind that can be previewed and started.
#[derive(Debug)]
pub struct DriveRewind<'a> {
    cluster: &'a Cluster,
    /// Each request with the path of its namespace in the drive. Only the first must succeed.
    parts: Vec<(Path, RewindRequest)>,
    is_bucket: bool,
}

/// The jobs of one rewind, each with the path of its namespace in the drive. The first one's id names it.
#[derive(Clone, Debug)]
pub struct RewindJobs(pub Vec<(Path, RewindJob)>);

/// The namespaces that a rewind of a path concerns, each with its path in the caller's drive.
struct Reach {
    /// The top of the drive that holds the path, and the path there.
    top: NamespaceId,
    rest: Path,
    /// That drive's own shared folders.
    nested: Vec<(Path, NamespaceId)>,
    /// Other people's folders below the path.
    received: Vec<(Path, NamespaceId)>,
    is_bucket: bool,
}

impl Drive {
    /// Undoes changes at and below a path. In other people's folders below it, it undoes only those of `me`, or of the
    /// person or device that is named.
    pub async fn rewind(
        &self,
        path: &Path,
        time: Millis,
        undoing: Undoing,
        me: &str,
    ) -> Result<DriveRewind<'_>> {
        let cluster = self.top.cluster();
        let Reach { top, rest, received, is_bucket, .. } = self.reach(path).await?;
        if let Undoing::Rewind(id) = undoing {
            let undo = |(top, job): (Path, RewindJob)| {
                (top, RewindRequest { undoing: Undoing::Rewind(job.id), ..job.scope.request })
            };
            return Ok(DriveRewind {
                cluster,
                parts: self.rewind_jobs(path, id).await?.0.into_iter().map(undo).collect(),
                is_bucket,
            });
        }
        let mut parts = vec![(
            above(path, &rest),
            RewindRequest { namespace: top, path: rest, time, undoing: undoing.clone() },
        )];
        let undoing = if matches!(undoing, Undoing::Own | Undoing::Everyone) {
            Undoing::Person(me.to_owned())
        } else {
            undoing
        };
        for (at, namespace) in received {
            parts.push((at, RewindRequest { namespace, path: Path::root(), time, undoing: undoing.clone() }));
        }
        Ok(DriveRewind { cluster, parts, is_bucket })
    }

    /// The latest rewinds of the drive that holds a path, with those that members have made of its shared folders, newest
    /// first.
    pub async fn list_rewinds(&self, path: &Path) -> Result<Vec<RewindJobs>> {
        let (cluster, Reach { top, rest, nested, received, .. }) =
            (self.top.cluster(), self.reach(path).await?);
        let list = |(at, id): (Path, NamespaceId)| async move {
            let jobs = cluster.ask(id.slot(), &ListRewinds(id)).await;
            let jobs = if id == top { jobs? } else { unless_closed(jobs)?.unwrap_or_default() };
            Ok::<_, Error>(Vec::from_iter(jobs.into_iter().map(|job| (at.clone(), job))))
        };
        let list_all =
            |volumes: Vec<_>| stream::iter(volumes).map(list).buffered(REWIND_LISTS_IN_FLIGHT).try_concat();
        let own = list_all([(above(path, &rest), top)].into_iter().chain(nested).collect()).await?;
        let mut all = Vec::from_iter(own.into_iter().map(|part| RewindJobs(vec![part])));
        for (at, job) in list_all(received).await? {
            let whole = all.iter_mut().find(|jobs| jobs.first().request == job.request);
            whole.into_iter().for_each(|RewindJobs(jobs)| jobs.push((at.clone(), job.clone())));
        }
        all.sort_by_key(|jobs| std::cmp::Reverse(jobs.first().started));
        Ok(all)
    }

    /// One of those rewinds.
    pub async fn rewind_jobs(&self, path: &Path, id: u64) -> Result<RewindJobs> {
        let found = self.list_rewinds(path).await?.into_iter().find(|jobs| jobs.first().id == id);
        found.ok_or_else(|| Error::not_found(format!("rewind {id} is not among the latest of {path}")))
    }

    async fn reach(&self, path: &Path) -> Result<Reach> {
        let (drive, volumes, rest) = match self.drive_of(path).await {
            // A bucket has no folders.
            Err(e) if e.kind() == ErrorKind::Invalid => {
                return Ok(Reach {
                    top: self.top.id(),
                    rest: path.clone(),
                    nested: Vec::new(),
                    received: Vec::new(),
                    is_bucket: true,
                });
            }
            found => found?,
        };
        let (top, mut received) = (above(path, &rest), Vec::new());
        for mount in
            volumes.mounts.iter().filter(|mount| mount.volume.is_none() && mount.path.is_within(&rest))
        {
            if mount.target != drive.top.id() && received.iter().all(|(_, id)| *id != mount.target) {
                received.push((top.concat(&mount.path)?, mount.target));
            }
        }
        let nested = volumes.iter().skip(1).map(|volume| Ok((top.concat(&volume.path)?, volume.id)));
        Ok(Reach {
            top: drive.top.id(),
            nested: nested.collect::<Result<_>>()?,
            rest,
            received,
            is_bucket: volumes.is_bucket,
        })
    }
}

/// `None` for a folder that is gone, or that the caller may not change.
fn unless_closed<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(e) if matches!(e.kind(), ErrorKind::Denied | ErrorKind::NotFound) => Ok(None),
        result => result.map(Some),
    }
}

fn below(top: &Path, item: RewindItem) -> RewindItem {
    let within =
        |path: String| if top.is_root() { path } else { format!("{top}{}", path.trim_end_matches('/')) };
    let detail = if item.action == RewindAction::Move { within(item.detail) } else { item.detail };
    RewindItem { action: item.action, path: within(item.path), detail }
}

impl DriveRewind<'_> {
    /// Whether it changes objects instead of files.
    pub fn is_of_bucket(&self) -> bool {
        self.is_bucket
    }

    /// What it would change.
    pub async fn preview(&self) -> Result<RewindPreview> {
        let mut sum = RewindPreview::default();
        for (top, preview) in self.previews().await?.into_iter().map(|((top, _), preview)| (top, preview)) {
            sum.tally = sum.tally.plus(preview.tally);
            sum.items.extend(preview.items.into_iter().map(|item| below(top, item)));
        }
        sum.items.sort_by_key(|item| item.action);
        Ok(sum)
    }

    async fn previews(&self) -> Result<Vec<(&(Path, RewindRequest), RewindPreview)>> {
        let mut previews = Vec::new();
        for (at, part) in self.parts.iter().enumerate() {
            let preview =
                self.cluster.ask_slowly(part.1.namespace.slot(), &PreviewRewind(part.1.clone())).await;
            let preview = if at == 0 {
                Some(preview?)
            } else {
                unless_closed(preview).map_err(|e| e.context(&part.0))?
            };
            previews.extend(preview.map(|preview| (part, preview)));
        }
        Ok(previews)
    }

    /// Starts the jobs, which go on without the caller.
    pub async fn start(&self) -> Result<RewindJobs> {
        let (request, mut jobs) = (RequestId(self.cluster.env.random.bytes()), Vec::new());
        for (at, (top, rewind)) in self.parts.iter().enumerate() {
            let slot = rewind.namespace.slot();
            let partly = |e: Error| match at {
                0 => e,
                _ => e
                    .context(format!("the rewind has begun, but not in {top}"))
                    .because(types::reason::partly_rewound(&top)),
            };
            // Other people's folders get no record of a rewind that has nothing to do or to report there.
            if at > 0 {
                let preview =
                    unless_closed(self.cluster.ask_slowly(slot, &PreviewRewind(rewind.clone())).await);
                if preview.map_err(partly)?.is_none_or(|RewindPreview { tally, .. }| {
                    tally.change_count() + tally.of(RewindAction::Skip) + tally.of(RewindAction::Keep) == 0
                }) {
                    continue;
                }
            }
            let job = self.cluster.ask(slot, &StartRewind(rewind.clone(), request)).await.map_err(partly)?;
            jobs.push((top.clone(), job));
        }
        Ok(RewindJobs(jobs))
    }
}

impl RewindJobs {
    /// The job in the drive's own volumes.
    pub fn first(&self) -> &RewindJob {
        &self.0[0].1
    }

    /// The path that was rewound.
    pub fn path(&self) -> Path {
        let (top, job) = &self.0[0];
        top.concat(&job.scope.request.path).unwrap_or_else(|_| top.clone())
    }

    /// Whether all have ended.
    pub fn has_ended(&self) -> bool {
        self.0.iter().all(|(_, job)| job.ended.is_some())
    }

    /// The number of steps that are known to remain.
    pub fn left(&self) -> u64 {
        self.0.iter().map(|(_, job)| job.left).sum()
    }

    /// What they have done, and some of the entries that they had to skip.
    pub fn summary(&self) -> RewindPreview {
        let tally =
            self.0.iter().map(|(_, job)| job.tally).reduce(|sum, tally| sum.plus(tally)).unwrap_or_default();
        let skipped =
            self.0.iter().flat_map(|(top, job)| job.skipped.iter().map(|item| below(top, item.clone())));
        RewindPreview { tally, items: skipped.collect() }
    }

    /// Waits until all have ended.
    pub async fn finish(mut self, cluster: &Cluster) -> Result<Self> {
        for (_, job) in &mut self.0 {
            while job.ended.is_none() {
                env::time::sleep(JOB_POLL_PERIOD).await;
                let id = job.scope.request.namespace;
                let found = cluster
                    .ask(id.slot(), &ListRewinds(id))
                    .await?
                    .into_iter()
                    .find(|other| other.id == job.id);
                *job = found
                    .ok_or_else(|| Error::not_found(format!("rewind {} is no longer listed", job.id)))?;
            }
        }
        Ok(self)
    }
}
