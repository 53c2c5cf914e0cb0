//! Sharing a folder, and who has access to it.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use proto::namespace::DirRef;
use proto::shares::{AccessGrant, AccessRole, ChangeAccess, ShareFolder};
use serde::{Deserialize, Serialize};
use types::{GroupName, Principal};
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::files::entries::Role;
use crate::identity::people::{Cards, NamedPerson};
use crate::problem::{Problem, Reason, Result};
use crate::recovery::history::login_of;
use crate::request::input::{JsonBody, QueryParams};
use crate::request::visitor::Visitor;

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
    /// A person's or a group's display name; may be empty.
    name: String,
    /// The inviter's name, while the person has not confirmed the address that is their login.
    #[schema(required = true)]
    invited_by: Option<String>,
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
    /// The owner's display name, or else their login.
    owner_name: String,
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
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(params): QueryParams<NamespaceParameter>,
) -> Result<Json<Access>> {
    let list = visitor.cluster.list_access(visitor.namespace(params.ns.as_deref())?).await?;
    let people = list.grants.iter().map(|grant| grant.who.to_string()).chain([list.owner.clone()]);
    let cards = Cards::load(&app, people.collect()).await?;
    let has_groups = list.grants.iter().any(|grant| matches!(grant.who, Principal::Group(_)));
    let groups =
        if has_groups { app.config.cluster.list_groups(visitor.tenant()).await? } else { Vec::new() };
    let grant = |grant: AccessGrant| {
        let NamedPerson { login: who, name, invited_by, .. } = cards.person(&grant.who.to_string());
        let group = groups
            .iter()
            .find(|(info, _)| matches!(&grant.who, Principal::Group(group) if *group == info.name));
        let name = group.map_or(name, |(_, profile)| profile.label.clone());
        let (since, until) = (grant.since.0, grant.until.map(|until| until.0));
        AccessLine { who, name, invited_by, role: grant.role.into(), since, until }
    };
    let grants = list.grants.into_iter().map(grant).collect();
    Ok(Json(Access {
        owner: login_of(&list.owner),
        owner_name: cards.name(&list.owner),
        grants,
        closed: list.is_closed,
    }))
}

/// A principal's new role.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct RoleChange {
    /// `bob`, a confirmed email address, or `group/design`.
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
    /// Also grants to people whom somebody else has invited, and who have not confirmed their address.
    #[serde(default)]
    allow_unconfirmed: bool,
    /// Goes into the new members' emails; at most 1,000 bytes.
    message: Option<String>,
    /// The named members also read the versions, trash and activity from before their access.
    #[serde(default)]
    with_history: bool,
    /// Answers `exists` instead of changing the role or the end of somebody who is a member already.
    #[serde(default)]
    only_new: bool,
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
    let read = Vec::from_iter(payload.changes.iter().map(|change| read_principal(&change.who)));
    let mut addressees =
        visitor.cluster.find_addressees(read.iter().flatten().cloned().collect()).await?.into_iter();
    let (mut members, now) = (BTreeMap::new(), visitor.cluster.env.clock.wall());
    let are_known =
        addressees.as_slice().iter().all(|found| found.as_ref().is_ok_and(|it| it.inviter.is_none()));
    if payload.only_new || !are_known {
        let grants = match visitor.cluster.list_access(namespace).await {
            Err(e) if payload.only_new => return Err(e.into()),
            access => access.map(|access| access.grants).unwrap_or_default(),
        };
        members.extend(grants.into_iter().map(|grant| (grant.who, (grant.role, grant.until))));
    }
    let (mut results, mut changes, mut indexes) = (Vec::new(), Vec::new(), Vec::new());
    for (index, (read, RoleChange { role, .. })) in read.into_iter().zip(payload.changes).enumerate() {
        let who = read.and_then(|written| {
            let addressee = match addressees.next().expect("one for each name that was read") {
                // The list of members has logins, and one of them may be another's user name by now.
                Err(_) if members.contains_key(&written) => return Ok(written),
                found => found?,
            };
            let is_allowed =
                payload.allow_unconfirmed || role.is_none() || members.contains_key(&addressee.who);
            visitor.accept(addressee, is_allowed)
        });
        let who = who.and_then(|who| match members.get(&who) {
            Some((held, until))
                if payload.only_new
                    && until.map_or(role.map(AccessRole::from) != Some(*held), |until| now <= until) =>
            {
                Err(Problem::new(Reason::Exists, format!("{who} already has access as {held}")))
            }
            _ => Ok(who),
        });
        results.push(AccessOutcome { ok: false, problem: who.as_ref().err().cloned() });
        if let Ok(who) = who {
            indexes.push(index);
            changes.push((who, role.map(Into::into)));
        }
    }
    let mut sessions = 0;
    if payload.closed == Some(false) {
        sessions += visitor.cluster.close_folder(namespace, false).await?.connections;
    }
    let message = payload.message.unwrap_or_default().trim().to_owned();
    let (closes, with_history) = (payload.closed == Some(true), payload.with_history && !changes.is_empty());
    let change = ChangeAccess { namespace, changes, valid_ms: payload.valid_ms, partly: true, message };
    let changed = visitor
        .cluster
        .share_folder(ShareFolder { change, closes, with_history, keeps_grants: false })
        .await?;
    sessions += changed.told.connections;
    for (index, done) in indexes.into_iter().zip(changed.results) {
        results[index] = done.into();
    }
    Ok(Json(AccessChanged { results, sessions }))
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
