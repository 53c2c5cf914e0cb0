//! Turns callers and names into what a tree partition needs to judge their access.

use std::collections::{BTreeMap, BTreeSet};

use access::principals;
use net::Caller;
use proto::command::NamespaceCommand;
use proto::groups::{FindGroupsOf, group_slot};
use proto::sharing::Accessor;
use types::{Millis, Principal, Result, TenantId};

use super::core::Metaserver;
use crate::limits::GROUP_LOOKUP_COUNT_MAX;

/// A node has no principals.
pub(super) fn of_caller(caller: &Caller) -> Accessor {
    let pass = caller.pass.as_deref();
    let joined = pass.into_iter().flat_map(|pass| pass.joined.iter().copied());
    let dates = [Millis(0)].into_iter().chain(joined).chain(std::iter::repeat(Millis(u64::MAX)));
    Accessor {
        principals: principals(caller.who()).into_iter().zip(dates).collect(),
        is_guest: pass.is_some_and(|pass| pass.scope.is_guest),
        is_confined: pass.is_some_and(|pass| !pass.bounds.namespaces.is_empty()),
        is_replica: false,
    }
}

/// People and groups, with the groups that they are in now.
pub(super) async fn look_up(
    server: &Metaserver,
    tenant: TenantId,
    named: impl IntoIterator<Item = Principal>,
) -> Result<BTreeMap<Principal, Accessor>> {
    let (named, mut all) = (Vec::from_iter(BTreeSet::from_iter(named)), BTreeMap::new());
    for part in named.chunks(GROUP_LOOKUP_COUNT_MAX) {
        let found = server.ask_slot(group_slot(tenant), &FindGroupsOf { tenant, who: part.to_vec() }).await?;
        for (who, found) in part.iter().zip(found) {
            let found = found?;
            all.insert(who.clone(), Accessor::of(who.clone(), found.groups.into_iter().zip(found.joined)));
        }
    }
    Ok(all)
}

/// Lets a person's command reach only the past and the closed folders that they do.
pub(super) fn limit(who: Accessor, command: NamespaceCommand) -> NamespaceCommand {
    if who.is_person() { NamespaceCommand::AsAccessor(who, Box::new(command)) } else { command }
}
