//! Team folders, service accounts, and handing over what somebody owns.

use std::collections::BTreeSet;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::accounts::{AccountInfo, AccountState, CreateDevice, KeyCreated, login_slot};
use proto::audit::BreakGlass;
use proto::drive::Locate;
use proto::gifts::{HandOverHome, HeldVolume, ListHoldings};
use proto::links::LinkScope;
use proto::namespace::{FetchNamespace, Freshness, View};
use proto::roster::{
    AccountKind, CreateOwner, CreateServiceKey, GiveFolder, PeopleFilter, PersonRecord, RenameTeam, folded,
};
use proto::shares::{AccessRole, ChangeAccess, ReachedNamespace};
use proto::teams::{ChangeTeam, FetchTeam, TeamChange, TeamState, TeamStatus};
use types::{
    Error, ErrorCode, ErrorKind, Login, NamespaceId, Principal, Result, TenantId, printable, reason,
};

use crate::cluster::Cluster;
use crate::limits::{DERIVED_NAME_TRY_COUNT_MAX, TEAM_LOOKUPS_IN_FLIGHT};

/// Parameters for a new team folder.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NewTeam {
    /// What the folder is called in its members' homes.
    pub name: String,
    /// In bytes.
    pub quota: Option<u64>,
    /// People and groups, with their roles.
    pub members: Vec<(Principal, AccessRole)>,
    /// A person's shared folder that becomes the team's, with its name and members.
    pub folder: Option<NamespaceId>,
}

/// What an account owns, and what else it can use.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Belongings {
    /// Its shared folders and buckets, without its home.
    pub owned: Vec<ReachedNamespace>,
    /// Those of others.
    pub reached: Vec<ReachedNamespace>,
}

/// A team folder that has not been purged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TeamFolder {
    /// The account that owns it, and has its name and quota.
    pub account: AccountInfo,
    /// Its id, state and settings.
    pub status: TeamStatus,
}

/// `Exists` if a team folder other than `own` has this name.
fn check_team_name(
    teams: &[TeamFolder],
    tenant: TenantId,
    name: &str,
    own: Option<NamespaceId>,
) -> Result<()> {
    let mut namesakes =
        teams.iter().filter(|it| it.account.tenant == tenant && folded(&it.account.name) == folded(name));
    let Some(TeamFolder { status, .. }) = namesakes.find(|it| Some(it.status.folder) != own) else {
        return Ok(());
    };
    let advice = match status.state {
        TeamState::Deleted(_) => "restore it",
        _ => "change its members",
    };
    let (state, id) = (status.state.name(), status.folder);
    Err(Error::exists(format!(
        "there is a team folder {name} already, id:{id}, which is {state}: choose another name, or {advice}"
    ))
    .because(reason::name_taken(&name)))
}

/// The team folder that has this account, or else this name.
fn pick_team<'a>(teams: &'a [TeamFolder], team: &str) -> Result<&'a TeamFolder> {
    if let Some(found) = teams.iter().find(|it| it.account.login.as_str() == team) {
        return Ok(found);
    }
    let is_named =
        |it: &&TeamFolder| it.account.tenant == TenantId::FIRST && folded(&it.account.name) == folded(team);
    let name = printable(team);
    match Vec::from_iter(teams.iter().filter(is_named))[..] {
        [found] => Ok(found),
        [] => {
            Err(Error::not_found(format!("there is no team folder {name}: see `cloudsync admin team list`")))
        }
        _ => Err(Error::invalid(format!(
            "several team folders are called {name}: use a login from `cloudsync admin team list`"
        ))),
    }
}

