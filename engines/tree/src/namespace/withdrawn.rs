//! What had been moved out of a shared folder before a restore (I-ERASE). A device that missed the move would upload it
//! there again, so it is known by its content, and by its place in case it was edited.
//!
//! The names that closed folders have given up are noted too. People may use those again, so only devices that ask avoid them.

use kv::{Order, Read};
use proto::forwards::WithdrawalMark;
use types::limits::BATCH_OP_COUNT_MAX;
use types::{ChunkId, Error, InodeId, Millis, Name, NamespaceId, Path};

use super::key;
use super::read::{client_read, namespace_row};
use super::sharing::nesting::enclosing;
use super::sharing::row::{RootRow, WithdrawnRow};
use super::table::Table;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, split_refusal};
use crate::limits::WITHDRAWN_MS_MAX;
use crate::row::{decode, load, scan_page};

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

fn closed_name(name: &Name) -> ChunkId {
    ChunkId(blake3::derive_key("cloudsync closed name", name.as_str().as_bytes()))
}

/// Notes that a folder with other readers than the namespace's has given up a name. The folders above it may be renamed.
pub fn add_closed(draft: &mut Draft<'_>, id: NamespaceId, name: &Name) {
    let until = draft.at.time.plus(WITHDRAWN_MS_MAX);
    draft.put(key_of(id, &closed_name(name).0), &WithdrawnRow(until));
}

/// A page of a namespace's own marks, after the given one.
pub fn list_marks(
    state: &dyn Read,
    id: NamespaceId,
    after: Option<&[u8]>,
) -> types::Result<Vec<WithdrawalMark>> {
    let ((first, end), mut marks) = (key::rows_of(id, Table::Withdrawn), Vec::new());
    let start = after.map_or(first.clone(), |last| [key_of(id, last), vec![0]].concat());
    client_read(|| {
        Ok(scan_page(state, (&start, &end, Order::Forward), BATCH_OP_COUNT_MAX, |key, value| {
            marks.push((key[first.len()..].to_vec(), decode::<WithdrawnRow>(value)?.0));
            Ok(())
        })?)
    })?;
    Ok(marks)
}

/// Adds marks that [`list_marks`] has returned for another namespace.
pub fn inherit(draft: &mut Draft<'_>, id: NamespaceId, marks: Vec<WithdrawalMark>) -> Result<(), Failure> {
    namespace_row(draft, id)?;
    marks.into_iter().for_each(|(mark, until)| draft.put(key_of(id, &mark), &WithdrawnRow(until)));
    Ok(())
}

/// The namespaces whose marks hold in one: itself and those around it, since sharing a subfolder must not lift them.
pub struct Marks(Vec<Holder>);

struct Holder {
    id: NamespaceId,
    /// The path from there to the namespace.
    names: Vec<Name>,
}

impl Marks {
    pub fn of(state: &dyn Read, id: NamespaceId, root: InodeId) -> Result<Self, Halt> {
        let all = [(id, Vec::new())].into_iter().chain(enclosing(state, root)?);
        Ok(Self(all.map(|(id, names)| Holder { id, names }).collect()))
    }

    /// `None` unless a restore has left any.
    pub fn if_restored(self, state: &dyn Read) -> Result<Option<Self>, Halt> {
        for holder in &self.0 {
            if load::<WithdrawnRow>(state, &key_of(holder.id, &[]))?.is_some() {
                return Ok(Some(self));
            }
        }
        Ok(None)
    }

    /// Whether a restore keeps that content from the namespace's readers. A closed folder is a safe place for it.
    pub fn has_content(&self, state: &dyn Read, content: ChunkId, now: Millis) -> Result<bool, Halt> {
        for holder in &self.0 {
            if holder.has(state, content, now)? {
                return Ok(true);
            }
            let Ok(row) = split_refusal(namespace_row(state, holder.id))? else { break };
            if RootRow::inheritance_disabled(state, row.root)? == Some(true) {
                break;
            }
        }
        Ok(false)
    }

    /// Whether a restore has cleared this very path.
    pub fn has_place(&self, state: &dyn Read, path: &Path, now: Millis) -> Result<bool, Halt> {
        self.has(state, now, |holder| {
            let whole = Path::try_from([&holder.names[..], path.names()].concat()).ok()?;
            (!path.is_root()).then(|| place(&whole))
        })
    }

    /// Whether a closed folder had the path's last name.
    pub fn has_name(&self, state: &dyn Read, path: &Path, now: Millis) -> Result<bool, Halt> {
        self.has(state, now, |_| path.names().last().map(closed_name))
    }

    fn has(
        &self,
        state: &dyn Read,
        now: Millis,
        mark_in: impl Fn(&Holder) -> Option<ChunkId>,
    ) -> Result<bool, Halt> {
        for holder in &self.0 {
            if let Some(mark) = mark_in(holder)
                && holder.has(state, mark, now)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Holder {
    fn has(&self, state: &dyn Read, mark: ChunkId, now: Millis) -> Result<bool, Halt> {
        Ok(load::<WithdrawnRow>(state, &key_of(self.id, &mark.0))?.is_some_and(|row| now < row.0))
    }
}

pub fn refusal(path: &Path) -> Error {
    Error::invalid(format!(
        "{path} had been moved out of this shared folder, or closed to its members, before the cluster was \
         restored: keep it elsewhere. The folder's owner can move it back in"
    ))
}
