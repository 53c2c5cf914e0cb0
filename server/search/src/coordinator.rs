//! Access control for a search: which namespaces it covers, and which matches are returned.

use std::collections::{BTreeMap, BTreeSet};

use env::mutant::Mutant;
use proto::indexing::{IndexMatch, SearchScope, VisibleFile, VisibleNamespace};
use proto::namespace::{Entry, Kind};
use proto::pictures::IndexedFile;
use proto::search::{SEARCH_NAMESPACE_COUNT_MAX, Search, SearchFilter, SearchHit};
use types::{Error, InodeId, NamespaceId, Path, Result, Seq, TenantId};

use crate::rights::Rights;

/// A namespace that a search covers.
pub struct Covered {
    pub scope: SearchScope,
    owner: String,
    /// The path of its root from where the search started.
    mount: Option<Path>,
}

/// Everything that a search covers.
pub struct Coverage {
    pub namespaces: BTreeMap<NamespaceId, Covered>,
    /// There are more namespaces than one search covers.
    pub is_truncated: bool,
    /// The namespaces in which only some files are shared, each with those, if the search asks about that.
    pub shared_files: Vec<(NamespaceId, Vec<InodeId>)>,
    start: NamespaceId,
    /// The path of the folder to which the search is confined.
    folder: Path,
}

impl Coverage {
    /// Follows mounts from the start, level by level, then adds the other namespaces.
    pub async fn find(rights: &Rights<'_>, search: &Search) -> Result<Self> {
        let (start, denied) =
            (search.namespace, || Error::denied("you may not search there: ask its owner for access"));
        let folder = match search.folder {
            Some(dir) => rights.files(&[(start, dir)]).await?.pop().flatten().ok_or_else(denied)?.path,
            None => Path::root(),
        };
        let mut coverage = Self {
            namespaces: BTreeMap::new(),
            is_truncated: false,
            shared_files: Vec::new(),
            start,
            folder,
        };
        let (mut level, mut seen) = (vec![(start, Some(Path::root()))], BTreeSet::from([start]));
        let (mut others, with_links) = (search.others.iter(), search.query.filter.is_shared.is_some());
        while !level.is_empty() {
            let ids = Vec::from_iter(level.iter().map(|(id, _)| *id));
            let mut next = Vec::new();
            for ((id, mount), visible) in level.into_iter().zip(rights.namespaces(&ids, with_links).await?) {
                let visible = match visible {
                    Some(visible) => visible,
                    None if id == start => return Err(denied()),
                    None if Mutant::SearchUnfiltered.is_planted() => unchecked(),
                    None => continue,
                };
                let is_inside = |path: &Path| id != start || path.is_within(&coverage.folder);
                for (below, path) in visible.mounts.iter().filter(|(_, path)| is_inside(path)) {
                    next.push((*below, mount.as_ref().and_then(|mount| joined(mount, path))));
                }
                if passes(&search.query.filter, &visible) {
                    let VisibleNamespace { tenant, owner, head, may_read, shared_files, .. } = visible;
                    coverage.shared_files.extend((!shared_files.is_empty()).then_some((id, shared_files)));
                    let folder = search.folder.filter(|_| id == start);
                    let scope = SearchScope { namespace: id, tenant, head, may_read, folder };
                    coverage.namespaces.insert(id, Covered { scope, owner, mount });
                }
            }
            if next.iter().all(|(id, _)| seen.contains(id)) {
                next.extend(others.by_ref().map(|(id, _)| (*id, None)));
            }
            next.retain(|(id, _)| {
                coverage.is_truncated |= seen.len() >= SEARCH_NAMESPACE_COUNT_MAX && !seen.contains(id);
                seen.len() < SEARCH_NAMESPACE_COUNT_MAX && seen.insert(*id)
            });
            level = next;
        }
        Ok(coverage)
    }

