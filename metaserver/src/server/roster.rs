//! Requests that list an organisation's people and groups, and the steps by which directories change them (I-ROSTER).

use std::sync::Arc;

use access::{Action, authorize};
use net::Caller;
use proto::audit::Actor;
use proto::groups::{GroupPage, ListGroups};
use proto::organisation::{OrganisationChange, ProfileEdit};
use proto::people::PeopleChange;
use proto::provider::FindSubject;
use proto::roster::{
    DirectoryFeed, DirectorySource, FindNamed, GroupEntry, ListPeople, PeopleSelection, PersonEntry,
    PersonPage, Provision, Provisioned, RosterStep, name_subject,
};
use tree::namespace;
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, Login, Result, TenantId};

use super::administrators::{self, Departure};
use super::audit::actor;
use super::core::Metaserver;
use super::index::check_count;
use super::keys::ClusterKeys;
use super::people;
use super::quotas::Quotas;
use super::revocations::Revoker;
use super::sign_in::check_label;
use crate::limits::DIRECTORY_DETAILS_SIZE_MAX;
use crate::passwords::{Passwords, readable};

/// Applies the steps of the reconciler.
#[derive(Debug)]
pub(super) struct Provisioning {
    pub server: Arc<Metaserver>,
    pub keys: Arc<ClusterKeys>,
    pub quotas: Arc<Quotas>,
    pub revoker: Arc<Revoker>,
    pub passwords: Arc<Passwords>,
}

/// Allows nodes and administrators, and returns the tenant to which a provisioner is confined.
fn authorize_reader(caller: &Caller) -> Result<Option<TenantId>> {
    if authorize(caller.who(), Action::Provision(TenantId::FIRST, DirectoryFeed::Ldap)).is_ok() {
        return Ok(None);
    }
    let tenant = caller.pass.as_ref().map_or(TenantId::FIRST, |pass| pass.tenant);
    authorize(caller.who(), Action::Provision(tenant, DirectoryFeed::Scim)).map(|()| Some(tenant))
}

pub(super) async fn find_named(
    server: &Metaserver,
    caller: &Caller,
    FindNamed(name): FindNamed,
) -> Result<Option<Login>> {
    authorize_reader(caller)?;
    check_label(&name)?;
    people::find_named(server, &name).await
}

pub(super) async fn list_people(
    server: &Metaserver,
    caller: &Caller,
    request: ListPeople,
) -> Result<PersonPage> {
    let (tenant, ListPeople { partition, selection, .. }) = (authorize_reader(caller)?, request);
    match &selection {
        PeopleSelection::Logins(logins) => check_count(logins.len(), ACCESS_CHANGE_COUNT_MAX)?,
        PeopleSelection::Page(filter) => check_label(&filter.text)?,
    }
    let group = server.tree_group(partition)?;
    let mut page = server.read_newest(&group, move |state| namespace::list_people(state, &selection)).await?;
    page.0.retain(|record| tenant.is_none_or(|tenant| tenant == record.info.tenant));
    Ok(page)
}

pub(super) async fn list_groups(
    server: &Metaserver,
    caller: &Caller,
    ListGroups { tenant, after }: ListGroups,
) -> Result<GroupPage> {
    authorize(caller.who(), Action::ViewTenant(tenant))?;
    let group = server.group(server.tenant_partition(tenant))?;
    server.read_newest(&group, move |state| namespace::list_groups(state, tenant, after.as_ref())).await
}

fn check_source(source: &DirectorySource) -> Result<()> {
    match source.details.len() + source.id.len() <= DIRECTORY_DETAILS_SIZE_MAX {
        true => Ok(()),
        false => Err(Error::invalid(format!("an entry may have at most {DIRECTORY_DETAILS_SIZE_MAX} bytes"))),
    }
}

