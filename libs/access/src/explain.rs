//! Explains a user's access to a namespace.

use proto::groups::Membership;
use proto::shares::{AccessGrant, AccessList, AccessReason, AccessRole};
use types::{GroupName, Millis, Principal};

/// All sources of a user's access at `now`: ownership, direct grants and group grants. `created` is the
/// namespace's creation time.
pub fn explain(
    who: &Principal,
    access: &AccessList,
    created: Millis,
    memberships: &[Membership],
    now: Millis,
) -> Vec<AccessReason> {
    let owned = AccessGrant {
        who: who.clone(),
        role: AccessRole::Owner,
        by: access.owner.clone(),
        since: created,
        until: None,
    };
    let owns =
        (who.to_string() == access.owner).then_some(AccessReason { grant: owned, through: Vec::new() });
    let unexpired = access.grants.iter().filter(|grant| grant.until.is_none_or(|until| now <= until));
    let reasons = unexpired.filter_map(|grant| {
        let through = if grant.who == *who { Some(Vec::new()) } else { group_chain(memberships, &grant.who) };
        through.map(|through| AccessReason { grant: grant.clone(), through })
    });
    owns.into_iter().chain(reasons).collect()
}

/// The chain of groups up to and including a principal.
fn group_chain(memberships: &[Membership], to: &Principal) -> Option<Vec<GroupName>> {
    let Principal::Group(group) = to else { return None };
    let found = memberships.iter().find(|membership| membership.group == *group)?;
    Some(found.through.iter().cloned().chain([group.clone()]).collect())
}
