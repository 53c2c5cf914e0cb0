//! Shared link keys, which appear in the URL of every request made through a link.
//!
//! Owns: restricting those requests to the link's target.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use client::line;
use http::request::Parts;
use http::{HeaderMap, Uri};
use net::HttpPeer;
use proto::accounts::{DeviceToken, Proof};
use proto::links::LinkScope;
use types::{ErrorCode, ErrorKind, Login, reason};

use crate::app::App;
use crate::problem::{Problem, Reason, Result};
use crate::request::cookie;
use crate::request::person::Person;

/// The API's path prefix.
pub const BASE: &str = "/api/v1";
/// The path prefix of link requests.
pub const LINK_PREFIX: &str = "/api/v1/link/";
/// The endpoints available through a link.
const LINK_ENDPOINTS: [&str; 16] = [
    "entry",
    "entries",
    "content",
    "content/pieces",
    "content/batch",
    "thumbnail",
    "preview",
    "video",
    "video/playlist.m3u8",
    "video/segment.ts",
    "sizes",
    "zip",
    "changes",
    "folders",
    "live",
    "uploads",
];

/// A link key taken from a request's URL.
#[derive(Clone)]
pub struct LinkKey {
    token: String,
    /// The endpoint exists only for the person whom a file is shared with.
    is_for_recipients: bool,
}

/// Strips the link prefix from the URL, so that the ordinary routes handle the rest.
pub fn extract_key(head: &mut Parts) {
    let path = head.uri.path();
    let Some((token, rest)) = path.strip_prefix(LINK_PREFIX).and_then(|rest| rest.split_once('/')) else {
        return;
    };
    let is_for_recipients = rest.starts_with("comments/");
    if !LINK_ENDPOINTS.contains(&rest)
        && !is_for_recipients
        && !rest.starts_with("uploads/")
        && !rest.starts_with("collab/")
    {
        return;
    }
    let query = head.uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    let key = LinkKey { token: token.to_owned(), is_for_recipients };
    if let Ok(uri) = format!("/api/v1/{rest}{query}").parse::<Uri>() {
        head.uri = uri;
        head.extensions.insert(key);
    }
}

impl LinkKey {
    /// The URL of an API path as accessed through this link.
    pub fn address(&self, rest: &str) -> String {
        format!("{LINK_PREFIX}{}/{rest}", self.token)
    }

    /// The link holder's session.
    pub async fn session(&self, app: &App, peer: HttpPeer, headers: &HeaderMap) -> Result<Arc<Person>> {
        let guest = authenticate(app, peer, headers, &self.token).await?;
        match self.is_for_recipients && recipient_of(app, &guest).await?.is_none() {
            true => Err(Problem::not_found("a public link has no comments")),
            false => Ok(guest),
        }
    }
}

pub async fn authenticate(
    app: &App,
    peer: HttpPeer,
    headers: &HeaderMap,
    token: &str,
) -> Result<Arc<Person>> {
    let token = read_token(token)?;
    let value =
        cookie::value_in(headers, &cookie_name(&token)).and_then(|value| URL_SAFE_NO_PAD.decode(value).ok());
    let password = value.and_then(|value| String::from_utf8(value).ok());
    let (proof, from) = (Proof::Link { token, password, is_counted: true }, peer.address.ip());
    let guest = open_link(app, proof, from).await.map_err(|e| link_problem(e, false))?;
    if let Some(recipient) = recipient_of(app, &guest).await? {
        let person = signed_in(app, peer, headers).await?;
        // The session may be cached although it has ended.
        person.cluster.fetch_account(&person.login).await?;
        let claims = app.session_claims(&person).ok_or_else(Problem::sign_in)?;
        // Whatever is written through it bears the recipient's name, and needs all their rights.
        let is_read_only =
            guest.link_target.is_some_and(|target| target.role == proto::shares::AccessRole::Viewer);
        let is_narrow = claims.scope.is_app || claims.bounds != Default::default();
        let is_meant = (person.login == *recipient && !is_narrow)
            || (is_read_only && [recipient, &guest.login].contains(&&person.login));
        if !is_meant || claims.scope.needs_codes {
            return Err(Problem::new(
                Reason::Denied,
                "this file is shared with somebody else: ask the sender for access",
            ));
        }
    }
    Ok(guest)
}

