//! Nextcloud's shares, which are our links and the grants on folders.

use api::extension::Reason;
use api::extension::{
    Cards, ItemFinder, Problem, Result, WEB_LOOKUP_IN_FLIGHT_MAX, link_url, login_of, public_url_of,
    read_principal,
};
use axum::Extension;
use axum::extract::Path as Address;
use client::NewLink;
use futures::stream::{self, StreamExt, TryStreamExt};
use http::StatusCode;
use net::HttpPeer;
use proto::links::{LinkDetails, LinkEdit, LinkTerms};
use proto::namespace::DirRef;
use proto::shares::{AccessGrant, AccessRole, ChangeAccess};
use serde_json::{Value, json};
use types::{ErrorKind, InodeId, Millis, NamespaceId, Path, Principal};

use super::ocs::{OcsAnswer, OcsForm};
use super::share_form::{ShareSettings, permissions};
use crate::request::{DavRequest, above};

/// The values of `shareType`.
const USER: u8 = 0;
const GROUP: u8 = 1;
const LINK: u8 = 3;

/// Stands for a password that is set.
const HIDDEN_PASSWORD: &str = "********";

enum OcsShare {
    Link(Box<LinkDetails>),
    /// On a shared folder, with the id of its root.
    Grant(NamespaceId, InodeId, AccessGrant),
}

/// Android needs an id to fit 31 bits, which ours do not.
fn id_of(name: &str) -> u32 {
    (u32::from_le_bytes(*blake3::hash(name.as_bytes()).as_bytes().first_chunk().expect("4 of 32 bytes")) >> 1)
        .max(1)
}

impl OcsShare {
    fn id(&self) -> u32 {
        match self {
            Self::Link(link) => id_of(&link.info.id.to_string()),
            Self::Grant(namespace, _, grant) => id_of(&format!("{namespace} {}", grant.who)),
        }
    }

    fn inode(&self) -> InodeId {
        match self {
            Self::Link(link) => link.info.inode,
            Self::Grant(_, root, _) => *root,
        }
    }

    fn grantee(&self) -> Option<Principal> {
        match self {
            Self::Link(link) => link.terms.recipient.clone().map(Principal::User),
            Self::Grant(_, _, grant) => Some(grant.who.clone()),
        }
    }

    fn to_json(&self, path: &Path, cards: &Cards, site: &str) -> Value {
        let (role, by, since, until, is_file) = match self {
            Self::Link(link) => {
                (link.info.role, link.by.to_string(), link.info.created, link.info.expires, link.info.is_file)
            }
            Self::Grant(_, _, grant) => (grant.role, login_of(&grant.by), grant.since, grant.until, false),
        };
        let (kind, with, name) = match self.grantee() {
            None => (LINK, None, None),
            Some(Principal::Group(group)) => (GROUP, Some(group.to_string()), Some(group.to_string())),
            Some(who) => (USER, Some(login_of(&who.to_string())), Some(cards.name(&who.to_string()))),
        };
        let mut share = json!({
            "id": self.id().to_string(), "share_type": kind, "share_with": with, "share_with_displayname": name,
            "path": path.to_string(), "file_source": self.inode().0, "item_type": if is_file { "file" } else { "folder" },
            "permissions": permissions(role), "uid_owner": by, "uid_file_owner": by, "can_edit": true, "can_delete": true,
            "stime": since.0 / 1000, "expiration": until.map(|time| format!("{} 00:00:00", front::date::format_day(time))),
        });
        if let Self::Link(link) = self
            && let Some(url) = link.token.filter(|_| kind == LINK).map(|token| link_url(site, &token))
        {
            let hidden = link.info.has_password.then_some(HIDDEN_PASSWORD);
            (share["password"], share["share_with"], share["note"]) =
                (json!(hidden), json!(hidden), json!(link.terms.message));
            (share["token"], share["url"]) = (json!(url.rsplit('/').next()), json!(url));
        }
        share
    }
}