impl Cluster {
    /// Creates a team folder, and returns the account that owns it and the folder. `Exists` if there is one of this name, unless
    /// it is the given folder. Administrators only.
    pub async fn create_team(&self, tenant: TenantId, new: NewTeam) -> Result<(Login, NamespaceId)> {
        let NewTeam { name, quota, mut members, folder } = new;
        let (name, kind) = (name.trim().to_owned(), AccountKind::Team);
        self.check_members(tenant, &members).await?;
        if let Some(folder) = folder
            && let Ok(Principal::User(login)) = &Principal::parse(&self.list_access(folder).await?.owner)
        {
            let former = self.fetch_person(login).await?;
            if former.info.home == folder
                || (former.profile.folder == Some(folder) && former.info.name != name)
            {
                return Err(Error::invalid("a home or another team's folder cannot become a team folder"));
            }
        }
        check_team_name(&self.list_teams().await?, tenant, &name, folder)?;
        for attempt in 0..DERIVED_NAME_TRY_COUNT_MAX {
            let (login, name) = (Login::derived(&format!("team {name}"), attempt), name.clone());
            let request = CreateOwner { login: login.clone(), tenant, kind, name, quota, folder };
            let namespace = match self.change(login_slot(&login), &request).await {
                Err(e) if e.kind() == ErrorKind::Exists => continue,
                made => made?.ok_or_else(|| Error::internal("a team was created without a folder"))?,
            };
            if folder.is_some() {
                self.give_folder(namespace, &login).await?;
                let lasting = self
                    .list_access(namespace)
                    .await?
                    .grants
                    .into_iter()
                    .filter(|grant| grant.until.is_none());
                members.splice(..0, lasting.map(|grant| (grant.who, grant.role)));
            }
            self.change_team(namespace, TeamChange::EditorLinks(true)).await?;
            let changes = members.into_iter().map(|(who, role)| (who, Some(role))).collect();
            let changed = self
                .change_access(ChangeAccess {
                    namespace,
                    changes,
                    valid_ms: None,
                    partly: true,
                    message: String::new(),
                })
                .await?;
            let refused = |e: Error| {
                e.context("the team folder stands, but lacks a member").because(reason::team_lacks_member())
            };
            return changed
                .results
                .into_iter()
                .collect::<Result<()>>()
                .map_err(refused)
                .map(|()| (login, namespace));
        }
        Err(Error::exists(format!("too many team folders are called like {name}")))
    }

    /// Renames the team folder that has this account, or else this name. Returns the account.
    /// `Exists` if another has the new one. Administrators only.
    pub async fn rename_team(&self, team: &str, name: &str) -> Result<Login> {
        let (teams, name) = (self.list_teams().await?, name.trim());
        let TeamFolder { account, status } = pick_team(&teams, team)?;
        check_team_name(&teams, account.tenant, name, Some(status.folder))?;
        let request = RenameTeam(account.login.clone(), name.to_owned());
        self.ask_slowly(login_slot(&account.login), &request).await.map(|()| account.login.clone())
    }

    /// All team folders, also the deleted ones that can be restored. Administrators only.
    pub async fn list_teams(&self) -> Result<Vec<TeamFolder>> {
        let mut filter = PeopleFilter::default();
        filter.kind = Some(AccountKind::Team);
        let asked = self.list_people(&filter).await?.into_iter().map(|record| self.team_of(record));
        let found: Vec<_> =
            stream::iter(Vec::from_iter(asked)).buffered(TEAM_LOOKUPS_IN_FLIGHT).try_collect().await?;
        Ok(found.into_iter().flatten().collect())
    }

    /// The folder of a team's account; `None` if it has none, or no longer.
    pub async fn team_of(&self, record: PersonRecord) -> Result<Option<TeamFolder>> {
        let Some(folder) = record.profile.folder else { return Ok(None) };
        match self.fetch_team(folder).await {
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            found => Ok(found?.map(|status| TeamFolder { account: record.info, status })),
        }
    }

    /// The team folder that has this account, or else this name. Administrators only.
    pub async fn find_team(&self, team: &str) -> Result<TeamFolder> {
        pick_team(&self.list_teams().await?, team).cloned()
    }

    /// The team folder that a namespace is part of, if any.
    pub async fn fetch_team(&self, namespace: NamespaceId) -> Result<Option<TeamStatus>> {
        self.ask(namespace.slot(), &FetchTeam(namespace)).await
    }

    /// Returns once the change holds everywhere.
    pub async fn change_team(&self, folder: NamespaceId, change: TeamChange) -> Result<()> {
        self.ask_slowly(folder.slot(), &ChangeTeam(folder, change)).await
    }

