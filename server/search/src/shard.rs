//! One tantivy index: opening it, writing to it and walking its matches. Every call blocks.

mod merges;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use env::{File, OpenMode};
use serde::de::DeserializeOwned;
use tantivy::columnar::Column;
use tantivy::directory::{Directory, META_LOCK};
use tantivy::index::SegmentId;
use tantivy::indexer::IndexWriterOptions;
use tantivy::query::{
    BooleanQuery, EmptyQuery, EnableScoring, PhraseQuery, Query, Scorer, TermQuery, Weight,
};
use tantivy::schema::{Field, FieldEntry, IndexRecordOption, Schema, Value};
use tantivy::{
    DocAddress, DocId, DocSet, Index, IndexMeta, IndexReader, IndexSettings, IndexWriter, ReloadPolicy,
    Searcher, SegmentReader, TERMINATED, TantivyDocument, Term,
};
use types::{Error, Result};

use crate::directory::SealedDirectory;
use crate::limits::{STORE_BLOCK_SIZE, WRITER_COUNT_MAX, WRITER_MEMORY_SIZE};

/// Converts the errors of tantivy and of the disk.
pub fn failed(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("the search index failed: {error}"))
}

/// An open index.
pub struct Shard {
    pub directory: SealedDirectory,
    index: Index,
    reader: IndexReader,
    /// Open only while changes arrive, since it has threads of its own.
    writer: Mutex<Option<(IndexWriter, Arc<()>)>>,
    commits: AtomicU64,
}

