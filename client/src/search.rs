//! Search, thumbnails and the status of their background jobs. Any node can answer, so requests try nodes in
//! turn.

use std::sync::Arc;

use bytes::Bytes;
use env::time::Duration;
use net::{Reply, Request};
use proto::namespace::Entry;
use proto::pictures::{FindCopies, ListPictures, PicturePage, PictureRange};
use proto::search::{
    ClusterJobs, ControlJobs, FetchPlaceholders, FetchPreview, FetchTextGap, FetchThumbnail, FileCategory,
    PLACEHOLDER_COUNT_MAX, Placeholder, SEARCH_NAMESPACE_COUNT_MAX, Search, SearchFields, SearchFilter,
    SearchHit, SearchNotes, SearchQuery, SearchResults, ThumbnailInfo,
};
use proto::video::{FetchVideo, VideoInfo};
use query::Clause;
use types::{ChunkId, Error, InodeId, NamespaceId, Path, Result, TextGap};

use crate::cluster::Cluster;
use crate::limits::{SEARCH_NODE_COUNT_MAX, SEARCH_TIMEOUT, THUMBNAIL_TIMEOUT};
use crate::namespace::Namespace;
use crate::sharing::SharedWithMe;

impl crate::cluster::Cluster {
    /// Whether a file matches, in the session of the link that shares it with one person.
    pub async fn search_shared_file(
        &self,
        hint: types::NamespaceId,
        inode: types::InodeId,
        query: SearchQuery,
    ) -> Result<Option<SearchHit>> {
        let namespace = self.ask(inode.slot(), &proto::files::FindFile { inode, hint }).await?.namespace;
        let search = Search { query, namespace, folder: None, others: Vec::new() };
        let reply = self.call_any(Request::of(&search, bytes::Bytes::new()), SEARCH_TIMEOUT).await?;
        Ok(reply.answer::<Search>()?.0.hits.into_iter().find(|hit| hit.entry.inode == inode))
    }
}

impl Namespace {
    /// Searches below `folder`, including the shared folders mounted there. With `everywhere`, also searches the
    /// caller's shared folders that are not mounted in this namespace.
    pub async fn search(
        self: &Arc<Self>,
        folder: &Path,
        query: SearchQuery,
        everywhere: bool,
    ) -> Result<SearchResults> {
        Ok(self.search_with_notes(folder, query, everywhere).await?.0)
    }

    /// Like [`Namespace::search`], with the partial matches and the files whose text is incomplete.
    pub async fn search_with_notes(
        self: &Arc<Self>,
        folder: &Path,
        query: SearchQuery,
        everywhere: bool,
    ) -> Result<(SearchResults, SearchNotes)> {
        query.check()?;
        let (namespace, rest) = self.follow(folder).await?;
        let inode = match rest.is_root() {
            true if everywhere => None,
            // An object bucket refuses this, where its search would find nothing.
            true => namespace.look_for(&rest).await.map(|_| None)?,
            false => Some(namespace.directory_at(&rest, folder).await?),
        };
        let cluster = self.cluster();
        let shared = if everywhere { cluster.list_shared(self.id()).await? } else { Vec::new() };
        let received = self.find_unmounted(&shared, &query).await?;
        let limit = query.limit as usize;
        let names = shared.into_iter().map(|shared| (shared.folder.id, shared.folder.name));
        let others = names.take(SEARCH_NAMESPACE_COUNT_MAX).collect();
        let search = Search { query, namespace: namespace.id(), folder: inode, others };
        let reply = cluster.call_any(Request::of(&search, bytes::Bytes::new()), SEARCH_TIMEOUT).await?;
        let (mut results, mut notes) = reply.answer::<Search>()?;
        results.hits.iter_mut().chain(&mut notes.partial).for_each(|hit| locate_from_top(hit, folder, &rest));
        results.hits.splice(..0, received);
        results.has_more |= results.hits.len() > limit;
        results.hits.truncate(limit);
        Ok((results, notes))
    }

    /// The shared folders whose names match. No index has those names until the folders are mounted.
    async fn find_unmounted(&self, shared: &[SharedWithMe], query: &SearchQuery) -> Result<Vec<SearchHit>> {
        let (clauses, mut hits) = (Clause::parse(&query.text)?, Vec::new());
        let takes_folders = [Vec::new(), vec![FileCategory::Folder]]
            .into_iter()
            .any(|categories| query.filter == SearchFilter { categories, ..SearchFilter::default() });
        if !takes_folders || query.fields == SearchFields::Text || clauses.iter().all(Clause::is_filter) {
            return Ok(hits);
        }
        for SharedWithMe { folder, .. } in shared.iter().filter(|shared| shared.places.is_empty()) {
            if hits.len() < query.limit as usize
                && clauses.iter().all(|clause| clause.is_met_by(&folder.name, ""))
                && let Ok(Some(root)) = Self::of(self.cluster().clone(), folder.id).stat(&Path::root()).await
            {
                let (entry, owner) = (Entry { name: folder.name.clone(), ..root }, folder.owner.clone());
                hits.push(SearchHit {
                    namespace: folder.id,
                    path: Path::root(),
                    location: None,
                    entry,
                    owner,
                    snippet: Vec::new(),
                });
            }
        }
        Ok(hits)
    }

    /// A part of the timeline of the photos and videos in and below `folder`.
    pub async fn list_pictures(self: &Arc<Self>, folder: &Path, range: PictureRange) -> Result<PicturePage> {
        let (namespace, rest) = self.follow(folder).await?;
        let inode = if rest.is_root() { None } else { Some(namespace.directory_at(&rest, folder).await?) };
        let request =
            Request::of(&ListPictures { namespace: namespace.id(), folder: inode, range }, Bytes::new());
        let mut page = self.cluster().call_any(request, SEARCH_TIMEOUT).await?.answer::<ListPictures>()?;
        let hits = page.pictures.iter_mut().filter_map(|(_, hit)| hit.as_mut());
        hits.for_each(|hit| locate_from_top(hit, folder, &rest));
        Ok(page)
    }