    /// Whether somebody who can sign in manages a team folder. Administrators only.
    pub async fn has_manager(&self, team: &TeamFolder) -> Result<bool> {
        let (mut grants, now) = (self.list_access(team.status.folder).await?.grants, self.env.clock.agreed());
        grants.retain(|grant| {
            grant.role == AccessRole::Manager && grant.until.is_none_or(|until| now <= until)
        });
        let mut waiting = Vec::from_iter(grants.into_iter().map(|grant| grant.who));
        let mut seen = BTreeSet::from_iter(waiting.clone());
        while let Some(who) = waiting.pop() {
            match who {
                Principal::User(login) => {
                    let found = self.fetch_people(std::slice::from_ref(&login)).await?;
                    if found.iter().any(|it| it.info.state == AccountState::Active && !it.is_guest) {
                        return Ok(true);
                    }
                }
                Principal::Group(group) => match self.list_members(team.account.tenant, &group).await {
                    Err(e) if e.kind() == ErrorKind::NotFound => {}
                    members => waiting
                        .extend(members?.into_iter().map(|it| it.who).filter(|who| seen.insert(who.clone()))),
                },
                Principal::Admin(_) => {}
            }
        }
        Ok(false)
    }

    async fn check_members(&self, tenant: TenantId, members: &[(Principal, AccessRole)]) -> Result<()> {
        for (who, _) in members {
            match who {
                Principal::User(login) => drop(self.fetch_person(login).await?),
                Principal::Group(group) => drop(self.list_members(tenant, group).await?),
                Principal::Admin(_) => {}
            }
        }
        Ok(())
    }

    /// Creates an account for an application. Administrators only.
    pub async fn create_service(
        &self,
        tenant: TenantId,
        login: &Login,
        name: &str,
        quota: Option<u64>,
    ) -> Result<()> {
        if !self.fetch_people(std::slice::from_ref(login)).await?.is_empty() {
            return Err(Error::exists(format!("there is an account {login} already: choose another name")));
        }
        let name = if name.trim().is_empty() { login.to_string() } else { name.trim().to_owned() };
        let kind = AccountKind::Service;
        let request = CreateOwner { login: login.clone(), tenant, kind, name, quota, folder: None };
        self.change(login_slot(login), &request).await.map(drop)
    }

    /// Creates an S3 key, or else a token with that secret, for a service account. Administrators only.
    pub async fn create_service_key(
        &self,
        login: &Login,
        new: CreateDevice,
        is_token: bool,
    ) -> Result<KeyCreated> {
        let request = CreateServiceKey { login: login.clone(), new, is_token };
        self.change(login_slot(login), &request).await
    }

    /// Gives a shared folder or a bucket, with all in it, to a team, or as a leaver's to a person. Administrators only.
    pub async fn give_folder(&self, folder: NamespaceId, heir: &Login) -> Result<()> {
        self.change(folder.slot(), &GiveFolder(folder, heir.clone())).await
    }

    /// What a shared folder is called, if the caller may know.
    pub async fn name_of_folder(&self, found: &ReachedNamespace) -> Option<String> {
        if !found.name.is_empty() {
            return Some(found.name.clone());
        }
        let (slot, view) =
            (found.id.slot(), View { namespace: found.id, freshness: Freshness::Linearizable });
        let inode = self.ask(slot, &FetchNamespace { view }).await.ok()?.root;
        Some(self.ask(slot, &Locate { view, inode }).await.ok()?.name)
    }

    /// For administrators and the account's owner.
    pub async fn list_belongings(&self, login: &Login) -> Result<Belongings> {
        let (who, home) = (Principal::User(login.clone()), self.fetch_account(login).await?.home);
        let all = self.list_reach(&who).await?.into_iter().filter(|found| found.id != home);
        let (owned, reached) = all.partition(|found| found.owner == who.to_string());
        Ok(Belongings { owned, reached })
    }

    /// What a person owns, with their home, and what they have left to successors, by path. Administrators only.
    pub async fn list_holdings(&self, login: &Login) -> Result<Vec<HeldVolume>> {
        let list = move |partition| async move {
            self.ask_slowly(partition, &ListHoldings(partition, login.clone())).await
        };
        let mut all = self.list_between_moves(|| self.list_trees(list)).await?;
        all.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(all)
    }

    /// Lets an administrator read what was handed over from a person, and returns how many namespaces that is.
    pub async fn open_handed_over(&self, login: &Login, reason: &str, valid_ms: u64) -> Result<usize> {
        let mut left = self.list_holdings(login).await?;
        left.retain(|found| found.is_handed_over);
        for found in &left {
            match self
                .break_glass(BreakGlass { namespace: found.id, reason: reason.to_owned(), valid_ms })
                .await
            {
                // The administrator is the successor.
                Err(e) if e.kind() == ErrorKind::Conflict => {}
                done => done?,
            }
        }
        Ok(left.len())
    }

