//! Asks for a move between namespaces, and foresees what it does to links and members. The cluster makes it (decision 0091).

use std::collections::BTreeSet;

use proto::drive::{CheckMove, DriveMount, Leaving, ListVolumes};
use proto::forwards::CheckPlaces;
use proto::links::LinkScope;
use proto::namespace::{Done, Expect, Mode, Op};
use proto::routes::{ItemRoute, ListRoutes, Reacher, RouteItem, RoutePlace};
use proto::shares::AccessRole;
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, ErrorKind, InodeId, Path, Principal, Result};

use crate::blocks::Blocks;
use crate::namespace::Namespace;

/// Whether a move ends links or memberships.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SharingLoss {
    /// They all follow.
    None,
    /// Any that exist end, and only the managers of its present folder can see them.
    Unknown,
    /// Some end, since the mover or a link's creator may not share in the new folder.
    Certain,
}

impl Namespace {
    /// Moves an entry from `source` to `target`, provided that the target matches `replace`. Files keep their versions,
    /// pins and comments. After a transient error, the move may still go on.
    pub async fn move_from(
        &self,
        blocks: &Blocks,
        (source, path, expect): (&Self, &Path, Expect),
        (target, replace): (&Path, Expect),
    ) -> Result<Done> {
        let leaving = Leaving::Entry(path.clone(), expect);
        let op = Op::MoveFrom { from: source.id(), source: leaving, target: target.clone(), replace };
        let done = match self.apply_all(Mode::Atomic, vec![op]).await {
            Err(e) if e.kind() == ErrorKind::Denied && replace == Expect::Absent => {
                Box::pin(self.hand_in(blocks, (source, path), target, e)).await?
            }
            Err(e) if e.is_transient() => return Err(e.context("the move may still go on")),
            results => results?.remove(0)?,
        };
        source.catch_up().await;
        Ok(done)
    }

    /// Somebody who may only add files here sends a file's content, and deletes their own. Otherwise `denied` stands.
    async fn hand_in(
        &self,
        blocks: &Blocks,
        (source, path): (&Self, &Path),
        target: &Path,
        denied: Error,
    ) -> Result<Done> {
        let is_blind = self.stat(&Path::root()).await.is_err_and(|e| e.kind() == ErrorKind::Denied);
        let file = if is_blind { source.stat(path).await? } else { None };
        let Some(file) = file.filter(|file| !file.is_folder()) else { return Err(denied) };
        source.check_removable(path).await?;
        let done =
            self.copy_from(blocks, (source, path, Some(file.version)), (target, Expect::Absent)).await?;
        let expect = Expect::Version(file.inode, file.version);
        let removed =
            source.apply_together(vec![Op::Remove { path: path.clone(), expect, recursive: false }]).await;
        removed
            .map(|_| done)
            .map_err(|e| e.context(format!("{path} was sent, but the original was not removed")))
    }

    /// Whether entries can move here from `source` in one command, which may be part of a batch.
    pub async fn can_take_from(&self, source: &Self) -> Result<bool> {
        let (source, target) = (source.id(), self.id());
        if source.slot() != target.slot() {
            return Ok(false);
        }
        or_none(self.cluster().ask(source.slot(), &CheckMove { source, target }).await)
    }

    /// What moving an entry here does to its links and members.
    pub async fn sharing_loss(&self, source: &Self, path: &Path) -> Result<SharingLoss> {
        if source.id() == self.id() || self.can_take_from(source).await? {
            return Ok(SharingLoss::None);
        }
        if !source.is_managed().await? {
            return Ok(SharingLoss::Unknown);
        }
        let routes = source.routes_within(path).await?;
        let manages_around = |link: &ItemRoute, (at, route): &(Path, ItemRoute)| {
            route.role == AccessRole::Manager
                && matches!(&route.who, Reacher::Member(who) if who.to_string() == link.by)
                && place_of(link).is_some_and(|place| place.is_within(at))
        };
        let links = Vec::from_iter(routes.iter().map(|(_, route)| route).filter(|route| is_link(route)));
        let outsiders = links.iter().filter(|link| !routes.iter().any(|route| manages_around(link, route)));
        let (has_links, makers) =
            (!links.is_empty(), BTreeSet::from_iter(outsiders.map(|link| link.by.clone())));
        if (has_links || routes.iter().any(|(_, route)| is_member(route))) && !self.is_managed().await? {
            return Ok(SharingLoss::Certain);
        }
        for maker in makers {
            let reasons = self.cluster().explain_access(self.id(), &Principal::parse(&maker)?).await?;
            if reasons.iter().all(|reason| reason.grant.role < AccessRole::Manager) {
                return Ok(SharingLoss::Certain);
            }
        }
        Ok(SharingLoss::None)
    }

