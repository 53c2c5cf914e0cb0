//! The differences between what a directory says and what the cluster has. Pure, and linear in both, except that
//! a new membership of a group is checked against the groups below it or those above, whichever are fewer.

use std::collections::{BTreeMap, BTreeSet};

use proto::accounts::AccountState;
use proto::roster::{
    DirectoryFeed, DirectorySource, GroupEntry, GroupProfile, PersonEntry, PersonRecord, folded,
};
use types::limits::LABEL_SIZE_MAX;
use types::{Error, GroupName, Login, Principal, Result, TenantId};

use super::addresses::doubtful_addresses;
use super::entries::{KnownRoster, Roster, RosterGroup, RosterPerson, RosterReport, RosterScope, check};
use super::steps::{GroupStep, PersonStep};
use crate::limits::{MASS_MEMBER_COUNT_MIN, MASS_PEOPLE_COUNT_MIN, ROSTER_ENTRY_COUNT_MAX};

/// In an account list, a person's id is their first user name, this mark, and a random part that no namesake has.
pub(super) const LIST_ID_MARK: char = '\n';

/// The steps that make the cluster agree with a directory. None deletes anything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RosterPlan {
    pub(super) feed: DirectoryFeed,
    pub(super) tenant: TenantId,
    /// The people to be disabled; `u32::MAX` for a loss that is too large whatever the limit.
    pub(super) removal_count: u32,
    pub(super) people: Vec<PersonStep>,
    pub(super) groups: Vec<GroupStep>,
    /// Whom the directory's ids stand for, as far as they exist.
    pub(super) principals: BTreeMap<String, Principal>,
    pub(super) problems: Vec<Error>,
    pub(super) warnings: Vec<String>,
}

impl RosterPlan {
    /// `Invalid` for a roster that is too large, or in which an id stands for two entries.
    pub fn new(roster: &Roster, known: &KnownRoster) -> Result<Self> {
        if roster.people.len() + roster.groups.len() > ROSTER_ENTRY_COUNT_MAX {
            return Err(Error::invalid(format!(
                "a directory can have {ROSTER_ENTRY_COUNT_MAX} people and groups"
            )));
        }
        let mut ids = BTreeSet::new();
        let all =
            roster.people.iter().map(|person| &person.id).chain(roster.groups.iter().map(|group| &group.id));
        if let Some(id) =
            all.filter(|_| roster.feed != DirectoryFeed::List).find(|id| id.is_empty() || !ids.insert(*id))
        {
            return Err(Error::invalid(format!(
                "the id {id:?} does not stand for exactly one entry, so nothing was changed"
            )));
        }
        let (feed, tenant, (people, groups, principals, problems, warnings)) =
            (roster.feed, roster.tenant, Default::default());
        let mut plan =
            Self { feed, tenant, removal_count: 0, people, groups, principals, problems, warnings };
        let enabled = plan.add_people(roster, known);
        plan.warnings = [roster.warnings.clone(), doubtful_addresses(&plan.people, known)].concat();
        let (members, removed) = plan.add_groups(roster, known);
        let disabled = plan.people.iter().filter(|step| step.disables).count();
        let is_mass = (disabled >= MASS_PEOPLE_COUNT_MIN && disabled * 2 > enabled)
            || (removed >= MASS_MEMBER_COUNT_MIN && removed * 2 > members && !known.people.is_empty());
        plan.removal_count =
            if is_mass && roster.scope == RosterScope::Complete { u32::MAX } else { disabled as u32 };
        Ok(plan)
    }

    /// What applying it would report, if every derived login is free.
    pub fn preview(&self) -> RosterReport {
        let logins = |is_in: fn(&PersonStep) -> bool| {
            Vec::from_iter(self.people.iter().filter(|step| is_in(step)).map(|step| step.entry.login.clone()))
        };
        RosterReport {
            created: logins(|step| step.entry.is_new).into_iter().map(|login| (login, None)).collect(),
            changed: logins(|step| !step.entry.is_new && !step.disables && !step.is_silent),
            disabled: logins(|step| step.disables),
            groups: self.groups.iter().map(|step| step.entry.group.clone()).collect(),
            problems: self.problems.clone(),
            warnings: self.warnings.clone(),
            values: self.people.iter().filter(|step| !step.is_silent).map(PersonStep::change).collect(),
        }
    }

