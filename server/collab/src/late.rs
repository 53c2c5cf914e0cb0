//! Judges edits that were made without knowing of later changes. Pure.
//!
//! Updates always combine, but letter by letter: `250` and `375` in place of `100` give `375250`.

use std::ops::Range;

use merge::{Grain, Mergeable, hunks};

/// Whether `combined` is a sound merge of both sides. In prose, and between typists, it is if they changed different words.
/// A save from outside merges with nothing else.
pub fn is_sound(name: &str, sides: [&str; 2], combined: &str, has_missed_save: bool) -> bool {
    if sides.contains(&combined) {
        return true;
    }
    // What one side lacks is what the other has changed.
    let [one, other] = sides.map(|side| hunks(combined.as_bytes(), side.as_bytes(), Grain::Words));
    let collides = one.iter().any(|hunk| {
        let near = other[other.partition_point(|other| other.before.end < hunk.before.start)..].iter();
        near.take_while(|other| other.before.start <= hunk.before.end)
            .any(|other| overlap(&hunk.before, &other.before))
    });
    !collides
        && (!has_missed_save || Mergeable::of(name).is_some_and(|format| format.accepts(combined.as_bytes())))
}

/// For two changes that at least touch. An empty one is a deletion, and the other may have been inside what it removed.
fn overlap(one: &Range<usize>, other: &Range<usize>) -> bool {
    one.is_empty() != other.is_empty() || one.start.max(other.start) < one.end.min(other.end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_to_different_words_combine() {
        for (name, sides, combined, has_missed_save, want) in [
            ("a.txt", ["pay 250", "pay 375"], "pay 375250", true, false),
            ("a.txt", ["pay 250", "pay 375"], "pay 375250", false, false),
            ("a.txt", ["pay 250 now", "pay 250 now"], "pay 250250 now", true, false),
            ("a.txt", ["A b c", "a b C"], "A b C", true, true),
            ("a.txt", ["a\nb\n", "a\nc\n"], "a\nb\nc\n", true, true),
            ("a.json", ["[9, 2, 3]", "[1, 2, 9]"], "[9, 2, 9]", true, false),
            ("a.json", ["[9, 2, 3]", "[1, 2, 9]"], "[9, 2, 9]", false, true),
            ("a.txt", ["a\nb NEW c\nd", "a\nd"], "a\nNEW d", true, false),
            ("a.toml", ["a=1\nb=0\n", "b=0\na=2\n"], "a=1\nb=0\na=2\n", true, false),
        ] {
            assert_eq!(is_sound(name, sides, combined, has_missed_save), want, "{name} {combined:?}");
        }
    }
}
