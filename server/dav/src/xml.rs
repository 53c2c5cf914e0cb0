//! Reads the XML of requests into a small tree, and writes that of responses. Entities are never expanded.

use std::borrow::Cow;

use api::extension::{Problem, Result, read_body};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use http::header;
use quick_xml::escape::{resolve_xml_entity, unescape};
use quick_xml::events::{BytesStart, Event};
use quick_xml::name::{LocalName, NamespaceResolver, ResolveResult};
use quick_xml::{NsReader, XmlVersion};

use crate::limits::{DAV_ELEMENT_COUNT_MAX, DAV_XML_DEPTH_MAX, DAV_XML_NAME_SIZE_MAX, DAV_XML_SIZE_MAX};

/// The namespaces that every response declares. Some apps match these prefixes literally.
const PREFIXES: [(&str, &str); 4] = [
    ("DAV:", "d"),
    ("http://owncloud.org/ns", "oc"),
    ("http://nextcloud.org/ns", "nc"),
    ("http://www.w3.org/XML/1998/namespace", "xml"),
];
const DECLARATIONS: &str =
    r#"xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns" xmlns:nc="http://nextcloud.org/ns""#;

/// The name of an element or attribute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct XmlName {
    pub namespace: String,
    pub local: String,
}

/// An element with its descendants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct XmlElement {
    pub name: XmlName,
    attributes: Vec<(XmlName, String)>,
    content: Vec<XmlNode>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum XmlNode {
    Element(XmlElement),
    Text(String),
}

impl XmlName {
    /// `None` unless every response declares its namespace.
    pub fn prefix(&self) -> Option<&'static str> {
        PREFIXES.iter().find(|(namespace, _)| *namespace == self.namespace).map(|(_, prefix)| *prefix)
    }

    /// Compares it with a name such as `d:prop`.
    pub fn is(&self, prefixed: &str) -> bool {
        prefixed
            .split_once(':')
            .is_some_and(|(prefix, local)| local == self.local && Some(prefix) == self.prefix())
    }

    /// An element of this name without content.
    pub fn to_empty(&self) -> String {
        XmlElement { name: self.clone(), attributes: Vec::new(), content: Vec::new() }.to_fragment()
    }

    fn resolve((namespace, local): (ResolveResult<'_>, LocalName<'_>)) -> Result<Self> {
        let namespace = match namespace {
            ResolveResult::Bound(namespace) => namespace.into_inner(),
            ResolveResult::Unbound => "",
            ResolveResult::Unknown(_) => return Err(malformed("a prefix is not declared")),
        };
        let local = local.into_inner().to_owned();
        let is_first = |c: char| c.is_ascii_alphabetic() || c == '_' || (c.is_alphabetic() && c >= 'À');
        if !local.starts_with(is_first) || !local.chars().all(|c| is_first(c) || "-.0123456789".contains(c)) {
            return Err(malformed("a name has characters that are not allowed"));
        }
        if namespace.len().max(local.len()) > DAV_XML_NAME_SIZE_MAX {
            return Err(malformed(format!("a name is longer than {DAV_XML_NAME_SIZE_MAX} bytes")));
        }
        Ok(Self { namespace: unescape(namespace).map_err(malformed)?.into_owned(), local })
    }
}

impl XmlElement {
    /// Reads a request's body, whose root must have this name; `None` if it is empty.
    pub async fn read(body: Body, root: &str) -> Result<Option<Self>> {
        let bytes = read_body(body, DAV_XML_SIZE_MAX).await?;
        if bytes.trim_ascii().is_empty() {
            return Ok(None);
        }
        let element = Self::from_document(&bytes)?;
        if element.name.is(root) {
            Ok(Some(element))
        } else {
            Err(malformed(format!("its root is not {root}")))
        }
    }

    /// The root of a document in any encoding.
    pub fn from_document(bytes: &[u8]) -> Result<Self> {
        Self::parse(&decode(bytes)?)
    }

    /// Reads what [`Self::to_fragment`] wrote. Stored text may come from anywhere, so it is never sent unparsed.
    pub fn from_fragment(bytes: &[u8]) -> Option<Self> {
        let text = format!("<d:prop {DECLARATIONS}>{}</d:prop>", str::from_utf8(bytes).ok()?);
        Self::parse(&text).ok()?.children().next().cloned()
    }

