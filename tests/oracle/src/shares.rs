//! The sharing workload: nested folders shared with users, groups and links. Permissions change constantly
//! while every user tries every action (I-ACL).
//!
//! Owns: the permission changes and the access attempts.
//! Knows nothing of: checking (`check`), faults, node connections.

mod context;
mod guest;
mod mover;
mod rights;
mod tried;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use client::{Cluster, NewLink};
use env::Random;
use env::task::JoinSet;
use env::time::{now, sleep};
use proto::accounts::{CreateAccount, Proof, login_slot};
use proto::groups::GroupChange;
use proto::namespace::{Attributes, Expect, NewContent, Op, mount_target};
use proto::shares::{AccessRole, ChangeAccess};
use tokio::sync::watch;
use types::{Error, ErrorKind, GroupName, Login, NamespaceName, Path, Principal, Result, TenantId};

use crate::revokes::DialerFactory;
use crate::survey::with_retries;
use context::{FILE, Settled, ShareContext};
use guest::{LINK_PASSWORD, Person, Prober, apply, folder_path, note};
use mover::Mover;

pub use mover::MoveObservation;
pub use rights::{Folder, GrantHolder, Participant, Rights, RightsChange, ShareAction};
pub use tried::{AccessRoute, ShareAttempt};

const OWNER: &str = "ann";
const GROUP: &str = "crew";
const PASSWORD: &str = "correct horse";
/// Number of members, each with an account and a home.
const MEMBER_COUNT: usize = 2;
/// Delay before retrying an unanswered request.
const PAUSE: Duration = Duration::from_millis(50);
/// How long each change stays in effect. Exceeds the lifetime of a duplicated request, which would undo the
/// next change.
const HOLD_MS: std::ops::Range<u64> = 300..1_200;

/// The sharing workload's participants.
pub struct Shares {
    admin: Arc<Cluster>,
    context: Arc<ShareContext>,
    random: Random,
    login: Login,
    owner: Person,
    members: Vec<(Login, Person)>,
    mover: Arc<Mover>,
}

/// The workload's observations.
#[derive(Debug, Default)]
pub struct SharesSeen {
    /// Attempts made while no change was in flight.
    pub tried: Vec<ShareAttempt>,
    /// Observations of the moving folder.
    pub observations: Vec<MoveObservation>,
    /// Files that members added, each with whether it exists at the end.
    pub added: Vec<(String, bool)>,
    /// Whether the moved folder ended up intact, or why not.
    pub end: Option<std::result::Result<(), String>>,
}

impl Shares {
    /// Creates three folders and their users on a healthy cluster. `front_end` is a front end's view of the
    /// cluster. The workload runs until `stop` is true.
    pub async fn prepare(
        admin: Arc<Cluster>,
        front_end: Arc<Cluster>,
        dialers: DialerFactory,
        random: Random,
        stop: watch::Receiver<bool>,
    ) -> Result<Self> {
        let login = Login::parse(OWNER)?;
        let owner = create(&admin, &front_end, &login).await?;
        admin.change_group(TenantId::FIRST, &GroupName::parse(GROUP)?, GroupChange::Create).await?;
        let mut folders = BTreeMap::new();
        for folder in Folder::ALL {
            change(
                &owner,
                Op::Mkdir { path: folder_path(folder), parents: true, attributes: Default::default() },
            )
            .await?;
        }
        for folder in Folder::ALL {
            let id = owner.cluster.share(owner.home.id(), &folder_path(folder)).await?;
            apply(&owner.namespace(id), note(Path::parse(FILE)?)).await?;
            folders.insert(folder, id);
        }
        let mut members = Vec::new();
        for login in logins(&admin, &login)? {
            let member = create(&admin, &front_end, &login).await?;
            // Mount the folders in members' homes, which by itself grants nothing.
            for folder in [Folder::Work, Folder::Photos] {
                let content = NewContent::Symlink { target: mount_target(folders[&folder]) };
                let (path, expect, attributes) = (folder_path(folder), Expect::Absent, Attributes::default());
                change(&member, Op::CommitVersion { path, expect, content, attributes }).await?;
            }
            members.push((login, member));
        }
        let context = Arc::new(ShareContext { front_end, dialers, folders, stop, state: Default::default() });
        let (cluster, home) = (owner.cluster.clone(), owner.home.clone());
        let annex =
            admin.create_namespace(&NamespaceName::parse("annex")?, Some(format!("user/{login}"))).await?;
        let mover =
            Mover::prepare(context.clone(), cluster, (home, annex), Random::seeded(random.u64())).await?;
        Ok(Self { admin, context, random, login, owner, members, mover: Arc::new(mover) })
    }

