//! People, their groups, and who may use which namespace: each question goes to the partition that can answer it.

use std::collections::BTreeMap;

use proto::Call;
use proto::accounts::{
    AccountChange, AccountChanged, AccountCreated, AccountInfo, AccountPage, ChangeAccount, CodesPrepared,
    CreateAccount, CreateDevice, CreateKey, DeviceInfo, DeviceToken, ExpireDevice, FetchAccount,
    FindAccounts, Invite, KeyCreated, ListAccounts, ListDevices, PrepareCodes, RemoveDevice, login_slot,
};
use proto::audit::{AuditEvent, BreakGlass, ListAuditEvents};
use proto::groups::{
    ChangeGroup, GroupChange, GroupChanged, GroupInfo, GroupMember, ListGroups, ListMembers, group_slot,
};
use proto::map::PartitionKind;
use proto::push::{ChangePush, FetchPush, PushChange, PushStatus, Subscriber};
use proto::shares::{
    AccessChanged, AccessList, AccessReason, ChangeAccess, CloseFolder, ExplainAccess, ListAccess, ListReach,
    ReachedNamespace, SetQuota, Told,
};
use types::limits::{AUDIT_PAGE_COUNT_MAX, RIGHTS_ATTEMPT_TIMEOUT};
use types::{DeviceId, Error, GroupName, Login, NamespaceId, PartitionId, Principal, Result, TenantId};

use crate::cluster::Cluster;

impl Cluster {
    fn login_partition(&self, login: &Login) -> PartitionId {
        self.map().tree_partition(login_slot(login))
    }

    fn tenant_partition(&self, tenant: TenantId) -> PartitionId {
        self.map().tree_partition(group_slot(tenant))
    }

    /// Asks for a change that is answered when all nodes know it.
    async fn change<Q: Call>(&self, partition: PartitionId, question: &Q) -> Result<Q::Answer> {
        self.ask_until(partition, question, RIGHTS_ATTEMPT_TIMEOUT, self.deadline()).await
    }

    fn trees(&self) -> Vec<PartitionId> {
        self.map().of_kind(PartitionKind::Tree).collect()
    }

    /// Creates a key for a program that speaks S3. For oneself.
    pub async fn create_key(&self, login: &Login, new: CreateKey) -> Result<KeyCreated> {
        self.ask(self.login_partition(login), &new).await
    }

    /// Says when a device ends. For oneself.
    pub async fn expire_device(&self, login: &Login, question: ExpireDevice) -> Result<AccountChanged> {
        self.change(self.login_partition(login), &question).await
    }

    /// Creates an account with a home. For administrators.
    pub async fn create_account(&self, new: CreateAccount) -> Result<AccountCreated> {
        self.change(self.login_partition(&new.login), &new).await
    }

    /// Creates an account for somebody whom `by` invites; their first password. For nodes.
    pub async fn invite(&self, login: &Login, by: &Login) -> Result<String> {
        let question = Invite { login: login.clone(), by: by.clone() };
        let created = self.change(self.login_partition(login), &question).await?;
        created.password.ok_or_else(|| Error::internal("an account was created without a password"))
    }

    /// What is known of an account.
    pub async fn fetch_account(&self, login: &Login) -> Result<AccountInfo> {
        self.ask(self.login_partition(login), &FetchAccount { login: login.clone() }).await
    }

    /// Those of these names that are no account's. For nodes.
    pub async fn find_unknown(&self, logins: impl IntoIterator<Item = Login>) -> Result<Vec<Login>> {
        let mut by_partition: BTreeMap<PartitionId, Vec<Login>> = BTreeMap::new();
        for login in logins {
            by_partition.entry(self.login_partition(&login)).or_default().push(login);
        }
        let mut unknown = Vec::new();
        for (partition, logins) in by_partition {
            let found = self.ask(partition, &FindAccounts { partition, logins: logins.clone() }).await?;
            let found = logins.into_iter().zip(found.tenants);
            unknown.extend(found.filter(|(_, tenant)| tenant.is_none()).map(|(login, _)| login));
        }
        Ok(unknown)
    }

