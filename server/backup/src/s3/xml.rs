//! Reads the XML of a store's answers, whatever its namespace and the order of its elements. Pure.

use quick_xml::Reader;
use quick_xml::escape::unescape;
use quick_xml::events::Event;

/// The children of an element that are not written as `<Empty/>`: the name and the markup within each.
#[derive(Debug, Default)]
pub struct Elements(Vec<(String, String)>);

impl Elements {
    /// The children of a document's root. `None` unless it is complete and has one of these names.
    pub fn of(document: &[u8], roots: &[&str]) -> Option<Self> {
        let top = Self::parse(String::from_utf8_lossy(document).trim_start_matches('\u{feff}'))?;
        roots.iter().find_map(|root| top.child(root))
    }

    fn parse(markup: &str) -> Option<Self> {
        let (mut reader, mut found) = (Reader::from_str(markup), Vec::new());
        loop {
            match reader.read_event().ok()? {
                Event::Start(start) => {
                    let name = start.local_name().into_inner().to_owned();
                    let within = reader.read_text(start.name()).ok()?;
                    found.push((name, within.into_inner().into_owned()));
                }
                Event::Eof => return Some(Self(found)),
                _ => {}
            }
        }
    }

    /// The children with a name.
    pub fn all(&self, name: &str) -> Vec<Self> {
        self.0.iter().filter(|child| child.0 == name).filter_map(|child| Self::parse(&child.1)).collect()
    }

    /// The children with any of these names, each with its name; `None` for one that is malformed.
    pub fn in_order<'a>(&'a self, names: &'a [&str]) -> impl Iterator<Item = (&'a str, Option<Self>)> {
        let named = self.0.iter().filter(|child| names.contains(&child.0.as_str()));
        named.map(|(name, markup)| (name.as_str(), Self::parse(markup)))
    }

    /// The first child with a name.
    pub fn child(&self, name: &str) -> Option<Self> {
        self.all(name).into_iter().next()
    }

    /// The text of a child, unless it is empty.
    pub fn text(&self, name: &str) -> Option<String> {
        let (_, markup) = self.0.iter().find(|child| child.0 == name && !child.1.is_empty())?;
        Some(unescape(markup).ok()?.into_owned())
    }

    /// That text as a number.
    pub fn number(&self, name: &str) -> Option<u64> {
        self.text(name)?.trim().parse().ok()
    }

    /// Whether that text is `true`.
    pub fn is_true(&self, name: &str) -> bool {
        self.text(name).is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
    }
}
