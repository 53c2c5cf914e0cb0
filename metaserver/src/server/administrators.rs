//! Keeps an organisation from losing its last administrator. Whoever holds a certificate can always appoint another.

use std::collections::BTreeSet;

use net::Caller;
use proto::accounts::AccountState;
use proto::groups::ADMINISTRATORS;
use proto::roster::{AccountKind, PersonRecord};
use types::{Error, GroupName, Login, Principal, Result, TenantId};

use super::core::Metaserver;
use super::people;

/// What a change takes away.
#[derive(Clone, Copy, Debug)]
pub(super) enum Departure<'a> {
    Account(&'a Login),
    Group(&'a GroupName),
    Members(&'a GroupName, &'a [Principal]),
}

/// `Conflict` if no administrator could sign in afterwards.
pub(super) async fn keep_one(
    server: &Metaserver,
    caller: &Caller,
    tenant: TenantId,
    change: Departure<'_>,
) -> Result<()> {
    if caller.identity.is_admin() || tenant != TenantId::FIRST {
        return Ok(());
    }
    let who = match change {
        Departure::Account(login) => Principal::User(login.clone()),
        Departure::Group(group) | Departure::Members(group, _) => Principal::Group(group.clone()),
    };
    let is_concerned = who == all() || is_appointed(server, &who).await?;
    let stays = |group: &GroupName, member: &Principal| match change {
        Departure::Account(_) => *member != who,
        Departure::Group(gone) => group != gone,
        Departure::Members(from, members) => group != from || !members.contains(member),
    };
    let any = |_| std::future::ready(Ok(true));
    if is_concerned && !has_one(server, stays, any).await? && has_one(server, |_, _| true, any).await? {
        return Err(Error::conflict("this would remove the last administrator: appoint another one first")
            .because(types::reason::last_administrator()));
    }
    Ok(())
}

async fn is_appointed(server: &Metaserver, who: &Principal) -> Result<bool> {
    Ok(people::groups_of(server, TenantId::FIRST, who)
        .await?
        .iter()
        .any(|group| group.as_str() == ADMINISTRATORS))
}

fn all() -> Principal {
    Principal::Group(GroupName::parse(ADMINISTRATORS).expect("it is a valid name"))
}

/// Whether these memberships lead to an enabled administrator who passes a test.
pub(super) async fn has_one<F: Future<Output = Result<bool>>>(
    server: &Metaserver,
    counts: impl Fn(&GroupName, &Principal) -> bool,
    passes: impl Fn(PersonRecord) -> F,
) -> Result<bool> {
    for login in people::expand_groups_where(server, TenantId::FIRST, BTreeSet::from([all()]), counts).await?
    {
        let is_person = |it: &PersonRecord| it.profile.kind == AccountKind::Person && !it.is_guest;
        let record = people::record_of(server, &login).await?;
        if let Some(record) = record.filter(|it| it.info.state == AccountState::Active && is_person(it))
            && is_appointed(server, &Principal::User(login)).await?
            && passes(record).await?
        {
            return Ok(true);
        }
    }
    Ok(false)
}
