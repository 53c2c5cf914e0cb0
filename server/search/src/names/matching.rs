//! Turns a term into queries for the name index, whose scores say how closely a name has it.

use query::words;
use tantivy::Searcher;
use tantivy::query::{BooleanQuery, ConstScoreQuery, Query};
use types::Result;

use crate::names::NAMES;
use crate::ranking::closeness;
use crate::shard::sequence;
use crate::term::{Leniency, SearchTerm};
use crate::vocabulary::Vocabulary;

type Queries = Vec<Box<dyn Query>>;

/// The ways in which a name may have the term that this leniency adds.
pub fn name_queries(searcher: &Searcher, term: &SearchTerm, leniency: Leniency) -> Result<Queries> {
    let (vocabulary, mut queries) = (Vocabulary { searcher, field: NAMES.words }, Queries::new());
    let mut add = |score, query| queries.push(Box::new(ConstScoreQuery::new(query, score)));
    // Capitals split `camelCase` into words, but must not keep `LaTeX` from finding `latex`.
    let mut splits = vec![words::of_name(&term.typed.text), words::of_name(&term.typed.text.to_lowercase())];
    splits.dedup();
    match leniency {
        Leniency::Word => {
            for parts in &splits {
                add(closeness::EXACT, sequence(NAMES.words, parts));
                if parts.len() > 1 && term.allows(Leniency::NamePart) {
                    add(closeness::FORM, sequence(NAMES.words, [&term.joined]));
                    add(closeness::UNORDERED, each(parts, |word| sequence(NAMES.words, [word])));
                }
            }
            for parts in paddings(&splits[0]).into_iter().filter(|_| term.allows(Leniency::NamePart)) {
                add(closeness::FORM, sequence(NAMES.words, parts));
            }
            add(closeness::EXACT, whole_name(&term.typed.text));
            let stems = if term.is_excluded { &term.stems[..term.stems.len().min(1)] } else { &term.stems };
            for form in vocabulary.forms(stems)? {
                add(closeness::FORM, sequence(NAMES.words, [form]));
            }
            if let Some(number) = &term.typed.number {
                add(closeness::FORM, inside(number));
            }
        }
        Leniency::NamePart => {
            for parts in &splits {
                add(closeness::START, each(parts, start));
                add(closeness::INSIDE, each(parts, inside));
            }
        }
        Leniency::TextPart => {}
        Leniency::OneTypo | Leniency::TwoTypos => {
            for words in vocabulary.corrections(&term.words, leniency)? {
                add(closeness::TYPO, sequence(NAMES.words, words));
            }
        }
    }
    Ok(queries)
}

/// The query for names that consist of this text, with or without their extension.
pub fn whole_name(text: &str) -> Box<dyn Query> {
    sequence(NAMES.whole, [words::of_name(text).concat()])
}

/// The other ways to write these parts: without leading zeros, and with two digits as in a date.
fn paddings(parts: &[String]) -> Vec<Vec<String>> {
    let pad = |width: usize| {
        let padded =
            |part: &str| if words::has_digit(part) { format!("{part:0>width$}") } else { part.to_owned() };
        Vec::from_iter(parts.iter().map(|part| padded(words::without_zeros(part))))
    };
    [1, 2].map(pad).into_iter().filter(|other| other != parts).collect()
}

/// All parts in any order, except that a run of Chinese or Japanese characters is a phrase.
fn each(parts: &[String], of_word: fn(&str) -> Box<dyn Query>) -> Box<dyn Query> {
    let query = |run: &[String]| match run {
        [word] if !words::is_syllable(word) => of_word(word),
        _ => sequence(NAMES.words, run),
    };
    let runs = parts.chunk_by(|a, b| words::is_syllable(a) && words::is_syllable(b));
    Box::new(BooleanQuery::intersection(runs.map(query).collect()))
}

fn start(word: &str) -> Box<dyn Query> {
    let head = sequence(NAMES.heads, words::heads(word).last());
    if word.chars().count() <= 3 {
        head
    } else {
        Box::new(BooleanQuery::intersection(vec![head, inside(word)]))
    }
}

fn inside(word: &str) -> Box<dyn Query> {
    match word.chars().count() {
        ..3 => sequence(NAMES.heads, [word]),
        _ => sequence(NAMES.trigrams, words::trigrams(word)),
    }
}
