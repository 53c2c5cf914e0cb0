//! SVG, drawn at the thumbnail's size. References to other files are never followed.

use resvg::tiny_skia::{Pixmap, Transform};
use resvg::usvg::fontdb::{Database, Family, Query};
use resvg::usvg::{self, FontdbResolver, Options, Resolvers, Tree};

use super::bitmap::Bitmap;
use crate::formats::{contains, preamble};
use crate::job::ExtractError;
use crate::limits::SVG_SIZE_MAX;

const GZIP: &[u8] = b"\x1F\x8B";

pub(super) fn is_svg(bytes: &[u8]) -> bool {
    let head = preamble(bytes);
    bytes.starts_with(GZIP)
        || contains(head, b"<svg")
        || (contains(head, b"<?xml") && contains(bytes, b"svg"))
}

pub(super) fn render(bytes: &[u8], side: u32) -> Result<Bitmap, ExtractError> {
    let damaged = |error| ExtractError::unreadable("SVG", error);
    // gzip ends with the inflated size. A file that lies about it runs into the memory limit.
    let inflated_size =
        bytes.last_chunk().filter(|_| bytes.starts_with(GZIP)).map(|size| u32::from_le_bytes(*size));
    if inflated_size.map_or(bytes.len(), |size| size as usize) > SVG_SIZE_MAX {
        return Err(ExtractError::Refused(format!("the SVG is larger than {} MiB", SVG_SIZE_MAX >> 20)));
    }
    let fonts = FontdbResolver::new(load_fonts);
    let mut resolvers = Resolvers { font: &fonts, ..Resolvers::default() };
    resolvers.image_href.resolve_string = Box::new(|_, _, _| None);
    let options = Options::default();
    let tree = match Tree::from_data(bytes, &options, &resolvers) {
        // Old drawing programs wrote Latin-1.
        Err(usvg::Error::NotAnUtf8Str) if inflated_size.is_none() => {
            Tree::from_str(&encoding_rs::WINDOWS_1252.decode(bytes).0, &options, &resolvers)
        }
        tree => tree,
    };
    let tree = tree.map_err(damaged)?;

    let (width, height) = (tree.size().width(), tree.size().height());
    let scale = side as f32 / width.max(height);
    let whole = |length: f32| (length.round() as u32).max(1);
    let mut canvas = Pixmap::new(whole(width * scale).min(side), whole(height * scale).min(side))
        .ok_or_else(|| damaged(usvg::Error::InvalidSize))?;
    resvg::render(&tree, Transform::from_scale(scale, scale), &mut canvas.as_mut());
    let bitmap = Bitmap::new(canvas.width(), canvas.height(), canvas.take_demultiplied())?;
    Ok(Bitmap { has_alpha: true, original: (whole(width), whole(height)), ..bitmap })
}

/// Text in a missing font falls back to the serif family, which must therefore exist.
fn load_fonts() -> Database {
    let mut fonts = Database::new();
    fonts.load_system_fonts();
    if fonts.query(&Query { families: &[Family::Serif], ..Query::default() }).is_none() {
        let names = || fonts.faces().filter_map(|face| Some(face.families.first()?.0.clone()));
        let substitute = names().find(|name| name.ends_with("Sans")).or_else(|| names().next());
        if let Some(name) = substitute {
            fonts.set_serif_family(name);
        }
    }
    fonts
}
