//! Account CSV, as written by `export` or saved by a spreadsheet.
//!
//! Owns: round-tripping names and preventing formula injection. Pure.

use std::collections::BTreeMap;

use csv::{ReaderBuilder, StringRecord, WriterBuilder};
use proto::accounts::{AccountInfo, AccountState};
use proto::roster::{DirectoryFeed, folded};
use types::{Error, Login, Result, TenantId, parse_size};

use super::entries::{Roster, RosterPerson, RosterScope, check};
use crate::limits::{LIST_ERROR_COUNT_MAX, LIST_ROW_LENGTH_MAX, ROSTER_ENTRY_COUNT_MAX};

/// Columns in output order. Input can use any order.
const COLUMNS: [&str; 6] = ["login", "name", "email", "tenant", "quota", "state"];
/// For each column, the parts of other headings that may mean it.
const LOOKALIKES: [&[&str]; 6] = [
    &[],
    &["name"],
    &["mail"],
    &["tenant"],
    &["quota"],
    &["state", "status", "active", "enabled", "disabled", "deleted", "locked", "suspended"],
];
/// Spreadsheets choose the delimiter by locale.
const DELIMITERS: [u8; 3] = *b",;\t";

/// What spreadsheets and their users call a row of sums, normalised like a heading.
const TOTAL_LABELS: [&str; 22] = [
    "total",
    "totals",
    "subtotal",
    "grandtotal",
    "sum",
    "count",
    "average",
    "result",
    "summe",
    "gesamt",
    "gesamtsumme",
    "gesamtergebnis",
    "ergebnis",
    "anzahl",
    "somme",
    "totale",
    "totaal",
    "totalt",
    "suma",
    "summa",
    "soma",
    "razem",
];

/// Formats all accounts with a header row.
pub fn to_csv(accounts: &[AccountInfo]) -> Result<String> {
    let failed = |e: csv::Error| Error::internal(format!("writing CSV: {e}"));
    let mut writer = WriterBuilder::new().from_writer(Vec::new());
    writer.write_record(COLUMNS).map_err(failed)?;
    for account in accounts {
        let quota = account.quota.map(|quota| quota.to_string()).unwrap_or_default();
        let state = match account.state {
            AccountState::Active => "active",
            AccountState::Disabled => "disabled",
            AccountState::Deleted(_) => "deleted",
        };
        let (tenant, state) = (account.tenant.to_string(), state.to_owned());
        let texts = [account.login.as_str(), &account.name, &account.email].map(as_text);
        writer.write_record(texts.into_iter().chain([tenant, quota, state])).map_err(failed)?;
    }
    let bytes = writer.into_inner().map_err(|e| Error::internal(format!("writing CSV: {e}")))?;
    String::from_utf8(bytes).map_err(|e| Error::internal(format!("writing CSV: {e}")))
}

