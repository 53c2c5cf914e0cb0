//! Excel workbooks: each sheet's name, then one line per row.

use std::io::Cursor;

use calamine::{Data, Reader, Style, Xls, XlsError, Xlsb, Xlsx};
use ssfmt::{DateSystem, FormatOptions, NumberFormat};

use super::sink::Sink;
use crate::job::ExtractError;

/// Cells are streamed, because a sheet with one cell in each corner would not fit in memory as a grid.
pub(super) fn read_xlsx(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    let mut book = Xlsx::new(Cursor::new(bytes)).map_err(damaged)?;
    let date_system = if book.has_1904_epoch() { DateSystem::Date1904 } else { DateSystem::Date1900 };
    let (options, mut formats) = (FormatOptions { date_system, ..FormatOptions::default() }, None);
    for name in book.sheet_names() {
        let mut rows = Rows::begin(&name, sink);
        // A chart sheet has no cells.
        let Ok(mut cells) = book.worksheet_cells_reader(&name) else { continue };
        let formats = formats.get_or_insert_with(|| Vec::from_iter(cells.styles().iter().map(number_format)));
        while !rows.sink.is_full()
            && let Some((cell, style)) = cells.next_cell_with_style_id().map_err(damaged)?
        {
            let value = cell.get_value().clone().into();
            let shown = number_of(&value).zip(formats.get(style).and_then(Option::as_ref));
            let shown = shown.and_then(|(number, (code, format))| {
                with_month_named(code, &value).as_ref().unwrap_or(format).try_format(number, &options).ok()
            });
            rows.push(cell.get_position().0 as usize, &value, shown);
        }
    }
    Ok(())
}

pub(super) fn read_xlsb(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    let mut book = Xlsb::new(Cursor::new(bytes)).map_err(damaged)?;
    for name in book.sheet_names() {
        let mut rows = Rows::begin(&name, sink);
        let Ok(mut cells) = book.worksheet_cells_reader(&name) else { continue };
        while !rows.sink.is_full()
            && let Some(cell) = cells.next_cell().map_err(damaged)?
        {
            rows.push(cell.get_position().0 as usize, &cell.get_value().clone().into(), None);
        }
    }
    Ok(())
}

pub(super) fn read_xls(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    let mut book = Xls::new(Cursor::new(bytes)).map_err(|error| match error {
        XlsError::Password => ExtractError::encrypted(),
        error => damaged(error),
    })?;
    for name in book.sheet_names() {
        let mut rows = Rows::begin(&name, sink);
        let Ok(cells) = book.worksheet_range(&name) else { continue };
        cells.used_cells().for_each(|(row, _, value)| rows.push(row, value, None));
    }
    Ok(())
}

/// Adds headers and footers without their codes, such as `&L`, `&12` and `&"Arial,Bold"`.
pub(super) fn push_margins(margins: &str, sink: &mut Sink) {
    sink.end_line();
    for (number, piece) in margins.split('&').enumerate() {
        let text = match piece.as_bytes() {
            _ if number == 0 => Some(piece),
            [b'"', ..] => piece.splitn(3, '"').nth(2),
            [b'0'..=b'9', ..] => Some(piece.trim_start_matches(|c: char| c.is_ascii_digit())),
            [b'K', ..] => piece.get(7..),
            _ => piece.get(1..),
        };
        sink.push(text.unwrap_or_default());
        sink.end_word();
    }
}

fn number_format(style: &Style) -> Option<(String, NumberFormat)> {
    let code = &style.number_format.as_ref()?.format_code;
    let format = NumberFormat::parse(code).ok().filter(|_| !code.eq_ignore_ascii_case("general"))?;
    Some((code.clone(), format))
}

/// After an hour, the formatter takes even `mmmm` for minutes.
fn with_month_named(code: &str, value: &Data) -> Option<NumberFormat> {
    let (Data::DateTime(time), true) = (value, code.split_once("mmm")?.0.contains('h')) else { return None };
    let name = time::Month::try_from(time.to_ymd_hms_milli().1).ok()?.to_string();
    NumberFormat::parse(
        &code.replace("mmmm", &format!("\"{name}\"")).replace("mmm", &format!("\"{}\"", &name[..3])),
    )
    .ok()
}

fn number_of(value: &Data) -> Option<f64> {
    match value {
        Data::Int(number) => Some(*number as f64),
        Data::Float(number) => Some(*number),
        Data::DateTime(time) => Some(time.as_f64()),
        _ => None,
    }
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

    /// Adds a cell as it is `shown`, and its value too if that has other digits.
    fn push(&mut self, row: usize, value: &Data, shown: Option<String>) {
        let plain = match value {
            Data::Empty | Data::Error(_) => return,
            Data::DateTime(time) if time.is_datetime() => match time.to_ymd_hms_milli() {
                (.., hour, minute, _, _) if time.as_f64() < 1.0 => format!("{hour:02}:{minute:02}"),
                (year, month, day, 0, 0, ..) => format!("{year}-{month:02}-{day:02}"),
                (year, month, day, hour, minute, ..) => {
                    format!("{year}-{month:02}-{day:02} {hour:02}:{minute:02}")
                }
            },
            other => other.to_string(),
        };
        let digits = |text: &str| text.replace(|c: char| !c.is_ascii_digit(), "");
        self.sink.push(if self.row.replace(row) == Some(row) { "\t" } else { "\n" });
        self.sink.push(&match shown {
            Some(shown) if digits(&shown).starts_with(&digits(&plain)) => shown.trim().to_owned(),
            Some(shown) => format!("{} ({plain})", shown.trim()),
            None => plain,
        });
    }
}

fn damaged(cause: impl std::fmt::Display) -> ExtractError {
    ExtractError::unreadable("workbook", cause)
}
