//! Three-way merges of text, for sync and for live documents.
//!
//! Owns: which formats may be merged, and when two edits collide.
//! Knows nothing of: files, versions, encodings. Any encoding with single-byte whitespace is preserved. Pure.

mod diff;

pub use diff::{Grain, Hunk, hunks};

/// Formats in which words stand alone. In code or a table, a clean merge can still be wrong.
const PROSE_EXTENSIONS: [&str; 8] = ["txt", "text", "md", "markdown", "rst", "org", "adoc", "tex"];

/// A format that is safe to merge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mergeable {
    /// Edits to different words both apply.
    Prose,
    /// The same, if the result is valid TOML.
    Toml,
}

/// What becomes of two edits that touch without overlapping, such as two additions to the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Touching {
    /// They collide, since nobody would see that the result needs a look.
    Collide,
    /// Both apply, mine first.
    Apply,
}

impl Mergeable {
    /// The format of a file with this name, if it is one.
    pub fn of(name: &str) -> Option<Self> {
        match &*name.rsplit_once('.')?.1.to_ascii_lowercase() {
            "toml" => Some(Self::Toml),
            extension => PROSE_EXTENSIONS.contains(&extension).then_some(Self::Prose),
        }
    }

    /// Combines two edits of `base` word by word; `None` if that is not safe.
    pub fn merge(self, base: &[u8], sides: [&[u8]; 2], touching: Touching) -> Option<Vec<u8>> {
        merge(base, sides, Grain::Words, touching).filter(|merged| self.accepts(merged))
    }

    /// Whether the result of a merge is valid in this format.
    pub fn accepts(self, merged: &[u8]) -> bool {
        self == Self::Prose || str::from_utf8(merged).is_ok_and(|text| text.parse::<toml::Table>().is_ok())
    }
}

/// Combines my edit of `base` and theirs; `None` if they collide. A change that both made is made once.
pub fn merge(base: &[u8], sides: [&[u8]; 2], grain: Grain, touching: Touching) -> Option<Vec<u8>> {
    let mut changes = Vec::new();
    for side in sides {
        changes.extend(hunks(base, side, grain).into_iter().map(|hunk| (hunk.before, &side[hunk.after])));
    }
    changes.sort_by_key(|(replaced, _)| (replaced.start, replaced.end));
    changes.dedup();
    let (mut merged, mut done) = (Vec::new(), None);
    for (replaced, text) in changes {
        if done > Some(replaced.start) || (done == Some(replaced.start) && touching == Touching::Collide) {
            return None;
        }
        merged.extend_from_slice(&base[done.unwrap_or(0)..replaced.start]);
        merged.extend_from_slice(text);
        done = Some(replaced.end);
    }
    merged.extend_from_slice(&base[done.unwrap_or(0)..]);
    Some(merged)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn prose(base: &str, mine: &str, theirs: &str, touching: Touching) -> Option<String> {
        let merged = Mergeable::Prose.merge(base.as_bytes(), [mine.as_bytes(), theirs.as_bytes()], touching);
        merged.map(|bytes| String::from_utf8(bytes).unwrap())
    }

    #[test]
    fn edits_of_different_words_merge() {
        for (base, mine, theirs, want) in [
            ("one two three", "ONE two three", "one two THREE", Some("ONE two THREE")),
            ("a\nb\n", "A\nb\n", "a\nB\n", Some("A\nB\n")),
            ("a b c d", "a B c d", "a B c D", Some("a B c D")),
            ("one two", "one too", "one to", None),
            ("a b c\nd\n", "d\n", "a b new c\nd\n", None),
            ("a b c", "x y z", "a b new c", None),
            ("東京は晴れ", "京都は晴れ", "東京は雨", Some("京都は雨")),
        ] {
            for touching in [Touching::Collide, Touching::Apply] {
                assert_eq!(prose(base, mine, theirs, touching).as_deref(), want, "{mine} and {theirs}");
            }
        }
    }

    #[test]
    fn touching_edits_apply_only_on_request() {
        for (base, mine, theirs, want) in [
            ("a\n", "a\nmine\n", "a\ntheirs\n", "a\nmine\ntheirs\n"),
            ("typi", "typing", "typi\nmore", "typing\nmore"),
        ] {
            assert_eq!(prose(base, mine, theirs, Touching::Apply).as_deref(), Some(want));
            assert_eq!(prose(base, mine, theirs, Touching::Collide), None);
        }
    }

    proptest! {
        #[test]
        fn an_edit_of_one_side_is_the_result(base in "[ab ä東\r\n]{0,40}", side in "[ab ä東\r\n]{0,40}") {
            for (mine, theirs) in [(&base, &side), (&side, &base), (&side, &side)] {
                prop_assert_eq!(prose(&base, mine, theirs, Touching::Collide), Some(side.clone()));
            }
        }
    }
}
