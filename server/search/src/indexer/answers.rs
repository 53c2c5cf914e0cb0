//! Serves requests for a node's buckets. The calling node has checked its user's access.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use env::task::blocking;
use extract::Task;
use follow::{JobLane, Ownership};
use proto::indexing::{
    IndexMatches, QueryIndex, ReadPlaceholders, ReadTextGap, RenderPreview, RenderThumbnail, SearchScope,
};
use proto::lookalikes::QueryLookalikes;
use proto::pictures::{IndexedFile, PictureTimeline, QueryCopies, QueryPictures};
use proto::search::{FailedJob, IndexProgress, NodeJobs, Placeholder};
use proto::video::{RenderVideo, VideoInfo};
use types::{Error, NamespaceId, Result, Seq, TextGap};

use super::Indexer;
use crate::bucket::{BucketId, Shards};
use crate::cache::Derived;
use crate::contents::{self, ContentRecord, failed_term};
use crate::find::find;
use crate::limits::{FAILED_LISTED_COUNT, LAG_REPORTED};
use crate::names::Position;
use crate::pictures;
use crate::shard::with_term;
use crate::source::{ContentId, SourceFile};
use crate::view::BucketView;

impl Indexer {
    pub async fn query_index(
        &self,
        QueryIndex { query, scopes, folder_names, shared_files }: QueryIndex,
    ) -> Result<IndexMatches> {
        let cache = self.context.jobs.deriver.cache.clone();
        let lag_max = if query.is_listing() { 0 } else { LAG_REPORTED };
        self.read(scopes, folder_names, lag_max, move |views, progress| {
            views.iter_mut().for_each(|view| view.set_shared_files(&shared_files));
            let (matches, notes) = find(views, &query, &cache)?;
            Ok(IndexMatches { matches, progress, notes })
        })
        .await
    }

    pub async fn query_pictures(
        &self,
        QueryPictures { scopes, range }: QueryPictures,
    ) -> Result<PictureTimeline<IndexedFile>> {
        self.read(scopes, Vec::new(), 0, move |views, progress| pictures::timeline(views, range, progress))
            .await
    }

    pub async fn query_copies(
        &self,
        QueryCopies { scopes, files }: QueryCopies,
    ) -> Result<Vec<(u32, IndexedFile)>> {
        self.read(scopes, Vec::new(), 0, move |views, _| {
            let mut found = Vec::new();
            for view in views.iter() {
                for (at, (name, content_root)) in (0..).zip(&files) {
                    found.extend(view.find_copy(name, content_root)?.map(|file| (at, file)));
                }
            }
            Ok(found)
        })
        .await
    }

    pub async fn query_lookalikes(
        &self,
        QueryLookalikes { scopes, files }: QueryLookalikes,
    ) -> Result<Vec<(u32, IndexedFile)>> {
        self.read(scopes, Vec::new(), 0, move |views, _| crate::lookalikes::find(views, &files)).await
    }

