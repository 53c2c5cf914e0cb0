//! What a namespace remembers of its former owners, and a home of those before it.

use kv::Read;
use types::NamespaceId;

use super::key::of_heritage;
use super::row::HeritageRow;
use crate::draft::Draft;
use crate::failure::Halt;
use crate::row::load;

pub fn of(state: &dyn Read, id: NamespaceId) -> Result<HeritageRow, Halt> {
    Ok(load(state, &of_heritage(id))?.unwrap_or_default())
}

pub fn change(
    draft: &mut Draft<'_>,
    id: NamespaceId,
    edit: impl FnOnce(&mut HeritageRow),
) -> Result<(), Halt> {
    let old = of(draft, id)?;
    let mut new = old.clone();
    edit(&mut new);
    if new != old {
        draft.put(of_heritage(id), &new);
    }
    Ok(())
}

/// A folder that is shared inside what somebody has left was left by them too.
pub fn inherit(draft: &mut Draft<'_>, from: NamespaceId, to: NamespaceId) -> Result<(), Halt> {
    let leavers = of(draft, from)?.leavers;
    change(draft, to, |row| row.leavers.extend(leavers))
}

/// The home that a person's account began with, given their present one.
pub fn first_home(state: &dyn Read, home: NamespaceId) -> Result<NamespaceId, Halt> {
    Ok(of(state, home)?.earlier_homes.first().copied().unwrap_or(home))
}
