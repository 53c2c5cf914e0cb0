//! Ties what a team's member is given inside its folder to that membership, so that leaving ends it all (I-READERS).

use std::collections::{BTreeMap, BTreeSet};

use access::{Action, authorize};
use net::Caller;
use proto::audit::Actor;
use proto::links::LinkScope;
use proto::people::PeopleChange;
use proto::routes::{RouteItem, RoutePlace};
use proto::shares::AccessGrant;
use proto::sharing::{FoundTeam, NameFolder, SharingChange, TieShare};
use raft::State;
use tree::namespace::{self, ReachJudge};
use types::{InodeId, Login, Millis, NamespaceId, Principal, Result, TenantId};

use super::accessors;
use super::core::Metaserver;
use super::link_rows::collect_everywhere;
use crate::push::Audience;

/// The ties of a shared folder's grants, around a change of them.
#[derive(Debug, Default)]
pub(super) struct Ties {
    root: InodeId,
    /// Those who are no members, and so hold their new grant for itself.
    loosened: Vec<Login>,
}

impl Ties {
    /// Call it before these people get a grant. It ties those of members, and removes any that has ended.
    pub(super) async fn prepare(
        server: &Metaserver,
        (id, tenant): (NamespaceId, TenantId),
        people: Vec<Login>,
    ) -> Result<Self> {
        let group = server.group(server.partition_of(id))?;
        let read = move |state: &State| {
            let root = namespace::fetch_namespace(state, id)?.root;
            Ok((
                root,
                namespace::team_of(state, id)?.filter(|team| *team != id),
                namespace::tied_to(state, root)?,
            ))
        };
        let (root, team, tied) = server.read(&group, read).await?;
        let tied = BTreeSet::from_iter(tied);
        let asked = people.into_iter().filter(|login| team.is_some() || tied.contains(login));
        let (found, now) = (
            accessors::look_up(server, tenant, asked.map(Principal::User)).await?,
            server.env.clock.agreed(),
        );
        if found.is_empty() {
            return Ok(Self::default());
        }
        let judge = move |state: &State| {
            let (mut ended, mut members, mut others) = (Vec::new(), Vec::new(), Vec::new());
            for (who, accessor) in found {
                let (Principal::User(login), reach) =
                    (who.clone(), ReachJudge { state, who: &accessor, now })
                else {
                    continue;
                };
                let held =
                    reach.grants(id)?.into_iter().find(|grant| grant.who == who).map(|grant| grant.since);
                if held.is_none() && tied.contains(&login) {
                    ended.push((who, None));
                }
                let joined = team.map_or(Ok(None), |team| reach.membership(team))?;
                // What somebody was given before they joined is not theirs as a member.
                match joined.is_some() && (held.is_none() || tied.contains(&login)) {
                    true => members.push(login),
                    false => others.extend(tied.contains(&login).then_some(login)),
                }
            }
            Ok((ended, members, others))
        };
        let (changes, members, loosened) = server.read_newest(&group, judge).await?;
        if !changes.is_empty() {
            let remove = PeopleChange::ChangeAccess { namespace: id, changes, until: None, partly: true };
            server.change_people(group.id(), own_actor(server), remove).await?;
        }
        tie(server, root, team, members).await?;
        Ok(Self { root, loosened })
    }

    /// Call it once they have it.
    pub(super) async fn finish(self, server: &Metaserver) -> Result<()> {
        tie(server, self.root, None, self.loosened).await
    }
}

/// The grants of a namespace that have not ended with a membership.
pub(super) async fn in_force(
    server: &Metaserver,
    id: NamespaceId,
    mut grants: Vec<AccessGrant>,
) -> Result<Vec<AccessGrant>> {
    let ended = ended_in(server, id).await?;
    grants.retain(|grant| !ended.contains(&grant.who));
    Ok(grants)
}

/// Everyone who has access to a folder.
pub(super) async fn audience(server: &Metaserver, folder: NamespaceId) -> Result<Audience> {
    let (group, mut ended) = (server.group(server.partition_of(folder))?, BTreeSet::new());
    let above = server.read_newest(&group, move |state| namespace::namespaces_above(state, folder)).await?;
    for id in above.into_iter().chain([folder]) {
        ended.extend(ended_in(server, id).await?.into_iter().map(|who| (id, who)));
    }
    server.read(&group, move |state| Audience::read(state, folder, &ended)).await
}

/// Those whose grant on a namespace has ended with a membership.
async fn ended_in(server: &Metaserver, id: NamespaceId) -> Result<BTreeSet<Principal>> {
    let group = server.group(server.partition_of(id))?;
    let read = move |state: &State| {
        let root = namespace::fetch_namespace(state, id)?.root;
        Ok((namespace::head(state, id)?.tenant, namespace::tied_to(state, root)?))
    };
    let (tenant, tied) = server.read(&group, read).await?;
    if tied.is_empty() {
        return Ok(BTreeSet::new());
    }
    let (found, now) = (
        accessors::look_up(server, tenant, tied.into_iter().map(Principal::User)).await?,
        server.env.clock.agreed(),
    );
    let ended = move |state: &State| {
        let mut ended = BTreeSet::new();
        for (who, accessor) in found {
            if (ReachJudge { state, who: &accessor, now }).grants(id)?.iter().all(|grant| grant.who != who) {
                ended.insert(who);
            }
        }
        Ok(ended)
    };
    server.read(&group, ended).await
}

