//! The visible text of HTML and XHTML.

use encoding_rs::{Encoding, UTF_8};
use html5gum::{DefaultEmitter, StartTag, State, Token, Tokenizer};

use super::sink::Sink;
use super::{charset, pictures};
use crate::formats::{position, preamble};
use crate::job::ExtractError;
use crate::limits::NESTING_DEPTH_MAX;

/// Elements that may be in the middle of a word.
const INLINE: &str = "a abbr b bdi big cite code del em font i ins kbd mark rb rp rt ruby s small span strong sub sup \
                      tt u var wbr";
/// The types of `input` that do not show their value.
const VALUELESS: [&str; 8] = ["checkbox", "color", "file", "hidden", "image", "password", "radio", "range"];

pub(super) fn read(bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    read_decoded(&charset::decode(bytes, declared_encoding(bytes))?, sink);
    Ok(())
}

pub(super) fn read_decoded(html: &str, sink: &mut Sink) {
    let mut tokens = Tokenizer::new_with_emitter(html, DefaultEmitter::default());
    let (mut is_hidden, mut is_furigana) = (false, false);
    // The target of the open link, and of the one that has ended since the last text.
    let (mut link, mut ended_link) = (None, None);
    while let Some(Ok(token)) = tokens.next()
        && !sink.is_full()
    {
        let name = match token {
            Token::StartTag(tag) => {
                let is_code = !tag.self_closing && matches!(&tag.name[..], b"script" | b"style");
                (is_hidden, is_furigana) = (is_code || &tag.name[..] == b"rp", &tag.name[..] == b"rt");
                if let Some(url) = tag.attributes.get(&b"src"[..]) {
                    pictures::read_data_url(url, sink);
                }
                if is_code {
                    tokens.set_state(State::ScriptData);
                }
                if let Some(frame) =
                    tag.attributes.get(&b"srcdoc"[..]).filter(|_| sink.depth < NESTING_DEPTH_MAX)
                {
                    sink.depth += 1;
                    read_decoded(&String::from_utf8_lossy(frame), sink);
                    sink.depth -= 1;
                }
                if let Some(label) = form_label(&tag) {
                    sink.end_line();
                    sink.push(&String::from_utf8_lossy(label));
                }
                if &tag.name[..] == b"a" {
                    link = tag.attributes.get(&b"href"[..]).map(|target| target.to_vec());
                    // In a menu, only the style sheet sets them apart.
                    if link.is_some() && ended_link.is_some() && link != ended_link {
                        sink.end_word();
                    }
                }
                tag.name
            }
            Token::EndTag(tag) => {
                (is_hidden, is_furigana) = (false, false);
                if &tag.name[..] == b"a" {
                    ended_link = link.take();
                }
                tag.name
            }
            Token::String(text) if is_furigana => {
                sink.push_aside(&String::from_utf8_lossy(&text));
                continue;
            }
            Token::String(text) if !is_hidden => {
                ended_link = None;
                for (index, word) in String::from_utf8_lossy(&text).split(char::is_whitespace).enumerate() {
                    if index > 0 {
                        sink.end_word();
                    }
                    sink.push(word);
                }
                continue;
            }
            _ => continue,
        };
        match &name[..] {
            b"td" | b"th" => sink.end_word(),
            name if INLINE.split(' ').any(|inline| inline.as_bytes() == name) => {}
            _ => sink.end_line(),
        }
    }
}

/// The text that a form's control shows from its attributes.
fn form_label(tag: &StartTag<()>) -> Option<&[u8]> {
    let get = |name: &str| tag.attributes.get(name.as_bytes()).map(|it| &it[..]).filter(|it| !it.is_empty());
    let is_valueless = |kind: &[u8]| VALUELESS.iter().any(|it| kind.eq_ignore_ascii_case(it.as_bytes()));
    match &tag.name[..] {
        b"input" if get("type").is_some_and(is_valueless) => get("placeholder"),
        b"input" => get("value").or_else(|| get("placeholder")),
        b"textarea" => get("placeholder"),
        b"optgroup" | b"option" => get("label"),
        _ => None,
    }
}

/// The legacy encoding that a `meta` element or an XML declaration names.
fn declared_encoding(bytes: &[u8]) -> Option<&'static Encoding> {
    let head = preamble(bytes).to_ascii_lowercase();
    let after = |key: &[u8]| position(&head, key).map(|at| &head[at + key.len()..]);
    let value = after(b"charset=").or_else(|| after(b"encoding="))?;
    let label = value.split(|byte| b"\"'; />".contains(byte)).find(|label| !label.is_empty())?;
    Encoding::for_label(label).filter(|encoding| encoding.output_encoding() != UTF_8)
}
