//! How far an inbox was read, how it is mailed, and the notices that wait for its digest.

use kv::Read;
use proto::inbox::{InboxChange, InboxState, MailChoice};
use types::{Login, Millis, Result};

use super::key;
use super::row::AccountRow;
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::limits::DIGEST_COUNT_MAX;
use crate::namespace::key::HEAD;
use crate::namespace::read::{client_read, each_in_table};
use crate::namespace::row::bad_key;
use crate::namespace::table::Table;
use crate::row::{decode, load};

/// The default for an account that has never used its inbox.
pub fn fetch_inbox(state: &dyn Read, login: &Login) -> Result<InboxState> {
    client_read(|| Ok(load(state, &key::of_inbox(login))?.unwrap_or_default()))
}

/// The accounts of this partition whose digest began by this time.
pub fn due_digests(state: &dyn Read, begun: Millis) -> Result<Vec<Login>> {
    let mut due = Vec::new();
    let read = each_in_table(state, Table::Inbox, |key, value| {
        if decode::<InboxState>(value)?.digest.first().is_some_and(|first| first.time <= begun) {
            let login = std::str::from_utf8(&key[HEAD..]).ok().and_then(|name| Login::parse(name).ok());
            due.push(login.ok_or_else(bad_key::<InboxState>)?);
        }
        Ok(())
    });
    read.map(|()| due).map_err(Halt::into_error)
}

pub(super) fn change(draft: &mut Draft<'_>, login: &Login, change: InboxChange) -> Result<(), Failure> {
    AccountRow::find(draft, login)?;
    let mut inbox: InboxState = load(draft, &key::of_inbox(login))?.unwrap_or_default();
    match change {
        InboxChange::Read(until) => inbox.read = inbox.read.max(until.min(draft.at.time)),
        InboxChange::Choose(mail) => inbox.mail = mail,
        InboxChange::Keep(notice) => {
            let is_known =
                inbox.digest.iter().any(|it| (&it.sentence, &it.path) == (&notice.sentence, &notice.path));
            if inbox.mail != MailChoice::Daily || is_known || inbox.digest.len() >= DIGEST_COUNT_MAX {
                return Ok(());
            }
            inbox.digest.push(notice);
        }
        InboxChange::Mailed(until) => inbox.digest.retain(|notice| notice.time > until),
        _ => {}
    }
    if inbox.mail == MailChoice::Never {
        inbox.digest.clear();
    }
    draft.put(key::of_inbox(login), &inbox);
    Ok(())
}
