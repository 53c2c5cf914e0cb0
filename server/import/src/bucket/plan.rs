//! Decides what to do about a value that both sides can change. Pure.

use proto::import::ImportStamp;

/// See [`follow`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Both have the same.
    Agree,
    /// Only the source has changed it.
    Carry,
    /// Only we have.
    Spare,
    /// Both have, and ours counts.
    Keep,
}

/// Compares the source's value and ours with the one that was carried last.
pub fn follow(theirs: ImportStamp, noted: ImportStamp, ours: ImportStamp) -> Step {
    match (theirs == ours, ours == noted, theirs == noted) {
        (true, ..) => Step::Agree,
        (_, true, _) => Step::Carry,
        (.., true) => Step::Spare,
        _ => Step::Keep,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_that_was_made_here_stands() {
        let of = |values: [u8; 3]| {
            let [theirs, noted, ours] = values.map(|it| ImportStamp::of(&it));
            follow(theirs, noted, ours)
        };
        assert_eq!(
            [[0, 0, 0], [1, 0, 1], [1, 0, 0], [0, 0, 1], [1, 0, 2]].map(of),
            [Step::Agree, Step::Agree, Step::Carry, Step::Spare, Step::Keep]
        );
    }
}
