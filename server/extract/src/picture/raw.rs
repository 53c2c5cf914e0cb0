//! Decodes the largest JPEG preview in a camera RAW file. Searching for it works with every maker's container.

use image::metadata::Orientation;

use super::bitmap::Bitmap;
use super::jpeg;
use crate::formats::{position, preamble};
use crate::job::ExtractError;

pub(super) fn decode(bytes: &[u8], side: u32) -> Result<Bitmap, ExtractError> {
    let starts = bytes.windows(3).enumerate().filter(|(_, window)| matches!(window, [0xFF, 0xD8, 0xFF]));
    let previews = starts.filter_map(|(at, _)| Some((pixel_count(&bytes[at + 2..])?, at)));
    let (_, at) = previews.max().ok_or_else(|| ExtractError::refused("the RAW file has no JPEG preview"))?;
    let preview = jpeg::decode(&bytes[at..], side)?;
    Ok(Bitmap { orientation: orientation(bytes).unwrap_or(preview.orientation), ..preview })
}

/// Follows JPEG segments to the frame header. `None` for a chance match, and for sensor data in lossless JPEG.
fn pixel_count(mut segments: &[u8]) -> Option<u32> {
    loop {
        match *segments {
            [0xFF, 0xC0..=0xC2, 0, 17, 8, h0, h1, w0, w1, 3, ..] => {
                return Some(
                    u32::from(u16::from_be_bytes([h0, h1])) * u32::from(u16::from_be_bytes([w0, w1])),
                );
            }
            [0xFF, 0xC4 | 0xDB | 0xDD | 0xE0..=0xFE, high, low, ..] => {
                segments = segments.get(2 + usize::from(u16::from_be_bytes([high, low]))..)?;
            }
            _ => return None,
        }
    }
}

/// The orientation in the container's TIFF header, which Canon's CR3 keeps in a box.
fn orientation(bytes: &[u8]) -> Option<Orientation> {
    let start = position(preamble(bytes), b"CMT1").map_or(0, |at| at + 4);
    let mut header = preamble(&bytes[start..]).to_vec();
    // Olympus and Panasonic have magic numbers of their own.
    if let [b'I', b'I', low, high, ..] = &mut header[..] {
        (*low, *high) = (42, 0);
    }
    Orientation::from_exif_chunk(&header)
}
