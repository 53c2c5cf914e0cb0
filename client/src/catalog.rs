//! The namespace catalog: look up, create, list, transfer and delete namespaces.

use std::collections::BTreeMap;

use proto::catalog::{
    CreateNamespace, DeleteNamespace, FindNamespace, ListNamespaces, NamespaceInfo, SetOwner, name_slot,
};
use proto::quotas::FetchUse;
use types::limits::{ACCESS_CHANGE_COUNT_MAX, NAMESPACE_PAGE_COUNT_MAX};
use types::{Login, NamespaceId, NamespaceName, Result, Slot};

use crate::cluster::Cluster;

impl Cluster {
    /// The id of a namespace; `NotFound` if no namespace has that name.
    pub async fn find_namespace(&self, name: &NamespaceName) -> Result<NamespaceId> {
        let question = FindNamespace { name: name.clone() };
        Ok(self.ask(name_slot(name), &question).await?.namespace)
    }

    /// Creates a namespace, or returns the existing one if it has the same owner. The owner defaults to the
    /// caller.
    pub async fn create_namespace(&self, name: &NamespaceName, owner: Option<String>) -> Result<NamespaceId> {
        let question = CreateNamespace { name: name.clone(), owner };
        Ok(self.ask(name_slot(name), &question).await?.namespace)
    }

    /// All namespaces that the caller may see, in name order.
    pub async fn list_namespaces(&self) -> Result<Vec<NamespaceInfo>> {
        self.list_between_moves(|| self.list_namespaces_once()).await
    }

    async fn list_namespaces_once(&self) -> Result<Vec<NamespaceInfo>> {
        let list = |partition| async move {
            let (mut found, mut after) = (Vec::new(), None);
            loop {
                let limit = NAMESPACE_PAGE_COUNT_MAX as u32;
                let page = self.ask(partition, &ListNamespaces { partition, after, limit }).await?;
                found.extend(page.namespaces);
                match page.next {
                    Some(next) => after = Some(next),
                    None => return Ok(found),
                }
            }
        };
        let mut found = self.list_trees(list).await?;
        found.sort_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
        Ok(found)
    }

    /// The slots that hold a namespace, also a deleted one. Listings leave those out, but their cursor names them.
    pub(crate) async fn namespace_slots(&self) -> Result<Vec<Slot>> {
        let list = |partition| async move {
            let (mut found, mut after) = (Vec::new(), None);
            loop {
                let page = self.ask(partition, &ListNamespaces { partition, after, limit: 1 }).await?;
                let Some(id) = page.next else { return Ok(found) };
                found.push(id.slot());
                let Some(next) = Slot::new(id.slot().number() + 1) else { return Ok(found) };
                // A slot's ids count from 1.
                after = Some(NamespaceId::new(next, 0));
            }
        };
        self.list_between_moves(|| self.list_trees(list)).await
    }

    /// The bytes that count against each account's quota, in all that it owns.
    pub async fn stored_bytes(&self, logins: &[Login]) -> Result<BTreeMap<Login, u64>> {
        let mut all = BTreeMap::<Login, u64>::new();
        for some in logins.chunks(ACCESS_CHANGE_COUNT_MAX) {
            let ask = |partition| async move {
                self.ask(partition, &FetchUse { partition, logins: some.to_vec() }).await
            };
            let parts = self.list_between_moves(|| self.list_trees(ask)).await?;
            for (login, part) in some.iter().cycle().zip(parts) {
                *all.entry(login.clone()).or_default() += part.bytes;
            }
        }
        Ok(all)
    }

    /// Like [`Cluster::stored_bytes`], for one account.
    pub async fn stored_by(&self, login: &Login) -> Result<u64> {
        Ok(self.stored_bytes(std::slice::from_ref(login)).await?.into_values().sum())
    }

    /// Transfers ownership of a namespace.
    pub async fn set_owner(&self, namespace: NamespaceId, owner: String) -> Result<()> {
        self.ask(namespace.slot(), &SetOwner { namespace, owner }).await
    }

    /// Deletes a namespace, which must be empty unless `force` is set.
    pub async fn delete_namespace(&self, namespace: NamespaceId, force: bool) -> Result<()> {
        self.ask(namespace.slot(), &DeleteNamespace { namespace, force }).await
    }
}
