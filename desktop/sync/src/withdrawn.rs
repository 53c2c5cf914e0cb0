//! Clears away the local copies of what was moved out of other people's reach, before the state that knows it is
//! forgotten. Combining both sides would upload them to their old places, and so publish them.

use std::collections::BTreeMap;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use env::FileKind;
use env::volume::Volume;
use proto::drive::RESTORE_AUTHOR;
use proto::namespace::Change;
use rules::refusal::ends_access;
use types::{InodeId, Millis, Path, Result, Seq};
use types::{NamespaceId, VersionId};

use crate::config::FolderConfig;
use crate::item::{Fingerprint, ItemId, ROOT, Side};
use crate::journal::{Journal, PAIRINGS, POSITIONS, Pairings, Position};
use crate::limits::JOURNAL_WAIT;
use crate::local::LocalFolder;
use crate::open::open;
use crate::remote::Remote;
use crate::store::Store;
use crate::trash::LocalTrash;
use crate::trees::Trees;
use crate::unsent;

/// It needs the state from before the restore, so it comes before that is forgotten.
pub async fn clear_withdrawn(
    volume: Arc<dyn Volume>,
    remote: &dyn Remote,
    config: FolderConfig,
    now: Millis,
) -> Result<()> {
    let (top, own_name) = ((config.namespace, config.path.clone()), config.name());
    // A state that belongs to another folder or account says nothing about these files.
    let Ok((folder, mut store)) = env::task::blocking(move || Ok(open(volume, &config, None))).await? else {
        return Ok(());
    };
    let (positions, mut departed): (BTreeMap<ItemId, Position>, _) =
        (store.setting(POSITIONS)?.unwrap_or_default(), Vec::new());
    let pairings: Pairings = store.setting(PAIRINGS)?.unwrap_or_default();
    let (mut versions, mut lost) = (BTreeMap::new(), Vec::new());
    for (id, position) in &positions {
        let seen = pairings.get(&position.namespace).and_then(|pairing| pairing.seen);
        match remote.confirm_access(position.namespace, seen).await {
            Err(e) if e.is_transient() => return Err(e),
            confirmed => lost.extend(confirmed.is_err_and(|e| ends_access(&e)).then_some(*id)),
        }
        match departures(remote, position, &mut versions).await {
            Err(e) if e.is_transient() => return Err(e),
            // The restored cluster may not have that shared folder.
            found => departed.extend(found.unwrap_or_default()),
        }
    }
    let (folder, renamed) = env::task::blocking(move || {
        // The cluster may lack any of their files.
        for id in lost {
            let local = store.find(id)?.and_then(|item| item.local.clone());
            let name = local.map(|node| folder.rules.to_disk(&node.at.name).into_owned());
            if let Some(name) = name.or_else(|| (id == ROOT).then(|| own_name.clone())) {
                unsent::set_aside(&folder, &store, &folder.path(&store, id)?, &name)?;
            }
        }
        let mut trash = LocalTrash::open(&mut store, now)?;
        for (inode, dir) in departed {
            let Some(id) = store.with_remote_inode(inode)? else { continue };
            let item = store.item(id)?;
            let Some(local) = &item.local else { continue };
            let parent = match positions.get(&local.at.parent) {
                Some(top) => top.inode,
                None => store.item(local.at.parent)?.entry.as_ref().map(|entry| entry.inode),
            };
            if parent == Some(dir) {
                set_aside(&folder, &store, &mut trash, (id, &versions), now)?;
            }
        }
        hide_departed(&folder, &store, now)?;
        let renamed = find_renamed(&folder, &store, &Journal::load(&store, &[], top.0, &top.1)?)?;
        Ok((folder, renamed))
    })
    .await?;
    hide_vacated(folder, remote, renamed, now).await
}

/// By namespace, the paths that entries had in the cluster, and where they are on disk now.
type Renamed = BTreeMap<NamespaceId, (Vec<Path>, Vec<(ItemId, PathBuf)>)>;

/// The entries whose path has changed here. It reads the disk, since a folder behind a guard is not scanned.
fn find_renamed(folder: &LocalFolder, store: &Store, journal: &Journal) -> Result<Renamed> {
    // Each directory with its item, if it is where the cluster had it.
    let (mut found, mut dirs) = (Renamed::new(), vec![(folder.root.clone(), Some(ROOT))]);
    while let Some((dir, parent)) = dirs.pop() {
        for (name, status) in folder.volume.list(&dir).unwrap_or_default() {
            let (path, mut in_place) = (dir.join(&name), None);
            if path == folder.state("") || path.extension().is_some_and(|ending| ending == "moved-away") {
                continue;
            }
            for id in store.with_local_inode(status.id.inode)? {
                let item = store.item(id)?;
                let is_same = item.fingerprint.is_some_and(|known| known.born == status.id.born);
                let Some(at) = item.remote.as_ref().filter(|_| is_same).map(|node| &node.at) else {
                    continue;
                };
                if Some(at.parent) == parent && path.ends_with(&*folder.rules.to_disk(&at.name)) {
                    in_place = Some(id);
                } else if let Ok((namespace, former)) = journal.locate(store, at)? {
                    let (paths, entries) = found.entry(namespace).or_default();
                    paths.push(former);
                    entries.push((id, path.clone()));
                }
            }
            dirs.extend((status.kind == FileKind::Dir).then_some((path, in_place)));
        }
    }
    Ok(found)
}

