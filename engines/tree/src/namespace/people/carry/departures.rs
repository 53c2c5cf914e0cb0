//! Finds the content that has left each shared folder or lay in a closed part of it, whether the restored state has it or not.

use std::collections::{BTreeMap, BTreeSet};

use kv::Order;
use kv::Read;
use proto::namespace::{Change, Record};
use types::{ChunkId, ErrorKind, InodeId, NamespaceId, Path, Slot};

use super::copies::LaterCopies;
use super::reach::{Openings, Ways};
use crate::draft::Draft;
use crate::failure::{Halt, split_refusal};
use crate::limits::WITHDRAWN_MS_MAX;
use crate::namespace::key::of_inode;
use crate::namespace::key::{file_of, rows_of, table_range};
use crate::namespace::names::namespace_at;
use crate::namespace::read::{namespace_row, stat};
use crate::namespace::row::{VersionRow, bad_key};
use crate::namespace::sharing::nesting::enclosing;
use crate::namespace::sharing::row::RootRow;
use crate::namespace::table::Table;
use crate::namespace::withdrawn;
use crate::row::{decode, scan_page};

/// The paths that entries have left since the restored time, by the root of their shared folder.
#[derive(Default)]
struct LeftPlaces {
    /// Each with the number of renames before it.
    paths: BTreeMap<(InodeId, InodeId), Vec<(Path, usize)>>,
    /// The old and new paths of directories, in order.
    renames: BTreeMap<InodeId, Vec<(Path, Path)>>,
}

impl LeftPlaces {
    fn note(&mut self, root: InodeId, entry: InodeId, source: &str, new_dir: Option<&str>) {
        let (Ok(source), renames) = (Path::parse(source), self.renames.entry(root).or_default()) else {
            return;
        };
        self.paths.entry((root, entry)).or_default().push((source.clone(), renames.len()));
        renames.extend(new_dir.and_then(|target| Some((source, Path::parse(target).ok()?))));
    }

    /// An entry's paths, also under the earlier names of the directories above it.
    fn take(&mut self, root: InodeId, entry: InodeId) -> Vec<Path> {
        let mut all = Vec::new();
        for (mut path, count) in self.paths.remove(&(root, entry)).unwrap_or_default() {
            for (old, new) in self.renames[&root][..count].iter().rev() {
                if let Some(Ok(earlier)) = path.below(new).map(|rest| old.concat(&rest)) {
                    all.push(std::mem::replace(&mut path, earlier));
                }
            }
            all.push(path);
        }
        all
    }
}

