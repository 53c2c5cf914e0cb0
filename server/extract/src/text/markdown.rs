//! The text of Markdown as a reader sees it, without markup and link targets.

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

use super::sink::Sink;
use super::{html, pictures};

pub(super) fn read(markdown: &str, sink: &mut Sink) {
    let options = Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH | Options::ENABLE_TASKLISTS;
    // A block of HTML arrives line by line, and a tag or a comment may span lines.
    let mut block = String::new();
    for event in Parser::new_ext(markdown, options) {
        match event {
            _ if sink.is_full() => break,
            Event::Text(text) | Event::Code(text) => sink.push(&text),
            Event::Html(line) => block.push_str(&line),
            Event::End(TagEnd::HtmlBlock) => html::read_decoded(&std::mem::take(&mut block), sink),
            // Often not a tag at all, as in `Vec<String>`.
            Event::InlineHtml(tag) => sink.push(&tag),
            Event::Start(Tag::Emphasis | Tag::Strong | Tag::Strikethrough | Tag::Link { .. })
            | Event::End(TagEnd::Emphasis | TagEnd::Strong | TagEnd::Strikethrough | TagEnd::Link) => {}
            Event::Start(Tag::Image { dest_url, .. }) => {
                pictures::read_data_url(dest_url.as_bytes(), sink);
                sink.end_line();
            }
            Event::SoftBreak | Event::Start(Tag::TableCell) | Event::End(TagEnd::TableCell) => {
                sink.end_word()
            }
            _ => sink.end_line(),
        }
    }
}
