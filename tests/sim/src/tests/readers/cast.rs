//! The people and links of a run, who read all that they can.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::conflicts::conflicts_in;
use client::{Cluster, Namespace, NewTeam, UserSession};
use env::time::Duration;
use futures::future::try_join_all;
use proto::accounts::{CreateAccount, DeviceToken, Proof, SignedIn};
use proto::files::FileRef;
use proto::groups::GroupChange;
use proto::namespace::{Change, Entry, Kind};
use proto::routes::{Reacher, RouteItem};
use proto::shares::AccessRole::{Editor, Manager, Viewer};
use types::{
    ErrorKind, GroupName, InodeId, Login, Name, NamespaceId, Path, Principal, Result, Seq, TenantId,
    VersionId,
};

use super::scene::{
    ACTORS, GROUP, GUEST, HOMES, KEEPER, Place, Readers, Scene, Sight, TEAMS, WITNESS, Way, Who,
};
use crate::plan::life::FOUNDER;
use crate::world::World;

const PASSWORD: &str = "correct horse";

pub fn login(who: Who) -> Login {
    Login::parse(who).unwrap()
}

pub fn principal(who: Who) -> Principal {
    match who {
        GROUP => Principal::Group(GroupName::parse(GROUP).unwrap()),
        _ => Principal::User(login(who)),
    }
}

/// `None` if it is refused.
fn allowed<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(e) if matches!(e.kind(), ErrorKind::Denied | ErrorKind::NotFound) => Ok(None),
        result => result.map(Some),
    }
}

/// What one reader gets from one namespace.
#[derive(Default)]
struct Look {
    sight: Sight,
    /// Each with its directory.
    entries: Vec<(InodeId, Entry)>,
}

impl Look {
    fn note(&mut self, way: Way, entry: &Entry) {
        if entry.kind == Kind::File {
            self.sight.seen.insert((way, entry.size, entry.inode));
        }
    }

    /// Lists a file's versions, and asks by number for the newest one that is left out.
    async fn read_versions(&mut self, volume: &Namespace, inode: InodeId, newest: VersionId) -> Result<()> {
        if newest == VersionId(1) {
            return Ok(());
        }
        let file = FileRef::Inode(inode);
        let listed = allowed(volume.list_file_versions(&file, None).await)?;
        let mut versions = listed.map(|page| page.versions).unwrap_or_default();
        if let VersionId(oldest @ 2..) = versions.last().map_or(newest, |version| version.id) {
            let opened = allowed(volume.open_file(&file, Some(VersionId(oldest - 1))).await)?;
            versions.extend(opened.map(|opened| opened.version));
        }
        self.sight.seen.extend(versions.iter().map(|version| (Way::Version, version.size, inode)));
        Ok(())
    }

    async fn read_past(&mut self, volume: &Namespace, root: InodeId) -> Result<()> {
        let trash = allowed(volume.list_trash(&Path::root(), None).await)?;
        for row in trash.map(|page| page.removed).unwrap_or_default() {
            let mut entries = vec![(Path::root(), row.entry)];
            while let Some((path, entry)) = entries.pop() {
                self.note(Way::Trash, &entry);
                if entry.is_dir()
                    && let Some(page) = allowed(volume.list_removed(row.seq, &path, None).await)?
                {
                    for entry in page.entries {
                        entries.push((path.join(Name::parse(&entry.name)?)?, entry));
                    }
                }
            }
        }
        for conflict in conflicts_in(volume, None).await? {
            self.note(Way::Conflict, &conflict.mine);
        }
        let mut page = allowed(volume.pull_journal(Seq(0), Duration::ZERO).await)?;
        if let Some(floor) = page.as_ref().map(|page| page.floor).filter(|floor| *floor > Seq(0)) {
            page = Some(volume.pull_journal(floor, Duration::ZERO).await?);
        }
        for record in page.map(|page| page.records).unwrap_or_default() {
            if let Change::Created { entry, .. }
            | Change::Versioned { entry, .. }
            | Change::Moved { entry, .. }
            | Change::Removed { entry, .. }
            | Change::Returned { entry, .. } = record.change
                && entry.kind == Kind::File
            {
                self.sight.seen.insert((Way::Journal, entry.size, root));
            }
        }
        Ok(())
    }
}

/// A session at a front end.
pub struct Reader {
    pub cluster: Arc<Cluster>,
    signed: SignedIn,
}

impl Reader {
    async fn sign_in(front_end: &Arc<Cluster>, proof: Proof) -> Result<Self> {
        let signed = front_end.admit(proof.clone(), None).await?;
        let session = UserSession::new(front_end.clone(), signed.token.map_or(proof, Proof::Token), &signed);
        Ok(Self { cluster: Arc::new(Arc::new(session).view()), signed })
    }

