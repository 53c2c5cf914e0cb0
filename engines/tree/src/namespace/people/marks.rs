//! An account's favourites, recent items and noticed shares.

use kv::Read;
use proto::marks::{ChangeMarks, MarkChange, Marks};
use types::limits::FAVOURITE_COUNT_MAX;
use types::{Error, Login, Result};

use super::key;
use super::row::AccountRow;
use crate::draft::Draft;
use crate::failure::{Failure, refuse};
use crate::limits::{LOST_PLACE_COUNT_MAX, NOTICED_COUNT_MAX, RECENT_COUNT_MAX};
use crate::namespace::read::client_read;
use crate::row::load;

/// An account's marks.
pub fn marks(state: &dyn Read, login: &Login) -> Result<Marks> {
    client_read(|| Ok(load(state, &key::of_marks(login))?.unwrap_or_default()))
}

pub(super) fn change(draft: &mut Draft<'_>, request: ChangeMarks) -> Result<(), Failure> {
    AccountRow::find(draft, &request.login)?;
    let key = key::of_marks(&request.login);
    let mut marks: Marks = load(draft, &key)?.unwrap_or_default();
    match request.change {
        MarkChange::Favour(item) => {
            marks.favourites.retain(|other| *other != item);
            if marks.favourites.len() >= FAVOURITE_COUNT_MAX {
                return refuse(Error::conflict(format!(
                    "you have {FAVOURITE_COUNT_MAX} favourites: remove one first"
                )));
            }
            marks.favourites.insert(0, item);
        }
        MarkChange::Disfavour(items) => marks.favourites.retain(|item| !items.contains(item)),
        MarkChange::Open(item) => {
            marks.recent.retain(|(other, _)| *other != item);
            marks.recent.insert(0, (item, draft.at.time));
            marks.recent.truncate(RECENT_COUNT_MAX);
        }
        MarkChange::Forget(item) => marks.recent.retain(|(other, _)| *other != item),
        MarkChange::Notice(mut noticed) => {
            noticed.folders.truncate(NOTICED_COUNT_MAX);
            noticed.files.truncate(NOTICED_COUNT_MAX);
            (marks.noticed, marks.noticed_at) = (noticed, draft.at.time);
        }
        MarkChange::Lost(folder, place) => {
            marks.lost.retain(|(other, _)| *other != folder);
            if let Some(place) = place {
                marks.lost.insert(0, (folder, place));
                marks.lost.truncate(LOST_PLACE_COUNT_MAX);
            }
        }
    }
    draft.put(key, &marks);
    Ok(())
}
