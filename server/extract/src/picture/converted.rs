//! Pictures that external programs decode: PDF pages, HEIC and AVIF.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use env::converter::{INPUT_PATH, OutputLinks};
use image::ImageFormat;
use image::metadata::Orientation;
use moxcms::ColorProfile;

use super::bitmap::{Bitmap, check_size};
use super::{jpeg, raster};
use crate::formats::{contains, position};
use crate::job::{ExtractError, Input};
use crate::limits::{DECODED_SIZE_MAX, PIXEL_COUNT_MAX};
use crate::tools::{self, HEIF_CONVERT, PDFTOPPM, refusal};

/// Small type is illegible if a page is drawn smaller than this.
const PAGE_SIDE_MIN: u32 = 512;
/// `heif-convert` numbers its outputs if a file holds several pictures.
const LINK_NAMES: [&str; 4] = ["picture.jpg", "picture-1.jpg", "picture.png", "picture-1.png"];

/// This worker's output symlinks. A confined job cannot make its own.
static LINKS: OnceLock<PathBuf> = OnceLock::new();

/// Creates the symlinks that this process's later jobs use. They last until the result is dropped.
pub(crate) fn prepare_output_links() -> Option<OutputLinks> {
    let links = OutputLinks::new(&LINK_NAMES).ok()?;
    LINKS.set(links.path().to_owned()).ok().map(|()| links)
}

pub(super) fn first_page(input: &Input, side: u32) -> Result<Bitmap, ExtractError> {
    let side = side.max(PAGE_SIDE_MIN).to_string();
    let args = ["-f", "1", "-l", "1", "-cropbox", "-scale-to", &side, INPUT_PATH];
    let converted = PDFTOPPM.run(&args, &tools::sparse(input)?, DECODED_SIZE_MAX)?;
    parse_ppm(&converted.output).ok_or_else(|| refusal("PDF", &converted))
}

pub(super) fn heif(input: &Input, bytes: &[u8], side: u32) -> Result<Bitmap, ExtractError> {
    let boxes = without_media_data(bytes);
    // Each picture and tile has an `ispe` box: the name, a version, the width and the height.
    for extent in boxes.windows(16).filter(|window| window.starts_with(b"ispe\0\0\0\0")) {
        if let [_, _, width, height] = extent.as_chunks().0 {
            check_size((u32::from_be_bytes(*width), u32::from_be_bytes(*height)), PIXEL_COUNT_MAX)?;
        }
    }
    let own;
    let links = match LINKS.get() {
        Some(links) => links.as_path(),
        None => {
            own = OutputLinks::new(&LINK_NAMES)
                .map_err(|e| ExtractError::Crashed(format!("heif-convert needs a writable /tmp: {e}")))?;
            own.path()
        }
    };
    // PNG is many times slower to write, so it is used only for transparency.
    let has_alpha = contains(boxes, b"auxiliary:alpha") || contains(boxes, b"hevc:2015:auxid:1");
    let output = links.join(if has_alpha { "picture.png" } else { "picture.jpg" });
    // Its messages would mix with the picture, and only versions from 1.13 on can be told to keep quiet.
    let (script, program) = (r#"exec "$0" "$@" 3>&1 >/dev/null"#, HEIF_CONVERT.find()?);
    let args = ["-c", script, &program.to_string_lossy(), "-q", "95", INPUT_PATH, &output.to_string_lossy()];
    let converted =
        HEIF_CONVERT.run_at(Path::new("/bin/sh"), (&args, &[]), &tools::sparse(input)?, DECODED_SIZE_MAX)?;
    let bitmap = match image::guess_format(&converted.output) {
        Ok(ImageFormat::Jpeg) => jpeg::decode(&converted.output, side)?,
        Ok(format) => raster::decode(&converted.output, format)?,
        Err(_) => return Err(refusal("HEIF picture", &converted)),
    };
    // Programs that turn a portrait upright often leave its tag behind.
    let is_landscape = bitmap.original.0 > bitmap.original.1;
    let orientation = exif_orientation(bytes, boxes).filter(|_| is_landscape);
    let profile = bitmap.profile.or_else(|| profile_of_primaries(boxes));
    Ok(Bitmap { orientation: orientation.unwrap_or(Orientation::NoTransforms), profile, ..bitmap })
}

/// The rotation, if the file specifies it only in EXIF. libheif has already applied any rotation given in the boxes.
fn exif_orientation(file: &[u8], boxes: &[u8]) -> Option<Orientation> {
    if contains(boxes, b"irot") || contains(boxes, b"imir") {
        return None;
    }
    let at = file.windows(10).position(|start| matches!(start, b"Exif\0\0MM\0*" | b"Exif\0\0II*\0"))?;
    Orientation::from_exif_chunk(&file[at + 6..])
}

/// The wide-gamut profile, if the file identifies one only by its ITU-T H.273 code.
fn profile_of_primaries(boxes: &[u8]) -> Option<Vec<u8>> {
    let code = position(boxes, b"colrnclx").and_then(|at| boxes.get(at + 8..at + 10))?;
    match code {
        [0, 9] => ColorProfile::new_bt2020().encode().ok(),
        [0, 12] => ColorProfile::new_display_p3().encode().ok(),
        _ => None,
    }
}

/// The boxes that describe the pictures, which may come before or after the data.
fn without_media_data(file: &[u8]) -> &[u8] {
    let mut rest = file;
    while let [size, kind, more @ ..] = rest.as_chunks().0 {
        let size = match (u32::from_be_bytes(*size), more) {
            (1, [_, low, ..]) => u32::from_be_bytes(*low),
            (size, _) => size,
        };
        match rest.split_at_checked(size as usize).filter(|_| size >= 8) {
            Some((found, _)) if kind == b"meta" => return found,
            Some((_, after)) => rest = after,
            None => break,
        }
    }
    rest
}

pub(super) fn parse_ppm(bytes: &[u8]) -> Option<Bitmap> {
    let mut fields = bytes.strip_prefix(b"P6\n")?.splitn(4, u8::is_ascii_whitespace);
    let mut number = || str::from_utf8(fields.next()?).ok()?.parse::<u32>().ok().filter(|number| *number > 0);
    let (width, height, _depth) = (number()?, number()?, number()?);
    let rgba: Vec<[u8; 4]> =
        fields.next()?.as_chunks().0.iter().map(|&[r, g, b]| [r, g, b, u8::MAX]).collect();
    Bitmap::new(width, height, rgba.into_flattened()).ok()
}

#[cfg(test)]
mod tests {
    use super::super::bitmap::to_srgb;
    use super::*;

    #[test]
    fn exif_turns_a_heif_picture_only_if_its_boxes_do_not() {
        let file = b"mdatExif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0";
        assert_eq!(exif_orientation(file, b"ispe"), Some(Orientation::Rotate90));
        assert_eq!(exif_orientation(file, b"ispe irot"), None);
    }

    #[test]
    fn a_wide_gamut_without_a_profile_is_converted() {
        let profile = profile_of_primaries(b"colrnclx\0\x0C\0\x0D").unwrap();
        let srgb = to_srgb(&[200, 100, 100, 255], &profile, moxcms::DataColorSpace::Rgb).unwrap();
        assert!(srgb[0] > 205 && srgb[1] < 98, "{srgb:?} is more saturated");
        assert_eq!(profile_of_primaries(b"colrnclx\0\x01\0\x0D"), None);
    }
}
