//! An e-mail's subject, correspondents, bodies and attachments, and those of the messages that it forwards.

use std::borrow::Cow;
use std::collections::BTreeSet;

use mail_parser::{DecodeProblems, MessageParser, MessagePart, MessageRef, PartFlags, PartKind};
use types::TextGap;

use super::sink::{ReadInner, Sink};
use super::{charset, html, pictures};
use crate::formats;
use crate::job::ExtractError;
use crate::limits::MAIL_DEPTH_MAX;

pub(super) fn read(bytes: &[u8], sink: &mut Sink, inner: ReadInner) -> Result<(), ExtractError> {
    let size = sink.size();
    if let Some(message) = MessageParser::default().parse(bytes) {
        let has = |flag| message.parts().any(|part| part.flags().contains(flag));
        let limits = [PartFlags::LIMIT_REACHED, PartFlags::NESTING_LIMIT, PartFlags::HEADER_LIMIT];
        sink.note(has(PartFlags::MISSING_DELIMITER).then_some(TextGap::Damaged));
        sink.note(limits.into_iter().any(has).then_some(TextGap::Embedded));
        read_message(message.root(), 0, sink, inner);
    }
    if sink.size() == size {
        sink.push(&charset::decode(bytes, None)?);
    }
    Ok(())
}

fn read_message(message: MessageRef<'_>, depth: usize, sink: &mut Sink, inner: ReadInner) {
    sink.push(message.subject().unwrap_or_default());
    sink.end_line();
    for people in [message.from(), message.to(), message.cc(), message.bcc()].into_iter().flatten() {
        for word in people.mailboxes().flat_map(|person| [person.name(), person.address()]).flatten() {
            sink.push(word);
            sink.end_word();
        }
        sink.end_line();
    }
    let alternatives = message.html_body().filter(|part| !part.in_text_body() && adds_words(message, part));
    let bodies = message.text_body().chain(alternatives).filter(|part| part.is_text());
    // The parser's list of attachments leaves out inline pictures.
    let is_body = |part: &MessagePart<'_>| part.is_text() && (part.in_text_body() || part.in_html_body());
    for part in bodies.chain(message.parts().filter(|part| !part.is_multipart() && !is_body(part))) {
        let name = part.attachment_name().unwrap_or_default();
        sink.push(name);
        sink.end_line();
        let is_picture =
            formats::is_picture(name) || part.content_type().is_some_and(|kind| kind.ctype() == "image");
        let is_media = part.content_type().is_some_and(|kind| {
            matches!(kind.ctype(), "audio" | "video")
                || kind.subtype().is_some_and(|subtype| subtype.ends_with("signature"))
        });
        match part.kind() {
            PartKind::Text => match text(&part, sink) {
                text if text.starts_with("{\\rtf") => inner(name, text.as_bytes(), sink),
                text => sink.push(&text),
            },
            PartKind::Html => html::read_decoded(&text(&part, sink), sink),
            PartKind::Message(forwarded) if depth < MAIL_DEPTH_MAX => {
                read_message(forwarded, depth + 1, sink, inner)
            }
            PartKind::Message(_) => sink.note(Some(TextGap::Embedded)),
            PartKind::Binary | PartKind::InlineBinary if is_picture => {
                pictures::read_inner(&noted(part.decoded_checked(), sink), sink)
            }
            PartKind::Binary | PartKind::InlineBinary if !is_media => {
                inner(name, &noted(part.decoded_checked(), sink), sink)
            }
            _ => {}
        }
        sink.end_line();
    }
}

fn text<'m>(part: &MessagePart<'m>, sink: &mut Sink) -> Cow<'m, str> {
    noted(part.text_checked().unwrap_or_default(), sink)
}

/// A part's content, after noting whether it was decoded in full.
fn noted<T>((content, problems): (T, DecodeProblems), sink: &mut Sink) -> T {
    sink.note(problems.contains(DecodeProblems::MALFORMED_TRANSFER_ENCODING).then_some(TextGap::Damaged));
    content
}

/// Whether an HTML alternative says more than the plain text.
fn adds_words(message: MessageRef<'_>, alternative: &MessagePart<'_>) -> bool {
    let is_separator = |c: char| !c.is_alphanumeric();
    let plain = Vec::from_iter(message.text_body().filter_map(|part| part.text()));
    let known = BTreeSet::from_iter(plain.iter().flat_map(|text| text.split(is_separator)).chain([""]));
    let mut shown = Sink::default();
    html::read_decoded(&alternative.text().unwrap_or_default(), &mut shown);
    shown.gap.is_some() || shown.finish().text.split(is_separator).any(|word| !known.contains(word))
}
