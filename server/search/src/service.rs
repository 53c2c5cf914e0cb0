//! Answers requests for search and thumbnails: checks the caller's access, and asks the buckets' owners.

mod lookalikes;
mod pictures;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use access::{Action, authorize};
use async_trait::async_trait;
use bytes::Bytes;
use client::Cluster;
use env::mutant::Mutant;
use env::task::JoinHandle;
use env::time::{Duration, Instant};
use follow::{Follower, Ownership, Workers, bucket_of};
use futures::FutureExt;
use futures::future::join_all;
use net::{Caller, Reply, Request, Routes, Service};
use proto::indexing::{
    IndexMatch, IndexMatches, QueryIndex, ReadPlaceholders, ReadTextGap, RenderPreview, RenderThumbnail,
    ReportJobs, Requestor, VisibleFile,
};
use proto::lookalikes::QueryLookalikes;
use proto::map::Role;
use proto::namespace::Kind;
use proto::pictures::{QueryCopies, QueryPictures};
use proto::search::{
    ClusterJobs, ControlJobs, FetchPlaceholders, FetchPreview, FetchTextGap, FetchThumbnail, FileCategory,
    NodeJobs, PLACEHOLDER_COUNT_MAX, Placeholder, Search, SearchNotes, SearchQuery, SearchResults,
    THUMBNAIL_SIZES, ThumbnailInfo,
};
use proto::video::{FetchVideo, RenderVideo, VideoInfo};
use proto::{Call, Method};
use query::Clause;
use tracing::debug;
use types::{ChunkId, Error, Identity, InodeId, NamespaceId, NodeId, Result, TextGap};

use crate::coordinator::Coverage;
use crate::indexer::{Indexer, IndexerConfig};
use crate::limits::{MATCH_COUNT_FEW, PEER_TIMEOUT, RENDER_TIMEOUT, SPARE_MATCH_COUNT};
use crate::rights::Rights;

/// A node's search service. Every node answers users; only those with an [`IndexerConfig`] own buckets.
pub struct SearchService {
    node: NodeId,
    cluster: Arc<Cluster>,
    workers: Arc<Workers>,
    indexer: Option<(Arc<Indexer>, JoinHandle<()>)>,
    routes: Routes<Self>,
}

impl fmt::Debug for SearchService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SearchService").field("node", &self.node).finish_non_exhaustive()
    }
}

impl Drop for SearchService {
    fn drop(&mut self) {
        self.stop();
    }
}

#[async_trait]
impl Service for SearchService {
    async fn call(&self, caller: &Caller, request: Request, _deadline: Instant) -> Result<Reply> {
        if let Some(method) = Method::from_number(request.method) {
            authorize(caller.who(), Action::Ask(method))?;
        }
        self.routes.dispatch(self, caller, request).await
    }
}

impl SearchService {
    /// Starts indexing if there is a configuration. `cluster` has the node's own permissions.
    pub fn start(
        node: NodeId,
        cluster: Arc<Cluster>,
        follower: Follower,
        config: Option<IndexerConfig>,
    ) -> Self {
        let workers = Arc::new(Workers::new(cluster.clone()));
        let indexer = config.map(|config| {
            let indexer = Arc::new(Indexer::new(node, cluster.clone(), config));
            (indexer.clone(), env::task::spawn(indexer.run(workers.clone(), follower)))
        });
        let routes = Routes::<Self>::new()
            .on(|s, caller, request| s.search(caller, request).boxed())
            .on_with_body(|s, caller, request, _| s.fetch_preview(caller, request).boxed())
            .on_with_body(|s, caller, request, _| s.fetch_video(caller, request).boxed())
            .on_with_body(|s, caller, request: RenderVideo, _| {
                async { s.indexer(caller)?.render_video(request).await }.boxed()
            })
            .on(|s, caller, request| s.fetch_text_gap(caller, request).boxed())
            .on_with_body(|s, caller, request, _| s.fetch_thumbnail(caller, request).boxed())
            .on(|s, caller, request| s.fetch_placeholders(caller, request).boxed())
            .on(|s, caller, request| s.control_jobs(caller, request).boxed())
            .on(|s, caller, request: QueryIndex| {
                async { s.indexer(caller)?.query_index(request).await }.boxed()
            })
            .on_with_body(|s, caller, request: RenderPreview, _| {
                async { s.indexer(caller)?.render_preview(request).await }.boxed()
            })
            .on(|s, caller, request: ReadTextGap| {
                async { s.indexer(caller)?.read_text_gap(request).await }.boxed()
            })
            .on_with_body(|s, caller, request: RenderThumbnail, _| {
                async { s.indexer(caller)?.render_thumbnail(request).await }.boxed()
            })
            .on(|s, caller, request: ReadPlaceholders| {
                async { s.indexer(caller)?.read_placeholders(request).await }.boxed()
            })
            .on(|s, caller, request| s.list_pictures(caller, request).boxed())
            .on(|s, caller, request| s.find_copies(caller, request).boxed())
            .on(|s, caller, request: QueryPictures| {
                async { s.indexer(caller)?.query_pictures(request).await }.boxed()
            })
            .on(|s, caller, request: QueryCopies| {
                async { s.indexer(caller)?.query_copies(request).await }.boxed()
            })
            .on(|s, caller, request| s.find_lookalikes(caller, request).boxed())
            .on(|s, caller, request: QueryLookalikes| {
                async { s.indexer(caller)?.query_lookalikes(request).await }.boxed()
            })
            .on(|s, caller, request| s.report_jobs(caller, request).boxed());
        Self { node, cluster, workers, indexer, routes }
    }

