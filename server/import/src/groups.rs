//! Makes a source's groups. Each group and each membership has a note, so one that was ended here stays ended.

use std::collections::{BTreeMap, BTreeSet};

use client::roster::{Roster, RosterGroup, RosterScope};
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::import::ImportKey;
use proto::roster::DirectoryFeed;
use types::{GroupName, Login, Principal, Result, TenantId};

use crate::keys::NoteKind;
use crate::ledger::{Ledger, Notes};
use crate::limits::{GROUP_NOTE_COPY_COUNT, HOMES_IN_FLIGHT};
use crate::pass::Pass;
use crate::people::{People, reconcile};
use crate::record::Id;
use crate::report::{Count, FindingKind};
use crate::survey::Survey;

/// What a source says of a group.
#[derive(Clone, Copy)]
enum Fact<'a> {
    Exists,
    HasAccount(&'a Ledger),
    HasGroup(&'a Id),
}

impl Fact<'_> {
    fn key(self, pass: &Pass, group: &Id) -> ImportKey {
        match self {
            Self::Exists => pass.key(NoteKind::Member, &(group, "")),
            Self::HasAccount(member) => pass.key(NoteKind::Member, &(group, "account", &member.info.login)),
            Self::HasGroup(member) => pass.key(NoteKind::Member, &(group, "group", member)),
        }
    }
}

/// This source's groups as they are here, each with its label and its direct members.
struct Present(BTreeMap<Id, (GroupName, String, BTreeSet<Principal>)>);

impl Present {
    async fn read(pass: &Pass) -> Result<Self> {
        let (known, tag) =
            (pass.cluster.read_roster(DirectoryFeed::List, TenantId::FIRST).await?, pass.keys.tag());
        let own = known.groups.into_iter().filter_map(|(name, profile, members)| {
            let id = Id(profile.source?.id.strip_prefix(&tag)?.to_owned());
            Some((id, (name, profile.label, members.into_iter().map(|member| member.who).collect())))
        });
        Ok(Self(own.collect()))
    }

    fn name_of(&self, group: &Id) -> Option<GroupName> {
        self.0.get(group).map(|(name, ..)| name.clone())
    }

    fn holds(&self, group: &Id, fact: Fact<'_>) -> bool {
        self.0.get(group).is_some_and(|(.., members)| match fact {
            Fact::Exists => true,
            Fact::HasAccount(member) => members.contains(&Principal::User(member.info.login.clone())),
            Fact::HasGroup(member) => {
                self.name_of(member).is_some_and(|name| members.contains(&Principal::Group(name)))
            }
        })
    }
}

/// The facts that a pass has brought, each with the homes that have its note.
type Brought<'a> = BTreeMap<ImportKey, BTreeMap<&'a Login, &'a Ledger>>;

/// Sets the groups of `people`.
pub async fn import(pass: &Pass, survey: &Survey, people: &mut People) -> Result<()> {
    let homes = Vec::from_iter(people.accounts.values().flatten().map(|it| &**it));
    let others = people.deleted.values().chain(&people.gone).map(|it| &**it);
    let brought = read_notes(homes.iter().copied().chain(others).collect()).await?;
    let (facts, before) = (facts_of(pass, survey, people), Present::read(pass).await?);
    let is_ended = |group: &Id, fact: Fact<'_>| {
        brought.contains_key(&fact.key(pass, group)) && !before.holds(group, fact)
    };
    for group in reconcile(pass, "groups", roster_of(pass, survey, &facts, &before, is_ended)).await?.groups {
        pass.count(Count::Groups, &format!("group {group}"), "it is missing, or has other members");
    }
    let present = Present::read(pass).await?;
    if pass.applies() {
        write_notes(pass, &facts, &present, (&brought, &homes)).await?;
    }
    let (ended, rest): (Vec<_>, Vec<_>) = survey.groups.keys().partition(|id| is_ended(id, Fact::Exists));
    let named = rest.into_iter().map(|id| (id.clone(), present.name_of(id)));
    people.groups = named.filter(|(_, name)| name.is_some() || !pass.applies()).collect();
    people.deleted_groups = ended.into_iter().cloned().collect();
    Ok(())
}

async fn read_notes(homes: Vec<&Ledger>) -> Result<Brought<'_>> {
    let read = Vec::from_iter(homes.iter().map(|home| home.notes(NoteKind::Member, |_| true)));
    let notes: Vec<Notes> = stream::iter(read).buffered(HOMES_IN_FLIGHT).try_collect().await?;
    let mut brought = Brought::new();
    for (home, notes) in homes.into_iter().zip(notes) {
        notes.into_keys().for_each(|key| _ = brought.entry(key).or_default().insert(&home.info.login, home));
    }
    Ok(brought)
}