    /// Runs a query on the scopes' buckets. They count as partial if they are more than `lag_max` records behind.
    async fn read<T: Send + 'static>(
        &self,
        scopes: Vec<SearchScope>,
        folder_names: Vec<(NamespaceId, String)>,
        lag_max: u64,
        query: impl FnOnce(&mut [BucketView], IndexProgress) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let mut by_bucket: BTreeMap<BucketId, Vec<SearchScope>> = BTreeMap::new();
        scopes.into_iter().for_each(|scope| {
            by_bucket.entry(BucketId::of(scope.tenant, scope.namespace)).or_default().push(scope)
        });
        let (mut progress, mut parts, mut buckets) = (IndexProgress::default(), Vec::new(), Vec::new());
        for (id, scopes) in by_bucket {
            let bucket = self.owned().buckets.get(&id).cloned();
            let Some(bucket) = bucket else {
                progress.is_partial |= scopes.iter().any(|scope| scope.head > Seq(0));
                continue;
            };
            let state = bucket.state();
            for scope in &scopes {
                progress.is_partial |= match state.positions.get(&scope.namespace) {
                    Some(Position::At(_, cursor)) => {
                        scope.head.0 > cursor.0 + if state.problem.is_empty() { lag_max } else { 0 }
                    }
                    Some(Position::Objects) => false,
                    Some(Position::Listing(_)) | None => scope.head > Seq(0),
                };
                let unread = state.unread.get(&scope.namespace).filter(|_| scope.may_read);
                progress.waiting += unread.map_or(0, BTreeSet::len) as u64;
            }
            progress.is_partial |= state.needs_comparing && scopes.iter().any(|scope| scope.head > Seq(0));
            parts.extend(state.shards.clone().map(|shards| (id.tenant, shards, scopes)));
            drop(state);
            buckets.push(bucket);
        }
        let turn = self.queries.clone().acquire_owned().await;
        let run = move || {
            let _turn = turn;
            let view = |(tenant, shards, scopes): &(_, Shards, Vec<_>)| {
                BucketView::new(*tenant, shards, scopes, &folder_names)
            };
            let mut views = parts.iter().map(view).collect::<Result<Vec<_>>>()?;
            if progress.percent().is_some() {
                progress.done = views.iter().map(BucketView::read_count).sum::<Result<u64>>()?;
            }
            query(&mut views, progress)
        };
        blocking(run)
            .await
            .inspect_err(|_| buckets.iter().for_each(|bucket| bucket.update(|state| state.is_suspect = true)))
    }

    pub async fn render_thumbnail(&self, request: RenderThumbnail) -> Result<(String, Bytes)> {
        let RenderThumbnail { namespace, tenant, entry, size } = request;
        match self
            .context
            .jobs
            .render(SourceFile::new(tenant, namespace, entry), Task::Thumbnail(size))
            .await?
        {
            Derived::Picture(picture) => Ok((picture.media_type, picture.bytes.into())),
            Derived::Failed(reason) => Err(Error::not_found(format!("the file has no thumbnail: {reason}"))),
            _ => Err(Error::internal("the cache has something else in place of a thumbnail")),
        }
    }

    pub async fn render_preview(&self, request: RenderPreview) -> Result<((), Bytes)> {
        let RenderPreview { namespace, tenant, entry } = request;
        match self.context.jobs.render(SourceFile::new(tenant, namespace, entry), Task::Preview).await? {
            Derived::Preview(pdf) => Ok(((), pdf)),
            Derived::Failed(reason) => Err(Error::not_found(format!("the file has no preview: {reason}"))
                .because(types::reason::no_preview(&reason))),
            _ => Err(Error::internal("the cache has something else in place of a preview")),
        }
    }

    pub async fn render_video(&self, request: RenderVideo) -> Result<(VideoInfo, Bytes)> {
        let RenderVideo { namespace, tenant, entry, segment, .. } = request;
        self.videos.render(SourceFile::new(tenant, namespace, entry), segment).await
    }

    pub async fn read_text_gap(
        &self,
        ReadTextGap { namespace, tenant, entry }: ReadTextGap,
    ) -> Result<Option<TextGap>> {
        let bucket = self.owned().buckets.get(&BucketId::of(tenant, namespace)).cloned();
        let Some(shards) = bucket.and_then(|bucket| bucket.state().shards.clone()) else { return Ok(None) };
        let key = SourceFile::new(tenant, namespace, entry).content().within(namespace);
        blocking(move || contents::gap_of(&shards.contents.searcher(), &Default::default(), key)).await
    }

    pub async fn read_placeholders(&self, request: ReadPlaceholders) -> Result<Vec<Option<Placeholder>>> {
        let ReadPlaceholders { namespace, tenant, files } = request;
        let bucket = self.owned().buckets.get(&BucketId::of(tenant, namespace)).cloned();
        let Some(shards) = bucket.and_then(|bucket| bucket.state().shards.clone()) else {
            return Ok(vec![None; files.len()]);
        };
        blocking(move || {
            let searcher = shards.contents.searcher();
            let find = |(name, root): &(String, _)| {
                let record =
                    ContentRecord::find(&searcher, ContentId::new(tenant, name, root).within(namespace))?;
                Ok(record
                    .filter(|record| record.namespace == namespace)
                    .and_then(|record| record.placeholder))
            };
            files.iter().map(find).collect()
        })
        .await
    }

    /// The statistics that need no disk access.
    pub fn figures(&self, ownership: &Ownership) -> NodeJobs {
        let mut report = NodeJobs { buckets: ownership.count(self.node) as u32, ..NodeJobs::default() };
        report.namespaces_behind = self.owned().unplaced.len() as u64;
        let (mut uncommitted, mut scans_left) = (0, 0);
        for bucket in self.buckets() {
            let state = bucket.state();
            let docs = state.shards.as_ref().map_or(0, |shards| shards.names.searcher().num_docs());
            report.names += docs.saturating_sub(state.positions.len() as u64);
            report.namespaces_behind += state.behind.len().max(state.needs_comparing.into()) as u64;
            let age =
                |(_, since): &(Seq, _)| env::time::now().saturating_duration_since(*since).as_millis() as u64;
            report.oldest_ms = state.behind.values().map(age).fold(report.oldest_ms, u64::max);
            uncommitted +=
                state.unread.values().map(BTreeSet::len).sum::<usize>() as u64 + u64::from(state.needs_retry);
            uncommitted += state.recognizing.len().max(state.may_have_scans.into()) as u64;
            scans_left += state.scans_left;
            report.problem = std::mem::take(&mut report.problem).max(state.problem.clone());
        }
        self.context.jobs.report(&mut report);
        // A job counts as in progress until its result is searchable.
        report.running = report.running.max(uncommitted.saturating_sub(report.waiting.iter().sum()) as u32);
        report.waiting[JobLane::Backfill as usize] += scans_left;
        report.cache_bytes = self.context.jobs.deriver.cache.size();
        report
    }

    pub async fn report_jobs(&self, ownership: &Ownership, retry: bool) -> Result<NodeJobs> {
        let open = self.open_buckets();
        open.iter().filter(|_| retry).for_each(|(bucket, _)| bucket.update(|state| state.needs_retry = true));
        let mut report = self.figures(ownership);
        blocking(move || {
            for (_, Shards { names, contents, .. }) in open {
                report.index_bytes += names.directory.size() + contents.directory.size();
                let searcher = contents.searcher();
                let failed = with_term(&searcher, &failed_term(), usize::MAX)?;
                report.failed_count += failed.len() as u64;
                for address in failed.into_iter().take(FAILED_LISTED_COUNT - report.failed.len()) {
                    let ContentRecord { namespace, failure, .. } = ContentRecord::load(&searcher, address)?;
                    report.failed.extend(failure.map(|(name, reason)| FailedJob { namespace, name, reason }));
                }
            }
            Ok(report)
        })
        .await
    }
}
