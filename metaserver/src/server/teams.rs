//! Team folders and hand-overs: creating an owner that nobody signs in to, and putting folders in homes (decision 0079).

mod rename;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use access::{Action, AuditDuty, authorize};
use env::time::Instant;
use net::Caller;
use proto::accounts::AccountState;
use proto::audit::Actor;
use proto::command::NamespaceCommand;
use proto::drive::Locate;
use proto::marks::{ChangeMarks, MarkChange};
use proto::namespace::{
    Attributes, DirRef, Done, Expect, FetchNamespace, Freshness, HIDDEN_DIR, ListDir, Mode, NewContent, Op,
    Stat, View, WriteNamespace, mount_target,
};
use proto::organisation::{Affiliation, OfferFolder, OrganisationChange, ProfileEdit};
use proto::people::{AccountEdit, NewAccount, PeopleChange};
use proto::retention::{PurgeItem, Purged, RetentionCommand};
use proto::revocations::About;
use proto::roster::{AccountKind, CreateOwner, GatherHome, PersonRecord};
use proto::shares::ListMounts;
use proto::sharing::{Accessor, FoundTeam};
use raft::State;
use tokio::sync::Mutex;
use tracing::{debug, warn};
use tree::namespace;
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, ErrorKind, Login, Name, NamespaceId, Path, Principal, RequestId, Result, numbered};

use super::audit::actor;
use super::core::Metaserver;
use super::keys::ClusterKeys;
use super::revocations::Revoker;
use super::{duty, homes, people};
use crate::limits::{PLACE_TRY_COUNT_MAX, PLACING_COUNT_MAX, TIDY_HOME_COUNT_MAX, TIDY_HOME_TIME};

/// Makes and places the folders that no person has made.
#[derive(Debug)]
pub(super) struct Teams {
    server: Arc<Metaserver>,
    keys: Arc<ClusterKeys>,
    revoker: Arc<Revoker>,
    /// Held for a home, so that two devices do not both put a folder there.
    placing: [Mutex<()>; PLACING_COUNT_MAX],
    /// The homes without dead mounts, each with the rights that it was checked under, and when.
    tidied: std::sync::Mutex<BTreeMap<NamespaceId, (blake3::Hash, Instant)>>,
}

fn newest(namespace: NamespaceId) -> View {
    View { namespace, freshness: Freshness::Linearizable }
}

impl Teams {
    pub(super) fn new(server: Arc<Metaserver>, keys: Arc<ClusterKeys>, revoker: Arc<Revoker>) -> Self {
        Self { server, keys, revoker, placing: Default::default(), tidied: Default::default() }
    }

