//! Documents that are zip archives: Word, Excel, PowerPoint, OpenDocument and EPUB.
//!
//! Only text and pictures are inflated. Embedded files are not opened, except those that stand for a Word
//! document's own text.

use std::io::{BufReader, Cursor, Read};

use types::TextGap;
use zip::ZipArchive;

use super::sink::{ReadInner, Sink};
use super::xml::{self, Dialect, OFFICE_OPEN, OPEN_DOCUMENT, SHEET_MARGINS, SLIDE_TEMPLATE};
use super::{html, pictures, sheet};
use crate::formats::{contains, is_picture};
use crate::job::ExtractError;
use crate::limits::{INFLATED_SIZE_MAX, MARKUP_SIZE_MAX, PICTURE_HEADER_SIZE_MAX};

/// Name prefixes of the parts that hold text, in reading order.
const OFFICE_PARTS: &str = "word/document ppt/slides/ ppt/notesSlides/ word/footnotes word/endnotes word/header \
                            word/footer word/comments ppt/comments/ xl/threadedComments/ xl/comments \
                            xl/drawings/drawing word/diagrams/data ppt/diagrams/data xl/diagrams/data \
                            word/charts/chart ppt/charts/chart xl/charts/chart word/drawings/ ppt/drawings/ \
                            word/numbering";
const TEMPLATE_PARTS: &str = "ppt/slideLayouts/ ppt/slideMasters/";

struct Package<'a> {
    archive: ZipArchive<Cursor<&'a [u8]>>,
    names: Vec<String>,
    /// How many more bytes may be inflated.
    budget: u64,
}

pub(super) fn read(bytes: &[u8], sink: &mut Sink, inner: ReadInner) -> Result<(), ExtractError> {
    let archive = ZipArchive::new(Cursor::new(bytes)).map_err(damaged)?;
    let names = archive.file_names().flatten().map(String::from).collect();
    let (mut package, size) = (Package { archive, names, budget: INFLATED_SIZE_MAX }, sink.size());
    let read = if package.has("xl/workbook.xml") || package.has("xl/workbook.bin") {
        package.check_tables()?;
        let read = if package.has("xl/workbook.xml") { sheet::read_xlsx } else { sheet::read_xlsb };
        read(bytes, sink).and(package.read_office_parts(sink)).and(package.read_margins(sink))
    } else if package.has("META-INF/container.xml") {
        package.read_book(sink)
    } else if package.has("content.xml") || package.has("encrypted-package") {
        if contains(&package.inflate("META-INF/manifest.xml").unwrap_or_default(), b"encryption-data") {
            return Err(ExtractError::encrypted());
        }
        package.read_open_document(sink)
    } else if package.parts(OFFICE_PARTS).is_empty() && !package.has("ppt/presentation.xml") {
        return Err(ExtractError::refused("the file is a zip archive, not a document"));
    } else {
        package.read_office_parts(sink).and(package.read_inserted(sink, inner))
    };
    let (pictures, is_cut) = (package.pictures(), package.budget == 0);
    package.read_pictures(&pictures, sink);
    // Text extracted before the damage is still worth indexing.
    match (read, sink.size() > size) {
        (_, true) if is_cut => sink.note(Some(TextGap::TooLong)),
        (read, true) => sink.note(read.is_err().then_some(TextGap::Damaged)),
        (_, false) if is_cut => return Err(too_large()),
        (Ok(()), false) => sink.note((!pictures.is_empty()).then_some(TextGap::NoTextLayer)),
        (Err(error), false) => return Err(error),
    }
    sink.note(package.has_embedded_files().then_some(TextGap::Embedded));
    Ok(())
}

