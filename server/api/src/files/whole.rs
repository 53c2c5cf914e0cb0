//! Returns a whole folder in columnar form, so that a client can show, sort and search it immediately.

use axum::Json;
use proto::namespace::{Entry as Row, Kind as RowKind};
use serde::Serialize;
use utoipa::ToSchema;

use crate::files::entries::modified;
use crate::limits::WEB_WHOLE_FOLDER_COUNT_MAX;
use crate::problem::{Problem, Reason, Result};
use crate::request::input::QueryParams;
use crate::request::place::Place;
use crate::request::visitor::Visitor;

/// All entries of a folder in bytewise name order, as parallel arrays.
#[derive(Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
pub struct WholeFolder {
    /// The journal position of this state. Later states have higher numbers.
    seq: u64,
    names: Vec<String>,
    /// One letter per entry: `d` for a folder, `s` for a shared one, `f` for a file, `l` for a symbolic link.
    kinds: String,
    /// Bytes; 0 for folders.
    sizes: Vec<u64>,
    /// Seconds since 1970.
    modified: Vec<i64>,
}

impl WholeFolder {
    /// Omits the other `Entry` fields, which would dominate the cost.
    fn push(&mut self, entry: Row) {
        let is_mount = entry.mount().is_some();
        self.kinds.push(match entry.kind {
            _ if is_mount => 's',
            RowKind::Dir => 'd',
            RowKind::File => 'f',
            RowKind::Symlink => 'l',
        });
        self.sizes.push(if is_mount { 0 } else { entry.size });
        self.modified.push(modified(&entry).div_euclid(1000));
        self.names.push(entry.name);
    }
}

/// Lists up to 200,000 entries of a folder in compact form. Use `entry` and `entries` for details.
#[utoipa::path(
    get, path = "/entries/all", tag = "files", params(Place), responses((status = 200, body = WholeFolder), Problem)
)]
pub async fn list(visitor: Visitor, QueryParams(place): QueryParams<Place>) -> Result<Json<WholeFolder>> {
    let (space, path) = visitor.find(place.ns.as_deref(), place.path.as_deref()).await?;
    let mut folder = WholeFolder::default();
    let mut after = None;
    loop {
        let page = space.namespace.list_dir(&path, after).await?;
        if page.count > WEB_WHOLE_FOLDER_COUNT_MAX {
            let text = format!("{path} has {} entries: read it in pages", page.count);
            return Err(Problem::new(Reason::TooLarge, text));
        }
        if folder.names.is_empty() {
            // Changes during later pages have a higher position, so a watching client reloads.
            folder.seq = page.seq.0;
        }
        page.entries.into_iter().for_each(|entry| folder.push(entry));
        after = page.next;
        if after.is_none() {
            return Ok(Json(folder));
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::namespace::Attributes;
    use types::{InodeId, Nanos};

    use super::*;

    #[test]
    fn an_entry_has_the_same_index_in_each_column() {
        let mut folder = WholeFolder::default();
        let attributes = Attributes { modified: Nanos(1_999_999_999), ..Attributes::default() };
        let file = Row { size: 5, attributes, ..Row::new("a", InodeId(1), RowKind::File) };
        folder.push(file);
        folder.push(Row::new("b", InodeId(2), RowKind::Dir));
        let want = WholeFolder {
            names: vec!["a".to_owned(), "b".to_owned()],
            kinds: "fd".to_owned(),
            sizes: vec![5, 0],
            modified: vec![1, 0],
            ..WholeFolder::default()
        };
        assert_eq!(folder, want);
    }
}