    /// A page of the accounts of a partition. For administrators.
    pub async fn list_accounts_of(
        &self,
        partition: PartitionId,
        after: Option<Login>,
    ) -> Result<AccountPage> {
        self.ask(partition, &ListAccounts { partition, after }).await
    }

    /// All accounts, in the order of their names. For administrators.
    pub async fn list_accounts(&self) -> Result<Vec<AccountInfo>> {
        let mut found = Vec::new();
        for partition in self.trees() {
            let mut after = None;
            loop {
                let page = self.ask(partition, &ListAccounts { partition, after: after.clone() }).await?;
                found.extend(page.accounts);
                // One that does not go on would not end.
                match page.next.filter(|next| after.as_ref() < Some(next)) {
                    Some(next) => after = Some(next),
                    None => break,
                }
            }
        }
        found.sort_by(|a, b| a.login.cmp(&b.login));
        Ok(found)
    }

    /// Changes an account.
    pub async fn change_account(&self, login: &Login, change: AccountChange) -> Result<AccountChanged> {
        let question = ChangeAccount { login: login.clone(), change };
        self.change(self.login_partition(login), &question).await
    }

    /// A secret for an authenticator, which does nothing until a code was shown.
    pub async fn prepare_codes(&self, login: &Login) -> Result<CodesPrepared> {
        self.ask(self.login_partition(login), &PrepareCodes {}).await
    }

    /// What somebody has signed in with.
    pub async fn list_devices(&self, login: &Login) -> Result<Vec<DeviceInfo>> {
        let question = ListDevices { login: login.clone() };
        Ok(self.ask(self.login_partition(login), &question).await?.devices)
    }

    /// A token for a program or a script of whoever is signed in.
    pub async fn create_device(&self, login: &Login, new: CreateDevice) -> Result<DeviceToken> {
        Ok(self.ask(self.login_partition(login), &new).await?.token)
    }

    /// Signs out a device, or all of them.
    pub async fn remove_device(&self, login: &Login, device: Option<DeviceId>) -> Result<AccountChanged> {
        let question = RemoveDevice { login: login.clone(), device };
        self.change(self.login_partition(login), &question).await
    }

    /// Returns the Web Push subscription of the calling device, and the key to subscribe with.
    pub async fn fetch_push(&self, subscriber: Subscriber) -> Result<PushStatus> {
        self.ask(self.login_partition(&subscriber.login), &FetchPush(subscriber)).await
    }

    /// Changes the Web Push subscription of the calling device.
    pub async fn change_push(&self, subscriber: Subscriber, change: PushChange) -> Result<()> {
        self.ask(self.login_partition(&subscriber.login), &ChangePush { subscriber, change }).await
    }

    /// Changes a group.
    pub async fn change_group(
        &self,
        tenant: TenantId,
        group: &GroupName,
        change: GroupChange,
    ) -> Result<GroupChanged> {
        let question = ChangeGroup { tenant, group: group.clone(), change };
        self.change(self.tenant_partition(tenant), &question).await
    }

    /// All groups of a tenant.
    pub async fn list_groups(&self, tenant: TenantId) -> Result<Vec<GroupInfo>> {
        let (partition, mut found, mut after) = (self.tenant_partition(tenant), Vec::new(), None);
        loop {
            let page = self.ask(partition, &ListGroups { tenant, after: after.clone() }).await?;
            found.extend(page.groups);
            match page.next.filter(|next| after.as_ref() < Some(next)) {
                Some(next) => after = Some(next),
                None => return Ok(found),
            }
        }
    }

