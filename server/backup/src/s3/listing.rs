//! Reads a page of all versions in a bucket. Pure.

use types::{Millis, Result};

use super::answers::{Parameters, bad_listing};
use super::xml::Elements;

/// Where a listing goes on. The default is its start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VersionCursor {
    key: Option<String>,
    version: Option<String>,
}

impl VersionCursor {
    pub(super) fn parameters(&self) -> Parameters {
        let both = [("key-marker", &self.key), ("version-id-marker", &self.version)];
        both.into_iter().filter_map(|(name, value)| Some((name, value.clone()?))).collect()
    }
}

/// A version or a delete marker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectListed {
    /// As it was stored, without the listing's encoding.
    pub key: String,
    /// `null` for one that was written while versioning was off.
    pub id: String,
    /// When it was written.
    pub modified: Millis,
    /// Its size and its ETag, without quotes; `None` for a delete marker.
    pub content: Option<(u64, String)>,
    /// It is its key's newest.
    pub is_latest: bool,
}

/// In the order of the keys, and for each the newest version first.
#[derive(Debug)]
pub struct VersionPage {
    /// Those of its last key may go on in the next page.
    pub versions: Vec<ObjectListed>,
    /// `None` after the last page.
    pub next: Option<VersionCursor>,
}

impl VersionPage {
    pub(super) fn parse(document: &[u8], asked: &VersionCursor) -> Result<Self> {
        let page = Elements::of(document, &["ListVersionsResult"]).ok_or_else(bad_listing)?;
        let is_encoded = page.text("EncodingType").is_some();
        let key = |text: String| if is_encoded { decode(&text) } else { Some(text) };
        let read = |(kind, it): (&str, Option<Elements>)| {
            let it = it?;
            let time = it.text("LastModified")?.parse::<jiff::Timestamp>().ok()?.as_millisecond();
            let content = || Some((it.number("Size")?, it.text("ETag")?.trim_matches('"').to_owned()));
            Some(ObjectListed {
                key: key(it.text("Key")?)?,
                id: it.text("VersionId").unwrap_or_else(|| "null".to_owned()),
                modified: Millis(time.max(0) as u64),
                content: if kind == "Version" { Some(content()?) } else { None },
                is_latest: it.is_true("IsLatest"),
            })
        };
        let all = page.in_order(&["Version", "DeleteMarker"]).map(read).collect::<Option<Vec<_>>>();
        let next = VersionCursor {
            key: page.text("NextKeyMarker").and_then(key),
            version: page.text("NextVersionIdMarker"),
        };
        let next = page.is_true("IsTruncated").then_some(next);
        if next.as_ref().is_some_and(|next| next.key.is_none() || next == asked) {
            return Err(bad_listing());
        }
        Ok(Self { versions: interleave(all.ok_or_else(bad_listing)?), next })
    }
}

fn decode(text: &str) -> Option<String> {
    percent_encoding::percent_decode_str(&text.replace('+', " ")).decode_utf8().ok().map(Into::into)
}

/// Some stores list the delete markers apart from the versions. Each kind keeps its order, which is finer than the times.
fn interleave(all: Vec<ObjectListed>) -> Vec<ObjectListed> {
    let (markers, versions): (Vec<_>, Vec<_>) =
        all.into_iter().enumerate().partition(|(_, it)| it.content.is_none());
    let (mut markers, mut merged) = (markers.into_iter().peekable(), Vec::new());
    fn rank((at, it): &(usize, ObjectListed)) -> impl Ord {
        (&it.key, !it.is_latest, std::cmp::Reverse(it.modified), at)
    }
    for version in versions {
        merged.extend(std::iter::from_fn(|| markers.next_if(|marker| rank(marker) < rank(&version))));
        merged.push(version);
    }
    merged.into_iter().chain(markers).map(|(_, it)| it).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn page(entries: &[(&str, &str, u8, bool)], more: &str) -> Result<VersionPage> {
        let entry = |(key, id, second, is_latest): &(&str, &str, u8, bool)| {
            let kind = if id.starts_with('m') { "DeleteMarker" } else { "Version" };
            format!(
                "<{kind}><Key>{key}</Key><VersionId>{id}</VersionId><IsLatest>{is_latest}</IsLatest><Size>1</Size>\
                 <ETag>&#34;e&#34;</ETag><LastModified>2026-01-01T00:00:0{second}Z</LastModified></{kind}>"
            )
        };
        let text = format!(
            "<ListVersionsResult>{}{more}</ListVersionsResult>",
            String::from_iter(entries.iter().map(entry))
        );
        VersionPage::parse(text.as_bytes(), &VersionCursor::default())
    }

    #[test]
    fn markers_take_their_place_wherever_they_are_listed() {
        let [a3, a2, a1, b2, b1] = [
            ("a", "v3", 3, true),
            ("a", "m2", 2, false),
            ("a", "v1", 1, false),
            ("b", "m5", 1, true),
            ("b", "v4", 1, false),
        ];
        for entries in [[a3, a2, a1, b2, b1], [a3, a1, b1, a2, b2], [a2, b2, a3, a1, b1]] {
            let ids = Vec::from_iter(page(&entries, "").unwrap().versions.into_iter().map(|it| it.id));
            assert_eq!(ids, ["v3", "m2", "v1", "m5", "v4"]);
        }
    }

    #[test]
    fn keys_are_decoded_if_the_store_says_so_and_a_listing_must_advance() {
        let key = |more| page(&[("a+%2B", "v", 1, true)], more).map(|page| page.versions[0].key.clone());
        assert_eq!(
            (key("").unwrap(), key("<EncodingType>url</EncodingType>").unwrap()),
            ("a+%2B".into(), "a +".into())
        );
        assert!(key("<IsTruncated>true</IsTruncated>").is_err());
    }

    proptest! {
        #[test]
        fn an_entry_is_never_dropped_in_silence(key in "[a-z<>&%+/;#0-9]{0,12}") {
            let found = page(&[(&key, "v", 1, true)], "<EncodingType>url</EncodingType>");
            prop_assert!(found.ok().is_none_or(|page| page.versions.len() == 1));
        }
    }
}
