//! Turns goals into steps that are each valid when their turn comes.
//!
//! Additions go to the trash first, which frees names and quota. Entries then take their places from the top down, and
//! get their content back. Last goes what had to stay until then.

use std::collections::BTreeSet;

use kv::Order;
use proto::namespace::{Kind, Place};
use proto::rewind::{RewindAction, RewindStep};
use types::{InodeId, Name, VersionId, numbered};

use super::events::Goal;
use super::layout::{Chain, Spot};
use super::plan::Planner;
use crate::failure::Halt;
use crate::namespace::key;
use crate::namespace::protection::hidden::{self, Hidden, HiddenRow};
use crate::namespace::row::{DirentRow, VersionRow, bad_key};
use crate::row::{damaged, decode, load, scan_page};

/// The places that entries are on their way to.
type Wanted = BTreeSet<(InodeId, Name)>;

impl Planner<'_> {
    pub(super) fn order(&mut self) -> Result<(), Halt> {
        let (mut placed, mut holders, mut wanted) = (Vec::new(), BTreeSet::new(), Wanted::new());
        for (node, goal) in &self.goals {
            let Goal::At(place) = goal else { continue };
            placed.push((self.goal_chain(*node)?.nodes.len(), *node, place.clone()));
            holders.extend(self.layout.chain(*node)?.nodes.into_iter().skip(1));
            wanted.insert((place.dir, place.name.clone()));
        }
        self.trash_absent(&holders, &BTreeSet::new())?;
        placed.sort_by_key(|(depth, node, _)| (*depth, *node));
        let mut borrowed = BTreeSet::new();
        for (_, node, place) in placed {
            borrowed.extend(self.borrow_holder(node, place.dir, &wanted)?);
            self.place(node, place, &wanted)?;
        }
        for node in self.chosen.clone() {
            self.revert(node)?;
        }
        self.trash_absent(&BTreeSet::new(), &borrowed)
    }

    /// Moves the outermost entries that do not belong in the tree to the trash, except the `holders` of some that do.
    fn trash_absent(
        &mut self,
        holders: &BTreeSet<InodeId>,
        borrowed: &BTreeSet<InodeId>,
    ) -> Result<(), Halt> {
        for node in Vec::from_iter(self.goals.keys().copied().filter(|node| self.is_absent(*node))) {
            let Chain { nodes, end } = self.layout.chain(node)?;
            if end != Spot::Top
                || holders.contains(&node)
                || nodes[1..].iter().any(|above| self.is_absent(*above))
            {
                continue;
            }
            let action = (!borrowed.contains(&node)).then_some(RewindAction::Trash);
            if let Some(action) = action {
                self.report(action, |this| Ok((this.layout.path_with(node, |_| None)?, String::new())))?;
            }
            let version = self.entry(node)?.map(|row| row.version).unwrap_or_default();
            self.plan.steps.push((RewindStep::Trash(node, version), action));
            self.layout.put(node, Spot::Trash)?;
        }
        Ok(())
    }

    /// Restores the deleted folder that a node is in, for long enough to take the node out. Returns that folder.
    fn borrow_holder(
        &mut self,
        node: InodeId,
        dir: InodeId,
        wanted: &Wanted,
    ) -> Result<Option<InodeId>, Halt> {
        let Chain { nodes, end: Spot::Trash } = self.layout.chain(node)? else { return Ok(None) };
        let holder = nodes.last().copied().filter(|holder| *holder != node);
        let removal = holder.and_then(|holder| self.history.outcomes.get(&holder)?.removal.clone());
        let Some((holder, (_, _, mut place))) = holder.zip(removal) else { return Ok(None) };
        let is_visible = |dir| {
            let Chain { nodes, end } = self.layout.chain(self.layout.node_of(dir)?)?;
            Ok::<_, Halt>(end == Spot::Top && !nodes.iter().any(|node| self.is_absent(*node)))
        };
        if !is_visible(place.dir)? {
            place.dir = dir;
        }
        if self.layout.occupant(&place)?.is_some() {
            place = self.free_place(holder, &place, wanted)?;
        }
        self.shift(holder, place.clone(), false)?;
        self.goals.entry(holder).or_insert(Goal::Absent(place));
        Ok(Some(holder))
    }

    /// Puts a node in its place. An occupant that will leave makes way; one that stays keeps the name.
    fn place(&mut self, node: InodeId, mut place: Place, wanted: &Wanted) -> Result<(), Halt> {
        match self.layout.occupant(&place)? {
            Some(other) if other == node => {}
            Some(other) if self.goals.get(&other).is_some_and(|goal| *goal != Goal::At(place.clone())) => {
                let aside = self.free_place(other, &place, wanted)?;
                self.shift(other, aside, false)?;
            }
            Some(_) => place = self.free_place(node, &place, wanted)?,
            None => {}
        }
        self.shift(node, place, true)
    }

    fn free_place(&self, node: InodeId, like: &Place, wanted: &Wanted) -> Result<Place, Halt> {
        for number in 2.. {
            let name = Name::parse(&numbered(like.name.as_str(), number));
            let place = Place { dir: like.dir, name: name.map_err(|e| damaged::<DirentRow>(e.message()))? };
            let is_free = self.layout.occupant(&place)?.is_none_or(|other| other == node);
            if is_free && !wanted.contains(&(place.dir, place.name.clone())) {
                return Ok(place);
            }
        }
        unreachable!("a directory has fewer entries than there are numbers")
    }

    /// Moves or restores a node.
    fn shift(&mut self, node: InodeId, to: Place, is_reported: bool) -> Result<(), Halt> {
        let removal = self.history.outcomes.get(&node).and_then(|outcome| outcome.removal.as_ref());
        let (step, action) = match (self.layout.spot(node)?, removal) {
            (Spot::At(from), _) if from != to => {
                (RewindStep::Move(node, from, to.clone()), RewindAction::Move)
            }
            (Spot::Trash, Some((volume, seq, _))) => {
                (RewindStep::Restore(*volume, *seq, to.clone()), RewindAction::Restore)
            }
            _ => return Ok(()),
        };
        if is_reported {
            self.report(action, |this| {
                let path = this.layout.path_with(node, |at| (at == node).then_some(&to))?;
                Ok((path, this.layout.path_with(node, |_| None)?))
            })?;
        }
        self.plan.steps.push((step, is_reported.then_some(action)));
        self.layout.put(node, Spot::At(to))
    }

    /// Gives a file that stays in the tree its earlier content and attributes.
    fn revert(&mut self, node: InodeId) -> Result<(), Halt> {
        let outcome = &self.history.outcomes[&node];
        let (wanted, has_old_attributes) = (outcome.version, outcome.has_old_attributes);
        let Chain { nodes, end } = self.layout.chain(node)?;
        let stays = end == Spot::Top && !nodes.iter().any(|node| self.is_absent(*node));
        if !stays || (wanted.is_none() && !has_old_attributes) {
            return Ok(());
        }
        let Some(now) = self.entry(node)?.filter(|row| row.kind != Kind::Dir) else { return Ok(()) };
        let wanted = wanted.unwrap_or(now.version);
        let Some((version, then)) = self.version_until(node, wanted)? else {
            return self.report_node(RewindAction::Skip, node, "its earlier versions were deleted for good");
        };
        let attributes = self.history.attributes.remove(&(node, version));
        let is_same_content = then.content.root() == now.content_root;
        if is_same_content && *attributes.as_ref().unwrap_or(&then.attributes) == now.attributes {
            return Ok(());
        }
        let action = if version == wanted { RewindAction::Revert } else { RewindAction::RevertOlder };
        self.report(action, |this| Ok((this.layout.path_with(node, |_| None)?, String::new())))?;
        let (version, attributes) = match is_same_content {
            true => (now.version, attributes.or(Some(then.attributes))),
            false => (version, attributes),
        };
        let attributes = attributes.map(Box::new);
        let step = RewindStep::Revert { inode: node, newest: now.version, version, attributes };
        self.plan.steps.push((step, Some(action)));
        Ok(())
    }

    /// A version, also if it was purged, or else the newest one before it.
    fn version_until(
        &mut self,
        file: InodeId,
        version: VersionId,
    ) -> Result<Option<(VersionId, VersionRow)>, Halt> {
        let state = self.layout.state;
        if let Some(row) = load(state, &key::of_version(file, version))? {
            return Ok(Some((version, row)));
        }
        let key = hidden::of_version(file, version);
        if let Some(row) = load::<HiddenRow>(state, &key)?
            && let (true, Hidden::Version(.., found)) = (self.recover(&key, &row)?, row.item)
        {
            return Ok(Some((version, found)));
        }
        let ((start, end), mut older) = (key::versions(file, Some(version)), None);
        scan_page(state, (&start, &end, Order::Forward), 1, |key, value| {
            older = Some((key::version_of(key).ok_or_else(bad_key::<VersionRow>)?, decode(value)?));
            Ok(())
        })?;
        Ok(older)
    }

    /// A node's entry as it is stored, in the tree or in the trash.
    fn entry(&mut self, node: InodeId) -> Result<Option<DirentRow>, Halt> {
        match self.layout.stored_entry(node)? {
            Some(row) => Ok(Some(row)),
            None => Ok(self.trash_entry(node)?.map(|removed| removed.dirent)),
        }
    }
}
