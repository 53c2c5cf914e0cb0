//! Fits the state of a copied or restored folder to its files. It keeps the cluster's ids and the journal's cursors, so
//! that an unchanged file follows whatever has happened to it since (I-READERS). Blocking.

use std::io;

use proto::namespace::Kind;
use types::{Nanos, Result};

use crate::hints::DuePaths;
use crate::item::{Data, Item};
use crate::local::LocalFolder;
use crate::rewrite::Rewrite;
use crate::scan::Scanner;
use crate::store::Store;
use crate::trees::Trees;
use crate::unsent::has_base_content;

/// A copy may be incomplete, or older than its state. So a missing entry returns, and a file that differs replaces nothing.
pub fn adopt_copy(folder: &LocalFolder, store: &mut Store, now: Nanos) -> Result<()> {
    // Every entry has a new number, as after a remount of FAT.
    let mut renumbered = folder.clone();
    renumbered.guarantees.keeps_ids = false;
    let mut scanner = Scanner::new(Err(io::ErrorKind::Unsupported.into()), now);
    scanner.scan(&renumbered, store, &DuePaths::default(), now)?;
    for id in store.dirty()? {
        let item = store.item(id)?;
        match (&item.local, &item.base) {
            (None, Some(_)) => Rewrite::Revive.apply(store, id)?,
            (Some(local), Some(_))
                if item.kind == Kind::File
                    && local.data == Data::Unknown
                    && !looks_unchanged(&item)
                    && !has_base_content(folder, store, id, &item)? =>
            {
                store.edit(id, |item| item.base.iter_mut().for_each(|base| base.data = Data::Unknown))?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// The engine hashes such a file later, in the background.
fn looks_unchanged(item: &Item) -> bool {
    let both = item.fingerprint.zip(item.entry.as_ref());
    both.is_some_and(|(here, there)| (here.size, here.modified) == (there.size, there.attributes.modified))
}
