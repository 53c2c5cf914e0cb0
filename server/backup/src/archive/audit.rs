//! Reads the audit log of a past point, which has the entries that the cluster has dropped since (I-AUDIT).

use env::task::blocking;
use kv::Read;
use proto::audit::AuditEvent;
use proto::audit_chain::ChainCheck;
use tree::namespace::fetch_audit_chain;
use types::{Millis, Result};

use super::recovery::{RecoveryGoal, Search};
use super::scratch::ScratchSpace;
use super::timeline::Timeline;

/// The time of the point, and its entries, oldest first. `Corrupt` if the chain of a partition is broken.
pub async fn read_audit_log(
    timeline: &Timeline,
    scratch: &ScratchSpace,
    goal: RecoveryGoal,
) -> Result<(Millis, Vec<AuditEvent>)> {
    let (goal, mut time, mut all) =
        (RecoveryGoal { accepts_missing_content: true, ..goal }, Millis(0), Vec::new());
    for batch in timeline.batches(scratch).await? {
        let state = Search::new(timeline, scratch, goal, batch)?.reach().await?.0.freeze()?;
        time = state.time;
        let read = move || {
            let of = |(id, rows)| {
                checked_events(rows).map_err(|e| e.context(format!("the audit log of partition {id}")))
            };
            state.trees().into_iter().map(of).collect::<Result<Vec<_>>>()
        };
        all.extend(blocking(read).await?.into_iter().flatten());
    }
    all.sort_by_key(|event| event.time);
    Ok((time, all))
}

fn checked_events(rows: &dyn Read) -> Result<Vec<AuditEvent>> {
    let (mut page, mut events) = (fetch_audit_chain(rows, 0)?, Vec::new());
    let mut check = ChainCheck::begin(&page, None)?;
    loop {
        check.add(&page)?;
        events.extend(page.events.into_iter().map(|(_, event, _)| event));
        if !page.more {
            return Ok(events);
        }
        page = fetch_audit_chain(rows, check.next)?;
    }
}
