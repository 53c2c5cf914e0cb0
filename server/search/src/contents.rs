//! The content index: one document per distinct content in a namespace, however many files share it.
//!
//! A document also records that its content has been read, so the missing ones are the work that is left.

pub mod matching;
pub mod stems;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use extract::{FileText, Taken};
use proto::search::Placeholder;
use query::words;
use serde::{Deserialize, Serialize};
use tantivy::schema::{FAST, Field, INDEXED, IndexRecordOption, STORED, Schema};
use tantivy::{DocAddress, Searcher, TantivyDocument, Term};
use types::{NamespaceId, Result, TextGap};

use crate::contents::stems::StemLanguage;
use crate::limits::STORED_TEXT_SIZE;
use crate::names::spaced;
use crate::shard::{OpenColumns, column, stored, with_term};
use crate::source::{REVISION, SourceFile};

/// Marks [`words::joined`] among the stems.
const JOINED_TAG: char = '+';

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
    /// The [`REVISION`] that read it.
    pub revision: Field,
    /// A [`TextGap`], or 0.
    pub gap: Field,
    /// Whether OCR is due, encoded as an [`OcrColumn`].
    pub ocr: Field,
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
        revision: fields.add_u64_field("revision", FAST),
        gap: fields.add_u64_field("gap", FAST),
        ocr: fields.add_u64_field("ocr", FAST),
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

/// The value of a content's `taken` column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DateColumn(pub u64);

impl DateColumn {
    /// An index from before this column has 0.
    const NONE: Self = Self(1);
    /// Keeps the years before 1970 positive.
    const BIAS: i64 = 1 << 36;

    pub fn new(taken: Option<Taken>) -> Self {
        let taken = taken.filter(|taken| taken.seconds.unsigned_abs() < Self::BIAS as u64);
        taken.map_or(Self::NONE, |Taken { seconds, is_utc }| {
            Self(((seconds + Self::BIAS) as u64) << 1 | u64::from(is_utc))
        })
    }

    pub fn taken(self) -> Option<Taken> {
        (self > Self::NONE)
            .then(|| Taken { seconds: (self.0 >> 1) as i64 - Self::BIAS, is_utc: self.0 & 1 == 1 })
    }
}

/// The value of a content's `ocr` column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OcrColumn(pub u64);

impl OcrColumn {
    pub const NEEDLESS: Self = Self(0);
    pub const PENDING: Self = Self(1);

    /// Other languages give another value, so that changing them reads the scans again.
    pub fn done(languages: &str) -> Self {
        Self(u64::from(crc32fast::hash(languages.as_bytes())) + 2)
    }
}

/// What is missing from the text of the content with this key; `None` also if it has not been read.
pub fn gap_of(searcher: &Searcher, columns: &OpenColumns, key: u64) -> Result<Option<TextGap>> {
    let Some(address) = with_term(searcher, &content_term(key), 1)?.pop() else { return Ok(None) };
    gap_at(searcher, columns, address)
}

/// What is missing from the text of this document.
pub fn gap_at(searcher: &Searcher, columns: &OpenColumns, address: DocAddress) -> Result<Option<TextGap>> {
    Ok(TextGap::from_number(columns.row(searcher, address, [CONTENTS.gap])?[0]))
}

/// What was derived from a file.
pub struct Findings {
    pub text: FileText,
    pub placeholder: Option<Placeholder>,
    pub date: DateColumn,
    pub ocr: OcrColumn,
    pub failure: Option<String>,
}

impl Default for Findings {
    fn default() -> Self {
        let (text, placeholder, failure) = Default::default();
        Self { text, placeholder, date: DateColumn::NONE, ocr: OcrColumn::NEEDLESS, failure }
    }
}

/// Analyses a file's findings.
pub fn document(file: &SourceFile, findings: Findings) -> TantivyDocument {
    let Findings { text: FileText { text, gap }, placeholder, date, ocr, failure } = findings;
    let (mut doc, fields, content) = (TantivyDocument::new(), &*CONTENTS, file.content());
    let (namespace, key) = (file.namespace, content.within(file.namespace));
    doc.add_u64(fields.content, key);
    doc.add_u64(fields.cached, content.short());
    doc.add_u64(fields.namespace, namespace.0);
    doc.add_u64(fields.taken, date.0);
    doc.add_u64(fields.revision, REVISION);
    doc.add_u64(fields.gap, gap.map_or(0, |gap| gap as u64));
    doc.add_u64(fields.ocr, ocr.0);
    if failure.is_some() {
        doc.add_u64(fields.is_failed, 1);
    }
    let language = StemLanguage::detect(&text);
    if !text.is_empty() {
        doc.add_u64(fields.language, language.0.into());
        doc.add_text(fields.words, words::of_text(&text).join(" "));
        let mut stems = String::new();
        let mut add = |tag, word: &str| stems.extend([tag].into_iter().chain(word.chars()).chain([' ']));
        language.for_each_stem(&text, |stem| add(language.tag(), &stem));
        words::joined(&text).iter().for_each(|word| add(JOINED_TAG, word));
        doc.add_text(fields.stems, stems);
    }
    let record = ContentRecord {
        namespace,
        key,
        text: words::prefix(&text, STORED_TEXT_SIZE).to_owned(),
        is_whole_text: text.len() <= STORED_TEXT_SIZE,
        language: language.0,
        placeholder,
        failure: failure.map(|reason| (file.name.clone(), reason)),
    };
    doc.add_bytes(fields.stored, &proto::encode(&record));
    doc
}

/// The keys of all contents, each with whether an earlier revision has read it.
pub fn keys(searcher: &Searcher) -> Result<BTreeMap<u64, bool>> {
    let mut keys = BTreeMap::new();
    for segment in searcher.segment_readers() {
        let (content, revision) = (column(segment, CONTENTS.content)?, column(segment, CONTENTS.revision)?);
        keys.extend(segment.doc_ids_alive().map(|doc| (content(doc), revision(doc) < REVISION)));
    }
    Ok(keys)
}
