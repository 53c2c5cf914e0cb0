//! The organisation's people, teams and service accounts, searched by the cluster.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use proto::roster::{AccountKind, DirectoryFeed, PeopleFilter, PersonRecord};
use serde::{Deserialize, Serialize};
use types::Login;
use utoipa::{IntoParams, ToSchema};

use crate::admin::accounts::Condition;
use crate::app::App;
use crate::limits::PEOPLE_PAGE_COUNT;
use crate::problem::{Problem, Result};
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;

/// Who uses an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum OwnerKind {
    /// A member or a guest.
    Person,
    /// Nobody: it owns a team folder.
    Team,
    /// Nobody: it owns the keys and buckets of an application.
    Service,
}

/// The directory that an account or a group comes from.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SourceName {
    /// An imported list.
    List,
    /// An identity provider, through SCIM.
    Scim,
    /// An LDAP server or Active Directory.
    Ldap,
}

impl From<DirectoryFeed> for SourceName {
    fn from(feed: DirectoryFeed) -> Self {
        match feed {
            DirectoryFeed::Scim => Self::Scim,
            DirectoryFeed::Ldap => Self::Ldap,
            _ => Self::List,
        }
    }
}

/// An account in the organisation's list.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct PersonLine {
    /// It never changes.
    login: String,
    /// The name to sign in with.
    user_name: String,
    name: String,
    email: String,
    kind: OwnerKind,
    state: Condition,
    #[schema(required = true)]
    source: Option<SourceName>,
    is_guest: bool,
    /// The inviter's login.
    #[schema(required = true)]
    invited_by: Option<String>,
    /// The login is an address that has not been confirmed.
    is_pending: bool,
    is_email_confirmed: bool,
    has_codes: bool,
    /// Creation time, in milliseconds since 1970.
    created: u64,
    #[schema(required = true)]
    signed_in: Option<u64>,
    /// In bytes. A default quota shows from the account's next use.
    #[schema(required = true)]
    quota: Option<u64>,
    /// Bytes in all that it owns; `null` if they cannot be read now.
    #[schema(required = true)]
    used: Option<u64>,
    /// The namespace id of a team's folder.
    #[schema(required = true)]
    folder: Option<String>,
}

impl PersonLine {
    pub async fn of(app: &App, record: PersonRecord) -> Self {
        let used = app.config.cluster.stored_by(&record.info.login).await.ok();
        Self::with_use(record, used)
    }

    fn with_use(record: PersonRecord, used: Option<u64>) -> Self {
        let user_name = record.user_name().to_owned();
        let (info, profile) = (record.info, record.profile);
        Self {
            login: info.login.to_string(),
            user_name,
            name: info.name,
            email: info.email,
            kind: match profile.kind {
                AccountKind::Team => OwnerKind::Team,
                AccountKind::Service => OwnerKind::Service,
                _ => OwnerKind::Person,
            },
            state: info.state.into(),
            source: profile.source.map(|source| source.feed.into()),
            is_guest: record.is_guest,
            invited_by: record.invited_by.map(|by| by.to_string()),
            is_pending: record.is_pending,
            is_email_confirmed: record.is_email_proved,
            has_codes: info.has_codes,
            created: info.created.0,
            signed_in: info.signed_in.map(|time| time.0),
            quota: info.quota,
            used,
            folder: profile.folder.map(|id| id.to_string()),
        }
    }
}

/// Which accounts to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PeopleQuestion {
    /// The beginnings of words of a name or a login, or the beginning of an address.
    q: Option<String>,
    /// Defaults to `person`.
    #[param(inline)]
    kind: Option<OwnerKind>,
    /// Lists only guests.
    #[serde(default)]
    guests: bool,
    /// The `next` cursor of the previous page.
    after: Option<String>,
}

/// A page of accounts, by login.
#[derive(Serialize, ToSchema)]
pub struct PersonLines {
    people: Vec<PersonLine>,
    /// Cursor for the next page.
    #[schema(required = true)]
    next: Option<String>,
}

/// Searches people, team folders or service accounts. Administrators only.
#[utoipa::path(
    get, path = "/organisation/people", tag = "administration", params(PeopleQuestion),
    responses((status = 200, body = PersonLines), Problem)
)]
pub async fn list(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(question): QueryParams<PeopleQuestion>,
) -> Result<Json<PersonLines>> {
    visitor.require_administrator().await?;
    let mut filter = PeopleFilter::default();
    (filter.text, filter.only_guests, filter.limit) =
        (question.q.unwrap_or_default(), question.guests, PEOPLE_PAGE_COUNT + 1);
    filter.after = question.after.as_deref().map(Login::parse).transpose()?;
    filter.kind = Some(match question.kind {
        None | Some(OwnerKind::Person) => AccountKind::Person,
        Some(OwnerKind::Team) => AccountKind::Team,
        Some(OwnerKind::Service) => AccountKind::Service,
    });
    let mut found = visitor.cluster.list_people(&filter).await?;
    let has_more = found.len() > PEOPLE_PAGE_COUNT as usize;
    found.truncate(PEOPLE_PAGE_COUNT as usize);
    let next = found.last().filter(|_| has_more).map(|record| record.info.login.to_string());
    let logins = Vec::from_iter(found.iter().map(|record| record.info.login.clone()));
    let stored = app.config.cluster.stored_bytes(&logins).await.unwrap_or_default();
    let line = |record: PersonRecord| {
        let used = stored.get(&record.info.login).copied();
        PersonLine::with_use(record, used)
    };
    Ok(Json(PersonLines { people: found.into_iter().map(line).collect(), next }))
}
