//! Finds the passage of a text that shows why it matched. Pure.

use std::borrow::Cow;
use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;

use proto::search::SnippetPart;
use query::words;

use crate::contents::matching::Variants;
use crate::contents::stems::StemLanguage;
use crate::limits::SNIPPET_SIZE;
use crate::term::SearchTerm;

/// The most words that are run together to see whether they make a term.
const JOINED_COUNT: usize = 10;

/// The first passage with the most terms; empty if the text has none.
pub fn snippet(text: &str, language: StemLanguage, terms: &[&(SearchTerm, Variants)]) -> Vec<SnippetPart> {
    let (mut window, mut best, mut best_count) = (VecDeque::<(usize, Range<usize>)>::new(), Vec::new(), 0);
    for (term, span) in matches(text, language, terms) {
        let is_near = |first: &Range<usize>| span.end - first.start <= SNIPPET_SIZE * 3 / 4;
        let is_near_best = best.first().is_some_and(is_near);
        if best_count == terms.len() && !is_near_best {
            break;
        }
        window.retain(|(_, first)| is_near(first));
        window.push_back((term, span));
        let count = window.iter().map(|(term, _)| term).collect::<BTreeSet<_>>().len();
        if count > best_count || is_near_best {
            (best, best_count) = (window.iter().map(|(_, span)| span.clone()).collect(), count);
        }
    }
    cut(text, &best)
}

/// Each occurrence of a term, with the term's number, in the order in which they end.
fn matches<'a>(
    text: &'a str,
    language: StemLanguage,
    terms: &'a [&(SearchTerm, Variants)],
) -> impl Iterator<Item = (usize, Range<usize>)> + 'a {
    let longest = terms.iter().map(|(term, _)| term.words.len()).fold(JOINED_COUNT, usize::max);
    let mut recent = VecDeque::<(usize, Cow<'_, str>)>::new();
    words::spans(text).filter_map(move |span| {
        let word = words::folded(&text[span.clone()]);
        // Stemming is slow, and changes only the end of a word.
        let has_stem = |(of, stem): &(StemLanguage, String)| {
            *of == language
                && word.starts_with(words::prefix(stem, stem.len().div_ceil(2)))
                && language.stem(&text[span.clone()]).as_ref() == Some(stem)
        };
        let by_stem = terms
            .iter()
            .position(|(term, variants)| variants.contains_key(&*word) || term.stems.iter().any(has_stem));
        recent.push_back((span.start, word));
        if recent.len() > longest {
            recent.pop_front();
        }
        let ends_here = |(number, (term, _)): (usize, &&(SearchTerm, Variants))| {
            // Separators aside, so that `email` marks `e-mail`.
            let mut rest = &*term.joined;
            for (start, word) in recent.iter().rev() {
                rest = rest.strip_suffix(&**word)?;
                if rest.is_empty() {
                    return Some((number, *start..span.end));
                }
            }
            None
        };
        terms.iter().enumerate().find_map(ends_here).or(by_stem.map(|number| (number, span.clone())))
    })
}

/// The text around `spans`, on one line and cut between words.
fn cut(text: &str, spans: &[Range<usize>]) -> Vec<SnippetPart> {
    let (Some(first), Some(last)) = (spans.iter().map(|span| span.start).min(), spans.last()) else {
        return Vec::new();
    };
    let mut start = words::prefix(text, first.saturating_sub(SNIPPET_SIZE / 4)).len();
    if start > 0 {
        start += text[start..first].find(char::is_whitespace).unwrap_or(0);
    }
    let mut end = words::prefix(text, start + SNIPPET_SIZE).len().max(last.end);
    if end < text.len() {
        end = text[last.end..end].rfind(char::is_whitespace).map_or(end, |at| last.end + at);
    }
    let (mut parts, mut at) = (Vec::new(), start);
    for span in spans {
        let from = span.start.max(at);
        parts.push(SnippetPart { text: one_line(&text[at..from]), is_match: false });
        parts.push(SnippetPart { text: one_line(&text[from..span.end]), is_match: true });
        at = span.end;
    }
    let rest = one_line(&text[at..end]);
    let more = if text[end..].trim_start().is_empty() { "" } else { "…" };
    parts.push(SnippetPart { text: format!("{}{more}", rest.trim_end()), is_match: false });
    parts[0].text = format!("{}{}", if start > 0 { "…" } else { "" }, parts[0].text.trim_start());
    parts.retain(|part| !part.text.is_empty());
    parts
}

/// Replaces each run of white space and control characters with one space.
fn one_line(text: &str) -> String {
    let mut line = String::new();
    for c in text.chars().map(|c| if c.is_whitespace() || c.is_control() { ' ' } else { c }) {
        if c != ' ' || !line.ends_with(' ') {
            line.push(c);
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str, query: &str) -> String {
        let typed = query::Clause::parse(query).unwrap().into_iter().flat_map(|clause| clause.terms);
        let terms = Vec::from_iter(typed.map(|term| (SearchTerm::new(term, false), Variants::new())));
        let parts = snippet(text, StemLanguage(0), &Vec::from_iter(&terms));
        parts
            .iter()
            .map(|part| if part.is_match { format!("[{}]", part.text) } else { part.text.clone() })
            .collect()
    }

    #[test]
    fn words_stems_and_phrases_are_marked() {
        assert_eq!(shown("Two\n\n Invoices\u{1b} came.\n", "invoice"), "Two [Invoices] came.");
        assert_eq!(shown("big dog, red big cat", "\"big cat\""), "big dog, red [big cat]");
        assert_eq!(shown("京都と東京の天気", "東京"), "京都と[東京]の天気");
        assert_eq!(shown("a a a", "\"a a\""), "[a a][ a]");
        assert_eq!(shown("by e-mail: 1,234.56", "email 1234.56"), "by [e-mail]: [1,234.56]");
        assert_eq!(shown("nothing", "invoice"), "");
    }

    #[test]
    fn the_passage_with_the_most_terms_wins() {
        let text = format!("red {} red fox {}", "füller ".repeat(100), "end ".repeat(100));
        let found = shown(&text, "fox red");
        assert!(
            found.starts_with("…füller") && found.contains("[red] [fox] end") && found.ends_with("end…"),
            "{found}"
        );
        assert!(found.len() <= SNIPPET_SIZE + 10);
    }
}
