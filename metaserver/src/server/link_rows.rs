//! Reads links where they are stored, and finds out which of them still work.

use std::collections::{BTreeMap, BTreeSet};

use access::Ruling;
use net::Caller;
use proto::accounts::DeviceToken;
use proto::links::{CollectLinks, LinkDetails, LinkInfo, LinkScope, TenureQuestion};
use proto::map::PartitionKind;
use proto::organisation::Affiliation;
use raft::State;
use tree::namespace::{self, LinkTermsRow};
use types::{Login, PartitionId, Principal, Result};

use super::core::Metaserver;
use super::people;
use super::tenure::{has_lapsed, link_ended, tenures};
use crate::limits::{FOUND_LINK_COUNT_MAX, LINK_MAKER_IN_FLIGHT_MAX};

pub(super) async fn collect(
    server: &Metaserver,
    partition: PartitionId,
    scopes: Vec<LinkScope>,
) -> Result<Vec<LinkDetails>> {
    let read = move |state: &State| {
        let links = namespace::collect_links(state, &scopes)?;
        let pauses = links.iter().map(|(info, ..)| namespace::is_link_paused(state, info.id));
        let pauses = pauses.collect::<Result<Vec<bool>>>()?;
        Ok(Vec::from_iter(links.into_iter().zip(pauses)))
    };
    let describe = |((info, by, more), is_paused): ((LinkInfo, Login, Option<LinkTermsRow>), bool)| {
        let granted = more.as_ref().map(|more| more.granted);
        let LinkTermsRow { terms, salt, .. } = more.unwrap_or_default();
        let token = salt.map(|salt| DeviceToken { id: info.id, secret: server.secret.link_secret(salt) });
        let until = info.expires;
        LinkDetails { info, by, terms, token, granted, is_lapsed: false, is_paused, stopped_by: None, until }
    };
    Ok(server.read_newest(&server.tree_group(partition)?, read).await?.into_iter().map(describe).collect())
}

/// Links are stored with their creators, who may be in any partition.
pub(super) async fn collect_everywhere(
    server: &Metaserver,
    scopes: Vec<LinkScope>,
) -> Result<Vec<LinkDetails>> {
    let partitions = Vec::from_iter(server.map().of_kind(PartitionKind::Tree));
    let ask = async |partition| {
        server.ask_partition(partition, &CollectLinks { partition, scopes: scopes.clone() }).await
    };
    let found = futures::future::try_join_all(partitions.into_iter().map(ask)).await?;
    // A slot that moves meanwhile may answer twice.
    let links = BTreeMap::from_iter(found.into_iter().flatten().map(|link| (link.info.id, link)));
    Ok(links.into_values().take(FOUND_LINK_COUNT_MAX).collect())
}

/// Refuses the session of a link that has lapsed. A move or a restore can do that, and revokes no session.
pub(super) async fn refuse_lapsed(server: &Metaserver, caller: &Caller) -> Result<()> {
    let Some(pass) = caller.pass.as_ref().filter(|pass| pass.bounds.opened.is_some()) else { return Ok(()) };
    let partition = server.map().tree_partition(pass.device.slot());
    let question = CollectLinks { partition, scopes: vec![LinkScope::Id(pass.device)] };
    let mut links = server.ask_partition(partition, &question).await?;
    mark_lapsed(server, &mut links).await?;
    if links.first().is_none_or(|link| link.is_lapsed) { Err(link_ended()) } else { Ok(()) }
}

async fn mark_lapsed(server: &Metaserver, links: &mut [LinkDetails]) -> Result<()> {
    let since = tenures(server, links.iter().map(TenureQuestion::from).collect()).await?;
    links.iter_mut().zip(since).for_each(|(link, since)| link.is_lapsed = has_lapsed(link.granted, since));
    Ok(())
}

/// Sets `is_lapsed`, and what the rules say: `stopped_by` and `until`.
pub(super) async fn judge(server: &Metaserver, links: &mut [LinkDetails]) -> Result<()> {
    mark_lapsed(server, links).await?;
    let is_ruled = |link: &LinkDetails| !link.is_lapsed && link.kind().is_public();
    let makers = BTreeSet::from_iter(links.iter().filter(|link| is_ruled(link)).map(|link| link.by.clone()));
    let (makers, mut known) = (Vec::from_iter(makers), BTreeMap::<Login, Affiliation>::new());
    for part in makers.chunks(LINK_MAKER_IN_FLIGHT_MAX) {
        let asked = Vec::from_iter(part.iter().map(|login| affiliation(server, login.clone())));
        known.extend(futures::future::try_join_all(asked).await?);
    }
    let now = server.env.clock.agreed();
    for link in links.iter_mut() {
        if let Some(found) = known.get(&link.by).filter(|_| is_ruled(link)) {
            (link.stopped_by, link.until) =
                Ruling::of(&found.rules, &found.groups).judge_link((&link.info).into(), now);
        }
    }
    Ok(())
}

async fn affiliation(server: &Metaserver, login: Login) -> Result<(Login, Affiliation)> {
    let Some(tenant) = people::tenant_of(server, &login).await? else {
        return Ok((login, Affiliation::default()));
    };
    let found = people::affiliation_of(server, tenant, &Principal::User(login.clone())).await?;
    Ok((login, found))
}
