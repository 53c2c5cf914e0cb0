//! Shared folder listings and shared links.

use std::collections::BTreeMap;

use proto::accounts::{DeviceToken, login_slot};
use proto::files::FileRef;
use proto::links::{
    ChangeLink, CreateLink, FindLinks, LinkDetails, LinkEdit, LinkInfo, LinkScope, LinkTarget, LinkTerms,
    LinkUse, ListLinkUses, UseLink,
};
use proto::namespace::{DirRef, Freshness, View};
use proto::shares::{AccessRole, ListMounts, ListShared, SharedFolder};
use std::sync::Arc;
use types::{DeviceId, Error, ErrorKind, InodeId, Login, NamespaceId, Path, Result};

use crate::cluster::Cluster;
use crate::mounts::mount_of;
use crate::namespace::Namespace;

/// A shared folder and its mount points in a user's home.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedWithMe {
    /// The folder and the caller's role in it.
    pub folder: SharedFolder,
    /// Its mount points in the home; empty if it is not mounted yet.
    pub places: Vec<Path>,
}

/// Parameters for a new shared link.
#[derive(Clone, PartialEq, Eq)]
pub struct NewLink {
    /// The namespace that the file or folder is in.
    pub namespace: NamespaceId,
    /// The file or folder. A folder becomes a shared one.
    pub inode: InodeId,
    /// The link holder's role: viewer, uploader or editor. File links are read-only, unless they are for one person.
    pub role: AccessRole,
    /// An optional password.
    pub password: Option<String>,
    /// Lifetime in milliseconds; `None` for no expiry.
    pub valid_ms: Option<u64>,
    /// Display name.
    pub name: String,
    /// Maximum number of downloads; `None` for unlimited. A limited link works only in browsers.
    pub download_limit: Option<u32>,
}

impl Cluster {
    /// Whether a namespace has no members, inherits none, and has no link. For its managers.
    pub async fn is_private(&self, namespace: NamespaceId) -> Result<bool> {
        let access = self.list_access(namespace).await?;
        if !access.grants.is_empty() || access.is_closed == Some(false) {
            return Ok(false);
        }
        let links = self.find_links(LinkScope::Namespace(namespace)).await?;
        Ok(links.iter().all(|link| link.info.is_file || link.info.namespace != namespace))
    }

    /// Lists the folders shared with or by the caller, with their mount points in `home`.
    pub async fn list_shared(&self, home: NamespaceId) -> Result<Vec<SharedWithMe>> {
        self.list_between_moves(|| self.list_shared_once(home)).await
    }

    async fn list_shared_once(&self, home: NamespaceId) -> Result<Vec<SharedWithMe>> {
        let list = |partition| async move {
            let (mut found, mut after) = (Vec::new(), None);
            loop {
                let page = self.ask(partition, &ListShared { partition, after }).await?;
                found.extend(page.folders);
                // Stop if the cursor does not advance.
                match page.next.filter(|next| after < Some(*next)) {
                    Some(next) => after = Some(next),
                    None => return Ok(found),
                }
            }
        };
        let mut found: Vec<SharedFolder> = self.list_trees(list).await?;
        let view = View { namespace: home, freshness: Freshness::Linearizable };
        let mounts = self.ask(home.slot(), &ListMounts { view }).await?.mounts;
        let mut places: BTreeMap<NamespaceId, Vec<Path>> = BTreeMap::new();
        mounts.into_iter().for_each(|(id, path)| places.entry(id).or_default().push(path));
        found.retain(|folder| folder.id != home);
        found.sort_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
        let with_places = |folder: SharedFolder| {
            let places = places.remove(&folder.id).unwrap_or_default();
            SharedWithMe { folder, places }
        };
        Ok(found.into_iter().map(with_places).collect())
    }

    /// Creates a link to a file or folder whose access the caller manages.
    pub async fn create_link(self: &Arc<Self>, login: &Login, new: NewLink) -> Result<DeviceToken> {
        self.create_link_with(login, new, LinkTerms::default()).await
    }

