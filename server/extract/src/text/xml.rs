//! The paragraphs of an Office Open XML or OpenDocument part. Custom entities are never expanded.

use std::io::BufRead;

use quick_xml::Reader;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::Event;

use super::sink::Sink;

/// The elements that matter in a format, by local name.
pub(super) struct Dialect {
    /// Only the content of these elements counts as text.
    text: &'static [&'static [u8]],
    /// Deleted text, duplicates for older programs, and embedded files.
    hidden: &'static [&'static [u8]],
}

pub(super) const OFFICE_OPEN: Dialect = Dialect { text: &[b"t"], hidden: &[b"Fallback", b"moveFrom", b"rt"] };
pub(super) const OPEN_DOCUMENT: Dialect =
    Dialect { text: &[b"p", b"h"], hidden: &[b"tracked-changes", b"binary-data", b"note-citation"] };

pub(super) fn read(part: impl BufRead, dialect: &Dialect, sink: &mut Sink) -> quick_xml::Result<()> {
    let mut reader = Reader::from_reader(part);
    reader.config_mut().expand_empty_elements = true;
    let (mut text_depth, mut hidden_depth) = (0_isize, 0_isize);
    let mut buffer = Vec::new();
    while !sink.is_full() {
        buffer.clear();
        let is_visible = text_depth > 0 && hidden_depth == 0;
        let mut element = |name: &[u8], step: isize, sink: &mut Sink| {
            text_depth += step * isize::from(dialect.text.contains(&name));
            hidden_depth += step * isize::from(dialect.hidden.contains(&name));
            match name {
                b"p" | b"h" | b"br" | b"cr" | b"line-break" | b"annotation" | b"frame" => sink.end_line(),
                b"s" | b"tab" | b"noBreakHyphen" | b"creator" | b"creator-initials" | b"date-string" => {
                    sink.end_word()
                }
                _ => {}
            }
        };
        match reader.read_event_into(&mut buffer)? {
            Event::Start(tag) => element(tag.local_name().as_ref(), 1, sink),
            Event::End(tag) => element(tag.local_name().as_ref(), -1, sink),
            Event::Text(text) if is_visible => sink.push(&String::from_utf8_lossy(&text)),
            Event::CData(text) if is_visible => sink.push(&String::from_utf8_lossy(&text)),
            Event::GeneralRef(entity) if is_visible => match entity.resolve_char_ref() {
                Ok(Some(c)) => sink.push(c.encode_utf8(&mut [0; 4])),
                _ => sink.push(resolve_xml_entity(&String::from_utf8_lossy(&entity)).unwrap_or(" ")),
            },
            Event::Eof => break,
            _ => {}
        }
    }
    Ok(())
}
