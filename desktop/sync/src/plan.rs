//! The planner: the next step for one item, as a function of the three trees.
//!
//! Owns: every decision on concurrent changes (I-SYNC). Steps can be taken in any order, provided that each
//! is planned on the current trees.
//! Knows nothing of: time, files, the network. Pure.

#[cfg(test)]
mod model;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use client::NameRules;
use env::mutant::Mutant;
use proto::namespace::Kind;
use rules::names::alternative;
use types::Result;

use crate::item::{Data, Item, ItemId, Location, ROOT, Side, TreeNode};
use crate::limits::{DEPTH_MAX, WAIT_CHAIN_COUNT_MAX};
use crate::rewrite::Rewrite;
use crate::trees::Trees;

/// What to do about an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Plan {
    /// The trees agree, or the item is excluded.
    Idle,
    /// Wait until the given item has changed.
    Wait(ItemId),
    /// A step, possibly for another item that is in the way.
    Take(ItemId, Step),
}

/// One action. A side names the tree that is changed to match the other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Changes only the bookkeeping.
    Rewrite(Rewrite),
    /// Hashes the local file.
    Read,
    /// Merges two edits, or records a conflict.
    Reconcile,
    /// Creates the item.
    Create(Side),
    /// Copies the content.
    Update(Side),
    /// Copies the executable bit.
    Chmod(Side),
    /// Deletes a file, a link, an empty directory or a mount.
    Delete(Side),
    /// Moves the item.
    Move {
        /// The tree in which it moves.
        side: Side,
        /// A free name in an existing directory.
        to: Location,
        /// The move counts as a user's, which the other side then follows. Otherwise the base moves along.
        is_edit: bool,
    },
}

impl Step {
    /// The side that it changes directly.
    pub fn side(&self) -> Option<Side> {
        match *self {
            Step::Create(side)
            | Step::Update(side)
            | Step::Chmod(side)
            | Step::Delete(side)
            | Step::Move { side, .. } => Some(side),
            Step::Rewrite(_) | Step::Read | Step::Reconcile => None,
        }
    }
}

/// Plans on a view of the trees.
#[derive(Debug)]
pub struct Planner<'a, T> {
    /// The state to plan on.
    pub trees: &'a T,
    /// The local file system's rules.
    pub rules: NameRules,
    /// If false, entries that only the cluster has are left there, as if they were excluded.
    pub downloads: bool,
    /// The shared folders that the user cannot open. They are left out too.
    pub closed: &'a BTreeSet<ItemId>,
}

/// A plan before deadlocks are resolved.
enum Draft {
    Plan(Plan),
    /// The name is taken on this side by an item that will leave.
    Occupied(ItemId, Side),
}

