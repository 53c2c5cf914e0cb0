//! A partition's audit log, chained by hash from level 13 on (I-AUDIT).

use kv::{Order, Read};
use proto::audit::{AuditEvent, AuditMatches, AuditPage, SearchAudit};
use proto::audit_chain::{
    AUDIT_EVENT_COUNT_MAX, AUDIT_KEEP_TIME, AUDIT_YOUNG_COUNT_MAX, ChainEnds, ChainPage, chained,
};
use proto::command::{LEVEL_KEEP, LEVEL_REWIND};
use types::limits::AUDIT_PAGE_COUNT_MAX;
use types::{Millis, Result};

use super::key;
use super::row::{AuditHashRow, AuditRangeRow, DeliveredRow};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::limits::AUDIT_SCAN_COUNT_MAX;
use crate::namespace::read::client_read;
use crate::namespace::row::bad_key;
use crate::namespace::table::Table;
use crate::row::{PARTITION, decode, load, scan_page};

const CHAIN: [u8; 3] = [PARTITION[0], PARTITION[1], Table::AuditChain.tag()];

fn hash_key(number: u64) -> Vec<u8> {
    [&PARTITION[..], &[Table::AuditHash.tag()], &number.to_be_bytes()].concat()
}

/// Appends to the audit log, and evicts the oldest events if they have expired.
pub fn append_audit_event(draft: &mut Draft<'_>, event: AuditEvent) -> Result<(), Halt> {
    let mut events: AuditRangeRow = load(draft, &key::of_audit_range())?.unwrap_or_default();
    let expired = events.first..events.first + count_expired(draft, &events, event.time)?;
    if draft.at.level >= LEVEL_REWIND {
        let mut ends =
            load(draft, &CHAIN)?.unwrap_or(ChainEnds { start: events.next, ..ChainEnds::default() });
        ends.head = chained(&ends.head, events.next, &event);
        draft.put(hash_key(events.next), &AuditHashRow(ends.head));
        for number in expired.clone() {
            if let Some(AuditHashRow(base)) = load(draft, &hash_key(number))? {
                (ends.start, ends.base) = (number + 1, base);
                draft.delete(hash_key(number));
            }
        }
        draft.put(CHAIN, &ends);
    }
    draft.put(key::of_audit_event(events.next), &event);
    (events.first, events.next) = (expired.end, events.next + 1);
    expired.for_each(|number| draft.delete(key::of_audit_event(number)));
    draft.put(key::of_audit_range(), &events);
    Ok(())
}

/// How many events make way for a new one: at most two, so that the log shrinks again after a busy year.
fn count_expired(draft: &Draft<'_>, events: &AuditRangeRow, now: Millis) -> Result<u64, Halt> {
    let count = events.next - events.first + 1;
    let surplus = count.saturating_sub(AUDIT_EVENT_COUNT_MAX);
    if draft.at.level < LEVEL_KEEP {
        return Ok(surplus.min(1));
    }
    for expired in 0..surplus.min(2) {
        let oldest: Option<AuditEvent> = load(draft, &key::of_audit_event(events.first + expired))?;
        let is_young = oldest.is_some_and(|it| u128::from(now.since(it.time)) < AUDIT_KEEP_TIME.as_millis());
        if is_young && count - expired <= AUDIT_YOUNG_COUNT_MAX {
            return Ok(expired);
        }
    }
    Ok(surplus.min(2))
}

/// Appends an event of the root partition, unless it has arrived before.
pub fn deliver_audit_event(draft: &mut Draft<'_>, number: u64, event: AuditEvent) -> Result<(), Halt> {
    let last = load::<DeliveredRow>(draft, &key::of_delivered())?;
    if last.is_some_and(|last| number <= last.number && event.time <= last.time) {
        return Ok(());
    }
    draft.put(key::of_delivered(), &DeliveredRow { number, time: event.time });
    append_audit_event(draft, event)
}

/// Lists audit events after a position.
pub fn list_audit_events(state: &dyn Read, after: u64) -> Result<AuditPage> {
    client_read(|| {
        let (start, end) = (key::of_audit_event(after), key::of_audit_event(u64::MAX));
        let mut events = Vec::new();
        let more = scan_page(state, (&start, &end, Order::Forward), AUDIT_PAGE_COUNT_MAX, |key, value| {
            let number = key::last_number(key).ok_or_else(bad_key::<AuditEvent>)?;
            // The cursor that resumes after this event.
            events.push((number + 1, decode(value)?));
            Ok(())
        })?;
        Ok(AuditPage { events, more })
    })
}

/// A page of events with their hashes, from a number on.
pub fn fetch_audit_chain(state: &dyn Read, from: u64) -> Result<ChainPage> {
    let AuditPage { events, more } = list_audit_events(state, from)?;
    client_read(|| {
        let AuditRangeRow { first, next } = load(state, &key::of_audit_range())?.unwrap_or_default();
        let with_hash = |(cursor, event): (u64, AuditEvent)| {
            Ok((cursor - 1, event, load(state, &hash_key(cursor - 1))?.map(|AuditHashRow(hash)| hash)))
        };
        let events = events.into_iter().map(with_hash).collect::<Result<_, Halt>>()?;
        Ok(ChainPage { range: (first, next), ends: load(state, &CHAIN)?, events, more })
    })
}

/// Looks through a bounded part of the log, newest first.
pub fn search_audit(state: &dyn Read, request: &SearchAudit) -> Result<AuditMatches> {
    client_read(|| {
        let (limit, mut found) =
            ((request.limit as usize).clamp(1, AUDIT_PAGE_COUNT_MAX), AuditMatches::default());
        let mut before = request.before;
        for _ in 0..AUDIT_SCAN_COUNT_MAX / AUDIT_PAGE_COUNT_MAX {
            let (start, end) = (key::of_audit_event(0), key::of_audit_event(before));
            let mut is_full = false;
            let more =
                scan_page(state, (&start, &end, Order::Backward), AUDIT_PAGE_COUNT_MAX, |key, value| {
                    is_full = found.0.len() == limit;
                    if !is_full {
                        before = key::last_number(key).ok_or_else(bad_key::<AuditEvent>)?;
                        let event = decode(value)?;
                        found.0.extend(request.filter.matches(&event).then_some((before, event)));
                    }
                    Ok(())
                })?;
            found.1 = (more || is_full).then_some(before);
            if !more || is_full {
                break;
            }
        }
        Ok(found)
    })
}