/// A link's session. The link may have been given another role, target or password since it was cached.
pub async fn open_link(app: &App, proof: Proof, from: std::net::IpAddr) -> types::Result<Arc<Person>> {
    let is_outdated = |guest: &Person| {
        app.session_claims(guest).is_none_or(|claims| {
            app.config.revocation_cache.check(&claims).is_err() || claims.bounds.opened != guest.link_target
        })
    };
    app.config.revocation_cache.freshen(Default::default()).await?;
    app.sessions.forget_if(&proof, is_outdated);
    app.sessions.find(proof, from).await
}

async fn recipient_of<'a>(app: &App, guest: &'a Person) -> Result<Option<&'a Login>> {
    let find = async || {
        if guest.link_target.is_none_or(|target| !target.is_file) {
            return Ok::<_, Problem>(None);
        }
        Ok(app
            .config
            .cluster
            .find_links(LinkScope::Id(guest.device))
            .await?
            .pop()
            .and_then(|link| link.terms.recipient))
    };
    Ok(guest.recipient.get_or_try_init(find).await?.as_ref())
}

/// The person whose cookie or token a request has.
pub async fn signed_in(app: &App, peer: HttpPeer, headers: &HeaderMap) -> Result<Arc<Person>> {
    let token = cookie::token_in(headers, &app.cookie_name()).ok_or_else(Problem::sign_in)?;
    app.sessions.find(Proof::Token(token), peer.address.ip()).await.map_err(|e| match e.kind() {
        ErrorKind::Denied | ErrorKind::NotFound => Problem::signed_out(e.reason()),
        _ => e.into(),
    })
}

/// Explains a rejected link. A password that `is_typed` comes from the visitor now, and not from their cookie.
pub fn link_problem(error: types::Error, is_typed: bool) -> Problem {
    match error.kind() {
        _ if error.finer_cause() == Some(types::ErrorCause::AgainstRules) => {
            Problem::not_found("the sender's organisation no longer allows this link: ask them for a new one")
        }
        ErrorKind::Conflict => Problem::recoded(Reason::WrongPassword, &error),
        _ if error.finer_cause() == Some(types::ErrorCause::LinkIsPaused) => {
            Problem::not_found("this link is paused: ask the sender to resume it")
                .because(reason::link_paused())
        }
        _ if error.code() == Some(ErrorCode::WrongPassword) => match is_typed {
            true => Problem::recoded(Reason::WrongPassword, &error),
            false => Problem::new(Reason::WrongPassword, "this link asks for a password")
                .because(reason::link_needs_password()),
        },
        ErrorKind::Denied => {
            Problem::not_found("this link has expired or was revoked: ask the sender for a new one")
                .because(reason::link_expired())
        }
        _ => error.into(),
    }
}

pub fn read_token(text: &str) -> Result<DeviceToken> {
    // The command line prints a link's token with a prefix.
    line::from_line("", text).or_else(|_| line::token_of(text)).map_err(|_| {
        Problem::not_found("this link is incomplete: copy the whole URL").because(reason::link_incomplete())
    })
}

pub fn cookie_name(token: &DeviceToken) -> String {
    format!("cloudsync-link-{}", token.id)
}

#[cfg(test)]
mod tests {
    use http::Request;

    use super::*;

    #[track_caller]
    fn check(uri: &str, want: &str, token: Option<&str>) {
        let (mut head, ()) = Request::builder().uri(uri).body(()).unwrap().into_parts();
        extract_key(&mut head);
        assert_eq!(head.uri, want);
        assert_eq!(head.extensions.get::<LinkKey>().map(|key| &key.token[..]), token);
    }

    #[test]
    fn a_link_key_is_valid_only_for_its_own_link() {
        check("/api/v1/link/abc/entries?path=/x%2Fy", "/api/v1/entries?path=/x%2Fy", Some("abc"));
        check("/api/v1/link/abc/uploads/1-2", "/api/v1/uploads/1-2", Some("abc"));
        check("/api/v1/link/abc", "/api/v1/link/abc", None);
        check("/api/v1/link/abc/session", "/api/v1/link/abc/session", None);
        check("/api/v1/link/abc/entries/x", "/api/v1/link/abc/entries/x", None);
        check("/api/v1/entries", "/api/v1/entries", None);
    }
}
