//! Steps that change only the bookkeeping, and the effects of the other steps on it. Pure.

use std::collections::BTreeMap;

use types::Result;

use crate::item::{Item, ItemId, Location, Side};
use crate::trees::Trees;

/// A step that touches neither the disk nor the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rewrite {
    /// Advances the base where the sides agree.
    Agree,
    /// Takes over the local node of this new item, which disappears.
    Adopt(ItemId),
    /// Cancels a deletion: the item counts as new on the side that still has it.
    Revive,
    /// Cancels the deletion of the item and of everything that it contains on this side.
    ReviveTree(Side),
    /// Abandons a local move, so that the item returns to its place in the cluster.
    Yield,
    /// Turns a local move into a copy and a deletion, for namespaces between which the cluster cannot move it.
    Detach,
}

impl Rewrite {
    /// Applies the step to an item.
    pub fn apply(self, trees: &mut impl Trees, id: ItemId) -> Result<()> {
        match self {
            Rewrite::Agree => trees.edit(id, |item| item.base = item.agreed_base()),
            Rewrite::Adopt(twin) => adopt(trees, id, twin),
            Rewrite::Revive => trees.edit(id, revive),
            Rewrite::ReviveTree(side) => {
                for id in trees.subtree(side, id)? {
                    if trees.item(id)?.on(side.other()).is_none() {
                        trees.edit(id, revive)?;
                    }
                }
                Ok(())
            }
            Rewrite::Yield => trees.edit(id, |item| {
                if let (Some(base), Some(local)) = (&mut item.base, &item.local) {
                    base.at = local.at.clone();
                }
            }),
            Rewrite::Detach => detach(trees, id),
        }
    }
}

/// Records a move on disk. See [`crate::plan::Step::Move`].
pub fn moved_locally(item: &mut Item, to: Location, is_edit: bool) {
    if let Some(base) = item.base.as_mut().filter(|_| !is_edit) {
        base.at = to.clone();
    }
    if let Some(local) = &mut item.local {
        local.at = to;
    }
}

/// Takes an item and its descendants out of one tree.
pub fn remove_tree(trees: &mut impl Trees, side: Side, top: ItemId) -> Result<()> {
    for id in trees.subtree(side, top)?.into_iter().rev() {
        trees.edit(id, |item| {
            *item.on_mut(side) = None;
            item.base = item.agreed_base();
        })?;
    }
    Ok(())
}

fn revive(item: &mut Item) {
    (item.base, item.successor) = (None, None);
    if item.remote.is_none() {
        (item.entry, item.sent, item.is_excluded) = (None, None, false);
    }
    if item.local.is_none() {
        item.fingerprint = None;
    }
}

fn adopt(trees: &mut impl Trees, id: ItemId, twin: ItemId) -> Result<()> {
    let old = trees.item(twin)?;
    trees.edit(id, |item| {
        (item.local, item.fingerprint) = (old.local.clone(), old.fingerprint);
        item.base = item.agreed_base();
    })?;
    for child in trees.children(Side::Local, twin, usize::MAX)? {
        trees.edit(child, |item| {
            for node in [&mut item.local, &mut item.base].into_iter().flatten() {
                if node.at.parent == twin {
                    node.at.parent = id;
                }
            }
        })?;
    }
    trees.put(twin, Item::new(old.kind))
}

fn detach(trees: &mut impl Trees, top: ItemId) -> Result<()> {
    let mut copies = BTreeMap::new();
    for id in trees.subtree(Side::Local, top)? {
        let old = trees.item(id)?;
        let mut local = old.local.clone();
        if let Some(Location { parent, .. }) = local.as_mut().map(|node| &mut node.at) {
            *parent = copies.get(parent).copied().unwrap_or(*parent);
        }
        let copy = trees.new_id();
        copies.insert(id, copy);
        trees.put(copy, Item { local, fingerprint: old.fingerprint, ..Item::new(old.kind) })?;
        trees.edit(id, |item| (item.local, item.fingerprint, item.successor) = (None, None, Some(copy)))?;
    }
    Ok(())
}
