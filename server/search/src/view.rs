//! The part of one bucket that a caller may search, and walking its matches. Every call blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::indexing::SearchScope;
use proto::pictures::IndexedFile;
use proto::search::SearchFilter;
use tantivy::query::{Bm25StatisticsProvider, DisjunctionMaxQuery, EnableScoring, Query, Weight};
use tantivy::schema::Field;
use tantivy::{DocAddress, DocId, DocSet, Searcher, SegmentReader, Term};
use types::{ChunkId, InodeId, NamespaceId, Result, TenantId, TextGap};

use crate::bucket::Shards;
use crate::contents::{self, CONTENTS};
use crate::names::{EntryKey, NAMES, NameRecord, directories_below, key_term, with_content};
use crate::ranking::TEXT_LENGTH;
use crate::shard::{OpenColumns, any_of, failed, for_each_match, with_term, with_value};
use crate::source::ContentId;
use crate::vocabulary::Compounds;

/// One bucket's part of a search.
pub struct BucketView {
    pub tenant: TenantId,
    pub names: Searcher,
    pub contents: Searcher,
    pub compounds: Arc<Compounds>,
    pub columns: OpenColumns,
    /// The paths or names of those namespaces that are shared folders.
    pub folder_names: Vec<(NamespaceId, String)>,
    namespaces: Vec<NamespaceId>,
    /// The names that may be seen.
    visible: Box<dyn Weight>,
    /// The namespaces whose text may be read.
    readable: BTreeSet<NamespaceId>,
    /// Their contents.
    legible: Box<dyn Weight>,
    /// The namespace that is searched only in part, with the directories of that part.
    folder: Option<(u64, BTreeSet<u64>)>,
    /// The namespaces in which only some files are shared, each with those.
    shared_files: BTreeMap<u64, BTreeSet<u64>>,
}

impl BucketView {
    pub fn new(
        tenant: TenantId,
        shards: &Shards,
        scopes: &[SearchScope],
        folder_names: &[(NamespaceId, String)],
    ) -> Result<Self> {
        let (names, contents) = (shards.names.searcher(), shards.contents.searcher());
        let mut namespaces = Vec::from_iter(scopes.iter().map(|scope| scope.namespace));
        namespaces.sort_unstable();
        let visible = any_of(NAMES.namespace, namespaces.iter().map(|id| id.0), &NAMES.schema)?;
        let readable =
            BTreeSet::from_iter(scopes.iter().filter(|scope| scope.may_read).map(|scope| scope.namespace));
        let legible = any_of(CONTENTS.namespace, readable.iter().map(|id| id.0), &CONTENTS.schema)?;
        let folder = scopes.iter().find_map(|scope| Some((scope.namespace, scope.folder?)));
        let folder =
            folder.map(|key| directories_below(&names, key).map(|dirs| (key.0.0, dirs))).transpose()?;
        let folder_names =
            folder_names.iter().filter(|(id, _)| namespaces.binary_search(id).is_ok()).cloned().collect();
        let compounds = shards.compounds.clone();
        Ok(Self {
            tenant,
            names,
            contents,
            compounds,
            columns: OpenColumns::default(),
            folder_names,
            namespaces,
            visible,
            readable,
            legible,
            folder,
            shared_files: BTreeMap::new(),
        })
    }

    /// Lets the filter's `is_shared` tell apart the files of these namespaces.
    pub fn set_shared_files(&mut self, shared: &[(NamespaceId, Vec<InodeId>)]) {
        let own = shared.iter().filter(|(id, _)| self.namespaces.binary_search(id).is_ok());
        self.shared_files =
            own.map(|(id, files)| (id.0, files.iter().map(|file| file.0).collect())).collect();
    }

    pub fn has_texts(&self) -> bool {
        !self.readable.is_empty() && self.contents.num_docs() > 0
    }

    /// Number of names that may be seen, counting recently deleted ones.
    pub fn name_count(&self) -> Result<u64> {
        let count = |id: &NamespaceId| self.names.doc_freq(&Term::from_field_u64(NAMES.namespace, id.0));
        self.namespaces.iter().map(count).sum::<tantivy::Result<u64>>().map_err(failed)
    }

    /// Number of contents that have been read in the readable namespaces, counting recently deleted ones.
    pub fn read_count(&self) -> Result<u64> {
        let count =
            |id: &NamespaceId| self.contents.doc_freq(&Term::from_field_u64(CONTENTS.namespace, id.0));
        self.readable.iter().map(count).sum::<tantivy::Result<u64>>().map_err(failed)
    }

    fn is_filtered(&self, filter: &SearchFilter) -> bool {
        self.folder.is_some()
            || (filter.is_shared.is_some() && !self.shared_files.is_empty())
            || *filter
                != SearchFilter {
                    owner: filter.owner.clone(),
                    is_shared: filter.is_shared,
                    ..Default::default()
                }
    }

