//! The revocation log: sequenced permission changes for all nodes that serve users. Entries are kept while an
//! older session token may exist, up to a maximum count.

use kv::{Order, Read};
use proto::command::LEVEL_KEEP;
use proto::revocations::{Revocation, RevocationPage};
use types::limits::{CLOCK_SKEW_MAX, REVOCATION_PAGE_COUNT_MAX, SESSION_TOKEN_MS_MAX};
use types::{Error, Result, RevocationId};

use super::row::{self, RevocationRow, RevocationsRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{EARLY_REVOCATION_COUNT_MAX, REVOCATION_COUNT_MAX, REVOCATION_PRUNE_COUNT_MAX};
use crate::row::{decode, load, scan_page};

/// A page of the revocations after an id.
pub fn revocations_after(state: &dyn Read, known: RevocationId) -> Result<RevocationPage> {
    page(state, known).map_err(Halt::into_error)
}

fn page(state: &dyn Read, known: RevocationId) -> Result<RevocationPage, Halt> {
    let RevocationsRow { floor, newest } = load(state, row::REVOCATION_BOUNDS)?.unwrap_or_default();
    let (start, end) = (row::revocation_key(known.max(floor).next()), kv::prefix_end(row::REVOCATIONS));
    let mut revocations = Vec::new();
    let more = scan_page(state, (&start, &end, Order::Forward), REVOCATION_PAGE_COUNT_MAX, |key, value| {
        revocations.push((row::revocation_of(key)?, decode::<RevocationRow>(value)?.revocation));
        Ok(())
    })?;
    let last = revocations.last().map(|(id, _)| *id).filter(|_| more);
    Ok(RevocationPage { revocations, newest: last.unwrap_or(newest), floor, more })
}

/// Appends revocations and returns the last id.
pub fn announce(draft: &mut Draft<'_>, revocations: Vec<Revocation>) -> Result<RevocationId, Failure> {
    if revocations.len() > REVOCATION_PAGE_COUNT_MAX {
        return refuse(Error::invalid(format!("{} revocations at once", revocations.len())));
    }
    let mut bounds: RevocationsRow = load(draft, row::REVOCATION_BOUNDS)?.unwrap_or_default();
    let time = draft.at.time;
    for revocation in revocations {
        bounds.newest = bounds.newest.next();
        draft.put(row::revocation_key(bounds.newest), &RevocationRow { time, revocation });
    }
    let count_max =
        if draft.at.level >= LEVEL_KEEP { REVOCATION_COUNT_MAX } else { EARLY_REVOCATION_COUNT_MAX };
    for _ in 0..REVOCATION_PRUNE_COUNT_MAX {
        let oldest = row::revocation_key(bounds.floor.next());
        let Some(RevocationRow { time: announced, .. }) = load(draft, &oldest)? else { break };
        let is_over = time.since(announced) > SESSION_TOKEN_MS_MAX + CLOCK_SKEW_MAX.as_millis() as u64;
        if !is_over && bounds.newest.0 - bounds.floor.0 <= count_max {
            break;
        }
        draft.delete(oldest);
        bounds.floor = bounds.floor.next();
    }
    draft.put(row::REVOCATION_BOUNDS, &bounds);
    Ok(bounds.newest)
}
