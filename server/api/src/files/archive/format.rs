//! Streaming ZIP encoder. Sizes and checksums follow each file and are repeated in the central directory.
//! Pure.
//!
//! Contents are not compressed but are wrapped in stored DEFLATE blocks, so that streaming readers can find
//! the end of each file. Zip64 is used for files of 4 GiB or more, or for more than 65,535 files.

use crc32fast::Hasher;
use types::civil_date;

/// Files of this size or more need zip64, allowing for block overhead.
const LARGE_SIZE_MIN: u64 = 0xFFF0_0000;
/// Maximum size of a stored block.
const BLOCK_SIZE_MAX: usize = 0xFFFF;
/// An empty final block.
const LAST_BLOCK: [u8; 5] = [1, 0, 0, 0xFF, 0xFF];
const STORED: u16 = 0;
const DEFLATED: u16 = 8;
/// The name is UTF-8.
const UTF8: u16 = 1 << 11;
/// Sizes follow the content in a data descriptor.
const HAS_DESCRIPTOR: u16 = 1 << 3;
/// Placeholder for a value stored in a zip64 field.
const IN_ZIP64: u32 = u32::MAX;
/// The start of a field that holds only the modification time: its id, size and flags.
const EXTENDED_TIMESTAMP: [u8; 5] = [b'U', b'T', 5, 0, 1];

/// Writes an archive piece by piece.
#[derive(Debug, Default)]
pub struct Writer {
    /// Bytes written so far.
    offset: u64,
    count: u64,
    /// The central directory.
    directory: Vec<u8>,
}

/// A file that is being written.
#[derive(Debug)]
pub struct OpenFile {
    name: String,
    modified: i64,
    offset: u64,
    is_large: bool,
    sum: Hasher,
    size: u64,
    packed: u64,
}

impl Writer {
    /// Adds a folder. `name` is its full path, without a trailing slash. `modified` is in seconds since 1970.
    pub fn folder(&mut self, name: &str, modified: i64) -> Vec<u8> {
        let (name, offset) = (format!("{name}/"), self.offset);
        let head = local_header(&name, (UTF8, STORED), modified, false);
        self.offset += head.len() as u64;
        self.list(&name, (UTF8, STORED), modified, (0, 0, 0), offset);
        head
    }

    /// Begins a file of `size` bytes.
    pub fn begin(&mut self, name: &str, modified: i64, size: u64) -> (Vec<u8>, OpenFile) {
        let is_large = size >= LARGE_SIZE_MIN;
        let head = local_header(name, (UTF8 | HAS_DESCRIPTOR, DEFLATED), modified, is_large);
        let offset = self.offset;
        self.offset += head.len() as u64;
        let (sum, name) = (Hasher::new(), name.to_owned());
        (head, OpenFile { name, modified, offset, is_large, sum, size: 0, packed: 0 })
    }

    /// Appends content to a file.
    pub fn add(&mut self, file: &mut OpenFile, bytes: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(bytes.len() + 5 * bytes.len().div_ceil(BLOCK_SIZE_MAX));
        for block in bytes.chunks(BLOCK_SIZE_MAX) {
            let size = block.len() as u16;
            out.push(0);
            out.extend(size.to_le_bytes());
            out.extend((!size).to_le_bytes());
            out.extend(block);
        }
        file.sum.update(bytes);
        file.size += bytes.len() as u64;
        file.packed += out.len() as u64;
        self.offset += out.len() as u64;
        out
    }

    /// Ends a file.
    pub fn end(&mut self, file: OpenFile) -> Vec<u8> {
        let OpenFile { name, modified, offset, is_large, sum, size, packed } = file;
        let (sum, packed) = (sum.finalize(), packed + LAST_BLOCK.len() as u64);
        let mut out = LAST_BLOCK.to_vec();
        out.extend(0x0807_4b50_u32.to_le_bytes());
        out.extend(sum.to_le_bytes());
        for size in [packed, size] {
            match is_large {
                true => out.extend(size.to_le_bytes()),
                false => out.extend((size as u32).to_le_bytes()),
            }
        }
        self.offset += out.len() as u64;
        self.list(&name, (UTF8 | HAS_DESCRIPTOR, DEFLATED), modified, (sum, packed, size), offset);
        out
    }

    fn list(
        &mut self,
        name: &str,
        (flags, method): (u16, u16),
        modified: i64,
        (sum, packed, size): (u32, u64, u64),
        offset: u64,
    ) {
        self.count += 1;
        let large: Vec<u64> =
            [size, packed, offset].into_iter().filter(|value| *value >= u64::from(IN_ZIP64)).collect();
        let short = |value: u64| u32::try_from(value).unwrap_or(IN_ZIP64);
        let extra = extra_fields(&large, modified);
        // World-readable Unix modes, for tools that honour them.
        let mode: u32 = if name.ends_with('/') { 0o040_755 } else { 0o100_644 };
        let out = &mut self.directory;
        out.extend(0x0201_4b50_u32.to_le_bytes());
        [0x032D, 45, flags, method].iter().for_each(|field: &u16| out.extend(field.to_le_bytes()));
        out.extend(dos_time(modified));
        [sum, short(packed), short(size)].iter().for_each(|field| out.extend(field.to_le_bytes()));
        [name.len() as u16, extra.len() as u16, 0, 0, 0]
            .iter()
            .for_each(|field| out.extend(field.to_le_bytes()));
        [mode << 16, short(offset)].iter().for_each(|field| out.extend(field.to_le_bytes()));
        out.extend(name.as_bytes());
        out.extend(extra);
    }

