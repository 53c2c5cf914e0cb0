//! Who reaches an item, and ending that.

use std::collections::{BTreeMap, BTreeSet};

use env::mutant::Mutant;
use proto::routes::{ItemRoute, ListRoutes, Reacher, RouteItem, RouteList, RoutePlace};
use proto::shares::{AccessChanged, AccessRole, ChangeAccess, ShareFolder, Told};
use types::{Error, ErrorKind, NamespaceId, Path, Principal, Result};

use crate::cluster::Cluster;
use crate::namespace::Namespace;

/// What has come of [`Cluster::end_routes`].
#[derive(Clone, Debug, Default)]
pub struct RoutesEnded {
    /// The routes that no longer exist.
    pub ended: Vec<ItemRoute>,
    /// Each named principal with a route that still lets them in. If nobody was named, all routes of others.
    pub remaining: Vec<(Option<Principal>, ItemRoute)>,
    /// The closed folders below the item whose routes the caller may not see.
    pub unknown: Vec<Path>,
    /// The item is a shared folder.
    pub is_folder: bool,
    /// The outcome of propagating the revocations.
    pub told: Told,
}

impl Namespace {
    /// The item at a path, which may lead through shared folders. It need not open.
    pub async fn item_at(self: &std::sync::Arc<Self>, path: &Path) -> Result<RouteItem> {
        let (volume, inner) =
            if path.is_root() { (self.clone(), Path::root()) } else { self.follow_to_entry(path).await? };
        let entry = volume.stat(&inner).await?.ok_or_else(|| Error::missing(&path))?;
        Ok(match entry.mount().filter(|id| id.slot() != volume.id().slot()) {
            Some(id) => {
                RouteItem { namespace: id, inode: volume.for_namespace(id).fetch_namespace().await?.root }
            }
            None => RouteItem { namespace: volume.id(), inode: entry.inode },
        })
    }
}

impl Cluster {
    /// Grants access to a folder, and closes it or opens its past with that.
    pub async fn share_folder(&self, request: ShareFolder) -> Result<AccessChanged> {
        self.change(request.change.namespace.slot(), &request).await
    }

    /// Lists who reaches an item, and perhaps what is inside it.
    pub async fn list_routes(&self, item: RouteItem, with_below: bool) -> Result<RouteList> {
        self.ask(item.namespace.slot(), &ListRoutes { item, with_below, about: Vec::new() }).await
    }

    /// Ends the routes at and below an item that are `who`'s own. Without any names it ends all, but for those of `me`.
    pub async fn end_routes(
        &self,
        item: RouteItem,
        who: Vec<Principal>,
        me: &Principal,
    ) -> Result<RoutesEnded> {
        // Naming anybody has it refused unless the caller manages the item.
        let question = |about| ListRoutes { item, with_below: true, about };
        let is_leaving = who == [me.clone()];
        let before = self
            .ask(item.namespace.slot(), &question(Vec::from_iter((!is_leaving).then(|| me.clone()))))
            .await?;
        let (question, who) = (question(who.clone()), BTreeSet::from_iter(who));
        let is_meant = |route: &ItemRoute| match &route.who {
            _ if route.role == AccessRole::Owner => false,
            Reacher::Member(member) if who.is_empty() => member != me,
            Reacher::Member(member) => who.contains(member),
            Reacher::Recipient(login, _) if !who.is_empty() => who.contains(&Principal::User(login.clone())),
            // It tells its maker of changes, and ends with their right.
            Reacher::Webhook(_) => false,
            _ => who.is_empty(),
        };
        let is_inside = |route: &ItemRoute| match route.place {
            RoutePlace::Here => true,
            RoutePlace::Above(..) => false,
            RoutePlace::Below(_) => !Mutant::UnshareOneRoute.is_planted(),
        };
        let (mut outcome, mut members) =
            (RoutesEnded::default(), BTreeMap::<NamespaceId, Vec<ItemRoute>>::new());
        for route in before.routes.into_iter().filter(|route| is_meant(route) && is_inside(route)) {
            if matches!(route.who, Reacher::Member(_)) {
                members.entry(route.namespace).or_default().push(route);
            } else if unless_denied(self.end_route(&route).await)?.is_some() {
                outcome.ended.push(route);
            }
        }
        // The caller may manage the inner folders through the outer one.
        let mut members = Vec::from_iter(members);
        members.sort_by_key(|(_, routes)| std::cmp::Reverse(routes[0].place.clone()));
        for (namespace, routes) in members {
            if let Some(told) = unless_denied(self.revoke(namespace, &routes).await)? {
                outcome.told = Told { connections: outcome.told.connections + told.connections, ..told };
                outcome.ended.extend(routes);
            }
        }
        outcome.is_folder = before.folder.is_some();
        // A caller who has ended their own access sees no more.
        let Some(after) = unless_denied(self.ask(item.namespace.slot(), &question).await)? else {
            return Ok(outcome);
        };
        outcome.remaining = match who.is_empty() {
            true => after.routes.into_iter().filter(is_meant).map(|route| (None, route)).collect(),
            false => {
                after.admitted.into_iter().map(|(who, at)| (Some(who), after.routes[at].clone())).collect()
            }
        };
        Ok(RoutesEnded { unknown: after.unknown, ..outcome })
    }

    async fn revoke(&self, namespace: NamespaceId, routes: &[ItemRoute]) -> Result<Told> {
        let revocation = |route: &ItemRoute| match &route.who {
            Reacher::Member(who) => Some((who.clone(), None)),
            _ => None,
        };
        let changes = routes.iter().filter_map(revocation).collect();
        let change =
            ChangeAccess { namespace, changes, valid_ms: None, partly: false, message: String::new() };
        let changed = self.change_access(change).await?;
        changed.results.into_iter().collect::<Result<()>>().map(|()| changed.told)
    }

    /// Ends a route that is no grant.
    async fn end_route(&self, route: &ItemRoute) -> Result<()> {
        match (&route.who, Principal::parse(&route.by)) {
            (Reacher::Recipient(_, id) | Reacher::Link(id), Ok(Principal::User(maker))) => {
                self.remove_device(&maker, Some(*id)).await.map(drop)
            }
            _ => Err(Error::denied("this route is ended where it was made")),
        }
    }
}

fn unless_denied<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(e) if e.kind() == ErrorKind::Denied => Ok(None),
        result => result.map(Some),
    }
}
