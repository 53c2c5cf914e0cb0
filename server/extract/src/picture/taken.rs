//! Finds when a photo or video was taken.

use std::io::Cursor;

use exif::{Context, Exif, Reader, Tag, Value};
use memchr::memmem;
use time::{Date, Month, Time};

use crate::formats::{contains, preamble};
use crate::job::{Input, Taken};

/// Seconds from 1904, when QuickTime's clock starts, to 1970.
const QUICKTIME_EPOCH: i64 = 2_082_844_800;
/// Where a container that the EXIF reader does not know keeps its EXIF data.
const SEARCHED_SIZE_MAX: usize = 1 << 20;
/// In order of preference. Canon's CR3 has the first two at the top level, and old cameras have only the last.
const DATE_TAGS: [Tag; 5] = [
    Tag::DateTimeOriginal,
    Tag(Context::Tiff, 0x9003),
    Tag::DateTimeDigitized,
    Tag(Context::Tiff, 0x9004),
    Tag::DateTime,
];

pub(super) fn of_photo(bytes: &[u8]) -> Option<Taken> {
    let mut reader = Reader::new();
    reader.continue_on_error(true);
    let date = |read: Result<Exif, exif::Error>| {
        let exif = read.or_else(|error| error.distill_partial_result(drop)).ok()?;
        DATE_TAGS.into_iter().find_map(|tag| match &exif.get_field(tag, exif::In::PRIMARY)?.value {
            Value::Ascii(texts) => parse_date(texts.first()?),
            _ => None,
        })
    };
    let seconds = date(reader.read_from_container(&mut Cursor::new(bytes)))
        .or_else(|| date(reader.read_raw(tiff_within(&bytes[..bytes.len().min(SEARCHED_SIZE_MAX)])?)))?;
    Some(Taken { seconds, is_utc: false })
}

/// The TIFF structure in a camera's own container.
fn tiff_within(bytes: &[u8]) -> Option<Vec<u8>> {
    if bytes.starts_with(b"II") {
        // Olympus and Panasonic have magic numbers of their own.
        return Some([b"II*\0", bytes.get(4..)?].concat());
    }
    let after = |mark: &[u8]| Some(bytes[memmem::find(bytes, mark)? + mark.len()..].to_vec());
    if contains(preamble(bytes), b"ftypcrx ") { after(b"CMT2") } else { after(b"Exif\0\0") }
}

/// Reads `2024:05:31 18:30:00` with any separators. A camera whose clock was never set writes zeros or blanks.
pub(super) fn parse_date(text: &[u8]) -> Option<i64> {
    let fields = str::from_utf8(text).ok()?.split(|c: char| !c.is_ascii_digit());
    let mut fields = fields.filter(|field| !field.is_empty());
    let year = fields.next()?.parse().ok().filter(|year| (1800..=2200).contains(year))?;
    let mut next = || fields.next().map_or(Some(0), |field| field.parse::<u8>().ok());
    let date = Date::from_calendar_date(year, Month::try_from(next()?).ok()?, next()?).ok()?;
    // Some phones count the first hour of the day as 24.
    let time = Time::from_hms(next()? % 24, next()?, next()?).ok()?;
    Some(date.with_time(time).assume_utc().unix_timestamp())
}

/// The date of an MP4 or QuickTime file, whose metadata may be at either end.
pub(super) fn of_video(input: &Input, head: &[u8]) -> Option<Taken> {
    [&input.tail()[..], head].into_iter().find_map(|bytes| {
        let header = memmem::find_iter(bytes, b"mvhd")
            .filter_map(|at| bytes.get(at.checked_sub(4)?..))
            .find(|header| {
                matches!(header, [0, 0, 0, 108, _, _, _, _, 0, ..] | [0, 0, 0, 120, _, _, _, _, 1, ..])
            })?;
        recorded_by_apple(header).or_else(|| created(header))
    })
}

/// Unlike the file's own creation time, this survives trimming and exporting.
fn recorded_by_apple(movie: &[u8]) -> Option<Taken> {
    let (before, after) = movie.split_at(memmem::find(movie, b"com.apple.quicktime.creationdate")?);
    let number = memmem::find_iter(&before[memmem::rfind(before, b"keys")?..], b"mdta").count() as u32;
    // An item has its key's number, a size, `data`, a type and a locale, and then its value.
    let mut items = memmem::find_iter(after, b"data").filter_map(|at| after.get(at.checked_sub(8)?..at + 31));
    let item = items.find(|item| item[..4] == number.to_be_bytes())?;
    Some(Taken { seconds: parse_date(&item[20..])?, is_utc: false })
}

/// The creation time in an `mvhd` box.
fn created(header: &[u8]) -> Option<Taken> {
    let size = if header[8] == 0 { 4 } else { 8 };
    let time = header.get(12..12 + size)?.iter().fold(0, |time, byte| time << 8 | i64::from(*byte));
    // Encoders without a clock write 1904 or 1970.
    let seconds = time.checked_sub(QUICKTIME_EPOCH).filter(|seconds| (1..1 << 33).contains(seconds))?;
    Some(Taken { seconds, is_utc: true })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn dates_are_read_as_cameras_write_them() {
        for text in
            ["2024:05:31 18:30:00", "2024-05-31T18:30:00+02:00", "2024/05/31 18:30", "2024:5:31 18:30: 0"]
        {
            assert_eq!(parse_date(text.as_bytes()), Some(1_717_180_200), "{text}");
        }
        assert_eq!(parse_date(b"2024:05:31 24:30:00"), parse_date(b"2024:05:31 00:30:00"));
        assert_eq!(parse_date(b"1969:12:31"), Some(-86_400));
        for text in ["", "0000:00:00 00:00:00", "    :  :     :  :  ", "2023:02:29 10:00:00", "2024"] {
            assert_eq!(parse_date(text.as_bytes()), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn damaged_metadata_causes_no_panic(
            start in prop::sample::select(vec![
                &b"II*\0\x08\0\0\0"[..], b"IIRO", b"Exif\0\0MM\0*", b"ftypcrx CMT2", b"\0\0\0\x6cmvhd\0",
                b"\0\0\0\x78mvhd\x01",
            ]),
            rest in prop::collection::vec(any::<u8>(), 0..64),
        ) {
            let bytes = [start, &rest].concat();
            prop_assert!(of_photo(&bytes).is_none_or(|taken| !taken.is_utc));
            let input = Input { name: "a.mp4".into(), size: bytes.len() as u64, extents: vec![(0, bytes.into())], languages: String::new() };
            prop_assert!(of_video(&input, &input.head()).is_none_or(|taken| taken.seconds > 0));
        }
    }
}
