//! The entry point for `make fuzz`. It panics if the text breaks a promise.

use proto::search::SearchQuery;
use types::Millis;

use crate::limits::QUERY_WORD_COUNT_MAX;
use crate::{Calendar, Clause, TypedSearch, words};

/// A query is refused, or has a bounded number of clauses that all have words.
pub fn search(typed: &str) {
    let calendar = Calendar { now: Millis(1_800_000_000_000), utc_offset: 3600 };
    let search = TypedSearch::parse(SearchQuery::new(typed, 1), calendar);
    let clauses = search.and_then(|search| Clause::parse(&search.query.text)).unwrap_or_default();
    assert!(clauses.len() <= QUERY_WORD_COUNT_MAX);
    assert!(
        clauses.iter().flat_map(|clause| &clause.terms).all(|term| !words::of_name(&term.text).is_empty())
    );
    assert!(words::joined(typed).iter().all(|word| !word.contains(char::is_whitespace)));
}
