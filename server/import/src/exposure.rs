//! Gives an item new readers only if it holds nothing but what the source has in it.
//!
//! A grant, a link, a move into a shared folder and the opening of a closed one all pass [`clear`]. Readers also get old
//! versions and the trash of a shared folder, so those count too.

use std::collections::BTreeSet;

use proto::import::{ImportKey, ImportedItem, NoteSelection, Whereabouts};
use proto::namespace::{DirRef, Freshness, ListDir, ListTrash, OrderBy, View, mounted};
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{Error, InodeId, NamespaceId, Path, Result, printable};

use crate::home::Home;
use crate::keys::NoteKind;
use crate::limits::LOOKUP_COUNT_MAX;
use crate::pass::Pass;

/// An item that [`clear`] has just checked.
#[derive(Clone, Debug)]
pub struct Cleared {
    pub here: Whereabouts,
    /// For a shared folder, its root.
    pub inode: InodeId,
}

/// `Conflict` if the item, or anything below it outside closed folders, has something that the source does not.
pub async fn clear(pass: &Pass, home: &Home, key: ImportKey) -> Result<Cleared> {
    let item = home.list(NoteSelection::Entries(vec![key])).await?.remove(&key);
    let Some((item, here)) = item.and_then(|item| item.here.clone().map(|here| (item, here))) else {
        return Err(Error::not_found(
            "its file or folder was not imported, or was deleted or given away here",
        ));
    };
    let inode = InodeId(item.note.id);
    let foreign = match NoteKind::File.is_of(key) {
        true => (!is_as_in_source(home, &item)).then(|| here.path.to_string()),
        false => {
            if let Some(shared) = here.shared {
                check_trash(pass, shared).await?;
            }
            let top = (here.shared.unwrap_or(here.namespace), inode);
            first_other(pass, top, &as_in_source(home, key).await?).await?
        }
    };
    match foreign {
        None => Ok(Cleared { here, inode }),
        Some(path) => Err(Error::conflict(format!(
            "it would open {}, which the source does not have there, or not with all these versions: move that away and import again, or \
             make this change by hand",
            printable(path)
        ))),
    }
}

pub fn is_edited(item: &ImportedItem) -> bool {
    NoteKind::File.is_of(item.key) && item.here.as_ref().is_some_and(|here| here.version != item.note.version)
}

fn is_as_in_source(home: &Home, item: &ImportedItem) -> bool {
    !NoteKind::File.is_of(item.key) || (!is_edited(item) && home.own.has_history(item.note.history))
}

async fn check_trash(pass: &Pass, namespace: NamespaceId) -> Result<()> {
    let view = View { namespace, freshness: Freshness::Linearizable };
    let mut request = ListTrash { view, under: Path::root(), before: None, limit: 1 };
    loop {
        let page = pass.cluster.ask(namespace.slot(), &request).await?;
        if let Some(removed) = page.removed.first() {
            return Err(Error::conflict(format!(
                "it would open {} in the trash of the shared folder id:{namespace}: empty that trash and import again, or \
                 make this change by hand",
                printable(&removed.path)
            )));
        }
        request.before = page.next;
        if request.before.is_none() {
            return Ok(());
        }
    }
}

pub async fn is_closed(pass: &Pass, shared: Option<NamespaceId>) -> Result<bool> {
    let Some(shared) = shared else { return Ok(false) };
    Ok(pass.cluster.list_access(shared).await?.is_closed == Some(true))
}

/// What the source shows to the readers of a folder, as far as it is the same here.
async fn as_in_source(home: &Home, folder: ImportKey) -> Result<BTreeSet<InodeId>> {
    let mut inodes = BTreeSet::new();
    for keys in home.own.shown_below(folder).chunks(LOOKUP_COUNT_MAX) {
        let items = home.list(NoteSelection::Entries(keys.to_vec())).await?;
        inodes.extend(
            items.values().filter(|item| is_as_in_source(home, item)).map(|item| InodeId(item.note.id)),
        );
    }
    Ok(inodes)
}

/// The path of an entry that a folder's readers see, and that is not among the expected ones.
async fn first_other(
    pass: &Pass,
    top: (NamespaceId, InodeId),
    expected: &BTreeSet<InodeId>,
) -> Result<Option<String>> {
    let mut waiting = vec![(top, String::new())];
    while let Some(((namespace, dir), above)) = waiting.pop() {
        let (view, limit) =
            (View { namespace, freshness: Freshness::Linearizable }, LIST_PAGE_COUNT_MAX as u32);
        let mut request = ListDir {
            view,
            dir: DirRef::Inode(dir),
            order: OrderBy::Name,
            descending: false,
            after: None,
            limit,
        };
        loop {
            let page = pass.cluster.ask(namespace.slot(), &request).await?;
            for entry in page.entries {
                let (path, mount) = (format!("{above}{}", entry.name), mounted(&entry.target));
                let (namespace, inode) = match mount {
                    Some(_) if is_closed(pass, mount).await? => continue,
                    Some(inner) => {
                        check_trash(pass, inner).await?;
                        (inner, root_of(pass, inner).await?)
                    }
                    None => (namespace, entry.inode),
                };
                if !expected.contains(&inode) {
                    return Ok(Some(path));
                }
                waiting.extend((entry.is_dir() || mount.is_some()).then(|| ((namespace, inode), path + "/")));
            }
            request.after = page.next;
            if request.after.is_none() {
                break;
            }
        }
    }
    Ok(None)
}

async fn root_of(pass: &Pass, namespace: NamespaceId) -> Result<InodeId> {
    let view = View { namespace, freshness: Freshness::Linearizable };
    Ok(pass.cluster.ask(namespace.slot(), &proto::namespace::FetchNamespace { view }).await?.root)
}
