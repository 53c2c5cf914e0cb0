//! Reads scans and photographed documents with Tesseract.

mod page;

use env::converter::{INPUT_PATH, MemoryFile};
use image::{DynamicImage, GrayImage, RgbaImage};

use crate::job::ExtractError;
use crate::limits::{
    DECODED_SIZE_MAX, OCR_CONFIDENCE_MIN, OCR_PAGE_COUNT_MAX, OCR_SIDE, OCR_SIDE_MIN, OCR_THICKNESS_MIN,
    PAPER_PERCENT_MIN, TEXT_SIZE_MAX,
};
use crate::tools::{self, PDFTOPPM, TESSERACT};
use page::{Ink, levelled};

/// Reads the pages and pictures of one file, including those of the files inside it.
pub(crate) struct Ocr {
    languages: String,
    page_count: usize,
    /// It fails the whole file, which is then read again once the language is installed.
    pub missing_language: Option<ExtractError>,
}

impl Ocr {
    pub fn new(languages: &str) -> Result<Self, ExtractError> {
        TESSERACT.find()?;
        Ok(Self { languages: languages.to_owned(), page_count: 0, missing_language: None })
    }

    pub fn can_read_more(&self) -> bool {
        self.page_count < OCR_PAGE_COUNT_MAX && self.missing_language.is_none()
    }

    pub fn read_picture(&mut self, picture: RgbaImage) -> Result<String, ExtractError> {
        self.page_count += 1;
        let (has_room, has_paper) =
            (has_room_for_words(picture.width(), picture.height()), has_paper(&picture));
        let page = on_white(picture);
        if has_room && (has_paper || Ink::of(&page).is_print()) {
            self.read(&page)
        } else {
            Ok(String::new())
        }
    }

    pub fn read_pdf_page(&mut self, file: &MemoryFile, index: usize) -> Result<String, ExtractError> {
        self.page_count += 1;
        let (page, side) = ((index + 1).to_string(), OCR_SIDE.to_string());
        let args = ["-f", &page, "-l", &page, "-gray", "-cropbox", "-scale-to", &side, INPUT_PATH];
        let converted = PDFTOPPM.run(&args, file, DECODED_SIZE_MAX)?;
        self.read(&from_pgm(&converted.output).ok_or_else(|| tools::refusal("PDF", &converted))?)
    }

    fn read(&mut self, page: &GrayImage) -> Result<String, ExtractError> {
        let level = Ink::of(page).tilt().map(|tilt| levelled(page, tilt));
        let text = read_page(&as_pgm(level.as_ref().unwrap_or(page)), &self.languages);
        if let Err(missing @ ExtractError::MissingTool(_)) = &text {
            self.missing_language = Some(missing.clone());
        }
        text
    }
}

/// Whether a picture of this size is more than an icon or a rule.
pub(crate) fn has_room_for_words(width: u32, height: u32) -> bool {
    width.max(height) >= OCR_SIDE_MIN && width.min(height) >= OCR_THICKNESS_MIN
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
                let language = rest.split('\'').next().unwrap_or_default().replace('_', "-");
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
fn has_paper(picture: &RgbaImage) -> bool {
    let sample = Vec::from_iter(picture.as_chunks::<4>().0.windows(2).step_by(97));
    let is_paper = |pair: &&&[[u8; 4]]| {
        let [r, g, b, _] = pair[0];
        let (lightest, darkest) = (r.max(g).max(b), r.min(g).min(b));
        pair[0] == pair[1] || (lightest >= 110 && lightest - darkest <= lightest / 4)
    };
    sample.iter().filter(is_paper).count() * 100 >= sample.len() * PAPER_PERCENT_MIN
}

fn on_white(mut picture: RgbaImage) -> GrayImage {
    picture.pixels_mut().filter(|pixel| pixel[3] < 128).for_each(|pixel| pixel.0 = [u8::MAX; 4]);
    DynamicImage::from(picture).into_luma8()
}

fn as_pgm(picture: &GrayImage) -> Vec<u8> {
    [format!("P5\n{} {}\n255\n", picture.width(), picture.height()).as_bytes(), picture.as_raw()].concat()
}

fn from_pgm(file: &[u8]) -> Option<GrayImage> {
    let mut fields = file.splitn(5, u8::is_ascii_whitespace).skip(1);
    let mut number = || str::from_utf8(fields.next()?).ok()?.parse().ok();
    let (width, height, _) = (number()?, number()?, number()?);
    GrayImage::from_raw(width, height, fields.next()?.to_vec())
}
