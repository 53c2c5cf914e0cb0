//! A partition's audit log, chained by hash from level 13 on (I-AUDIT).

use kv::{Order, Read};
use proto::audit::{AuditEvent, AuditMatches, AuditPage, SearchAudit};
use proto::audit_chain::{
    AUDIT_EVENT_COUNT_MAX, AUDIT_KEEP_TIME, AUDIT_YOUNG_COUNT_MAX, ChainEnds, ChainPage, chained,
};
use proto::command::{LEVEL_KEEP, LEVEL_NEWEST, LEVEL_REWIND};
use types::limits::AUDIT_PAGE_COUNT_MAX;
use types::{Millis, Result};

use super::key;
use super::row::{AuditHashRow, AuditRangeRow, DeliveredRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::limits::{AUDIT_SCAN_COUNT_MAX, AUDIT_TRIM_COUNT};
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
    let expired_count = count_expired(draft, &events, event.time)?;
    if draft.at.level >= LEVEL_REWIND {
        let mut ends =
            load(draft, &CHAIN)?.unwrap_or(ChainEnds { start: events.next, ..ChainEnds::default() });
        ends.head = chained(&ends.head, events.next, &event);
        draft.put(hash_key(events.next), &AuditHashRow(ends.head));
        draft.put(CHAIN, &ends);
    }
    draft.put(key::of_audit_event(events.next), &event);
    events.next += 1;
    evict(draft, events, expired_count)
}

/// Drops some of the oldest events up to a time, but none of those that a partition always keeps.
pub fn trim_audit(draft: &mut Draft<'_>, until: Millis) -> Result<(), Failure> {
    let (events, count) = surplus_until(draft, until, AUDIT_TRIM_COUNT)?;
    Ok(evict(draft, events, count)?)
}

/// How many events the log has.
pub fn count_audit_events(state: &dyn Read) -> Result<u64> {
    client_read(|| {
        let events: AuditRangeRow = load(state, &key::of_audit_range())?.unwrap_or_default();
        Ok(events.next - events.first)
    })
}

/// Whether [`trim_audit`] would drop any.
pub fn has_audit_surplus(state: &dyn Read, until: Millis) -> Result<bool> {
    client_read(|| Ok(surplus_until(state, until, 1)?.1 > 0))
}

fn surplus_until(state: &dyn Read, until: Millis, count_max: u64) -> Result<(AuditRangeRow, u64), Halt> {
    let events: AuditRangeRow = load(state, &key::of_audit_range())?.unwrap_or_default();
    let surplus = (events.next - events.first).saturating_sub(AUDIT_EVENT_COUNT_MAX).min(count_max);
    for count in 0..surplus {
        let oldest: Option<AuditEvent> = load(state, &key::of_audit_event(events.first + count))?;
        if oldest.is_none_or(|oldest| oldest.time > until) {
            return Ok((events, count));
        }
    }
    Ok((events, surplus))
}

/// Stores the log's range without its oldest events. The chain then begins with the hash of the last of those.
fn evict(draft: &mut Draft<'_>, events: AuditRangeRow, count: u64) -> Result<(), Halt> {
    for number in events.first..events.first + count {
        if let Some(AuditHashRow(base)) = load(draft, &hash_key(number))? {
            let ends: ChainEnds = load(draft, &CHAIN)?.unwrap_or_default();
            draft.put(CHAIN, &ChainEnds { start: number + 1, base, ..ends });
            draft.delete(hash_key(number));
        }
        draft.delete(key::of_audit_event(number));
    }
    draft.put(key::of_audit_range(), &AuditRangeRow { first: events.first + count, next: events.next });
    Ok(())
}

/// How many events make way for a new one: at most two, so that the log shrinks again after a busy year. From level 17,
/// none does: that is left to [`trim_audit`].
fn count_expired(draft: &Draft<'_>, events: &AuditRangeRow, now: Millis) -> Result<u64, Halt> {
    let count = events.next - events.first + 1;
    let surplus = count.saturating_sub(AUDIT_EVENT_COUNT_MAX);
    if draft.at.level < LEVEL_KEEP {
        return Ok(surplus.min(1));
    }
    if draft.at.level >= LEVEL_NEWEST {
        return Ok(0);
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

#[cfg(test)]
mod tests {
    use kv::MemKv;
    use proto::audit::Actor;
    use proto::audit_chain::ChainCheck;

    use super::*;
    use crate::draft::At;

    #[test]
    fn a_trim_drops_only_the_surplus_up_to_its_time() {
        for (surplus, until, want) in [(0, 9, 0), (3, 0, 0), (3, 2, 2), (1, 9, 1)] {
            let kv = MemKv::new(0);
            let mut draft = Draft::new(&kv, At { index: 1, time: Millis(9), level: LEVEL_NEWEST });
            for time in (1..=4).map(Millis) {
                let actor = Actor { who: "w".into(), from: None };
                let [action, target, detail] = ["a", "t", "d"].map(str::to_owned);
                append_audit_event(&mut draft, AuditEvent { time, actor, action, target, detail }).unwrap();
            }
            // The events between the fourth and the newest do not matter.
            draft.put(
                key::of_audit_range(),
                &AuditRangeRow { first: 0, next: AUDIT_EVENT_COUNT_MAX + surplus },
            );
            assert_eq!(has_audit_surplus(&draft, Millis(until)), Ok(want > 0));
            trim_audit(&mut draft, Millis(until)).unwrap();
            assert_eq!(has_audit_surplus(&draft, Millis(until)), Ok(false));
            assert_eq!(count_audit_events(&draft), Ok(AUDIT_EVENT_COUNT_MAX + surplus - want));
            let page = ChainPage { more: true, ..fetch_audit_chain(&draft, 0).unwrap() };
            assert_eq!((page.range.0, page.events[0].0), (want, want));
            ChainCheck::begin(&page, None).unwrap().add(&page).unwrap();
        }
    }
}
