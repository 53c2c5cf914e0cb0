//! Reads what the cluster has, and carries out a plan.

use std::collections::BTreeMap;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::provider::{FindSubject, Subject};
use proto::roster::{DirectoryFeed, GroupEntry, PeopleFilter, PersonEntry, RosterStep};
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, ErrorKind, Login, Principal, Result, TenantId};

use super::entries::{KnownRoster, Roster, RosterReport};
use super::plan::{LIST_ID_MARK, RosterPlan};
use super::steps::{GroupStep, PersonStep};
use crate::cluster::Cluster;
use crate::limits::{DERIVED_NAME_TRY_COUNT_MAX, LIST_IN_FLIGHT_MAX, ROSTER_IN_FLIGHT_MAX};

impl Cluster {
    /// All accounts, and the groups that a directory feeds.
    pub async fn read_roster(&self, feed: DirectoryFeed, tenant: TenantId) -> Result<KnownRoster> {
        let people = self.list_people(&PeopleFilter::default()).await?;
        let mut own = self.list_groups(tenant).await?;
        own.retain(|(_, profile)| profile.source.as_ref().is_some_and(|source| source.feed == feed));
        let with_members = Vec::from_iter(own.into_iter().map(|(info, profile)| async move {
            let members = self.list_members(tenant, &info.name).await?;
            Ok::<_, Error>((info.name, profile, members))
        }));
        let groups = stream::iter(with_members).buffered(ROSTER_IN_FLIGHT_MAX).try_collect().await?;
        Ok(KnownRoster { people, groups })
    }

    /// The account that was last noted for one of a directory's own ids, after noting `login`, if any. Only a hint. For nodes.
    pub async fn note_external_id(
        &self,
        (feed, tenant): (DirectoryFeed, TenantId),
        id: &str,
        login: Option<Login>,
    ) -> Result<Option<Login>> {
        let subject = Subject { issuer: format!("{}/{tenant}", feed.grantor()), id: id.to_owned() };
        Ok(self.ask(subject.slot(), &FindSubject { subject, login }).await?.login)
    }

    /// Ends the memberships that a directory has given to somebody. Reads all of its groups.
    pub async fn leave_groups(&self, feed: DirectoryFeed, tenant: TenantId, who: &Principal) -> Result<()> {
        for (info, profile) in self.list_groups(tenant).await? {
            if profile.source.as_ref().is_some_and(|source| source.feed == feed)
                && self.list_members(tenant, &info.name).await?.iter().any(|member| member.who == *who)
            {
                let (group, add, remove) = (info.name, Vec::new(), vec![who.clone()]);
                self.provision_group(tenant, GroupEntry { group, is_new: false, profile, add, remove })
                    .await?;
            }
        }
        Ok(())
    }

    /// Reads, plans and applies.
    pub async fn reconcile(&self, roster: &Roster) -> Result<RosterReport> {
        let known = self.read_roster(roster.feed, roster.tenant).await?;
        self.apply_roster(RosterPlan::new(roster, &known)?).await
    }

