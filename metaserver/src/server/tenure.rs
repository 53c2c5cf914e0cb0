//! Since when somebody has managed a link's target. A link lasts as long as that does (decision 0051).

use std::collections::BTreeMap;

use access::{Action, authorize};
use net::Caller;
use proto::links::{FetchTenures, LinkTarget, TenureQuestion};
use raft::State;
use tree::namespace::{self, ReachJudge, ReachPurpose};
use types::{Error, ErrorKind, Login, Millis, NamespaceId, Principal, Result, Slot};

use super::accessors;
use super::core::Metaserver;
use crate::limits::FOUND_LINK_COUNT_MAX;

/// Asks the slots of the targets. The answers are in the order of the questions.
pub(super) async fn tenures(server: &Metaserver, asked: Vec<TenureQuestion>) -> Result<Vec<Option<Millis>>> {
    let mut found = vec![None; asked.len()];
    let mut by_slot = BTreeMap::<Slot, (Vec<usize>, Vec<_>)>::new();
    for (index, question) in asked.into_iter().enumerate() {
        let (indexes, managers) = by_slot.entry(question.target.namespace.slot()).or_default();
        indexes.push(index);
        managers.push(question);
    }
    for (slot, (indexes, managers)) in by_slot {
        let answers = server.ask_slot(slot, &FetchTenures { slot, managers }).await?;
        indexes.into_iter().zip(answers).for_each(|(index, since)| found[index] = since);
    }
    Ok(found)
}

pub(super) async fn tenure(server: &Metaserver, login: &Login, target: LinkTarget) -> Result<Option<Millis>> {
    Ok(tenures(server, vec![TenureQuestion::of(login.clone(), target)]).await?.pop().flatten())
}

/// Whether a link no longer works, given since when its creator has managed its target.
pub(super) fn has_lapsed(granted: Option<Millis>, since: Option<Millis>) -> bool {
    since.is_none_or(|since| granted.is_some_and(|granted| since > granted))
}

/// The refusal of a link that has lapsed, has expired or is gone.
pub(super) fn link_ended() -> Error {
    Error::denied("this link has expired or was revoked: ask the sender for a new one")
        .because(types::reason::link_expired())
}

/// The namespace that a link's target is in now. A file may have moved.
pub(super) fn holder(state: &State, target: LinkTarget) -> Result<NamespaceId> {
    let may_have_moved = target.is_file && target.inode.slot() == target.namespace.slot();
    let now = if may_have_moved { namespace::holder_of(state, target.inode)? } else { None };
    Ok(now.unwrap_or(target.namespace))
}

pub(super) async fn fetch_tenures(
    server: &Metaserver,
    caller: &Caller,
    request: FetchTenures,
) -> Result<Vec<Option<Millis>>> {
    authorize(caller.who(), Action::ActAsNode)?;
    let FetchTenures { slot, managers: asked } = request;
    if asked.len() > FOUND_LINK_COUNT_MAX || asked.iter().any(|it| it.target.namespace.slot() != slot) {
        return Err(Error::invalid(format!("these are too many targets, or not all are in slot {slot}")));
    }
    let (group, now) = (server.group(server.map().tree_partition(slot))?, server.env.clock.agreed());
    // An owner's groups do not matter, and nor do those of a recipient without a tie.
    let read = move |state: &State| {
        let mut needed = BTreeMap::<_, Vec<_>>::new();
        for TenureQuestion { manager, target, recipient, .. } in &asked {
            let head = match namespace::head(state, holder(state, *target)?) {
                Err(e) if e.kind() == ErrorKind::NotFound => continue,
                head => head?,
            };
            let manager = Some(Principal::User(manager.clone())).filter(|who| who.to_string() != head.owner);
            let tied =
                if recipient.is_some() { namespace::tied_to(state, target.inode)? } else { Vec::new() };
            let recipient = recipient.clone().filter(|login| tied.contains(login)).map(Principal::User);
            needed.entry(head.tenant).or_default().extend(manager.into_iter().chain(recipient));
        }
        Ok((asked, needed))
    };
    let ((asked, needed), mut known) = (server.read_newest(&group, read).await?, BTreeMap::new());
    for (tenant, people) in needed {
        known.extend(accessors::look_up(server, tenant, people).await?);
    }
    let judge = move |state: &State| {
        let accessor = |login: &Login| {
            let who = Principal::User(login.clone());
            known.get(&who).cloned().unwrap_or_else(|| proto::sharing::Accessor::of(who, []))
        };
        let answer = |TenureQuestion { manager, target, created, recipient }| {
            if let Some(login) = &recipient
                && (ReachJudge { state, who: &accessor(login), now }).has_left(
                    target.inode,
                    login,
                    created,
                )?
            {
                return Ok(None);
            }
            let (reach, purpose) =
                (ReachJudge { state, who: &accessor(&manager), now }, ReachPurpose::Management(created));
            match target.is_file && target.inode.slot() == slot {
                true => reach.since(target.inode, target.namespace, purpose),
                false => reach.since_in(target.namespace, purpose),
            }
        };
        asked.into_iter().map(answer).collect()
    };
    server.read(&group, judge).await
}
