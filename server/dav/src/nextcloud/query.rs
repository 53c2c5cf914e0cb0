//! The condition of a `SEARCH` (RFC 5323), as far as the apps use it. Pure.

use std::cmp::Ordering;

use api::extension::{Problem, Result};
use proto::search::{FileCategory, SearchFields, SearchFilter, SearchQuery};
use types::{InodeId, Millis};

use crate::properties::{gallery_type, last_modified};
use crate::resource::DavResource;
use crate::xml::XmlElement;

/// A condition on a file or folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DavQuery {
    All(Vec<Self>),
    Any(Vec<Self>),
    Not(Box<Self>),
    Folder,
    Favourite,
    Id(InodeId),
    /// Patterns in lower case, in which `%` stands for any text.
    Name(String),
    MediaType(String),
    /// From a second on, and before another.
    Modified(u64, u64),
}

impl DavQuery {
    /// Properties are known by their local names, since Android gives some the wrong namespace.
    pub fn read(element: &XmlElement) -> Result<Self> {
        let operands = || element.children().map(Self::read).collect::<Result<Vec<_>>>();
        let property = element.find("d:prop").and_then(|prop| prop.children().next());
        let literal = element.find("d:literal").map_or("", XmlElement::text);
        let (operator, property) =
            (element.name.local.as_str(), property.map_or("", |it| it.name.local.as_str()));
        let unknown =
            || Problem::invalid(format!("this search is not possible: {property} {operator} {literal}"));
        let seconds = || {
            let time = literal.parse().ok().or_else(|| Some(front::date::parse_rfc3339(literal)?.0 / 1000));
            // A time before 1970 is a range's open end.
            time.or(literal.starts_with(['-', '0', '1']).then_some(0))
                .map(|time: u64| time.min(u64::MAX - 1))
                .ok_or_else(unknown)
        };
        Ok(match (operator, property) {
            ("where" | "and", _) => Self::All(operands()?),
            ("or", _) => Self::Any(operands()?),
            ("not", _) => Self::Not(Box::new(Self::All(operands()?))),
            ("is-collection", _) => Self::Folder,
            ("eq", "favorite") if ["yes", "1", "true"].contains(&literal) => Self::Favourite,
            ("eq", "fileid") => Self::Id(InodeId(literal.parse().map_err(|_| unknown())?)),
            ("eq" | "like", "displayname") => Self::Name(literal.to_lowercase()),
            ("eq" | "like", "getcontenttype") => Self::MediaType(literal.to_lowercase()),
            ("gt", "getlastmodified") => Self::Modified(seconds()? + 1, u64::MAX),
            ("gte", "getlastmodified") => Self::Modified(seconds()?, u64::MAX),
            ("lt", "getlastmodified") => Self::Modified(0, seconds()?),
            ("lte", "getlastmodified") => Self::Modified(0, seconds()? + 1),
            _ => return Err(unknown()),
        })
    }

    /// The conditions that every match meets.
    pub fn required(&self) -> Vec<&Self> {
        if let Self::All(all) = self { all.iter().flat_map(Self::required).collect() } else { vec![self] }
    }

    pub fn matches(&self, resource: &DavResource, favourites: &[InodeId]) -> bool {
        let entry = &resource.entry;
        match self {
            Self::All(all) => all.iter().all(|query| query.matches(resource, favourites)),
            Self::Any(any) => any.iter().any(|query| query.matches(resource, favourites)),
            Self::Not(query) => !query.matches(resource, favourites),
            Self::Folder => entry.is_folder(),
            Self::Favourite => favourites.contains(&resource.inode()),
            Self::Id(id) => *id == resource.inode(),
            Self::Name(pattern) => is_like(&entry.name.to_lowercase(), pattern),
            Self::MediaType(pattern) if entry.is_folder() => is_like("httpd/unix-directory", pattern),
            Self::MediaType(pattern) => is_like(&gallery_type(entry), pattern),
            Self::Modified(start, end) => (*start..*end).contains(&(last_modified(entry).0 / 1000)),
        }
    }

    /// The query for the index that comes closest.
    pub fn for_index(&self, limit: u32) -> SearchQuery {
        let (mut text, mut filter) = (String::new(), SearchFilter::default());
        let millis = |seconds: u64| Some(Millis(seconds.checked_mul(1000)?)).filter(|time| time.0 > 0);
        for query in self.required() {
            match query {
                Self::Name(pattern) => text += &pattern.replace(['%', '"', '-', ':'], " ").to_lowercase(),
                Self::Modified(start, end) => {
                    filter.modified_after = filter.modified_after.max(millis(*start));
                    filter.modified_before = filter.modified_before.into_iter().chain(millis(*end)).min();
                }
                _ => filter.categories.extend(query.categories().into_iter().flatten()),
            }
        }
        SearchQuery { text, fields: SearchFields::Names, filter, limit }
    }

    /// `None` if a match may be of any category.
    fn categories(&self) -> Option<Vec<FileCategory>> {
        match self {
            Self::Any(any) => Some(any.iter().map(Self::categories).collect::<Option<Vec<_>>>()?.concat()),
            Self::MediaType(pattern) => Some(vec![FileCategory::parse(pattern.split_once('/')?.0).ok()?]),
            _ => None,
        }
    }
}

/// Newest first, which is the only order that the apps ask for.
pub fn order(a: &DavResource, b: &DavResource) -> Ordering {
    (last_modified(&b.entry), &a.href).cmp(&(last_modified(&a.entry), &b.href))
}

fn is_like(text: &str, pattern: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('%') else { return text == pattern };
    let (middle, last) = rest.rsplit_once('%').unwrap_or(("", rest));
    let inner = text.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    inner
        .and_then(|text| middle.split('%').try_fold(text, |text, piece| Some(text.split_once(piece)?.1)))
        .is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percent_sign_stands_for_any_text() {
        let matches = |pattern| is_like("image/png", pattern);
        assert_eq!(["image/png", "image/%", "%", "%ge%n%", "i%%g"].map(matches), [true; 5]);
        assert_eq!(["image", "video/%", "%png%ge%", "image/pn%ng", ""].map(matches), [false; 5]);
    }
}
