//! Serves the app's page on loopback.
//!
//! Owns: keeping it private. The secret in its URL keeps other local users out, and the checks of Host and Origin keep
//! out web sites, also those that point their own name at loopback.

mod app;
mod assets;
mod enrol;
mod peer;

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, OnceLock};

use async_trait::async_trait;
use bytes::Bytes;
use env::time::{self, Instant};
use env::{Env, task};
use http::{HeaderMap, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use net::{HttpBody, HttpPeer, HttpServer, HttpService};
use serde_json::Value;
use types::{Error, Result};

use crate::daemon::SyncDaemon;
use crate::limits::{
    SYNC_CLICK_COUNT_MAX, SYNC_CONTROL_TIMEOUT, SYNC_PAGE_REQUEST_SIZE_MAX, SYNC_TICKET_LIFE,
};
use app::{DesktopApp, PageAction};

/// The default address.
pub const ANY_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
const JSON: &str = "application/json";
const TEXT: &str = "text/plain; charset=utf-8";
const EXPIRED: &str =
    "This address has expired. Open CloudSync again, or use the address that `cloudsync sync status` prints.";

struct AppPage {
    app: Arc<DesktopApp>,
    secret_path: String,
    tickets: Arc<Tickets>,
    /// Known once the server listens.
    port: OnceLock<u16>,
}

/// What a request asks for.
#[derive(Debug, PartialEq, Eq)]
enum Route<'a> {
    Page,
    File(&'a str),
    Action,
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
    let (app, port) = (Arc::new(DesktopApp::new(daemon)), OnceLock::new());
    let page = Arc::new(AppPage { app, secret_path: secret_path.clone(), tickets: tickets.clone(), port });
    let server = HttpServer::start(address, None, page.clone()).await?;
    page.port.get_or_init(|| server.address().port());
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

    /// Uses up a valid ticket if `is_allowed`, which is asked only then.
    fn redeem(&self, path: &str, now: Instant, is_allowed: impl FnOnce() -> bool) -> bool {
        let mut tickets = self.0.lock().expect("no holder panics");
        let index = tickets.iter().position(|(ticket, end)| is_secret(path, ticket) && now < *end);
        index.filter(|_| is_allowed()).and_then(|index| tickets.remove(index)).is_some()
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
impl HttpService for AppPage {
    async fn answer(&self, from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
        let (head, body) = request.into_parts();
        let (path, mut response) = (head.uri.path(), Response::builder());
        let refusal = |status: StatusCode| (status, TEXT, format!("{status}\n"));
        let (status, media_type, text) = match admit(&head.method, &head.headers, path, &self.secret_path) {
            Ok(Route::Page) => (StatusCode::OK, "text/html; charset=utf-8", self.page()),
            Ok(Route::File(name)) => match assets::file(name) {
                Some((media_type, text)) => (StatusCode::OK, media_type, text.to_owned()),
                None => refusal(StatusCode::NOT_FOUND),
            },
            Ok(Route::Action) => match self.perform(body).await {
                Ok(result) => (StatusCode::OK, JSON, result.to_string()),
                Err(e) => (StatusCode::BAD_REQUEST, TEXT, e.message().to_owned()),
            },
            Err(StatusCode::NOT_FOUND) if head.method == Method::GET && self.redeem(path, from) => {
                response = response.header(header::LOCATION, &self.secret_path);
                refusal(StatusCode::SEE_OTHER)
            }
            Err(status @ StatusCode::NOT_FOUND) => (status, TEXT, format!("{status}\n\n{EXPIRED}\n")),
            Err(status) => refusal(status),
        };
        let response = response
            .status(status)
            .header(header::CONTENT_TYPE, media_type)
            .header(header::CONTENT_SECURITY_POLICY, POLICY)
            .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff")
            .header(header::REFERRER_POLICY, "no-referrer")
            .header(header::CACHE_CONTROL, "no-store");
        response.body(Full::new(Bytes::from(text)).map_err(|never| match never {}).boxed_unsync()).ok()
    }
}

impl AppPage {
    fn page(&self) -> String {
        assets::page(&self.secret_path, &as_markup(&self.app.daemon.report(None).text(true)))
    }

    fn redeem(&self, path: &str, from: HttpPeer) -> bool {
        let disk = &*self.app.daemon.profile.env.disk;
        let is_user =
            || self.port.get().is_some_and(|own| !peer::is_stranger(disk, *own, from.address.port()));
        self.tickets.redeem(path, time::now(), is_user)
    }

    async fn perform(&self, body: Incoming) -> Result<Value> {
        let body =
            time::timeout(SYNC_CONTROL_TIMEOUT, Limited::new(body, SYNC_PAGE_REQUEST_SIZE_MAX).collect());
        let Ok(Ok(body)) = body.await else {
            return Err(Error::invalid("the request is too large or incomplete"));
        };
        let action = serde_json::from_slice(&body.to_bytes()).map_err(|e| Error::invalid(e.to_string()))?;
        let (is_wait, app) = (matches!(action, PageAction::State { .. }), self.app.clone());
        let work = Box::pin(async move { app.perform(action).await });
        // A change runs to its end even if the page is closed, so that it is never half applied.
        if is_wait {
            work.await
        } else {
            task::spawn(work).await.map_err(|e| Error::internal(e.to_string()))?
        }
    }
}

fn admit<'a>(
    method: &Method,
    headers: &HeaderMap,
    path: &'a str,
    secret_path: &str,
) -> std::result::Result<Route<'a>, StatusCode> {
    let text = |name| headers.get(name).map(|value| value.to_str().unwrap_or_default());
    let host = text(header::HOST).unwrap_or_default();
    let name =
        host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(host, |(name, _)| name);
    let is_local =
        name == "localhost" || name.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    if !is_local || text(header::ORIGIN).is_some_and(|origin| origin.strip_prefix("http://") != Some(host)) {
        return Err(StatusCode::FORBIDDEN);
    }
    let found = path.split_at_checked(secret_path.len()).filter(|(start, _)| is_secret(start, secret_path));
    let (_, rest) = found.ok_or(StatusCode::NOT_FOUND)?;
    match (method, rest) {
        (&Method::GET | &Method::HEAD, "") => Ok(Route::Page),
        (&Method::GET | &Method::HEAD, _) => {
            rest.strip_prefix('/').map(Route::File).ok_or(StatusCode::NOT_FOUND)
        }
        // No form on another site can send this type.
        (&Method::POST, "") if text(header::CONTENT_TYPE) == Some(JSON) => Ok(Route::Action),
        _ => Err(StatusCode::METHOD_NOT_ALLOWED),
    }
}

/// Text for use between tags.
#[cfg(target_os = "linux")]
pub fn escaped(text: &str) -> String {
    as_markup(&types::printable(text))
}

fn as_markup(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(method: &Method, headers: &[(&'static str, &str)], path: &str) -> u16 {
        let header = |(name, value): &(&'static str, &str)| (name.parse().unwrap(), value.parse().unwrap());
        admit(method, &headers.iter().map(header).collect(), path, "/abc")
            .map_or_else(|e| e.as_u16(), |_| 200)
    }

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
            (Method::GET, "localhost", "/abc/app.js", 200),
            (Method::GET, "localhost", "/abd/app.js", 404),
            (Method::POST, "localhost", "/abc", 405),
        ] {
            assert_eq!(status(&method, &[("host", host)], path), want, "{method} {host} {path}");
        }
    }

    #[test]
    fn a_ticket_works_once_and_not_for_long() {
        let (tickets, now) = (Tickets::default(), time::now());
        (0..=SYNC_CLICK_COUNT_MAX).for_each(|number| tickets.add(format!("/{number}"), now));
        assert_eq!(
            ["/0", "/1", "/1", "/"].map(|path| tickets.redeem(path, now, || true)),
            [false, true, false, false]
        );
        assert!(!tickets.redeem("/2", now + SYNC_TICKET_LIFE, || true));
        assert_eq!([false, true].map(|is_allowed| tickets.redeem("/3", now, || is_allowed)), [false, true]);
    }

    #[test]
    fn only_the_page_itself_may_act() {
        for (origin, media_type, path, want) in [
            ("http://localhost:80", JSON, "/abc", 200),
            ("http://localhost:80", JSON, "/abd", 404),
            ("http://localhost:80", "text/plain", "/abc", 405),
            ("http://localhost:81", JSON, "/abc", 403),
            ("https://example.org", JSON, "/abc", 403),
            ("null", JSON, "/abc", 403),
        ] {
            let headers = [("host", "localhost:80"), ("origin", origin), ("content-type", media_type)];
            assert_eq!(status(&Method::POST, &headers, path), want, "{origin} {media_type} {path}");
        }
    }
}
