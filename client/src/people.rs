//! Accounts, groups and namespace access. Routes each request to the responsible partition.

use std::collections::BTreeMap;

use proto::Call;
use proto::accounts::{
    AccountChange, AccountChanged, AccountCreated, AccountInfo, AccountPage, ChangeAccount, CodesPrepared,
    CreateAccount, CreateDevice, CreateKey, DeviceInfo, DeviceToken, ExpireDevice, FetchAccount,
    FindAccounts, Invite, KeyCreated, ListDevices, PrepareCodes, RemoveDevice, login_slot,
};
use proto::audit::{AuditEvent, BreakGlass};
use proto::audit::{AuditMatches, SearchAudit};
use proto::directory::PeopleQuery;
use proto::groups::{ChangeGroup, GroupChange, GroupChanged, GroupMember, ListMembers, group_slot};
use proto::map::PartitionKind;
use proto::push::{ChangePush, FetchPush, PushChange, PushStatus, Subscriber};
use proto::roster::{ListPeople, PeopleFilter, PeopleSelection, PersonPage};
use proto::shares::{
    AccessChanged, AccessList, AccessReason, ChangeAccess, CloseFolder, ExplainAccess, ListAccess, ListReach,
    ReachedNamespace, SetQuota, Told,
};
use types::limits::RIGHTS_ATTEMPT_TIMEOUT;
use types::{DeviceId, Error, GroupName, Login, NamespaceId, PartitionId, Principal, Result, Slot, TenantId};

use crate::cluster::Cluster;

impl Cluster {
    /// Sends a change that completes only once all nodes have seen it.
    pub(crate) async fn change<Q: Call>(&self, slot: Slot, question: &Q) -> Result<Q::Answer> {
        self.ask_until(slot, question, RIGHTS_ATTEMPT_TIMEOUT, self.deadline()).await
    }

    pub(crate) fn trees(&self) -> Vec<PartitionId> {
        self.map().of_kind(PartitionKind::Tree).collect()
    }

    /// Creates an S3 access key for the caller.
    pub async fn create_key(&self, login: &Login, new: CreateKey) -> Result<KeyCreated> {
        self.ask(login_slot(login), &new).await
    }

    /// Sets the expiry of one of the caller's devices.
    pub async fn expire_device(&self, login: &Login, question: ExpireDevice) -> Result<AccountChanged> {
        self.change(login_slot(login), &question).await
    }

    /// Creates an account with a home. Those with the same address count as alike. Administrators only.
    pub async fn create_account(&self, new: CreateAccount) -> Result<AccountCreated> {
        let mut created = self.change(login_slot(&new.login), &new).await?;
        if !new.email.is_empty() {
            // The password must be returned in any case.
            let holders = self.find_people(None, PeopleQuery::Address(new.email)).await.unwrap_or_default();
            created.alike.retain(|login| holders.iter().all(|card| card.login != *login));
            created
                .alike
                .extend(holders.into_iter().map(|card| card.login).filter(|login| *login != new.login));
        }
        Ok(created)
    }

    /// Creates an account invited by `by` and returns its initial password. Nodes only.
    pub async fn invite(&self, login: &Login, by: &Login) -> Result<String> {
        let question = Invite { login: login.clone(), by: by.clone() };
        let created = self.change(login_slot(login), &question).await?;
        created.password.ok_or_else(|| Error::internal("an account was created without a password"))
    }

    /// Fetches an account's details.
    pub async fn fetch_account(&self, login: &Login) -> Result<AccountInfo> {
        self.ask(login_slot(login), &FetchAccount { login: login.clone() }).await
    }

    /// Returns the logins that have no account. Nodes only.
    pub async fn find_unknown(&self, logins: impl IntoIterator<Item = Login>) -> Result<Vec<Login>> {
        let logins = Vec::from_iter(logins);
        net::rerouted(self.watch_map(), || self.find_unknown_once(&logins)).await
    }

    async fn find_unknown_once(&self, logins: &[Login]) -> Result<Vec<Login>> {
        let mut by_partition: BTreeMap<PartitionId, Vec<Login>> = BTreeMap::new();
        for login in logins {
            by_partition.entry(self.map().tree_partition(login_slot(login))).or_default().push(login.clone());
        }
        let mut unknown = Vec::new();
        for (partition, logins) in by_partition {
            let found = self.ask(partition, &FindAccounts { partition, logins: logins.clone() }).await?;
            let found = logins.into_iter().zip(found.tenants);
            unknown.extend(found.filter(|(_, tenant)| tenant.is_none()).map(|(login, _)| login));
        }
        Ok(unknown)
    }

    /// A page of a partition's accounts. Administrators only.
    pub async fn list_accounts_of(
        &self,
        partition: PartitionId,
        after: Option<Login>,
    ) -> Result<AccountPage> {
        let mut filter = PeopleFilter::default();
        filter.after = after;
        let PersonPage(people, next) =
            self.ask(partition, &ListPeople { partition, selection: PeopleSelection::Page(filter) }).await?;
        Ok(AccountPage { accounts: people.into_iter().map(|person| person.info).collect(), next })
    }

    /// All accounts, in name order. Administrators only.
    pub async fn list_accounts(&self) -> Result<Vec<AccountInfo>> {
        Ok(self.list_people(&PeopleFilter::default()).await?.into_iter().map(|person| person.info).collect())
    }

    /// Changes an account.
    pub async fn change_account(&self, login: &Login, change: AccountChange) -> Result<AccountChanged> {
        let question = ChangeAccount { login: login.clone(), change };
        self.change(login_slot(login), &question).await
    }

    /// Generates an authenticator secret, which stays inactive until confirmed with a code.
    pub async fn prepare_codes(&self, login: &Login) -> Result<CodesPrepared> {
        self.ask(login_slot(login), &PrepareCodes {}).await
    }

