//! The single authorization function, used by every entry point (I-AUTH).
//!
//! Owns: the permissions of each kind of identity and each role, access explanations, denial messages, and
//! bucket policies and ACLs.
//! Knows nothing of: authentication, grant storage, request execution. Pure.

mod acl;
mod duties;
mod explain;
mod imports;
mod links;
mod policy;
mod roles;
mod rules;
mod scopes;
mod subject;
#[cfg(test)]
mod tests;

use proto::Method;
use proto::roster::DirectoryFeed;
use types::{
    Error, ErrorReason, Identity, InodeId, Login, NodeId, Principal, Result, Scope, TenantId, reason,
};

pub use acl::{Acl, Grantee, Permission};
pub use duties::{AuditDuty, HoldDuty, duties_of};
pub use explain::explain;
pub use imports::may_import;
pub use policy::{Facts, LOGGING_SERVICE, Policy, PolicyDecision, PolicyRequest, Requester};
pub use roles::{NamespaceFacts, Privilege};
pub use rules::{LinkFacts, Ruling};
pub use scopes::may_know_of;
pub use subject::AuthSubject;

/// What somebody is told who lacks a required second factor.
pub const NEEDS_CODES: &str = "your organisation requires two-factor authentication: sign in with your password and set it \
                               up, in the browser or with `cloudsync codes on`";

/// An action to authorize.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action<'a> {
    /// Acts on a namespace.
    UseNamespace(Privilege, NamespaceFacts<'a>),
    /// Stores chunks in a scope, or pins those that the caller has sent.
    StoreChunks(Scope),
    /// Reads a chunk without a ticket for it.
    ReadAnyChunk,
    /// Creates a bucket owned by the caller.
    CreateBucket,
    /// Reads the map or the state of the cluster.
    ViewCluster,
    /// Reads how much is stored, which after an upload tells whether the cluster had that content.
    ViewTotals,
    /// Lists a tenant's groups and their members.
    ViewTenant(TenantId),
    /// Changes the cluster: tokens, namespaces, accounts.
    AdministerCluster,
    /// Reads a tenant's accounts and groups, and changes those that this directory feeds.
    Provision(TenantId, DirectoryFeed),
    /// Views or changes an account and its devices.
    ActForAccount(&'a Login),
    /// Calls this metaserver method. Restricts only link sessions, app passwords, guests and edges.
    Ask(Method),
    /// Addresses a file by its id, or by its path (`None`).
    NameFile(Option<InodeId>),
    /// A node-to-node operation.
    ActAsNode,
    /// An operation that a node may perform only for itself.
    ActFor(NodeId),
    /// Exchanges the caller's tickets for an edge's.
    ExchangeTickets,
    /// Brings people's files from another system.
    Import,
}

/// Allows the action, or returns `Denied` with a hint for the caller.
pub fn authorize<'a>(who: impl Into<AuthSubject<'a>>, action: Action<'_>) -> Result<()> {
    let who = who.into();
    let allowed = match (who.identity, action) {
        (Identity::Edge(_), _) => action == Action::ViewCluster,
        (_, Action::Ask(method)) => links::may_call(who, method) && scopes::may_call(who, method),
        (_, Action::NameFile(file)) => links::may_address(who, file),
        (Identity::Anonymous, _) => false,
        (Identity::Node(_), Action::Provision(_, feed)) => feed == DirectoryFeed::Ldap,
        (Identity::User(_), Action::Provision(tenant, feed)) => {
            who.is_administrator()
                || (who.is_provisioner() && feed == DirectoryFeed::Scim && tenant == who.tenant())
        }
        (Identity::Node(id), Action::ActFor(node)) => *id == node,
        (
            Identity::Node(_),
            Action::AdministerCluster
            | Action::ActForAccount(_)
            | Action::CreateBucket
            | Action::Import
            | Action::UseNamespace(Privilege::Own, _),
        ) => false,
        (Identity::Node(_), _) => true,
        (_, Action::UseNamespace(privilege, facts)) => roles::may(who, privilege, &facts),
        (Identity::Admin(_), Action::ActAsNode | Action::ActFor(_) | Action::ReadAnyChunk) => false,
        (Identity::Admin(_), _) => true,
        (
            Identity::User(_),
            Action::AdministerCluster | Action::ActForAccount(_) | Action::ViewTenant(_) | Action::ViewTotals,
        ) if who.is_administrator() => true,
        // Users cannot access other tenants' chunks.
        (Identity::User(_), Action::StoreChunks(scope)) => {
            scope == Scope::of(who.tenant()) && roles::may_store(who)
        }
        (Identity::User(_), Action::CreateBucket) => who.is_unrestricted(),
        (Identity::User(_), Action::ViewCluster | Action::ExchangeTickets) => true,
        (Identity::User(_), Action::ViewTenant(tenant)) => tenant == who.tenant(),
        (Identity::User(name), Action::ActForAccount(login)) => {
            name == login.as_str() && who.is_unrestricted()
        }
        (Identity::User(_), _) => false,
    };
    if allowed { Ok(()) } else { Err(Error::denied(refusal(who, action)).because(reason_for(who, action))) }
}

