//! The pages of a search. The apps send back the newest token, so it can say where to continue, whatever has changed.

use std::cmp::Reverse;
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::HeaderValue;
use types::Millis;

use crate::limits::{APP_HIT_COUNT_MAX, APP_PAGE_COUNT_DEFAULT};
use crate::properties::{USUAL_MILLIS, last_modified};
use crate::request::DavRequest;
use crate::resource::DavResource;

pub const PAGINATE: &str = "x-nc-paginate";
pub const PAGINATE_TOKEN: &str = "x-nc-paginate-token";

/// The last file before an offset.
pub struct PageToken {
    pub offset: usize,
    pub modified: Millis,
    href: String,
}

impl PageToken {
    pub fn after(last: &DavResource, offset: usize) -> Self {
        Self { offset, modified: last_modified(&last.entry), href: last.href.clone() }
    }

    pub fn parse(header: &str) -> Option<Self> {
        let (offset, modified, href) = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(header).ok()?).ok()?;
        USUAL_MILLIS.contains(&modified).then_some(Self { offset, modified: Millis(modified), href })
    }

    pub fn header(&self) -> HeaderValue {
        let json = serde_json::json!([self.offset, self.modified.0, self.href]).to_string();
        HeaderValue::from_bytes(URL_SAFE_NO_PAD.encode(json).as_bytes()).expect("base64 is valid in a header")
    }

    /// By [`super::query::order`].
    pub fn precedes(&self, resource: &DavResource) -> bool {
        (Reverse(self.modified), &self.href) < (Reverse(last_modified(&resource.entry)), &resource.href)
    }
}

/// The part of the results that the app asks for. It goes on until a page is not full.
pub fn page_of(request: &DavRequest) -> Option<Range<usize>> {
    let number = |name: &str| request.header(&format!("{PAGINATE}-{name}"))?.parse::<usize>().ok();
    let (start, count) = (number("offset").unwrap_or(0), number("count").filter(|count| *count > 0));
    let end = start.saturating_add(count.unwrap_or(APP_PAGE_COUNT_DEFAULT).min(APP_HIT_COUNT_MAX));
    request.header(PAGINATE).map(|_| start..end)
}