    /// Returns a team's folder.
    pub(super) async fn create_owner(
        &self,
        caller: &Caller,
        request: CreateOwner,
    ) -> Result<Option<NamespaceId>> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let CreateOwner { login, tenant, kind, name, quota, folder, .. } = request;
        if kind == AccountKind::Person || name.contains(char::is_control) || name == HIDDEN_DIR {
            return Err(Error::invalid(
                "name a team folder or a service account, without control characters",
            ));
        }
        let path = Path::root().join(Name::parse(&name)?)?;
        self.keys.wait_for_key(tenant).await?;
        people::require_unused(&self.server, &login).await?;
        let (email, password) = Default::default();
        let new = NewAccount { login: login.clone(), tenant, name, email, password, quota };
        self.commit(actor(caller), OrganisationChange::CreateOwner(new, kind)).await?;
        let PersonRecord { info, profile, .. } = self.person(&login).await?;
        let folder = match (profile.folder, folder) {
            _ if kind != AccountKind::Team => return Ok(None),
            (Some(own), Some(given)) if own != given => {
                return Err(Error::exists(format!("{login} has another folder")));
            }
            (Some(folder), _) | (None, Some(folder)) => folder,
            (None, None) => self.make_shared(info.home, path).await?,
        };
        let found = FoundTeam { folder, team: login.clone(), founded: info.created };
        self.commit(actor(caller), OrganisationChange::Profile(login, ProfileEdit::Folder(folder))).await?;
        self.server.ask_slot(folder.slot(), &found).await?;
        Ok(Some(folder))
    }

    async fn person(&self, login: &Login) -> Result<PersonRecord> {
        let (group, login) = (self.server.group(self.server.login_partition(login))?, login.clone());
        self.server.read_newest(&group, move |state| namespace::person(state, &login)).await
    }

    async fn commit(&self, by: Actor, change: OrganisationChange) -> Result<()> {
        let partition = self.server.map().tree_partition(change.slot());
        let changed = self.server.change_people(partition, by, PeopleChange::Organise(change)).await?;
        self.revoker.publish_revocations(partition, &changed).await.map(drop)
    }

    async fn write(&self, namespace: NamespaceId, ops: Vec<Op>) -> Result<Option<Done>> {
        let request = RequestId(self.server.env.random.bytes());
        let write = WriteNamespace { namespace, request, mode: Mode::Atomic, ops };
        let mut results = self.server.ask_slot(namespace.slot(), &write).await?.results;
        // The others of an atomic write only report that one has failed.
        results.sort_by_key(|result| result.as_ref().is_err_and(|e| e.kind() != ErrorKind::Conflict));
        results.pop().transpose()
    }

    fn attributes(&self) -> Attributes {
        Attributes::at(self.server.env.clock.wall().into())
    }

    /// Makes a folder of a home a shared one, after creating it if it is missing.
    async fn make_shared(&self, home: NamespaceId, path: Path) -> Result<NamespaceId> {
        if self.find(home, &path).await?.is_none() {
            self.write(
                home,
                vec![Op::Mkdir { path: path.clone(), parents: true, attributes: self.attributes() }],
            )
            .await?;
        }
        let done = self.write(home, vec![Op::Share { dir: DirRef::Path(path) }]).await?;
        done.and_then(|done| done.namespace)
            .ok_or_else(|| Error::internal("a folder was shared without an id"))
    }

    async fn find(&self, home: NamespaceId, path: &Path) -> Result<Option<proto::namespace::Entry>> {
        match self.server.ask_slot(home.slot(), &Stat { view: newest(home), path: path.clone() }).await {
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            found => Ok(Some(found?.entry)),
        }
    }

    /// Whatever the person has received from others stays at the top of their home.
    pub(super) async fn gather_home(
        &self,
        caller: &Caller,
        GatherHome(login, heir): GatherHome,
    ) -> Result<Option<NamespaceId>> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let PersonRecord { info, profile, is_suspended, .. } = self.person(&login).await?;
        if info.state == AccountState::Active {
            return Err(Error::conflict(format!("{login} can still sign in: disable the account first")));
        }
        let (home, owner, mut target) = (info.home, format!("user/{login}"), None);
        let group = self.server.group(self.server.partition_of(home))?;
        // As an administrator's decision, which no directory or provider undoes.
        if profile.is_disabled_by_source || is_suspended {
            let (action, edits) = ("account.disable".to_owned(), vec![AccountEdit::SetState(info.state)]);
            let disable = PeopleChange::EditAccount { login: login.clone(), action, edits };
            self.server.change_people(self.server.login_partition(&login), actor(caller), disable).await?;
        }
        let note = PeopleChange::Note {
            action: "account.hand-over".to_owned(),
            target: login.to_string(),
            detail: format!("to {heir}"),
        };
        self.server.change_people(group.id(), actor(caller), note).await?;
        let is_own = |id: NamespaceId| {
            id.slot() == home.slot()
                && group.read(|state| namespace::head(state, id)).is_ok_and(|head| head.owner == owner)
        };
        let (mut names, mut after) = (Vec::new(), None);
        loop {
            let (dir, limit) = (DirRef::Path(Path::root()), BATCH_OP_COUNT_MAX as u32);
            let list = ListDir {
                view: newest(home),
                dir,
                order: Default::default(),
                descending: false,
                after,
                limit,
            };
            let page = self.server.ask_slot(home.slot(), &list).await?;
            let own =
                page.entries.into_iter().filter(|it| it.name != HIDDEN_DIR && it.mount().is_none_or(is_own));
            names.extend(own.map(|entry| entry.name));
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        // An earlier attempt may have made the folder, and an earlier hand-over may have left its mount.
        for number in 1..=PLACE_TRY_COUNT_MAX {
            let path = numbered_path(&format!("Files of {login}"), number)?;
            match self.find(home, &path).await? {
                Some(entry) if !entry.is_dir() && entry.mount().is_some_and(is_own) && names.len() == 1 => {
                    return Ok(entry.mount());
                }
                Some(entry) if !entry.is_dir() => {}
                _ => drop(target.get_or_insert(path)),
            }
            if target.is_some() {
                break;
            }
        }
        let Some(target) = target.filter(|_| !names.is_empty()) else { return Ok(None) };
        let mut ops = vec![Op::Mkdir { path: target.clone(), parents: true, attributes: self.attributes() }];
        for name in names {
            let (name, expect, replace) = (Name::parse(&name)?, Expect::Any, Expect::Absent);
            let (source, moved) = (Path::root().join(name.clone())?, target.join(name)?);
            ops.extend((source != target).then_some(Op::Rename { source, expect, target: moved, replace }));
        }
        for ops in ops.chunks(BATCH_OP_COUNT_MAX) {
            self.write(home, ops.to_vec()).await?;
        }
        self.make_shared(home, target).await.map(Some)
    }

    pub(super) async fn offer_folder(&self, caller: &Caller, request: OfferFolder) -> Result<()> {
        authorize(caller.who(), Action::ActAsNode)?;
        self.commit(actor(caller), OrganisationChange::Offer(request)).await
    }

    /// Takes the folders that a person has lost out of their home, and puts in the offered ones that it has never had,
    /// or has lost. A sign-in goes on if that fails, and the next one tries again.
    pub(super) async fn place(&self, person: &PersonRecord, found: &Affiliation) {
        let (login, home, offers) = (&person.info.login, person.info.home, &found.offers);
        let (rights, has_news) =
            (self.rights(person, found), offers.iter().any(|folder| !person.profile.placed.contains(folder)));
        if !has_news && self.is_tidy(home, &rights) {
            return;
        }
        let _alone = self.placing[usize::from(home.slot().number()) % PLACING_COUNT_MAX].lock().await;
        if !self.is_tidy(home, &rights) {
            match Box::pin(self.tidy(person, found)).await {
                Ok(true) => self.note_tidy(home, rights),
                Ok(false) => {}
                Err(e) => warn!(%login, "a home may still show folders that its owner has lost: {e}"),
            }
        }
        if !has_news {
            return;
        }
        let Ok(PersonRecord { profile, .. }) = self.person(login).await else { return };
        for folder in offers.iter().filter(|folder| !profile.placed.contains(folder)) {
            if let Err(e) = self.place_one(login, home, *folder).await {
                warn!(%login, %folder, "a team folder is not in a member's home yet: {e}");
            }
        }
    }

    /// A hash that changes with every revocation for a person, and with their groups and offers.
    fn rights(&self, person: &PersonRecord, found: &Affiliation) -> blake3::Hash {
        let groups = found.groups.iter().map(|group| About::Group(person.info.tenant, group.clone()));
        let changed =
            self.server.revocation_cache.changed(groups.chain([About::Account(person.info.login.clone())]));
        blake3::hash(&proto::encode_plain(&(changed, &found.groups, &found.joined, &found.offers)))
    }

    fn is_tidy(&self, home: NamespaceId, rights: &blake3::Hash) -> bool {
        let tidied = self.tidied.lock().expect("lock poisoned");
        tidied.get(&home).is_some_and(|(then, at)| then == rights && at.elapsed() < TIDY_HOME_TIME)
    }

    fn note_tidy(&self, home: NamespaceId, rights: blake3::Hash) {
        let mut tidied = self.tidied.lock().expect("lock poisoned");
        if tidied.len() >= TIDY_HOME_COUNT_MAX {
            tidied.clear();
        }
        tidied.insert(home, (rights, env::time::now()));
    }

    /// Removes dead mounts, and brings back the team folders that access has returned to. False if any is in doubt.
    async fn tidy(&self, person: &PersonRecord, found: &Affiliation) -> Result<bool> {
        let (server, login, home) = (&*self.server, &person.info.login, person.info.home);
        let name = login.clone();
        // A mount inside a shared folder is there for its other members too.
        let read = move |state: &State| {
            let mut mounts = Vec::new();
            for (folder, path) in namespace::direct_mounts(state, &[home])?.remove(&home).unwrap_or_default()
            {
                // One that lies here would go to the trash with its mount.
                if folder.slot() != home.slot() || !namespace::is_nested_in(state, folder, home)? {
                    mounts.push((folder, path));
                }
            }
            Ok((mounts, namespace::marks(state, &name)?.lost))
        };
        let (mounts, mut former) =
            server.read_newest(&server.group(server.partition_of(home))?, read).await?;
        former.retain(|(folder, _)| found.offers.contains(folder));
        let folders = BTreeSet::from_iter(mounts.iter().chain(&former).map(|(folder, _)| *folder));
        let groups = found.groups.iter().cloned().zip(found.joined.iter().copied());
        let who = Accessor::of(Principal::User(login.clone()), groups);
        let losses = homes::losses(server, &who, &folders).await;
        for (folder, path) in &mounts {
            if losses.get(folder) == Some(&true) {
                self.note_lost(login, *folder, Some(path.clone())).await?;
                match self.unmount(home, *folder, path).await {
                    Err(e) if !e.is_transient() => warn!(%login, %folder, "a dead mount stays: {e}"),
                    done => done?,
                }
            }
        }
        for (folder, path) in former {
            if losses.get(&folder) == Some(&false) {
                self.mount_once(home, folder, Some(path)).await?;
                self.note_lost(login, folder, None).await?;
            }
        }
        Ok(losses.len() == folders.len())
    }

    async fn note_lost(&self, login: &Login, folder: NamespaceId, place: Option<Path>) -> Result<()> {
        let change = ChangeMarks { login: login.clone(), change: MarkChange::Lost(folder, place) };
        let by = Actor { who: format!("user/{login}"), from: None };
        let partition = self.server.login_partition(login);
        self.server.change_people(partition, by, PeopleChange::ChangeMarks(change)).await.map(drop)
    }

    async fn unmount(&self, home: NamespaceId, folder: NamespaceId, path: &Path) -> Result<()> {
        let Some(entry) = self.find(home, path).await?.filter(|entry| entry.mount() == Some(folder)) else {
            return Ok(());
        };
        let remove = Op::Remove { path: path.clone(), expect: Expect::Inode(entry.inode), recursive: false };
        // Nothing can be restored from such a row. A hold refuses its purge, which does no harm.
        if let Some(Done { seq, namespace: None, .. }) = self.write(home, vec![remove]).await? {
            let purge = RetentionCommand::Purge { namespace: home, items: vec![PurgeItem::Removed(seq)] };
            let (partition, purge) = (self.server.partition_of(home), NamespaceCommand::Retention(purge));
            let purge = self.server.propose::<_, Purged>(partition, purge);
            if let Err(e) = duty::under(AuditDuty::Upkeep, purge).await {
                debug!(%home, "a dead mount stays in the trash: {e}");
            }
        }
        Ok(())
    }

    async fn place_one(&self, login: &Login, home: NamespaceId, folder: NamespaceId) -> Result<()> {
        self.mount_once(home, folder, None).await?;
        let by = Actor { who: format!("user/{login}"), from: None };
        self.commit(by, OrganisationChange::Profile(login.clone(), ProfileEdit::Placed(folder))).await
    }

    async fn mount_once(&self, home: NamespaceId, folder: NamespaceId, former: Option<Path>) -> Result<()> {
        let mounts = self.server.ask_slot(home.slot(), &ListMounts { view: newest(home) }).await?.mounts;
        if mounts.iter().any(|(target, _)| *target == folder) {
            return Ok(());
        }
        if let Some(path) = former {
            match self.mount_at(home, folder, path).await {
                // The place is taken or gone, or is inside a shared folder by now.
                Err(e) if !e.is_transient() => {}
                done => return done,
            }
        }
        match self.mount(home, folder).await {
            // It was deleted.
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(()),
            done => done,
        }
    }

    async fn mount(&self, home: NamespaceId, folder: NamespaceId) -> Result<()> {
        let (slot, view) = (folder.slot(), newest(folder));
        let inode = self.server.ask_slot(slot, &FetchNamespace { view }).await?.root;
        let name = self.server.ask_slot(slot, &Locate { view, inode }).await?.name;
        let name = if name.is_empty() { format!("Folder {folder}") } else { name };
        for number in 1..=PLACE_TRY_COUNT_MAX {
            let path = numbered_path(&name, number)?;
            if self.find(home, &path).await?.is_none() {
                return self.mount_at(home, folder, path).await;
            }
        }
        Err(Error::exists(format!("{name} is taken, also with a number")))
    }

    async fn mount_at(&self, home: NamespaceId, folder: NamespaceId, path: Path) -> Result<()> {
        let content = NewContent::Symlink { target: mount_target(folder) };
        let commit =
            Op::CommitVersion { path, expect: Expect::Absent, content, attributes: self.attributes() };
        self.write(home, vec![commit]).await.map(drop)
    }
}

fn numbered_path(name: &str, number: u64) -> Result<Path> {
    Path::root().join(Name::parse(&if number == 1 { name.to_owned() } else { numbered(name, number) })?)
}
