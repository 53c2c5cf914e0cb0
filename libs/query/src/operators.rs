//! Turns the operators that filter, such as `type:pdf` and `after:2024`, into a search's filter and folder.

use proto::search::{FileCategory, SearchFilter, SearchQuery};
use time::{Date, Month, OffsetDateTime};
use types::{Error, FileType, Millis, Path, Result};

use crate::token::{Operator, QueryToken, tokens};

/// Other names that people use for the kinds of files.
const SYNONYMS: [(FileCategory, &str); 6] = [
    (FileCategory::Folder, "dir directory"),
    (FileCategory::Document, "word"),
    (FileCategory::Spreadsheet, "sheet excel"),
    (FileCategory::Presentation, "slide powerpoint"),
    (FileCategory::Image, "photo picture"),
    (FileCategory::Audio, "music"),
];

/// What dates mean to the one who asks.
#[derive(Clone, Copy, Debug)]
pub struct Calendar {
    /// For `today` and `yesterday`.
    pub now: Millis,
    /// Seconds east of UTC.
    pub utc_offset: i32,
}

/// A search as it was typed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TypedSearch {
    /// Its text keeps the words, and the operators that apply to words.
    pub query: SearchQuery,
    /// From `in:/PATH`.
    pub folder: Option<Path>,
    /// From `in:trash`.
    pub is_in_trash: bool,
}

impl TypedSearch {
    /// Moves the filters out of a query's text. They replace those of the same kind that it had.
    pub fn parse(query: SearchQuery, calendar: Calendar) -> Result<Self> {
        query.check()?;
        let typed = query.text.clone();
        let mut search = Self { query, folder: None, is_in_trash: false };
        let (mut kept, mut types) = (Vec::new(), Vec::new());
        let mut follows_filter = false;
        for token in tokens(&typed) {
            let is_filter = match token.operator {
                Some(Operator::Type) => {
                    types.extend(
                        token
                            .value
                            .split(',')
                            .map(|name| (name.trim_start_matches(['*', '.']), token.is_negated)),
                    );
                    true
                }
                _ => search.apply(token, calendar)?,
            };
            if is_filter {
                kept.pop_if(|last| ["OR", "AND"].contains(last));
            } else if !(follows_filter && ["OR", "AND"].contains(&token.source)) {
                kept.push(token.source);
            }
            follows_filter = is_filter;
        }
        types.retain(|(name, _)| !name.is_empty());
        let extensions = apply_types(&types, &mut search.query.filter);
        search.query.text =
            kept.into_iter().chain(extensions.iter().map(String::as_str)).collect::<Vec<_>>().join(" ");
        Ok(search)
    }

    /// False if the token is no filter.
    fn apply(&mut self, token: QueryToken<'_>, calendar: Calendar) -> Result<bool> {
        let (filter, value) = (&mut self.query.filter, token.value.to_lowercase());
        let period = || {
            calendar.period(&value).ok_or_else(|| {
                Error::invalid(format!(
                    "{} needs a date such as 2024, 2024-03, 2024-03-07 or today",
                    token.source
                ))
            })
        };
        match (token.operator, &*value, token.is_negated) {
            (Some(Operator::In | Operator::Is), "trash" | "trashed", false) if !token.is_quoted => {
                self.is_in_trash = true
            }
            (Some(Operator::In), _, false) if value.starts_with('/') => {
                self.folder = Some(Path::parse(token.value)?)
            }
            (Some(Operator::Is), "shared" | "private", is_negated) => {
                filter.is_shared = Some((value == "shared") != is_negated)
            }
            (Some(Operator::From | Operator::After | Operator::Before | Operator::Modified), _, true) => {
                return Err(Error::invalid(format!(
                    "{} cannot be negated: remove the minus sign",
                    token.source
                )));
            }
            (Some(Operator::From), ..) => filter.owner = Some(token.value.into()),
            (Some(Operator::After), ..) => filter.modified_after = Some(period()?.0),
            (Some(Operator::Before), ..) => filter.modified_before = Some(period()?.0),
            (Some(Operator::Modified), ..) => {
                let (start, end) = period()?;
                (filter.modified_after, filter.modified_before) = (Some(start), Some(end));
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}

/// Sets the categories, and returns the terms that names must have for their extensions.
fn apply_types(types: &[(&str, bool)], filter: &mut SearchFilter) -> Vec<String> {
    let of_extension =
        |name: &str| FileType::of(&format!(".{name}")).map_or(FileCategory::Other, |it| it.category);
    let named = |is_negated| types.iter().filter(move |it| it.1 == is_negated).map(|it| it.0);
    let term = |name: &str| format!("name:\"{name}\"");
    let mut terms = Vec::new();
    if named(false).next().is_some() {
        filter.categories =
            named(false).map(|name| category(name).unwrap_or_else(|| of_extension(name))).collect();
        // Beside a whole category, an extension stands for its own category.
        let is_extension = |name| category(name).is_none_or(|it| it == FileCategory::Pdf);
        if named(false).all(is_extension) && named(false).any(|name| category(name).is_none()) {
            terms.push(Vec::from_iter(named(false).map(term)).join(" OR "));
        }
    }
    for name in named(true) {
        match category(name) {
            Some(unwanted) if filter.categories.is_empty() => {
                filter.categories = FileCategory::ALL.into_iter().filter(|it| *it != unwanted).collect()
            }
            Some(unwanted) if filter.categories != [unwanted] => {
                filter.categories.retain(|it| *it != unwanted)
            }
            _ => terms.push(format!("-{}", term(name))),
        }
    }
    terms
}

fn category(name: &str) -> Option<FileCategory> {
    let name = name.to_lowercase();
    let name = name.strip_suffix('s').unwrap_or(&name);
    let synonym = SYNONYMS.iter().find(|(_, names)| names.split(' ').any(|known| known == name));
    FileCategory::parse(name).ok().or(synonym.map(|(category, _)| *category))
}

impl Calendar {
    /// The start and the end of a year, a month or a day.
    fn period(self, text: &str) -> Option<(Millis, Millis)> {
        let today =
            OffsetDateTime::from_unix_timestamp((self.now.0 / 1000) as i64 + i64::from(self.utc_offset))
                .ok()?
                .date();
        let date = |year: u16, month: u16, day: u16| {
            let month = Month::try_from(u8::try_from(month).ok()?).ok()?;
            Date::from_calendar_date(year.into(), month, day.try_into().ok()?).ok().filter(|_| year >= 1000)
        };
        let numbers: Option<Vec<u16>> =
            text.split(['-', '/', '.']).map(|number| number.parse().ok()).collect();
        let (first, last) = match (text, numbers.as_deref()) {
            ("today", _) => (today, today),
            ("yesterday", _) => (today.previous_day()?, today.previous_day()?),
            (_, Some(&[year])) => (date(year, 1, 1)?, date(year, 12, 31)?),
            (_, Some(&[year, month])) => {
                (date(year, month, 1)?, (28..=31).rev().find_map(|day| date(year, month, day))?)
            }
            // With slashes, nobody can tell the day from the month.
            (_, Some(&[day, month, year @ 1000..=9999])) if text.contains('.') => {
                (date(year, month, day)?, date(year, month, day)?)
            }
            (_, Some(&[year, month, day])) => (date(year, month, day)?, date(year, month, day)?),
            _ => return None,
        };
        let start = |day: Date| {
            let seconds = day.midnight().assume_utc().unix_timestamp() - i64::from(self.utc_offset);
            Millis(u64::try_from(seconds).unwrap_or(0) * 1000)
        };
        Some((start(first), start(last.next_day()?)))
    }
}
