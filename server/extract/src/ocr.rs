//! Reads scans and photographed documents with Tesseract.

use env::converter::INPUT_PATH;
use image::{DynamicImage, GrayImage, RgbaImage};
use types::TextGap;

use crate::job::{ExtractError, FileText, Input};
use crate::limits::{
    DECODED_SIZE_MAX, OCR_CONFIDENCE_MIN, OCR_PAGE_COUNT_MAX, OCR_SIDE, OCR_SIDE_MIN, PAPER_PERCENT_MIN,
    TEXT_SIZE_MAX,
};
use crate::text::pdf::PdfText;
use crate::text::sink::Sink;
use crate::tools::{self, PDFTOPPM, TESSERACT};
use crate::{formats, picture};

/// All text of a PDF or picture: its text layer, and what is recognized on the pages that have none.
pub(crate) fn recognize(input: &Input) -> Result<FileText, ExtractError> {
    TESSERACT.find()?;
    let (bytes, mut sink) = (input.head(), Sink::default());
    if formats::is_pdf(&input.name, &bytes) {
        read_pdf(&bytes, &input.languages, &mut sink)?;
        return Ok(sink.finish());
    }
    for (number, page) in picture::pages(input, &bytes, OCR_SIDE).enumerate() {
        match page {
            _ if number == OCR_PAGE_COUNT_MAX => {
                sink.note(Some(TextGap::TooLong));
                break;
            }
            Ok(page) if may_have_print(&page) => {
                sink.push(&read_page(&as_pgm(&on_white(page)), &input.languages)?)
            }
            Ok(_) => {}
            Err(error) if number == 0 => return Err(error),
            Err(_) => sink.note(Some(TextGap::Damaged)),
        }
    }
    Ok(sink.finish())
}

fn read_pdf(bytes: &[u8], languages: &str, sink: &mut Sink) -> Result<(), ExtractError> {
    let file = &tools::in_memory(bytes)?;
    let PdfText { mut pages, scanned, gap } = PdfText::read(bytes, file)?;
    let is_cut = scanned.len() > OCR_PAGE_COUNT_MAX;
    sink.note(gap.max(is_cut.then_some(TextGap::TooLong)));
    for index in scanned.into_iter().take(OCR_PAGE_COUNT_MAX) {
        let (page, side) = ((index + 1).to_string(), OCR_SIDE.to_string());
        let args = ["-f", &page, "-l", &page, "-gray", "-cropbox", "-scale-to", &side, INPUT_PATH];
        let text =
            PDFTOPPM.run(&args, file, DECODED_SIZE_MAX).and_then(|page| read_page(&page.output, languages));
        match text {
            Ok(text) => pages[index].push_str(&text),
            Err(missing @ ExtractError::MissingTool(_)) => return Err(missing),
            Err(_) => sink.note(Some(TextGap::ScannedPages)),
        }
    }
    for page in pages {
        sink.push(&page);
        sink.end_line();
    }
    sink.note((sink.size() == 0 && !is_cut).then_some(TextGap::NoTextLayer));
    Ok(())
}

/// Finding a page's orientation takes as long as reading it, so that is tried only if the words make no sense.
fn read_page(picture: &[u8], languages: &str) -> Result<String, ExtractError> {
    let file = tools::in_memory(picture)?;
    let read = |mode| {
        let args = [INPUT_PATH, "-", "-l", languages, "--psm", mode, "-c", "tessedit_create_tsv=1"];
        // Its threads would only spin against each other.
        let variables = [("OMP_THREAD_LIMIT", "1")];
        let converted =
            TESSERACT.run_at(&TESSERACT.find()?, (&args, &variables), &file, TEXT_SIZE_MAX as u64)?;
        match converted.complaints.split_once("Failed loading language '") {
            Some((_, rest)) if !rest.starts_with("osd") => {
                let language = rest.split('\'').next().unwrap_or_default();
                Err(ExtractError::MissingTool(format!(
                    "Tesseract lacks a language of `search.ocr_languages`: install the package tesseract-ocr-{language}"
                )))
            }
            _ if !converted.status.success() => Err(tools::refusal("picture", &converted)),
            _ => Ok(Reading::parse(&String::from_utf8_lossy(&converted.output))),
        }
    };
    let upright = read("3")?;
    if upright.doubtful_count <= upright.sure_count {
        return Ok(upright.text);
    }
    let turned = read("1").ok().filter(|turned| turned.sure_count > upright.sure_count);
    let best = turned.unwrap_or(upright);
    // Leaves and gravel also yield a few sure letters.
    Ok(if best.doubtful_count > 2 * best.sure_count { String::new() } else { best.text })
}

/// The lines in which Tesseract is sure of a word.
#[derive(Default)]
struct Reading {
    text: String,
    sure_count: usize,
    doubtful_count: usize,
}

impl Reading {
    /// A row has the level, four numbers that place its line, six others, of which the last is the confidence, and a word.
    fn parse(table: &str) -> Self {
        let rows = table.lines().map(|row| Vec::from_iter(row.split('\t')));
        let words = Vec::from_iter(rows.filter(|row| row.len() == 12 && row[0] == "5"));
        let mut reading = Self::default();
        for line in words.chunk_by(|a, b| a[1..5] == b[1..5]) {
            let counted =
                line.iter().filter(|row| row[11].chars().filter(|c| c.is_alphanumeric()).count() > 1);
            let (sure, doubtful): (Vec<_>, Vec<_>) =
                counted.partition(|row| row[10].parse().is_ok_and(|it: f32| it >= OCR_CONFIDENCE_MIN));
            reading.sure_count += sure.len();
            reading.doubtful_count += doubtful.len();
            if !sure.is_empty()
                || line.iter().any(|row| row[11].chars().filter(char::is_ascii_digit).count() > 3)
            {
                reading.text += &(Vec::from_iter(line.iter().map(|row| row[11])).join(" ") + "\n");
            }
        }
        reading
    }
}

/// Whether enough of a picture is as pale or as even as paper or a screen. Most photos are spared the seconds of OCR.
fn may_have_print(picture: &RgbaImage) -> bool {
    let sample = Vec::from_iter(picture.as_chunks::<4>().0.windows(2).step_by(97));
    let is_paper = |pair: &&&[[u8; 4]]| {
        let [r, g, b, _] = pair[0];
        let (lightest, darkest) = (r.max(g).max(b), r.min(g).min(b));
        pair[0] == pair[1] || (lightest >= 110 && lightest - darkest <= lightest / 4)
    };
    picture.width().max(picture.height()) >= OCR_SIDE_MIN
        && sample.iter().filter(is_paper).count() * 100 >= sample.len() * PAPER_PERCENT_MIN
}

fn on_white(mut picture: RgbaImage) -> GrayImage {
    picture.pixels_mut().filter(|pixel| pixel[3] < 128).for_each(|pixel| pixel.0 = [u8::MAX; 4]);
    DynamicImage::from(picture).into_luma8()
}

fn as_pgm(picture: &GrayImage) -> Vec<u8> {
    [format!("P5\n{} {}\n255\n", picture.width(), picture.height()).as_bytes(), picture.as_raw()].concat()
}
