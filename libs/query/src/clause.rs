//! The words of a query, with `OR`, `-`, `name:` and `in:`.

use types::{Error, Result};

use crate::limits::QUERY_WORD_COUNT_MAX;
use crate::token::{Operator, tokens};
use crate::words;

/// Where a term must occur.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TermPlace {
    /// In the name, the folders or the text.
    Anywhere,
    /// In the file's own name.
    Name,
    /// In the name of a folder above it.
    Folder,
}

/// A word, or several that must be adjacent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueryTerm {
    /// As typed, without quotes. It has at least one word.
    pub text: String,
    /// No other form of it matches.
    pub is_exact: bool,
    /// Which operator it had.
    pub place: TermPlace,
    /// The folded number of which it is one group, as `3704` in `DE89 3704 0044`.
    pub number: Option<String>,
}

/// Terms of which a file must have one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Clause {
    /// At least one.
    pub terms: Vec<QueryTerm>,
    /// A file must have none of them.
    pub is_excluded: bool,
}

impl Clause {
    /// The clauses of a query, of which there are at most 64; `Invalid` if it has more words than that.
    pub fn parse(text: &str) -> Result<Vec<Self>> {
        let has_words = |text: &str| !words::of_name(text).is_empty();
        let mut tokens = tokens(text).filter(|token| has_words(token.value)).peekable();
        let (mut clauses, mut count) = (Vec::<Self>::new(), 0);
        let mut is_alternative = false;
        while let Some(token) = tokens.next() {
            // Without a word on both sides, they are words themselves.
            match token.source {
                "OR" | "AND" if !clauses.is_empty() && tokens.peek().is_some() => {
                    is_alternative = token.source == "OR"
                }
                _ => {
                    let (place, text) = match token.operator {
                        Some(Operator::Name) => (TermPlace::Name, token.value),
                        Some(Operator::In) => (TermPlace::Folder, token.value),
                        Some(_) => (TermPlace::Anywhere, token.source),
                        None => (TermPlace::Anywhere, token.value),
                    };
                    count += words::of_name(text).len();
                    let term =
                        QueryTerm { text: text.into(), is_exact: token.is_quoted, place, number: None };
                    let is_excluded = token.is_negated;
                    let joins = std::mem::take(&mut is_alternative);
                    match clauses.last_mut().filter(|last| joins && last.is_excluded == is_excluded) {
                        Some(last) => last.terms.push(term),
                        None => clauses.push(Self { terms: vec![term], is_excluded }),
                    }
                }
            }
        }
        if count > QUERY_WORD_COUNT_MAX {
            return Err(Error::invalid(format!("a query must have at most {QUERY_WORD_COUNT_MAX} words")));
        }
        join_numbers(&mut clauses);
        Ok(clauses)
    }

    /// Whether it narrows a search like a filter, so that even a partial match must meet it.
    pub fn is_filter(&self) -> bool {
        self.is_excluded || self.terms.iter().all(|term| term.place != TermPlace::Anywhere)
    }

    /// Whether a file that is not indexed meets it: each term may be any part of the name or of `folders`.
    pub fn is_met_by(&self, name: &str, folders: &str) -> bool {
        let has = |text: &str, term: &QueryTerm| {
            words::of_text(text).concat().contains(&words::of_text(&term.text).concat())
        };
        let occurs = |term: &QueryTerm| {
            (term.place != TermPlace::Folder && has(name, term))
                || (term.place != TermPlace::Name && has(folders, term))
        };
        self.terms.iter().any(occurs) != self.is_excluded
    }
}

fn join_numbers(clauses: &mut [Clause]) {
    fn plain(clause: &Clause) -> &str {
        match &clause.terms[..] {
            [term] if !clause.is_filter() && !term.is_exact => &term.text,
            _ => "",
        }
    }
    let mut is_in_number = false;
    let are_groups = |a: &Clause, b: &Clause| {
        let (a, b) = (plain(a), plain(b));
        is_in_number =
            (is_in_number || words::has_digit(a)) && (words::has_digit(b) || words::is_bank_code(a, b));
        is_in_number
    };
    for groups in clauses.chunk_by_mut(are_groups).filter(|groups| groups.len() > 1) {
        let number =
            words::fold(&groups.iter().flat_map(|it| words::of_text(&it.terms[0].text)).collect::<String>());
        groups.iter_mut().for_each(|group| group.terms[0].number = Some(number.clone()));
    }
}
