//! What reports call a namespace, or the file that a row belongs to.

use kv::{Order, Read};
use types::{InodeId, NamespaceId, Result};

use super::content::path_of_row;
use super::key::{file_of, namespace_of, of_namespace, owner_of, table_of, table_range};
use super::row::NamespaceRow;
use super::sharing::{name_at, nesting::position};
use super::table::Table;
use crate::failure::Halt;
use crate::row::{decode, load, scan_page};

/// The namespace with this root.
pub fn namespace_at(state: &dyn Read, root: InodeId) -> Result<Option<NamespaceId>, Halt> {
    let ((start, end), mut found) = (table_range(root.slot(), Table::Namespace), None);
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, value| {
        if found.is_none() && decode::<NamespaceRow>(value)?.root == root {
            found = namespace_of(key);
        }
        Ok(())
    })?;
    Ok(found)
}

/// The namespace of a row with content; `None` for what is in the trash or purged.
pub fn namespace_of_row(state: &dyn Read, key: &[u8]) -> Result<Option<NamespaceId>, Halt> {
    match file_of(key) {
        Some(file) => position(state, file)?.map_or(Ok(None), |(root, _)| namespace_at(state, root)),
        None => Ok(owner_of(key).filter(|_| table_of(key) != Some(Table::Hidden))),
    }
}

/// A namespace's name, or a shared folder's with its owner.
pub fn label_of(state: &dyn Read, id: NamespaceId) -> Result<String, Halt> {
    Ok(match load::<NamespaceRow>(state, &of_namespace(id))? {
        Some(row) if !row.name.is_empty() => row.name,
        Some(row) => {
            format!("the folder {} of {} (id:{id})", name_at(state, row.root)?.unwrap_or_default(), row.owner)
        }
        None => format!("id:{id}"),
    })
}

/// What the audit log calls a namespace.
pub fn label_of_namespace(state: &dyn Read, id: NamespaceId) -> Result<String> {
    label_of(state, id).map_err(Halt::into_error)
}

/// The file or object whose content is in a row.
pub fn label_of_row(state: &dyn Read, key: &[u8]) -> Result<String> {
    let Some(id) = namespace_of_row(state, key).map_err(Halt::into_error)? else {
        return Ok("a deleted file".to_owned());
    };
    let path = path_of_row(state, key)?.unwrap_or_else(|| "a part of an object".to_owned());
    Ok(format!("{path} in {}", label_of(state, id).map_err(Halt::into_error)?))
}