/// The links and grants that the caller manages, with their paths in the drive.
async fn all(request: &DavRequest) -> Result<Vec<(OcsShare, Path)>> {
    let (visitor, cluster) = (&request.visitor, &request.visitor.cluster);
    let links = cluster.find_own_links(&visitor.login, visitor.home).await?;
    let mut shares = Vec::from_iter(
        links
            .into_iter()
            .filter(|link| !link.is_lapsed && !link.is_paused)
            .map(|link| OcsShare::Link(link.into())),
    );
    let folders =
        cluster.list_shared(visitor.home).await?.into_iter().filter(|shared| shared.folder.grant_count > 0);
    let grants =
        stream::iter(Vec::from_iter(folders.map(|shared| shared.folder.id))).map(|id| grants_on(request, id));
    shares.extend(grants.buffered(WEB_LOOKUP_IN_FLIGHT_MAX).try_concat().await?);
    let paths = ItemFinder::new(visitor).paths_in_home(shares.iter().map(OcsShare::inode).collect()).await?;
    Ok(shares.into_iter().zip(paths).filter_map(|(share, path)| Some((share, path?))).collect())
}

async fn grants_on(request: &DavRequest, id: NamespaceId) -> Result<Vec<OcsShare>> {
    let found = async {
        let grants = request.visitor.cluster.list_access(id).await?.grants;
        let root = request.visitor.space(id).namespace.fetch_namespace().await?.root;
        Ok::<_, types::Error>(grants.into_iter().map(|grant| OcsShare::Grant(id, root, grant)).collect())
    };
    match found.await {
        Err(e) if [ErrorKind::Denied, ErrorKind::NotFound].contains(&e.kind()) => Ok(Vec::new()),
        grants => Ok(grants?),
    }
}

async fn one(request: &DavRequest, id: u32) -> Result<(OcsShare, Path)> {
    let mut found = all(request).await?.into_iter().filter(|(share, _)| share.id() == id);
    match (found.next(), found.next()) {
        (Some(share), None) => Ok(share),
        _ => Err(Problem::not_found("this share was not found: look for it in the web app")),
    }
}

async fn describe(request: &DavRequest, peer: HttpPeer, shares: &[(OcsShare, Path)]) -> Result<Value> {
    let people = shares.iter().filter_map(|(share, _)| Some(share.grantee()?.to_string())).collect();
    let cards = Cards::load(&request.app, people).await?;
    let site = public_url_of(request.app.config.address.as_deref(), peer, &request.headers);
    Ok(shares.iter().map(|(share, path)| share.to_json(path, &cards, &site)).collect())
}

async fn answer_with(request: &DavRequest, peer: HttpPeer, id: u32) -> Result<OcsAnswer> {
    Ok(describe(request, peer, &[one(request, id).await?]).await?[0].take().into())
}

fn path_in(form: &OcsForm) -> Result<Option<Path>> {
    Ok(form
        .get("path")
        .filter(|path| !path.is_empty())
        .map(|path| Path::parse(&format!("/{path}")))
        .transpose()?)
}

pub async fn list(
    request: DavRequest,
    Extension(peer): Extension<HttpPeer>,
    form: OcsForm,
) -> Result<OcsAnswer> {
    let mut shares = match if form.is_on("shared_with_me") { Ok(Vec::new()) } else { all(&request).await } {
        // Whoever cannot share has no shares.
        Err(problem) if problem.code() == Reason::Denied && !request.visitor.user_session.has_ended() => {
            Vec::new()
        }
        shares => shares?,
    };
    if let Some(wanted) = path_in(&form)? {
        shares.retain(|(_, path)| above(path, form.is_on("subfiles").into()) == wanted);
    }
    Ok(describe(&request, peer, &shares).await?.into())
}

pub async fn show(
    request: DavRequest,
    Extension(peer): Extension<HttpPeer>,
    Address(id): Address<u32>,
) -> Result<OcsAnswer> {
    Ok(describe(&request, peer, &[one(&request, id).await?]).await?.into())
}

pub async fn create(
    request: DavRequest,
    Extension(peer): Extension<HttpPeer>,
    form: OcsForm,
) -> Result<OcsAnswer> {
    // Android shows the message only with this status.
    let id = add(&request, &form).await.map_err(|problem| match problem.status() {
        StatusCode::BAD_REQUEST => problem.with_status(StatusCode::FORBIDDEN),
        _ => problem,
    });
    answer_with(&request, peer, id?).await
}

