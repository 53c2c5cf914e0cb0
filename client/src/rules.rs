//! An organisation's rules, and what a change of them would stop.

use std::collections::{BTreeMap, BTreeSet};

use access::{Acl, Policy, Ruling};
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::accounts::AccountState;
use proto::groups::group_slot;
use proto::links::LinkDetails;
use proto::organisation::{FetchRules, OrganisationRules, RemovalCount, SetRules};
use proto::roster::{AccountKind, PeopleFilter};
use types::{Error, ErrorKind, GroupName, Login, Millis, NamespaceName, Principal, Result, TenantId};

use crate::cluster::Cluster;
use crate::limits::PREVIEW_IN_FLIGHT_MAX;
use crate::teams::Belongings;

/// What new rules would stop, reopen or change, beyond what the present ones do.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RulePreview {
    /// The public links that would stop at once.
    pub stopped_links: Vec<LinkDetails>,
    /// Those that would end sooner.
    pub shortened_links: Vec<LinkDetails>,
    /// Those that a rule has stopped, and that would work again.
    pub reopened_links: Vec<LinkDetails>,
    /// Those that would end later.
    pub lengthened_links: Vec<LinkDetails>,
    /// Whose devices would stop until they set up an authenticator.
    pub without_codes: Vec<Login>,
    /// Whose devices would stop until they sign in through the provider.
    pub without_provider: Vec<Login>,
    /// Who could no longer invite guests.
    pub former_inviters: Vec<Login>,
    /// Whose buckets could no longer be public, if they have any.
    pub former_publishers: Vec<Login>,
    /// Whose buckets could be public again.
    pub new_publishers: Vec<Login>,
    /// Whose quota would change.
    pub with_other_quota: Vec<Login>,
}

impl Cluster {
    /// A tenant's rules, and what its directories have removed lately.
    pub async fn fetch_rules(&self, tenant: TenantId) -> Result<(OrganisationRules, RemovalCount)> {
        self.ask(group_slot(tenant), &FetchRules(tenant)).await
    }

    /// Replaces the rules that were fetched. It returns once they hold everywhere. Administrators only.
    pub async fn set_rules(&self, tenant: TenantId, rules: OrganisationRules) -> Result<()> {
        self.change(group_slot(tenant), &SetRules(tenant, rules)).await
    }

    /// Whether the public links of somebody in these groups need a password, and how many days they last at most.
    pub async fn link_demands(&self, tenant: TenantId, groups: &[GroupName]) -> Result<(bool, Option<u32>)> {
        let rules = self.fetch_rules(tenant).await?.0;
        let ruling = Ruling::of(&rules, groups);
        Ok((ruling.needs_link_password(), ruling.link_days_max()))
    }

