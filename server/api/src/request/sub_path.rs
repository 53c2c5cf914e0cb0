//! The path of `web.address`, for a site that shares its host with others.
//!
//! Owns: removing it from requests and adding it to responses, so that handlers see a site at the root. Pure.

use http::{HeaderMap, HeaderValue, Uri, header};

/// Such as `/cloud`; empty for a site at the root.
#[derive(Clone, Debug, Default)]
pub struct SubPath(String);

impl SubPath {
    /// Empty without a configured URL.
    pub fn of(public_url: Option<&str>) -> Self {
        let url = public_url.and_then(|url| url.parse::<Uri>().ok());
        Self(url.map(|url| url.path().trim_end_matches('/').to_owned()).unwrap_or_default())
    }

    /// `None` for a site at the root.
    pub fn text(&self) -> Option<&str> {
        Some(self.0.as_str()).filter(|text| !text.is_empty())
    }

    /// Removes it from a request's URL, unless a proxy has done so.
    pub fn strip(&self, uri: &mut Uri) {
        let Some(rest) = uri.path_and_query().and_then(|target| self.rest_of(target.as_str())) else {
            return;
        };
        if let Ok(stripped) = format!("/{}", rest.strip_prefix('/').unwrap_or(rest)).parse() {
            *uri = stripped;
        }
    }

    /// Adds it to a response's redirect and cookies.
    pub fn add_to(&self, headers: &mut HeaderMap) {
        let Some(prefix) = self.text() else { return };
        for (name, value) in headers.iter_mut() {
            let Ok(text) = value.to_str() else { continue };
            let text = if name == header::SET_COOKIE {
                text.replacen("; Path=/", &format!("; Path={prefix}/"), 1)
            } else if name == header::LOCATION && text.starts_with('/') && self.rest_of(text).is_none() {
                format!("{prefix}{text}")
            } else {
                continue;
            };
            if let Ok(changed) = HeaderValue::from_bytes(text.as_bytes()) {
                *value = changed;
            }
        }
    }

    fn rest_of<'a>(&self, target: &'a str) -> Option<&'a str> {
        target.strip_prefix(self.text()?).filter(|rest| rest.is_empty() || rest.starts_with(['/', '?']))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cloud() -> SubPath {
        SubPath::of(Some("https://example.org/cloud/"))
    }

    #[test]
    fn requests_lose_the_path() {
        for (target, want) in [
            ("/cloud/api/v1/entries?path=/cloud", "/api/v1/entries?path=/cloud"),
            ("https://example.org/cloud/files/%2F", "/files/%2F"),
            ("/cloud", "/"),
            ("/cloud?a", "/?a"),
            ("/cloudy", "/cloudy"),
            ("/files/cloud", "/files/cloud"),
        ] {
            let mut uri = target.parse().unwrap();
            cloud().strip(&mut uri);
            assert_eq!(uri, want);
        }
        assert_eq!(SubPath::of(Some("https://example.org")).text(), None);
    }

    #[test]
    fn responses_gain_the_path() {
        for (name, value, want) in [
            (header::LOCATION, "/api/v1/uploads/1", "/cloud/api/v1/uploads/1"),
            (header::LOCATION, "/cloud/files", "/cloud/files"),
            (header::LOCATION, "https://id.example.org/a", "https://id.example.org/a"),
            (header::SET_COOKIE, "a=b; Path=/; HttpOnly", "a=b; Path=/cloud/; HttpOnly"),
        ] {
            let mut headers = HeaderMap::from_iter([(name.clone(), HeaderValue::from_static(value))]);
            cloud().add_to(&mut headers);
            assert_eq!(headers[name], want);
        }
    }
}
