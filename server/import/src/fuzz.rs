//! The entry point for `make fuzz`. It panics if the bytes break a promise.

use crate::export::entry;
use crate::lines::LineSplitter;
use crate::record::Record;

/// The lines do not depend on how the bytes arrive. What a report says of a line has no control characters, and a file that is
/// accepted has a history.
pub fn export(bytes: &[u8]) {
    let split = |piece_size| {
        let mut splitter = LineSplitter::default();
        Vec::from_iter(bytes.chunks(piece_size).chain([&[][..]]).flat_map(|piece| splitter.push(piece)))
    };
    let lines = split(usize::MAX);
    assert_eq!(split(3), lines);
    for found in (1..).zip(lines).map(entry) {
        let mut reported = found.subject;
        match found.record {
            Ok(Record::File(file)) => {
                assert!(!file.versions.is_empty());
                assert!(file.versions.is_sorted_by(|one, next| one.number < next.number));
            }
            Ok(_) => {}
            Err(error) => reported.push_str(error.message()),
        }
        assert!(!reported.chars().any(char::is_control), "{reported:?}");
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    const SEED: &str = include_str!("../fuzz/seeds/export/typed");

    #[test]
    fn the_seed_is_a_valid_export() {
        for line in SEED.lines() {
            super::entry((1, Ok(line.to_owned()))).record.expect(line);
        }
    }

    proptest! {
        #[test]
        fn a_damaged_seed_breaks_no_promise(damage: [(prop::sample::Index, u8); 8]) {
            let mut bytes = SEED.as_bytes().to_vec();
            for (at, byte) in damage {
                *at.get_mut(&mut bytes) = byte;
                super::export(&bytes);
            }
        }
    }
}
