//! Access to the three trees, in SQLite or in memory.

use std::sync::Arc;

use client::NameRules;
use proto::namespace::Kind;
use types::{Error, Result};

use crate::item::{Data, Item, ItemId, Location, ROOT, Side};
use crate::limits::DEPTH_MAX;

/// The local, remote and base trees, keyed by item.
pub trait Trees {
    /// An item; `None` if it is in no tree.
    fn find(&self, id: ItemId) -> Result<Option<Arc<Item>>>;
    /// The items in a directory whose names differ from `at` at most in case and Unicode normal form.
    fn similar(&self, side: Side, at: &Location) -> Result<Vec<ItemId>>;
    /// Up to `limit` items in a directory.
    fn children(&self, side: Side, dir: ItemId, limit: usize) -> Result<Vec<ItemId>>;
    /// False if no item is excluded, which saves the planner a walk.
    fn has_exclusions(&self) -> bool;
    /// Stores an item, or deletes it if it is gone.
    fn put(&mut self, id: ItemId, item: Item) -> Result<()>;
    /// Allocates an id.
    fn new_id(&mut self) -> ItemId;

    /// An item that must exist.
    fn item(&self, id: ItemId) -> Result<Arc<Item>> {
        self.find(id)?.ok_or_else(|| Error::corrupt(format!("the sync state lacks item {}", id.0)))
    }

    /// Changes an item that must exist.
    fn edit(&mut self, id: ItemId, change: impl FnOnce(&mut Item)) -> Result<()> {
        let mut item = Arc::unwrap_or_clone(self.item(id)?);
        change(&mut item);
        self.put(id, item)
    }

    /// Forgets what a local file holds, so that it is hashed again.
    fn doubt(&mut self, id: ItemId) -> Result<()> {
        if self.find(id)?.is_none_or(|item| item.kind != Kind::File) {
            return Ok(());
        }
        self.edit(id, |item| item.local.iter_mut().for_each(|node| node.data = Data::Unknown))
    }

    /// The items whose names collide with `at` under `rules`, an exact match first.
    fn occupants(&self, side: Side, at: &Location, rules: NameRules) -> Result<Vec<(ItemId, Arc<Item>)>> {
        let mut found = Vec::new();
        for id in self.similar(side, at)? {
            let item = self.item(id)?;
            match item.on(side).map(|node| &node.at.name) {
                Some(name) if *name == at.name => found.insert(0, (id, item)),
                Some(name) if rules.collide(name, &at.name) => found.push((id, item)),
                _ => {}
            }
        }
        Ok(found)
    }

    /// An item and its ancestors on one side, upwards, without the root. Empty if it is not on that side.
    fn lineage(&self, side: Side, mut id: ItemId) -> Result<Vec<(ItemId, Arc<Item>)>> {
        let mut lineage = Vec::new();
        while id != ROOT && lineage.len() < DEPTH_MAX {
            let item = self.item(id)?;
            let Some(parent) = item.on(side).map(|node| node.at.parent) else { break };
            lineage.push((id, item));
            id = parent;
        }
        Ok(lineage)
    }

    /// An item and its descendants on one side, parents first.
    fn subtree(&self, side: Side, top: ItemId) -> Result<Vec<ItemId>> {
        let mut ids = vec![top];
        let mut next = 0;
        while let Some(dir) = ids.get(next).copied() {
            // While the journal is replayed over a listing, the remote tree can contain a cycle.
            ids.extend(self.children(side, dir, usize::MAX)?.into_iter().filter(|id| *id != top));
            next += 1;
        }
        Ok(ids)
    }

    /// The path of an item on one side, relative to the folder.
    fn path(&self, side: Side, id: ItemId) -> Result<String> {
        let lineage = self.lineage(side, id)?;
        let names = lineage.iter().rev().filter_map(|(_, item)| Some(item.on(side)?.at.name.as_str()));
        Ok(names.collect::<Vec<_>>().join("/"))
    }

    /// The innermost mount that is, or contains, a remote directory; the root if there is none.
    fn enclosing_mount(&self, dir: ItemId) -> Result<ItemId> {
        let lineage = self.lineage(Side::Remote, dir)?;
        Ok(lineage.iter().find(|(_, item)| item.mount().is_some()).map_or(ROOT, |(id, _)| *id))
    }

    /// Whether an item is, or lies in, a directory that this device leaves out.
    fn is_excluded(&self, id: ItemId) -> Result<bool> {
        Ok(self.has_exclusions() && self.lineage(Side::Remote, id)?.iter().any(|(_, item)| item.is_excluded))
    }
}
