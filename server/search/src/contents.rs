//! The content index: one document per distinct content in a namespace, however many files share it.
//!
//! A document also records that its content has been read, so the missing ones are the work that is left.

pub mod stems;

use std::sync::LazyLock;

use proto::search::Placeholder;
use serde::{Deserialize, Serialize};
use tantivy::query::{BooleanQuery, BoostQuery, Query};
use tantivy::schema::{FAST, Field, INDEXED, IndexRecordOption, STORED, Schema};
use tantivy::{DocAddress, Searcher, TantivyDocument, Term};
use types::{NamespaceId, Result};

use crate::contents::stems::StemLanguage;
use crate::limits::STORED_TEXT_SIZE;
use crate::names::matching::sequence;
use crate::names::spaced;
use crate::pictures::DateColumn;
use crate::shard::{failed, stored, with_term};
use crate::source::SourceFile;
use crate::words;

/// The schema and its fields.
pub struct ContentFields {
    pub schema: Schema,
    /// [`crate::source::ContentId::within`].
    pub content: Field,
    /// [`crate::source::ContentId::short`].
    pub cached: Field,
    pub namespace: Field,
    pub language: Field,
    /// 1 if the content could not be read.
    pub is_failed: Field,
    pub words: Field,
    pub stems: Field,
    pub stored: Field,
    /// When a picture was taken, encoded as a [`DateColumn`].
    pub taken: Field,
}

pub static CONTENTS: LazyLock<ContentFields> = LazyLock::new(|| {
    let mut fields = Schema::builder();
    ContentFields {
        content: fields.add_u64_field("content", INDEXED | FAST),
        cached: fields.add_u64_field("cached", FAST),
        namespace: fields.add_u64_field("namespace", INDEXED),
        language: fields.add_u64_field("language", INDEXED),
        is_failed: fields.add_u64_field("is_failed", INDEXED),
        words: fields.add_text_field("words", spaced(IndexRecordOption::WithFreqsAndPositions, true)),
        stems: fields.add_text_field("stems", spaced(IndexRecordOption::WithFreqs, true)),
        stored: fields.add_bytes_field("stored", STORED),
        taken: fields.add_u64_field("taken", FAST),
        schema: fields.build(),
    }
});

/// The index's stored record for one content id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentRecord {
    pub namespace: NamespaceId,
    /// [`crate::source::ContentId::within`].
    pub key: u64,
    /// The start of the text.
    pub text: String,
    pub is_whole_text: bool,
    pub language: u8,
    pub placeholder: Option<Placeholder>,
    /// The file's name and why it could not be read.
    pub failure: Option<(String, String)>,
}

impl ContentRecord {
    pub fn load(searcher: &Searcher, address: DocAddress) -> Result<Self> {
        stored(searcher, address, CONTENTS.stored)
    }

    pub fn find(searcher: &Searcher, key: u64) -> Result<Option<Self>> {
        with_term(searcher, &content_term(key), 1)?
            .pop()
            .map(|address| Self::load(searcher, address))
            .transpose()
    }
}

pub fn content_term(key: u64) -> Term {
    Term::from_field_u64(CONTENTS.content, key)
}

pub fn failed_term() -> Term {
    Term::from_field_u64(CONTENTS.is_failed, 1)
}

/// Analyses what was derived from a file.
pub fn document(
    file: &SourceFile,
    text: &str,
    placeholder: Option<Placeholder>,
    date: DateColumn,
    failure: Option<String>,
) -> TantivyDocument {
    let (mut doc, fields, content) = (TantivyDocument::new(), &*CONTENTS, file.content());
    let (namespace, key) = (file.namespace, content.within(file.namespace));
    doc.add_u64(fields.content, key);
    doc.add_u64(fields.cached, content.short());
    doc.add_u64(fields.namespace, namespace.0);
    doc.add_u64(fields.taken, date.0);
    if failure.is_some() {
        doc.add_u64(fields.is_failed, 1);
    }
    let language = StemLanguage::detect(text);
    if !text.is_empty() {
        doc.add_u64(fields.language, language.0.into());
        doc.add_text(fields.words, words::of_text(text).join(" "));
        let mut stems = String::new();
        language.for_each_stem(text, |stem| {
            stems.extend([language.tag()].into_iter().chain(stem.chars()).chain([' ']))
        });
        doc.add_text(fields.stems, stems);
    }
    let record = ContentRecord {
        namespace,
        key,
        text: words::prefix(text, STORED_TEXT_SIZE).to_owned(),
        is_whole_text: text.len() <= STORED_TEXT_SIZE,
        language: language.0,
        placeholder,
        failure: failure.map(|reason| (file.name.clone(), reason)),
    };
    doc.add_bytes(fields.stored, &proto::encode(&record));
    doc
}

/// A part of a query that a text must contain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TextTerm {
    /// Folded words that must be adjacent.
    pub words: Vec<String>,
    /// For a single word outside quotes, its stem in each language.
    pub stems: Vec<(StemLanguage, String)>,
}

impl TextTerm {
    /// Splits a query at spaces outside double quotes. An unclosed quote runs to the end.
    pub fn parse(query: &str) -> Vec<Self> {
        let mut terms = Vec::new();
        for (number, part) in query.split(['"', '“', '”', '„']).enumerate() {
            let is_quoted = number % 2 == 1;
            for piece in if is_quoted { vec![part] } else { part.split_whitespace().collect() } {
                let words = words::of_text(piece);
                let languages = StemLanguage::all().filter(|_| !is_quoted && words.len() == 1);
                let stems =
                    languages.filter_map(|language| Some((language, language.stem(piece)?))).collect();
                terms.extend((!words.is_empty()).then_some(Self { words, stems }));
            }
        }
        terms
    }
}

/// Builds the query for texts that contain all terms. An exact match scores higher than other forms of the word.
pub fn text_query(searcher: &Searcher, terms: &[TextTerm]) -> Result<Box<dyn Query>> {
    let mut languages = Vec::new();
    for language in StemLanguage::all() {
        if searcher.doc_freq(&Term::from_field_u64(CONTENTS.language, language.0.into())).map_err(failed)? > 0
        {
            languages.push(language);
        }
    }
    let of_term = |term: &TextTerm| {
        let stem = |(language, stem): &(StemLanguage, String)| {
            let query = sequence(CONTENTS.stems, [format!("{}{stem}", language.tag()).as_str()]);
            Box::new(BoostQuery::new(query, 0.5)) as Box<dyn Query>
        };
        let stems = term.stems.iter().filter(|(language, _)| languages.contains(language)).map(stem);
        let exact = sequence(CONTENTS.words, term.words.iter().map(String::as_str));
        Box::new(BooleanQuery::union(stems.chain([exact]).collect())) as Box<dyn Query>
    };
    Ok(Box::new(BooleanQuery::intersection(terms.iter().map(of_term).collect())))
}
