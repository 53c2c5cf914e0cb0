//! Keeps the old work of Nextcloud's desktop app from readers that it did not know (I-READERS).
//!
//! That app sends its changes by path, and unasked. So the cluster remembers which folder each path stood for, and the
//! app's owner approves any other.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::{Drive, Namespace};
use proto::accounts::login_slot;
use proto::known::{FetchKnown, KnownFolder, NoteKnown, Pairing, SyncingApp};
use proto::seen::{ConfirmAccess, Seen};
use types::{Error, ErrorKind, InodeId, Name, NamespaceId, Path, Result};

use crate::copy_map::{Clearance, CopyMap, Inquiry, Landing, ShownFolder};
use crate::request::{DavRequest, DavTarget, above};
use crate::resource::DavResource;

/// What is stored about the copy of the app that sends a request.
struct SyncedCopy<'a> {
    request: &'a DavRequest,
    app: SyncingApp,
    map: CopyMap,
}

/// Resolves the path at which a request puts something, unless its app may not write there.
pub async fn admit(request: &DavRequest, path: &Path) -> Result<(Arc<Namespace>, Path)> {
    let (volume, inner) = request.drive.resolve_entry(path).await?;
    if let Some(mut copy) = SyncedCopy::of(request).await? {
        copy.admit(path, &volume, &landing_of(path, &volume, &inner)).await?;
    }
    Ok((volume, inner))
}

/// Refuses to take something away from a folder that is not approved, or under an access that has begun anew.
pub async fn admit_removal(request: &DavRequest, path: &Path) -> Result<()> {
    let Some(mut copy) = SyncedCopy::of(request).await? else { return Ok(()) };
    let (volume, inner) = request.drive.resolve_entry(path).await?;
    copy.admit(&above(path, 1), &volume, &landing_of(path, &volume, &inner)).await?;
    for at in copy.find_lapsed(path).await? {
        if let Some(KnownFolder::Waiting { pairing, .. }) = copy.map.get(&at).filter(|_| at.is_within(path)) {
            return copy.ask(&at, pairing.namespace, true).await;
        }
    }
    Ok(())
}

/// Notes a folder that the app has made.
pub async fn note_made(request: &DavRequest, path: &Path, inode: InodeId) -> Result<()> {
    let Some(mut copy) = SyncedCopy::of(request).await? else { return Ok(()) };
    let (volume, inner) = request.drive.resolve_entry(path).await?;
    copy.map.see(path, Some(ShownFolder { inode, mount: None }), &landing_of(path, &volume, &inner));
    copy.save().await
}

/// Notes that the app has moved or deleted something.
pub async fn note_gone(request: &DavRequest, source: &DavTarget, target: Option<&Path>) -> Result<()> {
    if source.is_folder()
        && let Some(mut copy) = SyncedCopy::of(request).await?
    {
        copy.map.carry(&source.path, target);
        copy.save().await?;
    }
    Ok(())
}

/// Notes a folder's whole listing, which begins with the folder itself, and prepares it for the app.
pub async fn note_listing(
    request: &DavRequest,
    target: &DavTarget,
    listing: &mut [DavResource],
) -> Result<()> {
    let Some(mut copy) = SyncedCopy::of(request).await? else { return Ok(()) };
    note_shown(&mut copy, target, listing).await?;
    let lapsed = copy.find_lapsed(&target.path).await?;
    if !lapsed.is_empty() {
        for (index, resource) in listing.iter_mut().enumerate() {
            let path = match index {
                0 => Ok(target.path.clone()),
                _ => Name::parse(&resource.entry.name).and_then(|name| target.path.join(name)),
            };
            path.iter().for_each(|path| hold_back(resource, path, &lapsed));
        }
    }
    copy.save().await
}

/// Shows the folders whose access has begun anew as read-only. The app then undoes its old deletions and moves, and sets
/// its old edits aside, before anybody can allow them. Other ETags make it look, now and once it is allowed.
fn hold_back(resource: &mut DavResource, path: &Path, lapsed: &[Path]) {
    let is_inside = |path: &Path| lapsed.iter().any(|top| path.is_within(top));
    if is_inside(&above(path, 1)) {
        Arc::make_mut(&mut resource.standing).rights.can_edit = false;
    }
    if let Some(stamp) = &mut resource.stamp {
        stamp.standing.rights.can_edit &= !is_inside(path);
        let related = lapsed.iter().filter(|top| path.is_within(top) || top.is_within(path));
        for top in related {
            stamp.etag = blake3::hash(format!("{} {top}", stamp.etag).as_bytes()).to_hex()[..32].to_owned();
        }
    }
}