    /// The routes in force at and below an entry that the caller may see, each with its path from there.
    async fn routes_within(&self, path: &Path) -> Result<Vec<(Path, ItemRoute)>> {
        let inode = self.stat(path).await?.ok_or_else(|| Error::missing(path))?.inode;
        let item = RouteItem { namespace: self.id(), inode };
        let request = ListRoutes { item, with_below: true, about: Vec::new() };
        let routes = or_none(self.cluster().ask(self.id().slot(), &request).await)?.routes.into_iter();
        Ok(routes
            .filter(|route| !route.is_paused)
            .filter_map(|route| Some((place_of(&route)?, route)))
            .collect())
    }

    /// Whether the caller manages this namespace.
    async fn is_managed(&self) -> Result<bool> {
        or_none(self.cluster().list_access(self.id()).await.map(|_| true))
    }

    /// Whether a device's copies of what was at some paths would reach new readers, if it sent them again.
    pub async fn are_vacated(&self, paths: &[Path]) -> Result<Vec<bool>> {
        let mut answers = Vec::new();
        for batch in paths.chunks(BATCH_OP_COUNT_MAX) {
            let request = CheckPlaces { namespace: self.id(), paths: batch.to_vec() };
            match self.cluster().ask(self.id().slot(), &request).await {
                Err(e) if e.kind() == ErrorKind::Denied => {
                    return Ok(vec![false; paths.len()]);
                }
                found => answers.extend(found?),
            }
        }
        Ok(answers)
    }

    /// For a device that would copy and delete an entry instead of moving it. `Invalid` if a shared folder at or below it
    /// would get other readers.
    pub async fn check_copyable(&self, path: &Path) -> Result<()> {
        let under = path.clone();
        let page = self
            .read(|view| ListVolumes { view, under: under.clone(), with_history: false, after: None })
            .await?;
        let kept = page.mounts.into_iter().find(|mount| mount.is_closed || mount.volume.is_none());
        if let Some(DriveMount { path, .. }) = kept {
            let text = format!("{path} is closed, or somebody else's shared folder: move it out first");
            return Err(Error::invalid(text));
        }
        match self.routes_within(path).await?.iter().any(|(_, route)| is_member(route)) {
            true => Err(Error::invalid(format!(
                "{path} is or holds a shared folder, whose members a copy would lose: move it back, and move it again \
                 once its changes are synced"
            ))),
            false => Ok(()),
        }
    }

    /// The entries that have a link which the caller may see, and whether those are all links.
    pub async fn list_linked(&self) -> Result<(BTreeSet<InodeId>, bool)> {
        let links = or_none(self.cluster().find_links(LinkScope::Namespace(self.id())).await)?;
        Ok((links.into_iter().map(|link| link.info.inode).collect(), self.is_managed().await?))
    }

    /// Fails if rights or locks would keep the caller from removing an entry. It changes nothing, since its batch ends
    /// with a change that is always refused.
    pub async fn check_removable(&self, path: &Path) -> Result<()> {
        let remove = Op::Remove { path: path.clone(), expect: Expect::Any, recursive: true };
        match self.apply_together(vec![remove.clone(), remove]).await {
            Err(e) if e.kind() != ErrorKind::NotFound => Err(e),
            _ => Ok(()),
        }
    }
}

fn is_member(route: &ItemRoute) -> bool {
    matches!(route.who, Reacher::Member(_)) && route.role != AccessRole::Owner
}

fn is_link(route: &ItemRoute) -> bool {
    matches!(route.who, Reacher::Link(_) | Reacher::Recipient(..))
}

/// A route's path from the item that was asked about; `None` if it is on a folder around that.
fn place_of(route: &ItemRoute) -> Option<Path> {
    match &route.place {
        RoutePlace::Here => Some(Path::root()),
        RoutePlace::Below(path) => Some(path.clone()),
        RoutePlace::Above(..) => None,
    }
}

/// Treats what the caller may not see or do as nothing.
fn or_none<T: Default>(result: Result<T>) -> Result<T> {
    result.or_else(|e| if e.kind() == ErrorKind::Denied { Ok(T::default()) } else { Err(e) })
}
