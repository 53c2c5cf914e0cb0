//! Tells a replica whether the access under which it has worked still lasts (I-READERS).

use access::Privilege;
use net::Caller;
use proto::seen::{ConfirmAccess, Seen};
use raft::State;
use tree::namespace::{self, ReachJudge, ReachPurpose};
use types::{Error, ErrorCause, Millis, Result};

use super::accessors;
use super::core::Metaserver;
use super::view::{may, permit, refuse_if_deleted};

pub(super) async fn confirm_access(
    server: &Metaserver,
    caller: &Caller,
    request: ConfirmAccess,
) -> Result<Seen> {
    let (caller, now) = (caller.clone(), server.env.clock.agreed());
    let group = server.group(server.partition_of(request.namespace))?;
    server.read_newest(&group, move |state: &State| confirm(state, &caller, request, now)).await
}

pub(super) fn confirm(state: &State, caller: &Caller, request: ConfirmAccess, now: Millis) -> Result<Seen> {
    let ConfirmAccess { namespace: id, seen } = request;
    if !may(state, caller, id, Privilege::Add, now)? {
        permit(state, caller, id, &namespace::head(state, id)?, Privilege::See, now)?.allowed?;
    }
    refuse_if_deleted(state, id)?;
    let who = accessors::of_caller(caller);
    let began =
        ReachJudge { state, who: &who, now }.since_in(id, ReachPurpose::Presence)?.unwrap_or_default();
    if seen.is_some_and(|seen| began > seen.0) {
        let ended = "your access to this folder has ended and begun anew since then";
        return Err(Error::denied(ended).with_cause(ErrorCause::AccessEnded));
    }
    Ok(Seen(now.max(began)))
}