    fn parse(text: &str) -> Result<Self> {
        let mut reader = NsReader::from_str(text);
        reader.config_mut().expand_empty_elements = true;
        let (mut open, mut root, mut count) = (Vec::<Self>::new(), None, 0);
        loop {
            let text = match reader.read_event().map_err(malformed)? {
                Event::Start(start) if root.is_none() => {
                    count += 1;
                    if count > DAV_ELEMENT_COUNT_MAX || open.len() >= DAV_XML_DEPTH_MAX {
                        let limits =
                            format!("{DAV_ELEMENT_COUNT_MAX} elements or {DAV_XML_DEPTH_MAX} levels");
                        return Err(malformed(format!("it has more than {limits}")));
                    }
                    open.push(Self::start(&start, reader.resolver())?);
                    continue;
                }
                Event::End(_) => {
                    match (open.pop(), open.last_mut()) {
                        (Some(element), Some(parent)) => parent.content.push(XmlNode::Element(element)),
                        (element, _) => root = element,
                    }
                    continue;
                }
                Event::Text(text) => text.xml10_content(),
                Event::CData(text) => text.xml10_content(),
                Event::GeneralRef(name) => match name.resolve_char_ref().map_err(malformed)? {
                    Some(character) => character.to_string().into(),
                    None => resolve_xml_entity(&name).ok_or_else(|| malformed("it uses an entity"))?.into(),
                },
                Event::Comment(_) | Event::Decl(_) | Event::PI(_) => continue,
                Event::DocType(_) => return Err(malformed("it has a document type")),
                Event::Start(_) | Event::Empty(_) => return Err(malformed("it has a second root")),
                Event::Eof => return root.ok_or_else(|| malformed("it ends early")),
            };
            match open.last_mut().map(|parent| &mut parent.content) {
                Some(content) => match content.last_mut() {
                    Some(XmlNode::Text(earlier)) => earlier.push_str(&text),
                    _ => content.push(XmlNode::Text(text.into_owned())),
                },
                None if text.trim().is_empty() => {}
                None => return Err(malformed("it has text outside its root")),
            }
        }
    }

    fn start(start: &BytesStart<'_>, resolver: &NamespaceResolver) -> Result<Self> {
        let mut attributes = Vec::new();
        for attribute in start.attributes() {
            let attribute = attribute.map_err(malformed)?;
            if attribute.key.as_namespace_binding().is_none() {
                let name = XmlName::resolve(resolver.resolve_attribute(attribute.key))?;
                if attributes.iter().any(|(other, _)| *other == name) {
                    return Err(malformed("an attribute is repeated"));
                }
                let value = attribute.normalized_value(XmlVersion::Implicit1_0).map_err(malformed)?;
                attributes.push((name, value.into_owned()));
            }
        }
        Ok(Self {
            name: XmlName::resolve(resolver.resolve_element(start.name()))?,
            attributes,
            content: Vec::new(),
        })
    }

    pub fn children(&self) -> impl Iterator<Item = &Self> {
        self.content
            .iter()
            .filter_map(|node| if let XmlNode::Element(child) = node { Some(child) } else { None })
    }

    /// Follows names such as `d:from/d:scope` to a descendant.
    pub fn find(&self, path: &str) -> Option<&Self> {
        path.split('/').try_fold(self, |parent, name| parent.children().find(|child| child.name.is(name)))
    }

    /// The text before its first child, trimmed.
    pub fn text(&self) -> &str {
        if let Some(XmlNode::Text(text)) = self.content.first() { text.trim() } else { "" }
    }