    fn source<'a>(&self, record: &'a PersonRecord) -> Option<&'a DirectorySource> {
        record
            .profile
            .source
            .as_ref()
            .filter(|source| source.feed == self.feed && record.info.tenant == self.tenant)
    }

    /// Returns how many of the directory's people are enabled now.
    fn add_people(&mut self, roster: &Roster, known: &KnownRoster) -> usize {
        let own = BTreeMap::from_iter(
            known.people.iter().filter_map(|record| Some((&self.source(record)?.id, record))),
        );
        let is_there = |record: &&PersonRecord| !matches!(record.info.state, AccountState::Deleted(_));
        let principal = |record: &PersonRecord| Principal::User(record.info.login.clone());
        self.principals
            .extend(own.iter().filter(|(_, it)| is_there(it)).map(|(id, it)| ((*id).clone(), principal(it))));
        let (mut by_name, mut listed) = (BTreeMap::new(), BTreeMap::<_, Vec<_>>::new());
        if self.feed == DirectoryFeed::List {
            for (id, record) in own.iter().filter(|(_, it)| is_there(it)) {
                let first_name = id.rsplit_once(LIST_ID_MARK).map_or(id.as_str(), |(name, _)| name);
                for name in [first_name.to_owned(), folded(record.user_name())] {
                    listed.entry(name).or_default().push(*record);
                }
            }
            by_name.extend(known.people.iter().map(|record| (record.info.login.to_string(), record)));
            let all = known
                .people
                .iter()
                .filter(is_there)
                .filter(|it| it.info.tenant == self.tenant)
                .map(principal);
            self.principals.extend(Vec::from_iter(all.map(|who| (who.to_string(), who))));
        }
        let named =
            known.people.iter().filter(is_there).filter(|record| record.is_called(record.user_name()));
        by_name.extend(named.map(|record| (folded(record.user_name()), record)));
        let wanted =
            BTreeMap::from_iter(roster.people.iter().map(|person| (&person.id, folded(&person.user_name))));
        // Whoever has a name keeps it against a namesake.
        let mut people = Vec::from_iter(&roster.people);
        people.sort_by_cached_key(|person| {
            own.get(&person.id).is_none_or(|record| !record.is_called(&person.user_name))
        });
        let (mut names, mut present) = (BTreeSet::new(), BTreeSet::new());
        for person in people {
            let (name, record) = (folded(&person.user_name), own.get(&person.id).copied());
            let record = record.filter(|_| self.feed != DirectoryFeed::List);
            let gives_name_up = |holder: &&PersonRecord| {
                let source = self.source(holder).filter(|_| self.feed != DirectoryFeed::List);
                source.is_some_and(|source| {
                    wanted.get(&source.id).map_or(roster.scope == RosterScope::Complete, |it| *it != name)
                })
            };
            // Somebody who was renamed here, or who returns.
            let mut former = listed.get(&name).into_iter().flatten().filter(|it| has_address(it, person));
            let holder = by_name
                .get(&name)
                .or_else(|| former.next())
                .copied()
                .filter(|holder| Some(*holder) != record && !gives_name_up(holder));
            // A list may repeat what it cannot change, as an export does.
            let is_foreign =
                |it: &&PersonRecord| self.feed == DirectoryFeed::List && !it.may_be_adopted(self.feed, "");
            if roster.scope != RosterScope::Additions
                && holder.filter(is_foreign).is_some_and(|it| is_described(it, person))
            {
                continue;
            }
            let found = match check(person) {
                Ok(()) if !names.insert(name) => {
                    Err(Error::exists(format!("the name {} is there twice", person.user_name)))
                }
                checked => checked.and_then(|()| self.account_for(roster.scope, person, record, holder)),
            };
            present.extend(
                record.or(holder.filter(|_| self.feed == DirectoryFeed::List)).map(|it| &it.info.login),
            );
            match (found, record) {
                (Ok(record), _) => self.add_person(person, record),
                (Err(e), record) => {
                    self.problems.push(e.context(&person.place));
                    // A flaw in an entry must not keep a leaver in.
                    record
                        .filter(|_| person.is_disabled)
                        .into_iter()
                        .for_each(|it| self.add_leaver(it, false));
                }
            }
        }
        if roster.scope == RosterScope::Complete {
            own.values()
                .filter(|it| !present.contains(&it.info.login))
                .for_each(|it| self.add_leaver(it, true));
        }
        own.values().filter(|record| record.info.state == AccountState::Active).count()
    }

    /// The account that a person has or takes over, given who else has their name.
    fn account_for<'a>(
        &self,
        scope: RosterScope,
        person: &RosterPerson,
        own: Option<&'a PersonRecord>,
        holder: Option<&'a PersonRecord>,
    ) -> Result<Option<&'a PersonRecord>> {
        let Some(holder) = holder else { return Ok(own) };
        let (login, is_free) = (&holder.info.login, own.is_none() && holder.info.tenant == self.tenant);
        match (scope, &holder.profile.source) {
            (RosterScope::Additions, _) if person.is_disabled => Ok(None),
            (RosterScope::Additions, _) => Err(Error::exists(format!(
                "the name {login} has already been used, and names are never given twice: choose another"
            ))),
            (_, source) if self.feed == DirectoryFeed::List && is_namesake(holder, person) => {
                Err(Error::exists(format!(
                    "{login} {}, and has {}: if it is the same person, give the account the new address first, and \
                 otherwise choose another name",
                    if source.is_some() { "has left" } else { "has another name" },
                    match holder.info.email.as_str() {
                        "" => "no address".to_owned(),
                        address => format!("the address {address}"),
                    }
                )))
            }
            _ if is_free && holder.may_be_adopted(self.feed, &person.email) => Ok(Some(holder)),
            (_, Some(source)) if source.feed != DirectoryFeed::List => Err(Error::exists(format!(
                "{login}, who comes from {}, has this name: rename one of them",
                source.feed
            ))),
            _ => Err(Error::exists(format!(
                "the account {login} has this name, but not this address: if it is the same person, give the account that \
                 address, and otherwise rename it"
            ))),
        }
    }

    fn add_person(&mut self, person: &RosterPerson, record: Option<&PersonRecord>) {
        let is_list = self.feed == DirectoryFeed::List;
        let RosterPerson { id, mut user_name, name, email, is_disabled, quota, details, place } =
            person.clone();
        let mut source = DirectorySource::new(self.feed, if is_list { folded(&user_name) } else { id });
        (source.is_disabled, source.details) = (is_disabled, details);
        let Some(record) = record else {
            let login = Login::derived(&user_name, 0);
            if is_list && folded(&user_name) == login.as_str() {
                user_name = login.to_string();
            }
            let entry = PersonEntry { login, is_new: true, user_name, name, email, quota, source };
            let is_wanted = !is_disabled || self.feed == DirectoryFeed::Scim;
            return self.people.extend(is_wanted.then_some(PersonStep {
                entry,
                place,
                disables: false,
                is_silent: false,
                old: None,
            }));
        };
        let (info, old) = (&record.info, self.source(record));
        // An empty cell leaves the value as it is.
        let kept = |new: String, old: &str| if is_list && new.is_empty() { old.to_owned() } else { new };
        let (name, email, quota) =
            (kept(name, &info.name), kept(email, &info.email), quota.filter(|_| quota != info.quota));
        if is_list {
            (user_name, source.id) =
                (record.user_name().to_owned(), old.map_or(info.login.to_string(), |old| old.id.clone()));
        }
        let is_same =
            (user_name.as_str(), &name, &email, quota) == (record.user_name(), &info.name, &info.email, None);
        let disables = is_disabled && info.state == AccountState::Active;
        if (is_same && old == Some(&source) && !disables) || matches!(info.state, AccountState::Deleted(_)) {
            return;
        }
        let is_silent =
            is_list && is_same && !disables && (is_disabled || info.state == AccountState::Active);
        let entry =
            PersonEntry { login: info.login.clone(), is_new: false, user_name, name, email, quota, source };
        self.people.push(PersonStep {
            entry,
            place,
            disables,
            is_silent,
            old: Some(Box::new(record.clone())),
        });
    }

    fn add_leaver(&mut self, record: &PersonRecord, is_gone: bool) {
        let Some(old) = self.source(record) else { return };
        let (info, mut source) = (record.info.clone(), old.clone());
        if is_gone {
            self.principals.remove(&old.id);
        }
        (source.is_gone, source.is_disabled) = (is_gone, source.is_disabled || !is_gone);
        let disables = info.state == AccountState::Active;
        if (source == *old && !disables) || matches!(info.state, AccountState::Deleted(_)) {
            return;
        }
        let user_name = record.user_name().to_owned();
        let (place, login, name, email) = (user_name.clone(), info.login, info.name, info.email);
        let entry = PersonEntry { login, is_new: false, user_name, name, email, quota: None, source };
        let old = Some(Box::new(record.clone()));
        self.people.push(PersonStep { entry, place, disables, is_silent: false, old });
    }

    /// Returns how many memberships the directory has granted, and how many of them end.
    fn add_groups(&mut self, roster: &Roster, known: &KnownRoster) -> (usize, usize) {
        let own = BTreeMap::from_iter(
            known.groups.iter().filter_map(|group| Some((&group.1.source.as_ref()?.id, group))),
        );
        self.principals
            .extend(own.iter().map(|(id, (name, ..))| ((*id).clone(), Principal::Group(name.clone()))));
        let coming = self
            .people
            .iter()
            .map(|step| &step.entry.source)
            .filter(|it| !it.is_gone)
            .map(|it| it.id.clone());
        let coming = BTreeSet::from_iter(coming.chain(roster.groups.iter().map(|group| group.id.clone())));
        let nested = own.iter().flat_map(|(id, (.., members))| members.iter().map(move |it| (*id, &it.who)));
        let nested = BTreeSet::from_iter(nested.filter(|(_, who)| matches!(who, Principal::Group(_))));
        let cyclic = closing_edges(&roster.groups, |group, member| {
            self.principals.get(member).is_some_and(|who| nested.contains(&(group, who)))
        });
        let listed = BTreeSet::from_iter(roster.groups.iter().map(|group| &group.id));
        let gone =
            own.iter().filter(|(id, _)| roster.scope == RosterScope::Complete && !listed.contains(*id));
        let gone = Vec::from_iter(gone.map(|(id, (_, profile, _))| RosterGroup {
            id: (*id).clone(),
            label: profile.label.clone(),
            // The directory may know it again by them.
            details: profile.source.as_ref().map(|source| source.details.clone()).unwrap_or_default(),
            ..Default::default()
        }));
        // Their memberships open nothing meanwhile, and without them their links would end for good.
        let leavers = known.people.iter().filter(|record| {
            !matches!(record.info.state, AccountState::Deleted(_))
                && self.source(record).is_some_and(|source| !self.principals.contains_key(&source.id))
        });
        let leavers = BTreeSet::from_iter(leavers.map(|record| Principal::User(record.info.login.clone())));
        let (mut granted, mut removed) = (0, 0);
        for group in roster.groups.iter().chain(&gone) {
            let (old, mut source) = (own.get(&group.id), DirectorySource::new(self.feed, group.id.clone()));
            (source.details, source.is_gone) = (group.details.clone(), !listed.contains(&group.id));
            let (closing, wanted): (BTreeSet<_>, BTreeSet<_>) =
                group.members.iter().partition(|id| cyclic.contains(&(&group.id, *id)));
            if !closing.is_empty() {
                let text = format!(
                    "group {}: it is in a circle of groups, so the membership that closes that is left out",
                    group.label
                );
                self.problems.push(Error::invalid(text));
            }
            let members = old.map_or(&[][..], |(.., members)| members);
            let has = BTreeSet::from_iter(members.iter().map(|member| &member.who));
            let stay = BTreeSet::from_iter(wanted.iter().filter_map(|id| self.principals.get(*id)));
            let theirs = Vec::from_iter(members.iter().filter(|member| member.by == self.feed.grantor()));
            let ending = theirs.iter().map(|member| &member.who).filter(|who| !stay.contains(who));
            let remove = Vec::from_iter(ending.filter(|who| !leavers.contains(*who)).cloned());
            let is_missing = |id: &&String| {
                self.principals.get(*id).map_or(coming.contains(*id), |who| !has.contains(who))
            };
            let add = Vec::from_iter(wanted.into_iter().filter(is_missing).cloned());
            (granted, removed) = (granted + theirs.len(), removed + remove.len());
            let profile = GroupProfile::new(readable(&group.label), Some(source));
            if add.is_empty() && remove.is_empty() && old.is_some_and(|(_, old, _)| *old == profile) {
                continue;
            }
            let name = old.map_or_else(|| GroupName::derived(&profile.label, 0), |(name, ..)| name.clone());
            let entry = GroupEntry { group: name, is_new: old.is_none(), profile, add: Vec::new(), remove };
            self.groups.push(GroupStep { id: group.id.clone(), entry, add });
        }
        (granted, removed)
    }
}

