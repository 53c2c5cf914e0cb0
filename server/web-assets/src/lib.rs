//! The embedded web application, ready to serve.
//!
//! Owns: mapping paths to assets, and choosing their content encoding.
//! Knows nothing of: HTTP connections, the API, what the application does.

#[cfg(web_app = "prebuilt")]
const FILES: &[File] = include!("../../../apps/web/dist/app/files.rs");
#[cfg(web_app = "copied")]
const FILES: &[File] = include!(concat!(env!("OUT_DIR"), "/web/dist/app/files.rs"));
#[cfg(not(any(web_app = "prebuilt", web_app = "copied")))]
const FILES: &[File] = &[File {
    path: INDEX,
    media_type: "text/html; charset=utf-8",
    etag: "W/\"unbuilt\"",
    plain: include_bytes!("unbuilt.html"),
    brotli: None,
    gzip: None,
}];

/// The page served for every view; its script routes by URL.
const INDEX: &str = "/index.html";
/// Files under this prefix have content-hashed names.
const HASHED: &str = "/assets/";

/// Why only a placeholder page is embedded, if so.
pub const MISSING: Option<&str> = option_env!("WEB_APP_MISSING");

/// One file in all its encodings. `apps/web/build/embed.ts` writes the list.
struct File {
    path: &'static str,
    media_type: &'static str,
    etag: &'static str,
    plain: &'static [u8],
    brotli: Option<&'static [u8]>,
    gzip: Option<&'static [u8]>,
}

/// An asset selected for a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asset {
    /// The body, encoded as `encoding` says.
    pub bytes: &'static [u8],
    /// For `Content-Type`.
    pub media_type: &'static str,
    /// For `Content-Encoding`. Responses need `Vary: Accept-Encoding`.
    pub encoding: Option<&'static str>,
    /// For `ETag`, with its quotation marks.
    pub etag: &'static str,
    /// Whether it can be cached forever; otherwise browsers must revalidate.
    pub is_immutable: bool,
}

/// The asset at a path, or the application page for a route such as `/files/v1.2` (a dot does not imply a
/// file). `None` for an asset that this version lacks. `accepted` is the request's `Accept-Encoding`.
pub fn find(path: &str, accepted: &str) -> Option<Asset> {
    let file = FILES.iter().find(|file| file.path == path);
    let view = || FILES.iter().find(|file| file.path == INDEX && !path.starts_with(HASHED));
    let file = file.or_else(view)?;
    let packed = |name: &'static str, bytes: Option<&'static [u8]>| {
        bytes.filter(|_| accepts(accepted, name)).map(|bytes| (bytes, Some(name)))
    };
    let (bytes, encoding) =
        packed("br", file.brotli).or_else(|| packed("gzip", file.gzip)).unwrap_or((file.plain, None));
    let is_immutable = file.path.starts_with(HASHED);
    Some(Asset { bytes, media_type: file.media_type, encoding, etag: file.etag, is_immutable })
}

/// The application page of a site below `prefix`, such as `/cloud`, if `path` is one of its routes. All other files
/// refer to each other by relative URLs.
pub fn page_below(prefix: &str, path: &str) -> Option<String> {
    let page = find(path, "").filter(|asset| asset.media_type.starts_with("text/html"))?;
    Some(String::from_utf8_lossy(page.bytes).replace("=\"/", &format!("=\"{prefix}/")))
}

/// Whether `Accept-Encoding` lists this encoding with a non-zero weight.
fn accepts(accepted: &str, name: &str) -> bool {
    accepted.split(',').any(|item| {
        let (found, weight) = item.split_once(';').unwrap_or((item, ""));
        let weight = weight.trim().strip_prefix("q=").map_or(1.0, |weight| weight.parse().unwrap_or(0.0));
        found.trim().eq_ignore_ascii_case(name) && weight > 0.0
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_app_route_gets_the_index_page() {
        let page = find(INDEX, "").unwrap();
        for path in ["/", "/files/photos/2024", "/files/v1.2/cat.jpg", "/s/token", "/shared"] {
            assert_eq!(find(path, ""), Some(page), "{path}");
        }
        assert!(page.media_type.starts_with("text/html") && !page.is_immutable && page.encoding.is_none());
        assert_eq!(find("/assets/of-another-version.js", ""), None);
    }

    #[test]
    fn browsers_get_an_encoding_they_accept() {
        for (accepted, want) in
            [("gzip, deflate, br, zstd", "br"), ("gzip;q=0.5, br;q=0", "gzip"), ("GZIP", "gzip")]
        {
            let encoding = find("/", accepted).unwrap().encoding;
            assert_eq!(encoding, MISSING.is_none().then_some(want), "{accepted}");
        }
        assert_eq!(find("/", "deflate, brotli, br;q=x").unwrap().encoding, None);
    }

    #[test]
    fn assets_of_the_page_exist_and_are_cacheable() {
        let page = std::str::from_utf8(find("/", "").unwrap().bytes).unwrap();
        let named = page.split('"').filter(|text| text.starts_with(HASHED));
        let found: Vec<Asset> = named.map(|path| find(path, "br").unwrap()).collect();
        assert!(found.iter().all(|asset| asset.is_immutable));
        assert_eq!(!found.is_empty(), MISSING.is_none());
    }
}
