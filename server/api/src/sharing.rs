//! Shared folders and access control.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::Path;
use client::SharedWithMe;
use http::StatusCode;
use proto::namespace::DirRef;
use proto::shares::ChangeAccess;
use serde::{Deserialize, Serialize};
use types::{GroupName, Principal};
use utoipa::{IntoParams, ToSchema};

use crate::entries::Role;
use crate::history::login_of;
use crate::input::{JsonBody, QueryParams};
use crate::problem::{Problem, Result};
use crate::visitor::Visitor;

/// A shared folder.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct SharedFolder {
    /// Id of its namespace.
    ns: String,
    name: String,
    owner: String,
    /// Your role there.
    role: Role,
    /// Its mount points in your home, if any.
    places: Vec<String>,
}

/// Folders shared with the caller.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Shared {
    namespaces: Vec<SharedFolder>,
}

/// Lists the folders shared with you, and those of your own that are not in your home.
#[utoipa::path(get, path = "/shared", tag = "sharing", responses((status = 200, body = Shared), Problem))]
pub async fn shared(visitor: Visitor) -> Result<Json<Shared>> {
    let own = Principal::User(visitor.login.clone()).to_string();
    let found = visitor.cluster.list_shared(visitor.home).await?;
    let is_missing = |found: &SharedWithMe| found.folder.owner == own && found.places.is_empty();
    let mut nested = BTreeSet::new();
    if found.iter().any(is_missing) {
        nested.extend(visitor.drive(None)?.shared_folders().await?.into_iter().map(|folder| folder.id));
    }
    let is_listed = |found: &SharedWithMe| {
        found.folder.owner != own || (is_missing(found) && !nested.contains(&found.folder.id))
    };
    let others = found.into_iter().filter(is_listed);
    let folder = |SharedWithMe { folder, places }| {
        let role = folder.roles.iter().map(|(_, role)| *role).max()?;
        Some(SharedFolder {
            ns: folder.id.to_string(),
            name: folder.name,
            owner: login_of(&folder.owner),
            role: role.into(),
            places: places.iter().map(ToString::to_string).collect(),
        })
    };
    Ok(Json(Shared { namespaces: others.filter_map(folder).collect() }))
}

/// A folder that you have shared or linked.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct OwnShare {
    /// Id of its namespace.
    ns: String,
    name: String,
    /// Its path in your home; `null` if it is not there, because it was given to you, or removed without ending access.
    #[schema(required = true)]
    path: Option<String>,
    /// Number of people and groups that it is shared with.
    members: u64,
    /// Number of your links to it.
    links: u64,
}

/// The caller's own shared folders.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct OwnShares {
    shares: Vec<OwnShare>,
}

/// Lists your own shared folders, except those in the trash.
#[utoipa::path(get, path = "/shares", tag = "sharing", responses((status = 200, body = OwnShares), Problem))]
pub async fn own(visitor: Visitor) -> Result<Json<OwnShares>> {
    let owner = Principal::User(visitor.login.clone()).to_string();
    let nested = visitor.drive(None)?.shared_folders().await?;
    let paths = BTreeMap::from_iter(nested.into_iter().map(|folder| (folder.id, folder.path)));
    let mut links = BTreeMap::new();
    for link in visitor.cluster.list_links(&visitor.login).await?.iter().filter(|link| !link.is_file) {
        *links.entry(link.namespace).or_default() += 1;
    }
    let share = |SharedWithMe { folder, places }| OwnShare {
        ns: folder.id.to_string(),
        path: paths.get(&folder.id).or(places.first()).map(ToString::to_string),
        members: folder.grant_count,
        links: links.get(&folder.id).copied().unwrap_or(0),
        name: folder.name,
    };
    let found = visitor.cluster.list_shared(visitor.home).await?;
    Ok(Json(OwnShares {
        shares: found.into_iter().filter(|found| found.folder.owner == owner).map(share).collect(),
    }))
}

/// The folder to share.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct Share {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Path of the folder.
    path: String,
}

/// A folder that can be shared.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Shareable {
    /// Its namespace id, to which access is granted.
    ns: String,
}

/// Converts a folder into a shared folder in place. Idempotent.
#[utoipa::path(
    post, path = "/shares", tag = "sharing", request_body = Share,
    responses((status = 200, body = Shareable), Problem)
)]
pub async fn share(visitor: Visitor, JsonBody(payload): JsonBody<Share>) -> Result<Json<Shareable>> {
    let (space, path) = visitor.find(payload.ns.as_deref(), Some(&payload.path)).await?;
    let namespace = space.namespace.share(DirRef::Path(path)).await?;
    Ok(Json(Shareable { ns: namespace.to_string() }))
}

/// The target namespace.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct NamespaceParameter {
    /// Namespace id. Defaults to `home`, the caller's own files.
    pub ns: Option<String>,
}

/// A grant on a namespace.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AccessLine {
    /// `bob`, or `group/design`.
    who: String,
    role: Role,
    /// Start time, in milliseconds since 1970.
    since: u64,
    #[schema(required = true)]
    until: Option<u64>,
}

/// A namespace's access list.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Access {
    owner: String,
    grants: Vec<AccessLine>,
    /// For a nested shared folder, whether inherited access is disabled.
    #[schema(required = true)]
    closed: Option<bool>,
}

