//! An e-mail's subject, correspondents, bodies and attachment names, and those of the messages that it forwards.

use mail_parser::{Message, MessageParser, MimeHeaders, PartType};

use super::sink::Sink;
use super::{charset, html};
use crate::job::ExtractError;
use crate::limits::MAIL_DEPTH_MAX;

pub(super) fn read(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    if let Some(message) = MessageParser::default().parse(bytes) {
        read_message(&message, 0, sink);
    }
    if sink.is_empty() {
        sink.push(&charset::decode(bytes, None)?);
    }
    Ok(())
}

fn read_message(message: &Message<'_>, depth: usize, sink: &mut Sink) {
    sink.push(message.subject().unwrap_or_default());
    sink.end_line();
    for people in [message.from(), message.to(), message.cc()].into_iter().flatten() {
        for word in people.iter().flat_map(|person| [person.name(), person.address()]).flatten() {
            sink.push(word);
            sink.end_word();
        }
        sink.end_line();
    }
    for part in message.text_bodies().chain(message.attachments()) {
        sink.push(part.attachment_name().unwrap_or_default());
        sink.end_line();
        match &part.body {
            PartType::Text(text) => sink.push(text),
            PartType::Html(text) => html::read_decoded(text, sink),
            PartType::Message(inner) if depth < MAIL_DEPTH_MAX => read_message(inner, depth + 1, sink),
            _ => {}
        }
        sink.end_line();
    }
}
