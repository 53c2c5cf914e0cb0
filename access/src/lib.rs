//! The one permission function: every door asks it (I-AUTH).
//!
//! Owns: what each kind of identity may do, what the roles of a namespace allow, why somebody may do something, the words of a
//! refusal; and what a bucket itself says of who may use it: its policy, and lists of grants.
//! Knows nothing of: how an identity was proven, where grants are kept, what a request does once it is allowed. Pure.

mod acl;
mod asker;
mod explain;
mod links;
mod policy;
mod roles;
#[cfg(test)]
mod tests;

use proto::Method;
use types::{Error, Identity, InodeId, Login, NodeId, Principal, Result, Scope, TenantId};

pub use acl::{Acl, Grantee, Permission};
pub use asker::Asker;
pub use explain::explain;
pub use policy::{Facts, Policy, PolicyDecision, PolicyQuestion, Requester};
pub use roles::{Ability, Standing};

/// What a request is about to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action<'a> {
    /// Does something with a namespace.
    UseNamespace(Ability, Standing<'a>),
    /// Asks which chunks exist in a scope, or stores one.
    StoreChunks(Scope),
    /// Reads a chunk without a ticket for it.
    ReadAnyChunk,
    /// Creates a bucket of their own.
    CreateBucket,
    /// Reads the map or the state of the cluster.
    ViewCluster,
    /// Asks who is in the groups of a tenant.
    ViewTenant(TenantId),
    /// Changes the cluster: tokens, namespaces, accounts.
    AdministerCluster,
    /// Sees or changes an account, and what its owner has signed in with.
    ActForAccount(&'a Login),
    /// Asks a metaserver anything of this kind. Only links are bound by that.
    Ask(Method),
    /// Names a file by its id, or by its path (`None`).
    NameFile(Option<InodeId>),
    /// What only nodes do among themselves.
    ActAsNode,
    /// What only one node may say: things about itself.
    ActFor(NodeId),
}

/// Allows the action, or answers `Denied` and what the caller can do about it.
pub fn authorize<'a>(who: impl Into<Asker<'a>>, action: Action<'_>) -> Result<()> {
    let who = who.into();
    let allowed = match (who.identity, action) {
        (_, Action::Ask(method)) => links::may_ask(who, method),
        (_, Action::NameFile(file)) => links::may_name(who, file),
        (Identity::Anonymous, _) => false,
        (Identity::Node(id), Action::ActFor(node)) => *id == node,
        (
            Identity::Node(_),
            Action::AdministerCluster
            | Action::ActForAccount(_)
            | Action::CreateBucket
            | Action::UseNamespace(Ability::Own, _),
        ) => false,
        (Identity::Node(_), _) => true,
        (_, Action::UseNamespace(ability, standing)) => roles::may(who, ability, &standing),
        (Identity::Admin(_), Action::ActAsNode | Action::ActFor(_) | Action::ReadAnyChunk) => false,
        (Identity::Admin(_), _) => true,
        (Identity::User(_), Action::AdministerCluster | Action::ActForAccount(_) | Action::ViewTenant(_))
            if who.is_administrator() =>
        {
            true
        }
        // Others' chunks are none of their business.
        (Identity::User(_), Action::StoreChunks(scope)) => {
            scope == Scope::of(who.tenant()) && roles::may_store(who)
        }
        (Identity::User(_), Action::CreateBucket) => who.is_whole(),
        (Identity::User(_), Action::ViewCluster) => true,
        (Identity::User(_), Action::ViewTenant(tenant)) => tenant == who.tenant(),
        (Identity::User(name), Action::ActForAccount(login)) => name == login.as_str() && who.is_whole(),
        (Identity::User(_), _) => false,
    };
    if allowed { Ok(()) } else { Err(Error::denied(refusal(who.identity, action))) }
}

/// The node that acts; `Denied` for anybody else.
pub fn acting_node(identity: &Identity) -> Result<NodeId> {
    match identity {
        Identity::Node(node) => Ok(*node),
        _ => Err(Error::denied(refusal(identity, Action::ActAsNode))),
    }
}

/// As whom somebody can have been given something: first as themselves, then through each of their groups. Nodes and
/// strangers cannot.
pub fn principals<'a>(who: impl Into<Asker<'a>>) -> Vec<Principal> {
    let who = who.into();
    let own = match who.identity {
        Identity::Admin(name) => Some(Principal::Admin(name.clone())),
        Identity::User(name) => {
            Login::parse(name).ok().filter(|login| login.as_str() == name).map(Principal::User)
        }
        Identity::Node(_) | Identity::Anonymous => None,
    };
    let groups = who.pass.iter().flat_map(|pass| pass.groups.iter().cloned().map(Principal::Group));
    own.into_iter().chain(groups).collect()
}

fn refusal(identity: &Identity, action: Action<'_>) -> String {
    let what = match action {
        Action::UseNamespace(ability, standing) => {
            let remedy = match identity {
                Identity::Admin(_) => {
                    "ask its owner, or use `cloudsync admin break-glass`, which leaves a trace"
                }
                _ => "ask its owner for access",
            };
            format!("{} namespace {}: {remedy}", ability.verb(), standing.namespace)
        }
        Action::StoreChunks(scope) => {
            format!(
                "store data in scope {scope}: only people of its tenant may, unless their token is limited"
            )
        }
        Action::ReadAnyChunk => "read a chunk without a ticket: open the version it belongs to".to_owned(),
        Action::CreateBucket => "create a bucket: sign in, without a limited token".to_owned(),
        Action::ViewCluster => "look at the cluster: sign in, or present a certificate of it".to_owned(),
        Action::ViewTenant(tenant) => format!("see the groups of tenant {tenant}: only its people may"),
        Action::AdministerCluster => {
            "administer the cluster: use the credentials of an administrator".to_owned()
        }
        Action::ActForAccount(login) => {
            format!("see or change the account {login}: sign in as {login}, without a limited token")
        }
        Action::Ask(_) | Action::NameFile(_) => {
            "ask for that with a link: it is for what it opens, and nothing else".to_owned()
        }
        Action::ActAsNode => "act as a node of the cluster: join it first".to_owned(),
        Action::ActFor(node) => format!("act for node {node}: only that node may"),
    };
    format!("{identity} may not {what}")
}
