//! A request in progress: who sends it, what its URLs lead to, and whether its conditions hold.

use std::sync::Arc;

use api::extension::{App, Problem, Reason, Result, SubPath, Visitor, etag, modified};
use axum::extract::FromRequestParts;
use client::drive::{DriveEntry, EntryKind, Stamper};
use client::{Drive, Namespace};
use front::Conditions;
use http::request::Parts;
use http::{HeaderMap, Method, StatusCode};
use proto::locks::{FileLock, LockToken};
use proto::namespace::{Expect, HIDDEN_DIR};
use types::{ChunkId, Error, ErrorKind, Path, Principal};

use crate::address::{self, DavAddress};
use crate::if_header::{self, IfList};
use crate::limits::DAV_CONDITION_COUNT_MAX;

/// A signed-in request.
pub struct DavRequest {
    pub app: Arc<App>,
    pub visitor: Visitor,
    pub method: Method,
    pub headers: HeaderMap,
    /// Encoded, and below the site.
    pub url_path: String,
    /// Its own, since the client's last request may have gone to another node (I-LIN). It presents the tokens.
    pub drive: Drive,
    /// The lock tokens that were submitted.
    pub tokens: Arc<[LockToken]>,
    lists: Vec<IfList>,
    sub_path: SubPath,
}

/// What a URL leads to.
#[derive(Clone, Debug)]
pub struct DavTarget {
    /// The URL path of the drive's top.
    pub top: String,
    /// Its URL path, with the names as they were sent and without a final slash.
    pub href: String,
    pub path: Path,
    /// A file or folder; symbolic links are not shown.
    pub found: Option<DriveEntry>,
}

impl DavTarget {
    pub fn existing(&self) -> Result<&DriveEntry> {
        self.found.as_ref().ok_or_else(|| Problem::not_found(format!("{} does not exist", self.path)))
    }

    pub fn is_folder(&self) -> bool {
        self.found.as_ref().is_some_and(|found| found.kind() == EntryKind::Folder)
    }

    /// The status for having put something there.
    pub fn status_of_write(&self) -> StatusCode {
        if self.found.is_some() { StatusCode::NO_CONTENT } else { StatusCode::CREATED }
    }
}

impl FromRequestParts<Arc<App>> for DavRequest {
    type Rejection = Problem;

    async fn from_request_parts(head: &mut Parts, app: &Arc<App>) -> Result<Self> {
        let visitor = Visitor::from_request_parts(head, app).await?;
        let lines = head.headers.get_all("if").iter().map(|line| String::from_utf8_lossy(line.as_bytes()));
        let lists = if_header::parse(&Vec::from_iter(lines).join(","));
        let lists = lists.ok_or_else(|| Problem::invalid("the If header is malformed"))?;
        let tokens: Arc<[LockToken]> = lists.iter().flat_map(IfList::tokens).collect();
        if lists.len().max(tokens.len()) > DAV_CONDITION_COUNT_MAX {
            return Err(Problem::invalid(format!(
                "the If header has over {DAV_CONDITION_COUNT_MAX} conditions"
            )));
        }
        let home = Namespace::with_tokens(visitor.cluster.clone(), visitor.home, tokens.clone());
        Ok(Self {
            app: app.clone(),
            method: head.method.clone(),
            headers: head.headers.clone(),
            url_path: head.uri.path().to_owned(),
            drive: Drive::new(Arc::new(home), visitor.blocks().clone()),
            sub_path: SubPath::of(app.config.address.as_deref()),
            visitor,
            tokens,
            lists,
        })
    }
}

impl DavRequest {
    pub fn header(&self, name: &str) -> Option<&str> {
        Some(str::from_utf8(self.headers.get(name)?.as_bytes()).ok()?.trim())
    }

    /// Nextcloud's apps sync, so they follow ids and exact names; other programs think in paths.
    pub fn is_nextcloud(&self) -> bool {
        self.url_path.starts_with("/remote.php/")
    }

    /// Nextcloud's desktop app keeps a copy of the drive, in which it cannot have one id twice.
    pub fn is_syncing(&self) -> bool {
        self.is_nextcloud() && self.header("user-agent").is_some_and(|agent| agent.contains("mirall/"))
    }

