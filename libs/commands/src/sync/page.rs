//! The read-only status page on loopback.
//!
//! Owns: keeping it private. The secret in its URL keeps other local users out, and the Host check keeps out
//! web sites that point their own name at loopback.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use http::{Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use net::{HttpBody, HttpPeer, HttpServer, HttpService};
use types::{Result, printable};

use super::daemon::SyncDaemon;
use super::report::DaemonReport;

/// The default address.
pub const ANY_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

const HEAD: &str = "<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\">\
<meta name=\"viewport\" content=\"width=device-width\"><meta http-equiv=\"refresh\" content=\"3\">\
<title>CloudSync</title><style>:root{color-scheme:light dark}\
body{font:16px/1.5 system-ui,sans-serif;max-width:46em;margin:2em auto;padding:0 1em;overflow-wrap:anywhere}\
section{border:1px solid #8886;border-radius:8px;padding:0 1em;margin:1em 0}h2{font-size:1.1em}</style>\
<h1>CloudSync</h1>\n";

struct StatusPage {
    daemon: Arc<SyncDaemon>,
    secret_path: String,
}

/// Serves the page until the server is dropped, and returns its URL.
pub async fn start(daemon: Arc<SyncDaemon>, address: SocketAddr) -> Result<(HttpServer, String)> {
    let secret_path = format!("/{:032x}", u128::from_le_bytes(daemon.profile.env.random.bytes()));
    let page = Arc::new(StatusPage { daemon, secret_path: secret_path.clone() });
    let server = HttpServer::start(address, None, page).await?;
    let url = format!("http://{}{secret_path}", server.address());
    Ok((server, url))
}

#[async_trait]
impl HttpService for StatusPage {
    async fn answer(&self, _from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
        let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
        let status =
            admit(request.method(), host.unwrap_or_default(), request.uri().path(), &self.secret_path);
        let text =
            if status.is_success() { render(&self.daemon.report(None)) } else { format!("{status}\n") };
        let response = Response::builder()
            .status(status)
            .header(header::CONTENT_TYPE, "text/html; charset=utf-8")
            .header(
                header::CONTENT_SECURITY_POLICY,
                "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'",
            )
            .header(header::REFERRER_POLICY, "no-referrer")
            .header(header::CACHE_CONTROL, "no-store");
        response.body(Full::new(Bytes::from(text)).map_err(|never| match never {}).boxed_unsync()).ok()
    }
}

fn admit(method: &Method, host: &str, path: &str, secret_path: &str) -> StatusCode {
    let name =
        host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(host, |(name, _)| name);
    let is_local =
        name == "localhost" || name.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    // Compare every byte, so that timing does not reveal a prefix of the secret.
    let difference = path.bytes().zip(secret_path.bytes()).fold(0, |sum, (a, b)| sum | (a ^ b));
    if !is_local {
        StatusCode::FORBIDDEN
    } else if difference != 0 || path.len() != secret_path.len() {
        StatusCode::NOT_FOUND
    } else if method != Method::GET && method != Method::HEAD {
        StatusCode::METHOD_NOT_ALLOWED
    } else {
        StatusCode::OK
    }
}

fn render(report: &DaemonReport) -> String {
    let mut page = HEAD.to_owned();
    for folder in &report.folders {
        let (dir, remote) = (escaped(&folder.dir.to_string_lossy()), escaped(&folder.remote));
        let details: String =
            folder.details().iter().map(|line| format!("<li>{}</li>", escaped(line))).collect();
        let summary = folder.summary();
        page +=
            &format!("<section><h2>{dir} &harr; {remote}</h2><p>{summary}</p><ul>{details}</ul></section>\n");
    }
    if report.folders.is_empty() {
        page += "<p>No folders are synced: add one with <code>cloudsync sync add DIR</code>.</p>\n";
    }
    page
}

/// Text for use between tags.
pub fn escaped(text: &str) -> String {
    printable(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use ::sync::FolderStatus;

    use super::super::report::FolderReport;
    use super::*;

    #[test]
    fn only_the_secret_url_on_loopback_is_served() {
        for (method, host, path, want) in [
            (Method::GET, "127.0.0.1:80", "/abc", 200),
            (Method::HEAD, "[::1]:80", "/abc", 200),
            (Method::GET, "localhost", "/abc", 200),
            (Method::GET, "example.org:80", "/abc", 403),
            (Method::GET, "127.0.0.1.example.org", "/abc", 403),
            (Method::GET, "", "/abc", 403),
            (Method::GET, "localhost", "/", 404),
            (Method::GET, "localhost", "/abd", 404),
            (Method::GET, "localhost", "/abcd", 404),
            (Method::POST, "localhost", "/abc", 405),
        ] {
            assert_eq!(admit(&method, host, path, "/abc").as_u16(), want, "{method} {host} {path}");
        }
    }

    #[test]
    fn names_stay_text_on_the_status_page() {
        let status = FolderStatus { excluded: vec!["<i>&".to_owned()], ..FolderStatus::default() };
        let folder = FolderReport { dir: "/<i>".into(), remote: "/<i>".to_owned(), status };
        let page = render(&DaemonReport { folders: vec![folder], ..DaemonReport::default() });
        assert!(
            !page.contains("<i>") && page.matches("&lt;i&gt;").count() == 3 && page.contains("&amp;"),
            "{page}"
        );
    }
}