    /// Changes permissions until stopped, while users keep trying every action.
    pub async fn run(mut self) -> Result<Self> {
        let mut probers = JoinSet::new();
        let members = std::mem::take(&mut self.members);
        let logins: Vec<Login> = members.iter().map(|(login, _)| login.clone()).collect();
        let people =
            members.into_iter().enumerate().map(|(n, (_, person))| (Participant::Member(n), Some(person)));
        for (who, person) in people.chain([(Participant::Visitor, None)]) {
            let (context, random) = (self.context.clone(), Random::seeded(self.random.u64()));
            probers.spawn(Prober { context, who, person, random, link: None, passes: Vec::new() }.run());
        }
        let mover = self.mover.clone();
        probers.spawn(async move { mover.run().await });
        let mut rights = Rights::default();
        for number in 0.. {
            let change = self.draw(&rights);
            self.context.state().settled = None;
            if !self.retry_change(&logins, change).await? {
                break;
            }
            rights = rights.after(change);
            let settled = Settled { number, rights: rights.clone(), since: now() };
            self.context.state().settled = Some(settled);
            let hold_ms = HOLD_MS.start + self.random.below(HOLD_MS.end - HOLD_MS.start);
            sleep(Duration::from_millis(hold_ms)).await;
        }
        while let Some(done) = probers.join_next().await {
            done.map_err(|e| Error::internal(format!("a prober failed: {e}")))?;
        }
        Ok(self)
    }

    /// Runs the final checks on the recovered cluster and returns all observations.
    pub async fn end(&self) -> Result<SharesSeen> {
        let mut there = BTreeSet::new();
        for (folder, id) in &self.context.folders {
            let entries =
                with_retries(async || self.owner.namespace(*id).list_whole_dir(&Path::root()).await);
            there.extend(entries.await?.into_iter().map(|entry| (*folder, format!("/{}", entry.name))));
        }
        let end = Some(self.mover.end().await);
        let observations = std::mem::take(&mut *self.mover.observations.lock().expect("lock poisoned"));
        let mut state = self.context.state();
        let (tried, added) = (std::mem::take(&mut state.tried), std::mem::take(&mut state.added));
        let is_there = |(folder, path): (Folder, Path)| {
            let path = path.to_string();
            (format!("{path} in {folder:?}"), there.contains(&(folder, path)))
        };
        Ok(SharesSeen { tried, observations, added: added.into_iter().map(is_there).collect(), end })
    }

    /// Draws the next permission change.
    fn draw(&self, rights: &Rights) -> RightsChange {
        let below = |count: usize| self.random.below(count as u64) as usize;
        let folder = Folder::ALL[below(Folder::ALL.len())];
        match below(10) {
            0..=4 => {
                let roles = [AccessRole::Viewer, AccessRole::Uploader, AccessRole::Editor];
                let holder = match below(MEMBER_COUNT + 1) {
                    MEMBER_COUNT => GrantHolder::Group,
                    member => GrantHolder::Member(member),
                };
                RightsChange::SetRole(folder, holder, roles.get(below(roles.len() + 2)).copied())
            }
            5 | 6 => RightsChange::Join(below(MEMBER_COUNT), below(2) == 0),
            7 => RightsChange::SetInheriting(rights.is_closed()),
            _ if rights.has_link() => RightsChange::Link(None),
            _ => {
                let roles = [AccessRole::Viewer, AccessRole::Uploader, AccessRole::Editor];
                RightsChange::Link(Some((folder, roles[below(roles.len())])))
            }
        }
    }