/// Parses an account list into a roster for each tenant, and reports the invalid lines.
pub fn from_csv(text: &str, scope: RosterScope) -> Result<Vec<Roster>> {
    let (mut header, mut errors): (Option<Header>, _) = (None, Vec::new());
    let (mut rosters, mut lines) = (BTreeMap::new(), BTreeMap::new());
    for record in records(text)? {
        let record = record.map_err(|e| Error::invalid(format!("invalid CSV: {e}")))?;
        let line = record.position().map_or(0, |position| position.line());
        if record.iter().all(|cell| cell.trim().is_empty()) {
            continue;
        }
        if errors.len() >= LIST_ERROR_COUNT_MAX {
            errors.push(format!("from line {line} on, nothing was checked"));
            break;
        }
        if lines.len() >= ROSTER_ENTRY_COUNT_MAX {
            return Err(Error::invalid(format!(
                "the list has more than {ROSTER_ENTRY_COUNT_MAX} people: split it"
            ))
            .because(types::reason::list_too_long(&ROSTER_ENTRY_COUNT_MAX)));
        }
        let Some(columns) = header.as_ref() else {
            header = Header::read(&record).map_err(|e| e.context(format!("line {line}")))?;
            continue;
        };
        match columns.account(&record) {
            Ok((tenant, person)) => {
                if let Some(first) = lines.insert(folded(&person.user_name), line) {
                    errors.push(format!("line {line}: {} is also in line {first}", person.user_name));
                }
                let roster =
                    rosters.entry(tenant).or_insert_with(|| Roster::new(DirectoryFeed::List, tenant, scope));
                roster.people.push(RosterPerson { place: format!("line {line}"), ..person });
            }
            Err(e) => errors.push(format!("line {line}: {}", e.message())),
        }
    }
    let Some(header) = header else {
        let text = format!("the first line must name the columns: {}", COLUMNS.join(","));
        return Err(Error::invalid(text));
    };
    if let Some(first) = rosters.values_mut().next() {
        let warn = |heading: &String| {
            format!("column {heading:?} is ignored: it is not one of {}", COLUMNS.join(", "))
        };
        first.warnings = header.ignored.values().map(warn).collect();
    }
    if errors.is_empty() && rosters.is_empty() && scope == RosterScope::Complete {
        Err(Error::invalid("the list names nobody, so it cannot be complete"))
    } else if errors.is_empty() {
        Ok(rosters.into_values().collect())
    } else {
        Err(Error::invalid(errors.join("; ")).because(types::reason::bad_lines(&errors.join("\n"))))
    }
}

/// Splits rows with the header's delimiter.
fn records(text: &str) -> Result<impl Iterator<Item = csv::Result<StringRecord>> + use<>> {
    let names = text.lines().find(|line| is_header(line)).unwrap_or_default();
    let count = |delimiter: &u8| names.bytes().filter(|byte| byte == delimiter).count();
    let delimiter = DELIMITERS.into_iter().rev().max_by_key(count).unwrap_or(b',');
    let mut reader = ReaderBuilder::new();
    reader.has_headers(false).flexible(true).delimiter(delimiter);
    // Normalise line endings so that line numbers are correct.
    let text = without_indents(&text.replace("\r\n", "\n"), delimiter.into())?;
    Ok(reader.from_reader(std::io::Cursor::new(text)).into_records())
}

/// Drops the spaces at the start of each cell. The parser would take a quote after them for text. Refuses a row that is
/// too long, since the parser takes many bytes for each cell.
fn without_indents(text: &str, delimiter: char) -> Result<String> {
    let (mut is_start, mut is_quoted, mut is_open) = (true, false, false);
    let (mut kept, mut row_start, mut row_length) = (String::new(), 0, 0);
    for c in text.chars() {
        if is_start && c == ' ' {
            continue;
        }
        // The parser takes a quote for text once the quoted part of its cell has ended.
        is_quoted = if is_start { c == '"' } else { is_quoted && (is_open || c == '"') };
        is_open ^= is_quoted && c == '"';
        is_start = !is_open && [delimiter, '\n', '\r'].contains(&c);
        kept.push(c);
        row_length += 1;
        if is_start && c != delimiter {
            (row_start, row_length) = (kept.len(), 0);
        } else if row_length > LIST_ROW_LENGTH_MAX {
            return Err(Error::invalid(format!(
                "line {}: its row has more than {LIST_ROW_LENGTH_MAX} characters: check that every quote is closed",
                kept[..row_start].matches('\n').count() + 1
            )));
        }
    }
    Ok(kept)
}

fn is_header(line: &str) -> bool {
    line.split([',', ';', '\t']).any(|cell| column_name(cell.trim().trim_matches('"')) == COLUMNS[0])
}

/// Normalises a heading, so that `E-Mail` matches `email`.
fn column_name(cell: &str) -> String {
    cell.trim().to_lowercase().replace(['-', ' ', '_'], "")
}

