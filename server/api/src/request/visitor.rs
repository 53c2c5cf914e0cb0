//! Authenticates a request before its handler runs.

use std::net::IpAddr;
use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use front::{HttpReader, LimitKey, Permit};
use http::request::Parts;
use net::HttpPeer;
use proto::accounts::Proof;
use proto::comments::{CommentList, ListComments};
use proto::files::{FileAccess, FindFile};
use proto::links::{LinkAction, LinkDetails, LinkScope, UseLink, check_download_limit};
use proto::session_token::SessionScope;
use proto::shares::AccessRole;
use types::{ChunkId, ErrorKind, Login, Path, TenantId};

use crate::app::App;
use crate::limits::LINK_USE_PATH_SIZE_MAX;
use crate::problem::{Problem, Reason, Result};
use crate::request::anchor::Anchor;
use crate::request::followed::Followed;
use crate::request::link_key::{LinkKey, open_link, signed_in};
use crate::request::person::{Person, Space};
use crate::shares::recent_downloads::{CountedDownload, DownloadHolder, DownloadKey, DownloadTicket};

/// The caller of a request in progress.
pub struct Visitor {
    /// Shared with their other requests.
    pub person: Arc<Person>,
    /// Where a path of this request has led.
    pub followed: Followed,
    /// Admits a response that holds content while it is read.
    pub reader: HttpReader,
    app: Arc<App>,
    from: IpAddr,
    holder: DownloadHolder,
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
        let ticket = head.extensions.get::<DownloadTicket>().copied();
        let holder = ticket.map_or(DownloadHolder::Device(person.device), DownloadHolder::Guest);
        let reader = HttpReader::of(&head.extensions)?;
        Ok(Self {
            person,
            followed,
            reader,
            app: app.clone(),
            from: peer.address.ip(),
            holder,
            _permit: permit,
        })
    }
}

impl Visitor {
    /// Like [`Person::find`], but `ns` may be an anchor. A path that starts at one enters no shared folder.
    pub async fn resolve(&self, ns: Option<&str>, path: Option<&str>) -> Result<(Arc<Space>, Path)> {
        let Some(anchor) = ns.and_then(|ns| ns.parse::<Anchor>().ok()) else {
            return self.person.find(ns, path).await;
        };
        let below = Path::parse(path.unwrap_or("/"))?;
        let (space, folder) = anchor.find(&self.app.config.cluster, &self.person).await?;
        Ok((space, folder.concat(&below)?))
    }

    /// The caller's tenant.
    pub fn tenant(&self) -> TenantId {
        self.app.session_claims(&self.person).map_or(TenantId::FIRST, |claims| claims.tenant)
    }

    /// What narrows the caller's session.
    pub fn scope(&self) -> SessionScope {
        let narrowest = SessionScope { is_app: true, is_guest: true, needs_codes: true };
        self.app.session_claims(&self.person).map_or(narrowest, |claims| claims.scope)
    }

    /// Whether the caller administers accounts through group membership.
    pub fn is_administrator(&self) -> bool {
        self.app.session_claims(&self.person).is_some_and(|claims| claims.is_administrator())
    }

    /// For the pages that use the node's own rights too.
    pub async fn require_administrator(&self) -> Result<()> {
        // Any request renews a session whose groups have changed.
        self.cluster.fetch_account(&self.login).await?;
        match self.is_administrator() {
            true => Ok(()),
            false => Err(Problem::new(Reason::Denied, "only an administrator may do this")),
        }
    }

    /// The person who acts: through a shared file's link, that is not its creator.
    pub fn acting(&self) -> Login {
        self.app
            .session_claims(&self.person)
            .and_then(|claims| claims.recipient)
            .unwrap_or_else(|| self.login.clone())
    }

    /// The single files that are shared with the caller now, oldest first. A limited token sees none.
    pub async fn shared_files(&self) -> Result<Vec<LinkDetails>> {
        let mut links = match self.cluster.find_links(LinkScope::Recipient(self.login.clone())).await {
            Err(e) if e.kind() == ErrorKind::Denied => Vec::new(),
            links => links?,
        };
        let now = self.cluster.env.clock.wall();
        links.retain(|link| link.works(now));
        Ok(links)
    }

    /// The session in which the caller uses one of those; `None` if it has ended, or asks for a password.
    pub async fn session_of(&self, link: &LinkDetails) -> Result<Option<Arc<Person>>> {
        let Some(token) = link.token else { return Ok(None) };
        match open_link(&self.app, Proof::Link { token, password: None, is_counted: true }, self.from).await {
            Err(e) if e.is_transient() => Err(e.into()),
            session => Ok(session.ok()),
        }
    }

