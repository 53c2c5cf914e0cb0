//! Says who reaches an item, and by which route (I-READERS).

use std::collections::{BTreeMap, BTreeSet};

use access::{Action, Privilege, authorize};
use env::mutant::Mutant;
use net::Caller;
use proto::links::{LinkDetails, LinkScope};
use proto::routes::{Audience, ItemRoute, ListRoutes, Reacher, RouteItem, RouteList, RoutePlace};
use proto::shares::{AccessGrant, AccessList, AccessRole};
use proto::sharing::Accessor;
use raft::State;
use tree::namespace::{self, Around, ItemSurvey};
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, Millis, NamespaceId, Principal, Result, TenantId};

use super::core::Metaserver;
use super::index::check_count;
use super::link_rows::{collect_everywhere, judge};
use super::outside_routes::outside_routes;
use super::view::{controls, may, permit};
use super::{accessors, ties};

pub(super) async fn list_routes(
    server: &Metaserver,
    caller: &Caller,
    request: ListRoutes,
) -> Result<RouteList> {
    let ListRoutes { item, with_below, about } = request;
    check_count(about.len(), ACCESS_CHANGE_COUNT_MAX)?;
    let (group, now) = (server.group(server.partition_of(item.namespace))?, server.env.clock.agreed());
    let (asker, needs_control) = (caller.clone(), !about.is_empty());
    let read = move |state: &State| {
        let mut survey = visible_survey(state, &asker, (item, with_below), needs_control, now)?;
        let mut unknown = Vec::new();
        for folder in std::mem::take(&mut survey.folders) {
            match &folder.place {
                RoutePlace::Below(_) if folder.is_trashed && !knows(state, &asker, folder.id, now)? => {}
                RoutePlace::Below(path) if !knows(state, &asker, folder.id, now)? => {
                    if unknown.iter().all(|outer| !path.is_within(outer)) {
                        unknown.push(path.clone());
                    }
                }
                _ => survey.folders.push(folder),
            }
        }
        let mut lists = Vec::new();
        for folder in &survey.folders {
            let is_team = namespace::team_of(state, folder.id)?.is_some();
            let created = namespace::head(state, folder.id)?.created;
            lists.push((namespace::list_access(state, folder.id)?, (!is_team).then_some(created)));
        }
        let tenant = namespace::head(state, survey.holder)?.tenant;
        let drive = namespace::link_origins(state, survey.holder)?;
        Ok((drive, survey, unknown, lists, tenant))
    };
    let (drive, survey, unknown, lists, tenant) = server.read_newest(&group, read).await?;
    let (mut routes, mut owners) = (Vec::new(), BTreeSet::new());
    for (folder, (AccessList { owner, grants, .. }, owned)) in survey.folders.iter().zip(lists) {
        let owns = |(who, since)| AccessGrant {
            who,
            role: AccessRole::Owner,
            by: owner.clone(),
            since,
            until: None,
        };
        let owned =
            Principal::parse(&owner).ok().zip(owned).filter(|_| owners.insert(owner.clone())).map(owns);
        let grants = owned.into_iter().chain(ties::in_force(server, folder.id, grants).await?);
        routes.extend(
            grants.filter(|it| it.until.is_none_or(|until| now <= until)).map(|it| of_grant(folder, it)),
        );
    }
    routes.extend(link_routes(server, (&survey, with_below), drive).await?);
    let folders = Vec::from_iter(survey.folders.iter().map(|folder| (folder.id, folder.place.clone())));
    let file = survey.file.map(|inode| RouteItem { namespace: survey.holder, inode });
    let inode = if survey.path.is_root() { survey.folders[0].root } else { item.inode };
    let folder = (with_below && file.is_none()).then_some(RouteItem { namespace: survey.holder, inode });
    routes.extend(outside_routes(server, &folders, file, folder).await?);
    if Mutant::RouteUnlisted.is_planted() {
        routes.retain(|route| !matches!(route.place, RoutePlace::Above(..)));
    }
    routes.sort_by_key(|route| match &route.place {
        RoutePlace::Here => (0, None),
        RoutePlace::Above(..) => (1, None),
        RoutePlace::Below(path) => (2, Some(path.clone())),
    });
    let admitted = admitted(server, tenant, about, &routes).await?;
    let folder = survey.path.is_root().then_some(survey.holder);
    Ok(RouteList { routes, is_closed: survey.is_closed, unknown, admitted, folder })
}

