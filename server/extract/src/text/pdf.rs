//! The text layer of a PDF, page by page, and which pages lack one.

mod notes;

use std::collections::{BTreeMap, BTreeSet};

use env::converter::{INPUT_PATH, MemoryFile};
use types::TextGap;

use super::sink::Sink;
use crate::job::ExtractError;
use crate::limits::{
    PDF_PAGE_COUNT_MAX, SCAN_AREA_MIN, SCAN_LETTER_COUNT_MAX, SCAN_SIDE_MIN, STAMP_LETTER_COUNT_MAX,
    TEXT_SIZE_MAX,
};
use crate::tools::{self, PDFIMAGES, PDFTOTEXT};
use notes::PdfNotes;

pub(crate) struct PdfText {
    pub pages: Vec<String>,
    /// The pages that are pictures, counted from 0.
    pub scanned: BTreeSet<usize>,
    /// What else is missing.
    pub gap: Option<TextGap>,
}

pub(super) fn read(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    let text = PdfText::read(bytes, &tools::in_memory(bytes)?)?;
    for page in &text.pages {
        sink.push(page);
        sink.end_line();
    }
    let is_scan = text.pages.iter().all(|page| page.trim().is_empty());
    let scanned = if is_scan { TextGap::NoTextLayer } else { TextGap::ScannedPages };
    sink.note(text.gap.max((!text.scanned.is_empty()).then_some(scanned)));
    Ok(())
}

impl PdfText {
    /// `file` has the same `bytes`.
    pub(crate) fn read(bytes: &[u8], file: &MemoryFile) -> Result<Self, ExtractError> {
        // One page more shows whether the limit was reached.
        let last = (PDF_PAGE_COUNT_MAX + 1).to_string();
        let run = |mode: &[&str]| {
            let args = [mode, &["-l", &last, "-enc", "UTF-8", INPUT_PATH, "-"]].concat();
            PDFTOTEXT.run(&args, file, TEXT_SIZE_MAX as u64)
        };
        let converted = run(&[])?;
        if !converted.status.success() && converted.output.is_empty() {
            return Err(tools::refusal("PDF", &converted));
        }
        let text = String::from_utf8_lossy(&converted.output);
        let raw = run(&["-raw"]).map(|raw| raw.output).unwrap_or_default();
        let raw = String::from_utf8_lossy(&raw);
        let raw_pages = raw.split('\x0C').chain(std::iter::repeat(""));
        let pages = text
            .split_terminator('\x0C')
            .zip(raw_pages)
            .map(|(page, raw)| with_tilted_words(with_hyphens(page, raw), raw));
        let mut pages = Vec::from_iter(pages);

        let is_cut = pages.len() > PDF_PAGE_COUNT_MAX as usize || text.len() >= TEXT_SIZE_MAX;
        pages.truncate(PDF_PAGE_COUNT_MAX as usize);
        let gap = is_cut.then_some(TextGap::TooLong);
        let gap = gap.or((!converted.status.success()).then_some(TextGap::Damaged));
        let scanned = scanned_pages(file, &pages, &last)?;
        // Their parser loads all pages, however many follow the limit.
        let notes = if is_cut { PdfNotes::default() } else { PdfNotes::read(bytes) };
        for (number, comment) in &notes.comments {
            pages.get_mut(*number).into_iter().for_each(|page| page.extend(["\n", comment, "\n"]));
        }
        Ok(Self { pages, scanned, gap: gap.or(notes.has_attachments.then_some(TextGap::Embedded)) })
    }
}

/// Pages with a large picture and little text; all pages if none has text, since letters may be drawings.
fn scanned_pages(file: &MemoryFile, pages: &[String], last: &str) -> Result<BTreeSet<usize>, ExtractError> {
    let letters = |page: &String| page.chars().filter(|c| c.is_alphanumeric()).count();
    if pages.iter().all(|page| letters(page) == 0) {
        return Ok((0..pages.len()).collect());
    }
    if pages.iter().all(|page| letters(page) > STAMP_LETTER_COUNT_MAX) {
        return Ok(BTreeSet::new());
    }
    let list = PDFIMAGES.run(&["-list", "-l", last, INPUT_PATH], file, TEXT_SIZE_MAX as u64)?.output;
    let page_of = |line: &str| {
        let numbers = Vec::from_iter(line.split_whitespace().map(|field| field.parse::<u32>().ok()));
        let [page, _, _, width, height, .., across, down, _, _] = numbers[..] else { return None };
        let (index, width, height) = ((page? as usize).checked_sub(1)?, width?, height?);
        let inches = |pixels: u32, resolution: Option<u32>| {
            f64::from(pixels) / f64::from(resolution.unwrap_or(u32::MAX))
        };
        let fills_page = inches(width, across) * inches(height, down) >= SCAN_AREA_MIN;
        let letter_count_max = if fills_page { STAMP_LETTER_COUNT_MAX } else { SCAN_LETTER_COUNT_MAX };
        (width.max(height) >= SCAN_SIDE_MIN && letters(pages.get(index)?) <= letter_count_max)
            .then_some(index)
    };
    Ok(String::from_utf8_lossy(&list).lines().filter_map(page_of).collect())
}

/// Restores the hyphens at line ends that do not stand between syllables. Only the raw text still has them.
fn with_hyphens(page: &str, raw: &str) -> String {
    let broken = raw.lines().zip(raw.lines().skip(1)).filter_map(|(line, next)| {
        let left = line.split_whitespace().next_back()?.strip_suffix('-')?;
        let right = next.split_whitespace().next()?;
        let (before, after) = (left.chars().next_back()?, right.chars().next()?);
        let is_syllable_break = (before.is_lowercase() && after.is_lowercase())
            || (before.is_uppercase() && right.chars().all(|c| !c.is_lowercase() && !c.is_numeric()));
        (!is_syllable_break).then(|| (format!("{left}{right}"), format!("{left}-{right}")))
    });
    let repairs = BTreeMap::from_iter(broken);
    let mut repaired = String::with_capacity(page.len());
    for piece in page.split_inclusive(char::is_whitespace) {
        let word = piece.trim_end();
        repaired.extend([repairs.get(word).map_or(word, String::as_str), &piece[word.len()..]]);
    }
    repaired
}

/// Adds the words that are whole only in the raw text, because they are written at an angle.
fn with_tilted_words(mut page: String, raw: &str) -> String {
    let is_separator = |c: char| !c.is_alphanumeric();
    let mut known = BTreeSet::from_iter(page.split(is_separator));
    // The raw text also runs words together, and keeps the halves of hyphenated ones.
    let letters = std::cell::LazyCell::new(|| page.replace(is_separator, ""));
    let missing = raw
        .split(is_separator)
        .filter(|word| word.len() > 3 && known.insert(word) && !letters.contains(word));
    let missing = Vec::from_iter(missing).join(" ");
    page.extend([&missing, "\n"]);
    page
}