/// The cluster keeps a cleared place free, but would accept its files under another name.
async fn hide_vacated(folder: LocalFolder, remote: &dyn Remote, renamed: Renamed, now: Millis) -> Result<()> {
    let mut vacated = Vec::new();
    for (namespace, (paths, entries)) in renamed {
        let answers = match remote.are_vacated(namespace, &paths).await {
            Err(e) if e.is_transient() => return Err(e),
            answers => answers.unwrap_or_default(),
        };
        vacated.extend(
            entries.into_iter().zip(answers).filter_map(|(entry, is_vacated)| is_vacated.then_some(entry)),
        );
    }
    env::task::blocking(move || {
        // A folder comes before its entries, and takes them along.
        for (id, path) in vacated {
            if folder.volume.exists(&path) {
                give_ignored_name(&folder, &path, id, now)?;
            }
        }
        Ok(())
    })
    .await
}

/// Each entry, and the directory that a restore has taken it from. The cursor is from another history, so the whole journal
/// is read. `versions` gets the newest that it shows of each file.
async fn departures(
    remote: &dyn Remote,
    position: &Position,
    versions: &mut BTreeMap<InodeId, VersionId>,
) -> Result<BTreeMap<InodeId, InodeId>> {
    let head = remote.open(position.namespace, &Path::root(), None).await?.map_or(Seq(0), |root| root.seq);
    let (mut after, mut found) = (Seq(0), BTreeMap::new());
    while after < head {
        let page = remote.pull_journal(position.namespace, after, JOURNAL_WAIT).await?;
        after = page.records.last().map_or(after.max(page.floor), |record| record.seq);
        for record in page.records {
            if let Change::Created { entry, .. }
            | Change::Versioned { entry, .. }
            | Change::Moved { entry, .. }
            | Change::Removed { entry, .. } = &record.change
            {
                versions.insert(entry.inode, entry.version);
            }
            match record.change {
                // Somebody has brought it back.
                Change::Moved { dir, .. } | Change::Returned { dir, .. }
                    if found.get(&record.inode) == Some(&dir) =>
                {
                    found.remove(&record.inode)
                }
                _ if record.author != RESTORE_AUTHOR => None,
                Change::Moved { source, .. } => found.insert(record.inode, source.dir),
                Change::Removed { dir, .. } => found.insert(record.inode, dir),
                _ => None,
            };
        }
    }
    Ok(found)
}

/// Unchanged files go to the local trash. Those that may hold work that the cluster lacks stay, and `top` gets an ignored name.
fn set_aside(
    folder: &LocalFolder,
    store: &Store,
    trash: &mut LocalTrash,
    (top, versions): (ItemId, &BTreeMap<InodeId, VersionId>),
    now: Millis,
) -> Result<()> {
    for id in store.subtree(Side::Local, top)?.into_iter().rev() {
        let (item, path) = (store.item(id)?, folder.path(store, id)?);
        let Ok(status) = folder.volume.stat(&path) else { continue };
        let has_survived =
            item.entry.as_ref().is_some_and(|entry| versions.get(&entry.inode) >= Some(&entry.version));
        let is_sent = has_survived
            && item
                .base
                .as_ref()
                .zip(item.local.as_ref())
                .is_some_and(|(base, local)| base.data.is_same(&local.data));
        let is_dir = status.kind == FileKind::Dir;
        if is_dir && folder.volume.list(&path)?.is_empty() {
            folder.volume.remove_dir(&path)?;
        } else if !is_dir
            && is_sent
            && item.fingerprint.is_some_and(|known| known.looks_like(&Fingerprint::from(&status)))
        {
            folder.volume.rename_new(&path, &trash.place(folder, &path, &status, now)?)?;
        } else if id == top {
            give_ignored_name(folder, &path, id, now)?;
        }
    }
    Ok(())
}

/// For a folder that is no longer synced. Returns the new names. A state that cannot be opened says nothing. Blocking.
pub fn keep_withheld(volume: Arc<dyn Volume>, root: &LocalPath, now: Millis) -> Result<Vec<PathBuf>> {
    let Ok(Some(folder)) = LocalFolder::open(volume, root) else { return Ok(Vec::new()) };
    Store::open(&folder.state("state.db")).map_or(Ok(Vec::new()), |store| hide_departed(&folder, &store, now))
}

/// Covers the shared folders that have gone, and those whose move to another directory has not been sent.
fn hide_departed(folder: &LocalFolder, store: &Store, now: Millis) -> Result<Vec<PathBuf>> {
    let mut renamed = Vec::new();
    for top in store.dirty()? {
        let item = store.item(top)?;
        let is_moved = item
            .local
            .as_ref()
            .zip(item.base.as_ref())
            .is_some_and(|(local, base)| local.at.parent != base.at.parent);
        if !is_moved && !item.has_departed() {
            continue;
        }
        for id in store.subtree(Side::Local, top)? {
            if store.item(id)?.mount().is_some()
                && let path = folder.path(store, id)?
                && folder.volume.exists(&path)
            {
                renamed.push(give_ignored_name(folder, &path, id, now)?);
            }
        }
    }
    Ok(renamed)
}

fn give_ignored_name(folder: &LocalFolder, path: &LocalPath, id: ItemId, now: Millis) -> Result<PathBuf> {
    let mut kept = path.to_owned();
    kept.as_mut_os_string().push(".moved-away");
    // That name may be taken, or too long.
    let numbered = path.with_file_name(format!("{}-{}.moved-away", now.0, id.0));
    let rename = |to: PathBuf| folder.volume.rename_new(path, &to).map(|()| to);
    Ok(rename(kept).or_else(|_| rename(numbered))?)
}