    /// Of the best `count` matches, those that the caller may see now and that are unchanged since they were indexed. Also
    /// tells whether there were enough matches, but not enough such hits.
    pub async fn best(
        &self,
        rights: &Rights<'_>,
        mut matches: Vec<IndexMatch>,
        count: usize,
    ) -> Result<(Vec<SearchHit>, bool)> {
        // Equal matches stay in their node's order.
        matches.sort_by(|a, b| b.score.total_cmp(&a.score));
        matches.truncate(count);
        let files = Vec::from_iter(matches.iter().map(|found| (found.namespace, found.inode)));
        let hit = |(found, file): (IndexMatch, Option<VisibleFile>)| {
            let file = file.or_else(|| Mutant::HitsUnchecked.is_planted().then(|| as_indexed(&found)))?;
            let is_same = match found.content_root {
                Some(root) => file.may_read && file.entry.content_root == root,
                None => file.entry.name == found.name,
            };
            Some(SearchHit { snippet: found.snippet, ..self.hit(found.namespace, file).filter(|_| is_same)? })
        };
        let hits = Vec::from_iter(matches.into_iter().zip(rights.files(&files).await?).filter_map(hit));
        let is_short = files.len() == count && hits.len() < count;
        Ok((hits, is_short))
    }

    /// Each of these files, if the caller may read it now.
    pub async fn readable(
        &self,
        rights: &Rights<'_>,
        files: &[IndexedFile],
    ) -> Result<Vec<Option<SearchHit>>> {
        let hit = |((namespace, _), file): (&IndexedFile, Option<VisibleFile>)| {
            self.hit(*namespace, file.filter(|file| file.may_read)?)
        };
        Ok(files.iter().zip(rights.files(files).await?).map(hit).collect())
    }

    /// The path or name of each shared folder. `unmounted` has the caller's names for those without a path.
    pub fn folder_names(&self, mut unmounted: Vec<(NamespaceId, String)>) -> Vec<(NamespaceId, String)> {
        unmounted.retain(|(id, _)| self.namespaces.get(id).is_some_and(|covered| covered.mount.is_none()));
        unmounted.truncate(SEARCH_NAMESPACE_COUNT_MAX);
        let mounted = self.namespaces.iter().filter(|(id, _)| **id != self.start);
        mounted
            .filter_map(|(id, covered)| Some((*id, covered.mount.as_ref()?.to_string())))
            .chain(unmounted)
            .collect()
    }

    /// The namespaces that have the same owner as the one where the search started.
    pub fn of_one_owner(&self) -> impl Iterator<Item = SearchScope> {
        let owner = self.namespaces.get(&self.start).map(|start| &start.owner);
        self.namespaces
            .values()
            .filter(move |covered| Some(&covered.owner) == owner)
            .map(|covered| covered.scope)
    }

    /// `None` if the file has left the folder.
    fn hit(&self, namespace: NamespaceId, VisibleFile { path, entry, .. }: VisibleFile) -> Option<SearchHit> {
        let covered = self.namespaces.get(&namespace)?;
        if namespace == self.start && !path.is_within(&self.folder) {
            return None;
        }
        let location = covered.mount.as_ref().and_then(|mount| joined(mount, &path));
        Some(SearchHit {
            namespace,
            path,
            location,
            entry,
            owner: covered.owner.clone(),
            snippet: Vec::new(),
        })
    }
}

fn passes(filter: &SearchFilter, namespace: &VisibleNamespace) -> bool {
    let is_owner = |wanted: &String| {
        let name = namespace.owner.split_once('/').map_or("", |(_, name)| name);
        wanted.eq_ignore_ascii_case(name) || *wanted == namespace.owner
    };
    filter.owner.as_ref().is_none_or(is_owner)
        && filter
            .is_shared
            .is_none_or(|wanted| wanted == namespace.is_shared || !namespace.shared_files.is_empty())
}

fn joined(above: &Path, below: &Path) -> Option<Path> {
    below.names().iter().try_fold(above.clone(), |path, name| path.join(name.clone())).ok()
}

/// What [`Mutant::SearchUnfiltered`] assumes.
fn unchecked() -> VisibleNamespace {
    let (owner, mounts, shared_files) = Default::default();
    VisibleNamespace {
        tenant: TenantId::FIRST,
        owner,
        head: Seq(0),
        may_read: true,
        is_shared: true,
        mounts,
        shared_files,
    }
}

/// What [`Mutant::HitsUnchecked`] assumes.
fn as_indexed(found: &IndexMatch) -> VisibleFile {
    let entry = Entry {
        content_root: found.content_root.unwrap_or_default(),
        ..Entry::new(&found.name, found.inode, Kind::File)
    };
    VisibleFile { path: Path::root(), entry, tenant: TenantId::FIRST, may_read: true }
}
