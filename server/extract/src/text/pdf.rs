//! The text layer of a PDF, page by page, and which pages lack one.

mod notes;

use std::collections::{BTreeMap, BTreeSet};

use env::converter::{INPUT_PATH, MemoryFile};
use types::TextGap;

use super::sink::Sink;
use crate::job::ExtractError;
use crate::limits::{
    FILE_SIZE_MAX, PDF_PAGE_COUNT_MAX, SCAN_AREA_MIN, SCAN_LETTER_COUNT_MAX, SCAN_SIDE_MIN,
    SPACED_LETTER_COUNT_MIN, STAMP_BAND_COUNT_MAX, STAMP_LETTER_COUNT_MAX, TEXT_SIZE_MAX,
};
use crate::ocr::has_room_for_words;
use crate::tools::{self, PDFIMAGES, PDFTOTEXT};
use notes::PdfNotes;

struct PdfText {
    pages: Vec<String>,
    /// Those that do not just repeat headings, a line each.
    bookmarks: String,
    /// The pages that need OCR, counted from 0, and what is missing without it.
    pictured: BTreeMap<usize, TextGap>,
    /// What else is missing.
    gap: Option<TextGap>,
}

pub(super) fn read(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    let file = tools::in_memory(bytes)?;
    let PdfText { mut pages, bookmarks, pictured, gap } = PdfText::read(bytes, &file)?;
    sink.note(gap);
    let mut pictured = Vec::from_iter(pictured);
    // If the limit is reached, illustrations are missed rather than scans.
    pictured.sort_by_key(|(_, gap)| std::cmp::Reverse(*gap));
    for (index, gap) in pictured {
        match sink.ocr_or_note(gap).map(|ocr| ocr.read_pdf_page(&file, index)) {
            Some(Ok(recognized)) => {
                // OCR also sees the text layer.
                let new = new_lines(&pages[index], &recognized);
                pages[index].push_str(&new);
            }
            Some(Err(_)) => sink.note(Some(gap)),
            None => break,
        }
    }
    let is_blank = !pages.is_empty() && pages.iter().all(|page| page.trim().is_empty());
    sink.note((is_blank && sink.gap != Some(TextGap::TooLong)).then_some(TextGap::NoTextLayer));
    for page in pages.iter().chain([&bookmarks]) {
        sink.push(page);
        sink.end_line();
    }
    Ok(())
}

/// The lines of `more` with a word that `text` lacks. The others would count twice.
fn new_lines(text: &str, more: &str) -> String {
    let is_separator = |c: char| !c.is_alphanumeric();
    let known = BTreeSet::from_iter(text.split(is_separator).chain([""]));
    let is_new = |line: &&str| line.split(is_separator).any(|word| !known.contains(word));
    more.split_inclusive('\n').filter(is_new).collect()
}

impl PdfText {
    /// `file` has the same `bytes`.
    fn read(bytes: &[u8], file: &MemoryFile) -> Result<Self, ExtractError> {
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
            .map(|(page, raw)| with_spaced_words(with_tilted_words(with_hyphens(page, raw), raw)));
        let mut pages = Vec::from_iter(pages);

        let is_cut = pages.len() > PDF_PAGE_COUNT_MAX as usize || text.len() >= TEXT_SIZE_MAX;
        pages.truncate(PDF_PAGE_COUNT_MAX as usize);
        let gap = is_cut.then_some(TextGap::TooLong);
        let gap = gap.or((!converted.status.success()).then_some(TextGap::Damaged));
        let pictured = pictured_pages(file, &pages, &last)?;
        // Their parser loads all pages, however many follow the limit.
        let notes = if is_cut { PdfNotes::default() } else { PdfNotes::read(bytes) };
        for (number, comment) in &notes.comments {
            pages.get_mut(*number).into_iter().for_each(|page| page.extend(["\n", comment, "\n"]));
        }
        let titles = String::from_iter(notes.bookmarks.iter().flat_map(|title| [title.as_str(), "\n"]));
        let bookmarks = if titles.is_empty() { titles } else { new_lines(&pages.join("\n"), &titles) };
        Ok(Self {
            pages,
            bookmarks,
            pictured,
            gap: gap.or(notes.has_attachments.then_some(TextGap::Embedded)),
        })
    }
}

