//! The organisation's rules, and what a change of them would stop.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use proto::organisation::OrganisationRules;
use serde::{Deserialize, Serialize};
use types::{GroupName, Login, Millis, TenantId};
use utoipa::ToSchema;

use crate::admin::links::{self, LinkLine};
use crate::app::App;
use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::visitor::Visitor;

/// What the organisation allows. A field that is left out allows everything.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RuleSet {
    /// Send back what was read, so that nobody else's change is overwritten.
    version: u64,
    /// Only these groups may have public links; `null` for everybody.
    link_makers: Option<Vec<String>>,
    /// Only these groups may invite guests; `null` for everybody.
    inviters: Option<Vec<String>>,
    needs_link_password: bool,
    /// A public link ends this many days after it was made.
    link_days_max: Option<u32>,
    forbids_public_buckets: bool,
    needs_second_factor: bool,
    /// Members sign in only through the identity provider.
    is_single_sign_on_only: bool,
    /// In bytes, for the members who have no quota of their own.
    default_quota: Option<u64>,
    /// No rule applies to these groups.
    exempt: Vec<String>,
    /// How many people a directory may disable within an hour; `null` for 20.
    removal_count_max: Option<u32>,
}

impl From<OrganisationRules> for RuleSet {
    fn from(rules: OrganisationRules) -> Self {
        let names = |groups: Vec<GroupName>| Vec::from_iter(groups.iter().map(GroupName::to_string));
        Self {
            version: rules.changed.0,
            link_makers: rules.link_makers.map(names),
            inviters: rules.inviters.map(names),
            needs_link_password: rules.needs_link_password,
            link_days_max: rules.link_days_max,
            forbids_public_buckets: rules.forbids_public_buckets,
            needs_second_factor: rules.needs_second_factor,
            is_single_sign_on_only: rules.is_provider_only,
            default_quota: rules.default_quota,
            exempt: names(rules.exempt),
            removal_count_max: rules.removal_count_max,
        }
    }
}

impl RuleSet {
    fn read(self) -> types::Result<OrganisationRules> {
        let groups = |names: Vec<String>| names.iter().map(|name| GroupName::parse(name)).collect();
        let mut rules = OrganisationRules::default();
        rules.changed = Millis(self.version);
        rules.link_makers = self.link_makers.map(groups).transpose()?;
        rules.inviters = self.inviters.map(groups).transpose()?;
        rules.needs_link_password = self.needs_link_password;
        rules.link_days_max = self.link_days_max;
        rules.forbids_public_buckets = self.forbids_public_buckets;
        rules.needs_second_factor = self.needs_second_factor;
        rules.is_provider_only = self.is_single_sign_on_only;
        rules.default_quota = self.default_quota;
        rules.exempt = groups(self.exempt)?;
        rules.removal_count_max = self.removal_count_max;
        Ok(rules)
    }
}

/// Shows the organisation's rules. For its members.
#[utoipa::path(get, path = "/organisation/rules", tag = "administration", responses((status = 200, body = RuleSet), Problem))]
pub async fn show(visitor: Visitor) -> Result<Json<RuleSet>> {
    Ok(Json(visitor.cluster.fetch_rules(visitor.tenant()).await?.0.into()))
}

/// Replaces the rules. They hold everywhere before the response, which may end your own session. Administrators only.
#[utoipa::path(
    put, path = "/organisation/rules", tag = "administration", request_body = RuleSet,
    responses((status = 204, description = "The rules hold"), Problem)
)]
pub async fn set(visitor: Visitor, JsonBody(rules): JsonBody<RuleSet>) -> Result<http::StatusCode> {
    visitor.cluster.set_rules(TenantId::FIRST, rules.read()?).await?;
    Ok(http::StatusCode::NO_CONTENT)
}

/// What new rules would stop or change. People are named by their logins.
#[derive(Serialize, ToSchema)]
pub struct RuleEffects {
    /// Public links that would stop at once.
    stopped_links: Vec<LinkLine>,
    /// Those that would end sooner.
    shortened_links: Vec<LinkLine>,
    /// Those that a rule has stopped, and that would work again.
    reopened_links: Vec<LinkLine>,
    /// Those that would end later.
    lengthened_links: Vec<LinkLine>,
    /// The buckets that would be public again by their policy or ACL. Public objects open too.
    reopened_buckets: Vec<String>,
    /// Whose devices would stop until they set up an authenticator.
    without_codes: Vec<String>,
    /// Whose devices would stop until they sign in through the provider.
    without_provider: Vec<String>,
    /// Who could no longer invite guests.
    former_inviters: Vec<String>,
    /// The buckets that are public by their policy or ACL, and would not stay so. Public objects close too.
    closed_buckets: Vec<String>,
    /// Whose quota would change.
    with_other_quota: Vec<String>,
}

/// Says what other rules would stop, and changes nothing. Administrators only.
#[utoipa::path(
    post, path = "/organisation/rules/preview", tag = "administration", request_body = RuleSet,
    responses((status = 200, body = RuleEffects), Problem)
)]
pub async fn preview(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    JsonBody(rules): JsonBody<RuleSet>,
) -> Result<Json<RuleEffects>> {
    visitor.require_administrator().await?;
    let found = visitor.cluster.preview_rules(TenantId::FIRST, &rules.read()?).await?;
    let texts = |logins: Vec<Login>| Vec::from_iter(logins.iter().map(Login::to_string));
    let buckets = visitor.cluster.list_public_buckets(&app.config.cluster, &found.former_publishers).await?;
    let reopened = visitor.cluster.list_public_buckets(&app.config.cluster, &found.new_publishers).await?;
    Ok(Json(RuleEffects {
        stopped_links: links::describe(&app, found.stopped_links).await?,
        shortened_links: links::describe(&app, found.shortened_links).await?,
        reopened_links: links::describe(&app, found.reopened_links).await?,
        lengthened_links: links::describe(&app, found.lengthened_links).await?,
        reopened_buckets: reopened.iter().map(ToString::to_string).collect(),
        without_codes: texts(found.without_codes),
        without_provider: texts(found.without_provider),
        former_inviters: texts(found.former_inviters),
        closed_buckets: buckets.iter().map(ToString::to_string).collect(),
        with_other_quota: texts(found.with_other_quota),
    }))
}
