//! Notices: changes of people's rights, numbered for all nodes that serve people. They are kept for as long as there can be a
//! pass that is older, and never more than a bounded number.

use kv::{Order, Read};
use proto::notices::{Notice, NoticePage};
use types::limits::{
    CLOCK_SKEW_MAX, NOTICE_COUNT_MAX, NOTICE_FORGOTTEN_COUNT_MAX, NOTICE_PAGE_COUNT_MAX, SESSION_TOKEN_MS_MAX,
};
use types::{Error, NoticeId, Result};

use super::row::{self, NoticeRow, NoticesRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::row::{decode, load, scan_page};

/// The notices after a place, as many as fit into a page.
pub fn notices_after(state: &dyn Read, known: NoticeId) -> Result<NoticePage> {
    page(state, known).map_err(Halt::into_error)
}

fn page(state: &dyn Read, known: NoticeId) -> Result<NoticePage, Halt> {
    let NoticesRow { floor, newest } = load(state, row::NOTICE_PLACES)?.unwrap_or_default();
    let (start, end) = (row::notice_key(known.max(floor).next()), kv::prefix_end(row::NOTICES));
    let mut notices = Vec::new();
    let more = scan_page(state, (&start, &end, Order::Forward), NOTICE_PAGE_COUNT_MAX, |key, value| {
        notices.push((row::notice_of(key)?, decode::<NoticeRow>(value)?.notice));
        Ok(())
    })?;
    let last = notices.last().map(|(id, _)| *id).filter(|_| more);
    Ok(NoticePage { notices, newest: last.unwrap_or(newest), floor, more })
}

/// Adds notices and returns the place of the last one.
pub fn announce(draft: &mut Draft<'_>, notices: Vec<Notice>) -> Result<NoticeId, Failure> {
    if notices.len() > NOTICE_PAGE_COUNT_MAX {
        return refuse(Error::invalid(format!("{} notices at once", notices.len())));
    }
    let mut places: NoticesRow = load(draft, row::NOTICE_PLACES)?.unwrap_or_default();
    let time = draft.at.time;
    for notice in notices {
        places.newest = places.newest.next();
        draft.put(row::notice_key(places.newest), &NoticeRow { time, notice });
    }
    for _ in 0..NOTICE_FORGOTTEN_COUNT_MAX {
        let oldest = row::notice_key(places.floor.next());
        let Some(NoticeRow { time: told, .. }) = load(draft, &oldest)? else { break };
        let is_over = time.since(told) > SESSION_TOKEN_MS_MAX + CLOCK_SKEW_MAX.as_millis() as u64;
        if !is_over && places.newest.0 - places.floor.0 <= NOTICE_COUNT_MAX {
            break;
        }
        draft.delete(oldest);
        places.floor = places.floor.next();
    }
    draft.put(row::NOTICE_PLACES, &places);
    Ok(places.newest)
}
