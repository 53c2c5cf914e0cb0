//! Account administration and the audit log. The cluster decides who is an administrator.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use futures::stream::{self, StreamExt};
use http::HeaderMap;
use net::HttpPeer;
use proto::accounts::{AccountChange, AccountInfo, AccountState, CreateAccount};
use proto::directory::ProofStep;
use proto::map::PartitionKind;
use serde::{Deserialize, Serialize};
use types::{Login, PartitionId, TenantId};
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::identity::people::Cards;
use crate::limits::WEB_LOOKUP_IN_FLIGHT_MAX;
use crate::problem::{Problem, Result};
use crate::request::input::{JsonBody, QueryParams};
use crate::request::origin::public_url_of;
use crate::request::visitor::Visitor;

/// An account's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Condition {
    /// Sign-in is allowed.
    Active,
    /// Sign-in is blocked; all data is kept.
    Disabled,
    /// Sign-in is blocked and the account is marked as deleted.
    Deleted,
}

impl From<AccountState> for Condition {
    fn from(state: AccountState) -> Self {
        match state {
            AccountState::Active => Self::Active,
            AccountState::Disabled => Self::Disabled,
            AccountState::Deleted(_) => Self::Deleted,
        }
    }
}

/// An account as shown to administrators.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AccountLine {
    login: String,
    name: String,
    email: String,
    state: Condition,
    /// Creation time, in milliseconds since 1970.
    created: u64,
    /// Quota in bytes.
    #[schema(required = true)]
    quota: Option<u64>,
    /// Two-factor authentication is enabled.
    has_codes: bool,
    /// Time of the last password sign-in.
    #[schema(required = true)]
    signed_in: Option<u64>,
    /// Bytes in the account's own files; `null` if they cannot be read now.
    #[schema(required = true)]
    used: Option<u64>,
    /// The inviter's login, while the person has not confirmed the address that is their login.
    #[schema(required = true)]
    invited_by: Option<String>,
    /// The address has been proved, or was set by an administrator.
    is_email_confirmed: bool,
    /// The person reaches only what others have shared.
    is_guest: bool,
}

impl AccountLine {
    async fn of(app: &App, cards: &Cards, info: AccountInfo, used: Option<u64>) -> Self {
        let cluster = &app.config.cluster;
        let was_invited = cards.card(info.login.as_str()).is_some_and(|card| card.invited_by.is_some());
        Self {
            is_guest: was_invited
                && cluster.fetch_scopes(&info.login).await.is_ok_and(|scopes| scopes.is_guest),
            used,
            invited_by: cards.inviter(info.login.as_str()).map(Login::to_string),
            is_email_confirmed: cards.card(info.login.as_str()).is_some_and(|card| card.is_email_proved),
            login: info.login.to_string(),
            name: info.name,
            email: info.email,
            state: info.state.into(),
            created: info.created.0,
            quota: info.quota,
            has_codes: info.has_codes,
            signed_in: info.signed_in.map(|time| time.0),
        }
    }
}

/// Pagination parameters.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct After {
    /// The `next` cursor of the previous page.
    after: Option<String>,
}

/// A page of accounts.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Accounts {
    accounts: Vec<AccountLine>,
    /// Cursor for the next page.
    #[schema(required = true)]
    next: Option<String>,
}

/// Lists accounts, each page sorted by name. Administrators only.
#[utoipa::path(get, path = "/accounts", tag = "administration", params(After), responses((status = 200, body = Accounts), Problem))]
pub async fn list(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(After { after }): QueryParams<After>,
) -> Result<Json<Accounts>> {
    let bad = || Problem::invalid("'after' must be the 'next' value of the previous page");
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
    let cards = Cards::load(&app, page.accounts.iter().map(|info| info.login.to_string()).collect()).await?;
    let logins = Vec::from_iter(page.accounts.iter().map(|info| info.login.clone()));
    let stored = app.config.cluster.stored_bytes(&logins).await.unwrap_or_default();
    let lines = stream::iter(page.accounts).map(|info| {
        let used = stored.get(&info.login).copied();
        AccountLine::of(&app, &cards, info, used)
    });
    Ok(Json(Accounts { accounts: lines.buffered(WEB_LOOKUP_IN_FLIGHT_MAX).collect().await, next }))
}

/// Parameters for a new account.
#[derive(Clone, Deserialize, ToSchema)]
pub struct AccountParameters {
    login: String,
    #[serde(default)]
    name: String,
    #[serde(default)]
    email: String,
    /// Quota in bytes. Unlimited if omitted.
    quota: Option<u64>,
}