    /// Like [`Cluster::create_link`], with a message or for one person. Like a grant, it replaces that person's earlier one.
    pub async fn create_link_with(
        self: &Arc<Self>,
        login: &Login,
        new: NewLink,
        terms: LinkTerms,
    ) -> Result<DeviceToken> {
        let NewLink { namespace, inode, role, password, valid_ms, name, download_limit } = new;
        let target = self.link_target(namespace, inode, role).await?;
        if target.is_file && role != AccessRole::Viewer && terms.recipient.is_none() {
            return Err(Error::invalid("a link to a file is read-only: create a link to its folder instead"));
        }
        // Fail early: a link created by a non-manager would grant nothing.
        self.list_access(target.namespace).await?;
        let earlier = match &terms.recipient {
            Some(recipient) if recipient == login => {
                return Err(Error::invalid("you have this file already").because(types::reason::has_access()));
            }
            Some(_) => self.find_links(LinkScope::Item(target.namespace, inode)).await?,
            None => Vec::new(),
        };
        let earlier =
            Vec::from_iter(earlier.into_iter().filter(|link| link.terms.recipient == terms.recipient));
        let question = CreateLink { target, password, valid_ms, name, download_limit, terms };
        let created = self.change(login_slot(login), &question).await?;
        for link in earlier {
            self.remove_device(&link.by, Some(link.info.id)).await?;
        }
        Ok(created.token)
    }

    /// Lists links with their tokens, in creation order.
    pub async fn find_links(&self, scope: LinkScope) -> Result<Vec<LinkDetails>> {
        self.ask(scope.slot(), &FindLinks(scope)).await
    }

    /// A person's links, and everybody's that still work and lead into a namespace of theirs.
    pub async fn find_own_links(&self, login: &Login, namespace: NamespaceId) -> Result<Vec<LinkDetails>> {
        let mut links = self.find_links(LinkScope::Creator(login.clone())).await?;
        let others = self.find_links(LinkScope::Namespace(namespace)).await?;
        links.extend(others.into_iter().filter(|link| link.by != *login && !link.is_lapsed));
        links.sort_by_key(|link| link.info.created);
        Ok(links)
    }

    /// Whose link it is, for revoking it or reading its log; `own` if the caller cannot see it.
    pub async fn link_creator(&self, link: DeviceId, own: &Login) -> Result<Login> {
        match self.find_links(LinkScope::Id(link)).await {
            Err(e) if e.kind() != ErrorKind::NotFound => Err(e),
            found => Ok(found.unwrap_or_default().pop().map_or_else(|| own.clone(), |link| link.by)),
        }
    }

    /// Changes a link and returns its token. A link whose token was not kept gets a second one, which can be listed.
    pub async fn change_link(&self, link: DeviceId, edit: LinkEdit) -> Result<DeviceToken> {
        self.change(link.slot(), &ChangeLink { link, edit, resumes: false }).await
    }

    /// Like [`Self::change_link`], and lets a paused link work again. Only for its creator.
    pub async fn resume_link(&self, link: DeviceId, edit: LinkEdit) -> Result<DeviceToken> {
        self.change(link.slot(), &ChangeLink { link, edit, resumes: true }).await
    }

    async fn link_target(
        self: &Arc<Self>,
        id: NamespaceId,
        inode: InodeId,
        role: AccessRole,
    ) -> Result<LinkTarget> {
        let namespace = Arc::new(Namespace::of(self.clone(), id));
        let missing = || Error::not_found("the file or folder no longer exists: reload and try again");
        let found = namespace.find(&FileRef::Inode(inode)).await?.ok_or_else(missing)?;
        if let Some(behind) = mount_of(&found.entry) {
            let root = Namespace::of(self.clone(), behind).fetch_namespace().await?.root;
            return Ok(LinkTarget { namespace: behind, inode: root, is_file: false, role });
        }
        if found.entry.is_dir() {
            // Link holders must not see anything above the folder.
            let namespace = namespace.share(DirRef::Inode(inode)).await?;
            return Ok(LinkTarget { namespace, inode, is_file: false, role });
        }
        Ok(LinkTarget { namespace: id, inode, is_file: true, role })
    }

    /// Lists a user's links. [`Cluster::remove_device`] revokes one immediately.
    pub async fn list_links(&self, login: &Login) -> Result<Vec<LinkInfo>> {
        Ok(self
            .find_links(LinkScope::Creator(login.clone()))
            .await?
            .into_iter()
            .map(|link| link.info)
            .collect())
    }

    /// Lists a link's recent accesses, oldest first.
    pub async fn list_link_uses(&self, login: &Login, link: DeviceId) -> Result<Vec<LinkUse>> {
        Ok(self.ask(login_slot(login), &ListLinkUses { login: login.clone(), link }).await?.uses)
    }

    /// Records an imminent link access; `Denied` once the download limit is reached. Nodes only.
    pub async fn use_link(&self, used: &UseLink) -> Result<()> {
        self.ask(used.link.slot(), used).await
    }
}
