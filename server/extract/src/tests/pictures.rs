//! Pictures that are decoded without external programs.

use image::ImageFormat;
use mozjpeg::{ColorSpace, Compress, Marker};

use super::*;

const SMALL: Task = Task::Thumbnail(256);

fn jpeg(pixels: &RgbaImage, space: ColorSpace, markers: &[(u8, &[u8])]) -> Vec<u8> {
    // mozjpeg's default is progressive.
    let mut encoder = Compress::new(space);
    encoder.set_size(pixels.width() as usize, pixels.height() as usize);
    let mut encoder = encoder.start_compress(Vec::new()).unwrap();
    markers.iter().for_each(|(number, data)| encoder.write_marker(Marker::APP(*number), data));
    encoder.write_scanlines(pixels).unwrap();
    encoder.finish().unwrap()
}

/// A TIFF header with an orientation, and a stand-in for position data.
fn tiff_header(orientation: u8) -> Vec<u8> {
    [&b"II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0"[..], &[orientation, 0, 0, 0, 0, 0, 0, 0], b"GPS"]
        .concat()
}

#[test]
fn every_format_is_shrunk_whatever_its_name() {
    let formats =
        [ImageFormat::Png, ImageFormat::WebP, ImageFormat::Gif, ImageFormat::Tiff, ImageFormat::Bmp];
    let files = formats.map(|format| encoded(&flag(600, 300), format));
    for file in files.into_iter().chain([jpeg(&flag(600, 300), ColorSpace::JCS_EXT_RGBX, &[])]) {
        let (thumbnail, pixels) = thumbnail("a.gif", file);
        assert_eq!(
            (thumbnail.media_type.as_str(), thumbnail.width, thumbnail.height),
            ("image/jpeg", 600, 300)
        );
        assert_eq!((pixels.dimensions(), quarters(&pixels).as_str()), ((256, 128), "rgbw"));
        let (red, green, blue, _) = thumbhash::thumb_hash_to_average_rgba(&thumbnail.placeholder).unwrap();
        assert!([red, green, blue].iter().all(|mean| (mean - 0.5).abs() < 0.1), "{red} {green} {blue}");
    }
}

#[test]
fn small_and_thin_pictures_keep_their_shape() {
    for (size, want) in [((40, 20), (40, 20)), ((1, 1), (1, 1)), ((5000, 2), (256, 1))] {
        assert_eq!(thumbnail("a.png", encoded(&flag(size.0, size.1), ImageFormat::Png)).1.dimensions(), want);
    }
}

#[test]
fn orientation_is_applied_and_metadata_dropped() {
    let upright = ["rgbw", "grwb", "wbgr", "bwrg", "rbgw", "brwg", "wgbr", "gwrb"];
    for (orientation, want) in (1..).zip(upright) {
        let exif = [&b"Exif\0\0"[..], &tiff_header(orientation)].concat();
        let (thumbnail, pixels) =
            thumbnail("a.jpg", jpeg(&flag(64, 32), ColorSpace::JCS_EXT_RGBX, &[(1, &exif)]));
        let size = if orientation < 5 { (64, 32) } else { (32, 64) };
        assert_eq!(quarters(&pixels), want, "{orientation}");
        assert_eq!(((thumbnail.width, thumbnail.height), pixels.dimensions()), (size, size));
        assert!(
            !formats::contains(&thumbnail.bytes, b"GPS") && !formats::contains(&thumbnail.bytes, b"Exif")
        );
    }
}

#[test]
fn colours_become_srgb() {
    let profile =
        [&b"ICC_PROFILE\0\x01\x01"[..], &moxcms::ColorProfile::new_display_p3().encode().unwrap()].concat();
    // The red of sRGB, in Display P3.
    let red = RgbaImage::from_pixel(16, 16, [234, 51, 35, 255].into());
    let pixel =
        thumbnail("a.jpg", jpeg(&red, ColorSpace::JCS_EXT_RGBX, &[(2, &profile)])).1.get_pixel(8, 8).0;
    assert!(matches!(pixel, [248..=255, ..20, ..15, _]), "{pixel:?}");
    // Inverted inks without black are the same numbers as RGBA.
    assert_eq!(quarters(&thumbnail("a.jpg", jpeg(&flag(64, 64), ColorSpace::JCS_CMYK, &[])).1), "rgbw");
}

#[test]
fn transparency_is_kept() {
    let mut pixels = flag(600, 600);
    pixels.pixels_mut().filter(|pixel| pixel.0 == [255; 4]).for_each(|pixel| pixel[3] = 0);
    let (thumbnail, pixels) = thumbnail("a.png", encoded(&pixels, ImageFormat::Png));
    assert_eq!((thumbnail.media_type.as_str(), quarters(&pixels).as_str()), ("image/png", "rgb."));
}

#[test]
fn a_raw_file_shows_its_largest_preview() {
    let preview = |width| jpeg(&flag(width, width / 2), ColorSpace::JCS_EXT_RGBX, &[]);
    let file =
        [tiff_header(6), preview(32), b"\xFF\xD8\xFF\xC3sensor".to_vec(), preview(128), preview(64)].concat();
    let (thumbnail, pixels) = thumbnail("a.nef", file);
    assert_eq!((thumbnail.width, thumbnail.height, quarters(&pixels).as_str()), (64, 128, "brwg"));
    check_refused(SMALL, "a.nef", tiff_header(1), "no JPEG preview");
}

