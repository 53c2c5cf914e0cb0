//! All links of the organisation.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use proto::accounts::AccountState;
use proto::links::LinkDetails;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::files::entries::Role;
use crate::identity::people::{Cards, NamedPerson};
use crate::limits::LINK_PAGE_COUNT;
use crate::problem::{Problem, Result};
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;
use crate::shares::links::StoppingRule;

/// A link, as administrators see it: without its address.
#[derive(Serialize, ToSchema)]
pub struct LinkLine {
    /// `DELETE /links/{id}` revokes it.
    id: String,
    /// Its target's name when it was created.
    name: String,
    is_file: bool,
    role: Role,
    by: NamedPerson,
    /// The only person that it opens for; `null` for a public link.
    #[schema(required = true)]
    with: Option<NamedPerson>,
    /// Creation time, in milliseconds since 1970.
    created: u64,
    /// Its own end, or the earlier one that a rule gives it.
    #[schema(required = true)]
    expires: Option<u64>,
    has_password: bool,
    download_count: u32,
    /// It has expired, or its creator is disabled or has stopped managing its target.
    has_ended: bool,
    /// The rule that keeps it from working.
    #[schema(required = true)]
    stopped_by: Option<StoppingRule>,
    /// It waits for its creator to resume it.
    is_paused: bool,
}

/// Describes links to an administrator.
pub async fn describe(app: &App, links: Vec<LinkDetails>) -> Result<Vec<LinkLine>> {
    let people = BTreeSet::from_iter(
        links.iter().flat_map(|link| link.terms.recipient.iter().chain([&link.by])).cloned(),
    );
    let cards = Cards::load(app, people.iter().map(ToString::to_string).collect()).await?;
    let records = app.config.cluster.fetch_people(&Vec::from_iter(people)).await?;
    let active = BTreeSet::from_iter(
        records.into_iter().filter(|it| it.info.state == AccountState::Active).map(|it| it.info.login),
    );
    let now = app.config.env.clock.wall();
    let line = |LinkDetails { info, by, terms, is_lapsed, is_paused, stopped_by, until, .. }| LinkLine {
        id: info.id.to_string(),
        name: info.name,
        is_file: info.is_file,
        role: info.role.into(),
        by: cards.person(by.as_str()),
        with: terms.recipient.map(|login| cards.person(login.as_str())),
        created: info.created.0,
        expires: until.map(|end| end.0),
        has_password: info.has_password,
        download_count: info.download_count,
        has_ended: is_lapsed || !active.contains(&by) || info.expires.is_some_and(|end| end < now),
        stopped_by: stopped_by.map(StoppingRule::from),
        is_paused,
    };
    Ok(links.into_iter().map(line).collect())
}

/// Which links to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct LinkQuestion {
    /// Words that must all occur in the target's name or the creator's login.
    q: Option<String>,
    /// The `next` cursor of the previous page.
    after: Option<String>,
}

/// A page of links, newest first.
#[derive(Serialize, ToSchema)]
pub struct LinkLines {
    links: Vec<LinkLine>,
    /// Cursor for the next page.
    #[schema(required = true)]
    next: Option<String>,
}

/// Lists everybody's links. Administrators only.
#[utoipa::path(
    get, path = "/organisation/links", tag = "administration", params(LinkQuestion),
    responses((status = 200, body = LinkLines), Problem)
)]
pub async fn list(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(LinkQuestion { q, after }): QueryParams<LinkQuestion>,
) -> Result<Json<LinkLines>> {
    let place = |link: &LinkDetails| format!("{:016x}{:016x}", link.info.created.0, link.info.id.0);
    let (words, mut links) = (q.unwrap_or_default().to_lowercase(), visitor.cluster.list_all_links().await?);
    links.retain(|link| {
        let text = format!("{} {}", link.info.name.to_lowercase(), link.by);
        after.as_ref().is_none_or(|after| place(link) < *after)
            && words.split_whitespace().all(|word| text.contains(word))
    });
    let next = (links.len() > LINK_PAGE_COUNT).then(|| place(&links[LINK_PAGE_COUNT - 1]));
    links.truncate(LINK_PAGE_COUNT);
    Ok(Json(LinkLines { links: describe(&app, links).await?, next }))
}