async fn add(request: &DavRequest, form: &OcsForm) -> Result<u32> {
    let (visitor, kind) = (&request.visitor, form.number::<u8>("shareType"));
    let path = path_in(form)?.ok_or_else(|| Problem::invalid("choose a file or folder to share"))?;
    let ShareSettings { role, password, expires, message } = ShareSettings::read(form, kind == Some(LINK))?;
    let (volume, inner) = request.drive.resolve(&path).await?;
    let entry =
        volume.stat(&inner).await?.ok_or_else(|| Problem::not_found(format!("{path} does not exist")))?;
    let with = form.get("shareWith").unwrap_or_default();
    let who = match kind {
        Some(LINK) => {
            let name = path.split_last().map(|(_, name)| name.to_string()).unwrap_or_default();
            let (role, valid_ms) =
                (role.unwrap_or(AccessRole::Viewer), time_left(request, expires.flatten())?);
            let (namespace, inode, password) = (volume.id(), entry.inode, password.flatten());
            let new = NewLink { namespace, inode, role, password, valid_ms, name, download_limit: None };
            let terms = LinkTerms { message: message.unwrap_or_default(), recipient: None };
            return Ok(id_of(
                &visitor.cluster.create_link_with(&visitor.login, new, terms).await?.id.to_string(),
            ));
        }
        _ if !entry.is_dir() => {
            return Err(Problem::invalid("to share a single file, make a link, or use the web app"));
        }
        Some(USER) => read_principal(with)?,
        Some(GROUP) => read_principal(&format!("group/{with}"))?,
        _ => return Err(Problem::invalid("share with a person, or make a link")),
    };
    let who = visitor.accept_all(vec![who], false).await?.remove(0);
    let namespace = volume.share(DirRef::Path(inner)).await?;
    grant(request, namespace, who.clone(), Some(role.unwrap_or(AccessRole::Editor)), expires.flatten())
        .await?;
    Ok(id_of(&format!("{namespace} {who}")))
}

fn time_left(request: &DavRequest, end: Option<Millis>) -> Result<Option<u64>> {
    match end.map(|end| end.since(request.app.config.env.clock.wall())) {
        Some(0) => Err(Problem::invalid("this date has passed: choose a later one")),
        left => Ok(left),
    }
}

async fn grant(
    request: &DavRequest,
    namespace: NamespaceId,
    who: Principal,
    role: Option<AccessRole>,
    until: Option<Millis>,
) -> Result<()> {
    let change = ChangeAccess {
        namespace,
        changes: vec![(who, role)],
        valid_ms: time_left(request, until)?,
        partly: false,
        message: String::new(),
    };
    Ok(request
        .visitor
        .cluster
        .change_access(change)
        .await?
        .results
        .into_iter()
        .collect::<types::Result<()>>()?)
}

pub async fn change(
    request: DavRequest,
    Extension(peer): Extension<HttpPeer>,
    Address(id): Address<u32>,
    form: OcsForm,
) -> Result<OcsAnswer> {
    let (share, _) = one(&request, id).await?;
    let settings = ShareSettings::read(&form, matches!(share, OcsShare::Link(_)))?;
    let ShareSettings { role, password, expires, message } = settings;
    match share {
        OcsShare::Link(link) => {
            // iOS sends back all that it was shown.
            let password = password.filter(|password| password.as_deref() != Some(HIDDEN_PASSWORD));
            let edit = LinkEdit { role, password, expires, message, ..LinkEdit::default() };
            request.visitor.cluster.change_link(link.info.id, edit).await?;
        }
        OcsShare::Grant(namespace, _, old) => {
            let role = role.filter(|role| permissions(*role) != permissions(old.role)).unwrap_or(old.role);
            grant(&request, namespace, old.who, Some(role), expires.unwrap_or(old.until)).await?;
        }
    }
    answer_with(&request, peer, id).await
}

pub async fn remove(request: DavRequest, Address(id): Address<u32>) -> Result<OcsAnswer> {
    match one(&request, id).await?.0 {
        OcsShare::Link(link) => {
            drop(request.visitor.cluster.remove_device(&link.by, Some(link.info.id)).await?)
        }
        OcsShare::Grant(namespace, _, old) => grant(&request, namespace, old.who, None, None).await?,
    }
    Ok(json!([]).into())
}

/// The people whom a share may be for. Android needs every list, even an empty one.
pub async fn suggest(request: DavRequest, form: OcsForm) -> Result<OcsAnswer> {
    let (visitor, text) = (&request.visitor, form.get("search").unwrap_or_default().trim());
    let cards = api::extension::suggest(&request.app, visitor, visitor.tenant(), text).await?;
    let users = cards.iter().filter(|card| card.login != visitor.login).map(|card| {
        let label = if card.name.is_empty() { card.login.as_str() } else { &card.name };
        json!({ "label": label, "value": { "shareType": USER, "shareWith": card.login.as_str() } })
    });
    let mut found = json!({ "users": [], "groups": [], "remotes": [], "emails": [] });
    (found["exact"], found["users"]) = (found.clone(), users.collect());
    Ok(found.into())
}
