//! Handlers for the namespace catalog. Each request goes to the partition that holds the name or the
//! namespace.

use std::sync::Arc;

use access::{Action, Privilege, authorize};
use net::Caller;
use proto::accounts::AccountState;
use proto::catalog::{
    CreateNamespace, DeleteNamespace, FindNamespace, ListNamespaces, NamespaceFound, NamespacePage, SetOwner,
    name_slot,
};
use proto::command::NamespaceCommand;
use proto::groups::group_slot;
use proto::organisation::OfferFolder;
use proto::roster::{AccountKind, GiveFolder};
use raft::State;
use tree::namespace::{self, Head};
use types::{Error, NamespaceId, NamespaceName, Principal, Result, TenantId};

use super::audit::AuditLog;
use super::core::Metaserver;
use super::people;
use super::quotas::Quotas;
use super::revocations::Revoker;
use super::served::served;

/// Creates, finds, transfers and deletes namespaces.
#[derive(Debug)]
pub(super) struct Catalog {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    quotas: Arc<Quotas>,
    revoker: Arc<Revoker>,
}

impl Catalog {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        quotas: Arc<Quotas>,
        revoker: Arc<Revoker>,
    ) -> Self {
        Self { server, audit_log, quotas, revoker }
    }

    pub(super) async fn create_namespace(
        &self,
        caller: &Caller,
        request: CreateNamespace,
    ) -> Result<NamespaceFound> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let CreateNamespace { name, owner } = request;
        let owner = owner.unwrap_or_else(|| caller.identity.to_string());
        if owner.starts_with("group/") {
            return Err(Error::invalid(
                "its members would get no access: create a team folder with `cloudsync admin team create`",
            ));
        }
        let (slot, what) = (name_slot(&name), ("namespace.create", name.to_string()));
        let command = NamespaceCommand::Create { name, owner: owner.clone(), tenant: TenantId::FIRST };
        let command = AuditLog::audited(caller, what, command);
        Ok(NamespaceFound { namespace: self.quotas.propose_with_quota(slot, &owner, 0, command).await? })
    }

    /// Creates a namespace that the cluster itself needs, or returns the existing one if the owner matches.
    pub(super) async fn put_namespace(&self, name: NamespaceName, owner: String) -> Result<NamespaceId> {
        let (slot, quota_owner) = (name_slot(&name), owner.clone());
        let command = NamespaceCommand::Create { name, owner, tenant: TenantId::FIRST };
        self.quotas.propose_with_quota(slot, &quota_owner, 0, command).await
    }

    pub(super) async fn find_namespace(
        &self,
        caller: &Caller,
        request: FindNamespace,
    ) -> Result<NamespaceFound> {
        authorize(&caller.identity, Action::ViewCluster)?;
        let group = self.server.group(self.server.name_partition(&request.name))?;
        // Ids are never reused, so a stale result can only point to a deleted namespace. Any replica that
        // knows the name may therefore respond, even without a leader.
        if let Ok(namespace) = group.read(|state| namespace::find_namespace(&served(state), &request.name)) {
            return Ok(NamespaceFound { namespace });
        }
        let find = move |state: &State| namespace::find_namespace(state, &request.name);
        Ok(NamespaceFound { namespace: self.server.read_newest(&group, find).await? })
    }

    /// For administrators and the owner. A user's namespace cannot be transferred to an administrator, who
    /// must use break-glass access instead.
    pub(super) async fn set_owner(&self, caller: &Caller, request: SetOwner) -> Result<()> {
        let SetOwner { namespace, owner } = request;
        let head = self.authorize_owner(caller, namespace).await?;
        let (partition, before) = (self.server.partition_of(namespace), Principal::parse(&head.owner));
        if matches!(before, Ok(Principal::User(_)))
            && matches!(Principal::parse(&owner), Ok(Principal::Admin(_)))
        {
            return Err(Error::denied(
                "it belongs to a user: an administrator can read it with `cloudsync admin break-glass`, which is audited",
            ));
        }
        if authorize(caller.who(), Action::AdministerCluster).is_err() {
            people::require_known_user(&self.server, head.tenant, &owner).await?;
        }
        let bytes = self
            .server
            .group(partition)?
            .read_snapshot(|state, _| namespace::fetch_namespace(&served(state), namespace))?
            .totals
            .bytes;
        let former_users = move |state: &State| namespace::inherited_principals(state, namespace);
        let mut former_users = self.server.read_newest(&self.server.group(partition)?, former_users).await?;
        former_users.extend(before);
        let command = NamespaceCommand::SetOwner { namespace, owner: owner.clone() };
        let what = ("namespace.owner", format!("id:{namespace} to {owner}"));
        let command = AuditLog::audited(caller, what, command);
        let () = self.quotas.propose_with_quota(namespace.slot(), &owner, bytes, command).await?;
        self.revoker.revoke_former_access(partition, head.tenant, &former_users).await.map(drop)
    }

    pub(super) async fn give_folder(&self, caller: &Caller, GiveFolder(id, heir): GiveFolder) -> Result<()> {
        let (server, head) = (&*self.server, self.server.administer(caller, id).await?);
        let found = people::record_of(server, &heir).await?.filter(|found| found.info.tenant == head.tenant);
        let Some(found) = found.filter(|found| found.info.state == AccountState::Active && !found.is_guest)
        else {
            return Err(Error::invalid(format!(
                "{heir} is not a member who can sign in: choose another successor"
            ))
            .because(types::reason::unfit_successor(&heir)));
        };
        let read = move |state: &State| {
            let is_bucket = namespace::is_bucket(state, id)?;
            Ok((namespace::given_bytes(state, id)?, namespace::inherited_principals(state, id)?, is_bucket))
        };
        let (partition, who) = (server.partition_of(id), Principal::User(heir));
        let (bytes, mut former_users, is_bucket) =
            server.read_newest(&server.group(partition)?, read).await?;
        former_users.extend(Principal::parse(&head.owner));
        let (owner, what) = (who.to_string(), ("namespace.owner", format!("id:{id} to {who}")));
        let former = match Principal::parse(&head.owner) {
            Ok(Principal::User(login)) if found.profile.kind == AccountKind::Team => {
                people::record_of(server, &login).await?
            }
            _ => None,
        };
        let stays = former.is_some_and(|it| {
            it.info.state == AccountState::Active && it.profile.kind == AccountKind::Person
        });
        let command = NamespaceCommand::GiveFolder(id, owner.clone(), stays);
        let command = AuditLog::audited(caller, what, command);
        let () = self.quotas.propose_with_quota(id.slot(), &owner, bytes, command).await?;
        if found.profile.kind == AccountKind::Team && found.profile.folder == Some(id) {
            let team =
                proto::sharing::FoundTeam { folder: id, team: found.info.login, founded: found.info.created };
            server.ask_slot(id.slot(), &team).await?;
        }
        self.revoker.revoke_former_access(partition, head.tenant, &former_users).await?;
        if is_bucket || found.profile.kind != AccountKind::Person {
            return Ok(());
        }
        let offer = OfferFolder {
            tenant: head.tenant,
            folder: id,
            changes: vec![(who, true)],
            reserved: Default::default(),
        };
        server.ask_slot(group_slot(head.tenant), &offer).await
    }

    pub(super) async fn delete_namespace(&self, caller: &Caller, request: DeleteNamespace) -> Result<()> {
        let DeleteNamespace { namespace, force } = request;
        self.authorize_owner(caller, namespace).await?;
        let what = ("namespace.delete", format!("id:{namespace}"));
        self.audit_log
            .commit(caller, what, namespace.slot(), NamespaceCommand::Delete { namespace, force })
            .await
    }

    async fn authorize_owner(&self, caller: &Caller, namespace: NamespaceId) -> Result<Head> {
        let privilege = match authorize(caller.who(), Action::AdministerCluster) {
            Ok(()) => Privilege::See,
            Err(_) => Privilege::Own,
        };
        self.server.authorize_newest(caller, namespace, privilege).await
    }

    pub(super) async fn list_namespaces(
        &self,
        caller: &Caller,
        request: ListNamespaces,
    ) -> Result<NamespacePage> {
        let sees_all = authorize(&caller.identity, Action::AdministerCluster).is_ok();
        let owner = (!sees_all).then(|| caller.identity.to_string());
        let ListNamespaces { partition, after, limit } = request;
        let group = self.server.tree_group(partition)?;
        let list = move |state: &State| namespace::list_namespaces(state, owner.as_deref(), after, limit);
        let mut page: NamespacePage = self.server.read_newest(&group, list).await?;
        page.namespaces.retain(|found| access::may_know_of(caller.who(), found.id));
        Ok(page)
    }
}
