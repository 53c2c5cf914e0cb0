//! Searches a drive's trash by name. The trash is not indexed, so this lists it, also inside deleted folders.

use proto::namespace::Entry;
use proto::search::{FileCategory, SearchFilter, SearchQuery};
use query::Clause;
use types::{Error, Millis, Nanos, Path, Result};

use super::{Drive, TrashRow};
use crate::limits::{TRASH_SEARCH_ENTRY_COUNT_MAX, TRASH_SEARCH_LISTING_COUNT_MAX};

/// A deleted file or folder that matches. [`Drive::bring_back`] restores it by its path.
#[derive(Clone, Debug)]
pub struct TrashMatch {
    /// Its path in the drive when it was deleted.
    pub path: Path,
    /// As it was then.
    pub entry: Entry,
    /// When it, or the folder above it, was deleted.
    pub time: Millis,
}

/// What a search of the trash has found.
#[derive(Clone, Debug, Default)]
pub struct TrashMatches {
    /// Most recently deleted first.
    pub matches: Vec<TrashMatch>,
    /// The limit was reached, or the trash is too large to be searched to its end.
    pub has_more: bool,
}

impl Drive {
    /// Finds what was deleted at or below a path, by its name and folders and by the filter's kinds, times and sizes.
    pub async fn search_trash(&self, under: &Path, query: &SearchQuery) -> Result<TrashMatches> {
        if query.filter.owner.is_some() || query.filter.is_shared.is_some() {
            return Err(Error::invalid(
                "the trash cannot be searched by owner or by sharing: remove that filter",
            ));
        }
        let clauses = Clause::parse(&query.text)?;
        let page = self.trash(under, None, TRASH_SEARCH_ENTRY_COUNT_MAX).await?;
        let (mut found, mut listing_count) = (TrashMatches { matches: Vec::new(), has_more: page.more }, 0);
        let rows = Vec::from_iter(page.rows.iter().flat_map(|row| [row].into_iter().chain(&row.parts)));
        for row in rows {
            let mut entries = vec![(Path::root(), row.removed.entry.clone())];
            while let Some((inner, entry)) = entries.pop() {
                let path = row.path.concat(&inner)?;
                if entry.is_dir() && row.parts.is_empty() {
                    found.has_more |=
                        !self.list_deleted(row, &inner, &mut entries, &mut listing_count).await?;
                }
                if is_match(&clauses, &path, &entry) && passes(&query.filter, &entry) {
                    if found.matches.len() == query.limit as usize {
                        return Ok(TrashMatches { has_more: true, ..found });
                    }
                    found.matches.push(TrashMatch { path, entry, time: row.removed.time });
                }
            }
        }
        Ok(found)
    }

    /// Adds the entries of a directory in a deleted folder. False if that would take too many listings.
    async fn list_deleted(
        &self,
        row: &TrashRow,
        dir: &Path,
        entries: &mut Vec<(Path, Entry)>,
        listing_count: &mut usize,
    ) -> Result<bool> {
        let mut after = None;
        while *listing_count < TRASH_SEARCH_LISTING_COUNT_MAX {
            *listing_count += 1;
            let listing = self.handle(row.volume).list_removed(row.removed.seq, dir, after).await?;
            for entry in listing.entries {
                entries.push((dir.join(types::Name::parse(&entry.name)?)?, entry));
            }
            after = listing.next;
            if after.is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// A folder's name alone finds the folder, not everything in it.
fn is_match(clauses: &[Clause], path: &Path, entry: &Entry) -> bool {
    let folders = path.split_last().map(|(parent, _)| parent.to_string()).unwrap_or_default();
    let mut words = clauses.iter().filter(|clause| !clause.is_filter()).peekable();
    clauses.iter().all(|clause| clause.is_met_by(&entry.name, &folders))
        && (words.peek().is_none() || words.any(|clause| clause.is_met_by(&entry.name, "")))
}

fn passes(filter: &SearchFilter, entry: &Entry) -> bool {
    let category = if entry.is_folder() { FileCategory::Folder } else { FileCategory::of_file(&entry.name) };
    let modified = if entry.attributes.modified == Nanos(0) {
        entry.changed
    } else {
        entry.attributes.modified.millis()
    };
    (filter.categories.is_empty() || filter.categories.contains(&category))
        && filter.modified_after.is_none_or(|after| modified >= after)
        && filter.modified_before.is_none_or(|before| modified < before)
        && filter.size_min.is_none_or(|min| entry.size >= min)
        && filter.size_max.is_none_or(|max| entry.size <= max)
}
