//! The target of a request.

use http::request::Parts;

use super::{guard, website};
use crate::config::Config;

/// The addressed bucket and key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subject {
    /// `None` for a service-level request.
    pub bucket: Option<String>,
    /// The key as sent; empty for the bucket itself.
    pub key: String,
    /// Whether this is a website request.
    pub is_site: bool,
}

impl Subject {
    pub fn of(config: &Config, head: &Parts) -> Self {
        if let Some(bucket) = config.web_domain.as_deref().and_then(|domain| website::site_of(head, domain)) {
            let key = head.uri.path().trim_start_matches('/').to_owned();
            return Self { bucket: Some(bucket), key, is_site: true };
        }
        let found = guard::bucket_and_path(&head.uri, &head.headers, config.domain.as_deref());
        let (bucket, key) = found.map_or((None, ""), |(bucket, key)| (Some(bucket), key));
        Self { bucket, key: key.to_owned(), is_site: false }
    }
}
