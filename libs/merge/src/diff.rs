//! The differences between two texts.

use std::ops::Range;

use imara_diff::{Algorithm, Diff, InternedInput};

/// The unit that changes as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Grain {
    /// A line with its ending.
    Lines,
    /// What lies between whitespace, or one character of a script that has no spaces.
    Words,
}

/// A replacement, in byte offsets. In UTF-8 they lie between characters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hunk {
    /// What is replaced in the old text.
    pub before: Range<usize>,
    /// What replaces it in the new one.
    pub after: Range<usize>,
}

/// The replacements that turn `before` into `after`, in order.
pub fn hunks(before: &[u8], after: &[u8], grain: Grain) -> Vec<Hunk> {
    let whole = Hunk { before: 0..before.len(), after: 0..after.len() };
    let lines = refine(before, after, &whole, line_size);
    if grain == Grain::Lines {
        return lines;
    }
    let mut words: Vec<Hunk> = Vec::new();
    for hunk in lines.iter().flat_map(|lines| refine(before, after, lines, word_size)) {
        // The spaces of a rewritten sentence match only by chance.
        match words
            .last_mut()
            .filter(|last| matches!(&before[last.before.end..hunk.before.start], b"" | b" "))
        {
            Some(last) => (last.before.end, last.after.end) = (hunk.before.end, hunk.after.end),
            None => words.push(hunk),
        }
    }
    words
}

/// Compares the two sides of a hunk token by token.
fn refine(before: &[u8], after: &[u8], within: &Hunk, token_size: fn(&[u8]) -> usize) -> Vec<Hunk> {
    let bounds = |text: &[u8], range: &Range<usize>| {
        let next = |at: &usize| (*at < range.end).then(|| at + token_size(&text[*at..range.end]));
        Vec::from_iter(std::iter::successors(Some(range.start), next))
    };
    let (old, new) = (bounds(before, &within.before), bounds(after, &within.after));
    let mut input = InternedInput::default();
    input.update_before(old.windows(2).map(|token| &before[token[0]..token[1]]));
    input.update_after(new.windows(2).map(|token| &after[token[0]..token[1]]));
    let mut diff = Diff::compute(Algorithm::Myers, &input);
    diff.postprocess_no_heuristic(&input);
    let bytes =
        |bounds: &[usize], tokens: Range<u32>| bounds[tokens.start as usize]..bounds[tokens.end as usize];
    diff.hunks()
        .map(|hunk| Hunk { before: bytes(&old, hunk.before), after: bytes(&new, hunk.after) })
        .collect()
}

fn line_size(text: &[u8]) -> usize {
    text.iter().position(|byte| *byte == b'\n').map_or(text.len(), |end| end + 1)
}

fn word_size(text: &[u8]) -> usize {
    let alone = |text: &[u8]| match text {
        [b'\r', b'\n', ..] => Some(2),
        [first, ..] if first.is_ascii_whitespace() => Some(1),
        // From U+3000 on in UTF-8.
        [0xe3..=0xef, 0x80..=0xbf, 0x80..=0xbf, ..] => Some(3),
        _ => None,
    };
    alone(text)
        .unwrap_or_else(|| (1..text.len()).find(|at| alone(&text[*at..]).is_some()).unwrap_or(text.len()))
}
