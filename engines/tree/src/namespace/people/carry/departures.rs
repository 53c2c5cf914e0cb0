//! Finds the content that has left each shared folder or lay in a closed part of it, whether the restored state has it or not.

use std::collections::{BTreeMap, BTreeSet};

use kv::Order;
use kv::Read;
use proto::namespace::{Change, Record};
use types::{ChunkId, InodeId, NamespaceId, Path, Slot};

use super::copies::LaterCopies;
use super::reach::{Openings, Ways};
use crate::draft::Draft;
use crate::failure::{Halt, split_refusal};
use crate::limits::WITHDRAWN_MS_MAX;
use crate::namespace::key::{file_of, of_dirent, of_inode, rows_of, table_range};
use crate::namespace::names::namespace_at;
use crate::namespace::read::namespace_row;
use crate::namespace::row::{DirentRow, VersionRow, bad_key};
use crate::namespace::sharing::nesting::{enclosing, nested_at};
use crate::namespace::sharing::row::RootRow;
use crate::namespace::table::Table;
use crate::namespace::withdrawn;
use crate::row::{decode, load, scan_page};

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
        folders.extend(namespace_at(draft, *root)?.map(|id| (*root, id)));
    }
    let nested = nested_folders(later, slot)?;
    for JournalSource { id, root, above } in journals(later, &folders, &nested)? {
        let (start, end) = rows_of(id, Table::Journal);
        scan_page(later.rows, (&start, &end, Order::Forward), usize::MAX, |key, value| {
            let Record { inode, path, change, .. } = decode(value)?;
            let (source, target) = match change {
                Change::Removed { .. } => {
                    removed.entry(inode).or_default().insert(root);
                    (path, None)
                }
                Change::Moved { source_path, entry, .. } => (source_path, entry.is_folder().then_some(path)),
                _ => return Ok(()),
            };
            if let Some(above) = &above
                && draft.get(key).map_err(Halt::new)?.is_none_or(|known| known[..] != *value)
            {
                let target = target.map(|path| format!("{above}{path}"));
                left.note(root, inode, &format!("{above}{source}"), target.as_deref());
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
                for path in way.iter().flat_map(|at| left.take(*root, *at)) {
                    // A place that was used again later belongs to its new file.
                    if !is_taken(later.rows, *root, &path)? {
                        places.insert((folders[root], path));
                    }
                }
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
    places.extend(closed_places(draft, (later, &nested), &folders, &mut left)?);
    let until = draft.at.time.plus(WITHDRAWN_MS_MAX);
    places.iter().for_each(|(id, path)| withdrawn::add(draft, *id, withdrawn::place(path), until));
    departed.into_iter().for_each(|(content, root)| withdrawn::add(draft, folders[&root], content, until));
    Ok(())
}

/// The later state's shared folders that lie in others, by their roots.
type NestedFolders = BTreeMap<InodeId, RootRow>;

fn nested_folders(later: &Ways<'_>, slot: Slot) -> Result<NestedFolders, Halt> {
    let ((start, end), mut found) = (table_range(slot, Table::Root), BTreeMap::new());
    scan_page(later.rows, (&start, &end, Order::Forward), usize::MAX, |_, value| {
        let folder: RootRow = decode(value)?;
        if folder.mount.is_some()
            && let Ok(row) = split_refusal(namespace_row(later.rows, folder.namespace))?
        {
            found.insert(row.root, folder);
        }
        Ok(())
    })?;
    Ok(found)
}

/// A namespace whose records tell what has left a restored folder.
struct JournalSource {
    id: NamespaceId,
    /// That folder's root.
    root: InodeId,
    /// What precedes the records' paths there; `None` if the namespace is in the trash.
    above: Option<String>,
}

/// The folders' own, then those of their open subfolders that were shared later or are shared no longer.
fn journals(
    later: &Ways<'_>,
    folders: &BTreeMap<InodeId, NamespaceId>,
    nested: &NestedFolders,
) -> Result<Vec<JournalSource>, Halt> {
    let mut all = Vec::from_iter(folders.iter().map(|(&root, &id)| JournalSource {
        id,
        root,
        above: Some(String::new()),
    }));
    for (inner, folder) in nested.iter().filter(|(inner, _)| !folders.contains_key(inner)) {
        let Some(root) = later.up(*inner, false)?.into_iter().find(|at| folders.contains_key(at)) else {
            continue;
        };
        let found = enclosing(later.rows, *inner)?.into_iter().find(|(id, _)| *id == folders[&root]);
        let above = found.and_then(|(_, names)| Some(Path::try_from(names).ok()?.to_string()));
        all.push(JournalSource { id: folder.namespace, root, above });
    }
    Ok(all)
}

/// Whether a path leads to an entry, also through nested shared folders.
fn is_taken(state: &dyn Read, root: InodeId, path: &Path) -> Result<bool, Halt> {
    let mut dir = root;
    for name in path.names() {
        let Some(row) = load::<DirentRow>(state, &of_dirent(dir, name.as_str()))? else { return Ok(false) };
        let nested = row.mount().map_or(Ok(None), |target| nested_at(state, row.inode, target))?;
        dir = nested.map_or(row.inode, |nested| nested.row.root);
    }
    Ok(true)
}

/// Every path that a closed folder has had, if it was made after the restored time.
fn closed_places(
    restored: &dyn Read,
    (later, nested): (&Ways<'_>, &NestedFolders),
    folders: &BTreeMap<InodeId, NamespaceId>,
    left: &mut LeftPlaces,
) -> Result<Vec<(NamespaceId, Path)>, Halt> {
    let mut places = Vec::new();
    for (&root, folder) in nested {
        let Some(mount) = folder.mount.filter(|_| folder.is_closed) else { continue };
        if restored.get(&of_inode(root)).map_err(Halt::new)?.is_some() {
            continue;
        }
        let present = BTreeMap::from_iter(enclosing(later.rows, root)?);
        for (outer, id) in folders {
            if let Some(Ok(path)) = present.get(id).cloned().map(Path::try_from) {
                left.note(*outer, mount, &path.to_string(), None);
            }
            let paths = [root, mount].into_iter().flat_map(|entry| left.take(*outer, entry));
            places.extend(paths.map(|path| (*id, path)));
        }
    }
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
