//! The URLs of a drive's files, in requests and in headers. Pure.

use api::extension::{Problem, Result};
use front::percent;
use http::StatusCode;
use types::{Login, Name, Path};

/// The top of every user's files in Nextcloud's protocol.
pub const USER_FILES: &str = "/remote.php/dav/files";

/// A path in one of the trees that are served.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DavAddress {
    /// The top of the tree as it was sent, below the site and without a final slash.
    pub top: String,
    pub path: Path,
}

/// The address of a file, under any of the URLs of the drive.
pub fn of_file(url_path: &str, login: &Login) -> Result<DavAddress> {
    match ["/dav", "/remote.php/webdav"].into_iter().find_map(|top| Some((top, below(url_path, top)?))) {
        Some((top, rest)) => Ok(DavAddress { top: top.to_owned(), path: decode(rest)? }),
        None => of_user(url_path, USER_FILES, login),
    }
}

/// An address in a tree that has a folder for each user.
pub fn of_user(url_path: &str, tree: &str, login: &Login) -> Result<DavAddress> {
    let rest = below(url_path, tree).unwrap_or_default().trim_start_matches('/');
    let (user, rest) = rest.split_once('/').unwrap_or((rest, ""));
    if !percent::decode_path(user).eq_ignore_ascii_case(login.as_str()) {
        return Err(Problem::not_found(format!("there is nothing at {url_path}: yours is {tree}/{login}")));
    }
    Ok(DavAddress { top: format!("{tree}/{user}"), path: decode(rest)? })
}

/// A user's folder in such a tree, spelled as Nextcloud's apps do.
pub fn top_of(tree: &str, login: &Login) -> String {
    format!("{tree}/{}", percent::encode(login.as_str()).replace("%40", "@").replace("%2B", "+"))
}

/// What follows a prefix of whole names.
pub fn below<'a>(url_path: &'a str, top: &str) -> Option<&'a str> {
    url_path.strip_prefix(top).filter(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Decodes each name by itself, so that an encoded slash cannot lead into a folder.
pub fn decode(encoded: &str) -> Result<Path> {
    let name = |text: &str| match percent::decode_exactly(text) {
        Some(name) => Ok(Name::parse(&name)?),
        None => Err(Problem::invalid(format!("the name {text} is not UTF-8: rename it to store it"))),
    };
    let names: Result<Vec<_>> = encoded.split('/').filter(|text| !text.is_empty()).map(name).collect();
    Ok(Path::try_from(names?)?)
}

/// A path as part of a URL; empty for the top.
pub fn encode(path: &Path) -> String {
    path.names().iter().flat_map(|name| ["/".to_owned(), percent::encode(name.as_str())]).collect()
}

/// The path of a URL in a header, which must be on one of these sites. Ports are not compared, as proxies drop them.
pub fn path_on<'a>(url: &'a str, sites: &[&str]) -> Result<&'a str> {
    let (host, path) = split(url);
    if url.starts_with('/') || sites.iter().any(|site| split(site).0.eq_ignore_ascii_case(&host)) {
        return Ok(if url.starts_with('/') { url } else { path });
    }
    let text = format!("{url} is on another server; behind a proxy, set `web.address` to the public address");
    Err(Problem::invalid(text).with_status(StatusCode::BAD_GATEWAY))
}

/// The host and path of a URL. Nextcloud's desktop app encodes the colons.
fn split(url: &str) -> (String, &str) {
    let rest = url.split_once("//").map_or(url, |(_, rest)| rest);
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let authority = percent::decode_path(authority).parse::<http::uri::Authority>();
    (authority.map(|authority| authority.host().to_owned()).unwrap_or_default(), path)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_drive_has_three_addresses() {
        let login = Login::parse("ann@example.org").unwrap();
        let path =
            |url| of_file(url, &login).map(|found| found.path.to_string()).map_err(|e| e.status().as_u16());
        for top in ["/dav", "/remote.php/webdav", "/remote.php/dav/files/Ann%40example.org"] {
            assert_eq!(of_file(top, &login).unwrap(), DavAddress { top: top.to_owned(), path: Path::root() });
        }
        assert_eq!(path("/dav//a%20b/c+%zz/"), Ok("/a b/c+%zz".to_owned()));
        assert_eq!(["/davs", "/remote.php/dav/files/bob/a"].map(path), [Err(404), Err(404)]);
        for url in ["/dav/a%2Fb", "/dav/%2e%2e/a", "/dav/%ff", "/dav/a%00"] {
            assert_eq!(path(url), Err(400), "{url}");
        }
    }

    #[test]
    fn a_destination_must_be_on_this_site() {
        let path = |url| path_on(url, &["files.example.org:8080", "https://[::1]/cloud"]).ok();
        for url in ["/dav//a", "https://Files.example.org/dav//a", "http%3A//[::1]%3A80/dav//a"] {
            assert_eq!(path(url), Some("/dav//a"), "{url}");
        }
        assert_eq!(["https://files.example.org.test/dav/a", "dav/a", ""].map(path), [None; 3]);
    }

    proptest! {
        #[test]
        fn any_path_survives_a_url(names in proptest::collection::vec("\\PC{1,8}", 0..4)) {
            let path = Path::try_from(Vec::from_iter(names.iter().flat_map(|name| Name::parse(name)))).unwrap();
            prop_assert_eq!(decode(&encode(&path)), Ok(path));
        }
    }
}