/// What the cells of a row mean.
struct Header {
    /// For each cell, its index in [`COLUMNS`] if it has one.
    columns: Vec<Option<usize>>,
    /// By their positions, the headings of the other cells that have one.
    ignored: BTreeMap<usize, String>,
}

impl Header {
    /// `None` for a row above the header, such as a title.
    fn read(record: &StringRecord) -> Result<Option<Self>> {
        let names: Vec<String> = record.iter().map(column_name).collect();
        if !names.iter().any(|name| name == COLUMNS[0]) {
            return Ok(None);
        }
        let (mut columns, mut ignored) = (Vec::new(), BTreeMap::new());
        for (name, shown) in names.iter().zip(record) {
            let column = COLUMNS.iter().position(|column| column == name);
            if column.is_none() && !name.is_empty() {
                // To ignore a misnamed state would let leavers in.
                let meant = COLUMNS.into_iter().zip(LOOKALIKES).find(|(known, parts)| {
                    parts.iter().any(|part| name.contains(*part))
                        && !names.iter().any(|other| other == *known)
                });
                if let Some((known, _)) = meant {
                    return Err(Error::invalid(format!(
                        "column {shown:?} may mean {known}: call it that, or remove it"
                    )));
                }
                ignored.insert(columns.len(), shown.trim().to_owned());
            }
            if column.is_some() && columns.contains(&column) {
                return Err(Error::invalid(format!("column {shown:?} appears twice")));
            }
            columns.push(column);
        }
        Ok(Some(Self { columns, ignored }))
    }

    /// Missing trailing cells count as empty, because some spreadsheets omit them.
    fn account(&self, record: &StringRecord) -> Result<(TenantId, RosterPerson)> {
        let mut cells = [""; COLUMNS.len()];
        for (index, cell) in record.iter().map(str::trim).enumerate() {
            match self.columns.get(index).copied().flatten() {
                Some(column) => cells[column] = cell,
                None if cell.is_empty() || self.ignored.contains_key(&index) => {}
                None => return Err(Error::invalid(format!("{cell:?} is in a column without a name"))),
            }
        }
        let [login, name, email, tenant, quota, state] = cells;
        if is_total(login) && !email.contains('@') && state.is_empty() {
            return Err(Error::invalid(format!(
                "{login:?} looks like a total row: remove it, or, if it is a person, give it an email address or the \
                 state active"
            )));
        }
        let is_word = login.starts_with(char::is_alphanumeric)
            && login.chars().all(|c| c.is_alphanumeric() || "-_.@+'’".contains(c))
            && login.len() <= types::limits::IDENTITY_NAME_SIZE_MAX;
        if !is_word && !email.contains('@') && Login::parse(login).is_err() {
            return Err(Error::invalid(format!(
                "{login:?} looks like a remark rather than a user name: remove it, or give it an email address"
            )));
        }
        let tenant = match tenant {
            "" => TenantId::FIRST,
            text => TenantId(
                text.parse().map_err(|_| Error::invalid(format!("tenant {text:?} is not a number")))?,
            ),
        };
        let size = |text| {
            parse_size(text)
                .map_err(|e| Error::invalid(format!("quota {text:?} is not a size: {}", e.message())))
        };
        let person = RosterPerson {
            user_name: login.to_owned(),
            name: from_text(name),
            email: from_text(email),
            quota: Some(quota).filter(|text| !text.is_empty()).map(size).transpose()?,
            is_disabled: match state.to_lowercase().as_str() {
                "active" | "" => false,
                "disabled" | "deleted" => true,
                other => {
                    return Err(Error::invalid(format!(
                        "state {other:?} must be active, disabled or deleted"
                    )));
                }
            },
            ..RosterPerson::default()
        };
        check(&person).map(|()| (tenant, person))
    }
}

fn is_total(login: &str) -> bool {
    TOTAL_LABELS.contains(&column_name(login.trim_end_matches([':', '.'])).as_str())
}

