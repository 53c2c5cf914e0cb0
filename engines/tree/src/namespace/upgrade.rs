//! Notes, when level 17 is reached, which of a partition's credentials, ACLs and changes of objects are from before it.

use kv::Read;
use proto::namespace::Record;
use proto::objects::EARLIER_ACLS;
use types::{Millis, NamespaceId, NamespaceName, Slot};

use super::key::{namespace_of, of_record};
use super::moves::TreeRows;
use super::objects::horizon::{is_unversioned, note_loss};
use super::objects::key::of_setting;
use super::objects::row::SettingRow;
use super::people::key::of_access_count;
use super::people::known;
use super::read::each_in_table;
use super::row::NamespaceRow;
use super::sharing;
use super::table::Table;
use crate::answer;
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::moving::admit_to;
use crate::row::{decode, load};

pub fn note_earlier(draft: &mut Draft<'_>) -> Result<(), Halt> {
    for id in known::possible_apps(draft)? {
        write_in(draft, id.slot(), |draft| known::await_migration(draft, id))?;
    }
    for id in buckets_without_members(draft)? {
        write_in(draft, id.slot(), |draft| draft.put(of_setting(id, EARLIER_ACLS), &SettingRow(Vec::new())))?;
    }
    for (id, changed) in unversioned_buckets(draft)? {
        admit_to::<TreeRows>(draft, [id.slot()], |draft| {
            answer::of(note_loss(draft, id, changed).map_err(Failure::Halted))
        })?;
    }
    Ok(())
}

/// Each with the time of its last change, which may have been an overwrite that nothing has hidden.
fn unversioned_buckets(state: &dyn Read) -> Result<Vec<(NamespaceId, Millis)>, Halt> {
    let mut found = Vec::new();
    each_in_table(state, Table::Namespace, |key, value| {
        if let Some(id) = namespace_of(key)
            && is_unversioned(state, id)?
            && let Some(last) = load::<Record>(state, &of_record(id, decode::<NamespaceRow>(value)?.seq))?
        {
            found.push((id, last.time));
        }
        Ok(())
    })?;
    Ok(found)
}

fn write_in(draft: &mut Draft<'_>, slot: Slot, write: impl Fn(&mut Draft<'_>)) -> Result<(), Halt> {
    admit_to::<TreeRows>(draft, [slot], |draft| {
        write(draft);
        answer::of(Ok::<(), Failure>(()))
    })?;
    Ok(())
}

/// Those that have never had any. The count of grants stays when the last one ends.
fn buckets_without_members(state: &dyn Read) -> Result<Vec<NamespaceId>, Halt> {
    let (mut buckets, mut found) = (Vec::new(), Vec::new());
    each_in_table(state, Table::Namespace, |key, value| {
        let row = decode::<NamespaceRow>(value)?;
        buckets.extend(namespace_of(key).filter(|_| NamespaceName::parse(&row.name).is_ok()));
        Ok(())
    })?;
    for id in buckets {
        if load::<u64>(state, &of_access_count(id))?.is_none() && sharing::above(state, id)?.is_empty() {
            found.push(id);
        }
    }
    Ok(found)
}
