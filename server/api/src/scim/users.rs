//! SCIM's users, as people of a roster.

use client::roster::{KnownRoster, RosterPerson, RosterScope};
use proto::accounts::AccountState;
use proto::roster::{DirectoryFeed, DirectorySource, PeopleFilter, PersonRecord};
use serde_json::Value;
use types::limits::LABEL_SIZE_MAX;
use types::{Error, Principal};

use super::feed::{Feed, id_of, identity, missing, principal_of, stored};
use super::filter::Filter;
use super::patch::Edit;
use super::refusal::Result;
use super::schema::ResourceKind::User;
use super::schema::values;

/// Stored among a user's attributes, and never shown: the `externalId` that the account belongs to for good.
const FIXED_ID: &str = "fixedExternalId";

/// The provider's users among whom are all that pass a filter, by login. An id or a user name is looked up.
pub async fn candidates(feed: &Feed, filter: Option<&Filter>) -> Result<Vec<PersonRecord>> {
    let required = |name| filter.and_then(|filter| filter.required(name));
    let mut found = match (required("id"), required("username")) {
        (Some(id), _) => Vec::from_iter(fetch(feed, id).await?),
        (_, Some(name)) => holders(feed, name).await?,
        _ => feed.visitor.cluster.list_people(&PeopleFilter::default()).await?,
    };
    found.retain(|record| feed.source_of(record).is_some());
    Ok(found)
}

/// One of the provider's users.
pub async fn fetch(feed: &Feed, id: &str) -> Result<Option<PersonRecord>> {
    let Some(Principal::User(login)) = principal_of(id) else { return Ok(None) };
    Ok(feed.fetch_users(&[login]).await?.pop())
}

/// Whoever may have this name, from any source.
async fn holders(feed: &Feed, name: &str) -> Result<Vec<PersonRecord>> {
    if name.len() > LABEL_SIZE_MAX || name.contains(char::is_control) {
        return Ok(Vec::new());
    }
    let cluster = &feed.visitor.cluster;
    Ok(cluster.fetch_people(cluster.find_named(name).await?.as_slice()).await?)
}

/// A user as the provider reads it.
pub fn resource(feed: &Feed, record: &PersonRecord) -> Value {
    let id = id_of(&Principal::User(record.info.login.clone()));
    feed.resource(User, &id, feed.source_of(record).map(attributes).unwrap_or_default(), record.info.created)
}

/// A leaver is disabled even if the rest of their request is refused.
fn attributes(source: &DirectorySource) -> Value {
    let mut attributes = stored(source);
    if let Some(all) = attributes.as_object_mut() {
        all.remove(FIXED_ID);
    }
    if source.is_disabled && attributes["active"] == true {
        attributes["active"] = false.into();
    }
    attributes
}

/// Creates a user or changes one, and returns the id.
pub async fn change(feed: &Feed, id: Option<&str>, edit: &Edit) -> Result<String> {
    let old = match id {
        Some(id) => Some(fetch(feed, id).await?.ok_or_else(|| missing(User))?),
        None => None,
    };
    let source = old.as_ref().and_then(|record| feed.source_of(record));
    let before = source.map(attributes).unwrap_or_default();
    let mut after = edit.apply(User, before)?;
    if let Some((record, source)) = old.as_ref().zip(source) {
        keep_identity(record, source, &mut after)?;
    }
    let identity = identity_of(&after);
    let _lock = feed.lock_identity(identity.as_deref()).await;
    let bearer = bearer_of(feed, identity.as_deref()).await?;
    let is_taken = bearer.as_ref().is_some_and(|it| feed.source_of(it).is_some());
    // Two who have it already keep it, and a refusal would keep a leaver in.
    let is_kept = source.is_some_and(|source| identity_of(&stored(source)) == identity);
    if is_taken && !is_kept && !(source.is_some() && person(&after, source).is_disabled) {
        return Err(Error::exists("another user has this externalId").into());
    }
    let returner = bearer.filter(|it| old.is_none() && may_return(it));
    if let Some(record) = &returner {
        after[FIXED_ID] = after["externalId"].clone();
        let who = Principal::User(record.info.login.clone());
        feed.visitor.cluster.leave_groups(DirectoryFeed::Scim, feed.tenant, &who).await?;
    }
    let mut person = person(&after, source);
    let former = returner.as_ref().and_then(|record| record.profile.source.as_ref());
    person.id = source.or(former).map_or_else(|| feed.new_source_id(), |source| source.id.clone());
    let (mut roster, mut known) = (feed.roster(RosterScope::Changes), KnownRoster::default());
    if old.as_ref().is_none_or(|record| !record.is_called(&person.user_name)) {
        known.people = holders(feed, &person.user_name).await?;
    }
    let login = old.as_ref().map(|record| record.info.login.clone());
    known.people.extend(old.or(returner));
    roster.people.push(person);
    let report = feed.reconcile(&roster, &known).await?;
    // An account that was taken over counts as changed.
    let mut logins =
        report.created.into_iter().map(|(login, _)| login).chain(report.changed).chain(report.disabled);
    let login = login.or(logins.next()).ok_or_else(|| Error::internal("the user was not created"))?;
    if let Some(identity) = identity.filter(|_| !is_taken) {
        feed.note(&identity, Some(login.clone())).await?;
    }
    Ok(id_of(&Principal::User(login)))
}