/// Lists a namespace's grants. Managers only.
#[utoipa::path(
    get, path = "/access", tag = "sharing", params(NamespaceParameter),
    responses((status = 200, body = Access), Problem)
)]
pub async fn access(
    visitor: Visitor,
    QueryParams(params): QueryParams<NamespaceParameter>,
) -> Result<Json<Access>> {
    let list = visitor.cluster.list_access(visitor.namespace(params.ns.as_deref())?).await?;
    let grant = |grant: proto::shares::AccessGrant| AccessLine {
        who: login_of(&grant.who.to_string()),
        role: grant.role.into(),
        since: grant.since.0,
        until: grant.until.map(|until| until.0),
    };
    let grants = list.grants.into_iter().map(grant).collect();
    Ok(Json(Access { owner: login_of(&list.owner), grants, closed: list.is_closed }))
}

/// A principal's new role.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct RoleChange {
    /// `bob`, or `group/design`.
    who: String,
    /// `null` revokes access.
    role: Option<Role>,
}

/// Changes to a namespace's grants.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct AccessChanges {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    changes: Vec<RoleChange>,
    /// Lifetime of the new grants, in milliseconds.
    valid_ms: Option<u64>,
    /// Disables (`true`) or re-enables access inherited from parent folders.
    closed: Option<bool>,
}

/// The result of one change.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AccessOutcome {
    ok: bool,
    /// The error, if it failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    problem: Option<Problem>,
}

impl From<types::Result<()>> for AccessOutcome {
    fn from(done: types::Result<()>) -> Self {
        Self { ok: done.is_ok(), problem: done.err().map(Problem::from) }
    }
}

/// The results of a batch.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AccessChanged {
    /// In request order.
    results: Vec<AccessOutcome>,
    /// Number of connections closed by the change.
    sessions: u32,
}

/// Changes a namespace's grants. Revocations take effect everywhere before the response.
#[utoipa::path(
    post, path = "/access", tag = "sharing", request_body = AccessChanges,
    responses((status = 200, body = AccessChanged), Problem)
)]
pub async fn change_access(
    visitor: Visitor,
    JsonBody(payload): JsonBody<AccessChanges>,
) -> Result<Json<AccessChanged>> {
    let namespace = visitor.namespace(payload.ns.as_deref())?;
    let (mut results, mut changes, mut indexes) = (Vec::new(), Vec::new(), Vec::new());
    for (index, RoleChange { who, role }) in payload.changes.into_iter().enumerate() {
        let read = read_principal(&who);
        results.push(AccessOutcome { ok: false, problem: read.as_ref().err().cloned() });
        if let Ok(who) = read {
            indexes.push(index);
            changes.push((who, role.map(Into::into)));
        }
    }
    let mut sessions = 0;
    if let Some(is_closed) = payload.closed {
        sessions += visitor.cluster.close_folder(namespace, is_closed).await?.connections;
    }
    let request = ChangeAccess { namespace, changes, valid_ms: payload.valid_ms, partly: true };
    let changed = visitor.cluster.change_access(request).await?;
    sessions += changed.told.connections;
    for (index, done) in indexes.into_iter().zip(changed.results) {
        results[index] = done.into();
    }
    Ok(Json(AccessChanged { results, sessions }))
}

/// Leaves a folder shared with you. Access through a group is unaffected.
#[utoipa::path(
    delete, path = "/shared/{ns}", tag = "sharing", params(("ns" = String, Path, description = "Namespace id of the shared folder")),
    responses((status = 204, description = "The folder is no longer shared with you"), Problem)
)]
pub async fn leave(visitor: Visitor, Path(ns): Path<String>) -> Result<StatusCode> {
    let namespace = visitor.namespace(Some(&ns))?;
    let changes = vec![(Principal::User(visitor.login.clone()), None)];
    let request = ChangeAccess { namespace, changes, valid_ms: None, partly: false };
    let changed = visitor.cluster.change_access(request).await?;
    changed.results.into_iter().collect::<types::Result<Vec<()>>>()?;
    Ok(StatusCode::NO_CONTENT)
}

/// The principal whose access to explain.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ExplainParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// `bob`, or `group/design`.
    who: String,
}

/// One source of access.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AccessReason {
    /// The grantee: the user or a group.
    who: String,
    role: Role,
    /// The chain of groups from the user to the grantee, nearest first.
    through: Vec<String>,
    /// The user who granted it.
    by: String,
    #[schema(required = true)]
    until: Option<u64>,
}

/// All sources of access; empty if there is none.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AccessReasons {
    reasons: Vec<AccessReason>,
}

/// Explains a principal's access to a namespace. For its managers and that user.
#[utoipa::path(
    get, path = "/access/why", tag = "sharing", params(ExplainParameters),
    responses((status = 200, body = AccessReasons), Problem)
)]
pub async fn explain(
    visitor: Visitor,
    QueryParams(ExplainParameters { ns, who }): QueryParams<ExplainParameters>,
) -> Result<Json<AccessReasons>> {
    let namespace = visitor.namespace(ns.as_deref())?;
    let reasons = visitor.cluster.explain_access(namespace, &read_principal(&who)?).await?;
    let reason = |reason: proto::shares::AccessReason| AccessReason {
        who: login_of(&reason.grant.who.to_string()),
        role: reason.grant.role.into(),
        through: reason.through.iter().map(GroupName::to_string).collect(),
        by: login_of(&reason.grant.by),
        until: reason.grant.until.map(|until| until.0),
    };
    Ok(Json(AccessReasons { reasons: reasons.into_iter().map(reason).collect() }))
}

/// Parses a principal such as `bob` or `group/design`.
pub fn read_principal(text: &str) -> Result<Principal> {
    let text = text.trim();
    Ok(match text.strip_prefix("group/") {
        Some(group) => Principal::Group(GroupName::parse(group)?),
        None => Principal::parse(text)?,
    })
}
