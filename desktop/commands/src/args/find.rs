//! Arguments for `cloudsync find`.

use std::time::Duration;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use proto::search::{FileCategory, SEARCH_HIT_COUNT_MAX, SearchFields, SearchFilter, SearchQuery};
use time::Date;
use time::macros::format_description;
use types::{Millis, Result};

use super::people::bytes;
use super::values::{Remote, duration, remote};

/// What `find` searches for.
#[derive(Clone, Debug, Args)]
pub struct FindArgs {
    /// Words to find in names, folders and text; without any, list the most recently modified files
    words: Vec<String>,
    /// Search only below this folder
    #[arg(long = "in", value_name = "FOLDER", value_parser = remote())]
    pub folder: Option<Remote>,
    /// Match only names
    #[arg(long, conflicts_with = "text")]
    names: bool,
    /// Match only the text inside files
    #[arg(long)]
    text: bool,
    /// Only files of this kind; can be repeated
    #[arg(long, value_delimiter = ',', ignore_case = true, value_parser = kind())]
    kind: Vec<FileCategory>,
    /// Search only this user's home and shared folders
    #[arg(long, value_name = "LOGIN")]
    owner: Option<String>,
    /// Modified on or after this day, such as 2024-07-01, or within this time, such as 7d
    #[arg(long, value_name = "DATE", value_parser = cutoff)]
    after: Option<Cutoff>,
    /// Modified before this day, or longer ago than this time
    #[arg(long, value_name = "DATE", value_parser = cutoff)]
    before: Option<Cutoff>,
    /// Larger than this, such as 10MB
    #[arg(long, value_name = "SIZE", value_parser = bytes)]
    larger: Option<u64>,
    /// Smaller than this
    #[arg(long, value_name = "SIZE", value_parser = size_below)]
    smaller: Option<u64>,
    /// Only files that are shared with others
    #[arg(long, conflicts_with = "private")]
    shared: bool,
    /// Only files that are not shared
    #[arg(long)]
    private: bool,
    /// Search the trash instead, by name
    #[arg(long, conflicts_with_all = ["text", "owner", "shared", "private"])]
    pub trash: bool,
    /// Maximum number of results
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=i64::from(SEARCH_HIT_COUNT_MAX)))]
    limit: u32,
}

impl FindArgs {
    /// The query at the time `now`. `zone_offset` gives the local UTC offset at a Unix time, both in seconds.
    pub fn query(&self, now: Millis, zone_offset: fn(i64) -> i32) -> Result<SearchQuery> {
        let filter = SearchFilter {
            categories: self.kind.clone(),
            owner: self.owner.clone(),
            is_shared: (self.shared || self.private).then_some(self.shared),
            modified_after: self.after.map(|cutoff| cutoff.time(now, zone_offset)),
            modified_before: self.before.map(|cutoff| cutoff.time(now, zone_offset)),
            size_min: self.larger.map(|size| size.saturating_add(1)),
            size_max: self.smaller,
        };
        let fields = match (self.names, self.text) {
            (true, _) => SearchFields::Names,
            (_, true) => SearchFields::Text,
            _ => SearchFields::Both,
        };
        let query = SearchQuery { text: self.words.join(" "), fields, filter, limit: self.limit };
        query.check().map(|()| query)
    }
}

/// The value of `--after` or `--before`.
#[derive(Clone, Copy, Debug)]
enum Cutoff {
    /// The start of a day in local time.
    Day(Date),
    Ago(Duration),
}

impl Cutoff {
    fn time(self, now: Millis, zone_offset: fn(i64) -> i32) -> Millis {
        match self {
            Self::Ago(ago) => Millis(now.0.saturating_sub(ago.as_millis() as u64)),
            Self::Day(day) => {
                let utc = day.midnight().assume_utc().unix_timestamp();
                // The offset may change between midnight in UTC and local midnight.
                let local = utc - i64::from(zone_offset(utc - i64::from(zone_offset(utc))));
                Millis(u64::try_from(local).unwrap_or(0) * 1000)
            }
        }
    }
}

fn cutoff(text: &str) -> Result<Cutoff, String> {
    let day = Date::parse(text, format_description!("[year]-[month]-[day]")).map(Cutoff::Day);
    day.or_else(|_| duration(text).map(Cutoff::Ago))
        .map_err(|_| "it must be a day such as 2024-07-01, or an age of up to 365d such as 7d".to_owned())
}

/// The largest size that is smaller than `text`.
fn size_below(text: &str) -> Result<u64, String> {
    bytes(text)?.checked_sub(1).ok_or_else(|| "no file is smaller than 0 bytes".to_owned())
}

fn kind() -> impl TypedValueParser<Value = FileCategory> {
    PossibleValuesParser::new(FileCategory::ALL.map(FileCategory::name))
        .try_map(|word| FileCategory::parse(&word))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    const DAY_MS: u64 = 24 * 3600 * 1000;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: FindArgs,
    }

    /// Parses a command line on day 100 after 1970, one hour east of UTC.
    fn query(line: &str) -> Result<SearchQuery, String> {
        let line = Line::try_parse_from(std::iter::once("find").chain(line.split_whitespace()));
        let args = line.map_err(|e| e.to_string())?.args;
        args.query(Millis(100 * DAY_MS), |_| 3600).map_err(|e| e.to_string())
    }

    #[test]
    fn options_become_a_query() {
        assert_eq!(query("tax 2024"), Ok(SearchQuery::new("tax 2024", 20)));
        let line = "a --text --kind PDF,image --kind code --owner bob --after 1970-01-03 --before 7d \
                    --larger 1kB --smaller 1MB --private --limit 5 b";
        let filter = SearchFilter {
            categories: vec![FileCategory::Pdf, FileCategory::Image, FileCategory::Code],
            owner: Some("bob".to_owned()),
            is_shared: Some(false),
            modified_after: Some(Millis(2 * DAY_MS - 3_600_000)),
            modified_before: Some(Millis(93 * DAY_MS)),
            size_min: Some(1001),
            size_max: Some(999_999),
        };
        assert_eq!(
            query(line),
            Ok(SearchQuery { fields: SearchFields::Text, filter, ..SearchQuery::new("a b", 5) })
        );
        assert_eq!(query("--after 1900-01-01").unwrap().filter.modified_after, Some(Millis(0)));
    }

    #[test]
    fn bad_options_are_explained() {
        for (line, want) in [
            ("--names --text", "cannot be used with"),
            ("--shared --private", "cannot be used with"),
            ("--kind picture", "possible values: folder, document"),
            ("--after 2024-02-30", "a day such as 2024-07-01"),
            ("--smaller 0", "no file is smaller"),
            ("--limit 1001", "1..=1000"),
            (&"x".repeat(1025), "at most 1024 bytes"),
        ] {
            let error = query(line).unwrap_err();
            assert!(error.contains(want), "{line}: {error}");
        }
    }
}
