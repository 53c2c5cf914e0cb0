//! Maps paths to the files of an embedded web application, and chooses their content encoding.

use std::fmt;

/// The page served for every view; its script routes by URL.
const INDEX: &str = "/index.html";
/// Files under this prefix have content-hashed names.
const HASHED: &str = "/assets/";

/// All files of a web application.
#[derive(Clone, Copy)]
pub struct Assets(pub &'static [AssetFile]);

/// One file in all its encodings. `apps/web/build/embed.ts` writes the list.
#[allow(missing_docs, reason = "`Asset` describes these")]
pub struct AssetFile {
    pub path: &'static str,
    pub media_type: &'static str,
    pub etag: &'static str,
    pub plain: &'static [u8],
    pub brotli: Option<&'static [u8]>,
    pub gzip: Option<&'static [u8]>,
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

impl Assets {
    /// One page, which says that the application was not built.
    pub const PLACEHOLDER: Self = Self(&[AssetFile {
        path: INDEX,
        media_type: "text/html; charset=utf-8",
        etag: "W/\"unbuilt\"",
        plain: include_bytes!("unbuilt.html"),
        brotli: None,
        gzip: None,
    }]);

    /// The asset at a path, or the application page for a route such as `/files/v1.2` (a dot does not imply a
    /// file). `None` for an asset that this version lacks. `accepted` is the request's `Accept-Encoding`.
    pub fn find(self, path: &str, accepted: &str) -> Option<Asset> {
        let file = self.0.iter().find(|file| file.path == path);
        let view = || self.0.iter().find(|file| file.path == INDEX && !path.starts_with(HASHED));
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
    pub fn page_below(self, prefix: &str, path: &str) -> Option<String> {
        let page = self.find(path, "").filter(|asset| asset.media_type.starts_with("text/html"))?;
        Some(String::from_utf8_lossy(page.bytes).replace("=\"/", &format!("=\"{prefix}/")))
    }
}

impl fmt::Debug for Assets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} assets", self.0.len())
    }
}

/// Whether `Accept-Encoding` lists this encoding with a non-zero weight.
fn accepts(accepted: &str, name: &str) -> bool {
    accepted.split(',').any(|item| {
        let (found, weight) = item.split_once(';').unwrap_or((item, ""));
        let weight = weight.trim().strip_prefix("q=").map_or(1.0, |weight| weight.parse().unwrap_or(0.0));
        found.trim().eq_ignore_ascii_case(name) && weight > 0.0
    })
}
