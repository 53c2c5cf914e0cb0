//! A provider's view of its tenant: the people and groups that it has made, their ids, and the way to the reconciler.

use std::sync::Arc;

use client::Cluster;
use client::roster::{KnownRoster, Roster, RosterPlan, RosterReport, RosterScope};
use proto::accounts::AccountState;
use proto::roster::{DirectoryFeed, DirectorySource, PersonRecord, folded};
use serde_json::{Value, json};
use tokio::sync::MutexGuard;
use types::{GroupName, Login, Millis, Principal, TenantId, hex};

use super::locks::Locks;
use super::refusal::{Refusal, Result};
use super::schema::{CORE, ENTERPRISE, ResourceKind};
use crate::limits::SCIM_PAGE_COUNT_MAX;
use crate::problem::Problem;
use crate::request::visitor::Visitor;

/// The provider that a request comes from.
pub struct Feed {
    /// The service account that its token belongs to.
    pub visitor: Visitor,
    /// With this node's permissions, only for the notes of who has an `externalId`.
    pub node: Arc<Cluster>,
    /// By `externalId`. Taken after the lock of the resource.
    pub identities: Arc<Locks>,
    /// Whose directory it is.
    pub tenant: TenantId,
    /// Where it reaches SCIM.
    pub url: String,
}

/// A resource's id. It holds a permanent name, which is never given twice, so it needs no index.
pub fn id_of(who: &Principal) -> String {
    who.to_string().replacen('/', "-", 1)
}

/// Whom an id stands for.
pub fn principal_of(id: &str) -> Option<Principal> {
    match id.split_once('-')? {
        ("user", login) => Login::parse(login).ok().map(Principal::User),
        ("group", name) => GroupName::parse(name).ok().map(Principal::Group),
        _ => None,
    }
}

/// The attributes that were stored with a source.
pub fn stored(source: &DirectorySource) -> Value {
    serde_json::from_str(&source.details).ok().filter(Value::is_object).unwrap_or_else(|| json!({}))
}

/// An `externalId`, unless it only repeats a name, as that of Entra ID's users does: a namesake would have it too.
pub fn identity(external_id: &Value, names: &[&str]) -> Option<String> {
    let id = external_id.as_str()?;
    let plain = folded(id);
    let repeats = |name: String| name == plain || name.split('@').next() == Some(plain.as_str());
    (!plain.is_empty() && !names.iter().any(|name| repeats(folded(name)))).then(|| id.to_owned())
}

/// For an id that stands for nothing.
pub fn missing(kind: ResourceKind) -> Refusal {
    Problem::not_found(format!("no {} has this id", kind.name())).into()
}

impl Feed {
    /// A resource's URL.
    pub fn location(&self, kind: ResourceKind, id: &str) -> String {
        format!("{}/{}s/{id}", self.url, kind.name())
    }

    /// A resource from its stored attributes.
    pub fn resource(&self, kind: ResourceKind, id: &str, mut stored: Value, created: Millis) -> Value {
        let extension = stored.get(ENTERPRISE).map(|_| ENTERPRISE.to_owned());
        stored["schemas"] = [format!("{CORE}{}", kind.name())].into_iter().chain(extension).collect();
        let (day, seconds) = (front::date::format_day(created), created.0 / 1000);
        let created =
            format!("{day}T{:02}:{:02}:{:02}Z", seconds / 3600 % 24, seconds / 60 % 60, seconds % 60);
        stored["meta"] =
            json!({"resourceType": kind.name(), "created": created, "location": self.location(kind, id)});
        stored["id"] = id.into();
        stored
    }

    /// The account's source, if it is one of this provider's users.
    pub fn source_of<'a>(&self, record: &'a PersonRecord) -> Option<&'a DirectorySource> {
        let is_there =
            record.info.tenant == self.tenant && !matches!(record.info.state, AccountState::Deleted(_));
        record.profile.source.as_ref().filter(|it| is_there && it.feed == DirectoryFeed::Scim && !it.is_gone)
    }

    /// Those of some accounts that are this provider's users.
    pub async fn fetch_users(&self, logins: &[Login]) -> Result<Vec<PersonRecord>> {
        let mut found = Vec::new();
        for logins in logins.chunks(SCIM_PAGE_COUNT_MAX) {
            found.extend(self.visitor.cluster.fetch_people(logins).await?);
        }
        found.retain(|record| self.source_of(record).is_some());
        Ok(found)
    }

    /// Keeps this node's other requests from finding out who has an identity, until this one has settled that.
    pub async fn lock_identity(&self, identity: Option<&str>) -> Option<MutexGuard<'_, ()>> {
        Some(self.identities.lock(identity?).await)
    }

    /// The account that last had this `externalId`, after noting `login`, if any. Only a hint.
    pub async fn note(&self, id: &str, login: Option<Login>) -> Result<Option<Login>> {
        Ok(self.node.note_external_id((DirectoryFeed::Scim, self.tenant), id, login).await?)
    }

    /// What the reconciler will know a new entry by. An `externalId` would not do: Entra's is a nickname, which is reused.
    pub fn new_source_id(&self) -> String {
        hex(self.visitor.cluster.env.random.bytes::<16>())
    }

    /// A roster without entries. If it is complete, all that is known is gone.
    pub fn roster(&self, scope: RosterScope) -> Roster {
        Roster::new(DirectoryFeed::Scim, self.tenant, scope)
    }

    /// Plans and applies. Fails with the first problem, after doing what could be done.
    pub async fn reconcile(&self, roster: &Roster, known: &KnownRoster) -> Result<RosterReport> {
        let report = self.visitor.cluster.apply_roster(RosterPlan::new(roster, known)?).await?;
        match report.problems.iter().find(|problem| problem.is_transient()).or(report.problems.first()) {
            Some(problem) => Err(problem.clone().into()),
            None => Ok(report),
        }
    }
}
