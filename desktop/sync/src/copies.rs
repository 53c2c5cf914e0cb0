//! Finds the conflicted copy that another device has made of the same content, as all do after a restore from backup.

use std::collections::btree_map::{BTreeMap, Entry};

use client::conflicts::copied_name;
use types::Result;

use crate::item::{Data, ItemId, Location, Side};
use crate::trees::Trees;

/// The copies in the directories that have had a conflict, by their original's name. Each directory is read once.
#[derive(Debug, Default)]
pub struct Copies(BTreeMap<ItemId, BTreeMap<String, Vec<ItemId>>>);

impl Copies {
    /// The name of a copy of the file at `at` that holds `data`.
    pub fn find(&mut self, trees: &impl Trees, at: &Location, data: &Data) -> Result<Option<String>> {
        let copies = match self.0.entry(at.parent) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(unknown) => unknown.insert(copies_in(trees, at.parent)?),
        };
        for id in copies.get(&at.name).into_iter().flatten() {
            let node = trees.find(*id)?.and_then(|item| item.remote.clone());
            if let Some(node) = node.filter(|node| node.at.parent == at.parent && node.data == *data) {
                return Ok(Some(node.at.name));
            }
        }
        Ok(None)
    }
}

fn copies_in(trees: &impl Trees, dir: ItemId) -> Result<BTreeMap<String, Vec<ItemId>>> {
    let mut copies = BTreeMap::<String, Vec<ItemId>>::new();
    for id in trees.children(Side::Remote, dir, usize::MAX)? {
        if let Some(original) = copied_name(&trees.item(id)?.node(Side::Remote)?.at.name) {
            copies.entry(original).or_default().push(id);
        }
    }
    Ok(copies)
}
