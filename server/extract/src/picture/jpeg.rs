//! JPEG, decoded at the smallest scale (in eighths) that is at least as large as the thumbnail.

use image::metadata::Orientation;
use moxcms::DataColorSpace;
use mozjpeg::{ColorSpace, DctMethod, Decompress, Marker};

use super::bitmap::{Bitmap, check_size, tile_length, to_srgb};
use crate::job::ExtractError;
use crate::limits::JPEG_PIXEL_COUNT_MAX;

/// EXIF, ICC and Adobe.
const MARKERS: &[Marker] = &[Marker::APP(1), Marker::APP(2), Marker::APP(14)];

/// Unwinds if libjpeg cannot go on. A truncated file is completed with grey, as in a browser.
pub(super) fn decode(bytes: &[u8], side: u32) -> Result<Bitmap, ExtractError> {
    let damaged = |error| ExtractError::unreadable("JPEG", error);
    let mut decoder = Decompress::with_markers(MARKERS).from_mem(bytes).map_err(damaged)?;
    let original = (decoder.width() as u32, decoder.height() as u32);
    check_size(original, JPEG_PIXEL_COUNT_MAX)?;

    let segments =
        |name: &'static [u8]| decoder.markers().filter_map(move |marker| marker.data.strip_prefix(name));
    let orientation = segments(b"Exif\0\0").find_map(Orientation::from_exif_chunk);
    let is_inverted = segments(b"Adobe").next().is_some();
    // Each piece of a profile starts with its number and the count.
    let mut pieces: Vec<_> =
        segments(b"ICC_PROFILE\0").filter_map(|piece| piece.split_at_checked(2)).collect();
    pieces.sort_unstable();
    let profile =
        (!pieces.is_empty()).then(|| pieces.iter().flat_map(|piece| piece.1).copied().collect::<Vec<_>>());

    let is_cmyk = matches!(decoder.color_space(), ColorSpace::JCS_CMYK | ColorSpace::JCS_YCCK);
    let shown = tile_length(original, side).unwrap_or(original.0.max(original.1));
    decoder.scale((side * 8).div_ceil(shown).clamp(1, 8) as u8);
    decoder.dct_method(DctMethod::IntegerFast);
    decoder.do_block_smoothing(false);
    let space = if is_cmyk { ColorSpace::JCS_CMYK } else { ColorSpace::JCS_EXT_RGBA };
    let mut decoder = decoder.to_colorspace(space).map_err(damaged)?;
    let mut pixels = decoder.read_scanlines::<u8>().map_err(damaged)?;
    if is_cmyk {
        pixels = from_cmyk(pixels, is_inverted, profile.as_deref());
    }
    let bitmap = Bitmap::new(decoder.width() as u32, decoder.height() as u32, pixels)?;
    let profile = profile.filter(|_| !is_cmyk);
    Ok(Bitmap { original, orientation: orientation.unwrap_or(bitmap.orientation), profile, ..bitmap })
}

/// Converts CMYK to RGBA. Adobe's programs store inverted ink values.
fn from_cmyk(mut inks: Vec<u8>, is_inverted: bool, profile: Option<&[u8]>) -> Vec<u8> {
    if is_inverted {
        inks.iter_mut().for_each(|ink| *ink = !*ink);
    }
    if let Some(mut rgba) = profile.and_then(|profile| to_srgb(&inks, profile, DataColorSpace::Cmyk)) {
        rgba.iter_mut().skip(3).step_by(4).for_each(|alpha| *alpha = u8::MAX);
        return rgba;
    }
    for pixel in inks.as_chunks_mut().0 {
        let [cyan, magenta, yellow, black] = *pixel;
        let light = |ink: u8| (u16::from(!ink) * u16::from(!black) / 255) as u8;
        *pixel = [light(cyan), light(magenta), light(yellow), u8::MAX];
    }
    inks
}
