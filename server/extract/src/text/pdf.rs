//! The text layer of a PDF, page by page, and which pages lack one.

use std::collections::{BTreeMap, BTreeSet};

use env::converter::{INPUT_PATH, MemoryFile};
use types::TextGap;

use super::sink::Sink;
use crate::job::ExtractError;
use crate::limits::{PDF_PAGE_COUNT_MAX, SCAN_LETTER_COUNT_MAX, SCAN_SIDE_MIN, TEXT_SIZE_MAX};
use crate::tools::{self, PDFIMAGES, PDFTOTEXT};

pub(crate) struct PdfText {
    pub pages: Vec<String>,
    /// The pages that are pictures, counted from 0.
    pub scanned: BTreeSet<usize>,
    /// What else is missing.
    pub gap: Option<TextGap>,
}

pub(super) fn read(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    let text = PdfText::read(&tools::in_memory(bytes)?)?;
    for page in &text.pages {
        sink.push(page);
        sink.end_line();
    }
    let is_scan = text.scanned.len() == text.pages.len();
    let scanned = if is_scan { TextGap::NoTextLayer } else { TextGap::ScannedPages };
    sink.note(text.gap.max((!text.scanned.is_empty()).then_some(scanned)));
    Ok(())
}

impl PdfText {
    pub(crate) fn read(file: &MemoryFile) -> Result<Self, ExtractError> {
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
        let pages = text.split_terminator('\x0C').zip(raw_pages).map(|(page, raw)| with_hyphens(page, raw));
        let mut pages = Vec::from_iter(pages);

        let is_cut = pages.len() > PDF_PAGE_COUNT_MAX as usize || text.len() >= TEXT_SIZE_MAX;
        pages.truncate(PDF_PAGE_COUNT_MAX as usize);
        let gap = is_cut.then_some(TextGap::TooLong);
        let gap = gap.or((!converted.status.success()).then_some(TextGap::Damaged));
        Ok(Self { scanned: scanned_pages(file, &pages, &last)?, pages, gap })
    }
}

/// Pages with a large picture and hardly any text; all pages if none has text, since letters may be drawings.
fn scanned_pages(file: &MemoryFile, pages: &[String], last: &str) -> Result<BTreeSet<usize>, ExtractError> {
    let letters = |page: &String| page.chars().filter(|c| c.is_alphanumeric()).count();
    if pages.iter().all(|page| letters(page) == 0) {
        return Ok((0..pages.len()).collect());
    }
    let is_bare = |page: &String| letters(page) <= SCAN_LETTER_COUNT_MAX;
    if !pages.iter().any(is_bare) {
        return Ok(BTreeSet::new());
    }
    let list = PDFIMAGES.run(&["-list", "-l", last, INPUT_PATH], file, TEXT_SIZE_MAX as u64)?.output;
    let page_of = |line: &str| {
        let [page, _, _, width, height, ..] = Vec::from_iter(line.split_whitespace())[..] else {
            return None;
        };
        let is_large = width.parse::<u32>().ok()?.max(height.parse().ok()?) >= SCAN_SIDE_MIN;
        let index = page.parse::<usize>().ok()?.checked_sub(1)?;
        (is_large && is_bare(pages.get(index)?)).then_some(index)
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