impl Provisioning {
    pub(super) async fn provision(&self, caller: &Caller, request: Provision) -> Result<Provisioned> {
        let (server, slot) = (&*self.server, request.slot());
        let Provision(tenant, step) = request;
        let feed = match &step {
            RosterStep::Person(entry) => Some(entry.source.feed),
            RosterStep::Group(entry) => entry.profile.source.as_ref().map(|source| source.feed),
            RosterStep::CountRemovals(_) | RosterStep::NoteRemovals(..) if caller.identity.is_node() => {
                Some(DirectoryFeed::Ldap)
            }
            RosterStep::CountRemovals(_) | RosterStep::NoteRemovals(..) => Some(DirectoryFeed::Scim),
            RosterStep::Rename(..) | RosterStep::AllowRemovals => None,
        };
        authorize(
            caller.who(),
            feed.map_or(Action::AdministerCluster, |feed| Action::Provision(tenant, feed)),
        )?;
        let partition = server.map().tree_partition(slot);
        let (mut password, mut bounded) = (None, None);
        let change = match step {
            RosterStep::Person(entry) => {
                self.check_person(caller, tenant, &entry).await?;
                let mut hash = String::new();
                if entry.is_new && entry.source.feed == DirectoryFeed::List {
                    let text = password.insert(readable(&server.env.random.bytes())).clone();
                    hash = self.passwords.hash(text, server.env.random.bytes()).await?;
                }
                bounded = entry.quota.filter(|_| !entry.is_new).map(|_| entry.login.clone());
                OrganisationChange::Person(tenant, Box::new(entry), hash)
            }
            RosterStep::Group(entry) => {
                self.check_group(caller, tenant, &entry).await?;
                OrganisationChange::Group(tenant, Box::new(entry))
            }
            RosterStep::Rename(login, name) => {
                self.claim_name(&login, &name, None).await?;
                OrganisationChange::Profile(login, ProfileEdit::Rename(name.trim().to_owned()))
            }
            RosterStep::CountRemovals(count) => OrganisationChange::CountRemovals(tenant, count),
            RosterStep::NoteRemovals(count, is_mass) => {
                OrganisationChange::NoteRemovals(tenant, count, is_mass)
            }
            RosterStep::AllowRemovals => OrganisationChange::AllowRemovals(tenant),
        };
        let by = match feed.filter(|_| caller.identity.is_node()) {
            Some(feed) => Actor { who: feed.grantor().to_owned(), from: None },
            None => actor(caller),
        };
        let changed = server.change_people(partition, by, PeopleChange::Organise(change)).await?;
        self.revoker.publish_revocations(partition, &changed).await?;
        if let Some(login) = bounded {
            self.quotas.collect_quota(&login, None).await?;
        }
        Ok(Provisioned { password, results: changed.results })
    }

    async fn check_person(&self, caller: &Caller, tenant: TenantId, entry: &PersonEntry) -> Result<()> {
        [&entry.name, &entry.email].into_iter().try_for_each(|text| check_label(text))?;
        check_source(&entry.source)?;
        self.keys.wait_for_key(tenant).await?;
        if !entry.source.is_active() && !entry.is_new {
            administrators::keep_one(&self.server, caller, tenant, Departure::Account(&entry.login)).await?;
        }
        match entry.user_name == entry.login.as_str() || entry.source.is_gone {
            true => Ok(()),
            false => self.claim_name(&entry.login, &entry.user_name, Some(tenant)).await,
        }
    }

    /// Notes whose name this is, before the account has it. A directory may take a name from somebody of its tenant, since it
    /// knows all of its own.
    async fn claim_name(&self, login: &Login, name: &str, directory: Option<TenantId>) -> Result<()> {
        check_label(name)?;
        if name.trim().is_empty() {
            return Err(Error::invalid("a name cannot be empty"));
        }
        let holder = match directory {
            Some(_) => people::find_by_name(&self.server, name).await?,
            None => people::find_named(&self.server, name).await?,
        };
        if let Some(holder) = holder.filter(|holder| holder != login)
            && (directory.is_none()
                || people::tenant_of(&self.server, &holder).await?.is_some_and(|it| Some(it) != directory))
        {
            return Err(Error::conflict(format!("somebody else signs in as {name}: choose another name"))
                .because(types::reason::login_taken()));
        }
        let subject = name_subject(name);
        self.server
            .ask_slot(subject.slot(), &FindSubject { subject, login: Some(login.clone()) })
            .await
            .map(drop)
    }

    async fn check_group(&self, caller: &Caller, tenant: TenantId, entry: &GroupEntry) -> Result<()> {
        check_label(&entry.profile.label)?;
        entry.profile.source.iter().try_for_each(check_source)?;
        check_count(entry.add.len() + entry.remove.len(), ACCESS_CHANGE_COUNT_MAX)?;
        people::unknown(&self.server, tenant, &entry.add).await?.into_values().next().map_or(Ok(()), Err)?;
        if entry.remove.is_empty() {
            return Ok(());
        }
        administrators::keep_one(
            &self.server,
            caller,
            tenant,
            Departure::Members(&entry.group, &entry.remove),
        )
        .await
    }
}
