//! Searches a node's buckets. Scopes and filters apply before the limit, so no page comes out short. Blocks.

use std::collections::{BTreeMap, BTreeSet};

use extract::Task;
use proto::indexing::{IndexMatch, SearchScope};
use proto::pictures::IndexedFile;
use proto::search::{SearchFields, SearchFilter, SearchQuery};
use tantivy::query::{EnableScoring, Weight};
use tantivy::schema::Field;
use tantivy::{DocAddress, DocId, Searcher, SegmentReader, Term};
use types::{ChunkId, InodeId, NamespaceId, Result, TenantId};

use crate::cache::{Derived, DerivedCache};
use crate::contents::stems::StemLanguage;
use crate::contents::{CONTENTS, ContentRecord, TextTerm, text_query};
use crate::limits::SNIPPET_COUNT_MAX;
use crate::names::matching::name_query;
use crate::names::{NAMES, NameRecord, directories_below, with_content};
use crate::ranking::{Best, Tier};
use crate::shard::{any_of, column, columns, failed, for_each_match, unscored};
use crate::snippet::snippet;
use crate::source::ContentId;

/// One bucket's part of a search.
pub struct BucketView {
    tenant: TenantId,
    names: Searcher,
    contents: Searcher,
    /// The names that may be seen.
    visible: Box<dyn Weight>,
    /// The namespaces whose text may be read.
    readable: BTreeSet<NamespaceId>,
    /// The namespace that is searched only in part, with the directories of that part.
    folder: Option<(u64, BTreeSet<u64>)>,
}

impl BucketView {
    pub fn new(
        tenant: TenantId,
        (names, contents): (Searcher, Searcher),
        scopes: &[SearchScope],
    ) -> Result<Self> {
        let visible = any_of(NAMES.namespace, scopes.iter().map(|scope| scope.namespace.0), &NAMES.schema)?;
        let readable = scopes.iter().filter(|scope| scope.may_read).map(|scope| scope.namespace).collect();
        let folder = scopes.iter().find_map(|scope| Some((scope.namespace, scope.folder?)));
        let folder =
            folder.map(|key| directories_below(&names, key).map(|dirs| (key.0.0, dirs))).transpose()?;
        Ok(Self { tenant, names, contents, visible, readable, folder })
    }

    /// Number of contents that have been read in the readable namespaces, counting recently deleted ones.
    pub fn read_count(&self) -> Result<u64> {
        let count =
            |id: &NamespaceId| self.contents.doc_freq(&Term::from_field_u64(CONTENTS.namespace, id.0));
        self.readable.iter().map(count).sum::<tantivy::Result<u64>>().map_err(failed)
    }

    fn is_filtered(&self, filter: &SearchFilter) -> bool {
        self.folder.is_some()
            || *filter
                != SearchFilter {
                    owner: filter.owner.clone(),
                    is_shared: filter.is_shared,
                    ..Default::default()
                }
    }

