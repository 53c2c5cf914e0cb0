//! Chooses an image decoder by the file's signature.

mod bitmap;
mod converted;
mod date_in_name;
mod jpeg;
mod poster;
mod raster;
mod raw;
mod svg;
mod taken;
pub(crate) mod tiff;

use image::{ImageFormat, RgbaImage};
use types::FileFormat;

use crate::formats::{self, preamble};
use crate::job::{ExtractError, Input, Thumbnail};
use crate::limits::SIDE_MAX;
use bitmap::Bitmap;
pub(crate) use converted::prepare_output_links;
pub use date_in_name::date_in_name;

pub(crate) fn thumbnail(input: &Input, side: u32) -> Result<Thumbnail, ExtractError> {
    if !(1..=SIDE_MAX).contains(&side) {
        return Err(ExtractError::Refused(format!("a thumbnail has 1 to {SIDE_MAX} pixels a side")));
    }
    let bytes = &input.head()[..];
    let thumbnail = decode(input, bytes, side)?.into_thumbnail(side)?;
    let taken = match FileFormat::of_file(&input.name) {
        FileFormat::Video => taken::of_video(input, bytes),
        FileFormat::Pdf => None,
        _ => taken::of_photo(bytes),
    };
    Ok(Thumbnail { taken, ..thumbnail })
}

/// The upright pages of a picture, no longer than `side`. Only a TIFF has more than one.
pub(crate) fn pages<'a>(
    input: &Input,
    bytes: &'a [u8],
    side: u32,
) -> impl Iterator<Item = Result<RgbaImage, ExtractError>> + use<'a> {
    let more = is_tiff(bytes).then(|| tiff::pages(bytes).skip(1)).into_iter().flatten();
    let pages = std::iter::once(decode(input, bytes, side)).chain(more.map(|page| tiff::decode(&page)));
    pages.map(move |page| page?.upright(side))
}

fn is_tiff(bytes: &[u8]) -> bool {
    matches!(bytes, [b'I', b'I', b'*' | b'+', 0, ..] | [b'M', b'M', 0, b'*' | b'+', ..])
}

fn decode(input: &Input, bytes: &[u8], side: u32) -> Result<Bitmap, ExtractError> {
    let named = FileFormat::of_file(&input.name);
    let has_brand = |brand: &[u8; 4]| brands(bytes).contains(brand);
    match image::guess_format(bytes) {
        Ok(ImageFormat::Jpeg) => jpeg::decode(bytes, side),
        // Most RAW formats are TIFF files, of which some have an uncompressed preview as their first picture.
        Ok(ImageFormat::Tiff) if named == FileFormat::Raw => raw::decode(bytes, side)
            .or_else(|error| raster::decode(bytes, ImageFormat::Tiff).map_err(|_| error)),
        _ if is_tiff(bytes) => tiff::decode(bytes),
        Ok(format) if format.reading_enabled() => raster::decode(bytes, format),
        _ if formats::is_pdf(&input.name, bytes) => converted::first_page(input, side),
        _ if has_brand(b"avif") || has_brand(b"avis") => {
            converted::heif(input, bytes, side).or_else(|error| poster::decode(input).map_err(|_| error))
        }
        _ if [b"heic", b"heix", b"mif1", b"msf1"].into_iter().any(has_brand) => {
            converted::heif(input, bytes, side)
        }
        _ if named == FileFormat::Raw => raw::decode(bytes, side),
        // ffmpeg recognizes video signatures itself.
        _ if named == FileFormat::Video || !brands(bytes).is_empty() => poster::decode(input),
        _ if svg::is_svg(bytes) => svg::render(bytes, side),
        _ => Err(ExtractError::refused("the file is not a picture in a supported format")),
    }
}

/// The brands of an ISO media file.
fn brands(bytes: &[u8]) -> &[[u8; 4]] {
    match preamble(bytes).as_chunks().0 {
        [size, [b'f', b't', b'y', b'p'], rest @ ..] => {
            rest.get(..(u32::from_be_bytes(*size) as usize / 4).saturating_sub(2)).unwrap_or_default()
        }
        _ => &[],
    }
}
