//! Turns a term into queries for the content index, and finds where it stands in a text.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use query::words;
use tantivy::postings::Postings;
use tantivy::query::{BoostQuery, Query};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, Searcher, SegmentReader, Term};
use types::Result;

use super::{CONTENTS, JOINED_TAG};
use crate::limits::{LOCATED_VARIANT_COUNT_MAX, PART_LETTER_COUNT_MIN, START_LETTER_COUNT_MIN};
use crate::ranking::closeness;
use crate::shard::{failed, sequence};
use crate::term::{Leniency, SearchTerm};
use crate::vocabulary::{Compounds, Vocabulary};

/// The words that a term has been taken for, with their closeness.
pub type Variants = BTreeMap<String, f32>;

/// The ways in which a text may have the term that this leniency adds. Their words are added to `variants`.
pub fn text_queries(
    (searcher, compounds): (&Searcher, &Compounds),
    (term, leniency): (&SearchTerm, Leniency),
    variants: &mut Variants,
) -> Result<Vec<Box<dyn Query>>> {
    let [plain, tagged] = [CONTENTS.words, CONTENTS.stems].map(|field| Vocabulary { searcher, field });
    let (mut found, mut queries) = (Vec::new(), Vec::<Box<dyn Query>>::new());
    let mut add = |score, query| queries.push(Box::new(BoostQuery::new(query, score)));
    let (joined, mut joined_words) = (&term.joined, Vec::new());
    match leniency {
        Leniency::Word => {
            // A phrase's score is the sum of its words'.
            add(closeness::EXACT / term.words.len() as f32, sequence(CONTENTS.words, &term.words));
            for (language, stem) in &term.stems {
                add(closeness::STEM, sequence(CONTENTS.stems, [format!("{}{stem}", language.tag())]));
            }
            for word in [joined].into_iter().chain(&term.typed.number).filter(|_| !term.typed.is_exact) {
                found.push((word.clone(), closeness::FORM));
                joined_words.push((format!("{JOINED_TAG}{word}"), closeness::FORM));
            }
            if term.allows(Leniency::TextPart) && words::has_digit(joined) {
                let plain = Vec::from_iter(term.words.iter().map(|word| words::without_zeros(word)));
                if plain != term.words {
                    add(closeness::FORM / plain.len() as f32, sequence(CONTENTS.words, plain));
                }
                let parts = words::of_name(&term.typed.text);
                if parts.len() > term.words.len() {
                    add(closeness::FORM / parts.len() as f32, sequence(CONTENTS.words, parts));
                }
                let unpadded = words::unpadded(&term.typed.text);
                found.extend((term.words.len() == 1).then(|| (unpadded.replace('.', ""), closeness::FORM)));
                joined_words.extend(
                    (unpadded != *joined).then(|| (format!("{JOINED_TAG}{unpadded}"), closeness::FORM)),
                );
            }
            if !term.is_excluded {
                found.extend(plain.forms(&term.stems)?.into_iter().map(|form| (form, closeness::ANY_FORM)));
            }
        }
        Leniency::NamePart => {}
        Leniency::TextPart if term.length() < START_LETTER_COUNT_MIN || words::is_syllable(joined) => {}
        Leniency::TextPart => {
            found.extend(plain.completions(joined)?.into_iter().map(|word| (word, closeness::START)));
            if let Some(number) = &term.typed.number {
                found.extend(plain.completions(number)?.into_iter().map(|word| (word, closeness::START)));
            }
            // `data` is found in `data-base` anyway.
            if term.words.len() > 1 || words::has_digit(joined) {
                let longer = tagged.completions(&format!("{JOINED_TAG}{joined}"))?;
                joined_words.extend(longer.into_iter().map(|word| (word, closeness::START)));
            }
            if term.length() >= PART_LETTER_COUNT_MIN && !words::has_digit(joined) {
                found.extend(
                    compounds.containing(plain, joined)?.into_iter().map(|word| (word, closeness::INSIDE)),
                );
            }
        }
        Leniency::OneTypo | Leniency::TwoTypos => {
            for words in plain.corrections(&term.words, leniency)? {
                if words.len() > 1 {
                    add(closeness::TYPO / words.len() as f32, sequence(CONTENTS.words, &words));
                }
                let corrected = words.into_iter().filter(|word| !term.words.contains(word));
                match term.words.len() {
                    1 => found.extend(corrected.map(|word| (word, closeness::TYPO))),
                    _ => variants.extend(corrected.map(|word| (word, closeness::TYPO))),
                }
            }
        }
    }
    for (word, score) in found {
        if let Entry::Vacant(new) = variants.entry(word) {
            add(score, sequence(CONTENTS.words, [new.key()]));
            new.insert(score);
        }
    }
    for (word, score) in joined_words {
        add(score, sequence(CONTENTS.stems, [&word]));
        variants.entry(word[JOINED_TAG.len_utf8()..].to_owned()).or_insert(score);
    }
    Ok(queries)
}

/// For each of these documents, which are in ascending order, the numbers of the words at which the term stands.
pub fn locate(
    segment: &SegmentReader,
    docs: &[DocId],
    term: &SearchTerm,
    variants: &Variants,
) -> Result<Vec<Vec<u32>>> {
    let mut found = positions(segment, docs, term.words.first().unwrap_or(&term.joined))?;
    for (offset, word) in (0..).zip(&term.words).skip(1) {
        for (starts, others) in found.iter_mut().zip(positions(segment, docs, word)?) {
            starts.retain(|start| others.binary_search(&(start + offset)).is_ok());
        }
    }
    let mut closest = Vec::from_iter(variants.iter().filter(|(word, _)| term.words != [word.as_str()]));
    closest.sort_by(|a, b| b.1.total_cmp(a.1).then(a.0.len().cmp(&b.0.len())));
    for (word, _) in closest.into_iter().take(LOCATED_VARIANT_COUNT_MAX) {
        found.iter_mut().zip(positions(segment, docs, word)?).for_each(|(all, more)| all.extend(more));
    }
    Ok(found)
}

fn positions(segment: &SegmentReader, docs: &[DocId], word: &str) -> Result<Vec<Vec<u32>>> {
    let (index, term) = (
        segment.inverted_index(CONTENTS.words).map_err(failed)?,
        Term::from_field_text(CONTENTS.words, word),
    );
    let mut postings =
        index.read_postings(&term, IndexRecordOption::WithFreqsAndPositions).map_err(failed)?;
    let mut found = vec![Vec::new(); docs.len()];
    for (doc, positions) in docs.iter().zip(&mut found) {
        if let Some(postings) = &mut postings
            && postings.doc() <= *doc
            && postings.seek(*doc) == *doc
        {
            postings.positions(positions);
        }
    }
    Ok(found)
}
