//! Queries as people type them.

use proptest::prelude::*;
use proto::search::{FileCategory, SearchFilter, SearchQuery};
use types::{Millis, Path};

use super::*;

const DAY: u64 = 86_400_000;

/// On 10 January 1970, one hour east of UTC.
fn typed(text: &str) -> types::Result<TypedSearch> {
    TypedSearch::parse(SearchQuery::new(text, 1), Calendar { now: Millis(9 * DAY), utc_offset: 3600 })
}

fn clauses(text: &str) -> String {
    let term = |term: &QueryTerm| {
        let place = ["", "name:", "in:"][term.place as usize];
        if term.is_exact { format!("{place}<{}>", term.text) } else { format!("{place}{}", term.text) }
    };
    let clause = |clause: &Clause| {
        format!(
            "{}{}",
            if clause.is_excluded { "!" } else { "" },
            Vec::from_iter(clause.terms.iter().map(term)).join("|")
        )
    };
    Vec::from_iter(Clause::parse(&typed(text).unwrap().query.text).unwrap().iter().map(clause)).join(" & ")
}

#[test]
fn words_combine_as_in_other_search_boxes() {
    for (text, want) in [
        ("budget -draft", "budget & !draft"),
        ("a OR b OR c d AND e NOT f", "a|b|c & d & e & !f"),
        ("„net 30“ -\"old copy\" \"open end", "<net 30> & !<old copy> & <open end>"),
        ("e-mail - --force a or b", "e-mail & --force & a & or & b"),
        ("Name:plan -in:archive in:\"My files\"", "name:plan & !in:archive & in:<My files>"),
        ("From: Ann https://example.org is:open", "From: & Ann & https://example.org & is:open"),
        ("a -(b OR \"c d\") (e OR f) NOT (g h) copy(2)", "a & !b|<c d> & e|f & !g & !h & copy(2)"),
        ("NOT type:docx a NOT", "a & NOT & !name:<docx>"),
        ("OR - \"\" *", "OR"),
        ("a type:docx OR type:.PDF b", "a & b & name:<docx>|name:<PDF>"),
        ("type:photos -type:png", "!name:<png>"),
    ] {
        assert_eq!(clauses(text), want, "{text}");
    }
    let groups = Clause::parse("iban DE89 3704 00").unwrap();
    let numbers = Vec::from_iter(groups.iter().map(|clause| clause.terms[0].number.as_deref()));
    assert_eq!(numbers, [None, Some("de89370400"), Some("de89370400"), Some("de89370400")]);
    assert!(Clause::parse(&"a ".repeat(500)).unwrap_err().message().contains("at most 64 words"));
}

#[test]
fn operators_become_filters() {
    let (filter, none) = (|text| typed(text).unwrap().query.filter, SearchFilter::default);
    let day = |number: u64| Some(Millis(number * DAY - 3_600_000));
    let categories = vec![FileCategory::Pdf, FileCategory::Spreadsheet];
    assert_eq!(filter("type:pdf,excel"), SearchFilter { categories, ..none() });
    assert_eq!(filter("-type:image").categories.len(), FileCategory::ALL.len() - 1);
    assert_eq!(
        filter("from:bob is:shared"),
        SearchFilter { owner: Some("bob".into()), is_shared: Some(true), ..none() }
    );
    for (text, after, before) in [
        ("after:1970-01-03 before:1971", day(2), day(365)),
        ("modified:1970/02", day(31), day(59)),
        ("modified:3.1.1970", day(2), day(3)),
        ("modified:yesterday", day(8), day(9)),
    ] {
        assert_eq!(
            filter(text),
            SearchFilter { modified_after: after, modified_before: before, ..none() },
            "{text}"
        );
    }
    let search = typed("in:trash plan in:\"/My files/A\"").unwrap();
    assert_eq!((search.is_in_trash, search.folder), (true, Path::parse("/My files/A").ok()));
    for (text, want) in [
        ("after:3/7/2024", "needs a date such as"),
        ("before:2024-02-30", "needs a date"),
        ("-from:bob", "minus"),
    ] {
        assert!(typed(text).unwrap_err().message().contains(want), "{text}");
    }
}

#[test]
fn a_deleted_file_is_matched_by_its_path() {
    let meets =
        |text| Clause::parse(text).unwrap().iter().all(|it| it.is_met_by("Größe-2024.pdf", "/Taxes/old"));
    assert_eq!(
        ["GROSSE tax", "x OR 2024 in:old", "name:taxes", "2024 -old"].map(meets),
        [true, true, false, false]
    );
}

proptest! {
    #[test]
    fn any_text_is_refused_or_understood(text in r#"((-|OR |NOT |type:|in:|after:|name:|"|/| |\.|[0-9]{1,4}|C\+\+|\PC){0,30})"#) {
        fuzz::search(&text);
    }
}
