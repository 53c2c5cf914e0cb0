//! Draws the tray icon: white strokes on a coloured disc.

use env::windows::tray::ICON_SIZE;

/// What the icon shows.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs, reason = "each is named after its picture")]
pub enum Badge {
    Tick,
    Pause,
    Arrows,
    Warning,
}

/// From one point to another, in pixels.
type Stroke = [f32; 4];

impl Badge {
    /// In the layout of a tray view.
    pub fn pixels(self) -> Box<[[u8; 4]; ICON_SIZE * ICON_SIZE]> {
        let (colour, strokes) = self.design();
        Box::new(std::array::from_fn(|at| {
            let (x, y) = ((at % ICON_SIZE) as f32 + 0.5, (at / ICON_SIZE) as f32 + 0.5);
            let ink = strokes.iter().map(|stroke| cover(*stroke, 1.8, x, y)).fold(0.0, f32::max);
            let [red, green, blue] = colour.map(|part| part + (f32::from(255 - part) * ink) as u8);
            [blue, green, red, (255.0 * cover([16.0; 4], 15.0, x, y)) as u8]
        }))
    }

    fn design(self) -> ([u8; 3], &'static [Stroke]) {
        match self {
            Badge::Tick => ([0x1a, 0x7f, 0x37], &[[9., 17., 14., 22.], [14., 22., 23., 11.]]),
            Badge::Pause => ([0x6e, 0x77, 0x81], &[[12., 10., 12., 22.], [20., 10., 20., 22.]]),
            Badge::Arrows => (
                [0x09, 0x69, 0xda],
                &[[8., 13., 24., 13.], [24., 13., 19., 8.], [24., 19., 8., 19.], [8., 19., 13., 24.]],
            ),
            Badge::Warning => ([0xcf, 0x22, 0x2e], &[[16., 8., 16., 17.], [16., 23., 16., 23.5]]),
        }
    }
}

/// How much of the pixel at a point lies within `radius` of the stroke.
fn cover([x0, y0, x1, y1]: Stroke, radius: f32, x: f32, y: f32) -> f32 {
    let (dx, dy) = (x1 - x0, y1 - y0);
    let along = (((x - x0) * dx + (y - y0) * dy) / (dx * dx + dy * dy).max(f32::EPSILON)).clamp(0.0, 1.0);
    (radius + 0.5 - (x - x0 - along * dx).hypot(y - y0 - along * dy)).clamp(0.0, 1.0)
}
