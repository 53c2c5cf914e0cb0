//! Authenticates a request before its handler runs.

use std::net::IpAddr;
use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use front::{LimitKey, Permit};
use http::request::Parts;
use net::HttpPeer;
use proto::links::{LinkAction, UseLink};
use proto::session_token::SessionScope;
use types::TenantId;

use crate::app::App;
use crate::limits::LINK_USE_PATH_SIZE_MAX;
use crate::problem::{Problem, Reason, Result};
use crate::request::followed::Followed;
use crate::request::link_key::{LinkKey, signed_in};
use crate::request::person::Person;

/// The caller of a request in progress.
pub struct Visitor {
    /// Shared with their other requests.
    pub person: Arc<Person>,
    /// Where a path of this request has led.
    pub followed: Followed,
    app: Arc<App>,
    from: IpAddr,
    _permit: Permit,
}

impl Deref for Visitor {
    type Target = Person;
    fn deref(&self) -> &Person {
        &self.person
    }
}

impl FromRequestParts<Arc<App>> for Visitor {
    type Rejection = Problem;

    async fn from_request_parts(head: &mut Parts, app: &Arc<App>) -> Result<Self> {
        let peer = *head.extensions.get::<HttpPeer>().ok_or_else(Problem::sign_in)?;
        let person = match head.extensions.get::<LinkKey>().cloned() {
            Some(key) => key.session(app, peer, &head.headers).await?,
            None => signed_in(app, peer, &head.headers).await?,
        };
        let permit =
            app.limiter.take(LimitKey::Session(person.device, person.login.clone())).map_err(|_| {
                Problem::new(Reason::Busy, "you have too many requests in progress: wait for some to finish")
            })?;
        let followed = head.extensions.get().cloned().unwrap_or_default();
        Ok(Self { person, followed, app: app.clone(), from: peer.address.ip(), _permit: permit })
    }
}

impl Visitor {
    /// The caller's tenant.
    pub fn tenant(&self) -> TenantId {
        self.app.session_claims(&self.person).map_or(TenantId::FIRST, |claims| claims.tenant)
    }

    /// What narrows the caller's session.
    pub fn scope(&self) -> SessionScope {
        let narrowest = SessionScope { is_app: true, is_guest: true };
        self.app.session_claims(&self.person).map_or(narrowest, |claims| claims.scope)
    }

    /// Whether the caller administers accounts through group membership.
    pub fn is_administrator(&self) -> bool {
        self.app.session_claims(&self.person).is_some_and(|claims| claims.is_administrator())
    }

    /// Counts a link download, rejecting it over the limit. Players and download managers fetch a file in ranges, so a
    /// range continues this visitor's recent download.
    pub async fn begin_download(&self, path: &str, is_range: bool) -> Result<()> {
        self.count_download(path, is_range).await
    }

    /// Counts a large rendering as a link download, unless this visitor has just downloaded or viewed the file.
    pub async fn begin_preview(&self, path: &str) -> Result<()> {
        self.count_download(path, true).await
    }

    async fn count_download(&self, path: &str, may_continue: bool) -> Result<()> {
        let download = (self.device, self.from, path.to_owned());
        if self.link_target.is_none() || (may_continue && self.app.recent_downloads.has_started(&download)) {
            return Ok(());
        }
        self.use_link(LinkAction::Download, path).await?;
        self.app.recent_downloads.record(download);
        Ok(())
    }

    /// Records an upload through a link, best effort.
    pub async fn record_upload(&self, path: &str) {
        if self.link_target.is_some()
            && let Err(problem) = self.use_link(LinkAction::Upload, path).await
        {
            tracing::warn!(link = %self.device, ?problem, "an upload could not be recorded in the link's log");
        }
    }

    async fn use_link(&self, action: LinkAction, path: &str) -> Result<()> {
        let ends = (0..=path.len().min(LINK_USE_PATH_SIZE_MAX)).rev();
        let end = ends.into_iter().find(|end| path.is_char_boundary(*end)).unwrap_or_default();
        let path = path[..end].to_owned();
        let used = UseLink { link: self.device, action, path, from: self.from };
        Ok(self.app.config.cluster.use_link(&used).await?)
    }
}
