//! The backup file format: magic number, checksum and content.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use raft::decode_rows;
use types::{Error, Result};

const MAGIC: [u8; 4] = *b"CSBK";

/// Adds the header to content.
pub fn wrap(content: &[u8]) -> Bytes {
    let mut bytes = BytesMut::with_capacity(8 + content.len());
    bytes.put_slice(&MAGIC);
    bytes.put_u32_le(crc32fast::hash(content));
    bytes.put_slice(content);
    bytes.freeze()
}

/// The content of a file. `Corrupt` if it is damaged.
pub fn unwrap(mut file: Bytes) -> Result<Bytes> {
    if !file.starts_with(&MAGIC) || file.len() < 8 {
        return Err(Error::corrupt("is not a backup file"));
    }
    file.advance(MAGIC.len());
    let crc = file.get_u32_le();
    if crc != crc32fast::hash(&file) {
        return Err(Error::corrupt("does not match its checksum"));
    }
    Ok(file)
}

/// Appends a page of rows as received from a partition.
pub fn append(content: &mut BytesMut, rows: &Bytes) {
    let page = proto::encode(rows);
    content.put_u32_le(u32::try_from(page.len()).expect("a page fits in one message"));
    content.put_slice(&page);
}

/// Parses a file's content into pages of key-value rows.
pub fn pages(mut content: Bytes) -> Result<Vec<Vec<(Bytes, Bytes)>>> {
    let bad = || Error::corrupt("ends in the middle of its rows");
    let mut pages = Vec::new();
    while content.has_remaining() {
        let size = content.try_get_u32_le().map_err(|_| bad())? as usize;
        if content.len() < size {
            return Err(bad());
        }
        let page: Bytes = proto::decode(&content.split_to(size)).map_err(|e| Error::corrupt(e.message()))?;
        pages.push(decode_rows(&page)?);
    }
    Ok(pages)
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use types::ErrorKind;

    use super::*;

    /// Two rows in a partition's encoding.
    fn rows() -> Bytes {
        Bytes::from_static(b"\x01\0\0\0a\x02\0\0\0bc\x01\0\0\0d\0\0\0\0")
    }

    fn file() -> Bytes {
        let mut content = BytesMut::new();
        append(&mut content, &rows());
        append(&mut content, &Bytes::new());
        wrap(&content)
    }

    #[test]
    fn files_of_rows_are_frozen() {
        let hex = types::hex(file());
        expect_test::expect![
            "4353424b0f30561117000000010014010000006102000000626301000000640000000003000000010000"
        ]
        .assert_eq(&hex);
        let pages = pages(unwrap(file()).unwrap()).unwrap();
        assert_eq!(pages.len(), 2);
        assert_eq!(pages[0][0], (Bytes::from_static(b"a"), Bytes::from_static(b"bc")));
        assert_eq!((pages[0].len(), pages[1].len()), (2, 0));
    }

    proptest! {
        /// A damaged file is either rejected or decodes to its original content.
        #[test]
        fn a_damaged_file_is_refused(at in 0..file().len(), garbage in vec(any::<u8>(), 0..40)) {
            let good = file();
            for bad in [[&good[..at], &garbage].concat(), [&good[..at], &garbage, &good[at..]].concat(), garbage.clone()] {
                match unwrap(bad.clone().into()) {
                    Ok(_) => prop_assert_eq!(&bad, &good),
                    Err(e) => prop_assert_eq!(e.kind(), ErrorKind::Corrupt),
                }
                // A valid checksum proves that the bytes are intact, not that they are well-formed.
                if let Err(e) = pages(bad.into()) {
                    prop_assert_eq!(e.kind(), ErrorKind::Corrupt);
                }
            }
        }
    }
}
