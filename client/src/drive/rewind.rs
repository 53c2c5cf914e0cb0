//! Rewinds part of a drive: one job for the drive's own volumes, and one for each folder that was received.

use proto::rewind::{
    ListRewinds, PreviewRewind, RewindAction, RewindItem, RewindJob, RewindPreview, RewindRequest,
    StartRewind, Undoing,
};
use types::{Error, ErrorKind, Millis, NamespaceId, Path, RequestId, Result};

use super::Drive;
use super::paths::above;
use crate::cluster::Cluster;
use crate::limits::JOB_POLL_PERIOD;

/// A rewind that can be previewed and started.
#[derive(Debug)]
pub struct DriveRewind<'a> {
    cluster: &'a Cluster,
    /// Each request with the path of its namespace in the drive. Only the first must succeed.
    parts: Vec<(Path, RewindRequest)>,
}

/// The jobs of one rewind, each with the path of its namespace in the drive. The first one's id names it.
#[derive(Clone, Debug)]
pub struct RewindJobs(pub Vec<(Path, RewindJob)>);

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
        let (cluster, (top, rest, received)) = (self.top.cluster(), self.split_at_received(path).await?);
        let mut parts = vec![(
            above(path, &rest),
            RewindRequest { namespace: top, path: rest, time, undoing: undoing.clone() },
        )];
        let earlier = match undoing {
            Undoing::Rewind(id) => Some(self.rewind_jobs(path, id).await?),
            _ => None,
        };
        for (at, namespace) in received {
            let undoing = match (&undoing, &earlier) {
                (_, Some(RewindJobs(jobs))) => {
                    match jobs.iter().find(|(_, job)| job.scope.request.namespace == namespace) {
                        Some((_, job)) => Undoing::Rewind(job.id),
                        None => continue,
                    }
                }
                (Undoing::Own | Undoing::Everyone, _) => Undoing::Person(me.to_owned()),
                _ => undoing.clone(),
            };
            parts.push((at, RewindRequest { namespace, path: Path::root(), time, undoing }));
        }
        Ok(DriveRewind { cluster, parts })
    }

    /// The latest rewinds of the drive that holds a path, newest first.
    pub async fn list_rewinds(&self, path: &Path) -> Result<Vec<RewindJobs>> {
        let (cluster, (top, rest, received)) = (self.top.cluster(), self.split_at_received(path).await?);
        let jobs = cluster.ask(top.slot(), &ListRewinds(top)).await?.into_iter();
        let mut all = Vec::from_iter(jobs.map(|job| RewindJobs(vec![(above(path, &rest), job)])));
        for (at, id) in received.into_iter().filter(|_| !all.is_empty()).collect::<Vec<_>>() {
            for job in unless_closed(cluster.ask(id.slot(), &ListRewinds(id)).await)?.unwrap_or_default() {
                if let Some(RewindJobs(jobs)) =
                    all.iter_mut().find(|jobs| jobs.first().request == job.request)
                {
                    jobs.push((at.clone(), job));
                }
            }
        }
        Ok(all)
    }

    /// One of those rewinds.
    pub async fn rewind_jobs(&self, path: &Path, id: u64) -> Result<RewindJobs> {
        let found = self.list_rewinds(path).await?.into_iter().find(|jobs| jobs.first().id == id);
        found.ok_or_else(|| Error::not_found(format!("rewind {id} is not among the latest of {path}")))
    }

    /// The top of the drive that holds a path, the path there, and the received folders below it.
    async fn split_at_received(&self, path: &Path) -> Result<(NamespaceId, Path, Vec<(Path, NamespaceId)>)> {
        let (drive, volumes, rest) = match self.drive_of(path).await {
            // A bucket has no folders.
            Err(e) if e.kind() == ErrorKind::Invalid => return Ok((self.top.id(), path.clone(), Vec::new())),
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
        Ok((drive.top.id(), rest, received))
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
            // Other people's folders get no record of a rewind that has nothing to do there.
            if at > 0 {
                let preview =
                    unless_closed(self.cluster.ask_slowly(slot, &PreviewRewind(rewind.clone())).await);
                if preview
                    .map_err(|e| e.context(top))?
                    .is_none_or(|preview| preview.tally.change_count() == 0)
                {
                    continue;
                }
            }
            jobs.push((top.clone(), self.cluster.ask(slot, &StartRewind(rewind.clone(), request)).await?));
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