/// Each of some people and groups with the index of each route that lets them in.
async fn admitted(
    server: &Metaserver,
    tenant: TenantId,
    about: Vec<Principal>,
    routes: &[ItemRoute],
) -> Result<Vec<(Principal, usize)>> {
    let mut held = BTreeMap::<Principal, Vec<usize>>::new();
    for (at, route) in routes.iter().enumerate() {
        let who = match &route.who {
            Reacher::Member(member) => member.clone(),
            Reacher::Recipient(login, _)
            | Reacher::BucketPolicy(_, Audience::Person(login))
            | Reacher::BucketAcl(_, Audience::Person(login))
            | Reacher::ObjectAcl(_, Audience::Person(login)) => Principal::User(login.clone()),
            _ => continue,
        };
        held.entry(who).or_default().push(at);
    }
    let accessors = match held.keys().any(|who| matches!(who, Principal::Group(_))) {
        true => accessors::look_up(server, tenant, about).await?,
        false => about.into_iter().map(|who| (who.clone(), Accessor::of(who, []))).collect(),
    };
    let mut admitted = Vec::new();
    for (who, accessor) in accessors {
        let own = accessor.principals.iter().filter_map(|(principal, _)| held.get(principal));
        admitted.extend(own.flatten().map(|at| (who.clone(), *at)));
    }
    Ok(admitted)
}

fn visible_survey(
    state: &State,
    caller: &Caller,
    (item, with_below): (RouteItem, bool),
    needs_control: bool,
    now: Millis,
) -> Result<ItemSurvey> {
    if caller.pass.as_ref().is_some_and(|pass| pass.scope.is_guest) {
        return Err(Error::denied("a guest does not see who else has access"));
    }
    let is_administrator = authorize(caller.who(), Action::AdministerCluster).is_ok();
    let require = |id, privilege| match is_administrator || controls(state, caller, id, now)? {
        true => Ok(()),
        false => permit(state, caller, id, &namespace::head(state, id)?, privilege, now)?.allowed,
    };
    require(item.namespace, Privilege::See)?;
    let survey = namespace::survey(state, item, with_below)?;
    require(survey.holder, if needs_control { Privilege::Manage } else { Privilege::See })?;
    Ok(survey)
}

/// Whether the caller may know who reaches a shared folder.
fn knows(state: &State, caller: &Caller, id: NamespaceId, now: Millis) -> Result<bool> {
    Ok(authorize(caller.who(), Action::AdministerCluster).is_ok()
        || may(state, caller, id, Privilege::See, now)?
        || controls(state, caller, id, now)?)
}

fn of_grant(folder: &Around, AccessGrant { who, role, by, since, until }: AccessGrant) -> ItemRoute {
    let (who, place) = (Reacher::Member(who), folder.place.clone());
    ItemRoute { who, role, place, namespace: folder.id, by, since, until, is_paused: folder.is_trashed }
}

/// A file's link is indexed under the namespace that it was made in, which may be any of its `drive`.
async fn link_routes(
    server: &Metaserver,
    (survey, with_below): (&ItemSurvey, bool),
    drive: Vec<NamespaceId>,
) -> Result<Vec<ItemRoute>> {
    let links = collect_everywhere(server, drive.into_iter().map(LinkScope::Namespace).collect()).await?;
    let (group, survey, now) =
        (server.group(server.partition_of(survey.holder))?, survey.clone(), server.env.clock.agreed());
    let place = move |state: &State| {
        let mut placed = Vec::new();
        for link in links.into_iter().filter(|link| link.info.expires.is_none_or(|expires| now <= expires)) {
            let folder = survey.folders.iter().find(|folder| folder.id == link.info.namespace);
            let place = match link.info.is_file {
                true => survey.place_of(state, link.info.inode)?,
                false => folder.map(|folder| (folder.id, folder.place.clone())),
            };
            let file = RouteItem { namespace: link.info.namespace, inode: link.info.inode };
            match place.filter(|(_, place)| with_below || !matches!(place, RoutePlace::Below(_))) {
                Some((id, place)) => placed.push((link, (id, place, survey.is_trashed(id)))),
                None if link.info.is_file && with_below => {
                    placed.extend(
                        survey
                            .place_in_trash(state, file)?
                            .map(|place| (link, (file.namespace, place, true))),
                    );
                }
                None => {}
            }
        }
        Ok(placed)
    };
    let (mut links, places): (Vec<_>, Vec<_>) = server.read_newest(&group, place).await?.into_iter().unzip();
    judge(server, &mut links).await?;
    let route = |(link, (namespace, place, is_trashed)): (LinkDetails, _)| ItemRoute {
        who: link
            .terms
            .recipient
            .map_or(Reacher::Link(link.info.id), |to| Reacher::Recipient(to, link.info.id)),
        role: link.info.role,
        place,
        namespace,
        by: Principal::User(link.by).to_string(),
        since: link.info.created,
        until: link.until,
        is_paused: link.is_paused || is_trashed || link.stopped_by.is_some(),
    };
    Ok(links.into_iter().zip(places).filter(|(link, _)| !link.is_lapsed).map(route).collect())
}