impl<T: Trees> Planner<'_, T> {
    /// The next step for an item.
    pub fn plan(&self, id: ItemId) -> Result<Plan> {
        let (occupant, side) = match self.draft(id)? {
            Draft::Plan(plan) => return Ok(plan),
            Draft::Occupied(occupant, side) => (occupant, side),
        };
        // If the occupant waits for this item in turn, as in a swap, it steps aside to a temporary name.
        let mut chain = vec![occupant];
        while chain.len() < WAIT_CHAIN_COUNT_MAX {
            match self.draft(chain[chain.len() - 1])? {
                Draft::Occupied(next, _) | Draft::Plan(Plan::Wait(next)) if next == id => break,
                Draft::Occupied(next, _) | Draft::Plan(Plan::Wait(next)) if !chain.contains(&next) => {
                    chain.push(next);
                }
                _ => return Ok(Plan::Wait(occupant)),
            }
        }
        self.rename(occupant, side, false)
    }

    fn draft(&self, id: ItemId) -> Result<Draft> {
        let Some(item) = self.trees.find(id)?.filter(|_| id != ROOT) else { return Ok(Plan::Idle.into()) };
        if item.agreed_base() != item.base {
            return Ok(rewrite(id, Rewrite::Agree).into());
        }
        match (&item.local, &item.remote, &item.base) {
            (Some(local), Some(remote), Some(base)) => self.on_both_sides(id, &item, [local, remote, base]),
            (None, Some(remote), _) => self.only_remote(id, &item, remote),
            (Some(local), None, None) => self.place(id, &item, Side::Remote, &local.at),
            (Some(local), None, Some(base)) => {
                self.deleted(id, &item, Side::Local, [local, base]).map(Draft::from)
            }
            _ => Ok(Plan::Idle.into()),
        }
    }

    fn on_both_sides(&self, id: ItemId, item: &Item, [local, remote, base]: [&TreeNode; 3]) -> Result<Draft> {
        let is_excluded = self.trees.is_excluded(id)?;
        let moved = match (local.at == remote.at, remote.at == base.at) {
            (false, true) => self.place(id, item, Side::Remote, &local.at)?,
            (false, false) if !is_excluded => self.place(id, item, Side::Local, &remote.at)?,
            _ => Plan::Idle.into(),
        };
        let step = match (moved, content_step(local, remote, base)) {
            (moved @ Draft::Plan(Plan::Take(..)), _) => return Ok(moved),
            (Draft::Plan(Plan::Idle), None | Some(Step::Update(Side::Local) | Step::Chmod(Side::Local)))
                if is_excluded =>
            {
                return self.delete_when_empty(id, item, Side::Local).map(Draft::from);
            }
            (moved, None) => return Ok(moved),
            (_, Some(step)) => step,
        };
        Ok(Plan::Take(id, step).into())
    }

    fn only_remote(&self, id: ItemId, item: &Item, remote: &TreeNode) -> Result<Draft> {
        let is_deleted = |item: &Item| item.local.is_none() && item.base.is_some();
        let above = self.trees.lineage(Side::Remote, remote.at.parent)?;
        // Deleting a shared folder only leaves the share. Its other members keep the files.
        if let Some((mount, _)) = above.iter().find(|(_, dir)| dir.mount().is_some() && is_deleted(dir)) {
            return Ok(Plan::Wait(*mount).into());
        }
        let is_excluded = item.is_excluded || above.iter().any(|(_, dir)| dir.is_excluded);
        let is_left_out = is_excluded || !self.downloads || self.closed.contains(&id);
        let plan = match (&item.base, above.first()) {
            (Some(_), _) if is_excluded => rewrite(id, Rewrite::Revive),
            // The user has not seen what is left out, so deleting its parent does not delete it.
            (None, Some((parent, dir))) if is_left_out && is_deleted(dir) => {
                rewrite(*parent, Rewrite::Revive)
            }
            (None, _) if is_left_out => Plan::Idle,
            (None, _) => return self.place(id, item, Side::Local, &remote.at),
            (Some(base), _) => {
                // A shared folder that returns under another name must not take in what this device has there.
                if item.mount().is_some()
                    && base.at != remote.at
                    && let Some((other, occupant)) =
                        self.trees.occupants(Side::Local, &remote.at, self.rules)?.first()
                {
                    return self.collide((id, item), (*other, occupant), Side::Local, &remote.at);
                }
                self.deleted(id, item, Side::Remote, [remote, base])?
            }
        };
        Ok(plan.into())
    }

    /// The item exists only on `side`. An edit or a move always takes precedence over a deletion.
    fn deleted(&self, id: ItemId, item: &Item, side: Side, [node, base]: [&TreeNode; 2]) -> Result<Plan> {
        if node.at != base.at {
            return Ok(rewrite(id, Rewrite::ReviveTree(side)));
        }
        if node.data == Data::Unknown {
            return Ok(Plan::Take(id, Step::Read));
        }
        if !node.data.is_same(&base.data) && !Mutant::DeleteBeatsEdit.is_planted() {
            return Ok(rewrite(id, Rewrite::Revive));
        }
        // A directory that was moved keeps all its contents.
        for (above, dir) in self.trees.lineage(side, node.at.parent)? {
            let at = |node: Option<&TreeNode>| node.map(|node| node.at.clone());
            if dir.on(side.other()).is_none()
                && dir.base.is_some()
                && at(dir.on(side)) != at(dir.base.as_ref())
            {
                return Ok(rewrite(above, Rewrite::ReviveTree(side)));
            }
        }
        if let Some(copy) = item.successor.filter(|_| side == Side::Remote)
            && self.trees.find(copy)?.is_some_and(|copy| copy.remote.is_none())
        {
            return Ok(Plan::Wait(copy));
        }
        self.delete_when_empty(id, item, side)
    }

    fn delete_when_empty(&self, id: ItemId, item: &Item, side: Side) -> Result<Plan> {
        let is_unmount = side == Side::Remote && item.mount().is_some();
        let child = match item.kind {
            Kind::Dir if !is_unmount => self.trees.children(side, id, 1)?.pop(),
            _ => None,
        };
        // A child that is left out never changes, so it cannot be waited for.
        if let Some(child) = child.filter(|_| side == Side::Remote)
            && self.trees.item(child)?.base.is_none()
            && (!self.downloads || self.closed.contains(&child) || self.trees.is_excluded(child)?)
        {
            return Ok(rewrite(id, Rewrite::Revive));
        }
        Ok(child.map_or(Plan::Take(id, Step::Delete(side)), Plan::Wait))
    }

    /// Creates the item at `to`, or moves it there, once the parent exists and the name is free.
    fn place(&self, id: ItemId, item: &Item, side: Side, to: &Location) -> Result<Draft> {
        if to.parent != ROOT {
            let parent = self.trees.item(to.parent)?;
            if parent.on(side).is_none() {
                let is_deleted = parent.base.is_some() && !Mutant::ParentNotRevived.is_planted();
                // A parent that was also moved revives its whole tree when it is planned.
                let is_moved = parent.base.as_ref().map(|base| &base.at) != parent.destination();
                return Ok(match is_deleted && !is_moved {
                    true => self.revive_parent(to.parent, side.other())?,
                    false => Plan::Wait(to.parent),
                }
                .into());
            }
        }
        if let Some(node) = item.on(side).filter(|node| node.at.parent != to.parent)
            && let Some(plan) = self.obstacle(id, side, node.at.parent, to.parent)?
        {
            return Ok(plan.into());
        }
        let occupants = self.trees.occupants(side, to, self.rules)?;
        if let Some((other, occupant)) = occupants.iter().find(|(other, _)| *other != id) {
            return self.collide((id, item), (*other, occupant), side, to);
        }
        let step = match item.on(side) {
            None => Step::Create(side),
            // The file system would take the new spelling for the existing entry.
            Some(_) if side == Side::Local && !occupants.is_empty() => {
                return self.rename(id, side, false).map(Draft::from);
            }
            Some(_) => Step::Move { side, to: to.clone(), is_edit: false },
        };
        Ok(Plan::Take(id, step).into())
    }

    /// Revives a deleted directory that is left on `side`, together with any moved directory around it.
    fn revive_parent(&self, id: ItemId, side: Side) -> Result<Plan> {
        let item = self.trees.item(id)?;
        let (Some(node), Some(base)) = (item.on(side), &item.base) else { return Ok(Plan::Wait(id)) };
        Ok(match self.deleted(id, &item, side, [node, base])? {
            plan @ Plan::Take(_, Step::Rewrite(_)) => plan,
            _ => rewrite(id, Rewrite::Revive),
        })
    }

    /// What prevents a move from one directory to another: a namespace boundary, or a cycle.
    fn obstacle(&self, id: ItemId, side: Side, from: ItemId, to: ItemId) -> Result<Option<Plan>> {
        if side == Side::Remote && self.trees.enclosing_mount(from)? != self.trees.enclosing_mount(to)? {
            return Ok(Some(rewrite(id, Rewrite::Detach)));
        }
        let lineage = self.trees.lineage(side, to)?;
        let Some(depth) = lineage.iter().position(|(above, _)| *above == id) else { return Ok(None) };
        // The target is inside the item. Either one of the directories between them is about to leave, or the
        // two sides' moves contradict each other. Then the cluster's move wins, because it came first.
        if side == Side::Remote && self.is_own_ancestor(id)? && !Mutant::CycleIgnored.is_planted() {
            return Ok(Some(rewrite(id, Rewrite::Yield)));
        }
        let leaves =
            |dir: &Item| dir.destination().map(|at| at.parent) != dir.on(side).map(|node| node.at.parent);
        Ok(Some(Plan::Wait(lineage[..depth].iter().find(|(_, dir)| leaves(dir)).map_or(to, |(id, _)| *id))))
    }

    /// Whether the item would lie inside itself if every item reached its destination.
    fn is_own_ancestor(&self, id: ItemId) -> Result<bool> {
        let mut next = id;
        for _ in 0..DEPTH_MAX {
            next = self.trees.item(next)?.destination().map_or(ROOT, |at| at.parent);
            if next == ROOT || next == id {
                break;
            }
        }
        Ok(next == id)
    }

    /// The name that an item needs on `side` is taken.
    fn collide(
        &self,
        own: (ItemId, &Item),
        other: (ItemId, &Item),
        side: Side,
        to: &Location,
    ) -> Result<Draft> {
        let (local, remote) = if side == Side::Local { (other, own) } else { (own, other) };
        if are_twins(local.1, remote.1) {
            return Ok(rewrite(remote.0, Rewrite::Adopt(local.0)).into());
        }
        let is_there = |at: &Location| at.parent == to.parent && self.rules.collide(&at.name, &to.name);
        let (id, occupant) = other;
        let is_deleted = occupant.on(side.other()).is_none() && occupant.base.is_some();
        if is_deleted || !occupant.destination().is_some_and(is_there) {
            return Ok(Draft::Occupied(id, side));
        }
        // Two different items want one name. The one in the cluster keeps it. If both are in the cluster, only this
        // file system confuses their names, and the one that is not here yet gives way.
        match side == Side::Local && occupant.remote.as_ref().is_some_and(|node| is_there(&node.at)) {
            true => self.rename(own.0, Side::Remote, true),
            false => self.rename(local.0, Side::Local, true),
        }
        .map(Draft::from)
    }

    /// Moves an item to a numbered name that is free on both sides.
    fn rename(&self, id: ItemId, side: Side, is_edit: bool) -> Result<Plan> {
        let item = self.trees.item(id)?;
        let Some(TreeNode { at, .. }) = item.on(side) else { return Ok(Plan::Idle) };
        let (dir, mut number) = (self.trees.path(side, at.parent)?, 2);
        loop {
            let to = Location { parent: at.parent, name: alternative(&dir, &at.name, number) };
            if self.trees.similar(Side::Local, &to)?.is_empty()
                && self.trees.similar(Side::Remote, &to)?.is_empty()
            {
                return Ok(Plan::Take(id, Step::Move { side, to, is_edit }));
            }
            number += 1;
        }
    }
}

