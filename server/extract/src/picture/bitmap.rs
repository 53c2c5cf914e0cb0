//! Turns decoded pixels into a thumbnail: shrinks, converts to sRGB, rotates upright and encodes.
//!
//! Shrinking comes first, so that the other steps see few pixels.

use fast_image_resize::images::{Image, ImageRef};
use fast_image_resize::{FilterType, PixelType, ResizeAlg, ResizeOptions, Resizer};
use image::codecs::png::{self, CompressionType, PngEncoder};
use image::metadata::Orientation;
use image::{DynamicImage, ExtendedColorType, ImageEncoder, RgbaImage};
use moxcms::{ColorProfile, DataColorSpace, Layout};

use crate::job::{ExtractError, Thumbnail};
use crate::limits::{TILE_RATIO_MAX, TILE_SIDE};

const JPEG_QUALITY: f32 = 80.0;
/// A ThumbHash keeps at most seven frequencies a side, so more pixels add nothing.
const PLACEHOLDER_SIDE: u32 = 32;

pub(super) struct Bitmap {
    pub pixels: RgbaImage,
    /// Whether the format allows transparent pixels.
    pub has_alpha: bool,
    /// The size of the original as it is stored. A decoder may have scaled the pixels.
    pub original: (u32, u32),
    pub orientation: Orientation,
    /// An ICC profile.
    pub profile: Option<Vec<u8>>,
}

/// Rejects a picture whose header declares too large a size.
pub(super) fn check_size((width, height): (u32, u32), pixel_count_max: u64) -> Result<(), ExtractError> {
    match u64::from(width) * u64::from(height) {
        0 => Err(ExtractError::refused("the picture has no pixels")),
        count if count > pixel_count_max => Err(ExtractError::Refused(format!(
            "the picture has {width} x {height} pixels; the limit is {} megapixels",
            pixel_count_max / 1_000_000
        ))),
        _ => Ok(()),
    }
}

/// How much of a panorama's length its tile shows, since all of it would be a blurred strip.
pub(super) fn tile_length((width, height): (u32, u32), side: u32) -> Option<u32> {
    let (long, short) = (width.max(height), width.min(height));
    (side == TILE_SIDE && 2 * short >= side && long / short > TILE_RATIO_MAX).then_some(2 * short)
}

/// Converts four-channel pixels to sRGB. `None` if the profile is damaged or describes another colour space.
pub(super) fn to_srgb(pixels: &[u8], profile: &[u8], space: DataColorSpace) -> Option<Vec<u8>> {
    let profile =
        ColorProfile::new_from_slice(profile).ok().filter(|profile| profile.color_space == space)?;
    let srgb = ColorProfile::new_srgb();
    let transform =
        profile.create_transform_8bit(Layout::Rgba, &srgb, Layout::Rgba, Default::default()).ok()?;
    let mut converted = vec![0; pixels.len()];
    transform.transform(pixels, &mut converted).ok().map(|()| converted)
}

impl Bitmap {
    /// Upright, opaque sRGB pixels at their original size.
    pub(super) fn new(width: u32, height: u32, rgba: Vec<u8>) -> Result<Self, ExtractError> {
        let pixels = RgbaImage::from_raw(width, height, rgba).ok_or_else(|| failed("pixels are missing"))?;
        let orientation = Orientation::NoTransforms;
        Ok(Self { pixels, has_alpha: false, original: (width, height), orientation, profile: None })
    }

    /// Upright sRGB pixels, no longer than `side`.
    pub(super) fn upright(&self, side: u32) -> Result<RgbaImage, ExtractError> {
        let mut pixels = shrink(&self.pixels, side, self.has_alpha)?;
        if let Some(srgb) =
            self.profile.as_ref().and_then(|profile| to_srgb(&pixels, profile, DataColorSpace::Rgb))
        {
            pixels.copy_from_slice(&srgb);
        }
        let mut turned = DynamicImage::from(pixels);
        turned.apply_orientation(self.orientation);
        Ok(turned.into_rgba8())
    }

    pub(super) fn into_thumbnail(mut self, side: u32) -> Result<Thumbnail, ExtractError> {
        if let Some(length) = tile_length(self.pixels.dimensions(), side) {
            // A long screenshot starts at its top.
            let left = self.pixels.width().saturating_sub(length) / 2;
            self.pixels = image::imageops::crop_imm(&self.pixels, left, 0, length, length).to_image();
        }
        let pixels = self.upright(side)?;
        let is_transparent = self.has_alpha && pixels.pixels().any(|pixel| pixel[3] < u8::MAX);
        let (media_type, bytes) = match is_transparent {
            true => ("image/png", encode_png(&pixels).map_err(failed)?),
            false => ("image/jpeg", encode_jpeg(&pixels).map_err(failed)?),
        };
        let tiny = shrink(&pixels, PLACEHOLDER_SIDE, is_transparent)?;
        let placeholder = thumbhash::rgba_to_thumb_hash(tiny.width() as usize, tiny.height() as usize, &tiny);
        // EXIF orientations 5 to 8 swap the sides.
        let (width, height) = self.original;
        let (width, height) = if self.orientation.to_exif() >= 5 { (height, width) } else { (width, height) };
        Ok(Thumbnail { media_type: media_type.into(), bytes, width, height, placeholder, taken: None })
    }
}

fn shrink(pixels: &RgbaImage, side: u32, has_alpha: bool) -> Result<RgbaImage, ExtractError> {
    let (width, height) = pixels.dimensions();
    let longest = u64::from(width.max(height));
    if longest <= side.into() {
        return Ok(pixels.clone());
    }
    let scale = |length: u32| ((u64::from(length) * u64::from(side) + longest / 2) / longest).max(1) as u32;
    let source = ImageRef::new(width, height, pixels, PixelType::U8x4).map_err(failed)?;
    let mut target = Image::new(scale(width), scale(height), PixelType::U8x4);
    let filter = ResizeAlg::Convolution(FilterType::CatmullRom);
    let options = ResizeOptions::new().resize_alg(filter).use_alpha(has_alpha);
    Resizer::new().resize(&source, &mut target, &options).map_err(failed)?;
    RgbaImage::from_raw(scale(width), scale(height), target.into_vec())
        .ok_or_else(|| failed("pixels are missing"))
}

fn encode_jpeg(pixels: &RgbaImage) -> std::io::Result<Vec<u8>> {
    let mut encoder = mozjpeg::Compress::new(mozjpeg::ColorSpace::JCS_EXT_RGBX);
    encoder.set_fastest_defaults();
    encoder.set_size(pixels.width() as usize, pixels.height() as usize);
    encoder.set_quality(JPEG_QUALITY);
    let mut encoder = encoder.start_compress(Vec::new())?;
    encoder.write_scanlines(pixels)?;
    encoder.finish()
}

fn encode_png(pixels: &RgbaImage) -> image::ImageResult<Vec<u8>> {
    let mut bytes = Vec::new();
    let encoder =
        PngEncoder::new_with_quality(&mut bytes, CompressionType::Level(3), png::FilterType::Adaptive);
    encoder.write_image(pixels, pixels.width(), pixels.height(), ExtendedColorType::Rgba8)?;
    Ok(bytes)
}

fn failed(cause: impl std::fmt::Display) -> ExtractError {
    ExtractError::unreadable("picture", cause)
}