    /// Tells whether a name of this segment passes the filter. The coordinator has applied `owner` and `is_shared`.
    fn filter<'a>(
        &'a self,
        segment: &SegmentReader,
        filter: &'a SearchFilter,
    ) -> Result<Box<dyn Fn(DocId) -> bool + 'a>> {
        if !self.is_filtered(filter) {
            return Ok(Box::new(|_| true));
        }
        let (category, size) = (column(segment, NAMES.category)?, column(segment, NAMES.size)?);
        let (modified, parent) = (column(segment, NAMES.modified)?, column(segment, NAMES.parent)?);
        let namespace = column(segment, NAMES.namespace)?;
        Ok(Box::new(move |doc| {
            (filter.categories.is_empty()
                || filter.categories.iter().any(|wanted| *wanted as u64 == category(doc)))
                && filter.size_min.is_none_or(|min| size(doc) >= min)
                && filter.size_max.is_none_or(|max| size(doc) <= max)
                && filter.modified_after.is_none_or(|after| modified(doc) >= after.0)
                && filter.modified_before.is_none_or(|before| modified(doc) < before.0)
                && self
                    .folder
                    .as_ref()
                    .is_none_or(|(id, dirs)| namespace(doc) != *id || dirs.contains(&parent(doc)))
        }))
    }

    /// Visits the values in some columns of all visible names that pass the filter.
    pub fn for_each_file<const N: usize>(
        &self,
        filter: &SearchFilter,
        fields: [Field; N],
        mut visit: impl FnMut([u64; N]),
    ) -> Result<()> {
        self.for_each_name((&*self.visible, filter), fields, |_, values| visit(values))
    }

    /// Visits the values in some columns of all readable contents.
    pub fn for_each_content<const N: usize>(
        &self,
        fields: [Field; N],
        mut visit: impl FnMut([u64; N]),
    ) -> Result<()> {
        let scope = any_of(CONTENTS.namespace, self.readable.iter().map(|id| id.0), &CONTENTS.schema)?;
        for segment in self.contents.segment_readers() {
            let values = columns(segment, fields)?;
            for_each_match(segment, (&*scope, &*scope), |doc, _| visit(values(doc)))?;
        }
        Ok(())
    }

    /// A readable file with this content and the name's extension.
    pub fn find_copy(&self, name: &str, content_root: &ChunkId) -> Result<Option<IndexedFile>> {
        let content = ContentId::new(self.tenant, name, content_root);
        for namespace in &self.readable {
            if let Some(file) = self.files_of(content.within(*namespace), &SearchFilter::default(), 1)?.pop()
            {
                return Ok(Some((file.namespace, file.inode)));
            }
        }
        Ok(None)
    }

    /// Visits the visible names that match and pass the filter, with their values in some columns.
    fn for_each_name<const N: usize>(
        &self,
        (query, filter): (&dyn Weight, &SearchFilter),
        fields: [Field; N],
        mut visit: impl FnMut(DocAddress, [u64; N]),
    ) -> Result<()> {
        for (number, segment) in self.names.segment_readers().iter().enumerate() {
            let mut docs = Vec::new();
            for_each_match(segment, (query, &*self.visible), |doc, _| docs.push(doc))?;
            if !docs.is_empty() {
                let (passes, value) = (self.filter(segment, filter)?, columns(segment, fields)?);
                let docs = docs.into_iter().filter(|doc| passes(*doc));
                docs.for_each(|doc| visit(DocAddress::new(number as u32, doc), value(doc)));
            }
        }
        Ok(())
    }

    /// Visits the readable contents that match and belong to a file that passes the filter, with their relevance.
    fn for_each_text(
        &self,
        terms: &[TextTerm],
        filter: &SearchFilter,
        mut visit: impl FnMut(DocAddress, f32),
    ) -> Result<()> {
        if self.readable.is_empty() || self.contents.num_docs() == 0 {
            return Ok(());
        }
        let mut passing = Vec::new();
        if self.is_filtered(filter) {
            self.for_each_file(filter, [NAMES.content], |[content]| passing.push(content))?;
            passing.sort_unstable();
        }
        let scope = any_of(CONTENTS.namespace, self.readable.iter().map(|id| id.0), &CONTENTS.schema)?;
        let scoring = EnableScoring::enabled_from_searcher(&self.contents);
        let query = text_query(&self.contents, terms)?.weight(scoring).map_err(failed)?;
        for (number, segment) in self.contents.segment_readers().iter().enumerate() {
            let content = self.is_filtered(filter).then(|| column(segment, CONTENTS.content)).transpose()?;
            for_each_match(segment, (&*query, &*scope), |doc, scorer| {
                if content.as_ref().is_none_or(|content| passing.binary_search(&content(doc)).is_ok()) {
                    visit(DocAddress::new(number as u32, doc), scorer.score());
                }
            })?;
        }
        Ok(())
    }

    /// Up to `limit` files that have this content and pass the filter.
    fn files_of(&self, content: u64, filter: &SearchFilter, limit: usize) -> Result<Vec<NameRecord>> {
        let all =
            with_content(&self.names, content, if self.is_filtered(filter) { usize::MAX } else { limit })?;
        let mut files = Vec::new();
        for docs in all.chunk_by(|a, b| a.segment_ord == b.segment_ord) {
            let passes = self.filter(self.names.segment_reader(docs[0].segment_ord), filter)?;
            for address in docs.iter().filter(|address| passes(address.doc_id)).take(limit - files.len()) {
                files.push(NameRecord::load(&self.names, *address)?);
            }
        }
        files.retain(|file| self.readable.contains(&file.namespace));
        Ok(files)
    }
}

