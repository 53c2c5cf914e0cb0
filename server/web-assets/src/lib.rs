//! The built web application, for the binary to embed. Nothing else depends on it, so that a change to the application
//! compiles nothing else.
//!
//! Owns: finding or making that build.
//! Knows nothing of: HTTP, what the application does.

use front::Assets;

#[cfg(web_app = "prebuilt")]
const FILES: &[front::AssetFile] = include!("../../../apps/web/dist/app/files.rs");
#[cfg(web_app = "copied")]
const FILES: &[front::AssetFile] = include!(concat!(env!("OUT_DIR"), "/web/dist/app/files.rs"));
#[cfg(not(any(web_app = "prebuilt", web_app = "copied")))]
const FILES: &[front::AssetFile] = Assets::PLACEHOLDER.0;

/// The application, or a placeholder page if it is [`MISSING`].
pub static APP: Assets = Assets(FILES);

/// Why only a placeholder page is embedded, if so.
pub const MISSING: Option<&str> = option_env!("WEB_APP_MISSING");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_app_route_gets_the_index_page() {
        let page = APP.find("/index.html", "").unwrap();
        for path in ["/", "/files/photos/2024", "/files/v1.2/cat.jpg", "/s/token", "/shared"] {
            assert_eq!(APP.find(path, ""), Some(page), "{path}");
        }
        assert!(page.media_type.starts_with("text/html") && !page.is_immutable && page.encoding.is_none());
        assert_eq!(APP.find("/assets/of-another-version.js", ""), None);
    }

    #[test]
    fn browsers_get_an_encoding_they_accept() {
        for (accepted, want) in
            [("gzip, deflate, br, zstd", "br"), ("gzip;q=0.5, br;q=0", "gzip"), ("GZIP", "gzip")]
        {
            let encoding = APP.find("/", accepted).unwrap().encoding;
            assert_eq!(encoding, MISSING.is_none().then_some(want), "{accepted}");
        }
        assert_eq!(APP.find("/", "deflate, brotli, br;q=x").unwrap().encoding, None);
    }

    #[test]
    fn assets_of_the_page_exist_and_are_cacheable() {
        let page = std::str::from_utf8(APP.find("/", "").unwrap().bytes).unwrap();
        let named = page.split('"').filter(|text| text.starts_with("/assets/"));
        let found: Vec<_> = named.map(|path| APP.find(path, "br").unwrap()).collect();
        assert!(found.iter().all(|asset| asset.is_immutable));
        assert_eq!(!found.is_empty(), MISSING.is_none());
    }
}