    /// Tells whether a name of this segment passes the filter. The coordinator has applied `owner`, and `is_shared` to
    /// whole namespaces.
    fn filter<'a>(
        &'a self,
        segment: &SegmentReader,
        filter: &'a SearchFilter,
    ) -> Result<Box<dyn Fn(DocId) -> bool + 'a>> {
        if !self.is_filtered(filter) {
            return Ok(Box::new(|_| true));
        }
        let values = self.columns.of(
            segment,
            [NAMES.category, NAMES.size, NAMES.modified, NAMES.parent, NAMES.namespace, NAMES.inode],
        )?;
        Ok(Box::new(move |doc| {
            let [category, size, modified, parent, namespace, inode] = values(doc);
            let is_shared = self.shared_files.get(&namespace).map(|files| files.contains(&inode));
            (filter.categories.is_empty()
                || filter.categories.iter().any(|wanted| *wanted as u64 == category))
                && filter.is_shared.zip(is_shared).is_none_or(|(wanted, is_shared)| wanted == is_shared)
                && filter.size_min.is_none_or(|min| size >= min)
                && filter.size_max.is_none_or(|max| size <= max)
                && filter.modified_after.is_none_or(|after| modified >= after.0)
                && filter.modified_before.is_none_or(|before| modified < before.0)
                && self.folder.as_ref().is_none_or(|(id, dirs)| namespace != *id || dirs.contains(&parent))
        }))
    }

    /// Visits the values in some columns of all visible names that pass the filter.
    pub fn for_each_file<const N: usize>(
        &self,
        filter: &SearchFilter,
        fields: [Field; N],
        mut visit: impl FnMut([u64; N]),
    ) -> Result<()> {
        let all = Vec::from_iter(self.all_names()?.into_iter().map(|name| (name, ())));
        self.for_each_passing(&all, filter, fields, |_, (), values| visit(values))
    }

    /// Visits the values in some columns of all readable contents.
    pub fn for_each_content<const N: usize>(
        &self,
        fields: [Field; N],
        mut visit: impl FnMut([u64; N]),
    ) -> Result<()> {
        for segment in self.contents.segment_readers() {
            let values = self.columns.of(segment, fields)?;
            for_each_match(segment, (&*self.legible, &*self.legible), |doc, _| visit(values(doc)))?;
        }
        Ok(())
    }

    /// A readable file with this content and the name's extension.
    pub fn find_copy(&self, name: &str, content_root: &ChunkId) -> Result<Option<IndexedFile>> {
        let content = ContentId::new(self.tenant, name, content_root);
        for namespace in &self.readable {
            if let Some(address) = with_content(&self.names, content.within(*namespace), 1)?.pop() {
                let file = NameRecord::load(&self.names, address)?;
                return Ok(self.readable.contains(&file.namespace).then_some((file.namespace, file.inode)));
            }
        }
        Ok(None)
    }

    /// The visible names that match any of these queries, in ascending order and each with its highest score.
    pub fn names_matching(&self, queries: Vec<Box<dyn Query>>) -> Result<Vec<(DocAddress, f32)>> {
        matching(&self.names, queries, &*self.visible, 1.0)
    }

    /// The same for readable contents. A score is the term frequency part of BM25, which stays below 1.
    pub fn texts_matching(&self, queries: Vec<Box<dyn Query>>) -> Result<Vec<(DocAddress, f32)>> {
        matching(&self.contents, queries, &*self.legible, 1.0 / FixedStatistics::SCORE_MAX)
    }

    /// In ascending order.
    pub fn all_names(&self) -> Result<Vec<DocAddress>> {
        let mut all = Vec::new();
        for (number, segment) in (0..).zip(self.names.segment_readers()) {
            for_each_match(segment, (&*self.visible, &*self.visible), |doc, _| {
                all.push(DocAddress::new(number, doc))
            })?;
        }
        Ok(all)
    }

    /// The entries of these directories and namespaces, which must be visible.
    pub fn names_in<'a>(
        &self,
        directories: impl Iterator<Item = &'a EntryKey>,
        namespaces: impl Iterator<Item = &'a NamespaceId>,
    ) -> Result<Vec<DocAddress>> {
        let terms = directories.map(|dir| key_term(NAMES.child_of, *dir));
        let mut all = Vec::new();
        for term in terms.chain(namespaces.map(|id| Term::from_field_u64(NAMES.namespace, id.0))) {
            all.extend(with_term(&self.names, &term, usize::MAX)?);
        }
        Ok(all)
    }

    /// The files that have a readable content, in ascending order.
    pub fn files_of(&self, content: u64) -> Result<Vec<(DocAddress, ())>> {
        let mut files = Vec::new();
        let all = Vec::from_iter(
            with_content(&self.names, content, usize::MAX)?.into_iter().map(|name| (name, ())),
        );
        self.for_each_passing(&all, &SearchFilter::default(), [NAMES.namespace], |name, (), [namespace]| {
            files.extend(self.readable.contains(&NamespaceId(namespace)).then_some((name, ())));
        })?;
        Ok(files)
    }

    /// Visits those of these names that pass the filter, with their values in some columns. They are in ascending order.
    pub fn for_each_passing<T, const N: usize>(
        &self,
        names: &[(DocAddress, T)],
        filter: &SearchFilter,
        fields: [Field; N],
        mut visit: impl FnMut(DocAddress, &T, [u64; N]),
    ) -> Result<()> {
        for names in names.chunk_by(|a, b| a.0.segment_ord == b.0.segment_ord) {
            let segment = self.names.segment_reader(names[0].0.segment_ord);
            let (passes, values) = (self.filter(segment, filter)?, self.columns.of(segment, fields)?);
            for (name, item) in names.iter().filter(|(name, _)| passes(name.doc_id)) {
                visit(*name, item, values(name.doc_id));
            }
        }
        Ok(())
    }

    /// The keys of the contents that some file passes the filter with, in ascending order; `None` if all do.
    pub fn passing_contents(&self, filter: &SearchFilter) -> Result<Option<Vec<u64>>> {
        if !self.is_filtered(filter) {
            return Ok(None);
        }
        let mut passing = Vec::new();
        self.for_each_file(filter, [NAMES.content], |[content]| {
            passing.extend((content != 0).then_some(content))
        })?;
        passing.sort_unstable();
        Ok(Some(passing))
    }

    /// Number of readable contents that pass the filter and whose text is incomplete.
    pub fn incomplete_count(&self, filter: &SearchFilter) -> Result<u64> {
        let mut keys = Vec::new();
        for segment in self.contents.segment_readers() {
            let docs = with_value(segment, CONTENTS.gap)?;
            if docs.is_empty() {
                continue;
            }
            let mut legible = self.legible.scorer(segment, 1.0).map_err(failed)?;
            let docs = docs.into_iter().filter(|doc| legible.doc() <= *doc && legible.seek(*doc) == *doc);
            keys.extend(docs.flat_map(self.columns.of(segment, [CONTENTS.content])?));
        }
        if !keys.is_empty()
            && let Some(passing) = self.passing_contents(filter)?
        {
            keys.retain(|key| passing.binary_search(key).is_ok());
        }
        Ok(keys.len() as u64)
    }

    /// What is missing from a file's text, if that may be read. A `text` that has matched saves looking it up.
    pub fn gap_of(&self, file: &NameRecord, text: Option<DocAddress>) -> Result<Option<TextGap>> {
        if let Some(text) = text {
            return contents::gap_at(&self.contents, &self.columns, text);
        }
        let key = file.content_key(self.tenant).filter(|_| self.readable.contains(&file.namespace));
        Ok(key.map(|key| contents::gap_of(&self.contents, &self.columns, key)).transpose()?.flatten())
    }
}