    /// Lists a user's devices and tokens.
    pub async fn list_devices(&self, login: &Login) -> Result<Vec<DeviceInfo>> {
        let question = ListDevices { login: login.clone() };
        Ok(self.ask(login_slot(login), &question).await?.devices)
    }

    /// Gives the signed-in account another device, as a sign-in with a password would.
    pub async fn add_device(&self, login: &Login, name: String) -> Result<DeviceToken> {
        Ok(self.change(login_slot(login), &proto::approvals::AddDevice { name }).await?.token)
    }

    /// Creates an API token that opens only the caller's files.
    pub async fn create_device(&self, login: &Login, new: CreateDevice) -> Result<DeviceToken> {
        Ok(self.ask(login_slot(login), &new).await?.token)
    }

    /// Removes a device with the credentials that it has made, and pauses its links. `None` removes all devices and links.
    pub async fn remove_device(&self, login: &Login, device: Option<DeviceId>) -> Result<AccountChanged> {
        let question = RemoveDevice { login: login.clone(), device, keeps_made: false };
        self.change(login_slot(login), &question).await
    }

    /// Like [`Self::remove_device`], but what the one device has made goes on working.
    pub async fn sign_out_device(&self, login: &Login, device: Option<DeviceId>) -> Result<AccountChanged> {
        let question = RemoveDevice { login: login.clone(), device, keeps_made: true };
        self.change(login_slot(login), &question).await
    }

    /// Returns the Web Push subscription of the calling device, and the key to subscribe with.
    pub async fn fetch_push(&self, subscriber: Subscriber) -> Result<PushStatus> {
        self.ask(login_slot(&subscriber.login), &FetchPush(subscriber)).await
    }

    /// Changes the Web Push subscription of the calling device.
    pub async fn change_push(&self, subscriber: Subscriber, change: PushChange) -> Result<()> {
        self.ask(login_slot(&subscriber.login), &ChangePush { subscriber, change }).await
    }

    /// Changes a group.
    pub async fn change_group(
        &self,
        tenant: TenantId,
        group: &GroupName,
        change: GroupChange,
    ) -> Result<GroupChanged> {
        let question = ChangeGroup { tenant, group: group.clone(), change };
        self.change(group_slot(tenant), &question).await
    }

    /// Lists a group's members.
    pub async fn list_members(&self, tenant: TenantId, group: &GroupName) -> Result<Vec<GroupMember>> {
        let (slot, mut found, mut after) = (group_slot(tenant), Vec::new(), None);
        loop {
            let question = ListMembers { tenant, group: group.clone(), after: after.clone() };
            let page = self.ask(slot, &question).await?;
            found.extend(page.members);
            match page.next.filter(|next| after.as_ref() < Some(next)) {
                Some(next) => after = Some(next),
                None => return Ok(found),
            }
        }
    }

    /// Changes who may use a namespace.
    pub async fn change_access(&self, change: ChangeAccess) -> Result<AccessChanged> {
        self.change(change.namespace.slot(), &change).await
    }

    /// Disables or re-enables access inherited from a shared folder's parents. Owner only.
    pub async fn close_folder(&self, namespace: NamespaceId, is_closed: bool) -> Result<Told> {
        self.change(namespace.slot(), &CloseFolder { namespace, is_closed }).await
    }

    /// Lists a namespace's grants.
    pub async fn list_access(&self, namespace: NamespaceId) -> Result<AccessList> {
        self.ask(namespace.slot(), &ListAccess { namespace }).await
    }

    /// Explains a user's access to a namespace; empty if they have none.
    pub async fn explain_access(&self, namespace: NamespaceId, who: &Principal) -> Result<Vec<AccessReason>> {
        let question = ExplainAccess { namespace, who: who.clone() };
        Ok(self.ask(namespace.slot(), &question).await?.reasons)
    }

    /// Lists all namespaces that a user can access.
    pub async fn list_reach(&self, who: &Principal) -> Result<Vec<ReachedNamespace>> {
        self.list_between_moves(|| self.list_reach_once(who)).await
    }

    async fn list_reach_once(&self, who: &Principal) -> Result<Vec<ReachedNamespace>> {
        let mut found = Vec::new();
        for partition in self.trees() {
            let mut after = None;
            loop {
                let page = self.ask(partition, &ListReach { partition, who: who.clone(), after }).await?;
                found.extend(page.namespaces);
                match page.next.filter(|next| after < Some(*next)) {
                    Some(next) => after = Some(next),
                    None => break,
                }
            }
        }
        found.sort_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
        Ok(found)
    }

    /// Sets how many bytes a namespace may hold. Administrators only.
    pub async fn set_quota(&self, namespace: NamespaceId, limit: Option<u64>) -> Result<()> {
        self.ask(namespace.slot(), &SetQuota { namespace, limit }).await
    }

    /// Grants the calling administrator temporary read access to a namespace.
    pub async fn break_glass(&self, question: BreakGlass) -> Result<()> {
        self.ask(question.namespace.slot(), &question).await
    }

    /// Lists the audit log, oldest first. Administrators only.
    pub async fn list_audit_events(&self) -> Result<Vec<AuditEvent>> {
        let mut found = Vec::new();
        for partition in self.trees() {
            let (start, mut next) = (found.len(), Some(u64::MAX));
            while let Some(before) = next {
                let request = SearchAudit { partition, before, filter: Default::default(), limit: u32::MAX };
                let AuditMatches(events, more) = self.ask(partition, &request).await?;
                found.extend(events.into_iter().map(|(_, event)| event));
                next = more.filter(|more| *more < before);
            }
            found[start..].reverse();
        }
        found.sort_by_key(|event| event.time);
        Ok(found)
    }
}