/// An empty cell keeps the address.
fn has_address(record: &PersonRecord, person: &RosterPerson) -> bool {
    person.email.is_empty() || record.info.email.eq_ignore_ascii_case(&person.email)
}

fn is_described(record: &PersonRecord, person: &RosterPerson) -> bool {
    has_address(record, person)
        && (person.name.is_empty() || person.name == record.info.name)
        && person.quota.is_none_or(|quota| Some(quota) == record.info.quota)
        && person.is_disabled == (record.info.state != AccountState::Active)
}

/// Whether a line of an account list seems to mean somebody else. Its address would get them the account.
fn is_namesake(record: &PersonRecord, person: &RosterPerson) -> bool {
    let is_other =
        |own: &str, listed: &str| !own.is_empty() && !listed.is_empty() && folded(own) != folded(listed);
    match &record.profile.source {
        Some(source) => source.is_gone && !has_address(record, person),
        None => !has_address(record, person) && is_other(&record.info.name, &person.name),
    }
}

/// A group's members must be kept up even if its name is unfit.
fn readable(label: &str) -> String {
    let label = label.replace(char::is_control, " ");
    let fitting = label.char_indices().take_while(|(at, c)| at + c.len_utf8() <= LABEL_SIZE_MAX);
    String::from_iter(fitting.map(|(_, c)| c)).trim().to_owned()
}