    /// A directory's mass removal is applied and raises an alarm; an account list's is a `Conflict`, with nothing changed.
    /// An entry that is refused does not stop the others, and neither does a failure: the next plan has what is left.
    pub async fn apply_roster(&self, plan: RosterPlan) -> Result<RosterReport> {
        let RosterPlan { feed, tenant, removal_count, people, groups, mut principals, problems, warnings } =
            plan;
        if feed == DirectoryFeed::List && removal_count > 0 {
            let counted = self.provision(tenant, RosterStep::CountRemovals(removal_count)).await?;
            counted.results.into_iter().collect::<Result<()>>()?;
        }
        let mut report = RosterReport { problems, warnings, ..RosterReport::default() };
        let width = if feed == DirectoryFeed::List { LIST_IN_FLIGHT_MAX } else { ROSTER_IN_FLIGHT_MAX };
        // Those who leave or are renamed give up their names first.
        let (new, old): (Vec<_>, Vec<_>) = people.into_iter().partition(|step| step.entry.is_new);
        for steps in [old, new] {
            let applied =
                Vec::from_iter(steps.iter().map(|step| self.apply_person(tenant, step.entry.clone())));
            let applied: Vec<_> = stream::iter(applied).buffered(width).collect().await;
            for (PersonStep { entry, place, disables, is_silent, .. }, done) in steps.into_iter().zip(applied)
            {
                let Some((login, password)) = report.note(done, &place) else { continue };
                principals.insert(entry.source.id, Principal::User(login.clone()));
                match (entry.is_new, disables) {
                    (true, _) => report.created.push((login, password)),
                    (false, true) => report.disabled.push(login),
                    (false, false) => report.changed.extend((!is_silent).then_some(login)),
                }
            }
        }
        let (count, is_mass) = (report.disabled.len() as u32, removal_count == u32::MAX);
        if feed != DirectoryFeed::List && (count > 0 || is_mass) {
            let noted = self.provision(tenant, RosterStep::NoteRemovals(count, is_mass)).await;
            report.note(noted, "the count of removals");
        }
        self.apply_groups(tenant, groups, principals, &mut report).await;
        Ok(report)
    }

    async fn apply_person(
        &self,
        tenant: TenantId,
        mut entry: PersonEntry,
    ) -> Result<(Login, Option<String>)> {
        if entry.is_new && entry.source.feed == DirectoryFeed::List {
            // The cluster takes a creation with a known id for a repeated one.
            entry.source.id += &format!("{LIST_ID_MARK}{:x}", self.env.random.u64());
        }
        for attempt in 1..DERIVED_NAME_TRY_COUNT_MAX {
            // An administrator who writes a login means that one.
            let is_chosen =
                entry.source.feed == DirectoryFeed::List && entry.user_name == entry.login.as_str();
            match self.provision(tenant, RosterStep::Person(entry.clone())).await {
                Err(e) if e.kind() == ErrorKind::Exists && entry.is_new && !is_chosen => {
                    entry.login = Login::derived(&entry.user_name, attempt);
                }
                done => return Ok((entry.login, done?.password)),
            }
        }
        Err(Error::exists(format!("too many accounts are called like {}", entry.user_name)))
    }

    /// All groups exist and have lost their former members before any gains one, so that no passing cycle is refused.
    async fn apply_groups(
        &self,
        tenant: TenantId,
        steps: Vec<GroupStep>,
        mut principals: BTreeMap<String, Principal>,
        report: &mut RosterReport,
    ) {
        let mut additions = Vec::new();
        for GroupStep { id, mut entry, add } in steps {
            let (place, remove) =
                (format!("group {}", entry.profile.label), std::mem::take(&mut entry.remove));
            let parts = remove.chunks(ACCESS_CHANGE_COUNT_MAX).map(<[Principal]>::to_vec);
            for remove in parts.chain(remove.is_empty().then(Vec::new)) {
                let done = self.provision_group(tenant, GroupEntry { remove, ..entry.clone() }).await;
                if let Some((name, _)) = report.note(done, &place) {
                    (entry.group, entry.is_new) = (name, false);
                }
            }
            if !entry.is_new {
                principals.insert(id, Principal::Group(entry.group.clone()));
                report.groups.push(entry.group.clone());
                additions.push((place, entry, add));
            }
        }
        for (place, entry, add) in additions {
            let add = Vec::from_iter(add.iter().filter_map(|id| principals.get(id)).cloned());
            for add in add.chunks(ACCESS_CHANGE_COUNT_MAX) {
                let done =
                    self.provision_group(tenant, GroupEntry { add: add.to_vec(), ..entry.clone() }).await;
                for result in report.note(done, &place).map(|(_, done)| done.results).unwrap_or_default() {
                    report.note(result, &place);
                }
            }
        }
    }
}

impl RosterReport {
    fn note<T>(&mut self, done: Result<T>, place: &str) -> Option<T> {
        done.map_err(|e| self.problems.push(e.context(place))).ok()
    }
}