    /// Everybody in a group.
    pub async fn list_members(&self, tenant: TenantId, group: &GroupName) -> Result<Vec<GroupMember>> {
        let (partition, mut found, mut after) = (self.tenant_partition(tenant), Vec::new(), None);
        loop {
            let question = ListMembers { tenant, group: group.clone(), after: after.clone() };
            let page = self.ask(partition, &question).await?;
            found.extend(page.members);
            match page.next.filter(|next| after.as_ref() < Some(next)) {
                Some(next) => after = Some(next),
                None => return Ok(found),
            }
        }
    }

    /// Changes who may use a namespace.
    pub async fn change_access(&self, change: ChangeAccess) -> Result<AccessChanged> {
        self.change(self.map().namespace_partition(change.namespace), &change).await
    }

    /// Keeps out whoever uses a shared folder because of what is around it, or lets them in again. For its owner.
    pub async fn close_folder(&self, namespace: NamespaceId, is_closed: bool) -> Result<Told> {
        self.change(self.map().namespace_partition(namespace), &CloseFolder { namespace, is_closed }).await
    }

    /// Who may use a namespace.
    pub async fn list_access(&self, namespace: NamespaceId) -> Result<AccessList> {
        self.ask(self.map().namespace_partition(namespace), &ListAccess { namespace }).await
    }

    /// Why somebody may use a namespace; nothing when they may not.
    pub async fn explain_access(&self, namespace: NamespaceId, who: &Principal) -> Result<Vec<AccessReason>> {
        let question = ExplainAccess { namespace, who: who.clone() };
        Ok(self.ask(self.map().namespace_partition(namespace), &question).await?.reasons)
    }

    /// All namespaces that somebody can use.
    pub async fn list_reach(&self, who: &Principal) -> Result<Vec<ReachedNamespace>> {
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

    /// Sets how many bytes a namespace may hold. For administrators.
    pub async fn set_quota(&self, namespace: NamespaceId, limit: Option<u64>) -> Result<()> {
        self.ask(self.map().namespace_partition(namespace), &SetQuota { namespace, limit }).await
    }

    /// Lets the administrator who asks read a namespace for a while.
    pub async fn break_glass(&self, question: BreakGlass) -> Result<()> {
        self.ask(self.map().namespace_partition(question.namespace), &question).await
    }

    /// What was done, the oldest first. For administrators.
    pub async fn list_audit_events(&self) -> Result<Vec<AuditEvent>> {
        let mut found = Vec::new();
        for partition in self.trees() {
            let mut after = 0;
            loop {
                let page = self.ask(partition, &ListAuditEvents { partition, after }).await?;
                let last = page.events.last().map(|(place, _)| *place);
                found.extend(page.events.into_iter().map(|(_, event)| event));
                match last.filter(|last| page.more && *last > after) {
                    Some(last) => after = last,
                    None => break,
                }
            }
        }
        found.sort_by_key(|event| event.time);
        Ok(found)
    }

    /// What was done lately, the newest first. For administrators.
    pub async fn list_newest_audit_events(&self) -> Result<Vec<AuditEvent>> {
        let mut found = Vec::new();
        for partition in self.trees() {
            let page = self.ask(partition, &ListAuditEvents { partition, after: u64::MAX }).await?;
            found.extend(page.events.into_iter().map(|(_, event)| event));
        }
        found.sort_by_key(|event| std::cmp::Reverse(event.time));
        found.truncate(AUDIT_PAGE_COUNT_MAX);
        Ok(found)
    }

    /// The former name of [`Self::list_audit_events`].
    #[deprecated(note = "renamed to `list_audit_events`")]
    pub async fn list_deeds(&self) -> Result<Vec<AuditEvent>> {
        self.list_audit_events().await
    }

    /// The former name of [`Self::list_newest_audit_events`].
    #[deprecated(note = "renamed to `list_newest_audit_events`")]
    pub async fn list_newest_deeds(&self) -> Result<Vec<AuditEvent>> {
        self.list_newest_audit_events().await
    }
}
