//! Command output: tables and JSON built from the same values.

mod json;

use std::io::{self, Write};

use serde_json::Value;
use types::{Error, Result, escape_control_chars, printable};

pub use device::text::{day, file_time, length, size, span, time};
pub use json::with_strings;

use crate::exit::{self, Exit, Failure};

/// How a command prints its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    /// Human-readable text.
    Table,
    /// Machine-readable JSON.
    Json,
}

/// What a command has done, and what it has left. Its output and its exit code come from nothing else.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Outcome {
    /// Text for standard output; may be empty. Names in it are [`printable`].
    pub text: String,
    /// JSON for standard output; `Null` prints nothing.
    pub json: Value,
    /// What was asked for and not done. Each goes to standard error in either format, and fails the command.
    pub left: Vec<Failure>,
    /// Remarks for people, on standard error.
    pub warnings: Vec<String>,
    /// The exit code if nothing is left; see [`Outcome::code`].
    pub exit: Exit,
}

impl Outcome {
    /// A success without warnings.
    pub fn ok(text: impl Into<String>, json: Value) -> Self {
        Self { text: text.into(), json, ..Self::default() }
    }

    /// Adds the reasons for which parts of the work were not done.
    #[must_use]
    pub fn leaving(mut self, reasons: impl IntoIterator<Item = Error>) -> Self {
        self.left.extend(reasons.into_iter().map(Failure::from));
        self
    }

    /// The exit code of the process.
    pub fn code(&self) -> Exit {
        self.left.iter().map(|failure| failure.exit).fold(self.exit, Exit::max)
    }

    #[cfg(test)]
    pub(crate) fn reasons(&self) -> Vec<&str> {
        self.left.iter().map(|failure| failure.error.message()).collect()
    }

    /// Marks the result as possibly stale, on standard error and in each JSON value.
    pub fn mark_stale(&mut self) {
        // There is nowhere to report a closed standard error.
        let _ = writeln!(
            io::stderr(),
            "cloudsync: no leader is responding: this result comes from a replica and may be stale"
        );
        let mark = |value: &mut Value| {
            if let Value::Object(fields) = value {
                fields.insert("stale".to_owned(), true.into());
            }
        };
        match &mut self.json {
            Value::Array(values) => values.iter_mut().for_each(mark),
            value => mark(value),
        }
    }

    /// Writes it to standard output and standard error.
    pub fn print(&self, format: Format) -> Result<()> {
        let text = match format {
            Format::Json if self.json.is_null() => String::new(),
            Format::Json => json_line(self.json.clone()),
            Format::Table => {
                self.text.lines().map(|line| format!("{}\n", escape_control_chars(line))).collect()
            }
        };
        write_out(text.as_bytes())?;
        self.left.iter().for_each(|failure| print_error(format, &failure.error));
        if format == Format::Table {
            for complaint in &self.warnings {
                // There is nowhere to report a closed standard error.
                let _ = writeln!(io::stderr(), "cloudsync: {}", escape_control_chars(complaint));
            }
        }
        Ok(())
    }
}

/// Writes one line to standard error.
pub(crate) fn print_error(format: Format, error: &Error) {
    let line = match format {
        Format::Table => exit::as_line(error),
        Format::Json => exit::as_json(error),
    };
    // There is nowhere to report a closed standard error.
    let _ = writeln!(io::stderr(), "{line}");
}

/// One value of `-o json`, with its newline.
pub fn json_line(value: Value) -> String {
    format!("{}\n", with_strings(value))
}

/// Writes to standard output. A closed pipe, as with `head`, is not an error.
pub fn write_out(bytes: &[u8]) -> Result<()> {
    let mut out = io::stdout().lock();
    match out.write_all(bytes).and_then(|()| out.flush()) {
        Err(e) if e.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        Err(e) => Err(Error::from(e).context("standard output")),
        Ok(()) => Ok(()),
    }
}

/// How a column is aligned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Align {
    /// For words.
    Left,
    /// For numbers: their units line up.
    Right,
}