async fn note_shown(copy: &mut SyncedCopy<'_>, target: &DavTarget, listing: &[DavResource]) -> Result<()> {
    let (Some(found), Some((own, entries))) = (&target.found, listing.split_first()) else { return Ok(()) };
    let request = copy.request;
    let show = |folder: &DavResource| ShownFolder { inode: folder.inode(), mount: folder.entry.mount() };
    let (dir, root, top) = (&target.path, Path::root(), request.visitor.home);
    let outer = landing_of(dir, &found.volume, &found.inner_path);
    // A password for one received folder was made for that folder.
    if outer.namespace == top
        && own.standing.owner != request.author()
        && copy.map.get(&root).is_none()
        && let Some(seen) = copy.confirm(top, None).await?
    {
        copy.map.set(&root, Some(KnownFolder::Approved(Pairing { namespace: top, seen })));
    }
    if !dir.is_root() {
        copy.see(dir, Some(show(own)), &outer).await?;
    }
    let inner = own.entry.mount().map_or(outer, |namespace| Landing { namespace, mount: dir.clone() });
    let mut children: BTreeMap<Path, Option<ShownFolder>> =
        copy.map.children(dir).into_iter().map(|path| (path, None)).collect();
    for folder in entries {
        // Nothing can be written to a path that is too long.
        if folder.entry.is_folder()
            && let Ok(path) = dir.join(Name::parse(&folder.entry.name)?)
        {
            children.insert(path, Some(show(folder)));
        }
    }
    for (path, shown) in children {
        copy.see(&path, shown, &inner).await?;
    }
    Ok(())
}

/// `inner` is what `path` is called in the volume.
fn landing_of(path: &Path, volume: &Namespace, inner: &Path) -> Landing {
    Landing { namespace: volume.id(), mount: above(path, inner.names().len() as u32) }
}

impl<'a> SyncedCopy<'a> {
    /// `None` for any other client.
    async fn of(request: &'a DavRequest) -> Result<Option<Self>> {
        if !request.is_syncing() || request.visitor.link_target.is_some() {
            return Ok(None);
        }
        let app = SyncingApp { login: request.visitor.login.clone(), device: request.visitor.device };
        let known = request.app.config.cluster.ask(login_slot(&app.login), &FetchKnown(app.clone())).await?;
        Ok(Some(Self { request, app, map: CopyMap::new(known.folders) }))
    }

    /// The node writes, so that the app's password approves nothing.
    async fn save(&mut self) -> Result<()> {
        let edits = self.map.take_edits();
        if edits.is_empty() {
            return Ok(());
        }
        self.request
            .app
            .config
            .cluster
            .ask(login_slot(&self.app.login), &NoteKnown(self.app.clone(), edits))
            .await
    }

    /// `None` if the owner has no access, or none that has lasted since `seen`.
    async fn confirm(&self, namespace: NamespaceId, seen: Option<Seen>) -> Result<Option<Seen>> {
        match self.request.visitor.cluster.ask(namespace.slot(), &ConfirmAccess { namespace, seen }).await {
            // It may also be gone, or beyond this credential.
            Err(e) if matches!(e.kind(), ErrorKind::Denied | ErrorKind::NotFound) && e.code().is_none() => {
                Ok(None)
            }
            seen => seen.map(Some),
        }
    }

    async fn lasts(&self, pairing: Pairing) -> Result<bool> {
        Ok(self.confirm(pairing.namespace, Some(pairing.seen)).await?.is_some())
    }

    async fn admit(&mut self, path: &Path, volume: &Namespace, landing: &Landing) -> Result<()> {
        // It may have been shared since the app's last listing.
        if let Some(KnownFolder::Plain(inode)) = self.map.get(&landing.mount)
            && volume.fetch_namespace().await?.root == inode
        {
            let (outer, inner) = self.request.drive.resolve_entry(&landing.mount).await?;
            self.pair(&landing.mount, landing.namespace, &landing_of(&landing.mount, &outer, &inner)).await?;
        }
        match self.map.clearance(path, landing) {
            Clearance::Free => {}
            Clearance::Approved(at, pairing) => {
                if !self.lasts(pairing).await? {
                    return self.ask(&at, landing.namespace, true).await;
                }
            }
            Clearance::Needed(at) => {
                if !landing.mount.is_root() || !self.is_top_private().await? {
                    return self.ask(&at, landing.namespace, false).await;
                }
                self.map.set(&at, None);
            }
        }
        self.save().await
    }