    /// Asks the rules' own judge about every account and link. Administrators only.
    pub async fn preview_rules(&self, tenant: TenantId, new: &OrganisationRules) -> Result<RulePreview> {
        let (old, now) = (self.fetch_rules(tenant).await?.0, self.env.clock.wall());
        let named = |rules: &OrganisationRules| {
            Vec::from_iter(
                rules.link_makers.iter().chain(&rules.inviters).flatten().chain(&rules.exempt).cloned(),
            )
        };
        let groups = self.groups_by_person(tenant, [named(&old), named(new)].concat()).await?;
        let rulings = |login: &Login| {
            let groups = groups.get(login).map_or(&[][..], Vec::as_slice);
            (Ruling::of(&old, groups), Ruling::of(new, groups))
        };
        let (mut preview, mut people) =
            (RulePreview::default(), self.list_people(&PeopleFilter::default()).await?);
        people.retain(|person| person.info.tenant == tenant && person.info.state == AccountState::Active);
        for person in &people {
            let ((old, new), is_member) = (rulings(&person.info.login), !person.is_guest);
            let is_person = person.profile.kind == AccountKind::Person;
            let has_buckets = is_member && person.profile.kind != AccountKind::Team;
            let lists = [
                (
                    &mut preview.without_codes,
                    new.needs_codes(person) && !old.needs_codes(person) && !person.info.has_codes,
                ),
                (
                    &mut preview.without_provider,
                    new.sign_in(person, false).is_err() && old.sign_in(person, false).is_ok(),
                ),
                (
                    &mut preview.former_inviters,
                    is_person && is_member && new.invite().is_err() && old.invite().is_ok(),
                ),
                (&mut preview.former_publishers, has_buckets && !new.may_publish() && old.may_publish()),
                (&mut preview.new_publishers, has_buckets && new.may_publish() && !old.may_publish()),
                (&mut preview.with_other_quota, new.quota(person) != old.quota(person)),
            ];
            lists
                .into_iter()
                .filter(|(_, is_in)| *is_in)
                .for_each(|(list, _)| list.push(person.info.login.clone()));
        }
        let active = BTreeSet::from_iter(people.iter().map(|person| &person.info.login));
        for link in self.list_all_links().await? {
            if link.is_lapsed || !link.kind().is_public() || !active.contains(&link.by) {
                continue;
            }
            let (old, new) = rulings(&link.by);
            // `None` for a link that does not work.
            let end_by = |ruling: Ruling<'_>| {
                let end = ruling.link_end((&link.info).into(), now).ok()?.unwrap_or(Millis(u64::MAX));
                (now <= end).then_some(end)
            };
            match (end_by(old), end_by(new)) {
                (Some(_), None) => preview.stopped_links.push(link),
                (None, Some(_)) => preview.reopened_links.push(link),
                (Some(before), Some(after)) if after < before => preview.shortened_links.push(link),
                (Some(before), Some(after)) if after > before => preview.lengthened_links.push(link),
                _ => {}
            }
        }
        Ok(preview)
    }

    /// Those of some owners' buckets whose policy or ACL is public. `reader` must be allowed to read their settings.
    pub async fn list_public_buckets(
        &self,
        reader: &Cluster,
        owners: &[Login],
    ) -> Result<Vec<NamespaceName>> {
        let (asked, mut found) =
            (Vec::from_iter(owners.iter().map(|login| self.list_belongings(login))), Vec::new());
        let all: Vec<Belongings> = stream::iter(asked).buffered(PREVIEW_IN_FLIGHT_MAX).try_collect().await?;
        for name in Vec::from_iter(
            all.iter().flat_map(|it| &it.owned).filter_map(|it| NamespaceName::parse(&it.name).ok()),
        ) {
            let settings = match reader.fetch_bucket(&name).await {
                Err(e) if e.is_transient() => return Err(e),
                bucket => bucket.map(|bucket| bucket.objects.settings).unwrap_or_default(),
            };
            let text = |name: &str| settings.get(name).map(|text| String::from_utf8_lossy(text));
            let is_public = text("policy")
                .is_some_and(|text| Policy::parse(&text).is_ok_and(|policy| policy.is_public()))
                || text("acl").is_some_and(|text| text.parse().is_ok_and(|acl: Acl| acl.is_public()));
            found.extend(is_public.then_some(name));
        }
        Ok(found)
    }

    /// Which of some groups each of their direct and indirect members is in. Administrators only.
    pub async fn groups_by_person(
        &self,
        tenant: TenantId,
        groups: Vec<GroupName>,
    ) -> Result<BTreeMap<Login, Vec<GroupName>>> {
        let expand = |top: GroupName| async move {
            let (mut seen, mut waiting) = (BTreeSet::new(), vec![top.clone()]);
            while let Some(group) = waiting.pop() {
                let members = match self.list_members(tenant, &group).await {
                    Err(e) if e.kind() == ErrorKind::NotFound => continue,
                    members => members?,
                };
                for member in members.into_iter().filter(|member| seen.insert(member.who.clone())) {
                    waiting.extend(if let Principal::Group(below) = member.who { Some(below) } else { None });
                }
            }
            Ok::<_, Error>((top, seen))
        };
        let asked = Vec::from_iter(BTreeSet::from_iter(groups).into_iter().map(expand));
        let (all, mut found): (Vec<_>, BTreeMap<_, Vec<_>>) =
            (stream::iter(asked).buffered(PREVIEW_IN_FLIGHT_MAX).try_collect().await?, BTreeMap::new());
        for (group, members) in all {
            for login in proto::groups::logins(&Vec::from_iter(members)) {
                found.entry(login.clone()).or_default().push(group.clone());
            }
        }
        Ok(found)
    }
}