/// The name under which the index remembers the chunks that the caller has sent. Those who share a name learn what
/// each other has sent, so a limited credential has its own. A link has none, because strangers share it, and nor has
/// a node, which may know of every chunk.
pub fn sender<'a>(who: impl Into<AuthSubject<'a>>) -> Option<String> {
    let who = who.into();
    match (who.identity, who.pass) {
        (Identity::Node(_), _) => None,
        _ if links::link_target(who).is_some() => None,
        (identity, Some(pass)) if !who.is_unrestricted() => Some(format!("{identity} {}", pass.device)),
        (identity, _) => Some(identity.to_string()),
    }
}

/// The calling node; `Denied` for any other caller.
pub fn acting_node(identity: &Identity) -> Result<NodeId> {
    match identity {
        Identity::Node(node) => Ok(*node),
        _ => Err(Error::denied(refusal(identity.into(), Action::ActAsNode))),
    }
}

/// The calling edge's name; `Denied` for any other caller.
pub fn acting_edge(identity: &Identity) -> Result<&str> {
    match identity {
        Identity::Edge(name) => Ok(name),
        _ => Err(Error::denied(format!(
            "{identity} is not an edge: use credentials from `cloudsync admin cert issue edge/NAME`"
        ))),
    }
}

/// The caller's principals: the caller first, then its groups. Nodes and anonymous callers have none.
pub fn principals<'a>(who: impl Into<AuthSubject<'a>>) -> Vec<Principal> {
    let who = who.into();
    let own = match who.identity {
        Identity::Admin(name) => Some(Principal::Admin(name.clone())),
        Identity::User(name) => {
            Login::parse(name).ok().filter(|login| login.as_str() == name).map(Principal::User)
        }
        Identity::Node(_) | Identity::Edge(_) | Identity::Anonymous => None,
    };
    let groups = who.pass.iter().flat_map(|pass| pass.groups.iter().cloned().map(Principal::Group));
    own.into_iter().chain(groups).collect()
}

fn reason_for(who: AuthSubject<'_>, action: Action<'_>) -> Option<ErrorReason> {
    match action {
        Action::UseNamespace(..) if links::link_target(who).is_some() => Some(reason::link_forbids()),
        _ if who.scope().needs_codes => Some(reason::codes_required()),
        Action::UseNamespace(Privilege::See, _) => Some(reason::no_access()),
        _ => None,
    }
}

fn refusal(who: AuthSubject<'_>, action: Action<'_>) -> String {
    let identity = who.identity;
    // A link acts in its creator's name.
    if let (Some(_), Action::UseNamespace(privilege, _)) = (links::link_target(who), action) {
        return format!("this link may not {} this folder: ask its sender", privilege.verb());
    }
    match (action, who.scope()) {
        (_, scope) if scope.needs_codes => return NEEDS_CODES.to_owned(),
        (Action::Ask(_) | Action::AdministerCluster, scope) if scope.is_app => {
            return "an app password or a limited token opens only files: sign in, or create a token with `--account`".to_owned();
        }
        (Action::Ask(_) | Action::UseNamespace(Privilege::Manage | Privilege::Own, _), scope)
            if scope.is_guest =>
        {
            return "a guest can only use what others have shared: ask an administrator to make you a member"
                .to_owned();
        }
        _ => {}
    }
    let what = match action {
        _ if identity.is_edge() => "do that: an edge only fetches chunks for its readers".to_owned(),
        Action::ExchangeTickets => "read through an edge: sign in".to_owned(),
        Action::UseNamespace(privilege, facts) if !roles::is_within_bounds(who, privilege, &facts) => {
            format!(
                "{} this folder with this limited credential: name a folder that it covers, or use another one",
                privilege.verb()
            )
        }
        Action::UseNamespace(Privilege::Manage, _) if matches!(identity, Identity::User(_)) => {
            "manage access to this folder, or delete from it for good: ask its owner".to_owned()
        }
        Action::UseNamespace(privilege, _) if matches!(identity, Identity::User(_)) => {
            format!("{} this folder: ask its owner for access", privilege.verb())
        }
        Action::UseNamespace(privilege, facts) => {
            let remedy = match identity {
                Identity::Admin(_) => "ask its owner, or use `cloudsync admin break-glass`, which is audited",
                _ => "ask its owner for access",
            };
            format!("{} namespace {}: {remedy}", privilege.verb(), facts.namespace)
        }
        Action::StoreChunks(scope) => {
            format!(
                "store data in scope {scope}: only users of that tenant may, unless their token is limited"
            )
        }
        Action::ReadAnyChunk => "read a chunk without a ticket: open the version it belongs to".to_owned(),
        Action::CreateBucket => "create a bucket: sign in, without a limited token".to_owned(),
        Action::ViewCluster => "view the cluster: sign in, or present a cluster certificate".to_owned(),
        Action::ViewTenant(tenant) => format!("see the groups of tenant {tenant}: only its users may"),
        Action::AdministerCluster | Action::Provision(..) | Action::ViewTotals => {
            "administer the cluster: use the credentials of an administrator".to_owned()
        }
        Action::ActForAccount(login) => {
            format!("see or change the account {login}: sign in as {login}, without a limited token")
        }
        Action::Ask(_) | Action::NameFile(_) => {
            "do that with a link: a link gives access only to its target".to_owned()
        }
        Action::Import => "import files: use an administrator's certificate".to_owned(),
        Action::ActAsNode => "act as a node of the cluster: join it first".to_owned(),
        Action::ActFor(node) => format!("act for node {node}: only that node may"),
    };
    format!("{identity} may not {what}")
}