    /// Gives all that a disabled account owns to a successor: its home as one folder, and its other drives and buckets, each
    /// with its trash and past. Members keep their access, and its devices, keys and links end, except those that
    /// wait for a team's managers. With `keeps_links`, the successor first adopts all that they may have. It can be repeated
    /// after an interruption. Returns how many it gave. Administrators only.
    pub async fn hand_over(&self, login: &Login, heir: &Login, keeps_links: bool) -> Result<usize> {
        let (successor, account) =
            (self.check_successor(login, heir).await?, self.fetch_account(login).await?);
        if account.state == AccountState::Active {
            return Err(Error::conflict(format!("{login} can still sign in: disable the account first")));
        }
        Box::pin(self.end_credentials(login, keeps_links.then_some(&successor))).await?;
        let (next, mut count) = (Principal::User(successor.clone()).to_string(), 0);
        // What the successor has already may not be in their files yet.
        for found in self.list_holdings(login).await? {
            if found.top == found.id
                && found.id != account.home
                && (!found.is_handed_over || found.owner == next)
            {
                self.give_folder(found.id, &successor).await?;
                count += usize::from(!found.is_handed_over);
            }
        }
        // It goes last, since it has the mounts of the others.
        let request = HandOverHome(login.clone(), successor);
        let home = self.ask_slowly(self.map().tree_partition(login_slot(login)), &request).await?;
        Ok(count + usize::from(home.is_some()))
    }

    async fn end_credentials(&self, login: &Login, heir: Option<&Login>) -> Result<()> {
        let (mut ending, mut has_waiting, now) = (Vec::new(), false, self.env.clock.agreed());
        for link in self.find_links(LinkScope::Creator(login.clone())).await? {
            // What did not work before they left is not opened again.
            let has_worked =
                !link.is_lapsed && !link.is_paused && link.info.expires.is_none_or(|end| now <= end);
            if let Some(heir) = heir.filter(|_| has_worked && link.kind().is_public()) {
                match self.adopt_link(link.info.id, heir).await {
                    Ok(_) => continue,
                    // The heir may not have it, or its target is gone.
                    Err(e)
                        if e.reason().is_none()
                            && matches!(e.kind(), ErrorKind::Conflict | ErrorKind::NotFound) => {}
                    Err(e) => return Err(e),
                }
            }
            has_waiting |= link.is_orphaned;
            ending.extend((!link.is_orphaned).then_some(link.info.id));
        }
        if !has_waiting {
            return self.remove_device(login, None).await.map(drop);
        }
        ending.extend(self.list_devices(login).await?.into_iter().map(|device| device.id));
        for id in ending {
            match self.sign_out_device(login, Some(id)).await {
                Err(e) if e.kind() != ErrorKind::NotFound => return Err(e),
                _ => {}
            }
        }
        Ok(())
    }

    /// `Invalid` unless somebody can take over what this account owns, and `Conflict` unless it fits their quota.
    /// Administrators only.
    pub async fn check_successor(&self, login: &Login, heir: &Login) -> Result<Login> {
        let (own, next) = (self.fetch_person(login).await?, self.fetch_person(heir).await?);
        own.refuse_if_team()?;
        let is_member =
            next.profile.kind == AccountKind::Person && !next.is_guest && next.info.tenant == own.info.tenant;
        if !is_member || next.info.state != AccountState::Active || login == heir {
            let text = format!("{heir} cannot take over: choose another member who can sign in");
            return Err(Error::invalid(text).because(reason::unfit_successor(heir)));
        }
        if let Some(quota) = next.info.quota {
            let free = quota.saturating_sub(self.stored_by(heir).await?);
            let needed = self.stored_by(login).await?;
            if needed > free {
                let text =
                    format!("the quota of {heir} leaves {free} bytes, and this needs {needed}: raise it");
                let why = reason::successor_lacks_room(heir, &free, &needed);
                return Err(Error::conflict(text).because(why).with_code(ErrorCode::NoRoom));
            }
        }
        Ok(next.info.login)
    }
}