    /// Whether this service answers a method.
    pub fn serves(method: Method) -> bool {
        use Method::*;
        matches!(method, Search | FetchThumbnail | FetchPlaceholders | ControlJobs)
            || matches!(method, QueryIndex | RenderThumbnail | ReadPlaceholders | ReportJobs)
            || matches!(method, ListPictures | FindCopies | QueryPictures | QueryCopies)
            || matches!(method, FetchPreview | FetchTextGap | RenderPreview | ReadTextGap)
            || matches!(method, FetchVideo | RenderVideo | FindLookalikes | QueryLookalikes)
    }

    /// This node's progress, without the statistics that need disk access; `None` if it does not index.
    pub fn figures(&self) -> Option<NodeJobs> {
        let ownership = self.workers.watch().borrow().clone();
        self.indexer.as_ref().map(|(indexer, _)| indexer.figures(&ownership))
    }

    /// Stops indexing. Other nodes take over when the lease expires.
    pub fn stop(&self) {
        if let Some((indexer, task)) = &self.indexer {
            task.abort();
            indexer.stop();
        }
    }

    async fn search(&self, caller: &Caller, mut search: Search) -> Result<(SearchResults, SearchNotes)> {
        search.query.check()?;
        Clause::parse(&search.query.text)?;
        let categories = &mut search.query.filter.categories;
        *categories =
            FileCategory::ALL.into_iter().filter(|category| categories.contains(category)).collect();
        let rights = self.rights(caller)?;
        let coverage = Coverage::find(&rights, &search).await?;
        let names = coverage.folder_names(search.others);
        let gather = |spare| self.gather(caller, (&rights, &coverage), (&search.query, &names), spare);
        // One more match tells whether there are more, unless some have changed since they were indexed.
        let (results, notes, _) = match gather(1).await? {
            (.., true) => gather(SPARE_MATCH_COUNT).await?,
            complete => complete,
        };
        Ok((results, notes))
    }

