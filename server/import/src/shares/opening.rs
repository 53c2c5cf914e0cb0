//! Checks that sharing a folder opens only what the source has in it.

use proto::namespace::{DirRef, Freshness, ListDir, OrderBy, View, mounted};
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{Error, InodeId, NamespaceId, Result, printable};

use crate::home::Home;
use crate::pass::Pass;

/// `Conflict` if anything below a folder, outside closed ones, was not found in its place by this pass.
pub async fn check(pass: &Pass, home: &Home, top: (NamespaceId, InodeId)) -> Result<()> {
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
                    Some(inner) if pass.cluster.list_access(inner).await?.is_closed == Some(true) => continue,
                    Some(inner) => (inner, root_of(pass, inner).await?),
                    None => (namespace, entry.inode),
                };
                if !home.is_in_place(inode) {
                    return Err(Error::conflict(format!(
                        "it would open {}, which the source does not have there: remove or move that, or share the folder \
                         by hand",
                        printable(path)
                    )));
                }
                waiting.extend((entry.is_dir() || mount.is_some()).then(|| ((namespace, inode), path + "/")));
            }
            request.after = page.next;
            if request.after.is_none() {
                break;
            }
        }
    }
    Ok(())
}

pub async fn root_of(pass: &Pass, namespace: NamespaceId) -> Result<InodeId> {
    let view = View { namespace, freshness: Freshness::Linearizable };
    Ok(pass.cluster.ask(namespace.slot(), &proto::namespace::FetchNamespace { view }).await?.root)
}