    pub fn volume(&self, id: NamespaceId) -> Arc<Namespace> {
        Arc::new(Namespace::of(self.cluster.clone(), id))
    }

    /// Whoever cannot list the namespace tries its past only if `insists`.
    async fn read(&self, id: NamespaceId, root: InodeId, insists: bool) -> Result<Look> {
        let (volume, mut look) = (self.volume(id), Look::default());
        if let Some(file) = self.signed.link.filter(|link| link.is_file).map(|link| link.inode)
            && let Some(opened) = allowed(volume.open_file(&FileRef::Inode(file), None).await)?
        {
            look.sight.opens.insert(file);
            look.sight.seen.insert((Way::File, opened.version.size, file));
            look.read_versions(&volume, file, opened.version.id).await?;
        }
        let top = allowed(volume.list_whole_dir(&Path::root()).await)?;
        if top.is_some() || insists {
            Box::pin(look.read_past(&volume, root)).await?;
        }
        let Some(top) = top else { return Ok(look) };
        // A shared folder in the trash still opens by its id.
        let is_live = self.signed.link.is_some() || allowed(volume.confirm_access(None).await)?.is_some();
        look.sight.opens.extend(is_live.then_some(root));
        let mut entries = Vec::from_iter(top.into_iter().map(|entry| (root, Path::root(), entry)));
        while let Some((dir, above, entry)) = entries.pop() {
            look.note(if is_live { Way::File } else { Way::Trash }, &entry);
            if entry.is_dir() {
                let path = above.join(Name::parse(&entry.name)?)?;
                let inner = volume.list_whole_dir(&path).await?;
                entries.extend(inner.into_iter().map(|inner| (entry.inode, path.clone(), inner)));
            } else if entry.kind == Kind::File {
                look.read_versions(&volume, entry.inode, entry.version).await?;
            }
            if is_live {
                look.sight.opens.extend((entry.kind != Kind::Symlink).then_some(entry.inode));
                look.entries.push((dir, entry));
            }
        }
        Ok(look)
    }
}

pub struct Cast {
    pub admin: Arc<Cluster>,
    front_end: Arc<Cluster>,
    pub readers: BTreeMap<Who, Reader>,
    pub links: BTreeMap<Who, DeviceToken>,
    pub scene: Scene,
    /// Every namespace that has been seen.
    pub roots: BTreeMap<NamespaceId, InodeId>,
    looks: BTreeMap<(Who, NamespaceId), Look>,
}

impl Cast {
    /// Creates the accounts, the group and the teams.
    pub async fn new(world: &World) -> Result<Self> {
        let (admin, front_end) = (world.client(1).await?, world.front_end(2, FOUNDER.id).await?);
        let mut readers = BTreeMap::new();
        for who in ACTORS.into_iter().chain([WITNESS, KEEPER]) {
            let mut password = PASSWORD.to_owned();
            if who == GUEST {
                password = front_end.invite(&login(who), &login(ACTORS[0])).await?;
            } else {
                let (name, email, password) = (String::new(), String::new(), Some(password.clone()));
                let new = CreateAccount {
                    login: login(who),
                    tenant: TenantId::FIRST,
                    name,
                    email,
                    password,
                    quota: None,
                };
                admin.create_account(new).await?;
            }
            let proof =
                Proof::Password { login: login(who), password, code: None, device: "tablet".to_owned() };
            readers.insert(who, Reader::sign_in(&front_end, proof).await?);
        }
        let mut tops = HOMES.map(|who| (who, readers[who].signed.home)).to_vec();
        let members = [[("ann", Manager), ("cy", Editor)], [("bob", Manager), ("ann", Viewer)]];
        for (team, members) in TEAMS.into_iter().zip(members) {
            let mut new = NewTeam::default();
            new.name = team.to_owned();
            new.members.extend(
                members.into_iter().chain([(KEEPER, Manager)]).map(|(who, role)| (principal(who), role)),
            );
            tops.push((team, admin.create_team(TenantId::FIRST, new).await?.1));
        }
        admin.change_group(TenantId::FIRST, &GroupName::parse(GROUP)?, GroupChange::Create).await?;
        let (links, scene, roots, looks) = Default::default();
        let mut cast = Self { admin, front_end, readers, links, scene, roots, looks };
        cast.set_member(WITNESS, true).await?;
        for (name, namespace) in tops {
            let root = cast.find_root(namespace).await?;
            let place =
                Place { parent: None, name: Name::parse(name)?, namespace, is_root: true, is_file: false };
            cast.scene.places.insert(root, place);
        }
        Ok(cast)
    }

