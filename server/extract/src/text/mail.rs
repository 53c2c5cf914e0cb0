//! An e-mail's subject, correspondents, bodies and attachments, and those of the messages that it forwards.

use std::collections::BTreeSet;

use mail_parser::{Message, MessageParser, MessagePart, MimeHeaders, PartType};
use types::TextGap;

use super::sink::{ReadInner, Sink};
use super::{charset, html, pictures};
use crate::formats;
use crate::job::ExtractError;
use crate::limits::MAIL_DEPTH_MAX;

pub(super) fn read(bytes: &[u8], sink: &mut Sink, inner: ReadInner) -> Result<(), ExtractError> {
    let size = sink.size();
    if let Some(message) = MessageParser::default().parse(bytes) {
        let closed = with_last_boundary(&message, bytes);
        sink.note(closed.is_some().then_some(TextGap::Damaged));
        let repaired = closed.as_deref().and_then(|bytes| MessageParser::default().parse(bytes));
        read_message(repaired.as_ref().unwrap_or(&message), 0, sink, inner);
    }
    if sink.size() == size {
        sink.push(&charset::decode(bytes, None)?);
    }
    Ok(())
}

/// Closes a message that was cut off, whose last part the parser would leave undecoded.
fn with_last_boundary(message: &Message<'_>, bytes: &[u8]) -> Option<Vec<u8>> {
    let last = message.parts.last().filter(|part| part.is_encoding_problem)?;
    let before = bytes.get(..last.offset_header as usize)?.trim_ascii_end();
    let boundary = before.rsplit(|byte| *byte == b'\n').next().filter(|line| line.starts_with(b"--"))?;
    Some([bytes, b"\r\n", boundary, b"--\r\n"].concat())
}

fn read_message(message: &Message<'_>, depth: usize, sink: &mut Sink, inner: ReadInner) {
    sink.push(message.subject().unwrap_or_default());
    sink.end_line();
    for people in [message.from(), message.to(), message.cc(), message.bcc()].into_iter().flatten() {
        for word in people.iter().flat_map(|person| [person.name(), person.address()]).flatten() {
            sink.push(word);
            sink.end_word();
        }
        sink.end_line();
    }
    let alternatives = message.html_body.iter().filter(|id| !message.text_body.contains(id));
    let alternatives =
        alternatives.filter_map(|id| message.part(*id)).filter(|part| adds_words(message, part));
    // An inline picture is listed both as a body and as an attachment.
    let bodies = message.text_bodies().chain(alternatives).filter(|part| part.is_text());
    for part in bodies.chain(message.attachments()) {
        let name = part.attachment_name().unwrap_or_default();
        sink.note(part.is_encoding_problem.then_some(TextGap::Damaged));
        sink.push(name);
        sink.end_line();
        let is_picture =
            formats::is_picture(name) || part.content_type().is_some_and(|kind| kind.ctype() == "image");
        let is_media = part.content_type().is_some_and(|kind| {
            matches!(kind.ctype(), "audio" | "video")
                || kind.subtype().is_some_and(|subtype| subtype.ends_with("signature"))
        });
        match &part.body {
            PartType::Text(text) if text.starts_with("{\\rtf") => inner(name, text.as_bytes(), sink),
            PartType::Text(text) => sink.push(text),
            PartType::Html(text) => html::read_decoded(text, sink),
            PartType::Message(forwarded) if depth < MAIL_DEPTH_MAX => {
                read_message(forwarded, depth + 1, sink, inner)
            }
            PartType::Message(_) => sink.note(Some(TextGap::Embedded)),
            PartType::Binary(bytes) | PartType::InlineBinary(bytes) if is_picture => {
                pictures::read_inner(bytes, sink)
            }
            PartType::Binary(bytes) | PartType::InlineBinary(bytes) if !is_media => inner(name, bytes, sink),
            _ => {}
        }
        sink.end_line();
    }
}

/// Whether an HTML alternative says more than the plain text.
fn adds_words(message: &Message<'_>, alternative: &MessagePart<'_>) -> bool {
    let is_separator = |c: char| !c.is_alphanumeric();
    let plain = message.text_bodies().filter_map(MessagePart::text_contents);
    let known = BTreeSet::from_iter(plain.flat_map(|text| text.split(is_separator)).chain([""]));
    let mut shown = Sink::default();
    html::read_decoded(alternative.text_contents().unwrap_or_default(), &mut shown);
    shown.gap.is_some() || shown.finish().text.split(is_separator).any(|word| !known.contains(word))
}