    /// Whether nobody else reads what is directly in the drive's top.
    async fn is_top_private(&self) -> Result<bool> {
        match self.request.visitor.cluster.list_access(self.request.visitor.home).await {
            Err(e) if e.is_transient() => Err(e),
            list => Ok(list.is_ok_and(|list| list.owner == self.request.author() && list.grants.is_empty())),
        }
    }

    /// Puts the question about a path in the owner's inbox, and returns whether an earlier access has ended. `None` if
    /// they have no access now.
    async fn wait(
        &mut self,
        at: &Path,
        namespace: NamespaceId,
        mut has_lapsed: bool,
    ) -> Result<Option<bool>> {
        if let Some(KnownFolder::Waiting { pairing, has_lapsed: had_lapsed, .. }) = self.map.get(at)
            && pairing.namespace == namespace
        {
            if self.lasts(pairing).await? {
                return Ok(Some(had_lapsed));
            }
            has_lapsed = true;
        }
        let Some(seen) = self.confirm(namespace, None).await? else { return Ok(None) };
        let (pairing, since) = (Pairing { namespace, seen }, self.request.app.config.env.clock.wall());
        self.map.set(at, Some(KnownFolder::Waiting { pairing, since, has_lapsed }));
        Ok(Some(has_lapsed))
    }

    /// The known folders at, below and above a path whose access has ended and begun anew. Each of them waits then.
    async fn find_lapsed(&mut self, path: &Path) -> Result<Vec<Path>> {
        let (mut related, mut lapsed) = (self.map.within(path), Vec::new());
        for levels in 1..=path.names().len() as u32 {
            let at = above(path, levels);
            related.extend(self.map.get(&at).map(|folder| (at, folder)));
        }
        for (at, folder) in related {
            let (KnownFolder::Approved(pairing) | KnownFolder::Waiting { pairing, .. }) = folder else {
                continue;
            };
            if matches!(folder, KnownFolder::Approved(_)) && self.lasts(pairing).await? {
                continue;
            }
            if self.wait(&at, pairing.namespace, true).await? == Some(true) {
                lapsed.push(at);
            }
        }
        Ok(lapsed)
    }

    /// Refuses a change, and asks the owner.
    async fn ask(&mut self, at: &Path, namespace: NamespaceId, has_lapsed: bool) -> Result<()> {
        let Some(has_lapsed) = self.wait(at, namespace, has_lapsed).await? else {
            return Err(Error::denied(format!(
                "{at} is not shared with you: move your changed files out of it"
            )));
        };
        self.save().await?;
        let why = match has_lapsed {
            true => {
                format!("your access to {at} has ended and begun anew, and this change may be from before")
            }
            false => {
                format!("other people may read {at}, and this app may have meant another folder of that name")
            }
        };
        Err(Error::denied(format!(
            "{why}: allow it in the web app's inbox or with `cloudsync device allow {} '{at}'`, or move your changed \
             files out of it",
            self.app.device
        )))
    }

    async fn see(&mut self, path: &Path, shown: Option<ShownFolder>, around: &Landing) -> Result<()> {
        match self.map.see(path, shown, around) {
            None => {}
            Some(Inquiry::Shared(namespace)) => self.pair(path, namespace, around).await?,
            Some(Inquiry::Left(inode)) => {
                let volume = Namespace::of(self.request.visitor.cluster.clone(), around.namespace);
                let drive = Drive::new(Arc::new(volume), self.request.visitor.blocks().clone());
                if drive.locate(inode).await?.is_some_and(|now| now.namespace != around.namespace) {
                    self.map.set(path, Some(KnownFolder::Doubtful));
                }
            }
        }
        Ok(())
    }

    /// Approves a folder that was shared while the app synced it. Its new members would have got the files anyway.
    async fn pair(&mut self, path: &Path, namespace: NamespaceId, around: &Landing) -> Result<()> {
        let was_writable = match self.map.clearance(path, around) {
            Clearance::Free => true,
            Clearance::Approved(_, pairing) => self.lasts(pairing).await?,
            Clearance::Needed(_) => false,
        };
        let seen = if was_writable { self.confirm(namespace, None).await? } else { None };
        let folder =
            seen.map_or(KnownFolder::Doubtful, |seen| KnownFolder::Approved(Pairing { namespace, seen }));
        self.map.set(path, Some(folder));
        Ok(())
    }
}