    /// Adds somebody to the group, or removes them.
    pub async fn set_member(&mut self, who: Who, is_in: bool) -> Result<()> {
        let members = vec![principal(who)];
        let change = if is_in {
            GroupChange::Add { members, as_managers: false }
        } else {
            GroupChange::Remove(members)
        };
        let changed = self.admin.change_group(TenantId::FIRST, &GroupName::parse(GROUP)?, change).await?;
        changed.results.into_iter().collect::<Result<()>>()?;
        self.scene.group.retain(|member| *member != who);
        self.scene.group.extend(is_in.then_some(who));
        Ok(())
    }

    async fn find_root(&mut self, id: NamespaceId) -> Result<InodeId> {
        for reader in self.readers.values() {
            if let Some(stats) = allowed(reader.volume(id).fetch_namespace().await)? {
                self.roots.insert(id, stats.root);
                return Ok(stats.root);
            }
        }
        Err(types::Error::internal(format!("nobody opens the new folder {id}")))
    }

    /// Lets everybody read some namespaces and any new ones in them, and renews the scene.
    pub async fn observe(&mut self, mut wanted: Vec<NamespaceId>, insists: bool) -> Result<()> {
        // A link may lead elsewhere now. One that has ended keeps its last session.
        for (&who, &token) in &self.links {
            let proof = Proof::Link { token, password: None, is_counted: true };
            if let Some(reader) = allowed(Reader::sign_in(&self.front_end, proof).await)? {
                self.readers.insert(who, reader);
            }
        }
        while let Some(id) = wanted.pop() {
            let (root, scene) = (self.roots[&id], &self.scene);
            let reads = self
                .readers
                .iter()
                .map(|(&who, reader)| Box::pin(reader.read(id, root, insists || scene.opens(who, root))));
            let looks = try_join_all(reads).await?;
            let mounts = Vec::from_iter(
                looks.iter().flat_map(|look| &look.entries).filter_map(|(_, entry)| entry.mount()),
            );
            if looks.iter().any(|look| look.sight.opens.contains(&root)) {
                let is_closed = self.admin.list_access(id).await?.is_closed == Some(true);
                self.scene.closed.retain(|other| *other != root);
                self.scene.closed.extend(is_closed.then_some(root));
            }
            self.looks.extend(self.readers.keys().map(|who| (*who, id)).zip(looks));
            for mount in mounts {
                if !self.roots.contains_key(&mount) {
                    self.find_root(mount).await?;
                    wanted.push(mount);
                }
            }
        }
        self.renew_scene()
    }

    fn renew_scene(&mut self) -> Result<()> {
        let scene = &mut self.scene;
        scene.sights = self.readers.keys().map(|who| (*who, Sight::default())).collect();
        scene.live.clear();
        for (&(who, holder), look) in &self.looks {
            let sight = scene.sights.entry(who).or_default();
            sight.opens.extend(&look.sight.opens);
            sight.seen.extend(&look.sight.seen);
            scene.live.extend(&look.sight.opens);
            for (dir, entry) in &look.entries {
                let (inode, namespace) =
                    entry.mount().map_or((entry.inode, holder), |id| (self.roots[&id], id));
                // A team's mount in a member's home is not its place.
                if scene.places.get(&inode).is_none_or(|known| known.parent.is_some()) {
                    let (parent, name) = (Some(*dir), Name::parse(&entry.name)?);
                    let (is_root, is_file) = (namespace != holder, !entry.is_folder());
                    scene.places.insert(inode, Place { parent, name, namespace, is_root, is_file });
                    scene.live.insert(inode);
                }
            }
        }
        scene.paths = scene.live.iter().map(|place| (scene.path(*place), *place)).collect();
        Ok(())
    }

    /// Those whom the list of a place's routes lets in.
    pub async fn listed(&self, inode: InodeId) -> Result<Readers> {
        let item = RouteItem { namespace: self.scene.places[&inode].namespace, inode };
        let routes = self.admin.list_routes(item, false).await?.routes;
        let lets_in = |reacher: &Reacher, who: Who| match (reacher, self.links.get(who)) {
            (Reacher::Member(member), None) => {
                *member == principal(who) || (*member == principal(GROUP) && self.scene.group.contains(who))
            }
            (Reacher::Recipient(_, id) | Reacher::Link(id), Some(token)) => *id == token.id,
            _ => false,
        };
        let is_listed = |who: &Who| routes.iter().any(|route| !route.is_paused && lets_in(&route.who, who));
        Ok(self.readers.keys().chain(self.links.keys()).copied().filter(is_listed).collect())
    }
}
