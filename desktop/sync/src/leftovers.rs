//! The entries of a folder that exist nowhere else, because they are ignored or cannot be synced. Blocking.

use std::collections::BTreeSet;
use std::path::{MAIN_SEPARATOR, Path};

use env::FileKind;
use env::volume::FileStatus;
use proto::namespace::Kind;
use rules::database::SideFile;
use rules::git::{GitRole, is_setting};
use rules::ignore::is_junk;
use types::Result;

use crate::database::side_file;
use crate::git::locate_on_disk;
use crate::item::{ItemId, Side};
use crate::limits::NAMED_FILE_COUNT_MAX;
use crate::local::LocalFolder;
use crate::store::Store;
use crate::trees::Trees;

/// An entry that is on disk but not in the local tree.
#[derive(Debug)]
pub struct Leftover {
    /// A directory of the local tree.
    pub dir: ItemId,
    /// Its name as the cluster would spell it.
    pub name: String,
    /// Whether it is a directory.
    pub is_dir: bool,
}

/// Whether an entry that is not synced may go to the trash with its directory.
pub fn is_disposable(folder: &LocalFolder, path: &Path, status: &FileStatus) -> bool {
    let relative =
        path.strip_prefix(&folder.root).unwrap_or(path).to_string_lossy().replace(MAIN_SEPARATOR, "/");
    match status.kind {
        FileKind::Dir => locate_on_disk(folder, &relative)
            .is_some_and(|found| found.role == GitRole::Local && is_setting(&found.inner)),
        FileKind::Pipe | FileKind::Socket => true,
        _ if relative.ends_with(".moved-away") => false,
        _ => {
            is_junk(&relative)
                || locate_on_disk(folder, &relative).is_some_and(|found| {
                    found.role != GitRole::Unsupported && found.stays_local(status.kind == FileKind::Symlink)
                })
                || side_file(&*folder.volume, path, path) == Some(SideFile::Spent)
        }
    }
}

/// The paths of the first few leftovers in the tree below `top` that are `wanted` and not disposable.
pub fn leftovers(
    folder: &LocalFolder,
    store: &Store,
    top: ItemId,
    mut wanted: impl FnMut(&Leftover) -> Result<bool>,
) -> Result<Vec<String>> {
    let (mut dirs, mut found) = (vec![top], Vec::new());
    while let Some(dir) = dirs.pop().filter(|_| found.len() <= NAMED_FILE_COUNT_MAX) {
        let (path, entries) = (folder.path(store, dir)?, store.local_entries(dir)?);
        dirs.extend(entries.iter().filter(|(_, item)| item.kind == Kind::Dir).map(|(id, _)| *id));
        let nodes = entries.iter().filter_map(|(_, item)| item.local.as_ref());
        let known: BTreeSet<_> = nodes.map(|node| folder.rules.key(&node.at.name)).collect();
        // An unreadable directory cannot be deleted either, and the scan reports it.
        for (listed, status) in folder.volume.list(&path).unwrap_or_default() {
            let name = folder.rules.to_cluster(&listed.to_string_lossy());
            let leftover = Leftover { dir, name, is_dir: status.kind == FileKind::Dir };
            if found.len() <= NAMED_FILE_COUNT_MAX
                && !known.contains(&folder.rules.key(&leftover.name))
                && !is_disposable(folder, &path.join(listed), &status)
                && wanted(&leftover)?
            {
                let path = format!("{}/{}", store.path(Side::Local, dir)?, leftover.name);
                found.push(path.trim_start_matches('/').to_owned());
            }
        }
    }
    found.sort();
    Ok(found)
}

/// The result of [`leftovers`] as part of a sentence.
pub fn listed(paths: &[String]) -> String {
    let more = if paths.len() > NAMED_FILE_COUNT_MAX { " and more" } else { "" };
    paths[..paths.len().min(NAMED_FILE_COUNT_MAX)].join(", ") + more
}