/// Whether the text looks like a formula, ignoring leading apostrophes.
fn is_formula(text: &str) -> bool {
    text.trim_start_matches('\'').starts_with(['=', '+', '-', '@', '\t', '\r'])
}

/// Prefixes a formula with an apostrophe so that spreadsheets treat it as text.
fn as_text(text: &str) -> String {
    if is_formula(text) { format!("'{text}") } else { text.to_owned() }
}

fn from_text(cell: &str) -> String {
    cell.strip_prefix('\'').filter(|text| is_formula(text)).unwrap_or(cell).to_owned()
}

#[cfg(test)]
mod tests {
    use proto::accounts::AccountState;
    use types::{Millis, NamespaceId};

    use super::*;

    /// Each account's login, name, email, tenant and quota.
    fn read(text: &str) -> Vec<(String, String, String, u32, Option<u64>)> {
        let of = |Roster { tenant, people, .. }| {
            let active = people.into_iter().filter(|person| !person.is_disabled);
            active.map(move |a| (a.user_name, a.name, a.email, tenant.0, a.quota))
        };
        from_csv(text).unwrap().into_iter().flat_map(of).collect()
    }

    fn from_csv(text: &str) -> Result<Vec<Roster>> {
        super::from_csv(text, RosterScope::Additions)
    }

    #[test]
    fn what_the_cluster_would_refuse_is_refused_with_its_line() {
        let text =
            "login,name,email,quota\nann,,,1.5GB\nANN,,,\nbob,\"two\nlines\",,\ncy,,n/a,\ndee,,,\"1,000 GB\"";
        let error = from_csv(text).unwrap_err();
        let named = Vec::from_iter(error.message().split("; ").map(|line| &line[..7]));
        assert_eq!(named, ["line 3:", "line 4:", "line 6:", "line 7:"], "{error}");
        let quotas =
            Vec::from_iter(read("login;quota\no'brien;1.5GB\njürgen;0,25 tb").into_iter().map(|row| row.4));
        assert_eq!(quotas, [Some(1_500_000_000), Some(250_000_000_000)]);
    }

    #[test]
    fn a_table_is_the_same_however_it_was_saved() {
        let want = read("login,name,email,tenant,quota,state\nann,Lee,a@x.org,1,500,active\nbob,,,2,,\n");
        let lee = ("ann".to_owned(), "Lee".to_owned(), "a@x.org".to_owned(), 1, Some(500));
        assert_eq!((want.len(), &want[0]), (2, &lee));
        for text in [
            "login;name;email;tenant;quota;state\r\nann;Lee;a@x.org;1;500;active\r\nbob;;;2;;\r\n",
            "login\tname\temail\ttenant\tquota\tstate\nann\tLee\ta@x.org\t1\t500\tactive\nbob\t\t\t2\t\t\n",
            "\"login\",\"name\",\"email\",\"tenant\",\"quota\",\"state\"\n\"ann\",\"Lee\",\"a@x.org\",\"1\",\"500\",\"active\"\n\"bob\",\"\",\"\",\"2\",\"\",\"\"",
            "login, name, email, tenant, quota, state\n ann , Lee\u{a0}, a@x.org , 1, 500, active\nbob, , , 2, , \n",
            "\"name\"; \"login\"; email; tenant; quota\n\"Lee\" ; \"ann\"; \" a@x.org\"; 1; 500\n; bob; ; 2\n",
            "State,Quota,Tenant,E-Mail,Name,Login\nActive,500,,a@x.org,Lee,ann\n,,2,,,bob\n",
            "sep=;\nlogin;name;email;tenant;quota;state\nann;Lee;a@x.org;1;500 B;active\nbob;;;2\n",
            "People of May,,,,,\n,,,,,\nlogin,name,email,tenant,quota,state\nann,Lee,a@x.org,1,500,active\n,,,,,\nbob,,,2,,\neve,,,1,,disabled\n",
        ] {
            assert_eq!(read(text), want, "{text}");
        }
    }

