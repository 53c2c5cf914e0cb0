//! Answers users' requests for the timeline and for copies, from the nodes that index the owner's folders.

use std::collections::BTreeMap;

use futures::future::try_join_all;
use net::Caller;
use proto::indexing::SearchScope;
use proto::pictures::{
    FindCopies, ListPictures, PICTURE_COUNT_MAX, PICTURE_OFFSET_MAX, PicturePage, PictureRange,
    PictureTimeline, QueryCopies, QueryPictures,
};
use proto::search::{IndexProgress, Search, SearchHit, SearchQuery};
use types::{Error, InodeId, NamespaceId, NodeId, Result};

use super::{SearchService, owner};
use crate::coordinator::Coverage;
use crate::limits::PEER_TIMEOUT;
use crate::pictures::{cut, sum_months};
use crate::rights::Rights;

impl SearchService {
    pub(super) async fn list_pictures(&self, caller: &Caller, request: ListPictures) -> Result<PicturePage> {
        let ListPictures { namespace, folder, range } = request;
        if range.limit as usize > PICTURE_COUNT_MAX {
            return Err(too_many());
        }
        if range.offset > PICTURE_OFFSET_MAX {
            return Err(Error::invalid(format!(
                "a timeline reaches back {PICTURE_OFFSET_MAX} pictures: open that of a subfolder"
            )));
        }
        let rights = self.rights(caller)?;
        let (coverage, scopes) = self.cover(&rights, namespace, folder).await?;
        // Only a node that has all the pictures knows which ones to skip.
        let skipped = if scopes.len() == 1 { range.offset } else { 0 };
        let part = PictureRange { offset: skipped, limit: range.offset - skipped + range.limit, ..range };
        let ask =
            |(node, scopes)| self.ask(caller, node, QueryPictures { scopes, range: part }, PEER_TIMEOUT);
        let (mut months, mut pictures) = (Vec::new(), Vec::new());
        let mut progress = IndexProgress { is_partial: coverage.is_truncated, ..IndexProgress::default() };
        for (found, _) in try_join_all(scopes.into_iter().map(ask)).await? {
            months.extend(found.months);
            pictures.extend(found.pictures);
            progress.add(found.progress);
        }
        let (times, files): (Vec<_>, Vec<_>) =
            cut(pictures, PictureRange { offset: range.offset - skipped, ..range }).into_iter().unzip();
        let pictures = times.into_iter().zip(coverage.readable(&rights, &files).await?).collect();
        Ok(PictureTimeline { months: sum_months(months.into_iter()), pictures, progress })
    }

    pub(super) async fn find_copies(
        &self,
        caller: &Caller,
        request: FindCopies,
    ) -> Result<Vec<Option<SearchHit>>> {
        let FindCopies { namespace, files } = request;
        if files.len() > PICTURE_COUNT_MAX {
            return Err(too_many());
        }
        let rights = self.rights(caller)?;
        let (coverage, scopes) = self.cover(&rights, namespace, None).await?;
        let ask = |(node, scopes)| {
            self.ask(caller, node, QueryCopies { scopes, files: files.clone() }, PEER_TIMEOUT)
        };
        let answers = try_join_all(scopes.into_iter().map(ask)).await?;
        let found = BTreeMap::from_iter(answers.into_iter().flat_map(|(found, _)| found));
        let hits = coverage.readable(&rights, &Vec::from_iter(found.values().copied())).await?;
        let mut hits = BTreeMap::from_iter(found.into_keys().zip(hits));
        let current = |(at, (_, root)): (u32, &(_, _))| {
            hits.remove(&at).flatten().filter(|hit| hit.entry.content_root == *root)
        };
        Ok((0..).zip(&files).map(current).collect())
    }

    /// The owner's namespaces that the caller may read, by the node that indexes them.
    async fn cover(
        &self,
        rights: &Rights<'_>,
        namespace: NamespaceId,
        folder: Option<InodeId>,
    ) -> Result<(Coverage, BTreeMap<NodeId, Vec<SearchScope>>)> {
        let search = Search { query: SearchQuery::new("", 1), namespace, folder, others: Vec::new() };
        let coverage = Coverage::find(rights, &search).await?;
        let (ownership, mut scopes) = (self.ownership().await?, BTreeMap::<_, Vec<_>>::new());
        for scope in coverage.of_one_owner().filter(|scope| scope.may_read) {
            scopes.entry(owner(&ownership, scope.namespace)?).or_default().push(scope);
        }
        Ok((coverage, scopes))
    }
}

fn too_many() -> Error {
    Error::invalid(format!("ask for at most {PICTURE_COUNT_MAX} pictures at a time"))
}