/// The matches so far, each file once.
type Found = BTreeMap<(NamespaceId, InodeId), IndexMatch>;

/// The best matches in all views, best first.
pub fn search(views: &[BucketView], query: &SearchQuery, cache: &DerivedCache) -> Result<Vec<IndexMatch>> {
    let (mut found, limit) = (Found::new(), query.limit as usize);
    let has_names = query.fields != SearchFields::Text || query.text.trim().is_empty();
    for tier in [Tier::Whole, Tier::Words, Tier::Prefix, Tier::Inside, Tier::Similar] {
        // Allow for typos only if nothing else matches.
        if has_names && found.len() < limit && (tier != Tier::Similar || found.is_empty()) {
            add_names(&mut found, views, query, tier)?;
        }
    }
    let better = found.values().filter(|found| found.score > Tier::Inside.score(0) as f64 - 1.0).count();
    if query.fields != SearchFields::Names && better < limit {
        add_texts(&mut found, views, query, cache)?;
    }
    let mut found = Vec::from_iter(found.into_values());
    found.sort_by(|a, b| b.score.total_cmp(&a.score));
    found.truncate(limit);
    Ok(found)
}

fn add_names(found: &mut Found, views: &[BucketView], query: &SearchQuery, tier: Tier) -> Result<()> {
    let Some(matching) = name_query(&query.text, tier) else { return Ok(()) };
    let matching = unscored(&*matching, &NAMES.schema)?;
    // A tier includes the better ones, whose matches may come up again.
    let mut best = Best::new(query.limit as usize);
    for (number, view) in views.iter().enumerate() {
        let offer = |address, [modified]: [u64; 1]| best.offer(tier.score(modified), (number, address));
        view.for_each_name((&*matching, &query.filter), [NAMES.modified], offer)?;
    }
    for (score, (number, address)) in best.into_sorted() {
        let NameRecord { namespace, inode, name, .. } = NameRecord::load(&views[number].names, address)?;
        let (score, snippet) = (score as f64, Vec::new());
        found.entry((namespace, inode)).or_insert(IndexMatch {
            namespace,
            inode,
            name,
            content_root: None,
            score,
            snippet,
        });
    }
    Ok(())
}

fn add_texts(
    found: &mut Found,
    views: &[BucketView],
    query: &SearchQuery,
    cache: &DerivedCache,
) -> Result<()> {
    let (terms, limit) = (TextTerm::parse(&query.text), query.limit as usize);
    let mut best = Best::new(limit);
    for (number, view) in views.iter().enumerate().filter(|_| !terms.is_empty()) {
        let offer = |address, relevance: f32| {
            best.offer(Tier::Text.score((relevance * 1e6) as u64), (number, address))
        };
        view.for_each_text(&terms, &query.filter, offer)?;
    }
    let mut count = 0;
    for (score, (number, address)) in best.into_sorted() {
        let view = &views[number];
        let content = ContentRecord::load(&view.contents, address)?;
        let files = view.files_of(content.key, &query.filter, limit - count)?;
        let language = StemLanguage(content.language);
        let source = files.first().and_then(|file| file.source(view.tenant));
        let mut passage = snippet(&content.text, language, &terms);
        if let Some(file) =
            source.filter(|_| passage.is_empty() && !content.is_whole_text && count < SNIPPET_COUNT_MAX)
            && let Some(Derived::Text(text)) = cache.get(view.tenant, file.content(), Task::Text)
        {
            passage = snippet(&text, language, &terms);
        }
        count += files.len();
        for NameRecord { namespace, inode, name, content, .. } in files {
            let score = found.get(&(namespace, inode)).map_or(0.0, |by_name| by_name.score).max(score as f64);
            let (content_root, snippet) = (content.map(|(_, root)| root), passage.clone());
            found.insert(
                (namespace, inode),
                IndexMatch { namespace, inode, name, content_root, score, snippet },
            );
        }
        if count >= limit {
            break;
        }
    }
    Ok(())
}
