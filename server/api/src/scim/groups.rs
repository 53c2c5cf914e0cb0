//! SCIM's groups, as groups of a roster. A request reads only the members that it names, unless it replaces them all.

use std::collections::{BTreeMap, BTreeSet};

use client::roster::{KnownRoster, RosterGroup, RosterScope};
use proto::groups::{GroupMember, logins};
use proto::roster::{DirectoryFeed, DirectorySource, GroupProfile, folded};
use serde_json::{Value, json};
use types::{Error, GroupName, Millis, Principal};

use super::feed::{Feed, id_of, identity, missing, principal_of, stored};
use super::patch::Edit;
use super::refusal::Result;
use super::schema::ResourceKind::{Group, User};

/// A group that the provider has made.
#[derive(Debug)]
pub struct OwnGroup {
    name: GroupName,
    label: String,
    source: DirectorySource,
    created: Millis,
}

/// All of them, by id.
pub type OwnGroups = BTreeMap<String, OwnGroup>;

/// The provider's groups, without their members.
pub async fn list(feed: &Feed) -> Result<OwnGroups> {
    let mut groups = list_with_deleted(feed).await?;
    groups.retain(|_, group| !group.source.is_gone);
    Ok(groups)
}

async fn list_with_deleted(feed: &Feed) -> Result<OwnGroups> {
    let all = feed.visitor.cluster.list_groups(feed.tenant).await?.into_iter();
    Ok(OwnGroups::from_iter(all.filter_map(|(info, profile)| {
        let source = profile.source.filter(|source| source.feed == DirectoryFeed::Scim)?;
        let id = id_of(&Principal::Group(info.name.clone()));
        Some((id, OwnGroup { name: info.name, label: profile.label, source, created: info.created }))
    })))
}

/// A group's `externalId`, if it identifies it.
fn identity_of(group: &Value) -> Option<String> {
    let label = group["displayName"].as_str()?;
    identity(&group["externalId"], &[label, GroupName::derived(label, 0).as_str()])
}

/// Takes out the deleted group that has this identity, unless another group has it too.
fn take_returner(groups: &mut OwnGroups, identity: &str) -> Option<OwnGroup> {
    let has_it = |group: &OwnGroup| identity_of(&stored(&group.source)).as_deref() == Some(identity);
    let mut bearers = groups.iter().filter(|(_, group)| has_it(group));
    let (id, group) = bearers.next()?;
    let id = (group.source.is_gone && bearers.next().is_none()).then(|| id.clone())?;
    groups.remove(&id)
}

impl OwnGroup {
    /// The group as the provider reads it, without its members.
    pub fn resource(&self, feed: &Feed, id: &str) -> Value {
        feed.resource(Group, id, stored(&self.source), self.created)
    }

    /// Those of its members that the provider knows.
    pub async fn members(&self, feed: &Feed, groups: &OwnGroups) -> Result<Value> {
        let members = feed.visitor.cluster.list_members(feed.tenant, &self.name).await?;
        let members = Vec::from_iter(members.into_iter().map(|member| member.who));
        let users = feed.fetch_users(&Vec::from_iter(logins(&members).cloned())).await?;
        let users = BTreeSet::from_iter(users.into_iter().map(|record| record.info.login));
        let described = members.iter().filter_map(|who| {
            let id = id_of(who);
            let kind = match who {
                Principal::User(login) => users.contains(login).then_some(User)?,
                _ => groups.contains_key(&id).then_some(Group)?,
            };
            Some(json!({"value": id, "type": kind.name(), "$ref": feed.location(kind, &id)}))
        });
        Ok(described.collect())
    }

    fn known(&self, members: Vec<GroupMember>) -> (GroupName, GroupProfile, Vec<GroupMember>) {
        (self.name.clone(), GroupProfile::new(self.label.clone(), Some(self.source.clone())), members)
    }
}

/// Creates a group, brings a deleted one back or changes one, and returns the id. Members that the provider has not made, or
/// has deleted, are left out.
pub async fn change(feed: &Feed, id: Option<&str>, edit: Edit) -> Result<String> {
    let identity = if id.is_none() { identity_of(&edit.apply(Group, Value::Null)?) } else { None };
    let _lock = feed.lock_identity(identity.as_deref()).await;
    let (mut groups, members) = (list_with_deleted(feed).await?, edit.members()?);
    let returner = identity.and_then(|identity| take_returner(&mut groups, &identity));
    groups.retain(|_, group| !group.source.is_gone);
    let old = id.map(|id| groups.get(id).ok_or_else(|| missing(Group))).transpose()?;
    let attributes = edit.apply(Group, old.map(|old| stored(&old.source)).unwrap_or_default())?;
    let mut group = RosterGroup::default();
    group.id = old.or(returner.as_ref()).map_or_else(|| feed.new_source_id(), |old| old.source.id.clone());
    group.label = attributes["displayName"].as_str().unwrap_or_default().to_owned();
    group.details = attributes.to_string();
    let label = folded(&group.label);
    let has_label = |other: &OwnGroup| folded(&other.label) == label;
    if !old.is_some_and(has_label) && groups.values().any(has_label) {
        return Err(Error::exists("another group has this displayName: rename one of them").into());
    }
    if let Some(returner) = &returner {
        let who = Principal::Group(returner.name.clone());
        feed.visitor.cluster.leave_groups(DirectoryFeed::Scim, feed.tenant, &who).await?;
    }

    let (mut roster, mut known) = (feed.roster(RosterScope::Changes), KnownRoster::default());
    let added = Vec::from_iter(members.add.iter().filter_map(|id| principal_of(id)));
    known.people = feed.fetch_users(&Vec::from_iter(logins(&added).cloned())).await?;
    let below = Vec::from_iter(members.add.iter().filter_map(|id| groups.get(id)));
    let sources = known.people.iter().filter_map(|record| feed.source_of(record));
    group.members.extend(sources.chain(below.iter().map(|it| &it.source)).map(|source| source.id.clone()));
    known.groups.extend(below.iter().filter(|it| it.source.id != group.id).map(|it| it.known(Vec::new())));
    if let Some(old) = old.or(returner.as_ref()) {
        // Adding a member or removing a stranger does nothing, so those to be removed can stand for all members.
        let by = DirectoryFeed::Scim.grantor();
        let member = |who| GroupMember { who, is_manager: false, by: by.to_owned(), since: Millis(0) };
        known.groups.push(old.known(match members.replaces || returner.is_some() {
            true => feed.visitor.cluster.list_members(feed.tenant, &old.name).await?,
            false => members.remove.iter().filter_map(|id| principal_of(id)).map(member).collect(),
        }));
    }
    roster.groups.push(group);
    let new = feed.reconcile(&roster, &known).await?.groups.pop().map(|name| id_of(&Principal::Group(name)));
    Ok(id.map(str::to_owned).or(new).ok_or_else(|| Error::internal("the group was not created"))?)
}

/// Ends the memberships that the provider has granted. The group stays, with what is shared with it.
pub async fn remove(feed: &Feed, id: &str) -> Result<()> {
    let group = list(feed).await?.remove(id).ok_or_else(|| missing(Group))?;
    let mut known = KnownRoster::default();
    known.groups.push(group.known(feed.visitor.cluster.list_members(feed.tenant, &group.name).await?));
    feed.reconcile(&feed.roster(RosterScope::Complete), &known).await.map(drop)
}
