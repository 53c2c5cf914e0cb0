//! What a move by copying takes along: the entries, also those in shared folders, and their members and links.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::drive::ListVolumes;
use proto::forwards::FollowFolder;
use proto::links::{LinkDetails, LinkEdit, LinkScope};
use proto::namespace::{Contents, DirRef, Entry};
use proto::shares::{AccessGrant, AccessRole, ChangeAccess};
use types::{Error, ErrorKind, InodeId, NamespaceId, Path, Principal, Result};

use crate::cluster::Cluster;
use crate::listing::list_tree;
use crate::namespace::Namespace;

/// An entry where it is now.
#[derive(Clone, Debug)]
pub struct Piece {
    pub volume: Arc<Namespace>,
    pub path: Path,
    pub entry: Entry,
}

/// A shared folder among the entries.
#[derive(Debug)]
struct Folder {
    id: NamespaceId,
    below: Path,
    grants: Vec<AccessGrant>,
}

/// A file or folder that is about to be moved. All its paths start at that entry.
#[derive(Debug)]
pub struct Cargo {
    pub top: Entry,
    pub pieces: BTreeMap<Path, Piece>,
    /// The totals of each part before it was listed.
    totals: Vec<(Arc<Namespace>, Path, Option<Contents>)>,
    folders: Vec<Folder>,
    links: Vec<(LinkDetails, Path)>,
    /// The ids in each namespace. A shared folder has two: its mount's and its root's.
    ids: BTreeMap<NamespaceId, Vec<(InodeId, Path)>>,
}

impl Cargo {
    pub async fn survey(source: &Namespace, top: &Path) -> Result<Self> {
        let source = Arc::new(source.for_namespace(source.id()));
        let missing = || Error::missing(&top);
        let entry = source.stat(top).await?.ok_or_else(missing)?;
        let (pieces, totals, folders, links, ids) = Default::default();
        let mut cargo = Self { top: entry, pieces, totals, folders, links, ids };
        let mut parts = vec![(source.clone(), top.clone(), Path::root())];
        while let Some((volume, start, above)) = parts.pop() {
            cargo.totals.push((
                volume.clone(),
                start.clone(),
                volume.describe(&start).await?.ok_or_else(missing)?.contents,
            ));
            for (path, entry) in list_tree(&volume, &start).await? {
                let below = above.concat(&path.below(&start).ok_or_else(missing)?)?;
                if let Some(id) = entry.mount() {
                    let grants = members_of(&volume, (&path, id), &top.concat(&below)?).await?;
                    cargo.folders.push(Folder { id, below: below.clone(), grants });
                    parts.push((Arc::new(volume.for_namespace(id)), Path::root(), below.clone()));
                }
                cargo.ids.entry(volume.id()).or_default().push((entry.inode, below.clone()));
                // A shared folder's attributes are its mount's.
                cargo.pieces.entry(below).or_insert(Piece { volume: volume.clone(), path, entry });
            }
        }
        let scope = match cargo.top.is_folder() {
            true => LinkScope::Namespace(source.id()),
            false => LinkScope::Item(source.id(), cargo.top.inode),
        };
        let files = BTreeMap::from_iter(cargo.pieces.iter().map(|(below, piece)| (piece.entry.inode, below)));
        for link in or_none(source.cluster().find_links(scope).await)? {
            let folder = cargo
                .folders
                .iter()
                .find(|folder| folder.id == link.info.namespace)
                .map(|folder| &folder.below);
            let below = if link.info.is_file { files.get(&link.info.inode).copied() } else { folder };
            cargo.links.extend(below.map(|below| (link, below.clone())));
        }
        Ok(cargo)
    }