/// Keeps that content out of the folders of one slot, and keeps free the places that it left after the restored time.
pub fn keep_out(
    draft: &mut Draft<'_>,
    (later, slot): (&Ways<'_>, Slot),
    openings: &Openings,
    copies: &LaterCopies,
) -> Result<(), Halt> {
    let (mut folders, mut removed) = (BTreeMap::new(), BTreeMap::<InodeId, BTreeSet<InodeId>>::new());
    let mut left = LeftPlaces::default();
    for root in openings.all.range(InodeId::new(slot, 0)..).take_while(|root| root.slot() == slot) {
        let Some(id) = namespace_at(draft, *root)? else { continue };
        folders.insert(*root, id);
        let (start, end) = rows_of(id, Table::Journal);
        scan_page(later.rows, (&start, &end, Order::Forward), usize::MAX, |key, value| {
            let Record { inode, path, change, .. } = decode(value)?;
            let (source, target) = match change {
                Change::Removed { .. } => {
                    removed.entry(inode).or_default().insert(*root);
                    (path, None)
                }
                Change::Moved { source_path, entry, .. } => (source_path, entry.is_dir().then_some(path)),
                _ => return Ok(()),
            };
            if draft.get(key).map_err(Halt::new)?.is_none_or(|known| known[..] != *value) {
                left.note(*root, inode, &source, target.as_deref());
            }
            Ok(())
        })?;
    }

    let (mut departed, mut places) = (BTreeSet::new(), BTreeSet::new());
    each_version(later, slot, |file, content| {
        let way = later.up(file, true)?;
        if draft.get(&of_inode(file)).map_err(Halt::new)?.is_none() {
            // A subfolder that was made and closed later would return as an open one.
            let open = later.up(file, false)?;

            let beyond = way.iter().skip(open.len()).filter(|at| folders.contains_key(at));
            departed.extend(beyond.map(|root| (content, *root)));
        }
        for root in way.iter().filter_map(|at| removed.get(at)).flatten() {
            let was_copied =
                later.removal(file)?.is_some_and(|removal| copies.has_escaped(content, removal, *root));
            if was_copied || !later.up(file, false)?.contains(root) {
                departed.insert((content, *root));
                let paths = way.iter().flat_map(|at| left.take(*root, *at));
                places.extend(paths.map(|path| (folders[root], path)));
            }
        }
        Ok(())
    })?;
    // The members lose nothing that another file there still has.
    let contents = BTreeSet::from_iter(departed.iter().map(|(content, _)| *content));
    each_version(later, slot, |file, content| {
        if contents.contains(&content) && !later.is_deleted(file)? {
            later.up(file, false)?.into_iter().for_each(|root| _ = departed.remove(&(content, root)));
        }
        Ok(())
    })?;
    // A place that was used again later belongs to its new file.
    places.retain(|(id, path)| stat(later.rows, *id, path).is_err_and(|e| e.kind() == ErrorKind::NotFound));
    places.extend(closed_places(draft, (later, slot), &folders, &mut left)?);
    let until = draft.at.time.plus(WITHDRAWN_MS_MAX);
    places.iter().for_each(|(id, path)| withdrawn::add(draft, *id, withdrawn::place(path), until));
    departed.into_iter().for_each(|(content, root)| withdrawn::add(draft, folders[&root], content, until));
    Ok(())
}

/// Every path that a closed folder has had, if it was made after the restored time.
fn closed_places(
    restored: &dyn Read,
    (later, slot): (&Ways<'_>, Slot),
    folders: &BTreeMap<InodeId, NamespaceId>,
    left: &mut LeftPlaces,
) -> Result<Vec<(NamespaceId, Path)>, Halt> {
    let ((start, end), mut places) = (table_range(slot, Table::Root), Vec::new());
    scan_page(later.rows, (&start, &end, Order::Forward), usize::MAX, |_, value| {
        let RootRow { namespace, mount: Some(mount), is_closed: true, .. } = decode(value)? else {
            return Ok(());
        };
        let Ok(row) = split_refusal(namespace_row(later.rows, namespace))? else { return Ok(()) };
        if restored.get(&of_inode(row.root)).map_err(Halt::new)?.is_some() {
            return Ok(());
        }
        let present = BTreeMap::from_iter(enclosing(later.rows, row.root)?);
        for (outer, id) in folders {
            if let Some(Ok(path)) = present.get(id).cloned().map(Path::try_from) {
                left.note(*outer, mount, &path.to_string(), None);
            }
            let paths = [row.root, mount].into_iter().flat_map(|entry| left.take(*outer, entry));
            places.extend(paths.map(|path| (*id, path)));
        }
        Ok(())
    })?;
    Ok(places)
}

/// Visits each version that has content.
fn each_version(
    later: &Ways<'_>,
    slot: Slot,
    mut visit: impl FnMut(InodeId, ChunkId) -> Result<(), Halt>,
) -> Result<(), Halt> {
    let (start, end) = table_range(slot, Table::Version);
    scan_page(later.rows, (&start, &end, Order::Forward), usize::MAX, |key, value| {
        let (file, row) = (file_of(key).ok_or_else(bad_key::<VersionRow>)?, decode::<VersionRow>(value)?);
        if row.content.stored() == 0 { Ok(()) } else { visit(file, row.content.root()) }
    })
    .map(drop)
}