impl Package<'_> {
    fn has(&self, name: &str) -> bool {
        self.names.iter().any(|known| known == name)
    }

    fn named(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<String> {
        self.names.iter().filter(|name| is_wanted(name)).cloned().collect()
    }

    /// The XML parts that start with one of the prefixes, in their order.
    fn parts(&self, prefixes: &str) -> Vec<String> {
        let rank = |name: &str| prefixes.split(' ').position(|start| name.starts_with(start));
        let mut parts = self.named(|name| name.ends_with(".xml") && rank(name).is_some());
        // By length first, so that slide 10 follows slide 9.
        parts.sort_by_cached_key(|name| (rank(name), name.len(), name.clone()));
        parts
    }

    /// The document's own thumbnail is not among them.
    fn pictures(&self) -> Vec<String> {
        let mut pictures = self.named(|name| {
            let name = name.to_ascii_lowercase();
            let is_drawing = [".emf", ".wmf", ".emz", ".wmz", ".svm"].iter().any(|end| name.ends_with(end));
            (is_picture(&name) || is_drawing)
                && !["docprops/", "thumbnails/", "__macosx/"].iter().any(|start| name.starts_with(start))
        });
        pictures.sort_by_cached_key(|name| (name.len(), name.clone()));
        pictures
    }

    fn read_pictures(&mut self, names: &[String], sink: &mut Sink) {
        let size_max = if sink.ocr.is_some() { INFLATED_SIZE_MAX } else { PICTURE_HEADER_SIZE_MAX };
        for name in names {
            pictures::read_inner(&self.inflate_start(name, size_max).unwrap_or_default(), sink);
            sink.end_line();
        }
    }

    /// A chart's embedded workbook only repeats its values.
    fn has_embedded_files(&self) -> bool {
        let embedded = self.named(|name| name.contains("/embeddings/") && !name.ends_with('/'));
        let charts = self.named(|name| name.contains("/charts/_rels/"));
        embedded.len() > charts.len()
            || self.names.iter().any(|name| name.starts_with("Object ") && !name.contains('/'))
    }

    fn read_office_parts(&mut self, sink: &mut Sink) -> Result<(), ExtractError> {
        let read = self.read_xml(self.parts(OFFICE_PARTS), &OFFICE_OPEN, sink);
        read.and(self.read_xml(self.parts(TEMPLATE_PARTS), &SLIDE_TEMPLATE, sink))
    }

    /// The headers and footers of sheets.
    fn read_margins(&mut self, sink: &mut Sink) -> Result<(), ExtractError> {
        for name in self.parts("xl/worksheets/") {
            let mut part = self.archive.by_name(&name).map_err(damaged)?;
            if part.size() <= MARKUP_SIZE_MAX && self.budget > MARKUP_SIZE_MAX {
                let (mut part, mut margins) = ((&mut part).take(MARKUP_SIZE_MAX), Sink::default());
                xml::read(BufReader::new(&mut part), &SHEET_MARGINS, &mut margins).map_err(damaged)?;
                self.budget -= MARKUP_SIZE_MAX - part.limit();
                sheet::push_margins(&margins.finish().text, sink);
            }
        }
        Ok(())
    }

    /// The HTML, RTF or Word files that Word shows as part of the text.
    fn read_inserted(&mut self, sink: &mut Sink, inner: ReadInner) -> Result<(), ExtractError> {
        for name in self.named(|name| name.starts_with("word/_rels/document")) {
            for target in xml::targets(&self.inflate(&name)?, "/aFChunk") {
                let name = target.strip_prefix('/').map_or_else(|| format!("word/{target}"), str::to_owned);
                let bytes = self.inflate(&name)?;
                // Their extensions are arbitrary.
                inner(
                    if bytes.trim_ascii_start().starts_with(b"<") { "a.html" } else { &name },
                    &bytes,
                    sink,
                );
            }
        }
        Ok(())
    }

    /// Headers and footers are in the styles, and each chart has a content of its own.
    fn read_open_document(&mut self, sink: &mut Sink) -> Result<(), ExtractError> {
        let mut parts = self.named(|name| name.ends_with("content.xml") || name == "styles.xml");
        parts.sort_by_key(|name| (name.contains('/'), name.clone()));
        self.read_xml(parts, &OPEN_DOCUMENT, sink)
    }

    fn read_book(&mut self, sink: &mut Sink) -> Result<(), ExtractError> {
        let mut read = Ok(());
        for name in self.named(is_page) {
            if !sink.is_full() {
                read = read.and(self.inflate(&name).and_then(|page| html::read(&page, sink)));
            }
        }
        read.map_err(
            |error| if self.has("META-INF/encryption.xml") { ExtractError::encrypted() } else { error },
        )
    }

    /// One unreadable part does not hide the later ones.
    fn read_xml(
        &mut self,
        names: Vec<String>,
        dialect: &Dialect,
        sink: &mut Sink,
    ) -> Result<(), ExtractError> {
        let mut read_part = |name: &String| {
            let mut part = self.archive.by_name(name).map_err(damaged)?.take(self.budget);
            sink.end_line();
            let read = xml::read(BufReader::new(&mut part), dialect, sink);
            self.budget = part.limit();
            read.map_err(damaged)
        };
        Vec::from_iter(names.iter().map(&mut read_part)).into_iter().collect()
    }

    fn inflate(&mut self, name: &str) -> Result<Vec<u8>, ExtractError> {
        self.inflate_start(name, MARKUP_SIZE_MAX)
    }

    fn inflate_start(&mut self, name: &str, size_max: u64) -> Result<Vec<u8>, ExtractError> {
        let mut bytes = Vec::new();
        let part = self.archive.by_name(name).map_err(damaged)?;
        let read = part.take(self.budget.min(size_max)).read_to_end(&mut bytes);
        self.budget -= bytes.len() as u64;
        read.map(|_| bytes).map_err(damaged)
    }

    /// A workbook's reader loads its strings and styles whole, and streams only the sheets.
    fn check_tables(&mut self) -> Result<(), ExtractError> {
        for name in self.named(|name| name.strip_prefix("xl/").is_some_and(|rest| !rest.contains('/'))) {
            let mut part = self.archive.by_name(&name).map_err(damaged)?.take(self.budget);
            self.budget -= std::io::copy(&mut part, &mut std::io::sink()).map_err(damaged)?;
        }
        if self.budget == 0 { Err(too_large()) } else { Ok(()) }
    }
}

fn is_page(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    !["meta-inf/", "__macosx/"].iter().any(|directory| name.starts_with(directory))
        && ["html", ".htm", ".xml"].iter().any(|extension| name.ends_with(extension))
}

fn damaged(cause: impl std::fmt::Display) -> ExtractError {
    ExtractError::unreadable("document", cause)
}

fn too_large() -> ExtractError {
    ExtractError::Refused(format!("the document inflates to more than {} MiB", INFLATED_SIZE_MAX >> 20))
}
