//! TIFF, with the pages and the variants that scanners and fax machines write.

use env::converter::INPUT_PATH;
use exif::{In, Tag, Value};
use image::ImageFormat;
use image::imageops::{self, FilterType};

use super::bitmap::{Bitmap, check_size};
use super::raster;
use crate::job::ExtractError;
use crate::limits::{DECODED_SIZE_MAX, PIXEL_COUNT_MAX};
use crate::tools::{self, TIFF2RGBA};

/// Decodes the first page.
pub(super) fn decode(bytes: &[u8]) -> Result<Bitmap, ExtractError> {
    let bitmap = raster::decode(bytes, ImageFormat::Tiff).or_else(|error| {
        let page = pages(bytes).next().ok_or_else(|| error.clone())?;
        let args = ["-c", "none", INPUT_PATH, "/proc/self/fd/1"];
        let converted = TIFF2RGBA.run(&args, &tools::in_memory(&page)?, DECODED_SIZE_MAX)?;
        let bitmap = raster::decode(&converted.output, ImageFormat::Tiff).ok();
        bitmap.filter(|_| converted.status.success()).ok_or(error)
    })?;
    // A fax has half as many lines as columns to the inch.
    let Some(ratio) = resolution_ratio(bytes).filter(|ratio| (1.5..4.5).contains(ratio)) else {
        return Ok(bitmap);
    };
    let original = (bitmap.original.0, (f64::from(bitmap.original.1) * ratio) as u32);
    check_size(original, PIXEL_COUNT_MAX)?;
    let pixels = imageops::resize(&bitmap.pixels, original.0, original.1, FilterType::Nearest);
    Ok(Bitmap { pixels, original, ..bitmap })
}

/// Copies of the file, each with only one of its pages. They never end if the pages form a loop.
pub(crate) fn pages(bytes: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    // The sizes of an offset, of a count of entries and of an entry.
    let is_big_tiff = bytes.starts_with(b"II+\0") || bytes.starts_with(b"MM\0+");
    let (offset_size, count_size, entry_size) = if is_big_tiff { (8, 8, 20) } else { (4, 2, 12) };
    let number = move |field: &[u8]| {
        let shift = |number: usize, byte: &u8| number << 8 | usize::from(*byte);
        if bytes.starts_with(b"II") { field.iter().rev().fold(0, shift) } else { field.iter().fold(0, shift) }
    };
    let field = move |at: usize, size: usize| bytes.get(at..at.checked_add(size)?);
    let mut link = field(offset_size, offset_size);
    std::iter::from_fn(move || {
        let own = link.take()?;
        let start = Some(number(own)).filter(|start| *start > 0)?;
        let end =
            number(field(start, count_size)?).checked_mul(entry_size)?.checked_add(start + count_size)?;
        link = Some(field(end, offset_size)?);
        let mut page = bytes.to_vec();
        page[offset_size..2 * offset_size].copy_from_slice(own);
        page[end..end + offset_size].fill(0);
        Some(page)
    })
}

fn resolution_ratio(bytes: &[u8]) -> Option<f64> {
    let (fields, _) = exif::parse_exif(bytes).ok()?;
    let resolution = |tag| match &fields.iter().find(|it| (it.tag, it.ifd_num) == (tag, In::PRIMARY))?.value {
        Value::Rational(values) => Some(values.first()?.to_f64()),
        _ => None,
    };
    Some(resolution(Tag::XResolution)? / resolution(Tag::YResolution)?)
}
