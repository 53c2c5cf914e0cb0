//! How far an inbox was read, how it is mailed, the notices that wait for its digest, and the emails that wait for the
//! mail server.

use kv::Read;
use proto::inbox::{InboxChange, InboxState, MailChoice, MailFate};
use types::{Error, Login, Millis, Result};

use super::key;
use super::row::AccountRow;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{DIGEST_COUNT_MAX, OUTBOX_COUNT_MAX, URGENT_OUTBOX_COUNT_MAX};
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
    owners_of(state, |inbox| inbox.digest.first().is_some_and(|first| first.time <= begun))
}

/// The accounts of this partition for which emails wait.
pub fn waiting_outboxes(state: &dyn Read) -> Result<Vec<Login>> {
    owners_of(state, |inbox| !inbox.outbox.is_empty())
}

fn owners_of(state: &dyn Read, is_due: impl Fn(&InboxState) -> bool) -> Result<Vec<Login>> {
    let mut due = Vec::new();
    let read = each_in_table(state, Table::Inbox, |key, value| {
        if is_due(&decode::<InboxState>(value)?) {
            let login = std::str::from_utf8(&key[HEAD..]).ok().and_then(|name| Login::parse(name).ok());
            due.push(login.ok_or_else(bad_key::<InboxState>)?);
        }
        Ok(())
    });
    read.map(|()| due).map_err(Halt::into_error)
}

/// Returns why an email was given up, in the words of the audit log.
pub(super) fn change(
    draft: &mut Draft<'_>,
    login: &Login,
    change: InboxChange,
) -> Result<Option<&'static str>, Failure> {
    AccountRow::find(draft, login)?;
    let mut dropped = None;
    let mut inbox: InboxState = load(draft, &key::of_inbox(login))?.unwrap_or_default();
    match change {
        InboxChange::Read(until) => inbox.read = inbox.read.max(until.min(draft.at.time)),
        InboxChange::Choose(mail) => inbox.mail = mail,
        InboxChange::Keep(notice) => {
            let is_known =
                inbox.digest.iter().any(|it| (&it.sentence, &it.path) == (&notice.sentence, &notice.path));
            if inbox.mail != MailChoice::Daily || is_known || inbox.digest.len() >= DIGEST_COUNT_MAX {
                return Ok(None);
            }
            inbox.digest.push(notice);
        }
        InboxChange::Mailed(until) => inbox.digest.retain(|notice| notice.time > until),
        InboxChange::Queue(mail) => {
            if inbox.outbox.len() >= if mail.is_urgent { URGENT_OUTBOX_COUNT_MAX } else { OUTBOX_COUNT_MAX } {
                return refuse(Error::conflict(format!(
                    "too many emails to {login} wait for the mail server"
                )));
            }
            inbox.outbox.push(mail);
        }
        InboxChange::Dequeue(id, fate) => {
            let Some(at) = inbox.outbox.iter().position(|mail| mail.id == id) else { return Ok(None) };
            inbox.outbox.remove(at);
            dropped = match fate {
                MailFate::Accepted => None,
                MailFate::Refused => Some("the mail server refused it"),
                MailFate::Expired => Some("it expired before the mail server took it"),
                MailFate::Unreachable => Some("the account cannot be written to any more"),
            };
        }
        _ => {}
    }
    if inbox.mail == MailChoice::Never {
        inbox.digest.clear();
    }
    draft.put(key::of_inbox(login), &inbox);
    Ok(dropped)
}
