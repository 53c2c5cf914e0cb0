//! Everybody's accounts, and what was done: for administrators. The cluster decides who is one.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use http::HeaderMap;
use net::HttpPeer;
use proto::accounts::{AccountChange, AccountInfo, AccountState, CreateAccount};
use proto::map::PartitionKind;
use serde::{Deserialize, Serialize};
use types::{Login, PartitionId, TenantId};
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::history::person_of;
use crate::input::{Asked, Told};
use crate::origin::address_of;
use crate::problem::{Problem, Result};
use crate::visitor::Visitor;

/// Whether somebody can sign in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Condition {
    /// They can.
    Active,
    /// They cannot, and nothing of theirs is gone.
    Disabled,
    /// They cannot, and will never again.
    Deleted,
}

/// What administrators are told of an account.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AccountLine {
    login: String,
    name: String,
    email: String,
    state: Condition,
    /// When it was created, in milliseconds since 1970.
    created: u64,
    /// Bytes that they can store.
    quota: Option<u64>,
    /// A code is asked for besides the password.
    has_codes: bool,
    /// The last time that somebody signed in with a password.
    signed_in: Option<u64>,
}

impl From<AccountInfo> for AccountLine {
    fn from(info: AccountInfo) -> Self {
        Self {
            login: info.login.to_string(),
            name: info.name,
            email: info.email,
            state: match info.state {
                AccountState::Active => Condition::Active,
                AccountState::Disabled => Condition::Disabled,
                AccountState::Deleted(_) => Condition::Deleted,
            },
            created: info.created.0,
            quota: info.quota,
            has_codes: info.has_codes,
            signed_in: info.signed_in.map(|time| time.0),
        }
    }
}

/// Which accounts.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct After {
    /// Where the last page has ended: its `next`.
    after: Option<String>,
}

/// A page of accounts.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Accounts {
    accounts: Vec<AccountLine>,
    /// What the next page is asked for with.
    next: Option<String>,
}

/// Accounts, a page at a time; those of a page by name. For administrators.
#[utoipa::path(get, path = "/accounts", tag = "administration", params(After), responses((status = 200, body = Accounts), Problem))]
pub async fn list(visitor: Visitor, Asked(After { after }): Asked<After>) -> Result<Json<Accounts>> {
    let bad = || Problem::invalid("'after' takes the 'next' of the page before");
    let (from, login) =
        match after.as_deref().map(|after| after.split_once('/').ok_or_else(bad)).transpose()? {
            None => (PartitionId(0), None),
            Some((partition, login)) => {
                let login = Some(login).filter(|login| !login.is_empty()).map(Login::parse).transpose()?;
                (PartitionId(partition.parse().map_err(|_| bad())?), login)
            }
        };
    let map = visitor.cluster.map();
    let mut partitions = map.of_kind(PartitionKind::Tree).filter(|id| *id >= from);
    let Some(partition) = partitions.next() else {
        return Ok(Json(Accounts { accounts: Vec::new(), next: None }));
    };
    let login = login.filter(|_| partition == from);
    let page = visitor.cluster.list_accounts_of(partition, login).await?;
    let next = match page.next {
        Some(login) => Some(format!("{partition}/{login}")),
        None => partitions.next().map(|next| format!("{next}/")),
    };
    Ok(Json(Accounts { accounts: page.accounts.into_iter().map(AccountLine::from).collect(), next }))
}

/// An account that does not exist yet.
#[derive(Clone, Deserialize, ToSchema)]
pub struct AccountWish {
    login: String,
    #[serde(default)]
    name: String,
    #[serde(default)]
    email: String,
    /// Bytes that they can store; as many as there is room for unless told.
    quota: Option<u64>,
}

/// A new account.
#[derive(Clone, Serialize, ToSchema)]
pub struct NewAccount {
    login: String,
    /// The first password, which they change when they sign in. Shown this once.
    password: Option<String>,
    /// Where they choose their own. Whoever has this address gets in as them until then.
    url: Option<String>,
    /// Accounts whose names people could take for this one.
    alike: Vec<String>,
}