    /// The caller's identity in text form.
    pub fn author(&self) -> String {
        Principal::User(self.visitor.login.clone()).to_string()
    }

    /// A path below the site as clients see it.
    pub fn href(&self, url_path: &str) -> String {
        format!("{}{url_path}", self.sub_path.text().unwrap_or_default())
    }

    /// The path below the site of a URL in a header.
    pub fn url_path_of<'a>(&self, url: &'a str) -> Result<&'a str> {
        let hosts = ["host", "x-forwarded-host"].into_iter().flat_map(|name| self.header(name));
        let sites =
            hosts.flat_map(|hosts| hosts.split(',')).map(str::trim).chain(self.app.config.address.as_deref());
        let path = address::path_on(url, &Vec::from_iter(sites))?;
        Ok(self.sub_path.text().and_then(|prefix| address::below(path, prefix)).unwrap_or(path))
    }

    /// The file that `Destination` names.
    pub fn destination(&self) -> Result<DavAddress> {
        let url = self
            .header("destination")
            .ok_or_else(|| Problem::invalid("the Destination header is missing"))?;
        address::of_file(self.url_path_of(url)?, &self.visitor.login).map_err(|problem| {
            match problem.code() {
                Reason::NotFound => Problem::new(Reason::Denied, format!("{url} is not in your files")),
                _ => problem,
            }
        })
    }

    pub async fn target(&self, DavAddress { top, mut path }: DavAddress) -> Result<DavTarget> {
        if path.names().iter().any(|name| name.as_str() == HIDDEN_DIR) {
            let is_read = ["GET", "HEAD", "PROPFIND"].contains(&self.method.as_str());
            let reason = if is_read { Reason::NotFound } else { Reason::Denied };
            return Err(Problem::new(reason, format!("the name {HIDDEN_DIR} is reserved: choose another")));
        }
        let (top, encoded) = (self.href(&top), address::encode(&path));
        if !self.is_nextcloud() {
            // macOS decomposes accents, and most other systems compose them.
            path = self.drive.existing_spelling(&path).await?;
        }
        Ok(DavTarget { href: format!("{top}{encoded}"), top, found: self.look_up(&path).await?, path })
    }

    pub async fn look_up(&self, path: &Path) -> Result<Option<DriveEntry>> {
        match self.drive.stat(path).await {
            // The path leads through a file.
            Err(e) if e.kind() == ErrorKind::Invalid => Ok(None),
            // The caller may still be allowed to add files.
            Err(e) if e.kind() == ErrorKind::Denied && ["PUT", "MKCOL"].contains(&self.method.as_str()) => {
                Ok(None)
            }
            found => Ok(found?.filter(|found| found.kind() != EntryKind::Symlink)),
        }
    }

    /// The locks that cover a target, each with the path that it is on. A missing file has those of its folder.
    pub async fn covering(&self, target: &DavTarget) -> Result<Vec<(Path, FileLock)>> {
        let parent = target.path.split_last().filter(|_| target.found.is_none());
        let path = parent.map_or_else(|| target.path.clone(), |(parent, _)| parent);
        let (volume, inner) = self.drive.resolve(&path).await?;
        match volume.list_locks(&inner, false).await {
            // `Invalid`: the path leads through a file.
            Err(e) if [ErrorKind::NotFound, ErrorKind::Denied, ErrorKind::Invalid].contains(&e.kind()) => {
                Ok(Vec::new())
            }
            list => {
                Ok(list?.covering.into_iter().map(|(levels, lock)| (above(&path, levels), lock)).collect())
            }
        }
    }

    /// Refuses to replace something if the request forbids that.
    pub fn check_overwrite(&self, target: &DavTarget) -> Result<()> {
        match target.found.is_some()
            && self.header("overwrite").is_some_and(|flag| flag.starts_with(['F', 'f']))
        {
            true => {
                Err(Problem::new(Reason::Changed, format!("{} exists: choose another name", target.path)))
            }
            false => Ok(()),
        }
    }

    fn is_conditional(&self) -> bool {
        ["if", "if-match", "if-none-match", "if-unmodified-since"]
            .iter()
            .any(|name| self.headers.contains_key(*name))
    }

    /// Evaluates the conditions of a change. The precondition that it returns makes that atomic (I-CAS).
    pub async fn check(&self, target: &DavTarget) -> Result<Expect> {
        if self.is_conditional() && !self.conditions_hold(target).await? {
            return Err(changed(&target.path));
        }
        Ok(match target.found.as_ref().map(DriveEntry::stored) {
            None => Expect::Absent,
            Some(entry) if entry.is_folder() => Expect::Inode(entry.inode),
            Some(entry) if self.is_conditional() => Expect::Version(entry.inode, entry.version),
            Some(_) => Expect::Any,
        })
    }

    async fn conditions_hold(&self, target: &DavTarget) -> Result<bool> {
        let until = self.header("if-unmodified-since").filter(|_| !self.headers.contains_key("if-match"));
        let is_newer =
            until.and_then(front::date::parse).zip(target.found.as_ref()).is_some_and(|(until, found)| {
                modified(found.stored()).div_euclid(1000) > (until.0 / 1000).cast_signed()
            });
        if is_newer || Conditions::of(&self.headers).check_write(self.etag(target).await?.as_deref()).is_err()
        {
            return Ok(false);
        }
        for list in &self.lists {
            let address = |url| address::of_file(self.url_path_of(url)?, &self.visitor.login);
            let subject = match list.url.as_deref().map(address) {
                None => target.clone(),
                Some(Ok(address)) => self.target(address).await?,
                Some(Err(_)) => continue,
            };
            let tokens =
                Vec::from_iter(self.covering(&subject).await?.iter().map(|(_, lock)| lock.terms.token));
            if list.holds(self.etag(&subject).await?.as_deref(), &tokens) {
                return Ok(true);
            }
        }
        Ok(self.lists.is_empty())
    }

    async fn etag(&self, target: &DavTarget) -> Result<Option<String>> {
        if !target.is_folder() {
            return Ok(target.found.as_ref().map(|file| file_etag(&file.stored().content_root)));
        }
        let (volume, dir) = self.drive.resolve(&target.path).await?;
        Ok(Some(Stamper::new(self.drive.clone()).folder(&volume, &dir).await?.etag))
    }

    /// Explains why nothing could be put at a path. A missing folder is a conflict in WebDAV.
    pub async fn explain(&self, path: &Path, error: Error) -> Problem {
        let Some((parent, _)) = path.split_last() else { return error.into() };
        if ![ErrorKind::NotFound, ErrorKind::Invalid].contains(&error.kind()) {
            return error.into();
        }
        match self
            .look_up(&parent)
            .await
            .map(|found| found.is_some_and(|found| found.kind() == EntryKind::Folder))
        {
            Ok(false) => {
                Problem::new(Reason::Conflict, format!("the folder {parent} does not exist: create it first"))
            }
            // Another request has made the folder since.
            Ok(true) if error.kind() == ErrorKind::NotFound && error.code().is_none() => {
                Problem::new(Reason::Conflict, format!("{}: send it again", error.message()))
            }
            _ => error.into(),
        }
    }
}

/// Half as long as the web API's, since some clients have little room for conditions. Empty without content.
pub fn file_etag(content: &ChunkId) -> String {
    let mut text = etag(content);
    text.truncate(32);
    text
}

/// The folder that is some levels above a path, as far as the drive shows it.
pub fn above(path: &Path, levels: u32) -> Path {
    (0..levels).fold(path.clone(), |path, _| path.split_last().map_or_else(Path::root, |(parent, _)| parent))
}

/// Whether a change was refused only because another came first.
pub fn has_lost_race(error: &Error) -> bool {
    [ErrorKind::Conflict, ErrorKind::Exists].contains(&error.kind()) && error.code().is_none()
}

pub fn changed(path: &Path) -> Problem {
    Problem::new(Reason::Changed, format!("{path} or its lock has changed: reload it"))
}

pub fn unsupported(method: &Method) -> Problem {
    Problem::invalid(format!("{method} is not possible here")).with_status(StatusCode::METHOD_NOT_ALLOWED)
}
