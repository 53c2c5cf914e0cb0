//! Requests about an organisation's rules. `access` decides what they allow (I-RULES).

use std::collections::BTreeSet;

use access::{Action, Ruling, authorize};
use net::Caller;
use proto::organisation::{
    Affiliation, FetchRules, MayPublish, OrganisationChange, OrganisationRules, RemovalCount, SetRules,
};
use proto::people::PeopleChange;
use proto::roster::PersonRecord;
use tree::namespace;
use types::limits::GATEWAY_CACHE_AGE_MAX;
use types::{Error, Principal, Result, TenantId};

use super::audit::actor;
use super::core::Metaserver;
use super::revocations::Revoker;
use super::{administrators, people};
use crate::limits::RULE_GROUP_COUNT_MAX;

pub(super) async fn fetch(
    server: &Metaserver,
    caller: &Caller,
    FetchRules(tenant): FetchRules,
) -> Result<(OrganisationRules, RemovalCount)> {
    authorize(caller.who(), Action::ViewTenant(tenant))?;
    let group = server.group(server.tenant_partition(tenant))?;
    server.read_newest(&group, move |state| namespace::fetch_rules(state, tenant)).await
}

/// Returns once no session works under the old rules.
pub(super) async fn set(
    (server, revoker, has_provider): (&Metaserver, &Revoker, bool),
    caller: &Caller,
    SetRules(tenant, rules): SetRules,
) -> Result<()> {
    authorize(caller.who(), Action::AdministerCluster)?;
    let groups = named(&rules);
    if groups.len() > RULE_GROUP_COUNT_MAX {
        return Err(Error::invalid(format!(
            "the rules can name {RULE_GROUP_COUNT_MAX} groups: nest them in one"
        )));
    }
    if rules.link_days_max == Some(0) {
        return Err(Error::invalid("links must last at least one day: to forbid them, allow them to nobody"));
    }
    let group = server.group(server.tenant_partition(tenant))?;
    let old = server.read_newest(&group, move |state| namespace::fetch_rules(state, tenant)).await?.0;
    // A group that was deleted since must not block other changes.
    let new = Vec::from_iter(groups.difference(&named(&old)).cloned());
    people::unknown(server, tenant, &new).await?.into_values().next().map_or(Ok(()), Err)?;
    if rules.is_provider_only {
        check_way_in(server, (tenant, &rules), has_provider).await?;
    }
    let concerns_buckets = old.forbids_public_buckets || rules.forbids_public_buckets;
    let (partition, change) =
        (server.tenant_partition(tenant), OrganisationChange::SetRules(tenant, Box::new(rules)));
    let changed = server.change_people(partition, actor(caller), PeopleChange::Organise(change)).await?;
    revoker.publish_revocations(partition, &changed).await?;
    if concerns_buckets {
        // Anonymous readers have no session to end.
        net::without_permit(env::time::sleep(GATEWAY_CACHE_AGE_MAX)).await?;
    }
    Ok(())
}

fn named(rules: &OrganisationRules) -> BTreeSet<Principal> {
    let groups = rules.link_makers.iter().chain(&rules.inviters).flatten().chain(&rules.exempt);
    groups.cloned().map(Principal::Group).collect()
}

async fn check_way_in(
    server: &Metaserver,
    (tenant, rules): (TenantId, &OrganisationRules),
    has_provider: bool,
) -> Result<()> {
    if !has_provider {
        return Err(Error::conflict(
            "nobody could sign in, since single sign-on is not set up: configure [sign_in] first",
        )
        .because(types::reason::no_provider()));
    }
    let gets_in = |person: PersonRecord| async move {
        let groups = people::groups_of(server, tenant, &Principal::User(person.info.login.clone())).await?;
        Ok(Ruling::of(rules, &groups).sign_in(&person, false).is_ok())
    };
    if tenant == TenantId::FIRST
        && !administrators::has_one(server, |_, _| true, gets_in).await?
        && administrators::has_one(server, |_, _| true, |_| std::future::ready(Ok(true))).await?
    {
        return Err(Error::conflict(
            "this would lock out every administrator: link one's account to the provider first, or exempt their group",
        ).because(types::reason::administrators_locked_out()));
    }
    Ok(())
}

pub(super) async fn may_publish(
    server: &Metaserver,
    caller: &Caller,
    MayPublish(login): MayPublish,
) -> Result<bool> {
    authorize(caller.who(), Action::ActAsNode)?;
    let tenant = people::tenant_of(server, &login).await?.unwrap_or(TenantId::FIRST);
    let Affiliation { groups, rules, .. } =
        people::affiliation_of(server, tenant, &Principal::User(login)).await?;
    Ok(Ruling::of(&rules, &groups).may_publish())
}