    /// Returns the central directory and end records.
    pub fn finish(self) -> Vec<u8> {
        let Self { offset, count, directory: mut out } = self;
        let size = out.len() as u64;
        let is_large = count > 0xFFFE || offset >= u64::from(IN_ZIP64) || size >= u64::from(IN_ZIP64);
        if is_large {
            out.extend(0x0606_4b50_u32.to_le_bytes());
            out.extend(44_u64.to_le_bytes());
            [0x032D_u16, 45].iter().for_each(|field| out.extend(field.to_le_bytes()));
            out.extend([0; 8]);
            [count, count, size, offset].iter().for_each(|field| out.extend(field.to_le_bytes()));
            out.extend(0x0706_4b50_u32.to_le_bytes());
            out.extend(0_u32.to_le_bytes());
            out.extend((offset + size).to_le_bytes());
            out.extend(1_u32.to_le_bytes());
        }
        let short = |value: u64| u32::try_from(value).unwrap_or(IN_ZIP64);
        let count = u16::try_from(count).unwrap_or(u16::MAX);
        out.extend(0x0605_4b50_u32.to_le_bytes());
        [0, 0, count, count].iter().for_each(|field: &u16| out.extend(field.to_le_bytes()));
        [short(size), short(offset)].iter().for_each(|field| out.extend(field.to_le_bytes()));
        out.extend([0; 2]);
        out
    }
}

fn local_header(name: &str, (flags, method): (u16, u16), modified: i64, is_large: bool) -> Vec<u8> {
    let (version, size, large): (u16, u32, &[u64]) =
        if is_large { (45, IN_ZIP64, &[0, 0]) } else { (20, 0, &[]) };
    let extra = extra_fields(large, modified);
    let mut out = 0x0403_4b50_u32.to_le_bytes().to_vec();
    [version, flags, method].iter().for_each(|field| out.extend(field.to_le_bytes()));
    out.extend(dos_time(modified));
    [0, size, size].iter().for_each(|field: &u32| out.extend(field.to_le_bytes()));
    [name.len() as u16, extra.len() as u16].iter().for_each(|field| out.extend(field.to_le_bytes()));
    out.extend(name.as_bytes());
    out.extend(extra);
    out
}

/// The zip64 field with these values, and the extended timestamp. Readers take DOS time for local time, so only the
/// latter is right in every zone.
fn extra_fields(large: &[u64], modified: i64) -> Vec<u8> {
    let mut out = Vec::new();
    if !large.is_empty() {
        [1, 8 * large.len() as u16].iter().for_each(|field| out.extend(field.to_le_bytes()));
        large.iter().for_each(|value| out.extend(value.to_le_bytes()));
    }
    if let Ok(seconds) = i32::try_from(modified) {
        out.extend(EXTENDED_TIMESTAMP);
        out.extend(seconds.to_le_bytes());
    }
    out
}

/// DOS time and date in UTC: 1980 to 2107, at two-second resolution.
fn dos_time(seconds: i64) -> [u8; 4] {
    let seconds = seconds.clamp(315_532_800, 4_354_819_198);
    let (days, second) = (seconds.div_euclid(86_400), seconds.rem_euclid(86_400));
    let (year, month, day) = civil_date(days);
    let date = ((year - 1980) as u16) << 9 | month << 5 | day;
    let time = (second / 3600) << 11 | (second / 60 % 60) << 5 | (second % 60 / 2);
    let time = u16::try_from(time).expect("an hour has five bits");
    let (time, date) = (time.to_le_bytes(), date.to_le_bytes());
    [time[0], time[1], date[0], date[1]]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_match_the_calendar() {
        for (seconds, want) in [
            (0, (1970, 1, 1)),
            (951_782_400, (2000, 2, 29)),
            (1_766_275_200, (2025, 12, 21)),
            (4_102_444_800, (2100, 1, 1)),
        ] {
            assert_eq!(civil_date(seconds / 86_400), want);
        }
        assert_eq!(dos_time(0), dos_time(315_532_800), "1980 is the first year");
        let noon = u16::from_le_bytes([dos_time(1_766_318_400)[0], dos_time(1_766_318_400)[1]]);
        assert_eq!(noon >> 11, 12);
        assert_eq!(dos_time(1_766_361_599)[..2], (23_u16 << 11 | 59 << 5 | 29).to_le_bytes(), "23:59:59");
    }

    /// The central directory's offsets are correct.
    #[test]
    fn an_archive_lists_its_entries() {
        let mut writer = Writer::default();
        let mut all = writer.folder("a", 0);
        let (head, mut file) = writer.begin("a/b.txt", 0, 100_000);
        all.extend(head);
        let bytes = vec![7; 100_000];
        all.extend(writer.add(&mut file, &bytes));
        all.extend(writer.end(file));
        assert_eq!(writer.offset, all.len() as u64);
        let directory = writer.offset as usize;
        all.extend(writer.finish());
        let end = &all[all.len() - 22..];
        assert_eq!(end[..4], 0x0605_4b50_u32.to_le_bytes());
        assert_eq!(u16::from_le_bytes([end[10], end[11]]), 2);
        assert_eq!(u32::from_le_bytes([end[16], end[17], end[18], end[19]]) as usize, directory);
        assert_eq!(all[directory..directory + 4], 0x0201_4b50_u32.to_le_bytes());
        assert_eq!(all[..4], 0x0403_4b50_u32.to_le_bytes());
    }

    #[test]
    fn many_files_use_zip64() {
        let mut writer = Writer::default();
        (0..70_000).for_each(|i| drop(writer.folder(&i.to_string(), 0)));
        let end = writer.finish();
        let record = &end[end.len() - 22 - 20 - 56..];
        assert_eq!(record[..4], 0x0606_4b50_u32.to_le_bytes());
        assert_eq!(u64::from_le_bytes(record[24..32].try_into().unwrap()), 70_000);
    }
}
