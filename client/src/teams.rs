//! Team folders, service accounts, and handing over what somebody owns.

use proto::accounts::{AccountState, CreateDevice, KeyCreated, login_slot};
use proto::drive::Locate;
use proto::namespace::{FetchNamespace, Freshness, View};
use proto::roster::{
    AccountKind, CreateOwner, CreateServiceKey, GatherHome, GiveFolder, PeopleFilter, PersonRecord,
    RenameTeam, folded,
};
use proto::shares::{AccessRole, ChangeAccess, ReachedNamespace};
use types::{
    Error, ErrorCode, ErrorKind, Login, NamespaceId, Principal, Result, TenantId, printable, reason,
};

use crate::cluster::Cluster;
use crate::limits::DERIVED_NAME_TRY_COUNT_MAX;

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

/// `Exists` if a team folder other than `own` has this name.
fn check_team_name(
    teams: &[PersonRecord],
    tenant: TenantId,
    name: &str,
    own: Option<NamespaceId>,
) -> Result<()> {
    let namesakes =
        teams.iter().filter(|it| it.info.tenant == tenant && folded(&it.info.name) == folded(name));
    match namesakes.filter_map(|it| it.profile.folder).find(|id| Some(*id) != own) {
        Some(id) => Err(Error::exists(format!(
            "there is a team folder {name} already, id:{id}: choose another name, or change its members"
        ))
        .because(reason::name_taken(&name))),
        None => Ok(()),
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
        let is_named =
            |it: &&PersonRecord| it.info.tenant == TenantId::FIRST && folded(&it.info.name) == folded(team);
        let found =
            teams.iter().find(|it| it.info.login.as_str() == team).or_else(|| teams.iter().find(is_named));
        let Some(PersonRecord { info, profile, .. }) = found else {
            let text =
                format!("there is no team folder {}: see `cloudsync admin team list`", printable(team));
            return Err(Error::not_found(text));
        };
        check_team_name(&teams, info.tenant, name, profile.folder)?;
        let request = RenameTeam(info.login.clone(), name.to_owned());
        self.ask_slowly(login_slot(&info.login), &request).await.map(|()| info.login.clone())
    }

    async fn list_teams(&self) -> Result<Vec<PersonRecord>> {
        let mut filter = PeopleFilter::default();
        filter.kind = Some(AccountKind::Team);
        let mut teams = self.list_people(&filter).await?;
        teams.retain(|team| team.info.state == AccountState::Active);
        Ok(teams)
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

    /// Gives a shared folder or a bucket, with its owner's shared folders inside it, to an account. Administrators only.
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

    /// Gives all that a disabled account owns to a successor: its files as one folder, and its other folders and buckets.
    /// Members keep their access, and its devices, keys and links end. It can be repeated after an interruption. Returns how many it gave. Administrators only.
    pub async fn hand_over(&self, login: &Login, heir: &Login) -> Result<usize> {
        let successor = self.check_successor(login, heir).await?;
        let request = GatherHome(login.clone(), successor.clone());
        let gathered = self.ask_slowly(self.map().tree_partition(login_slot(login)), &request).await?;
        self.remove_device(login, None).await?;
        let (owner, mut count) = (Principal::User(login.clone()).to_string(), 0);
        let owned =
            Vec::from_iter(self.list_belongings(login).await?.owned.into_iter().map(|found| found.id));
        // A folder that lies in none goes first, and takes along those inside it.
        for takes_nested in [false, true] {
            for id in &owned {
                let access = self.list_access(*id).await?;
                if access.owner == owner
                    && (takes_nested || access.is_closed.is_none() || Some(*id) == gathered)
                {
                    self.give_folder(*id, &successor).await?;
                    count += 1;
                }
            }
        }
        Ok(count)
    }

    /// `Invalid` unless somebody can take over what this account owns, and `Conflict` unless it fits their quota.
    /// Administrators only.
    pub async fn check_successor(&self, login: &Login, heir: &Login) -> Result<Login> {
        let (own, next) = (self.fetch_person(login).await?, self.fetch_person(heir).await?);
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
