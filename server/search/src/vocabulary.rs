//! Finds the words in an index that resemble one that was typed. Blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock, Mutex};

use levenshtein_automata::{DFA, Distance, LevenshteinAutomatonBuilder, SINK_STATE};
use query::words;
use tantivy::index::SegmentId;
use tantivy::schema::Field;
use tantivy::{Searcher, SegmentReader};
use tantivy_fst::Automaton;
use types::Result;

use crate::contents::stems::StemLanguage;
use crate::limits::{
    COMPOUND_LETTER_COUNT_MIN, COMPOUND_LIST_SIZE_MAX, SCANNED_WORD_COUNT_MAX, VARIANT_COUNT_MAX,
};
use crate::shard::failed;
use crate::term::Leniency;

/// The words of one field.
#[derive(Clone, Copy)]
pub struct Vocabulary<'a> {
    pub searcher: &'a Searcher,
    pub field: Field,
}

impl Vocabulary<'_> {
    /// The words that start with `prefix`.
    pub fn completions(self, prefix: &str) -> Result<Vec<String>> {
        let mut found = BTreeSet::new();
        for segment in self.searcher.segment_readers() {
            let index = segment.inverted_index(self.field).map_err(failed)?;
            // No UTF-8 text has this byte.
            let range = index.terms().range().ge(prefix).lt([prefix.as_bytes(), b"\xFF"].concat());
            let mut stream = range.into_stream().map_err(failed)?;
            let words = std::iter::from_fn(|| stream.next().map(|(word, _)| text_of(word)));
            found.extend(words.take(SCANNED_WORD_COUNT_MAX));
        }
        Ok(shortest(found))
    }

    /// The words that have the same stem as this one in any language, whichever was guessed for their texts.
    pub fn forms(self, stems: &[(StemLanguage, String)]) -> Result<BTreeSet<String>> {
        let (mut candidates, mut found) = (BTreeMap::new(), BTreeSet::new());
        for (language, stem) in stems.iter().filter(|(_, stem)| stem.chars().count() >= 3) {
            if !candidates.contains_key(stem) {
                // English turns a last `y` into `i`.
                candidates.insert(
                    stem,
                    self.completions(stem.strip_suffix('i').filter(|rest| rest.len() > 2).unwrap_or(stem))?,
                );
            }
            let of_stem = candidates[stem].iter().zip(language.stems(&candidates[stem]));
            found.extend(of_stem.filter(|(_, other)| other == stem).map(|(word, _)| word.clone()));
        }
        Ok(found)
    }

    /// The ways to spell a run of words if one of them has typos.
    pub fn corrections(self, words: &[String], leniency: Leniency) -> Result<Vec<Vec<String>>> {
        let mut found = Vec::new();
        for (at, word) in words.iter().enumerate().filter(|(_, word)| leniency.fits(word)) {
            for similar in self.similar(word, leniency.typo_count())? {
                found.push([&words[..at], &[similar], &words[at + 1..]].concat());
            }
        }
        found.truncate(VARIANT_COUNT_MAX);
        Ok(found)
    }

    fn similar(self, word: &str, typo_count: usize) -> Result<Vec<String>> {
        static BUILDERS: LazyLock<[LevenshteinAutomatonBuilder; 2]> =
            LazyLock::new(|| [1, 2].map(|distance| LevenshteinAutomatonBuilder::new(distance, true)));
        let (near, mut found) = (Near(BUILDERS[typo_count - 1].build_dfa(word)), BTreeSet::new());
        for segment in self.searcher.segment_readers() {
            let index = segment.inverted_index(self.field).map_err(failed)?;
            let mut stream = index.terms().search(&near).into_stream().map_err(failed)?;
            found.extend(std::iter::from_fn(|| stream.next().map(|(word, _)| text_of(word))));
        }
        Ok(shortest(found))
    }
}

/// Each segment's long words, a line each. Scanning them is a hundred times faster than walking its dictionary.
#[derive(Default)]
pub struct Compounds(Mutex<BTreeMap<SegmentId, Arc<String>>>);

impl Compounds {
    /// The long words that have this part.
    pub fn containing(&self, vocabulary: Vocabulary<'_>, part: &str) -> Result<Vec<String>> {
        let (segments, mut found) = (vocabulary.searcher.segment_readers(), BTreeSet::new());
        for segment in segments {
            let known = self.lists().get(&segment.segment_id()).cloned();
            let list = known.map_or_else(|| long_words(segment, vocabulary.field).map(Arc::new), Ok)?;
            for at in memchr::memmem::find_iter(list.as_bytes(), part).take(SCANNED_WORD_COUNT_MAX) {
                let start = list[..at].rfind('\n').map_or(0, |end| end + 1);
                found.extend(list[start..].lines().next().map(str::to_owned));
            }
            self.lists().insert(segment.segment_id(), list);
        }
        self.lists().retain(|id, _| segments.iter().any(|segment| segment.segment_id() == *id));
        Ok(shortest(found))
    }

    /// Frees the memory until the next query.
    pub fn clear(&self) {
        self.lists().clear();
    }

    fn lists(&self) -> std::sync::MutexGuard<'_, BTreeMap<SegmentId, Arc<String>>> {
        self.0.lock().expect("lock poisoned")
    }
}

fn long_words(segment: &SegmentReader, field: Field) -> Result<String> {
    let (index, mut list) = (segment.inverted_index(field).map_err(failed)?, String::new());
    let mut stream = index.terms().stream().map_err(failed)?;
    while let Some((word, _)) = stream.next().filter(|_| list.len() < COMPOUND_LIST_SIZE_MAX) {
        let word = str::from_utf8(word).unwrap_or_default();
        if word.chars().count() >= COMPOUND_LETTER_COUNT_MIN && !words::has_digit(word) {
            list.extend([word, "\n"]);
        }
    }
    Ok(list)
}

fn text_of(word: &[u8]) -> String {
    String::from_utf8_lossy(word).into_owned()
}

/// Those that add least to what was typed.
fn shortest(words: BTreeSet<String>) -> Vec<String> {
    let mut words = Vec::from_iter(words);
    words.sort_by_key(String::len);
    words.truncate(VARIANT_COUNT_MAX);
    words
}

/// Accepts the words within an edit distance.
struct Near(DFA);

impl Automaton for Near {
    type State = u32;

    fn start(&self) -> u32 {
        self.0.initial_state()
    }

    fn is_match(&self, state: &u32) -> bool {
        matches!(self.0.distance(*state), Distance::Exact(_))
    }

    fn can_match(&self, state: &u32) -> bool {
        *state != SINK_STATE
    }

    fn accept(&self, state: &u32, byte: u8) -> u32 {
        self.0.transition(*state, byte)
    }
}