/// A new account.
#[derive(Clone, Serialize, ToSchema)]
pub struct NewAccount {
    login: String,
    /// The temporary password, to be changed at first sign-in. Returned only once.
    #[schema(required = true)]
    password: Option<String>,
    /// A URL for choosing a password. Until it is used, anyone who has it can sign in as this user.
    #[schema(required = true)]
    url: Option<String>,
    /// Existing accounts with confusable names, or with the same address.
    alike: Vec<String>,
}

/// Creates an account. Administrators only.
#[utoipa::path(
    post, path = "/accounts", tag = "administration", request_body = AccountParameters,
    responses((status = 200, body = NewAccount), Problem)
)]
pub async fn create(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    visitor: Visitor,
    JsonBody(params): JsonBody<AccountParameters>,
) -> Result<Json<NewAccount>> {
    let AccountParameters { login, name, email, quota } = params;
    let login = Login::parse(&login)?;
    let (tenant, password) = (TenantId::FIRST, None);
    let new = CreateAccount { login: login.clone(), tenant, name, email, password, quota };
    let created = visitor.cluster.create_account(new).await?;
    let public_url = public_url_of(app.config.address.as_deref(), peer, &headers);
    Ok(Json(NewAccount {
        url: created.password.as_ref().map(|password| format!("{public_url}/join#{login}:{password}")),
        password: created.password,
        alike: created.alike.iter().map(Login::to_string).collect(),
        login: login.to_string(),
    }))
}

/// A change to an account.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(tag = "change", rename_all = "snake_case")]
pub enum AccountStep {
    /// Blocks sign-in and ends existing sessions.
    Disable,
    /// Allows sign-in again.
    Enable,
    /// Blocks sign-in; becomes permanent after 30 days.
    Delete,
    /// Generates a new password, and changes nothing else.
    Reset,
    /// Disables two-factor authentication, for somebody who has lost their authenticator.
    ResetCodes,
    /// After a break-in: does both, signs out all devices and ends the links.
    Secure,
    /// Confirms the email address, and that a pending account belongs to the person who was invited.
    Confirm,
    /// Makes a guest a full member.
    Promote,
    /// Sets the quota.
    Quota {
        /// Quota in bytes; `null` for unlimited.
        limit: Option<u64>,
    },
    /// Changes the display name or email address.
    Describe {
        /// Unchanged if omitted.
        name: Option<String>,
        /// Unchanged if omitted.
        email: Option<String>,
    },
}

/// The result of an account change.
#[derive(Clone, Serialize, ToSchema)]
pub struct AccountStepDone {
    /// The generated password, if any. Returned only once.
    #[schema(required = true)]
    password: Option<String>,
    /// Number of connections closed by the change.
    sessions: u32,
}

/// Changes an account. Administrators only.
#[utoipa::path(
    post, path = "/accounts/{login}", tag = "administration", request_body = AccountStep,
    params(("login" = String, Path, description = "Login name of the account")),
    responses((status = 200, body = AccountStepDone), Problem)
)]
pub async fn change(
    visitor: Visitor,
    Path(login): Path<String>,
    JsonBody(step): JsonBody<AccountStep>,
) -> Result<Json<AccountStepDone>> {
    let change = match step {
        AccountStep::Disable => AccountChange::Disable,
        AccountStep::Enable => AccountChange::Enable,
        AccountStep::Delete => AccountChange::Delete,
        AccountStep::Reset => AccountChange::Reset,
        AccountStep::ResetCodes => AccountChange::ResetCodes,
        AccountStep::Secure => AccountChange::Secure,
        AccountStep::Promote => {
            visitor.cluster.promote_guest(&Login::parse(&login)?).await?;
            return Ok(Json(AccountStepDone { password: None, sessions: 0 }));
        }
        AccountStep::Confirm => {
            visitor.cluster.prove_address(&Login::parse(&login)?, ProofStep::Vouch).await?;
            return Ok(Json(AccountStepDone { password: None, sessions: 0 }));
        }
        AccountStep::Quota { limit } => AccountChange::SetQuota(limit),
        AccountStep::Describe { name, email } => AccountChange::Describe { name, email },
    };
    let changed = visitor.cluster.change_account(&Login::parse(&login)?, change).await?;
    let password = changed.secrets.into_iter().next();
    Ok(Json(AccountStepDone { password, sessions: changed.told.connections }))
}