pub(super) async fn tie_share(
    server: &Metaserver,
    caller: &Caller,
    TieShare(item, login): TieShare,
) -> Result<()> {
    authorize(caller.who(), Action::ActAsNode)?;
    let read = move |state: &State| {
        let id = namespace::holder_of(state, item.inode)?.unwrap_or(item.namespace);
        Ok((
            namespace::team_of(state, id)?,
            namespace::head(state, id)?.tenant,
            namespace::tied_to(state, item.inode)?,
        ))
    };
    let (team, tenant, tied) =
        server.read_newest(&server.group(server.partition_of(item.namespace))?, read).await?;
    let is_member = match team {
        Some(team) => !memberships(server, (team, tenant), [login.clone()]).await?.is_empty(),
        None => false,
    };
    match is_member || tied.contains(&login) {
        true => tie(server, item.inode, team.filter(|_| is_member), vec![login]).await,
        false => Ok(()),
    }
}

pub(super) async fn name_folder(server: &Metaserver, caller: &Caller, request: NameFolder) -> Result<()> {
    authorize(caller.who(), Action::ActAsNode)?;
    change(server, SharingChange::Name(request)).await
}

/// It does nothing to a folder that is known as that team's already, so it can be repeated.
pub(super) async fn found_team(server: &Metaserver, caller: &Caller, request: FoundTeam) -> Result<()> {
    authorize(caller.who(), Action::ActAsNode)?;
    let (team, owner) = (request.folder, Principal::User(request.team.clone()).to_string());
    let group = server.group(server.partition_of(team))?;
    let read = move |state: &State| {
        let head = namespace::head(state, team)?;
        if head.owner != owner || namespace::team_of(state, team)? == Some(team) {
            return Ok(None);
        }
        let top = RouteItem { namespace: team, inode: namespace::fetch_namespace(state, team)?.root };
        Ok(Some((head.tenant, namespace::survey(state, top, true)?, namespace::link_origins(state, team)?)))
    };
    let Some((tenant, survey, drive)) = server.read_newest(&group, read).await? else { return Ok(()) };
    let links = collect_everywhere(server, drive.into_iter().map(LinkScope::Namespace).collect()).await?;
    let read = move |state: &State| {
        let mut given = Vec::new();
        for folder in survey.folders.iter().filter(|folder| matches!(folder.place, RoutePlace::Below(_))) {
            for grant in namespace::list_access(state, folder.id)?.grants {
                let Principal::User(login) = grant.who else { continue };
                given.push((folder.root, login, grant.since));
            }
        }
        for link in links {
            if let Some(login) = link.terms.recipient
                && survey.place_of(state, link.info.inode)?.is_some()
            {
                given.push((link.info.inode, login, link.info.created));
            }
        }
        Ok(given)
    };
    let given = server.read_newest(&group, read).await?;
    let joined =
        memberships(server, (team, tenant), Vec::from_iter(given.iter().map(|(_, login, _)| login.clone())))
            .await?;
    let mut by_item = BTreeMap::<InodeId, Vec<Login>>::new();
    for (item, login, since) in given {
        if joined.get(&login).is_some_and(|joined| *joined <= since) {
            by_item.entry(item).or_default().push(login);
        }
    }
    for (item, people) in by_item {
        tie(server, item, Some(team), people).await?;
    }
    change(server, SharingChange::FoundTeam(request)).await
}

/// Since when those of some people who are members of a team have been.
async fn memberships(
    server: &Metaserver,
    (team, tenant): (NamespaceId, TenantId),
    people: impl IntoIterator<Item = Login>,
) -> Result<BTreeMap<Login, Millis>> {
    let people = Vec::from_iter(people.into_iter().map(Principal::User));
    let (found, now) = (accessors::look_up(server, tenant, people).await?, server.env.clock.agreed());
    let read = move |state: &State| {
        let mut members = BTreeMap::new();
        for (who, accessor) in found {
            let Principal::User(login) = who else { continue };
            members.extend(
                ReachJudge { state, who: &accessor, now }.membership(team)?.map(|since| (login, since)),
            );
        }
        Ok(members)
    };
    server.read_newest(&server.group(server.partition_of(team))?, read).await
}

async fn tie(
    server: &Metaserver,
    item: InodeId,
    team: Option<NamespaceId>,
    people: Vec<Login>,
) -> Result<()> {
    if people.is_empty() { Ok(()) } else { change(server, SharingChange::Tie { item, team, people }).await }
}

async fn change(server: &Metaserver, change: SharingChange) -> Result<()> {
    let partition = server.map().tree_partition(change.slot());
    server.change_people(partition, own_actor(server), PeopleChange::Sharing(change)).await.map(drop)
}

fn own_actor(server: &Metaserver) -> Actor {
    Actor { who: format!("node/{}", server.node), from: None }
}