    /// Asks the indexes for `spare` more matches than are wanted, and checks them. Also tells whether more spares might
    /// replace some that failed.
    async fn gather(
        &self,
        caller: &Caller,
        (rights, coverage): (&Rights<'_>, &Coverage),
        (query, names): (&SearchQuery, &[(NamespaceId, String)]),
        spare: u32,
    ) -> Result<(SearchResults, SearchNotes, bool)> {
        let (ownership, mut scopes) = (self.ownership().await?, BTreeMap::<NodeId, Vec<_>>::new());
        for (id, covered) in &coverage.namespaces {
            scopes.entry(owner(&ownership, *id)?).or_default().push(covered.scope);
        }

        let limit = query.limit as usize;
        let query = SearchQuery { limit: query.limit + spare, ..query.clone() };
        let ask = |(node, scopes)| {
            let (folder_names, shared_files) = (names.to_vec(), coverage.shared_files.clone());
            let question = QueryIndex { query: query.clone(), scopes, folder_names, shared_files };
            self.ask(caller, node, question, PEER_TIMEOUT)
        };
        let (mut results, mut notes) = (SearchResults::default(), SearchNotes::default());
        let (mut matches, mut partial) = (Vec::new(), Vec::new());
        results.progress.is_partial = coverage.is_truncated;
        for answer in join_all(scopes.into_iter().map(ask)).await {
            match answer {
                Ok((IndexMatches { matches: found, progress, notes: more }, _)) => {
                    matches.extend(found);
                    results.progress.add(progress);
                    partial.extend(more.partial);
                    notes.gaps.extend(more.gaps);
                    notes.incomplete_count += more.incomplete_count;
                }
                Err(e) => {
                    debug!("part of the index is not responding: {e}");
                    results.progress.is_partial = true;
                }
            }
        }
        let top = matches.iter().map(|found: &IndexMatch| found.score).fold(0.0, f64::max);
        let best = |matches| coverage.best(rights, matches, query.limit as usize);
        let mut is_short;
        (results.hits, is_short) = best(matches).await?;
        results.has_more = results.hits.len() > limit;
        results.hits.truncate(limit);
        if !results.hits.is_empty() {
            notes.incomplete_count = 0;
            partial.retain(|found: &IndexMatch| results.hits.len() < MATCH_COUNT_FEW && found.score > top);
        }
        let (partial, is_partial_short) = best(partial).await?;
        (notes.partial, is_short) = (partial, is_short || is_partial_short);
        results.has_more |= results.hits.len() + notes.partial.len() > limit;
        notes.partial.truncate(limit - results.hits.len());
        let shown = results.hits.iter().chain(&notes.partial);
        let shown = BTreeSet::from_iter(shown.map(|hit| (hit.namespace, hit.entry.inode)));
        notes.gaps.retain(|(namespace, inode, _)| shown.contains(&(*namespace, *inode)));
        Ok((results, notes, is_short))
    }

    /// A file that the caller may read, and the node that has what is derived from it.
    async fn readable(
        &self,
        caller: &Caller,
        namespace: NamespaceId,
        inode: InodeId,
    ) -> Result<(VisibleFile, NodeId)> {
        let file = self.rights(caller)?.files(&[(namespace, inode)]).await?.pop().flatten();
        let file = file.filter(|file| file.may_read || Mutant::ThumbnailUnchecked.is_planted());
        let file = file.ok_or_else(|| Error::not_found("the file does not exist, or you may not read it"))?;
        Ok((file, owner(&self.ownership().await?, namespace)?))
    }

    async fn fetch_preview(
        &self,
        caller: &Caller,
        FetchPreview { namespace, inode }: FetchPreview,
    ) -> Result<(ChunkId, Bytes)> {
        let (VisibleFile { tenant, entry, .. }, node) = self.readable(caller, namespace, inode).await?;
        if entry.kind != Kind::File || !extract::has_preview(&entry.name) {
            return Err(Error::not_found("files of this kind have no previews"));
        }
        let (content_root, render) = (entry.content_root, RenderPreview { namespace, tenant, entry });
        Ok((content_root, self.ask(caller, node, render, RENDER_TIMEOUT + PEER_TIMEOUT).await?.1))
    }

    async fn fetch_video(&self, caller: &Caller, request: FetchVideo) -> Result<(VideoInfo, Bytes)> {
        let FetchVideo { namespace, inode, segment } = request;
        let (VisibleFile { tenant, entry, .. }, node) = self.readable(caller, namespace, inode).await?;
        if entry.kind != Kind::File || !extract::is_video(&entry.name) {
            return Err(Error::not_found("files of this kind are not converted"));
        }
        let render = RenderVideo { namespace, tenant, entry, segment };
        self.ask(caller, node, render, RENDER_TIMEOUT + PEER_TIMEOUT).await
    }

    async fn fetch_text_gap(
        &self,
        caller: &Caller,
        FetchTextGap { namespace, inode }: FetchTextGap,
    ) -> Result<Option<TextGap>> {
        let (VisibleFile { tenant, entry, .. }, node) = self.readable(caller, namespace, inode).await?;
        Ok(self.ask(caller, node, ReadTextGap { namespace, tenant, entry }, PEER_TIMEOUT).await?.0)
    }

    async fn fetch_thumbnail(
        &self,
        caller: &Caller,
        request: FetchThumbnail,
    ) -> Result<(ThumbnailInfo, Bytes)> {
        let FetchThumbnail { namespace, inode, size } = request;
        if !THUMBNAIL_SIZES.contains(&size) {
            return Err(Error::invalid(format!(
                "the size of a thumbnail must be one of {THUMBNAIL_SIZES:?}"
            )));
        }
        let (file, node) = self.readable(caller, namespace, inode).await?;
        if file.entry.kind != Kind::File || !extract::has_thumbnail(&file.entry.name) {
            return Err(Error::not_found("files of this kind have no thumbnails"));
        }
        let content_root = file.entry.content_root;
        let render = RenderThumbnail { namespace, tenant: file.tenant, entry: file.entry, size };
        let (media_type, image) = self.ask(caller, node, render, RENDER_TIMEOUT + PEER_TIMEOUT).await?;
        Ok((ThumbnailInfo { media_type, content_root }, image))
    }

    async fn fetch_placeholders(
        &self,
        caller: &Caller,
        request: FetchPlaceholders,
    ) -> Result<Vec<Option<Placeholder>>> {
        let FetchPlaceholders { namespace, files } = request;
        if files.len() > PLACEHOLDER_COUNT_MAX {
            return Err(Error::invalid(format!(
                "ask for at most {PLACEHOLDER_COUNT_MAX} placeholders at a time"
            )));
        }
        let visible = self.rights(caller)?.namespaces(&[namespace], false).await?.pop().flatten();
        let tenant = visible.filter(|visible| visible.may_read).map(|visible| visible.tenant);
        let tenant = tenant
            .ok_or_else(|| Error::denied("you may not read these files: ask their owner for access"))?;
        let node = owner(&self.ownership().await?, namespace)?;
        Ok(self.ask(caller, node, ReadPlaceholders { namespace, tenant, files }, PEER_TIMEOUT).await?.0)
    }

    async fn control_jobs(&self, caller: &Caller, ControlJobs { retry }: ControlJobs) -> Result<ClusterJobs> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let ask = |node| async move {
            (node, self.ask(caller, node, ReportJobs { retry }, PEER_TIMEOUT).await.map(|(jobs, _)| jobs))
        };
        let workers = self.ownership().await?.workers;
        let mut nodes = join_all(workers.iter().copied().map(ask)).await;
        for (id, node) in &self.cluster.map().nodes {
            if !node.up && node.roles.contains(&Role::Block) && !workers.contains(id) {
                nodes.push((*id, Err(Error::unavailable("it is down, so the other nodes index all files"))));
            }
        }
        Ok(ClusterJobs { nodes })
    }