#[test]
fn claimed_sizes_are_checked_before_decoding() {
    let mut gif = encoded(&flag(8, 8), ImageFormat::Gif);
    gif[6..10].fill(0xFF);
    check_refused(SMALL, "a.gif", gif, "65535 x 65535");
    let mut file = jpeg(&flag(8, 8), ColorSpace::JCS_EXT_RGBX, &[]);
    let size = formats::position(&file, b"\xFF\xC2").unwrap() + 5;
    file[size..size + 4].fill(0xF0);
    check_refused(SMALL, "a.jpg", &file, "61680 x 61680");
    file[size..size + 4].fill(0xFF);
    check_refused(SMALL, "a.jpg", &file, "65500 pixels");
    check_refused(
        SMALL,
        "a.heic",
        b"\0\0\0\x10ftypheic\0\0\0\0\0\0\0\x08mdat\0\0\0\x18metaispe\0\0\0\0\0\0\xFF\xFF\0\0\xFF\xFF",
        "65535 x 65535",
    );
}

#[test]
fn damaged_files_are_refused() {
    check_refused(SMALL, ".jpg", "", "empty");
    check_refused(SMALL, "a.jpg", "<html>Not found</html>", "not a picture");
    check_refused(SMALL, "a.jpg", b"\xFF\xD8\xFF\xE0\0\x10JFIF", "damaged");
    check_refused(SMALL, "a.png", &encoded(&flag(600, 600), ImageFormat::Png)[..200], "damaged");
    check_refused(Task::Thumbnail(4096), "a.png", encoded(&flag(8, 8), ImageFormat::Png), "2048");
}

fn svg(content: &str) -> String {
    format!(r#"<svg xmlns="http://www.w3.org/2000/svg" width="20" height="10">{content}</svg>"#)
}

#[test]
fn an_svg_is_drawn_large_and_alone() {
    let directory = env::testing::temp_dir();
    let other = directory.join("other.svg");
    env::Env::real().disk.write_atomic(&other, svg(r#"<rect width="20" height="10"/>"#).as_bytes()).unwrap();
    let content = format!(
        r#"<image href="{}" width="20" height="10"/><rect width="10" height="5" fill="red"/>"#,
        other.display()
    );
    let (thumbnail, pixels) = thumbnail("a.svg", svg(&content));
    assert_eq!((thumbnail.width, pixels.dimensions(), quarters(&pixels).as_str()), (20, (256, 128), "r..."));
}

#[test]
fn an_endless_svg_ends() {
    assert_eq!(quarters(&thumbnail("a.svg", svg(r##"<g id="a"><use href="#a"/></g>"##)).1), "....");
    let level =
        |n: u32| format!(r#"<g id="g{n}">{}</g>"#, format!(r##"<use href="#g{}"/>"##, n + 1).repeat(10));
    check_refused(SMALL, "a.svg", svg(&(0..12).map(level).collect::<String>()), "SVG");
    check_refused(SMALL, "a.svg", svg(&" ".repeat(limits::SVG_SIZE_MAX)), "larger than 16 MiB");
}

/// A TIFF structure whose EXIF directory holds one date under this tag.
fn dated_tiff(tag: u16) -> Vec<u8> {
    let pointer = b"II*\0\x08\0\0\0\x01\0\x69\x87\x04\0\x01\0\0\0\x1a\0\0\0\0\0\0\0\x01\0";
    [&pointer[..], &tag.to_le_bytes(), b"\x02\0\x14\0\0\0\x2c\0\0\0\0\0\0\0", b"2024:05:31 18:30:00\0"]
        .concat()
}

#[test]
fn a_photo_has_the_date_on_which_it_was_taken() {
    let photo =
        |tiff: &[u8]| jpeg(&flag(64, 32), ColorSpace::JCS_EXT_RGBX, &[(1, &[b"Exif\0\0", tiff].concat())]);
    let taken = |name, file: Vec<u8>| thumbnail(name, file).0.taken;
    let (original, digitized, other) = (dated_tiff(0x9003), dated_tiff(0x9004), dated_tiff(0x9286));
    let old =
        b"II*\0\x08\0\0\0\x01\0\x32\x01\x02\0\x14\0\0\0\x1a\0\0\0\0\0\0\x002024:05:31 18:30:00\0".to_vec();
    let date = Some(Taken { seconds: 1_717_180_200, is_utc: false });
    assert_eq!([&original, &digitized, &old].map(|tiff| taken("a.jpg", photo(tiff))), [date; 3]);
    assert_eq!([&other[..], &original[..40], b"junk"].map(|tiff| taken("a.jpg", photo(tiff))), [None; 3]);
    assert_eq!(taken("a.raf", [&b"FUJIFILMCCD-RAW "[..], &photo(&original)].concat()), date);
    assert_eq!(taken("a.orf", [&b"IIRO"[..], &original[4..], &photo(b"")].concat()), date);
}

#[test]
fn a_panoramas_tile_is_its_middle() {
    let (thumbnail, pixels) = thumbnail("a.png", encoded(&flag(2000, 200), image::ImageFormat::Png));
    assert_eq!(
        (thumbnail.width, pixels.dimensions(), quarters(&pixels).as_str()),
        (2000, (256, 128), "rgbw")
    );
}

#[test]
fn an_svg_shows_its_embedded_picture() {
    let png = encoded(&flag(64, 64), image::ImageFormat::Png);
    let data: String = png.iter().map(|byte| format!("%{byte:02X}")).collect();
    let svg = format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="64" height="64"><image href="data:image/png,{data}"/></svg>"#
    );
    assert_eq!(quarters(&thumbnail("a.svg", svg).1), "rgbw");
}