fn facts_of<'a>(pass: &Pass, survey: &'a Survey, people: &'a People) -> BTreeMap<&'a Id, Vec<Fact<'a>>> {
    let mut all = BTreeMap::new();
    for (id, (subject, listed)) in &survey.groups {
        let (mut facts, fail) =
            (vec![Fact::Exists], |text: String| pass.note(FindingKind::Failed, subject, &text));
        for member in listed.accounts.iter().flatten() {
            match people.accounts.get(member) {
                Some(found) => facts.extend(found.as_deref().map(Fact::HasAccount)),
                None => fail(format!("its member {member} has no account here")),
            }
        }
        for member in listed.groups.iter().flatten() {
            match survey.groups.contains_key(member) {
                true => facts.push(Fact::HasGroup(member)),
                false => fail(format!("the export has no group {member}")),
            }
        }
        all.insert(id, facts);
    }
    all
}

fn roster_of(
    pass: &Pass,
    survey: &Survey,
    facts: &BTreeMap<&Id, Vec<Fact<'_>>>,
    present: &Present,
    is_ended: impl Fn(&Id, Fact<'_>) -> bool,
) -> Roster {
    let (tag, mut roster) =
        (pass.keys.tag(), Roster::new(DirectoryFeed::List, TenantId::FIRST, RosterScope::Changes));
    let mut add = |id: &Id, label: &str, members| {
        let mut group = RosterGroup::default();
        (group.id, group.label, group.members) = (format!("{tag}{}", id.0), label.to_owned(), members);
        roster.groups.push(group);
    };
    for (id, (subject, listed)) in &survey.groups {
        if is_ended(id, Fact::Exists) {
            pass.keep(subject, "this group was deleted here, so its grants are left out");
            continue;
        }
        let mut members = Vec::new();
        for fact in &facts[id] {
            let (member, name) = match fact {
                Fact::Exists => continue,
                Fact::HasAccount(it) => {
                    (Principal::User(it.info.login.clone()).to_string(), it.info.login.to_string())
                }
                Fact::HasGroup(it) => (format!("{tag}{}", it.0), format!("the group {it}")),
            };
            match is_ended(id, *fact) {
                true => pass.differs(subject, &format!("{name} was removed from it here")),
                false => members.push(member),
            }
        }
        add(id, &listed.name, members);
    }
    // Grants that were made here may name a group that the source has dropped.
    for (id, (_, label, _)) in
        present.0.iter().filter(|(id, _)| !survey.groups.contains_key(id) && !pass.has_gaps)
    {
        add(id, label, Vec::new());
    }
    roster
}

/// An account's membership is noted in its home. A group has none, so its notes go to several, any of which may be erased.
async fn write_notes(
    pass: &Pass,
    facts: &BTreeMap<&Id, Vec<Fact<'_>>>,
    present: &Present,
    (brought, homes): (&Brought<'_>, &[&Ledger]),
) -> Result<()> {
    let (mut marks, mut listed, nobody) = (Vec::new(), BTreeSet::new(), BTreeMap::new());
    for (group, fact) in facts.iter().flat_map(|(group, facts)| facts.iter().map(move |it| (*group, *it))) {
        let key = fact.key(pass, group);
        let holders = brought.get(&key).unwrap_or(&nobody);
        if !listed.insert(key) || (holders.is_empty() && !present.holds(group, fact)) {
            continue;
        }
        let keepers = match fact {
            Fact::HasAccount(member) => vec![member],
            Fact::Exists | Fact::HasGroup(_) => {
                let first = u32::from_le_bytes(*key.0.last_chunk().expect("4 of 20 bytes")) as usize;
                let count = GROUP_NOTE_COPY_COUNT.min(homes.len());
                (0..count).map(|at| homes[(first % homes.len() + at) % homes.len()]).collect()
            }
        };
        let missing = keepers.len().saturating_sub(holders.len());
        let free = keepers.into_iter().filter(|home| !holders.contains_key(&home.info.login));
        marks.extend(free.take(missing).map(|home| home.mark(key, true)));
    }
    for (key, holders) in brought.iter().filter(|(key, _)| !listed.contains(key) && !pass.has_gaps) {
        marks.extend(holders.values().map(|home| home.mark(*key, false)));
    }
    stream::iter(marks).buffer_unordered(HOMES_IN_FLIGHT).try_collect().await
}