    /// That session for a file, unless the caller's own rights are as good or their credential is narrow.
    pub async fn share_of(&self, file: FindFile, own: Option<&FileAccess>) -> Result<Option<Arc<Person>>> {
        let is_full = self
            .app
            .session_claims(&self.person)
            .is_some_and(|it| !it.scope.is_app && it.bounds == Default::default());
        let needed = match own {
            _ if !is_full => return Ok(None),
            Some(own) if own.can_edit || own.can_manage => return Ok(None),
            Some(own) if own.can_comment => AccessRole::Editor,
            Some(_) => AccessRole::Commenter,
            None => AccessRole::Viewer,
        };
        let links = self
            .shared_files()
            .await?
            .into_iter()
            .filter(|link| link.info.inode == file.inode && link.info.role >= needed);
        match links.max_by_key(|link| link.info.role) {
            Some(link) => self.session_of(&link).await,
            None => Ok(None),
        }
    }

    /// Finds a file, and goes on in its share's session if that allows more.
    pub async fn open_file(&mut self, file: FindFile) -> Result<FileAccess> {
        let own = self.find_file(file).await;
        if !own.as_ref().is_err_and(|e| e.kind() != ErrorKind::Denied)
            && let Some(person) = self.share_of(file, own.as_ref().ok()).await?
        {
            self.person = person;
            return Ok(self.find_file(file).await?);
        }
        Ok(own?)
    }

    /// Like [`Self::open_file`], for its comments.
    pub async fn open_comments(&mut self, file: FindFile) -> Result<CommentList> {
        let (session, list) = self.read_comments(file).await?;
        self.person = session;
        Ok(list)
    }

    /// A file's comments, with the session that has read them.
    pub async fn read_comments(&self, file: FindFile) -> Result<(Arc<Person>, CommentList)> {
        let own = self.cluster.ask(file.inode.slot(), &ListComments(file)).await;
        let may_gain =
            own.as_ref().map_or_else(|e| e.kind() == ErrorKind::Denied, |own| !own.access.can_comment);
        if may_gain
            && let Some(person) = self.share_of(file, own.as_ref().ok().map(|own| &own.access)).await?
        {
            let list = person.cluster.ask(file.inode.slot(), &ListComments(file)).await?;
            return Ok((person, list));
        }
        Ok((self.person.clone(), own?))
    }

    /// What a link's log calls a file. A file link serves its file under any path.
    pub fn logged_path(&self, path: &Path, name: &str) -> String {
        if self.link_target.is_some_and(|target| target.is_file) {
            format!("/{name}")
        } else {
            path.to_string()
        }
    }

    /// Fetches a large rendering, which counts as a link download unless this visitor has just downloaded or viewed the
    /// content that it shows. Without a `path` it is not counted.
    pub async fn view<T>(
        &self,
        path: Option<&str>,
        fetch: impl Future<Output = Result<T>>,
        content_of: fn(&T) -> ChunkId,
    ) -> Result<T> {
        let Some(path) = path else { return fetch.await };
        self.check_download(path, true).await?;
        let rendering = fetch.await?;
        let content = content_of(&rendering);
        self.begin_download(path, content, u64::MAX).await?;
        Ok(rendering)
    }

    /// Refuses what [`Self::begin_download`] surely would, before the file is opened and the audit log says that it was
    /// read.
    pub async fn check_download(&self, path: &str, may_continue: bool) -> Result<()> {
        if self.link_target.is_none()
            || (may_continue && self.app.recent_downloads.find(&self.download_key(path)).is_some())
        {
            return Ok(());
        }
        // If that fails, counting decides.
        let Some(link) = self.find_link().await else { return Ok(()) };
        Ok(check_download_limit(link.info.download_limit, link.info.download_count)?)
    }

    /// Counts a link download, rejecting it over the limit. Players and download managers fetch a file in ranges, so it
    /// continues this visitor's recent download of the same content, if that has sent less than `sent_max` bytes.
    /// Returns the download if its bytes must be metered.
    pub async fn begin_download(
        &self,
        path: &str,
        content: ChunkId,
        sent_max: u64,
    ) -> Result<Option<Arc<CountedDownload>>> {
        if self.link_target.is_none() {
            return Ok(None);
        }
        let recent = self.app.recent_downloads.find(&self.download_key(path));
        let download = match recent.filter(|recent| recent.covers(content, sent_max)) {
            Some(recent) => recent,
            None => {
                let is_limited = self.find_link().await.is_none_or(|link| link.info.download_limit.is_some());
                self.count_download(path).await?;
                let download = Arc::new(CountedDownload::new(content, is_limited));
                self.app.recent_downloads.record(self.download_key(path), download.clone());
                download
            }
        };
        Ok(download.is_limited.then_some(download))
    }

    /// Counts a link download that nothing continues, rejecting it over the limit.
    pub async fn count_download(&self, path: &str) -> Result<()> {
        if self.link_target.is_none() {
            return Ok(());
        }
        self.use_link(LinkAction::Download, path).await
    }

    fn download_key(&self, path: &str) -> DownloadKey {
        (self.device, self.holder, path.to_owned())
    }

    async fn find_link(&self) -> Option<LinkDetails> {
        self.app.config.cluster.find_links(LinkScope::Id(self.device)).await.ok()?.pop()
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