/// Whether a new local item is really the remote item of the same name: both sides created it, or a program
/// saved it by deleting and recreating it.
fn are_twins(local: &Item, remote: &Item) -> bool {
    let is_new = local.remote.is_none() && local.base.is_none();
    let is_in_place = remote.base.as_ref().is_none_or(|base| Some(&base.at) == remote.destination());
    // An empty directory in place of a shared folder must not delete the members' files.
    let is_unmounted = remote.base.is_some() && remote.mount().is_some();
    is_new && remote.local.is_none() && local.kind == remote.kind && is_in_place && !is_unmounted
}

/// The three-way decision for content, then for the executable bit.
pub fn content_step(local: &TreeNode, remote: &TreeNode, base: &TreeNode) -> Option<Step> {
    match (local.data.is_same(&base.data), remote.data.is_same(&base.data)) {
        (true, false) => Some(Step::Update(Side::Local)),
        (false, true) => Some(Step::Update(Side::Remote)),
        (false, false) if local.data == Data::Unknown => Some(Step::Read),
        (false, false) if Mutant::ConflictDropped.is_planted() => Some(Step::Update(Side::Local)),
        (false, false) => Some(Step::Reconcile),
        (true, true) if local.is_executable == remote.is_executable => None,
        (true, true) if local.is_executable == base.is_executable => Some(Step::Chmod(Side::Local)),
        (true, true) => Some(Step::Chmod(Side::Remote)),
    }
}

fn rewrite(id: ItemId, rewrite: Rewrite) -> Plan {
    Plan::Take(id, Step::Rewrite(rewrite))
}

impl From<Plan> for Draft {
    fn from(plan: Plan) -> Self {
        Draft::Plan(plan)
    }
}