    pub async fn has_changed(&self) -> Result<bool> {
        for (volume, path, before) in &self.totals {
            if volume.describe(path).await?.and_then(|now| now.contents) != *before {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether anybody reaches a part of it by a link, or as that part's member.
    pub fn is_shared(&self) -> bool {
        self.links.iter().any(|(link, _)| !link.is_lapsed)
            || self.folders.iter().any(|folder| !folder.grants.is_empty())
    }

    /// Whether the creator of each link will manage its target in a destination that the caller manages.
    pub async fn do_links_follow(&self, destination: &Namespace) -> Result<bool> {
        let manages = |grant: &AccessGrant| grant.role >= AccessRole::Manager;
        let mut creators = BTreeSet::new();
        for (link, below) in self.links.iter().filter(|(link, _)| !link.is_lapsed) {
            let who = Principal::User(link.by.clone());
            let around = self.folders.iter().filter(|folder| below.is_within(&folder.below));
            if !around.flat_map(|folder| &folder.grants).any(|grant| grant.who == who && manages(grant)) {
                creators.insert(who);
            }
        }
        for who in creators {
            let reasons = destination.cluster().explain_access(destination.id(), &who).await?;
            if !reasons.iter().any(|reason| manages(&reason.grant)) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Lets addresses, marks and mentions lead to the copies once the originals are gone.
    pub async fn forward(&self, cluster: &Cluster, copies: &BTreeMap<Path, InodeId>) -> Result<()> {
        for (namespace, ids) in &self.ids {
            let pairs = ids.iter().filter_map(|(id, below)| Some((*id, *copies.get(below)?))).collect();
            cluster.forward_items(*namespace, pairs).await?;
        }
        Ok(())
    }

    /// Gives the copy the members and links of the original, as far as the caller may share there. A failure stops
    /// nothing else, and the first one is returned.
    pub async fn share_again(&self, destination: &Namespace, top: &Path) -> Result<()> {
        let destination = Arc::new(destination.for_namespace(destination.id()));
        let (cluster, mut outcome) = (destination.cluster(), Ok(()));
        let has_link = |folder: &Folder| self.links.iter().any(|(_, below)| *below == folder.below);
        for folder in self.folders.iter().filter(|folder| !folder.grants.is_empty() || has_link(folder)) {
            let path = top.concat(&folder.below)?;
            let shared = share_folder(&destination, &path, folder).await;
            let remedy = format!("check who has access to {path}, and have those who miss it add it again");
            outcome = outcome.and(shared.map_err(|e| e.context(remedy)));
        }
        for (link, below) in &self.links {
            let path = top.concat(below)?;
            let retarget = async {
                let target = Some(target_at(&destination, &path, link.info.is_file).await?);
                cluster.change_link(link.info.id, LinkEdit { target, ..LinkEdit::default() }).await.map(drop)
            };
            outcome = outcome.and(match retarget.await {
                // It was revoked meanwhile.
                Err(e) if e.kind() == ErrorKind::NotFound => Ok(()),
                done => or_none(done).map_err(|e| e.context(format!("make a new link to {path}"))),
            });
        }
        outcome
    }
}

async fn share_folder(destination: &Arc<Namespace>, path: &Path, original: &Folder) -> Result<()> {
    let (cluster, shared) = (destination.cluster(), destination.share(DirRef::Path(path.clone())).await);
    let Some(namespace) = or_none(shared.map(Some))? else { return Ok(()) };
    let now = cluster.env.clock.wall();
    for run in original.grants.chunk_by(|a, b| a.until == b.until) {
        let changes = run.iter().map(|grant| (grant.who.clone(), Some(grant.role))).collect();
        let valid_ms = run[0].until.map(|until| until.since(now));
        cluster
            .change_access(ChangeAccess {
                namespace,
                changes,
                valid_ms,
                partly: true,
                message: String::new(),
            })
            .await?;
    }
    remount(cluster, FollowFolder { old: original.id, new: namespace, after: None }).await
}

/// Where the cluster cannot or may not do this, members add the folder again.
async fn remount(cluster: &Cluster, mut request: FollowFolder) -> Result<()> {
    loop {
        match cluster.ask(request.old.slot(), &request).await {
            Ok(next) if next > request.after => request.after = next,
            Err(e) if e.is_transient() => return Err(e),
            _ => return Ok(()),
        }
    }
}

/// The grants on a shared folder that is nested at a path, if the caller may see them. Refuses any other mount.
async fn members_of(
    volume: &Namespace,
    (path, id): (&Path, NamespaceId),
    shown: &Path,
) -> Result<Vec<AccessGrant>> {
    let refusal =
        |what| Error::invalid(format!("{shown} {what}, so it cannot go to another owner: move it out first"));
    let under = path.clone();
    let page = volume
        .read(|view| ListVolumes { view, under: under.clone(), with_history: false, after: None })
        .await?;
    if page.mounts.iter().any(|mount| mount.target == id && mount.is_closed) {
        return Err(refusal("is closed to the people around it"));
    }
    let is_listed = page.mounts.iter().any(|mount| mount.target == id && mount.volume.is_some());
    if !is_listed {
        return Err(refusal("is somebody else's shared folder"));
    }
    or_none(volume.cluster().list_access(id).await.map(|access| access.grants))
}

async fn target_at(top: &Arc<Namespace>, path: &Path, is_file: bool) -> Result<(NamespaceId, InodeId)> {
    if !is_file {
        top.share(DirRef::Path(path.clone())).await?;
    }
    let (volume, inner) = top.follow(path).await?;
    let entry = volume.stat(&inner).await?.ok_or_else(|| Error::missing(&path))?;
    Ok((volume.id(), entry.inode))
}

/// Treats what the caller may not see or do as nothing.
pub fn or_none<T: Default>(result: Result<T>) -> Result<T> {
    result.or_else(|e| if e.kind() == ErrorKind::Denied { Ok(T::default()) } else { Err(e) })
}