    /// The element as it stands in a response.
    pub fn to_fragment(&self) -> String {
        let XmlName { namespace, local } = &self.name;
        let (tag, mut out) = match self.name.prefix() {
            Some(prefix) => (format!("{prefix}:{local}"), format!("<{prefix}:{local}")),
            None => (local.clone(), format!(r#"<{local} xmlns="{}""#, escape(namespace))),
        };
        for (index, (name, value)) in self.attributes.iter().enumerate() {
            let prefix = match name.prefix() {
                Some(prefix) => format!("{prefix}:"),
                None if name.namespace.is_empty() => String::new(),
                None => format!(r#"xmlns:a{index}="{}" a{index}:"#, escape(&name.namespace)),
            };
            out += &format!(r#" {prefix}{}="{}""#, name.local, escape(value));
        }
        let content = self.content.iter().map(|node| match node {
            XmlNode::Element(child) => child.to_fragment().into(),
            XmlNode::Text(text) => escape(text),
        });
        match content.collect::<String>() {
            content if content.is_empty() => format!("{out}/>"),
            content => format!("{out}>{content}</{tag}>"),
        }
    }
}

/// Decodes a document by its byte order mark, its first character or its declaration.
fn decode(bytes: &[u8]) -> Result<Cow<'_, str>> {
    let declared = || {
        let Ok(Event::Decl(declaration)) =
            NsReader::from_reader(bytes).read_event_into(&mut Vec::new()).map(Event::into_owned)
        else {
            return Some(UTF_8);
        };
        // A declaration that could be read is not in UTF-16, whatever it says.
        declaration
            .encoding()
            .map_or(Some(UTF_8), |label| Some(Encoding::for_label(label.ok()?.as_bytes())?.output_encoding()))
    };
    let (encoding, start) = match (Encoding::for_bom(bytes), bytes) {
        (Some(found), _) => found,
        (None, [b'<', 0, ..]) => (UTF_16LE, 0),
        (None, [0, b'<', ..]) => (UTF_16BE, 0),
        _ => (declared().ok_or_else(|| malformed("its encoding is unknown"))?, 0),
    };
    let text = encoding.decode_without_bom_handling_and_without_replacement(&bytes[start..]);
    text.ok_or_else(|| malformed(format!("it is not valid {}", encoding.name())))
}

fn malformed(cause: impl std::fmt::Display) -> Problem {
    Problem::invalid(format!("the request's XML cannot be read: {cause}"))
}

/// Makes text safe as content or as an attribute. Characters that XML cannot carry are replaced.
pub fn escape(text: &str) -> Cow<'_, str> {
    let replacement = |character| match character {
        '&' => Some("&amp;"),
        '<' => Some("&lt;"),
        '>' => Some("&gt;"),
        '"' => Some("&quot;"),
        '\t' => Some("&#9;"),
        '\n' => Some("&#10;"),
        '\r' => Some("&#13;"),
        '\0'..' ' | '\u{fffe}' | '\u{ffff}' => Some("\u{fffd}"),
        _ => None,
    };
    if text.chars().all(|character| replacement(character).is_none()) {
        return text.into();
    }
    let pieces = text.char_indices().map(|(at, c)| replacement(c).unwrap_or(&text[at..at + c.len_utf8()]));
    pieces.collect::<String>().into()
}

/// The beginning of a document, up to its root's content.
pub fn opening(root: &str) -> String {
    format!("<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<{root} {DECLARATIONS}>")
}

/// A whole document.
pub fn document(root: &str, content: &str) -> Response {
    respond(format!("{}{content}</{root}>", opening(root)).into())
}

/// Nextcloud's desktop app insists on this media type, to the letter.
pub fn respond(body: Body) -> Response {
    ([(header::CONTENT_TYPE, "application/xml; charset=utf-8")], body).into_response()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn fragment(bytes: &[u8]) -> Result<String> {
        Ok(XmlElement::from_document(bytes)?.to_fragment())
    }

    #[test]
    fn a_document_means_the_same_in_any_encoding() {
        let text = |encoding: &str| {
            format!("<?xml version='1.0' encoding='{encoding}'?>\r\n<D:a xmlns:D='DAV:'>é</D:a>\r\n")
        };
        let wide =
            |text: String, order: fn(u16) -> [u8; 2]| Vec::from_iter(text.encode_utf16().flat_map(order));
        for bytes in [
            format!("\u{feff}{}", text("utf-8")).into_bytes(),
            text("utf-16").into_bytes(),
            text("ISO-8859-1").chars().map(|character| character as u8).collect(),
            wide(format!("\u{feff}{}", text("utf-16")), u16::to_le_bytes),
            wide(text("utf-16"), u16::to_be_bytes),
        ] {
            assert_eq!(fragment(&bytes).unwrap(), "<d:a>é</d:a>");
        }
    }

    #[test]
    fn a_refusal_names_its_cause() {
        for (text, cause) in [
            ("<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>", "document type"),
            ("<a>&b;</a>", "entity"),
            (&"<a>".repeat(100), "levels"),
            (&format!("<a>{}</a>", "<b/>".repeat(DAV_ELEMENT_COUNT_MAX)), "elements"),
            ("<a xmlns:b=''><b:c/></a>", "prefix"),
            ("<a\"b\"/>", "characters"),
            ("<a xmlns:b='x' xmlns:c='x' b:d='' c:d=''/>", "repeated"),
            ("<a/><b/>", "second root"),
            ("<a><b/>", "ends early"),
            ("<?xml version='1.0' encoding='klingon'?><a/>", "encoding"),
        ] {
            let problem = fragment(text.as_bytes()).unwrap_err();
            assert!(problem.detail().contains(cause), "{text}: {problem:?}");
        }
    }

    fn name() -> impl Strategy<Value = XmlName> {
        ("|DAV:|urn:[a&<\"]{1,3}", "[a-cé][a-c1.-]{0,2}")
            .prop_map(|(namespace, local)| XmlName { namespace, local })
    }

    fn element() -> impl Strategy<Value = XmlElement> {
        let text = || "[a&<>\"' \t\r\n\\]\u{10000}]{1,5}";
        let leaf =
            (name(), proptest::option::of((name(), text())), text()).prop_map(|(name, attribute, text)| {
                XmlElement {
                    name,
                    attributes: attribute.into_iter().collect(),
                    content: vec![XmlNode::Text(text)],
                }
            });
        leaf.prop_recursive(3, 12, 3, |inner| {
            (name(), proptest::collection::vec(inner.prop_map(XmlNode::Element), 0..3))
                .prop_map(|(name, content)| XmlElement { name, attributes: Vec::new(), content })
        })
    }

    proptest! {
        #[test]
        fn an_element_survives_being_stored(element in element()) {
            prop_assert_eq!(XmlElement::from_fragment(element.to_fragment().as_bytes()), Some(element));
        }
    }
}
