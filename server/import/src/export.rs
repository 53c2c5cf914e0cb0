//! Reads an export in JSON Lines.

use std::sync::Arc;

use types::{Error, Result, printable};

use crate::limits::READ_SIZE;
use crate::lines::LineSplitter;
use crate::record::{Entry, Record};

/// One reading of an export, from its start.
#[derive(Debug)]
pub struct ExportReader {
    file: Arc<dyn env::File>,
    /// `None` at the end.
    offset: Option<u64>,
    splitter: LineSplitter,
    line_count: u64,
}

impl ExportReader {
    pub fn new(file: Arc<dyn env::File>) -> Self {
        Self { file, offset: Some(0), splitter: LineSplitter::default(), line_count: 0 }
    }

    /// The next entries, which may be none; `None` after the last. It blocks.
    pub fn read(&mut self) -> Result<Option<Vec<Entry>>> {
        let Some(offset) = self.offset else { return Ok(None) };
        let mut piece = vec![0; READ_SIZE];
        let size = self.file.read_at(&mut piece, offset)?;
        self.offset = (size > 0).then_some(offset + size as u64);
        let lines = self.splitter.push(&piece[..size]);
        let first = self.line_count + 1;
        self.line_count += lines.len() as u64;
        let is_blank = |line: &Result<String>| line.as_ref().is_ok_and(|line| line.trim().is_empty());
        Ok(Some((first..).zip(lines).filter(|(_, line)| !is_blank(line)).map(entry).collect()))
    }
}

/// What the line with this number says.
pub fn entry((number, line): (u64, Result<String>)) -> Entry {
    let record = line.and_then(|line| serde_json::from_str(&line).map_err(unreadable));
    let subject = match &record {
        Ok(Record::File(file)) => format!("line {number}, {}", printable(&file.name)),
        Ok(Record::Folder(folder)) => format!("line {number}, {}", printable(&folder.name)),
        Ok(Record::Account(account)) => format!("line {number}, {}", printable(&account.login)),
        _ => format!("line {number}"),
    };
    Entry { subject, record }
}

fn unreadable(error: serde_json::Error) -> Error {
    let text =
        String::from_iter(error.to_string().replace(" at line 1 column ", " at column ").chars().take(300));
    Error::invalid(if error.is_data() { printable(text) } else { format!("it is not JSON: {text}") })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn read(line: &str) -> Result<Record> {
        entry((1, Ok(line.to_owned()))).record
    }

    fn file(versions: &str) -> Result<Record> {
        read(&format!(
            r#"{{"type":"file","id":7,"owner":"a","parent":null,"name":"n","versions":[{versions}]}}"#
        ))
    }

    #[test]
    fn versions_are_ordered_by_their_numbers() {
        let version = |number, time| format!(r#"{{"number":{number},"time":"{time}","size":0}}"#);
        let both = [version(2, "1970-01-01T01:00:01+01:00"), version(1, "1970-01-01 00:00:02.5Z")].join(",");
        let Ok(Record::File(found)) = file(&both) else { panic!("{:?}", file(&both)) };
        assert_eq!(found.id.0, "7");
        assert_eq!(
            Vec::from_iter(found.versions.iter().map(|it| (it.number, it.time.0.0))),
            [(1, 2500), (2, 1000)]
        );
    }

    #[test]
    fn what_would_be_misread_is_refused_with_its_cause() {
        let version = r#"{"number":1,"time":"2026-01-01T00:00:00Z","size":0}"#;
        for (found, cause) in [
            (file(""), "needs versions"),
            (file(&[version, version].join(",")), "a number of its own"),
            (file(&version.replace('Z', "")), "with its zone"),
            (file(&version.replace(":0}", ":5}")), "a path or objects"),
            (
                read(r#"{"type":"grant","owner":1,"folder":2,"account":3,"role":"viewer","deny":true}"#),
                "`deny`",
            ),
            (read(r#"{"type":"folder","id":1.5,"owner":1,"name":"n"}"#), "whole number"),
            (read(r#"{"type":"comment"}"#), "`comment`"),
            (read("id,name"), "not JSON"),
        ] {
            assert!(found.as_ref().is_err_and(|e| e.message().contains(cause)), "{cause}: {found:?}");
        }
    }

    proptest! {
        #[test]
        fn a_line_that_was_cut_is_never_a_record(cut in 0..60usize) {
            let line = r#"{"type":"grant","owner":1,"folder":2,"account":3,"role":"viewer"}"#;
            prop_assert!(read(line).is_ok() && read(&line[..cut]).is_err());
        }
    }
}
