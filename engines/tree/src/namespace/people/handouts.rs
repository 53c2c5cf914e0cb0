//! Which credential has given access to whom (I-SCOPE). The rows themselves give none.

use kv::{Order, Read};
use proto::handouts::{Handout, NoteHandouts, NotedHandout};
use types::{Login, Result};

use super::{device, key, origins};
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::limits::HANDOUT_PAGE_COUNT_MAX;
use crate::namespace::read::client_read;
use crate::row::{decode, scan_page};

fn key_of(login: &Login, handout: &Handout) -> Vec<u8> {
    [key::handouts_of(login).0, proto::encode_plain(handout)].concat()
}

/// Refuses a credential that has been removed meanwhile.
pub(super) fn note(draft: &mut Draft<'_>, request: NoteHandouts) -> Result<(), Failure> {
    let NoteHandouts { login, maker, folder, root, handouts, .. } = request;
    device::owned_device(draft, &login, maker)?;
    let makers = origins::lineage(draft, maker)?;
    for handout in handouts {
        let key = key_of(&login, &handout);
        draft.put(key, &NotedHandout::new(handout, folder.clone(), root, makers.clone()));
    }
    Ok(())
}

/// A page of an account's handouts.
pub fn list_handouts(state: &dyn Read, login: &Login, after: Option<&Handout>) -> Result<Vec<NotedHandout>> {
    client_read(|| Ok(list(state, login, after, HANDOUT_PAGE_COUNT_MAX)?))
}

pub(super) fn erase(draft: &mut Draft<'_>, login: &Login) -> Result<(), Halt> {
    for noted in list(draft, login, None, usize::MAX)? {
        draft.delete(key_of(login, &noted.handout));
    }
    Ok(())
}

fn list(
    state: &dyn Read,
    login: &Login,
    after: Option<&Handout>,
    limit: usize,
) -> Result<Vec<NotedHandout>, Halt> {
    let ((first, end), mut found) = (key::handouts_of(login), Vec::new());
    let start = after.map_or(first, |last| [key_of(login, last), vec![0]].concat());
    scan_page(state, (&start, &end, Order::Forward), limit, |_, value| {
        found.push(decode(value)?);
        Ok(())
    })?;
    Ok(found)
}
