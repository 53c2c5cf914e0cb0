//! Puts the people of an account list into the groups that it names. These are ordinary groups, as if made by hand.

use std::collections::{BTreeMap, BTreeSet};

use proto::groups::{GroupChange, GroupInfo, gives_power};
use proto::roster::{DirectoryFeed, GroupProfile, folded};
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, GroupName, Login, Principal, Result, TenantId};

use super::entries::{Roster, RosterMembership, RosterReport, RosterScope};
use crate::cluster::Cluster;

/// A group, and those whom a list has in it.
#[derive(Debug, PartialEq, Eq)]
struct ListedGroup {
    /// `None` if it has yet to be made.
    name: Option<GroupName>,
    label: String,
    members: BTreeSet<Login>,
    /// The list's other people leave it.
    is_complete: bool,
}

fn label_of((info, profile): &(GroupInfo, GroupProfile)) -> &str {
    if profile.label.is_empty() { info.name.as_str() } else { &profile.label }
}

/// The groups that a list may change, and why it cannot change others that it names. `grouped` has its lines' accounts.
fn listed_groups(
    roster: &Roster,
    grouped: &BTreeMap<String, Login>,
    known: &[(GroupInfo, GroupProfile)],
) -> (Vec<ListedGroup>, Vec<Error>) {
    let mut called = BTreeMap::<String, BTreeSet<usize>>::new();
    let mut all = Vec::new();
    for (at, group @ (info, profile)) in known.iter().enumerate() {
        for name in [folded(label_of(group)), folded(info.name.as_str())] {
            called.entry(name).or_default().insert(at);
        }
        let is_complete =
            roster.scope == RosterScope::Complete && profile.source.is_none() && !gives_power(&info.name);
        let (name, label) = (Some(info.name.clone()), label_of(group).to_owned());
        all.push(ListedGroup { name, label, members: BTreeSet::new(), is_complete });
    }
    let mut problems = Vec::new();
    for (person, login) in roster.people.iter().filter_map(|it| Some((it, grouped.get(&it.place)?))) {
        for label in &person.groups {
            let found = called.entry(folded(label)).or_insert_with(|| {
                let (label, members) = (label.clone(), BTreeSet::new());
                all.push(ListedGroup { name: None, label, members, is_complete: false });
                BTreeSet::from([all.len() - 1])
            });
            let at = *found.first().expect("each name has a group");
            let feed = known.get(at).and_then(|(_, profile)| profile.source.as_ref()).map(|it| it.feed);
            let name = all[at].name.clone().unwrap_or_else(|| GroupName::derived(label, 0));
            let obstacle = match feed {
                _ if found.len() > 1 => "several groups are called so: rename one".to_owned(),
                _ if gives_power(&name) => {
                    "a list makes no administrators: use `cloudsync group add`".to_owned()
                }
                Some(feed) if feed != DirectoryFeed::List => format!("it comes from {feed}: change it there"),
                _ => {
                    all[at].members.insert(login.clone());
                    continue;
                }
            };
            // Nobody leaves a group that the line may have meant.
            found.iter().for_each(|at| all[*at].is_complete = false);
            problems.push(Error::conflict(obstacle).context(format!("{}: group {label}", person.place)));
        }
    }
    all.retain(|it| it.is_complete || !it.members.is_empty());
    (all, problems)
}

impl Cluster {
    /// Follows the groups of a list whose accounts are in the report, or with `applies` false only says what that would do.
    pub(crate) async fn follow_listed_groups(
        &self,
        roster: &Roster,
        report: &mut RosterReport,
        applies: bool,
    ) {
        if report.grouped.is_empty() {
            return;
        }
        let known = self.list_groups(roster.tenant).await;
        let Some(known) = report.note(known, "groups") else { return };
        let (groups, problems) = listed_groups(roster, &report.grouped, &known);
        report.problems.extend(problems);
        let listed = BTreeSet::from_iter(report.grouped.values().cloned());
        for group in groups {
            let followed = self.follow_listed_group((roster.tenant, &group), &listed, report, applies).await;
            report.note(followed, &format!("group {}", group.label));
        }
    }

    async fn follow_listed_group(
        &self,
        (tenant, group): (TenantId, &ListedGroup),
        listed: &BTreeSet<Login>,
        report: &mut RosterReport,
        applies: bool,
    ) -> Result<()> {
        let (mut present, mut name) = (BTreeSet::new(), group.name.clone());
        if let Some(name) = &group.name {
            for member in self.list_members(tenant, name).await? {
                if let Principal::User(login) = member.who {
                    present.insert(login);
                }
            }
        } else if applies {
            name = Some(self.name_group(tenant, None, &group.label).await?);
        }
        let joining = Vec::from_iter(group.members.difference(&present).cloned());
        present.retain(|it| group.is_complete && listed.contains(it) && !group.members.contains(it));
        for (logins, joins) in [(Vec::from_iter(present), false), (joining, true)] {
            for logins in logins.chunks(ACCESS_CHANGE_COUNT_MAX) {
                if let (Some(name), true) = (&name, applies) {
                    let members = Vec::from_iter(logins.iter().cloned().map(Principal::User));
                    let change = match joins {
                        true => GroupChange::Add { members, as_managers: false },
                        false => GroupChange::Remove(members),
                    };
                    let changed = self.change_group(tenant, name, change).await?;
                    changed.results.into_iter().collect::<Result<()>>()?;
                }
                let change = |login: &Login| RosterMembership {
                    login: login.clone(),
                    group: group.label.clone(),
                    joins,
                };
                report.memberships.extend(logins.iter().map(change));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proto::roster::DirectorySource;
    use types::Millis;

    use super::super::entries::RosterPerson;
    use super::*;

    #[test]
    fn a_list_finds_groups_by_either_name_and_leaves_those_of_others_alone() {
        let group = |(name, label, feed): (&str, &str, Option<DirectoryFeed>)| {
            let info =
                GroupInfo { name: GroupName::parse(name).unwrap(), created: Millis(0), member_count: 0 };
            (
                info,
                GroupProfile::new(label.to_owned(), feed.map(|it| DirectorySource::new(it, name.to_owned()))),
            )
        };
        let known = [
            ("sales", "Sales Europe", None),
            ("old", "", None),
            ("staff", "", Some(DirectoryFeed::Ldap)),
            ("cloudsync-administrators", "", None),
        ]
        .map(group);
        let mut roster = Roster::new(DirectoryFeed::List, TenantId::FIRST, RosterScope::Complete);
        for (place, groups) in [
            ("ann", "SALES EUROPE,Design,staff"),
            ("bob", "sales,design,cloudsync-administrators"),
            ("refused", "sales,Unwanted"),
        ] {
            let groups = groups.split(',').map(str::to_owned).collect();
            roster.people.push(RosterPerson { place: place.to_owned(), groups, ..RosterPerson::default() });
        }
        let grouped = BTreeMap::from(["ann", "bob"].map(|it| (it.to_owned(), Login::parse(it).unwrap())));
        let (groups, problems) = listed_groups(&roster, &grouped, &known);
        assert_eq!(
            Vec::from_iter(groups.iter().map(|it| (it.label.as_str(), it.members.len(), it.is_complete))),
            [("Sales Europe", 2, true), ("old", 0, true), ("Design", 2, false)]
        );
        assert_eq!(problems.len(), 2, "{problems:?}");
    }
}