    /// Retries a change until it is acknowledged. Returns false if the run ends first.
    async fn retry_change(&self, members: &[Login], change: RightsChange) -> Result<bool> {
        while !self.context.is_over() {
            match self.send_change(members, change).await {
                Ok(()) => return Ok(true),
                Err(e) if e.is_transient() => sleep(PAUSE).await,
                Err(e) => return Err(e.context(format!("{change:?}"))),
            }
        }
        Ok(false)
    }

    async fn send_change(&self, members: &[Login], change: RightsChange) -> Result<()> {
        let cluster = &self.owner.cluster;
        match change {
            RightsChange::SetRole(folder, holder, role) => {
                let who = match holder {
                    GrantHolder::Member(member) => Principal::User(members[member].clone()),
                    GrantHolder::Group => Principal::Group(GroupName::parse(GROUP)?),
                };
                let (namespace, changes) = (self.context.folders[&folder], vec![(who, role)]);
                let change = ChangeAccess {
                    namespace,
                    changes,
                    valid_ms: None,
                    partly: false,
                    message: String::new(),
                };
                cluster.change_access(change).await?.results.into_iter().collect()
            }
            RightsChange::Join(member, is_in) => {
                let members = vec![Principal::User(members[member].clone())];
                let change = match is_in {
                    true => GroupChange::Add { members, as_managers: false },
                    false => GroupChange::Remove(members),
                };
                let group = GroupName::parse(GROUP)?;
                self.admin.change_group(TenantId::FIRST, &group, change).await?.results.into_iter().collect()
            }
            RightsChange::Link(Some((folder, role))) => {
                let namespace = self.context.folders[&folder];
                let inode = self.owner.namespace(namespace).fetch_namespace().await?.root;
                let (password, name) = (Some(LINK_PASSWORD.to_owned()), "all".to_owned());
                let new =
                    NewLink { namespace, inode, role, password, valid_ms: None, name, download_limit: None };
                let token = cluster.create_link(&self.login, new).await?;
                self.context.state().link = Some(token);
                Ok(())
            }
            RightsChange::Link(None) => {
                let link = self.context.state().link.map(|token| token.id);
                match cluster.remove_device(&self.login, link).await {
                    // An earlier attempt succeeded and its response was lost.
                    Err(e) if e.kind() == ErrorKind::NotFound => Ok(()),
                    done => done.map(drop),
                }
            }
            RightsChange::SetInheriting(inherits) => {
                cluster.close_folder(self.context.folders[&Folder::Plans], !inherits).await.map(drop)
            }
        }
    }
}

/// Member names. The first one's home shares the owner's partition, so a server could see its mounts.
fn logins(admin: &Cluster, owner: &Login) -> Result<Vec<Login>> {
    let map = admin.map();
    let partition = |login: &Login| map.tree_partition(login_slot(login));
    let mut colocated = None;
    for number in 0..1_000 {
        let login = Login::parse(&format!("guest{number}"))?;
        if partition(&login) == partition(owner) {
            colocated = Some(login);
            break;
        }
    }
    let colocated =
        colocated.ok_or_else(|| Error::internal("no candidate login is in the owner's partition"))?;
    Ok(vec![colocated, Login::parse("dan")?])
}

async fn create(admin: &Cluster, front_end: &Arc<Cluster>, login: &Login) -> Result<Person> {
    let new = CreateAccount {
        login: login.clone(),
        tenant: TenantId::FIRST,
        name: String::new(),
        email: String::new(),
        password: Some(PASSWORD.to_owned()),
        quota: None,
    };
    admin.create_account(new).await?;
    let (login, password, device) = (login.clone(), PASSWORD.to_owned(), "tablet".to_owned());
    Person::sign_in(front_end, Proof::Password { login, password, code: None, device }).await
}

async fn change(person: &Person, op: Op) -> Result<()> {
    apply(&person.home, op).await
}
