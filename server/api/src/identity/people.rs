//! People by name: suggestions for the picker, and the names beside logins.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use client::Addressee;
use proto::directory::{PeopleQuery, PersonCard};
use serde::{Deserialize, Serialize};
use types::limits::SUGGESTION_COUNT_MAX;
use types::{Login, Principal, TenantId};
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::limits::WEB_LOOKUP_COUNT_MAX;
use crate::problem::{Problem, Reason, Result};
use crate::recovery::history::login_of;
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;

/// A person as others see them.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct NamedPerson {
    pub login: String,
    /// May be empty.
    pub name: String,
    /// The inviter's name, while the person has not confirmed the address that is their login.
    #[schema(required = true)]
    pub invited_by: Option<String>,
    /// Present for a guest, who shares with nobody, whatever their role.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub is_guest: Option<bool>,
}

/// The cards of some people and of their inviters.
pub struct Cards(BTreeMap<String, PersonCard>);

impl Cards {
    /// Looks up identities such as `ann` or `user/ann`, and skips any other.
    pub async fn load(app: &App, identities: Vec<String>) -> Result<Self> {
        let logins = identities.iter().filter_map(|who| Login::parse(&login_of(who)).ok()).collect();
        Self::of(app, app.config.cluster.find_people(None, PeopleQuery::Logins(logins)).await?).await
    }

    async fn of(app: &App, cards: Vec<PersonCard>) -> Result<Self> {
        let inviters =
            cards.iter().filter(|card| card.is_pending).filter_map(|card| card.invited_by.clone()).collect();
        let inviters = app.config.cluster.find_people(None, PeopleQuery::Logins(inviters)).await?;
        Ok(Self(cards.into_iter().chain(inviters).map(|card| (card.login.to_string(), card)).collect()))
    }

    /// `None` for somebody unknown.
    pub fn card(&self, identity: &str) -> Option<&PersonCard> {
        self.0.get(&login_of(identity))
    }

    /// The display name, or else the login.
    pub fn name(&self, identity: &str) -> String {
        let name = self.card(identity).map(|card| card.name.clone()).filter(|name| !name.is_empty());
        name.unwrap_or_else(|| login_of(identity))
    }

    /// Who invited a person who is still pending.
    pub fn inviter(&self, identity: &str) -> Option<&Login> {
        self.card(identity).filter(|card| card.is_pending)?.invited_by.as_ref()
    }

    /// Their login, with the name that is shown beside it.
    pub fn person(&self, identity: &str) -> NamedPerson {
        NamedPerson {
            login: login_of(identity),
            name: self.card(identity).map(|card| card.name.clone()).unwrap_or_default(),
            invited_by: self.inviter(identity).map(|by| self.name(by.as_str())),
            is_guest: self.card(identity).is_some_and(|card| card.is_guest).then_some(true),
        }
    }
}

/// Whom to look for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PeopleParameters {
    /// The beginnings of words of a name, a login, or a whole email address.
    q: Option<String>,
    /// Up to 200 logins, separated by commas.
    logins: Option<String>,
}

/// The people who were found.
#[derive(Serialize, ToSchema)]
pub struct People {
    /// Exact matches first.
    pub people: Vec<NamedPerson>,
}

/// Finds people of your organisation. Those who were invited find only whole logins and addresses.
#[utoipa::path(get, path = "/people", tag = "sharing", params(PeopleParameters), responses((status = 200, body = People), Problem))]
pub async fn find(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(PeopleParameters { q, logins }): QueryParams<PeopleParameters>,
) -> Result<Json<People>> {
    let tenant = visitor.tenant();
    let cards = match logins {
        Some(logins) if logins.split(',').count() > WEB_LOOKUP_COUNT_MAX => {
            return Err(Problem::invalid(format!("at most {WEB_LOOKUP_COUNT_MAX} logins in one request")));
        }
        Some(logins) => {
            let logins = logins.split(',').filter_map(|login| Login::parse(login.trim()).ok()).collect();
            visitor.cluster.find_people(Some(tenant), PeopleQuery::Logins(logins)).await?
        }
        None => suggest(&app, &visitor, tenant, q.unwrap_or_default().trim()).await?,
    };
    let logins = Vec::from_iter(cards.iter().map(|card| card.login.to_string()));
    let cards = Cards::of(&app, cards).await?;
    Ok(Json(People { people: logins.iter().map(|login| cards.person(login)).collect() }))
}

/// The people whom a visitor may find with this text.
pub async fn suggest(app: &App, visitor: &Visitor, tenant: TenantId, text: &str) -> Result<Vec<PersonCard>> {
    let find = |query| app.config.cluster.find_people(Some(tenant), query);
    let mut cards = find(PeopleQuery::Logins(Login::parse(text).into_iter().collect())).await?;
    if Login::parse(text).is_ok() && !visitor.scope().is_guest {
        cards.extend(find(PeopleQuery::UserName(text.to_owned())).await?);
    }
    if text.contains('@') && !visitor.scope().is_guest {
        cards.extend(find(PeopleQuery::Address(text.to_owned())).await?);
    }
    if can_browse(app, visitor).await? {
        cards.extend(find(PeopleQuery::Words(text.to_owned())).await?);
    }
    let mut seen = std::collections::BTreeSet::new();
    cards.retain(|card| seen.insert(card.login.clone()));
    cards.truncate(SUGGESTION_COUNT_MAX);
    Ok(cards)
}

/// Whether somebody may find people by parts of their names.
pub async fn can_browse(app: &App, visitor: &Visitor) -> Result<bool> {
    let own = visitor.cluster.find_people(None, PeopleQuery::Logins(vec![visitor.login.clone()])).await?;
    Ok(app.config.can_browse_people && own.iter().all(|own| own.invited_by.is_none()))
}

impl Visitor {
    /// Whom to grant something to. Somebody else's unconfirmed invitation counts only if that is allowed.
    pub fn accept(&self, addressee: Addressee, allows_unconfirmed: bool) -> Result<Principal> {
        if allows_unconfirmed {
            return Ok(addressee.who);
        }
        let confirmed = addressee.confirmed_for(&Principal::User(self.login.clone()));
        confirmed.map_err(|e| Problem::new(Reason::Unconfirmed, e.message()))
    }

    /// Looks up names and addresses, and accepts them all or none.
    pub async fn accept_all(
        &self,
        names: Vec<Principal>,
        allows_unconfirmed: bool,
    ) -> Result<Vec<Principal>> {
        let found = self.cluster.find_addressees(names).await?;
        found.into_iter().map(|addressee| self.accept(addressee?, allows_unconfirmed)).collect()
    }
}
