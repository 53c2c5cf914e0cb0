//! PNG, WebP, GIF, TIFF and BMP: the first frame or page.

use std::io::Cursor;

use image::metadata::Orientation;
use image::{DynamicImage, ImageDecoder, ImageError, ImageFormat, ImageReader, Limits};

use super::bitmap::{Bitmap, check_size};
use crate::job::ExtractError;
use crate::limits::{DECODED_SIZE_MAX, PIXEL_COUNT_MAX};

pub(super) fn decode(bytes: &[u8], format: ImageFormat) -> Result<Bitmap, ExtractError> {
    let too_large =
        || ExtractError::Refused(format!("the picture needs more than {} MB", DECODED_SIZE_MAX / 1_000_000));
    let refusal = |error| match error {
        ImageError::Limits(_) => too_large(),
        error => ExtractError::unreadable("picture", error),
    };
    let mut limits = Limits::default();
    // The TIFF decoder counts its own copy too.
    limits.max_alloc = Some(2 * DECODED_SIZE_MAX);
    let mut reader = ImageReader::with_format(Cursor::new(bytes), format);
    reader.limits(limits);
    let mut decoder = reader.into_decoder().map_err(refusal)?;
    let original = decoder.dimensions();
    check_size(original, PIXEL_COUNT_MAX)?;
    if decoder.total_bytes() > DECODED_SIZE_MAX {
        return Err(too_large());
    }
    // Damaged metadata is no reason to show nothing.
    let profile = decoder.icc_profile().ok().flatten();
    let orientation = decoder.orientation().unwrap_or(Orientation::NoTransforms);
    let has_alpha = decoder.color_type().has_alpha();
    let pixels = DynamicImage::from_decoder(decoder).map_err(refusal)?.into_rgba8();
    Ok(Bitmap { pixels, has_alpha, original, orientation, profile })
}
