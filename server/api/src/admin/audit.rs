//! The audit log, searched by the cluster.

use axum::Json;
use proto::audit::AuditFilter;
use serde::{Deserialize, Serialize};
use types::Millis;
use types::limits::AUDIT_PAGE_COUNT_MAX;
use utoipa::{IntoParams, ToSchema};

use crate::problem::{Problem, Result};
use crate::recovery::history::login_of;
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;

/// An audit event.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AuditLine {
    /// Event time, in milliseconds since 1970.
    time: u64,
    who: String,
    /// The actor's address.
    #[schema(required = true)]
    from: Option<String>,
    /// The action, such as `access.grant`.
    action: String,
    /// The affected object.
    target: String,
    detail: String,
}

/// A page of the audit log.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Audit {
    /// Up to 1,000 events, newest first.
    lines: Vec<AuditLine>,
    /// Cursor for the older events; `null` if there are none.
    #[schema(required = true)]
    next: Option<String>,
}

/// Which events to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct AuditParameters {
    /// Words that must all occur in an event, in any case.
    q: Option<String>,
    /// The earliest time, in milliseconds since 1970.
    since: Option<u64>,
    /// The latest time.
    until: Option<u64>,
    /// The `next` cursor of the previous page.
    after: Option<String>,
    /// At most 1,000, which is the default.
    limit: Option<u32>,
}

/// Searches the audit log. Administrators only.
#[utoipa::path(get, path = "/audit", tag = "administration", params(AuditParameters), responses((status = 200, body = Audit), Problem))]
pub async fn audit(
    visitor: Visitor,
    QueryParams(params): QueryParams<AuditParameters>,
) -> Result<Json<Audit>> {
    let line = |event: proto::audit::AuditEvent| AuditLine {
        time: event.time.0,
        who: login_of(&event.actor.who),
        from: event.actor.from.map(|from| from.to_string()),
        action: event.action,
        target: event.target,
        detail: event.detail,
    };
    let (mut filter, most) = (AuditFilter::default(), AUDIT_PAGE_COUNT_MAX as u32);
    (filter.text, filter.since, filter.until) =
        (params.q.unwrap_or_default(), params.since.map(Millis), params.until.map(Millis));
    let from = params.after.map(|after| after.parse()).transpose()?.unwrap_or_default();
    let (events, next) =
        visitor.cluster.search_audit(&filter, &from, params.limit.unwrap_or(most).clamp(1, most)).await?;
    Ok(Json(Audit { lines: events.into_iter().map(line).collect(), next: next.map(|next| next.to_string()) }))
}
