//! Excel workbooks: each sheet's name, then one line per row.

use std::io::Cursor;

use calamine::{Data, Reader, Xls, XlsError, Xlsb, Xlsx};

use super::sink::Sink;
use crate::formats::contains;
use crate::job::ExtractError;

/// The two readers have the same methods, but no trait for them. Cells are streamed, because a sheet with one cell in
/// each corner would not fit in memory as a grid.
macro_rules! stream_sheets {
    ($book:expr, $sink:expr) => {{
        let mut book = $book.map_err(damaged)?;
        for name in book.sheet_names() {
            let mut rows = Rows::begin(&name, $sink);
            // A chart sheet has no cells.
            let Ok(mut cells) = book.worksheet_cells_reader(&name) else { continue };
            while !rows.sink.is_full()
                && let Some(cell) = cells.next_cell().map_err(damaged)?
            {
                rows.push(cell.get_position().0 as usize, &cell.get_value().clone().into());
            }
        }
        Ok(())
    }};
}

pub(super) fn read_xlsx(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    stream_sheets!(Xlsx::new(Cursor::new(bytes)), sink)
}

pub(super) fn read_xlsb(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    stream_sheets!(Xlsb::new(Cursor::new(bytes)), sink)
}

/// Also gives specific errors for other formats that use the same container.
pub(super) fn read_xls(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    let has_stream =
        |name: &str| contains(bytes, &name.bytes().flat_map(|byte| [byte, 0]).collect::<Vec<_>>());
    let mut book = Xls::new(Cursor::new(bytes)).map_err(|error| match error {
        _ if matches!(error, XlsError::Password) || has_stream("EncryptedPackage") => {
            ExtractError::refused("the file is encrypted")
        }
        _ if has_stream("WordDocument") || has_stream("PowerPoint Document") => {
            ExtractError::refused("Word and PowerPoint formats from before 2007 are not supported")
        }
        error => damaged(error),
    })?;
    for name in book.sheet_names() {
        let mut rows = Rows::begin(&name, sink);
        let Ok(cells) = book.worksheet_range(&name) else { continue };
        cells.used_cells().for_each(|(row, _, value)| rows.push(row, value));
    }
    Ok(())
}

struct Rows<'a> {
    sink: &'a mut Sink,
    row: Option<usize>,
}

impl<'a> Rows<'a> {
    fn begin(sheet_name: &str, sink: &'a mut Sink) -> Self {
        sink.end_line();
        sink.push(sheet_name);
        Self { sink, row: None }
    }

    fn push(&mut self, row: usize, value: &Data) {
        let text = match value {
            Data::Empty | Data::Error(_) => return,
            Data::DateTime(time) if time.is_datetime() => match time.to_ymd_hms_milli() {
                (.., hour, minute, _, _) if time.as_f64() < 1.0 => format!("{hour:02}:{minute:02}"),
                (year, month, day, ..) => format!("{year}-{month:02}-{day:02}"),
            },
            other => other.to_string(),
        };
        self.sink.push(if self.row.replace(row) == Some(row) { "\t" } else { "\n" });
        self.sink.push(&text);
    }
}

fn damaged(cause: impl std::fmt::Display) -> ExtractError {
    ExtractError::unreadable("workbook", cause)
}
