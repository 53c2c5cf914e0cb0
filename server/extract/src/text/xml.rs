//! The paragraphs of an Office Open XML or OpenDocument part. Custom entities are never expanded.

use std::io::BufRead;

use quick_xml::Reader;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::{BytesStart, Event};
use types::TextGap;

use super::escapes::unescape;
use super::sink::{Sink, WORD_END};

/// The elements that matter in a format, by local name.
pub(super) struct Dialect {
    /// Only the content of these elements counts as text.
    text: &'static [&'static str],
    /// Deleted text, duplicates for older programs, and embedded files.
    hidden: &'static [&'static str],
    /// A template's placeholders hold prompts, which no slide shows.
    hides_placeholders: bool,
}

/// `v` is a value in a chart, and `text` a comment.
pub(super) const OFFICE_OPEN: Dialect =
    Dialect { text: &["t", "v", "text"], hidden: &["Fallback", "moveFrom"], hides_placeholders: false };
pub(super) const SLIDE_TEMPLATE: Dialect = Dialect { hides_placeholders: true, ..OFFICE_OPEN };
pub(super) const SHEET_MARGINS: Dialect = Dialect {
    text: &["oddHeader", "oddFooter", "evenHeader", "evenFooter", "firstHeader", "firstFooter"],
    ..OFFICE_OPEN
};
pub(super) const OPEN_DOCUMENT: Dialect = Dialect {
    text: &["p", "h", "mi", "mn", "mo", "mtext"],
    hidden: &["tracked-changes", "binary-data", "note-citation"],
    hides_placeholders: false,
};

pub(super) fn read(part: impl BufRead, dialect: &Dialect, sink: &mut Sink) -> quick_xml::Result<()> {
    let mut reader = Reader::from_reader(part);
    reader.config_mut().expand_empty_elements = true;
    let (mut text_depth, mut hidden_depth, mut is_placeholder) = (0_isize, 0_isize, false);
    let (mut buffer, mut aside_depth, mut is_workbook) = (Vec::new(), 0_isize, false);
    while !sink.is_full() {
        buffer.clear();
        let is_shown = hidden_depth == 0 && !is_placeholder;
        let is_visible = text_depth > 0 && is_shown;
        let push = if aside_depth > 0 { Sink::push_aside } else { Sink::push };
        let mut element = |name: &str, step: isize, sink: &mut Sink| {
            text_depth += step * isize::from(dialect.text.contains(&name));
            hidden_depth += step * isize::from(dialect.hidden.contains(&name));
            match name {
                "p" | "h" | "br" | "cr" | "line-break" | "frame" | "text" | "desc" => push(sink, "\n"),
                "s" | "tab" | "v" | "mi" | "mn" | "mo" | "mtext" | "num" | "den" | "creator"
                | "creator-initials" | "date-string" => push(sink, WORD_END),
                "noBreakHyphen" if step > 0 && is_shown => sink.push("-"),
                "rt" | "ruby-text" => aside_depth += step,
                "annotation" => {
                    aside_depth += step;
                    sink.push_aside("\n");
                }
                "binary-data" => sink.note(Some(TextGap::Embedded)),
                "ph" | "sp" => is_placeholder = dialect.hides_placeholders && name == "ph",
                _ => {}
            }
        };
        match reader.read_event_into(&mut buffer)? {
            Event::Start(tag) => {
                is_workbook |= tag.local_name().as_ref() == "spreadsheet";
                match label(&tag, is_workbook).filter(|_| is_shown) {
                    Some(label) => sink.push(&format!("\n{label}\n")),
                    None => element(tag.local_name().as_ref(), 1, sink),
                }
            }
            Event::End(tag) => element(tag.local_name().as_ref(), -1, sink),
            Event::Text(text) if is_visible => push(sink, &text),
            Event::CData(text) if is_visible => push(sink, &text),
            Event::GeneralRef(entity) if is_visible => match entity.resolve_char_ref() {
                Ok(Some(c)) => push(sink, c.encode_utf8(&mut [0; 4])),
                _ => push(sink, resolve_xml_entity(&entity).unwrap_or(" ")),
            },
            Event::Eof => break,
            _ => {}
        }
    }
    Ok(())
}

/// Text that an attribute holds: WordArt, a sheet's name, or the words around a list's numbers, as in `Article %1`.
fn label(tag: &BytesStart<'_>, is_workbook: bool) -> Option<String> {
    let words = |pattern: String| {
        let words = pattern.split(|c: char| !c.is_alphabetic());
        // A single letter is a bullet.
        Vec::from_iter(words.filter(|word| word.len() > 1)).join(" ")
    };
    match tag.local_name().as_ref() {
        "textpath" => attribute(tag, "string"),
        "table" if is_workbook => attribute(tag, "table:name"),
        "lvlText" => attribute(tag, "w:val").map(words),
        "list-level-style-number" | "outline-level-style" => {
            let around = ["style:num-prefix", "style:num-suffix"].map(|name| attribute(tag, name));
            Some(words(around.map(Option::unwrap_or_default).join(" ")))
        }
        _ => None,
    }
}

/// The targets of the relationships whose type has this ending.
pub(super) fn targets(relationships: &[u8], kind: &str) -> Vec<String> {
    let (mut reader, mut targets) = (Reader::from_reader(relationships), Vec::new());
    loop {
        match reader.read_event() {
            Ok(Event::Start(tag) | Event::Empty(tag)) => {
                let is_wanted = attribute(&tag, "Type").is_some_and(|found| found.ends_with(kind));
                targets.extend(attribute(&tag, "Target").filter(|_| is_wanted));
            }
            Ok(Event::Eof) | Err(_) => return targets,
            Ok(_) => {}
        }
    }
}

fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let value = tag.try_get_attribute(name).ok()??.value;
    Some(unescape(".xml", &value).into_owned())
}
