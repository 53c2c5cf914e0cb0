//! Finds the namespaces of a drive and where their journals were at a time.

use kv::Read;
use proto::rewind::{CountChanges, RewindRequest, RewindScope, RewindVolume, Undoing};
use types::{Error, Millis, NamespaceId, Result, Seq};

use super::job;
use crate::failure::Failure;
use crate::limits::{CHANGE_PERIOD_COUNT_MAX, REWIND_RECORD_COUNT_MAX};
use crate::namespace::drive::{MaySee, volumes_within};
use crate::namespace::objects::horizon::{horizon, is_unversioned};
use crate::namespace::protection::partition_rules;
use crate::namespace::read::{client_read, namespace_row};
use crate::namespace::row::NamespaceRow;
use crate::namespace::sharing::veil::last_until;

/// What a rewind covers now. `own` is the identity that [`Undoing::Own`] means. It goes back no further than the
/// caller reads history.
pub fn rewind_scope(
    state: &dyn Read,
    (mut request, own): (RewindRequest, String),
    may_edit: MaySee<'_>,
    may_recover: MaySee<'_>,
    history_since: &dyn Fn(NamespaceId) -> Result<Millis>,
) -> Result<RewindScope> {
    let earlier = match request.undoing {
        Undoing::Rewind(id) => Some(client_read(|| job::find(state, request.namespace, id))?),
        _ => None,
    };
    request.time = earlier.as_ref().map_or(request.time, |job| job.started);
    if client_read(|| Ok(is_unversioned(state, request.namespace)?))? {
        check_unversioned(state, &request, may_recover)?;
    }
    let mut volumes = Vec::new();
    for id in client_read(|| volumes_within(state, request.namespace))? {
        if id != request.namespace && !may_edit(id)? {
            continue;
        }
        let row = client_read(|| namespace_row(state, id))?;
        let before = earlier.iter().flat_map(|job| &job.scope.volumes).find(|volume| volume.id == id);
        let after = match before {
            Some(volume) => volume.head,
            None => client_read(|| Ok(last_until(state, id, &row, request.time)?))?,
        };
        let since = history_since(id)?;
        let hidden = if since > request.time {
            client_read(|| Ok(last_until(state, id, &row, since)?))?
        } else {
            after
        };
        if hidden > after && id == request.namespace {
            return Err(Error::denied(
                "you had no access to this folder at that time: choose a later one, or ask its owner",
            ));
        }
        let after = after.max(hidden);
        if after <= row.floor && row.floor > Seq(0) {
            return Err(Error::invalid("history does not reach back to that time: choose a later one")
                .because(types::reason::before_history()));
        }
        volumes.push(RewindVolume { id, after, head: row.seq, may_recover: may_recover(id)? });
    }
    if volumes.iter().map(|volume| volume.head.0 - volume.after.0).sum::<u64>() > REWIND_RECORD_COUNT_MAX {
        return Err(Error::invalid(format!(
            "more than {REWIND_RECORD_COUNT_MAX} changes were made since then: choose a later time, or ask an \
             administrator to recover the files from the archive"
        )).because(types::reason::too_many_changes()));
    }
    Ok(RewindScope { request, own, volumes })
}

/// All the past that a bucket without versioning has is what the protection window hides.
fn check_unversioned(state: &dyn Read, request: &RewindRequest, may_recover: MaySee<'_>) -> Result<()> {
    let advice = "ask an administrator to recover it from the archive";
    if !partition_rules(state)?.is_protected {
        return Err(Error::invalid(format!(
            "this bucket has no versioning, and the cluster no protection window, so it keeps no history: {advice}"
        )));
    }
    if !may_recover(request.namespace)? {
        return Err(Error::denied("this bucket has no versioning, so only a manager can rewind it"));
    }
    let earliest = client_read(|| Ok(horizon(state, request.namespace)?))?;
    if request.time < earliest {
        return Err(Error::invalid(format!(
            "this bucket has no versioning, and the protection window reaches back only to Unix time {}: choose a \
             later time, or {advice}",
            earliest.0.div_ceil(1000)
        )));
    }
    Ok(())
}

/// The number of changes in each period, in the namespaces of a drive that the caller may see.
pub fn count_changes(state: &dyn Read, request: CountChanges, may_see: MaySee<'_>) -> Result<Vec<u64>> {
    let CountChanges { namespace, from, period_ms, count } = request;
    if count > CHANGE_PERIOD_COUNT_MAX {
        return Err(Error::invalid(format!("ask for at most {CHANGE_PERIOD_COUNT_MAX} periods")));
    }
    let mut counts = vec![0; count as usize];
    for id in client_read(|| volumes_within(state, namespace))? {
        if !may_see(id)? {
            continue;
        }
        client_read(|| -> Result<(), Failure> {
            let row = namespace_row(state, id)?;
            let mut floor = last_until(state, id, &row, from)?;
            for (number, count) in (1u64..).zip(&mut counts) {
                let end = Millis(from.0.saturating_add(number.saturating_mul(period_ms)));
                let last = last_until(state, id, &NamespaceRow { floor, ..row.clone() }, end)?;
                *count += last.0 - floor.0;
                floor = last;
            }
            Ok(())
        })?;
    }
    Ok(counts)
}