    /// `shown` is the path as the caller gave it.
    async fn directory_at(&self, path: &Path, shown: &Path) -> Result<InodeId> {
        let entry = self.stat(path).await?.filter(Entry::is_dir);
        entry.map(|entry| entry.inode).ok_or_else(|| Error::not_found(format!("there is no folder {shown}")))
    }
}

/// Puts the mounts that lead to the searched namespace before a hit's location. `rest` is `folder` without them.
fn locate_from_top(hit: &mut SearchHit, folder: &Path, rest: &Path) {
    let mount = &folder.names()[..folder.names().len() - rest.names().len()];
    hit.location = hit.location.take().and_then(|below| {
        let mut names = mount.iter().chain(below.names());
        names.try_fold(Path::root(), |path, name| path.join(name.clone())).ok()
    });
}

impl Cluster {
    /// A thumbnail of a file's newest version; `size` is one of [`proto::search::THUMBNAIL_SIZES`]. `NotFound` says
    /// why the file has none.
    pub async fn fetch_thumbnail(
        &self,
        namespace: NamespaceId,
        inode: InodeId,
        size: u32,
    ) -> Result<(ThumbnailInfo, Bytes)> {
        let request = Request::of(&FetchThumbnail { namespace, inode, size }, Bytes::new());
        let reply = self.call_any(request, THUMBNAIL_TIMEOUT).await?;
        Ok((reply.answer::<FetchThumbnail>()?, reply.body))
    }

    /// An Office document's newest version as a PDF, and the content that it shows. `NotFound` says why it has none.
    pub async fn fetch_preview(&self, namespace: NamespaceId, inode: InodeId) -> Result<(ChunkId, Bytes)> {
        let request = Request::of(&FetchPreview { namespace, inode }, Bytes::new());
        let reply = self.call_any(request, THUMBNAIL_TIMEOUT).await?;
        Ok((reply.answer::<FetchPreview>()?, reply.body))
    }

    /// Describes a video's newest version, and returns a segment of it if a size's `side` and a number are given.
    /// `NotFound` says why it cannot be converted.
    pub async fn fetch_video(
        &self,
        namespace: NamespaceId,
        inode: InodeId,
        segment: Option<(u32, u32)>,
    ) -> Result<(VideoInfo, Bytes)> {
        let request = Request::of(&FetchVideo { namespace, inode, segment }, Bytes::new());
        let reply = self.call_any(request, THUMBNAIL_TIMEOUT).await?;
        Ok((reply.answer::<FetchVideo>()?, reply.body))
    }

    /// What search misses in a file; `None` also if the file has not been read yet.
    pub async fn fetch_text_gap(&self, namespace: NamespaceId, inode: InodeId) -> Result<Option<TextGap>> {
        let request = Request::of(&FetchTextGap { namespace, inode }, Bytes::new());
        self.call_any(request, SEARCH_TIMEOUT).await?.answer::<FetchTextGap>()
    }

    /// The placeholders of listed files, in their order. `None` where there is none yet.
    pub async fn fetch_placeholders(
        &self,
        namespace: NamespaceId,
        files: &[&Entry],
    ) -> Result<Vec<Option<Placeholder>>> {
        let mut found = Vec::with_capacity(files.len());
        for page in files.chunks(PLACEHOLDER_COUNT_MAX) {
            let files = page.iter().map(|entry| (entry.name.clone(), entry.content_root)).collect();
            let request = Request::of(&FetchPlaceholders { namespace, files }, Bytes::new());
            found.extend(self.call_any(request, SEARCH_TIMEOUT).await?.answer::<FetchPlaceholders>()?);
        }
        Ok(found)
    }

    /// For each name and content, a file with that content and extension among those of the namespace's owner.
    pub async fn find_copies(
        &self,
        namespace: NamespaceId,
        files: Vec<(String, ChunkId)>,
    ) -> Result<Vec<Option<SearchHit>>> {
        let request = Request::of(&FindCopies { namespace, files }, Bytes::new());
        self.call_any(request, SEARCH_TIMEOUT).await?.answer::<FindCopies>()
    }

    /// Each node's indexing and thumbnail work. With `retry`, failed jobs are queued again. Administrators only.
    pub async fn control_jobs(&self, retry: bool) -> Result<ClusterJobs> {
        let request = Request::of(&ControlJobs { retry }, Bytes::new());
        self.call_any(request, SEARCH_TIMEOUT).await?.answer::<ControlJobs>()
    }

    /// Sends a request to live nodes in turn, this region's first, until one answers.
    pub(crate) async fn call_any(&self, request: Request, timeout: Duration) -> Result<Reply> {
        let map = self.map();
        let mut nodes = Vec::from_iter(map.nodes.iter().map(|(id, node)| (*id, node.up)));
        let first = self.env.random.below(nodes.len().max(1) as u64) as usize;
        nodes.rotate_left(first);
        nodes.sort_by_key(|(id, is_up)| (!is_up, map.region_of(*id) != self.region()));
        let mut answer = Err(Error::unavailable("the cluster has no nodes"));
        for (node, _) in nodes.into_iter().take(SEARCH_NODE_COUNT_MAX) {
            answer = self.call_node(node, request.clone(), timeout).await;
            if !answer.as_ref().is_err_and(Error::is_transient) {
                break;
            }
        }
        answer
    }
}