/// The new memberships that would put a group in itself. Those that stand are kept, so a circle costs nobody their access.
fn closing_edges(
    groups: &[RosterGroup],
    stands: impl Fn(&String, &String) -> bool,
) -> BTreeSet<(&String, &String)> {
    let mut below = BTreeMap::from_iter(groups.iter().map(|group| (&group.id, Vec::<&String>::new())));
    let edges = groups.iter().flat_map(|group| group.members.iter().map(|member| (&group.id, member)));
    let mut edges = Vec::from_iter(edges.filter(|(_, member)| below.contains_key(member)));
    edges.sort_by_cached_key(|&(group, member)| (!stands(group, member), group, member));
    let (mut closing, mut above) = (BTreeSet::new(), below.clone());
    for (group, member) in edges {
        // Either walk would find a circle, so the shorter decides. One alone would be quadratic in a chain of groups.
        let closes = !stands(group, member)
            && walk(&below, member)
                .zip(walk(&above, group))
                .any(|(low, high)| low == group || high == member);
        if closes {
            closing.insert((group, member));
        } else {
            below.entry(group).or_default().push(member);
            above.entry(member).or_default().push(group);
        }
    }
    closing
}

/// A group, and once each all that `next` leads to from it.
fn walk<'a>(
    next: &'a BTreeMap<&'a String, Vec<&'a String>>,
    first: &'a String,
) -> impl Iterator<Item = &'a String> {
    let (mut seen, mut waiting) = (BTreeSet::from([first]), vec![first]);
    std::iter::from_fn(move || {
        let group = waiting.pop()?;
        waiting.extend(next[group].iter().copied().filter(|other| seen.insert(*other)));
        Some(group)
    })
}

#[cfg(test)]
mod tests;