fn matching(
    searcher: &Searcher,
    queries: Vec<Box<dyn Query>>,
    scope: &dyn Weight,
    factor: f32,
) -> Result<Vec<(DocAddress, f32)>> {
    let mut found = Vec::new();
    if queries.is_empty() {
        return Ok(found);
    }
    let scoring = EnableScoring::enabled_from_statistics_provider(&FixedStatistics, searcher);
    let query = DisjunctionMaxQuery::new(queries).weight(scoring).map_err(failed)?;
    for (number, segment) in (0..).zip(searcher.segment_readers()) {
        for_each_match(segment, (&*query, scope), |doc, scorer| {
            found.push((DocAddress::new(number, doc), factor * scorer.score()))
        })?;
    }
    Ok(found)
}

/// Makes all words equally rare, so that a rare misspelling does not outrank the word that was meant.
struct FixedStatistics;

impl FixedStatistics {
    /// The inverse document frequency of one in two, times tantivy's `k1 + 1`.
    const SCORE_MAX: f32 = std::f32::consts::LN_2 * 2.2;
}

impl Bm25StatisticsProvider for FixedStatistics {
    fn total_num_tokens(&self, _: Field) -> tantivy::Result<u64> {
        Ok(2 * TEXT_LENGTH)
    }

    fn total_num_docs(&self) -> tantivy::Result<u64> {
        Ok(2)
    }

    fn doc_freq(&self, _: &Term) -> tantivy::Result<u64> {
        Ok(1)
    }
}