/// A committed state that can be copied while the index changes.
pub struct ShardSnapshot {
    /// The segments' files, which never change.
    pub files: Vec<(String, Arc<dyn File>)>,
    /// The names and encrypted contents of the files that list them.
    pub manifests: [(&'static str, Vec<u8>); 2],
}

impl Shard {
    /// Opens or creates an index; an error if any file is damaged or the schema differs by more than new columns.
    pub fn open(directory: SealedDirectory, schema: Schema) -> Result<Self> {
        directory.storage.disk.create_dir_durably(&directory.path)?;
        directory.check_merges()?;
        append_columns(&directory, &schema).map_err(failed)?;
        let settings = IndexSettings {
            docstore_blocksize: STORE_BLOCK_SIZE,
            docstore_compress_dedicated_thread: false,
            ..IndexSettings::default()
        };
        let index = Index::builder()
            .schema(schema)
            .settings(settings)
            .open_or_create(directory.clone())
            .map_err(failed)?;
        for name in files_of(&index.load_metas().map_err(failed)?, &directory) {
            if !directory.is_intact(&name)? {
                return Err(Error::corrupt(format!("{} has a wrong checksum", name.display())));
            }
        }
        let reader = index.reader_builder().reload_policy(ReloadPolicy::Manual).doc_store_cache_num_blocks(4);
        let reader = reader.try_into().map_err(failed)?;
        let shard = Self { directory, index, reader, writer: Mutex::default(), commits: AtomicU64::new(0) };
        shard.remove_leftovers()?;
        Ok(shard)
    }

    /// The last commit.
    pub fn searcher(&self) -> Searcher {
        self.reader.searcher()
    }

    /// Number of commits since it was opened.
    pub fn commit_count(&self) -> u64 {
        self.commits.load(Ordering::Relaxed)
    }

    /// Applies all of `change` and makes it searchable, or none of it.
    pub fn commit(&self, change: impl FnOnce(&IndexWriter) -> tantivy::Result<()>) -> Result<()> {
        self.directory.check_merges()?;
        let mut slot = self.writer();
        let options =
            IndexWriterOptions::builder().memory_budget_per_thread(WRITER_MEMORY_SIZE).num_merge_threads(2);
        let mut writer = match slot.take() {
            Some((writer, _)) => writer,
            None => {
                let writer: IndexWriter = self.index.writer_with_options(options.build()).map_err(failed)?;
                writer.set_merge_policy(Box::new(merges::MergesThatFit(self.directory.clone())));
                writer
            }
        };
        // After an error the writer is dropped with what it has not committed.
        change(&writer).and_then(|()| writer.commit()).map_err(failed)?;
        let writers = &self.directory.storage.writers;
        *slot = Some((writer, writers.clone()));
        drop(slot);
        self.commits.fetch_add(1, Ordering::Relaxed);
        self.reader.reload().map_err(failed)?;
        if Arc::strong_count(writers) > WRITER_COUNT_MAX { self.close_writer() } else { Ok(()) }
    }

    /// Finishes the merges in progress and closes the writer.
    pub fn close_writer(&self) -> Result<()> {
        let mut slot = self.writer();
        let Some((writer, _)) = slot.take() else { return Ok(()) };
        writer.wait_merging_threads().and_then(|()| self.reader.reload()).map_err(failed)?;
        self.remove_leftovers()
    }

    /// Deletes what failed or interrupted merges have written, while no writer is open. Tantivy would do so only at
    /// the next commit, for which those files may leave no room.
    fn remove_leftovers(&self) -> Result<()> {
        let _lock = self.directory.acquire_lock(&META_LOCK).map_err(failed)?;
        let needed = self.index.load_metas().map_err(failed)?.list_segment_files();
        for name in self.directory.storage.disk.read_dir(&self.directory.path)?.into_iter().map(PathBuf::from)
        {
            if !needed.contains(&name) && name.extension().is_some_and(|kind| kind != "json") {
                let _ = self.directory.delete(&name); // It is tried again after the next commit.
            }
        }
        Ok(())
    }

    /// Opens the files of the last commit.
    pub fn snapshot(&self) -> Result<ShardSnapshot> {
        let SealedDirectory { storage, tenant, path, .. } = &self.directory;
        // Holds off the deletion of merged segments.
        let _lock = self.directory.acquire_lock(&META_LOCK).map_err(failed)?;
        self.directory.check_merges()?;
        let meta = self.index.load_metas().map_err(failed)?;
        let names = files_of(&meta, &self.directory);
        let open = |name: &PathBuf| {
            Ok((name.display().to_string(), storage.disk.open(&path.join(name), OpenMode::Read)?))
        };
        let files = names.iter().map(open).collect::<Result<_>>()?;
        let seal = |json: serde_json::Result<Vec<u8>>| storage.vault.encrypt(*tenant, json?);
        let (managed, meta) = (seal(serde_json::to_vec(&names))?, seal(serde_json::to_vec(&meta))?);
        Ok(ShardSnapshot { files, manifests: [(".managed.json", managed), ("meta.json", meta)] })
    }

    fn writer(&self) -> MutexGuard<'_, Option<(IndexWriter, Arc<()>)>> {
        // A panic in tantivy leaves no writer behind.
        self.writer.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

/// Adds the columns at the end of `schema` to an index from before them. Its documents have no values there.
fn append_columns(directory: &SealedDirectory, schema: &Schema) -> tantivy::Result<()> {
    if !Index::exists(directory)? {
        return Ok(());
    }
    let mut meta = Index::open(directory.clone())?.load_metas()?;
    let count = meta.schema.num_fields();
    let is_column = |(_, field): (_, &FieldEntry)| field.is_fast() && !field.is_indexed();
    if count < schema.num_fields()
        && meta.schema.fields().eq(schema.fields().take(count))
        && schema.fields().skip(count).all(is_column)
    {
        meta.schema = schema.clone();
        directory.atomic_write("meta.json".as_ref(), &serde_json::to_vec(&meta)?)?;
    }
    Ok(())
}

/// The files of a commit's segments. Tantivy also lists optional ones that it never wrote.
fn files_of(meta: &IndexMeta, directory: &SealedDirectory) -> Vec<PathBuf> {
    let exists = |name: &PathBuf| directory.storage.disk.exists(&directory.path.join(name));
    // Tantivy always writes positions, but would open a segment that has lost them.
    let is_needed = |name: &PathBuf| name.extension().is_some_and(|kind| kind == "pos") || exists(name);
    let mut names = Vec::from_iter(meta.list_segment_files().into_iter().filter(is_needed));
    names.sort();
    names
}

/// Matches one term.
pub fn term_query(term: Term) -> Box<dyn Query> {
    Box::new(TermQuery::new(term, IndexRecordOption::WithFreqs))
}

/// Matches one word, or several next to each other.
pub fn sequence(field: Field, words: impl IntoIterator<Item = impl AsRef<str>>) -> Box<dyn Query> {
    let mut terms = Vec::from_iter(words.into_iter().map(|word| Term::from_field_text(field, word.as_ref())));
    match terms.len() {
        0 => Box::new(EmptyQuery),
        1 => term_query(terms.remove(0)),
        _ => Box::new(PhraseQuery::new(terms)),
    }
}

/// Prepares a query whose matches need no score. The result works for every index with this schema.
pub fn unscored(query: &dyn Query, schema: &Schema) -> Result<Box<dyn Weight>> {
    query.weight(EnableScoring::disabled_from_schema(schema)).map_err(failed)
}

/// Prepares a query for the documents that have any of these values.
pub fn any_of(field: Field, values: impl Iterator<Item = u64>, schema: &Schema) -> Result<Box<dyn Weight>> {
    let terms = values.map(|value| term_query(Term::from_field_u64(field, value)));
    unscored(&BooleanQuery::union(terms.collect()), schema)
}

/// Visits a segment's live documents that match both queries. `visit` can ask the first query for the score.
pub fn for_each_match(
    segment: &SegmentReader,
    (query, scope): (&dyn Weight, &dyn Weight),
    mut visit: impl FnMut(DocId, &mut dyn Scorer),
) -> Result<()> {
    let mut scope = scope.scorer(segment, 1.0).map_err(failed)?;
    if scope.doc() == TERMINATED {
        return Ok(());
    }
    let mut matches = query.scorer(segment, 1.0).map_err(failed)?;
    while matches.doc() != TERMINATED && scope.doc() != TERMINATED {
        let doc = matches.doc();
        if scope.doc() < doc {
            scope.seek(doc);
        } else if scope.doc() > doc {
            matches.seek(scope.doc());
        } else {
            if !segment.is_deleted(doc) {
                visit(doc, &mut *matches);
            }
            matches.advance();
        }
    }
    Ok(())
}

/// The live documents that have a term, up to `limit`.
pub fn with_term(searcher: &Searcher, term: &Term, limit: usize) -> Result<Vec<DocAddress>> {
    let mut found = Vec::new();
    for (number, segment) in searcher.segment_readers().iter().enumerate() {
        let index = segment.inverted_index(term.field()).map_err(failed)?;
        let Some(mut docs) = index.read_postings(term, IndexRecordOption::Basic).map_err(failed)? else {
            continue;
        };
        while docs.doc() != TERMINATED && found.len() < limit {
            if !segment.is_deleted(docs.doc()) {
                found.push(DocAddress::new(number as u32, docs.doc()));
            }
            docs.advance();
        }
    }
    Ok(found)
}

/// A segment's live documents whose value in a column is not 0, in ascending order.
pub fn with_value(segment: &SegmentReader, field: Field) -> Result<Vec<DocId>> {
    let mut docs = Vec::new();
    if let Some(column) = open_column(segment, field)?.filter(|column| column.max_value() > 0) {
        column.get_docids_for_value_range(1..=column.max_value(), 0..segment.max_doc(), &mut docs);
    }
    docs.retain(|doc| !segment.is_deleted(*doc));
    Ok(docs)
}

/// Reads one numeric column of a segment; 0 where a document has no value.
pub fn column(segment: &SegmentReader, field: Field) -> Result<impl Fn(DocId) -> u64 + use<>> {
    let column = open_column(segment, field)?;
    Ok(move |doc| value(column.as_ref(), doc))
}

fn open_column(segment: &SegmentReader, field: Field) -> Result<Option<Column>> {
    segment.fast_fields().column_opt(segment.schema().get_field_name(field)).map_err(failed)
}

fn value(column: Option<&Column>, doc: DocId) -> u64 {
    column.and_then(|column| column.first(doc)).unwrap_or(0)
}

/// The columns that one query has opened. Opening one takes time in proportion to its segment.
#[derive(Default)]
pub struct OpenColumns(RefCell<BTreeMap<(SegmentId, Field), Option<Column>>>);

impl OpenColumns {
    /// Like [`column`], for several at once.
    pub fn of<const N: usize>(
        &self,
        segment: &SegmentReader,
        fields: [Field; N],
    ) -> Result<impl Fn(DocId) -> [u64; N] + use<N>> {
        let mut columns = Vec::with_capacity(N);
        for field in fields {
            columns.push(match self.0.borrow_mut().entry((segment.segment_id(), field)) {
                Entry::Occupied(open) => open.get().clone(),
                Entry::Vacant(new) => new.insert(open_column(segment, field)?).clone(),
            });
        }
        Ok(move |doc| std::array::from_fn(|at| value(columns[at].as_ref(), doc)))
    }

    /// The values of one document.
    pub fn row<const N: usize>(
        &self,
        searcher: &Searcher,
        doc: DocAddress,
        fields: [Field; N],
    ) -> Result<[u64; N]> {
        Ok(self.of(searcher.segment_reader(doc.segment_ord), fields)?(doc.doc_id))
    }

    /// Visits these documents, which are in ascending order, with their values.
    pub fn for_each_row<T, const N: usize>(
        &self,
        searcher: &Searcher,
        docs: &[(DocAddress, T)],
        fields: [Field; N],
        mut visit: impl FnMut(DocAddress, &T, [u64; N]),
    ) -> Result<()> {
        for docs in docs.chunk_by(|a, b| a.0.segment_ord == b.0.segment_ord) {
            let values = self.of(searcher.segment_reader(docs[0].0.segment_ord), fields)?;
            docs.iter().for_each(|(doc, item)| visit(*doc, item, values(doc.doc_id)));
        }
        Ok(())
    }
}

/// Visits each live document with its value in a column.
pub fn for_each_value(
    searcher: &Searcher,
    field: Field,
    mut visit: impl FnMut(DocAddress, u64) -> Result<()>,
) -> Result<()> {
    for (number, segment) in searcher.segment_readers().iter().enumerate() {
        let value = column(segment, field)?;
        segment.doc_ids_alive().try_for_each(|doc| visit(DocAddress::new(number as u32, doc), value(doc)))?;
    }
    Ok(())
}

/// Decodes the value that a document stores in `field`.
pub fn stored<T: DeserializeOwned>(searcher: &Searcher, address: DocAddress, field: Field) -> Result<T> {
    let doc: TantivyDocument = searcher.doc(address).map_err(failed)?;
    let bytes = doc.get_first(field).and_then(|value| value.as_bytes()).unwrap_or_default();
    proto::decode(bytes).map_err(failed)
}

#[cfg(test)]
mod tests;
