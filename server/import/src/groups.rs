//! Makes a source's groups. A membership has a note in its member's home, so one that was ended here stays ended.

use std::collections::{BTreeMap, BTreeSet};

use client::roster::{Roster, RosterGroup, RosterScope};
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::roster::DirectoryFeed;
use types::{GroupName, Principal, Result, TenantId};

use crate::keys::NoteKind;
use crate::ledger::{Ledger, Notes};
use crate::limits::HOMES_IN_FLIGHT;
use crate::pass::Pass;
use crate::people::{People, reconcile};
use crate::record::Id;
use crate::report::{Count, FindingKind};
use crate::survey::Survey;

/// This source's groups as they are here, each with its direct members.
type Present = BTreeMap<Id, (GroupName, BTreeSet<Principal>)>;

pub async fn import(
    pass: &Pass,
    survey: &Survey,
    people: &People,
) -> Result<BTreeMap<Id, Option<GroupName>>> {
    let ledgers = Vec::from_iter(people.accounts.iter().filter_map(|(id, it)| Some((id, it.as_deref()?))));
    let read = Vec::from_iter(ledgers.iter().map(|(_, ledger)| ledger.notes(NoteKind::Member, |_| true)));
    let notes: Vec<Notes> = stream::iter(read).buffered(HOMES_IN_FLIGHT).try_collect().await?;
    let notes = BTreeMap::from_iter(ledgers.iter().map(|(id, _)| *id).zip(notes));
    let roster = roster_of(pass, survey, people, (&present(pass).await?, &notes));
    for group in reconcile(pass, "groups", roster).await?.groups {
        pass.count(Count::Groups, &format!("group {group}"), "it is missing, or has other members");
    }
    let (present, mut listed, mut marks) =
        (present(pass).await?, BTreeMap::<_, BTreeMap<_, _>>::new(), Vec::new());
    for (group, (_, it)) in &survey.groups {
        for member in it.accounts.iter().flatten() {
            listed.entry(member).or_default().insert(pass.key(NoteKind::Member, group), group);
        }
    }
    for (id, ledger) in ledgers.into_iter().filter(|_| pass.applies()) {
        let (groups, notes) = (listed.remove(id).unwrap_or_default(), &notes[id]);
        let new =
            groups.iter().filter(|(key, group)| !notes.contains_key(key) && is_in(&present, group, ledger));
        marks.extend(new.map(|(key, _)| ledger.mark(*key, true)));
        let ended = notes.keys().filter(|key| !groups.contains_key(key) && !survey.has_gaps);
        marks.extend(ended.map(|key| ledger.mark(*key, false)));
    }
    stream::iter(marks).buffer_unordered(HOMES_IN_FLIGHT).try_collect::<()>().await?;
    let named = survey.groups.keys().map(|id| (id.clone(), present.get(id).map(|(name, _)| name.clone())));
    Ok(named.filter(|(_, name)| name.is_some() || !pass.applies()).collect())
}

async fn present(pass: &Pass) -> Result<Present> {
    let (known, tag) =
        (pass.cluster.read_roster(DirectoryFeed::List, TenantId::FIRST).await?, pass.keys.tag());
    let own = known.groups.into_iter().filter_map(|(name, profile, members)| {
        let id = Id(profile.source?.id.strip_prefix(&tag)?.to_owned());
        Some((id, (name, members.into_iter().map(|member| member.who).collect())))
    });
    Ok(own.collect())
}

fn is_in(present: &Present, group: &Id, member: &Ledger) -> bool {
    present
        .get(group)
        .is_some_and(|(_, members)| members.contains(&Principal::User(member.info.login.clone())))
}

fn roster_of(
    pass: &Pass,
    survey: &Survey,
    people: &People,
    (present, notes): (&Present, &BTreeMap<&Id, Notes>),
) -> Roster {
    let (tag, mut roster) =
        (pass.keys.tag(), Roster::new(DirectoryFeed::List, TenantId::FIRST, RosterScope::Changes));
    for (id, (subject, listed)) in &survey.groups {
        let (key, mut group) = (pass.key(NoteKind::Member, id), RosterGroup::default());
        (group.id, group.label) = (format!("{tag}{}", id.0), listed.name.clone());
        for member in listed.accounts.iter().flatten() {
            match people.accounts.get(member) {
                Some(Some(ledger)) if notes[member].contains_key(&key) && !is_in(present, id, ledger) => {
                    pass.differs(subject, &format!("{} was removed from it here", ledger.info.login));
                }
                Some(found) => {
                    group
                        .members
                        .extend(found.iter().map(|it| Principal::User(it.info.login.clone()).to_string()));
                }
                None => pass.note(
                    FindingKind::Failed,
                    subject,
                    &format!("its member {member} has no account here"),
                ),
            }
        }
        for member in listed.groups.iter().flatten() {
            match survey.groups.contains_key(member) {
                true => group.members.push(format!("{tag}{}", member.0)),
                false => {
                    pass.note(FindingKind::Failed, subject, &format!("the export has no group {member}"))
                }
            }
        }
        roster.groups.push(group);
    }
    roster
}
