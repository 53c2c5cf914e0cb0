//! Ends the locks whose holders have lost their access or their devices (I-LOCK).
//!
//! Those facts are in other partitions, so the leader looks them up before a lock counts, if anything was revoked since.

use std::collections::BTreeMap;
use std::collections::BTreeSet;

use access::{AuditDuty, Privilege};
use env::time::{now, timeout};
use proto::command::NamespaceCommand;
use proto::scopes::FetchScopes;
use raft::State;
use tree::namespace::{self, HeldLock};
use types::{Login, NamespaceId, Principal, Result};

use super::core::Metaserver;
use super::{duty, people};
use crate::limits::{LOCK_CHECK_COUNT_MAX, LOCK_CHECK_PERIOD, LOCK_CHECK_RETRY_PAUSE, SETTLE_TIME_MAX};

/// Checks the locks around a namespace. They stay while that is impossible. False if no check was due.
pub(super) async fn end(server: &Metaserver, id: NamespaceId) -> bool {
    let Ok(group) = server.group(server.partition_of(id)) else { return false };
    if !group.is_leader() || group.read(|state| namespace::has_locks(state, id.slot())) != Ok(true) {
        return false;
    }
    let known = server.revocation_cache.known();
    let checks = || server.checked_locks.lock().expect("lock poisoned");
    if checks().get(&id).copied().is_some_and(|(then, due)| then == known && now() < due) {
        return false;
    }
    let checked = timeout(SETTLE_TIME_MAX, Box::pin(duty::under(AuditDuty::Upkeep, check(server, id)))).await;
    let mut pause = LOCK_CHECK_PERIOD;
    if !matches!(checked, Ok(Ok(()))) {
        pause = LOCK_CHECK_RETRY_PAUSE;
        tracing::debug!(namespace = %id, "the holders of locks could not be checked: {checked:?}");
    }
    let mut checks = checks();
    if checks.len() >= LOCK_CHECK_COUNT_MAX {
        checks.clear();
    }
    checks.insert(id, (known, now() + pause));
    true
}

async fn check(server: &Metaserver, id: NamespaceId) -> Result<()> {
    let (group, time) = (server.group(server.partition_of(id))?, server.env.clock.wall());
    let mut by_holder = BTreeMap::<Login, Vec<HeldLock>>::new();
    for lock in server.read(&group, move |state: &State| namespace::held_locks(state, id, time)).await? {
        if let Ok(Principal::User(login)) = Principal::parse(&lock.holder) {
            by_holder.entry(login).or_default().push(lock);
        }
    }
    let checks = by_holder.into_iter().map(|(login, locks)| lapsed(server, id, login, locks));
    let ended = Vec::from_iter(
        futures::future::try_join_all(checks).await?.into_iter().flatten().map(|lock| lock.id),
    );
    if ended.is_empty() {
        Ok(())
    } else {
        server.propose(group.id(), NamespaceCommand::EndLocks(ended)).await
    }
}

/// Those of one person's locks that must end.
async fn lapsed(
    server: &Metaserver,
    id: NamespaceId,
    login: Login,
    locks: Vec<HeldLock>,
) -> Result<Vec<HeldLock>> {
    let (group, time) = (server.group(server.partition_of(id))?, server.env.clock.agreed());
    let scopes = server.ask_slot(proto::accounts::login_slot(&login), &FetchScopes(login.clone())).await?;
    let tenant = server.read(&group, move |state: &State| namespace::head(state, id)).await?.tenant;
    let groups = people::groups_of(server, tenant, &Principal::User(login.clone())).await?;
    let (mut lapsed, mut can_edit) = (Vec::new(), BTreeMap::new());
    for id in BTreeSet::from_iter(locks.iter().map(|lock| lock.namespace)) {
        can_edit
            .insert(id, super::ties::audience(server, id).await?.may(Privilege::Edit, &login, &groups, time));
    }
    for lock in locks {
        let can_sign_in = scopes.is_active && lock.device.is_none_or(|device| scopes.find(device).is_some());
        lapsed.extend((!can_sign_in || !can_edit[&lock.namespace]).then_some(lock));
    }
    Ok(lapsed)
}
