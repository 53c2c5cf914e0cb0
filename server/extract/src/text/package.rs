//! Documents that are zip archives: Word, Excel, PowerPoint, OpenDocument and EPUB.
//!
//! Only the parts that hold text are inflated. An archive inside an archive is never opened.

use std::io::{BufReader, Cursor, Read};

use zip::ZipArchive;

use super::sink::Sink;
use super::xml::{self, Dialect, OFFICE_OPEN, OPEN_DOCUMENT};
use super::{html, sheet};
use crate::formats::contains;
use crate::job::ExtractError;
use crate::limits::{INFLATED_SIZE_MAX, MARKUP_SIZE_MAX};

/// Name prefixes of the parts that hold text, in reading order.
const OFFICE_PARTS: &str = "word/document ppt/slides/ ppt/notesSlides/ word/footnotes word/endnotes word/header \
                            word/footer word/comments word/diagrams/data ppt/diagrams/data";

struct Package<'a> {
    archive: ZipArchive<Cursor<&'a [u8]>>,
    /// How many more bytes may be inflated.
    budget: u64,
}

pub(super) fn read(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    let archive = ZipArchive::new(Cursor::new(bytes)).map_err(damaged)?;
    let names: Vec<String> = archive.file_names().flatten().map(String::from).collect();
    let has = |name: &str| names.iter().any(|known| known == name);
    let mut package = Package { archive, budget: INFLATED_SIZE_MAX };
    let read = if has("xl/workbook.xml") || has("xl/workbook.bin") {
        package.check_tables(&names)?;
        if has("xl/workbook.xml") { sheet::read_xlsx(bytes, sink) } else { sheet::read_xlsb(bytes, sink) }
    } else if has("META-INF/container.xml") {
        let mut read = Ok(());
        // One unreadable page must not hide the later ones.
        for name in names.iter().filter(|name| is_page(name)) {
            read = read.and(package.read_page(name, sink));
        }
        read.map_err(|error| if has("META-INF/encryption.xml") { encrypted() } else { error })
    } else if has("content.xml") || has("encrypted-package") {
        if contains(&package.inflate("META-INF/manifest.xml").unwrap_or_default(), b"encryption-data") {
            return Err(encrypted());
        }
        // Headers and footers are in the styles.
        let mut parts = ["content.xml", "styles.xml"].into_iter().filter(|name| has(name));
        parts.try_for_each(|name| package.read_xml(name, &OPEN_DOCUMENT, sink))
    } else {
        let parts = office_parts(&names);
        if parts.is_empty() && !has("ppt/presentation.xml") {
            return Err(ExtractError::refused("the file is a zip archive, not a document"));
        }
        parts.into_iter().try_for_each(|name| package.read_xml(name, &OFFICE_OPEN, sink))
    };
    // Text extracted before the damage is still worth indexing.
    match read {
        _ if !sink.is_empty() => Ok(()),
        _ if package.budget == 0 => Err(too_large()),
        read => read,
    }
}

fn is_page(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    !["meta-inf/", "__macosx/"].iter().any(|directory| name.starts_with(directory))
        && ["html", ".htm", ".xml"].iter().any(|extension| name.ends_with(extension))
}

fn office_parts(names: &[String]) -> Vec<&String> {
    let rank = |name: &str| OFFICE_PARTS.split(' ').position(|start| name.starts_with(start));
    let mut parts: Vec<&String> =
        names.iter().filter(|name| name.ends_with(".xml") && rank(name).is_some()).collect();
    // By length first, so that slide 10 follows slide 9.
    parts.sort_by_key(|name| (rank(name), name.len(), *name));
    parts
}

impl Package<'_> {
    fn read_xml(&mut self, name: &str, dialect: &Dialect, sink: &mut Sink) -> Result<(), ExtractError> {
        let mut part = self.archive.by_name(name).map_err(damaged)?.take(self.budget);
        let read = xml::read(BufReader::new(&mut part), dialect, sink);
        self.budget = part.limit();
        read.map_err(damaged)
    }

    fn read_page(&mut self, name: &str, sink: &mut Sink) -> Result<(), ExtractError> {
        if sink.is_full() { Ok(()) } else { html::read(&self.inflate(name)?, sink) }
    }

    fn inflate(&mut self, name: &str) -> Result<Vec<u8>, ExtractError> {
        let mut bytes = Vec::new();
        let part = self.archive.by_name(name).map_err(damaged)?;
        let read = part.take(self.budget.min(MARKUP_SIZE_MAX)).read_to_end(&mut bytes);
        self.budget -= bytes.len() as u64;
        read.map(|_| bytes).map_err(damaged)
    }

    /// A workbook's reader loads its strings and styles whole, and streams only the sheets.
    fn check_tables(&mut self, names: &[String]) -> Result<(), ExtractError> {
        let is_table = |name: &&String| name.strip_prefix("xl/").is_some_and(|rest| !rest.contains('/'));
        for name in names.iter().filter(is_table) {
            let mut part = self.archive.by_name(name).map_err(damaged)?.take(self.budget);
            self.budget -= std::io::copy(&mut part, &mut std::io::sink()).map_err(damaged)?;
        }
        if self.budget == 0 { Err(too_large()) } else { Ok(()) }
    }
}

fn damaged(cause: impl std::fmt::Display) -> ExtractError {
    ExtractError::unreadable("document", cause)
}

fn encrypted() -> ExtractError {
    ExtractError::refused("the file is encrypted")
}

fn too_large() -> ExtractError {
    ExtractError::Refused(format!("the document inflates to more than {} MiB", INFLATED_SIZE_MAX >> 20))
}