/// Creates an account. For administrators.
#[utoipa::path(
    post, path = "/accounts", tag = "administration", request_body = AccountWish,
    responses((status = 200, body = NewAccount), Problem)
)]
pub async fn create(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    visitor: Visitor,
    Told(wish): Told<AccountWish>,
) -> Result<Json<NewAccount>> {
    let AccountWish { login, name, email, quota } = wish;
    let login = Login::parse(&login)?;
    let (tenant, password) = (TenantId::FIRST, None);
    let new = CreateAccount { login: login.clone(), tenant, name, email, password, quota };
    let created = visitor.cluster.create_account(new).await?;
    let here = address_of(app.config.address.as_deref(), peer, &headers);
    Ok(Json(NewAccount {
        url: created.password.as_ref().map(|password| format!("{here}/join#{login}:{password}")),
        password: created.password,
        alike: created.alike.iter().map(Login::to_string).collect(),
        login: login.to_string(),
    }))
}

/// A change of somebody's account.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(tag = "change", rename_all = "snake_case")]
pub enum AccountStep {
    /// They cannot sign in, and what they have signed in with ends.
    Disable,
    /// They can again.
    Enable,
    /// They cannot sign in, and after 30 days they never can again.
    Delete,
    /// They get a new password, no code is asked for, and they are signed out everywhere.
    Reset,
    /// Bytes that they can store.
    Quota {
        /// As many as there is room for when `null`.
        limit: Option<u64>,
    },
    /// They are called otherwise, or written to elsewhere.
    Describe {
        /// As before unless told.
        name: Option<String>,
        /// As before unless told.
        email: Option<String>,
    },
}

/// What a change has brought.
#[derive(Clone, Serialize, ToSchema)]
pub struct AccountStepDone {
    /// A password that was made up. Shown this once.
    password: Option<String>,
    /// Connections that have ended with it.
    sessions: u32,
}

/// Changes somebody's account. For administrators.
#[utoipa::path(
    post, path = "/accounts/{login}", tag = "administration", request_body = AccountStep,
    params(("login" = String, Path, description = "Whose account it is")),
    responses((status = 200, body = AccountStepDone), Problem)
)]
pub async fn change(
    visitor: Visitor,
    Path(login): Path<String>,
    Told(step): Told<AccountStep>,
) -> Result<Json<AccountStepDone>> {
    let change = match step {
        AccountStep::Disable => AccountChange::Disable,
        AccountStep::Enable => AccountChange::Enable,
        AccountStep::Delete => AccountChange::Delete,
        AccountStep::Reset => AccountChange::Reset,
        AccountStep::Quota { limit } => AccountChange::SetQuota(limit),
        AccountStep::Describe { name, email } => AccountChange::Describe { name, email },
    };
    let changed = visitor.cluster.change_account(&Login::parse(&login)?, change).await?;
    let password = changed.secrets.into_iter().next();
    Ok(Json(AccountStepDone { password, sessions: changed.told.connections }))
}

/// Something that was done.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AuditLine {
    /// When, in milliseconds since 1970.
    time: u64,
    who: String,
    /// Their address.
    from: Option<String>,
    /// What, such as `access.grant`.
    action: String,
    /// To what.
    target: String,
    detail: String,
}

/// What was done.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Audit {
    /// The last first, a thousand of them.
    lines: Vec<AuditLine>,
}

/// What was done lately about people and rights. For administrators.
#[utoipa::path(get, path = "/audit", tag = "administration", responses((status = 200, body = Audit), Problem))]
pub async fn audit(visitor: Visitor) -> Result<Json<Audit>> {
    let line = |event: proto::audit::AuditEvent| AuditLine {
        time: event.time.0,
        who: person_of(&event.actor.who),
        from: event.actor.from.map(|from| from.to_string()),
        action: event.action,
        target: event.target,
        detail: event.detail,
    };
    let deeds = visitor.cluster.list_newest_audit_events().await?;
    Ok(Json(Audit { lines: deeds.into_iter().map(line).collect() }))
}