    #[test]
    fn another_column_is_ignored_unless_it_may_be_a_misnamed_one() {
        let text = "login,Remarks,name,Nickname\nann,\"new, from May\",Lee,Annie\n";
        assert_eq!(read(text), read("login,name\nann,Lee\n"));
        let warnings = from_csv(text).unwrap().remove(0).warnings;
        assert!(
            warnings.len() == 2 && warnings[0].starts_with("column \"Remarks\" is ignored"),
            "{warnings:?}"
        );
        assert!(from_csv("login,Status\nann,disabled").unwrap_err().message().contains("may mean state"));
    }

    #[test]
    fn a_total_row_is_not_an_account() {
        for row in ["Total,,,500", "TOTAL:,1,1,500", "Summe,,,", "Grand total,,,500"] {
            let error =
                from_csv(&format!("login,name,email,quota\nann,Lee,a@x.org,500\n{row}\n")).unwrap_err();
            assert!(
                error.message().starts_with("line 3: ") && error.message().contains("total row"),
                "{error}"
            );
        }
        assert_eq!(read("login,email,state\nsum,sum@x.org,\ntotal,,active").len(), 2);
    }

    #[test]
    fn every_bad_line_is_named() {
        let text = "login,name,email,tenant,quota,state\nann,,,x,,active\nb b,,,1,,\nann,,,1,,,x\nann,,,1,,gone\n\
                    ann,,,1,1E+10,\n\"a,,,1,,";
        let error = from_csv(text).unwrap_err();
        let named: Vec<&str> = error.message().split("; ").map(|line| &line[..7]).collect();
        assert_eq!(named, ["line 2:", "line 3:", "line 4:", "line 5:", "line 6:", "line 7:"], "{error}");
        assert!(from_csv("ann,,,1,,").unwrap_err().message().contains("first line"));
        assert!(from_csv("login,name,Name\nann,1,2").unwrap_err().message().contains("twice"));
    }

    #[test]
    fn what_is_read_is_bounded() {
        for cell in [",", "\"\n\","] {
            let error =
                from_csv(&format!("login\nann\nbob,{}", cell.repeat(LIST_ROW_LENGTH_MAX))).unwrap_err();
            assert!(error.message().starts_with("line 3: its row has more than"), "{error}");
        }
        let error = from_csv(&format!("login\n{}", "a b\n".repeat(2 * LIST_ERROR_COUNT_MAX))).unwrap_err();
        assert!(error.message().ends_with("from line 1002 on, nothing was checked"));
    }

    #[test]
    fn every_name_round_trips_without_its_outer_spaces() {
        let names = [
            "Lee, \"Ann\"",
            "a\u{a0}b",
            "\u{1f469}\u{200d}\u{1f680}",
            "=1+1",
            "'=1+1",
            "-5",
            "@SUM(A1)",
            "O'Hara",
            "'",
            "a;b",
            " x ",
            "a, \" b\", c",
        ];
        let account = |(number, name): (usize, &&str)| AccountInfo {
            login: Login::derived("ann", number as u32),
            tenant: TenantId::FIRST,
            home: NamespaceId(1),
            name: (*name).to_owned(),
            email: String::new(),
            state: AccountState::Active,
            quota: Some(5),
            has_codes: false,
            recovery_count: 0,
            created: Millis(0),
            signed_in: None,
        };
        let text = to_csv(&names.iter().enumerate().map(account).collect::<Vec<_>>()).unwrap();
        let cells: Vec<&str> = text.lines().filter_map(|line| line.split(',').nth(1)).collect();
        assert!(cells.iter().all(|cell| !cell.starts_with(['=', '+', '-', '@'])), "{text}");
        let back: Vec<String> = read(&text).into_iter().map(|(_, name, ..)| name).collect();
        assert_eq!(back, names.map(str::trim));
    }
}
