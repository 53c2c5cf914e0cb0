//! The read-only status page on loopback.
//!
//! Owns: keeping it private. The secret in its URL keeps other local users out, and the Host check keeps out
//! web sites that point their own name at loopback.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use env::time::{self, Instant};
use http::{Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use net::{HttpBody, HttpPeer, HttpServer, HttpService};
use types::{Result, printable};

use super::daemon::SyncDaemon;
use super::report::DaemonReport;
use crate::limits::{SYNC_CLICK_COUNT_MAX, SYNC_TICKET_LIFE};

/// The default address.
pub const ANY_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

const HEAD: &str = "<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\">\
<meta name=\"viewport\" content=\"width=device-width\"><meta http-equiv=\"refresh\" content=\"3\">\
<title>CloudSync</title><style>:root{color-scheme:light dark}\
body{font:16px/1.5 system-ui,sans-serif;max-width:46em;margin:2em auto;padding:0 1em;overflow-wrap:anywhere}\
section{border:1px solid #8886;border-radius:8px;padding:0 1em;margin:1em 0}h2,h3{font-size:1.1em}</style>\
<h1>CloudSync</h1>\n";

struct StatusPage {
    daemon: Arc<SyncDaemon>,
    secret_path: String,
    tickets: Arc<Tickets>,
}

/// Where the page is served.
#[derive(Clone)]
pub struct PageAddress {
    socket: SocketAddr,
    secret_path: String,
    tickets: Arc<Tickets>,
}

/// Paths that lead to the page once, each with the time at which it expires. Oldest first.
#[derive(Default)]
struct Tickets(Mutex<VecDeque<(String, Instant)>>);

/// Serves the page until the server is dropped.
pub async fn start(daemon: Arc<SyncDaemon>, address: SocketAddr) -> Result<(HttpServer, PageAddress)> {
    let (secret_path, tickets) = (random_path(&daemon.profile.env), Arc::<Tickets>::default());
    let page = Arc::new(StatusPage { daemon, secret_path: secret_path.clone(), tickets: tickets.clone() });
    let server = HttpServer::start(address, None, page).await?;
    let address = PageAddress { socket: server.address(), secret_path, tickets };
    Ok((server, address))
}

impl PageAddress {
    /// Valid until the daemon stops.
    pub fn secret_url(&self) -> String {
        format!("http://{}{}", self.socket, self.secret_path)
    }

    /// For a browser's command line, which other users can read for as long as it runs.
    pub fn one_time_url(&self, env: &Env) -> String {
        let path = random_path(env);
        self.tickets.add(path.clone(), time::now());
        format!("http://{}{path}", self.socket)
    }
}

impl Tickets {
    fn add(&self, path: String, now: Instant) {
        let mut tickets = self.0.lock().expect("no holder panics");
        if tickets.len() == SYNC_CLICK_COUNT_MAX {
            tickets.pop_front();
        }
        tickets.push_back((path, now + SYNC_TICKET_LIFE));
    }

    fn redeem(&self, path: &str, now: Instant) -> bool {
        let mut tickets = self.0.lock().expect("no holder panics");
        let index = tickets.iter().position(|(ticket, end)| is_secret(path, ticket) && now < *end);
        index.and_then(|index| tickets.remove(index)).is_some()
    }
}

fn random_path(env: &Env) -> String {
    format!("/{:032x}", u128::from_le_bytes(env.random.bytes()))
}

/// Compares every byte, so that timing does not reveal a prefix of the secret.
fn is_secret(path: &str, secret: &str) -> bool {
    path.bytes().zip(secret.bytes()).fold(0, |sum, (a, b)| sum | (a ^ b)) == 0 && path.len() == secret.len()
}

#[async_trait]
impl HttpService for StatusPage {
    async fn answer(&self, _from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
        let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
        let (method, path) = (request.method(), request.uri().path());
        let (mut status, mut response) =
            (admit(method, host.unwrap_or_default(), path, &self.secret_path), Response::builder());
        if status == StatusCode::NOT_FOUND && method == Method::GET && self.tickets.redeem(path, time::now())
        {
            (status, response) =
                (StatusCode::SEE_OTHER, response.header(header::LOCATION, &self.secret_path));
        }
        let text =
            if status.is_success() { render(&self.daemon.report(None)) } else { format!("{status}\n") };
        let response = response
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
    if !is_local {
        StatusCode::FORBIDDEN
    } else if !is_secret(path, secret_path) {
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
        let (summary, details, recent) = (folder.summary(), list(&folder.details()), folder.recent());
        let recent = if recent.is_empty() {
            String::new()
        } else {
            format!("<h3>Recent changes</h3>{}", list(&recent))
        };
        page +=
            &format!("<section><h2>{dir} &harr; {remote}</h2><p>{summary}</p>{details}{recent}</section>\n");
    }
    if report.folders.is_empty() {
        page += "<p>No folders are synced: add one with <code>cloudsync sync add DIR</code>.</p>\n";
    }
    page
}

fn list(lines: &[String]) -> String {
    let items: String = lines.iter().map(|line| format!("<li>{}</li>", escaped(line))).collect();
    format!("<ul>{items}</ul>")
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
    fn a_ticket_works_once_and_not_for_long() {
        let (tickets, now) = (Tickets::default(), time::now());
        (0..=SYNC_CLICK_COUNT_MAX).for_each(|number| tickets.add(format!("/{number}"), now));
        assert_eq!(
            ["/0", "/1", "/1", "/"].map(|path| tickets.redeem(path, now)),
            [false, true, false, false]
        );
        assert!(!tickets.redeem("/2", now + SYNC_TICKET_LIFE));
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