    async fn report_jobs(&self, caller: &Caller, request: ReportJobs) -> Result<NodeJobs> {
        self.indexer(caller)?.report_jobs(&self.workers.current().await?, request.retry).await
    }

    fn rights(&self, caller: &Caller) -> Result<Rights<'_>> {
        authorize(caller.who(), Action::ViewCluster)?;
        Ok(Rights { cluster: &self.cluster, requestor: Requestor::new(caller.who()) })
    }

    /// The local buckets, for a node that has checked its user's access.
    fn indexer(&self, caller: &Caller) -> Result<&Indexer> {
        authorize(caller.who(), Action::ActAsNode)?;
        self.indexer.as_ref().map(|(indexer, _)| &**indexer).ok_or_else(no_worker)
    }

    async fn ownership(&self) -> Result<Ownership> {
        Some(self.workers.current().await?)
            .filter(|ownership| !ownership.workers.is_empty())
            .ok_or_else(no_worker)
    }

    /// Sends a request to a node, or serves it here, with this node's permissions.
    async fn ask<Q: Call>(
        &self,
        user: &Caller,
        node: NodeId,
        question: Q,
        timeout: Duration,
    ) -> Result<(Q::Answer, Bytes)> {
        let request = Request::of(&question, Bytes::new());
        let reply = match node == self.node {
            true => {
                let caller = Caller { identity: Identity::Node(node), pass: None, ..user.clone() };
                self.routes.dispatch(self, &caller, request).await?
            }
            false => self.cluster.call_node(node, request, timeout).await?,
        };
        Ok((reply.answer::<Q>()?, reply.body))
    }
}

fn owner(ownership: &Ownership, namespace: NamespaceId) -> Result<NodeId> {
    ownership.owner(bucket_of(namespace)).ok_or_else(no_worker)
}

fn no_worker() -> Error {
    Error::unavailable(
        "no node is indexing files: wait for one to start, or set `search.enabled` on a storage node",
    )
}
