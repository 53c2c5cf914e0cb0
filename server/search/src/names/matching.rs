//! Turns a query's words into name index queries, one per tier.

use tantivy::Term;
use tantivy::query::{AllQuery, BooleanQuery, FuzzyTermQuery, PhraseQuery, Query};
use tantivy::schema::Field;

use crate::names::NAMES;
use crate::ranking::Tier;
use crate::shard::term_query;
use crate::words;

/// The query for names that match at least as well as `tier`; `None` if no name can.
pub fn name_query(text: &str, tier: Tier) -> Option<Box<dyn Query>> {
    if text.trim().is_empty() {
        return (tier == Tier::Whole).then(|| Box::new(AllQuery) as _);
    }
    let parts = words::of_name(text);
    if parts.is_empty() {
        return None;
    }
    if tier == Tier::Whole {
        return Some(sequence(NAMES.whole, [parts.concat().as_str()]));
    }
    let of_piece = |piece: &str| {
        let parts = words::of_name(piece);
        let runs = parts.chunk_by(|a, b| words::is_syllable(a) && words::is_syllable(b));
        let query = |run: &[String]| match run {
            [word] if !words::is_syllable(word) => word_query(word, tier),
            _ => sequence(NAMES.words, run.iter().map(String::as_str)),
        };
        Box::new(BooleanQuery::intersection(runs.map(query).collect())) as Box<dyn Query>
    };
    // Capitals split `camelCase` into words, but must not keep `LaTeX` from finding `latex`.
    let in_any_case = |piece: &str| {
        let lower = piece.to_lowercase();
        match words::of_name(&lower) == words::of_name(piece) {
            true => of_piece(piece),
            false => Box::new(BooleanQuery::union(vec![of_piece(piece), of_piece(&lower)])),
        }
    };
    let pieces = text.split_whitespace().filter(|piece| !words::of_name(piece).is_empty());
    Some(Box::new(BooleanQuery::intersection(pieces.map(in_any_case).collect())))
}

fn word_query(word: &str, tier: Tier) -> Box<dyn Query> {
    let length = word.chars().count();
    let head = || sequence(NAMES.heads, words::heads(word).last());
    let inside = || if length < 3 { head() } else { sequence(NAMES.trigrams, words::trigrams(word)) };
    match tier {
        Tier::Whole | Tier::Words => sequence(NAMES.words, [word]),
        Tier::Prefix if length <= 3 => head(),
        Tier::Prefix => Box::new(BooleanQuery::intersection(vec![head(), inside()])),
        // Numbers are never matched fuzzily: one changed digit makes a different number.
        Tier::Similar if length >= 4 && !word.starts_with(char::is_numeric) => {
            let errors = if length >= 8 { 2 } else { 1 };
            let similar = FuzzyTermQuery::new(Term::from_field_text(NAMES.words, word), errors, true);
            Box::new(BooleanQuery::union(vec![inside(), Box::new(similar)]))
        }
        Tier::Inside | Tier::Similar | Tier::Text => inside(),
    }
}

/// Matches one word, or several next to each other.
pub fn sequence<'a>(field: Field, words: impl IntoIterator<Item = &'a str>) -> Box<dyn Query> {
    let mut terms: Vec<Term> = words.into_iter().map(|word| Term::from_field_text(field, word)).collect();
    match terms.len() {
        0 => Box::new(tantivy::query::EmptyQuery),
        1 => term_query(terms.remove(0)),
        _ => Box::new(PhraseQuery::new(terms)),
    }
}
