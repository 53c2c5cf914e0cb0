//! Files that the tests generate go through [`ranges`] and [`extract_in_process`], as a node's files do.
//!
//! The tests of `external` need the programs that `tools/setup.sh clients` installs.

mod external;
mod pictures;
mod texts;
mod videos;

use image::RgbaImage;

use crate::*;

fn run(task: Task, name: &str, file: &[u8]) -> Result<Extracted, ExtractError> {
    let size = file.len() as u64;
    let extent = |range: std::ops::Range<u64>| {
        (range.start, file[range.start as usize..range.end as usize].to_vec().into())
    };
    let extents = ranges(task, name, size)?.into_iter().map(extent).collect();
    extract_in_process(task, &Input { name: name.into(), size, extents, languages: "eng".into() })
}

#[track_caller]
fn text(name: &str, file: impl AsRef<[u8]>) -> String {
    read(Task::Text, name, file).text
}

#[track_caller]
fn read(task: Task, name: &str, file: impl AsRef<[u8]>) -> FileText {
    match run(task, name, file.as_ref()) {
        Ok(Extracted::Text(text)) => text,
        other => panic!("{name}: {other:?}"),
    }
}

/// Returns the 256-pixel thumbnail and its decoded pixels.
#[track_caller]
fn thumbnail(name: &str, file: impl AsRef<[u8]>) -> (Thumbnail, RgbaImage) {
    let thumbnail = match run(Task::Thumbnail(256), name, file.as_ref()) {
        Ok(Extracted::Thumbnail(thumbnail)) => thumbnail,
        other => panic!("{name}: {other:?}"),
    };
    let pixels = if thumbnail.media_type == "image/png" {
        image::load_from_memory(&thumbnail.bytes).unwrap().into_rgba8()
    } else {
        let mut jpeg = mozjpeg::Decompress::new_mem(&thumbnail.bytes).unwrap().rgba().unwrap();
        RgbaImage::from_raw(jpeg.width() as u32, jpeg.height() as u32, jpeg.read_scanlines().unwrap())
            .unwrap()
    };
    (thumbnail, pixels)
}

/// The colours of the four quarters, row by row: `r`ed, `g`reen, `b`lue, `w`hite, blac`k`, or `.` if transparent.
fn quarters(pixels: &RgbaImage) -> String {
    let letter = |(x, y)| match pixels.get_pixel(pixels.width() * x / 4, pixels.height() * y / 4).0 {
        [.., 0] => '.',
        [200..=255, ..60, ..60, _] => 'r',
        [..60, 200..=255, ..60, _] => 'g',
        [..60, ..60, 200..=255, _] => 'b',
        [200..=255, 200..=255, 200..=255, _] => 'w',
        [..60, ..60, ..60, _] => 'k',
        _ => '?',
    };
    [(1, 1), (3, 1), (1, 3), (3, 3)].map(letter).iter().collect()
}

/// A picture whose [`quarters`] are `rgbw`.
fn flag(width: u32, height: u32) -> RgbaImage {
    let colours = [[255, 0, 0, 255], [0, 255, 0, 255], [0, 0, 255, 255], [255; 4]];
    RgbaImage::from_fn(width, height, |x, y| colours[(y * 2 / height * 2 + x * 2 / width) as usize].into())
}

fn encoded(pixels: &RgbaImage, format: image::ImageFormat) -> Vec<u8> {
    let mut file = std::io::Cursor::new(Vec::new());
    pixels.write_to(&mut file, format).unwrap();
    file.into_inner()
}

#[track_caller]
fn check_refused(task: Task, name: &str, file: impl AsRef<[u8]>, reason: &str) {
    let result = run(task, name, file.as_ref());
    assert!(
        matches!(&result, Err(ExtractError::Refused(message)) if message.contains(reason)),
        "{name}: {result:?}"
    );
}

#[test]
fn names_select_the_tasks() {
    let tasks = |name| (has_text(name), has_thumbnail(name), is_slow(name));
    assert_eq!(
        ["a.epub", "README", "src/Makefile", "a.tar.rs", "jpg", "a."].map(tasks),
        [(true, false, false); 6]
    );
    assert_eq!(["a.DocX", "a.ppt"].map(tasks), [(true, true, false); 2]);
    assert_eq!(["IMG.HEIC", ".jpg", "a.nef"].map(tasks), [(false, true, false); 3]);
    assert_eq!(["a.pdf", "a.MOV"].map(tasks), [(true, true, true), (false, true, true)]);
    assert_eq!(["a.zip", "a.EXE"].map(tasks), [(false, false, false); 2]);
    assert_eq!(
        ["", "a.", "jpg", "a.txt/b", "README", "a.txt"].map(needs_probe),
        [true, true, true, true, false, false]
    );
}

#[test]
fn only_the_needed_bytes_are_fetched() {
    let mib = |task, name, size: u64| {
        let ranges = ranges(task, name, size << 20)?;
        Ok(ranges.iter().map(|range| (range.start >> 20, range.end >> 20)).collect::<Vec<_>>())
    };
    let poster = Task::Thumbnail(256);
    assert_eq!(mib(Task::Text, "a.log", 50_000), Ok(vec![(0, 4)]));
    assert_eq!(mib(poster, "a.mp4", 30), Ok(vec![(0, 30)]));
    assert_eq!(mib(poster, "a.mp4", 2000), Ok(vec![(0, 24), (1980, 2000)]));
    assert_eq!(mib(poster, "a.mp4", 50_000), Ok(vec![(0, 24), (49_936, 50_000)]));
    assert_eq!(mib(poster, "a.png", 129), Err(ExtractError::refused("the file is larger than 128 MiB")));
    assert_eq!(mib(poster, ".jpg", 0), Err(ExtractError::refused("the file is empty")));
    assert_eq!(mib(poster, "a.txt", 1), Err(ExtractError::refused("files of this type have no thumbnail")));
}
