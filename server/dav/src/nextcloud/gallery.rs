//! Lists files from the search index without gaps, since the apps take what is missing for deleted.

use api::extension::{Problem, Reason, Result};
use proto::search::{
    SEARCH_HIT_COUNT_MAX, SearchFilter, SearchHit, SearchQuery, SearchResults, indexed_time,
};
use types::{Millis, Path};

use super::pages::PageToken;
use super::query::{self, DavQuery};
use crate::limits::{INDEX_ATTEMPT_COUNT, INDEX_RETRY_PAUSE};
use crate::properties::USUAL_MILLIS;
use crate::request::DavRequest;
use crate::resource::DavResource;

/// One request's questions to the index.
pub struct Gallery<'a> {
    pub request: &'a DavRequest,
    pub folder: &'a Path,
    pub query: &'a DavQuery,
    /// Where the previous page ended.
    pub after: Option<&'a PageToken>,
}

impl Gallery<'_> {
    /// The first matches, newest first. Words in names find only as many as one search does.
    pub async fn newest(&self, count: usize) -> Result<Vec<(Path, DavResource)>> {
        // Some of the index's hits will fail the exact condition.
        let search = self.query.for_index(count.saturating_mul(2).min(SEARCH_HIT_COUNT_MAX as usize) as u32);
        let mut found = Vec::new();
        if search.is_listing() {
            let (start, end) = (Millis(USUAL_MILLIS.start), Millis(USUAL_MILLIS.end));
            let SearchFilter { modified_after, modified_before, .. } = search.filter;
            let latest = self.after.map_or(end, |token| token.modified.plus(1).min(end));
            let usual =
                (modified_after.max(Some(start)), Some(modified_before.unwrap_or(end).min(latest)), count);
            // A file with an odd date is shown with another.
            for (after, before, count) in
                [usual, (None, Some(start), usize::MAX), (Some(end), None, usize::MAX)]
            {
                found.extend(self.scan(between(&search, after, before), count).await?);
            }
        } else {
            let search = SearchQuery { limit: SEARCH_HIT_COUNT_MAX, ..search };
            found = self.matches(self.ask(&search).await?.hits);
        }
        found.sort_by(|a, b| query::order(&a.1, &b.1));
        found.truncate(count);
        Ok(found)
    }

    /// Goes back in time until it has enough. It ends after all files of a millisecond, so that pages fit together.
    async fn scan(&self, mut search: SearchQuery, count: usize) -> Result<Vec<(Path, DavResource)>> {
        let mut found = Vec::new();
        while found.len() < count {
            let SearchResults { mut hits, has_more, .. } = self.ask(&search).await?;
            let Some(last) = hits.last().filter(|_| has_more).map(|hit| indexed_time(&hit.entry)) else {
                found.extend(self.matches(hits));
                break;
            };
            hits.retain(|hit| indexed_time(&hit.entry) > last);
            search.limit = SEARCH_HIT_COUNT_MAX;
            hits.extend(self.by_size(between(&search, Some(last), Some(last.plus(1)))).await?);
            found.extend(self.matches(hits));
            if search.filter.modified_before.replace(last).is_some_and(|before| before <= last) {
                return Err(behind());
            }
        }
        Ok(found)
    }

    /// All hits, in as many ranges of sizes as it takes. An unpacked archive can give all its files one time.
    async fn by_size(&self, mut search: SearchQuery) -> Result<Vec<SearchHit>> {
        let (mut found, mut ranges) = (Vec::new(), vec![(0, u64::MAX)]);
        while let Some((min, max)) = ranges.pop() {
            (search.filter.size_min, search.filter.size_max) = (Some(min), Some(max));
            let SearchResults { mut hits, has_more, .. } = self.ask(&search).await?;
            if !has_more {
                found.extend(hits);
                continue;
            }
            if min == max {
                let text = format!(
                    "over {SEARCH_HIT_COUNT_MAX} files have the same time and size: search a smaller folder"
                );
                return Err(Problem::invalid(text));
            }
            hits.sort_by_key(|hit| hit.entry.size);
            let middle = hits[hits.len() / 2].entry.size.clamp(min, max - 1);
            ranges.extend([(min, middle), (middle + 1, max)]);
        }
        Ok(found)
    }

    /// Waits briefly for the index to catch up.
    async fn ask(&self, search: &SearchQuery) -> Result<SearchResults> {
        for _ in 0..INDEX_ATTEMPT_COUNT {
            let results = self.request.drive.top().search(self.folder, search.clone(), false).await?;
            if !results.progress.is_partial {
                return Ok(results);
            }
            env::time::sleep(INDEX_RETRY_PAUSE).await;
        }
        Err(behind())
    }

    fn matches(&self, hits: Vec<SearchHit>) -> Vec<(Path, DavResource)> {
        let describe = |SearchHit { location, entry, .. }| {
            let path: Path = location?;
            let resource = DavResource::plain(path.to_string(), entry);
            let is_due = self.after.is_none_or(|token| token.precedes(&resource));
            (is_due && path.is_within(self.folder) && self.query.matches(&resource, &[]))
                .then_some((path, resource))
        };
        hits.into_iter().filter_map(describe).collect()
    }
}

fn behind() -> Problem {
    Problem::new(Reason::Unavailable, "your files are still being indexed: try again soon")
}

fn between(
    search: &SearchQuery,
    modified_after: Option<Millis>,
    modified_before: Option<Millis>,
) -> SearchQuery {
    SearchQuery {
        filter: SearchFilter { modified_after, modified_before, ..search.filter.clone() },
        ..search.clone()
    }
}