/// A page with a large picture and little text is a scan. So are all if none has text, since letters may be drawings.
fn pictured_pages(
    file: &MemoryFile,
    pages: &[String],
    last: &str,
) -> Result<BTreeMap<usize, TextGap>, ExtractError> {
    let letters = |page: &String| page.chars().filter(|c| c.is_alphanumeric()).count();
    if pages.iter().all(|page| letters(page) == 0) {
        return Ok((0..pages.len()).map(|index| (index, TextGap::ScannedPages)).collect());
    }
    let list = PDFIMAGES.run(&["-list", "-l", last, INPUT_PATH], file, TEXT_SIZE_MAX as u64)?.output;
    let (letter_counts, mut seen) = (Vec::from_iter(pages.iter().map(letters)), BTreeSet::new());
    let sparse = std::cell::LazyCell::new(|| sparse_pages(file, last));
    let page_of = |line: &str| {
        let numbers = Vec::from_iter(line.split_whitespace().map(|field| field.parse::<u32>().ok()));
        let [page, _, _, width, height, .., object, _, across, down, _, _] = numbers[..] else { return None };
        let (index, width, height) = ((page? as usize).checked_sub(1)?, width?, height?);
        let inches = |pixels: u32, resolution: Option<u32>| {
            f64::from(pixels) / f64::from(resolution.unwrap_or(u32::MAX))
        };
        let fills_page = inches(width, across) * inches(height, down) >= SCAN_AREA_MIN;
        let letter_count_max = if fills_page { STAMP_LETTER_COUNT_MAX } else { SCAN_LETTER_COUNT_MAX };
        let has_little_text =
            *letter_counts.get(index)? <= letter_count_max || (fills_page && sparse.contains(&index));
        if has_little_text && width.max(height) >= SCAN_SIDE_MIN {
            return Some((index, TextGap::ScannedPages));
        }
        // A logo is read on its first page only. A full page under much text is a scan that was read when it was made.
        let is_new = object.is_none_or(|object| seen.insert(object));
        (is_new && !fills_page && has_room_for_words(width, height)).then_some((index, TextGap::Embedded))
    };
    // In ascending order, so that each page keeps its most serious gap.
    let mut sorted = BTreeSet::from_iter(String::from_utf8_lossy(&list).lines().filter_map(page_of));
    let unmapped = pages.iter().enumerate().filter(|(_, page)| has_unmapped_word(page));
    sorted.extend(unmapped.map(|(index, _)| (index, TextGap::ScannedPages)));
    Ok(sorted.into_iter().collect())
}

/// Whether a font does not say which letters it shows. Bullets and boxes have such codes too, but form no words.
fn has_unmapped_word(page: &str) -> bool {
    let is_unmapped = |c: char| matches!(c, '\u{e000}'..='\u{f8ff}' | '\u{f0000}'..);
    page.split(|c| !is_unmapped(c)).any(|word| word.len() > 3 && BTreeSet::from_iter(word.chars()).len() >= 3)
}

/// The pages whose words stand in only a few of their ten bands, as a header and a footer do.
fn sparse_pages(file: &MemoryFile, last: &str) -> BTreeSet<usize> {
    let boxes =
        PDFTOTEXT.run(&["-bbox", "-l", last, INPUT_PATH, "-"], file, FILE_SIZE_MAX).map(|it| it.output);
    let value = |tag: &str, name| tag.split_once(name)?.1.split('"').next()?.parse::<f64>().ok();
    let is_sparse = |page: &str| {
        let height = value(page, "height=\"").unwrap_or(f64::MAX);
        let bands = page
            .split("<word ")
            .skip(1)
            .filter_map(|word| Some((value(word, "yMin=\"")? / height * 10.0) as u8));
        BTreeSet::from_iter(bands).len() <= STAMP_BAND_COUNT_MAX
    };
    let boxes = String::from_utf8_lossy(boxes.as_deref().unwrap_or_default());
    boxes
        .split("<page ")
        .skip(1)
        .enumerate()
        .filter(|(_, page)| is_sparse(page))
        .map(|(index, _)| index)
        .collect()
}

/// Adds the words whose letters stand apart, as in `T E N A N C Y`.
fn with_spaced_words(mut page: String) -> String {
    let is_letter = |piece: &str| {
        piece.chars().count() == 1
            && piece.chars().all(|c| c.is_lowercase() || c.is_uppercase() || c.is_ascii_digit())
    };
    let pieces = Vec::from_iter(page.split([' ', '\n']));
    let runs = pieces
        .chunk_by(|a, b| is_letter(a) && is_letter(b))
        .filter(|run| run.len() >= SPACED_LETTER_COUNT_MIN);
    let words = String::from_iter(runs.map(|run| run.concat() + "\n"));
    page += &words;
    page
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
