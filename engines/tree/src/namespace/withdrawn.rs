//! What had been moved out of a shared folder before a restore (I-ERASE). A device that missed the move would upload it
//! there again, so it is known by its content, and by its place in case it was edited.
//!
//! The names that closed folders have given up are noted too. People may use those again, so only devices that ask avoid them.

use kv::Read;
use serde::{Deserialize, Serialize};
use types::{ChunkId, Error, Millis, Name, NamespaceId, Path};

use super::key;
use super::table::Table;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::WITHDRAWN_MS_MAX;
use crate::row::{load, rows};

/// Until when it stays out. The row that names nothing says that the namespace has others.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct WithdrawnRow(pub Millis);

rows! {
    "withdrawn content" = WithdrawnRow;
}

fn key_of(id: NamespaceId, content: &[u8]) -> Vec<u8> {
    key::namespace(id, Table::Withdrawn, &[content])
}

/// What stands for a path among the contents.
pub fn place(path: &Path) -> ChunkId {
    ChunkId(blake3::derive_key("cloudsync withdrawn place", path.to_string().as_bytes()))
}

pub fn add(draft: &mut Draft<'_>, id: NamespaceId, content: ChunkId, until: Millis) {
    draft.put(key_of(id, &[]), &WithdrawnRow(until));
    draft.put(key_of(id, &content.0), &WithdrawnRow(until));
}

pub fn has_any(state: &dyn Read, id: NamespaceId) -> Result<bool, Halt> {
    Ok(load::<WithdrawnRow>(state, &key_of(id, &[]))?.is_some())
}

/// Refuses such content, or such a [`place`].
pub fn check(draft: &Draft<'_>, id: NamespaceId, path: &Path, content: ChunkId) -> Result<(), Failure> {
    match load::<WithdrawnRow>(draft, &key_of(id, &content.0))? {
        Some(WithdrawnRow(until)) if draft.at.time < until => refuse(Error::invalid(format!(
            "{path} had been moved out of this shared folder, or closed to its members, before the cluster was \
             restored: keep it elsewhere. The folder's owner can move it back in"
        ))),
        _ => Ok(()),
    }
}

fn closed_name(name: &Name) -> ChunkId {
    ChunkId(blake3::derive_key("cloudsync closed name", name.as_str().as_bytes()))
}

/// Notes that a folder with other readers than the namespace's has given up a name. The folders above it may be renamed.
pub fn add_closed(draft: &mut Draft<'_>, id: NamespaceId, name: &Name) {
    let until = draft.at.time.plus(WITHDRAWN_MS_MAX);
    draft.put(key_of(id, &closed_name(name).0), &WithdrawnRow(until));
}

/// Whether a restore has cleared this very path, or a closed folder had its name.
pub fn is_marked(state: &dyn Read, id: NamespaceId, path: &Path, now: Millis) -> Result<bool, Halt> {
    let has = |mark: ChunkId| {
        Ok::<_, Halt>(load::<WithdrawnRow>(state, &key_of(id, &mark.0))?.is_some_and(|row| now < row.0))
    };
    Ok(has(place(path))? || path.names().last().map_or(Ok(false), |name| has(closed_name(name)))?)
}