/// A user's `externalId`, if it identifies them.
fn identity_of(user: &Value) -> Option<String> {
    let RosterPerson { user_name, email, .. } = person(user, None);
    identity(user.get(FIXED_ID).unwrap_or(&user["externalId"]), &[user_name.as_str(), email.as_str()])
}

/// The provider's user who has this identity, or had it last and was deleted.
async fn bearer_of(feed: &Feed, identity: Option<&str>) -> Result<Option<PersonRecord>> {
    let Some(id) = identity else { return Ok(None) };
    let Some(login) = feed.note(id, None).await? else { return Ok(None) };
    let has_it = |it: &DirectorySource| {
        it.feed == DirectoryFeed::Scim && identity_of(&stored(it)).as_deref() == identity
    };
    let found = feed.visitor.cluster.fetch_people(&[login]).await?.pop();
    Ok(found.filter(|it| it.info.tenant == feed.tenant && it.profile.source.as_ref().is_some_and(has_it)))
}

/// Whether only the provider has closed an account, and a subject can prove that its owner is back. Until that signs in, the
/// account is suspended.
fn may_return(record: &PersonRecord) -> bool {
    record.info.state == AccountState::Disabled && record.profile.is_disabled_by_source && record.is_linked
}

/// Refuses another `externalId` once somebody has left, even after their return, or has used an account that no subject at
/// the provider identifies. Other users' may change, since that of Entra ID is a nickname.
fn keep_identity(record: &PersonRecord, source: &DirectorySource, after: &mut Value) -> Result<()> {
    let before = stored(source);
    let (old, new) = (&before["externalId"], &after["externalId"]);
    let has_left = record.info.state != AccountState::Active || source.is_disabled;
    let is_only_proof = record.info.signed_in.is_some() && !record.is_linked && !old.is_null();
    let Some(fixed) = before.get(FIXED_ID).or((has_left || is_only_proof).then_some(old)) else {
        return Ok(());
    };
    let is_disabled = person(after, Some(source)).is_disabled;
    let is_unnamed = new.is_null() && (is_disabled || !has_left || old.is_null());
    // A refusal would keep a leaver in.
    let is_leaving = is_disabled && record.info.state == AccountState::Active;
    if new != fixed && !is_unnamed && !is_leaving {
        return Err(Error::exists("another externalId is somebody else: create a user").into());
    }
    after[FIXED_ID] = fixed.clone();
    Ok(())
}

/// What an account takes from a user's attributes. Without `active`, it stays as it is.
fn person(user: &Value, old: Option<&DirectorySource>) -> RosterPerson {
    fn text(value: &Value) -> Option<&str> {
        value.as_str().map(str::trim).filter(|text| !text.is_empty())
    }
    let (mut person, name) = (RosterPerson::default(), &user["name"]);
    let parts =
        Vec::from_iter([&name["givenName"], &name["familyName"]].into_iter().filter_map(text)).join(" ");
    let emails = values(&user["emails"]).iter().filter(|email| text(&email["value"]).is_some());
    let email = emails.min_by_key(|email| (email["primary"] != true, email["type"] != "work"));
    person.user_name = text(&user["userName"]).unwrap_or_default().to_owned();
    person.name = text(&user["displayName"]).or(text(&name["formatted"])).unwrap_or(&parts).to_owned();
    person.email = email.and_then(|email| text(&email["value"])).unwrap_or_default().to_owned();
    person.is_disabled =
        user["active"].as_bool().map_or(old.is_some_and(|old| old.is_disabled), |is_active| !is_active);
    (person.details, person.place) = (user.to_string(), "the user".to_owned());
    person
}

/// Disables the account and frees its user name. Its files stay.
pub async fn remove(feed: &Feed, id: &str) -> Result<()> {
    let mut known = KnownRoster::default();
    let record = fetch(feed, id).await?.ok_or_else(|| missing(User))?;
    // An earlier release has noted nobody.
    if let Some(identity) = feed.source_of(&record).and_then(|source| identity_of(&stored(source)))
        && bearer_of(feed, Some(identity.as_str())).await?.is_none()
    {
        feed.note(&identity, Some(record.info.login.clone())).await?;
    }
    known.people.push(record);
    feed.reconcile(&feed.roster(RosterScope::Complete), &known).await.map(drop)
}
