//! Finds the ink on a photographed page, and levels its lines. Pure.

use image::{GrayImage, Luma};

use crate::limits::{INK_PERMILLE_MIN, TILT_DEGREES};

/// About how many pixels are looked at.
const SAMPLE_COUNT: u32 = 400_000;

/// The sampled pixels that are much darker than a light, even ground above and below them.
pub(super) struct Ink {
    points: Vec<(f32, f32)>,
    sample_count: usize,
    step: u32,
}

impl Ink {
    pub fn of(page: &GrayImage) -> Self {
        let (width, height) = page.dimensions();
        let (step, reach) =
            ((width * height / SAMPLE_COUNT).isqrt().max(1), (width.max(height) / 100).max(4));
        let mut ink = Self { points: Vec::new(), sample_count: 0, step };
        for y in (reach..height.saturating_sub(reach)).step_by(step as usize) {
            for x in (0..width).step_by(step as usize) {
                let [above, own, below] = [y - reach, y, y + reach].map(|y| u32::from(page[(x, y)][0]));
                let ground = above.min(below);
                if ground >= 110 && above.abs_diff(below) <= 24 && own * 10 < ground * 7 {
                    ink.points.push((x as f32, y as f32));
                }
                ink.sample_count += 1;
            }
        }
        ink
    }

    pub fn is_print(&self) -> bool {
        self.points.len() * 1000 >= self.sample_count.max(1) * INK_PERMILLE_MIN
    }

    /// The angle in radians at which the ink falls into the sharpest lines, if that is worth correcting.
    pub fn tilt(&self) -> Option<f32> {
        let reach = self.points.iter().map(|(x, y)| x + y).fold(0.0, f32::max);
        let sharpness = |degrees: f32| {
            let ((sin, cos), band) = (degrees.to_radians().sin_cos(), 3.0 * self.step as f32);
            let mut lines = vec![0u64; (2.0 * reach / band) as usize + 2];
            self.points.iter().for_each(|(x, y)| lines[((y * cos - x * sin + reach) / band) as usize] += 1);
            lines.iter().map(|count| count * count).sum::<u64>()
        };
        // The page may also lie on its side.
        let sharpness = |degrees: f32| sharpness(degrees).max(sharpness(degrees + 90.0));
        let steps = 2 * *TILT_DEGREES.end() as i16;
        let angles = (-steps..=steps).map(|step| f32::from(step) / 2.0);
        let (best, degrees) =
            angles.map(|degrees| (sharpness(degrees), degrees)).max_by_key(|(it, _)| *it)?;
        (TILT_DEGREES.contains(&degrees.abs()) && best > sharpness(0.0) / 10 * 11)
            .then_some(degrees.to_radians())
    }
}

/// Turns a page back by its tilt, with room for its corners. Its edge continues into them.
pub(super) fn levelled(page: &GrayImage, tilt: f32) -> GrayImage {
    let ((sin, cos), [width, height]) =
        (tilt.sin_cos(), [page.width(), page.height()].map(|side| side as f32));
    let [wide, high] = [width * cos + height * sin.abs(), height * cos + width * sin.abs()];
    GrayImage::from_fn(wide as u32, high as u32, |x, y| {
        let (x, y) = (x as f32 - wide / 2.0, y as f32 - high / 2.0);
        let from = (x * cos - y * sin + width / 2.0, x * sin + y * cos + height / 2.0);
        let at = (from.0.clamp(0.0, width - 1.0), from.1.clamp(0.0, height - 1.0));
        image::imageops::interpolate_bilinear(page, at.0, at.1).unwrap_or(Luma([u8::MAX]))
    })
}
