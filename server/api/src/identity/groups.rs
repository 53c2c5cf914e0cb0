//! Groups, for sharing with several users under one name.

use axum::Json;
use axum::extract::Path;
use http::StatusCode;
use proto::groups::GroupChange;
use serde::{Deserialize, Serialize};
use types::GroupName;
use utoipa::ToSchema;

use crate::admin::people::SourceName;
use crate::problem::{Problem, Result};
use crate::recovery::history::login_of;
use crate::request::input::JsonBody;
use crate::request::visitor::Visitor;
use crate::shares::sharing::{AccessOutcome, read_principal};

/// A group of users.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Group {
    /// It never changes.
    name: String,
    /// What people call it.
    label: String,
    /// The directory that keeps its members.
    #[schema(required = true)]
    source: Option<SourceName>,
    /// Creation time, in milliseconds since 1970.
    created: u64,
    /// Number of direct members.
    members: u64,
}

/// All groups.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Groups {
    groups: Vec<Group>,
}

/// Lists all groups.
#[utoipa::path(get, path = "/groups", tag = "sharing", responses((status = 200, body = Groups), Problem))]
pub async fn list(visitor: Visitor) -> Result<Json<Groups>> {
    let groups = visitor.cluster.list_groups(visitor.tenant()).await?;
    let group = |(group, profile): (proto::groups::GroupInfo, proto::roster::GroupProfile)| Group {
        label: if profile.label.is_empty() { group.name.to_string() } else { profile.label },
        source: profile.source.map(|source| source.feed.into()),
        name: group.name.to_string(),
        created: group.created.0,
        members: group.member_count,
    };
    Ok(Json(Groups { groups: groups.into_iter().map(group).collect() }))
}

/// Parameters for a new group.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct GroupParameters {
    /// Any text. If it cannot be a permanent name, one is derived from it.
    name: String,
}

/// Creates a group. Administrators only.
#[utoipa::path(
    post, path = "/groups", tag = "administration", request_body = GroupParameters,
    responses((status = 204, description = "The group was created"), Problem)
)]
pub async fn create(
    visitor: Visitor,
    JsonBody(GroupParameters { name }): JsonBody<GroupParameters>,
) -> Result<StatusCode> {
    visitor.cluster.create_group(visitor.tenant(), &name).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Deletes a group and ends all access granted through it. Administrators only.
#[utoipa::path(
    delete, path = "/groups/{name}", tag = "administration", params(("name" = String, Path, description = "Group name")),
    responses((status = 204, description = "Deleted"), Problem)
)]
pub async fn remove(visitor: Visitor, Path(name): Path<String>) -> Result<StatusCode> {
    let name = GroupName::parse(&name)?;
    visitor.cluster.change_group(visitor.tenant(), &name, GroupChange::Delete).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// A group member.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Member {
    /// `bob`, or `group/design`.
    who: String,
    /// Whether the member manages the group.
    is_manager: bool,
    /// Start time, in milliseconds since 1970.
    since: u64,
}

/// A group's members.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Members {
    members: Vec<Member>,
}

/// Lists a group's members. For its members and administrators.
#[utoipa::path(
    get, path = "/groups/{name}", tag = "sharing", params(("name" = String, Path, description = "Group name")),
    responses((status = 200, body = Members), Problem)
)]
pub async fn members(visitor: Visitor, Path(name): Path<String>) -> Result<Json<Members>> {
    let members = visitor.cluster.list_members(visitor.tenant(), &GroupName::parse(&name)?).await?;
    let member = |member: proto::groups::GroupMember| Member {
        who: login_of(&member.who.to_string()),
        is_manager: member.is_manager,
        since: member.since.0,
    };
    Ok(Json(Members { members: members.into_iter().map(member).collect() }))
}

/// Changes to a group's membership.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct MemberChanges {
    /// `bob`, or `group/design`.
    #[serde(default)]
    add: Vec<String>,
    /// Make the added members managers.
    #[serde(default)]
    as_managers: bool,
    #[serde(default)]
    remove: Vec<String>,
    /// What people call it from now on. Administrators only.
    label: Option<String>,
}

/// The results of a membership change.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct MembersChanged {
    /// Additions, then removals. If one fails, no change in its list is applied.
    results: Vec<AccessOutcome>,
}

/// Changes a group's members. For its managers and administrators.
#[utoipa::path(
    post, path = "/groups/{name}", tag = "sharing", request_body = MemberChanges,
    params(("name" = String, Path, description = "Group name")),
    responses((status = 200, body = MembersChanged), Problem)
)]
pub async fn change(
    visitor: Visitor,
    Path(name): Path<String>,
    JsonBody(payload): JsonBody<MemberChanges>,
) -> Result<Json<MembersChanged>> {
    let (name, tenant) = (GroupName::parse(&name)?, visitor.tenant());
    if let Some(label) = &payload.label {
        visitor.cluster.name_group(tenant, Some(&name), label).await?;
    }
    let read = |who: &Vec<String>| who.iter().map(|who| read_principal(who)).collect::<Result<Vec<_>>>();
    let (members, removed, as_managers) = (read(&payload.add)?, read(&payload.remove)?, payload.as_managers);
    let (members, mut results) = (visitor.accept_all(members, false).await?, Vec::new());
    let changes = [
        (!payload.add.is_empty()).then_some(GroupChange::Add { members, as_managers }),
        (!payload.remove.is_empty()).then_some(GroupChange::Remove(removed)),
    ];
    for change in changes.into_iter().flatten() {
        let changed = visitor.cluster.change_group(tenant, &name, change).await?;
        results.extend(changed.results.into_iter().map(AccessOutcome::from));
    }
    Ok(Json(MembersChanged { results }))
}