/// Columns with a heading, each as wide as its widest cell.
#[derive(Debug)]
pub struct Table {
    columns: Vec<(&'static str, Align)>,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// An empty table. A heading that begins with `>` makes a column of numbers.
    pub fn new(headings: &[&'static str]) -> Self {
        let column = |heading: &&'static str| match heading.strip_prefix('>') {
            Some(heading) => (heading, Align::Right),
            None => (*heading, Align::Left),
        };
        Self { columns: headings.iter().map(column).collect(), rows: Vec::new() }
    }

    /// Adds a row with one cell per column, of any text.
    pub fn row(&mut self, cells: impl IntoIterator<Item = String>) {
        let cells: Vec<String> = cells.into_iter().map(|cell| printable(&cell)).collect();
        assert_eq!(cells.len(), self.columns.len(), "a row has a cell for each column");
        self.rows.push(cells);
    }

    /// Drops any of the named columns that are empty in every row.
    pub fn without_empty(mut self, headings: &[&str]) -> Self {
        for column in (0..self.columns.len()).rev() {
            let is_empty = self.rows.iter().all(|row| row[column].is_empty());
            if is_empty && headings.contains(&self.columns[column].0) {
                self.columns.remove(column);
                self.rows.iter_mut().for_each(|row| drop(row.remove(column)));
            }
        }
        self
    }

    /// The lines, each with its newline.
    pub fn render(&self) -> String {
        let heading = self.columns.iter().map(|(heading, _)| (*heading).to_owned()).collect();
        let lines: Vec<Vec<String>> = std::iter::once(heading).chain(self.rows.iter().cloned()).collect();
        let width =
            |column: usize| lines.iter().map(|cells| cells[column].chars().count()).max().unwrap_or(0);
        let widths: Vec<usize> = (0..self.columns.len()).map(width).collect();
        let mut text = String::new();
        for cells in &lines {
            let padded =
                cells.iter().zip(&self.columns).zip(&widths).map(|((cell, (_, align)), width)| match align {
                    Align::Left => format!("{cell:<width$}"),
                    Align::Right => format!("{cell:>width$}"),
                });
            text.push_str(padded.collect::<Vec<_>>().join("  ").trim_end());
            text.push('\n');
        }
        text
    }
}

/// Formats name and value pairs, one per line; the values may be any text.
pub fn describe(lines: &[(&str, String)]) -> String {
    let width = lines.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    lines.iter().map(|(name, value)| format!("{name:<width$}  {}\n", printable(value))).collect()
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    #[test]
    fn tables_line_up() {
        let mut table = Table::new(&["name", ">size", "state"]);
        table.row(["a".to_owned(), "1.5 kB".to_owned(), "up".to_owned()]);
        table.row(["größe".to_owned(), "7 B".to_owned(), String::new()]);
        table.row(["x\n\u{1b}[2J".to_owned(), String::new(), String::new()]);
        expect![[r#"
            name            size  state
            a             1.5 kB  up
            größe            7 B
            x\n\u{1b}[2J
        "#]]
        .assert_eq(&table.render());
    }

    #[test]
    fn empty_columns_are_left_out_on_request() {
        let table = |cell: &str| {
            let mut table = Table::new(&["a", "b", "c"]);
            table.row(["1".to_owned(), cell.to_owned(), String::new()]);
            table.without_empty(&["b"]).render()
        };
        assert_eq!([table(""), table("2")], ["a  c\n1\n", "a  b  c\n1  2\n"]);
    }

    #[test]
    fn descriptions_line_up() {
        let text = describe(&[("path", "/a".to_owned()), ("modified", "now".to_owned())]);
        assert_eq!(text, "path      /a\nmodified  now\n");
    }

    #[test]
    fn whatever_is_left_fails_the_command() {
        let done = Outcome::ok("stored", Value::Null);
        let partly = done.clone().leaving([Error::denied("no")]);
        let refused = Outcome { exit: Exit::Unsafe, ..partly.clone() };
        assert_eq!([done.code(), partly.code(), refused.code()], [Exit::Ok, Exit::Error, Exit::Unsafe]);
    }

    #[test]
    fn stale_results_are_marked() {
        let mut one = Outcome::ok("", serde_json::json!({ "a": 1 }));
        one.mark_stale();
        assert_eq!(one.json.to_string(), r#"{"a":1,"stale":true}"#);
        let mut many = Outcome::ok("", serde_json::json!([{ "a": 1 }, { "a": 2 }]));
        many.mark_stale();
        assert_eq!(many.json.to_string(), r#"[{"a":1,"stale":true},{"a":2,"stale":true}]"#);
    }
}
