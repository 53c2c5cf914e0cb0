//! Decides where each entry of a folder belongs, so that the result is a tree and nobody else's work is lost.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use env::mutant::Mutant;
use kv::Read;
use proto::namespace::{Kind, Place};
use proto::rewind::{RewindAction, RewindScope, RewindStep, Undoing};
use types::{DeviceId, Error, InodeId, Name, NamespaceId, Path, Result};

use super::choice::Chooser;
use super::events::{self, Goal, History};
use super::journal::other_rewinds;
use super::layout::{Chain, Layout, Spot};
use super::objects::plan_bucket;
use super::preview::RewindPlan;
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::key;
use crate::namespace::objects::bucket_of;
use crate::namespace::protection::hidden::{self, Hidden, HiddenRow};
use crate::namespace::read::client_read;
use crate::namespace::row::RemovedRow;
use crate::namespace::sharing::nesting::{mounts_below, origins};
use crate::namespace::sharing::past::fence;
use crate::namespace::sharing::trashed::held_by;
use crate::row::load;

const WOULD_OPEN: &str =
    "it is in a closed folder now, and more people could read it there: move it yourself if they may";

/// Plans a rewind, or what is left of a job.
pub fn plan_rewind(state: &dyn Read, scope: &RewindScope, job: Option<u64>) -> Result<RewindPlan> {
    client_read(|| {
        let others = other_rewinds(state, scope, job)?;
        let chooser = Chooser { scope, job: job.map(DeviceId), others: &others };
        if bucket_of(state, scope.request.namespace)?.is_some() {
            return plan_bucket(state, chooser);
        }
        let layout = Layout::open(state, scope)?;
        let history = events::read(&layout, chooser)?;
        let goals =
            history.outcomes.iter().filter_map(|(node, outcome)| Some((*node, outcome.goal.clone()?)));
        let (goals, chosen, recovered) = (goals.collect(), BTreeSet::new(), BTreeSet::new());
        let mut planner =
            Planner { scope, layout, history, goals, chosen, recovered, plan: RewindPlan::default() };
        planner.choose()?;
        planner.keep_closed()?;
        planner.keep_others_work()?;
        while planner.drop_impossible()? {}
        planner.order()?;
        let Planner { recovered, plan, .. } = planner;
        let first = recovered.into_iter().map(|key| (RewindStep::Recover(key), Some(RewindAction::Recover)));
        Ok(RewindPlan { steps: first.chain(plan.steps).collect(), ..plan })
    })
}

pub(super) struct Planner<'a> {
    scope: &'a RewindScope,
    pub layout: Layout<'a>,
    pub history: History,
    pub goals: BTreeMap<InodeId, Goal>,
    /// The changed nodes that are in the folder, or were.
    pub chosen: BTreeSet<InodeId>,
    /// The keys of the hidden rows to bring back.
    recovered: BTreeSet<Bytes>,
    pub plan: RewindPlan,
}

impl Planner<'_> {
    fn goal_place(&self, node: InodeId) -> Option<&Place> {
        self.goals.get(&node).map(|(Goal::At(place) | Goal::Absent(place))| place)
    }

    /// The chain of a node once all goals are reached.
    pub fn goal_chain(&self, node: InodeId) -> Result<Chain, Halt> {
        self.layout.chain_with(node, |node| self.goal_place(node))
    }

    pub fn is_absent(&self, node: InodeId) -> bool {
        matches!(self.goals.get(&node), Some(Goal::Absent(_)))
    }

    /// Counts an action, and lists the first few of each.
    pub fn report(
        &mut self,
        action: RewindAction,
        describe: impl FnOnce(&Self) -> Result<(String, String), Halt>,
    ) -> Result<(), Halt> {
        let (path, detail) = if self.plan.lists(action) { describe(self)? } else { Default::default() };
        self.plan.note(action, &path, &detail);
        Ok(())
    }

    /// Reports a node by the path that it will have, or would have had.
    pub fn report_node(&mut self, action: RewindAction, node: InodeId, detail: &str) -> Result<(), Halt> {
        self.report(action, |this| {
            Ok((this.layout.path_with(node, |node| this.goal_place(node))?, detail.to_owned()))
        })
    }

    /// Limits the goals to the folder, and to the deleted folders above it.
    fn choose(&mut self) -> Result<(), Failure> {
        let path = &self.scope.request.path;
        let (now, then) = (self.find(path, false)?, self.find(path, true)?);
        if now.is_none() && then.is_none() {
            return refuse(
                Error::not_found(format!("{path} does not exist, and did not at that time"))
                    .because(types::reason::missing(&path)),
            );
        }
        let is_inside = |this: &Self, node| -> Result<bool, Halt> {
            let has_top = |chain: Chain| chain.nodes.iter().any(|node| [now, then].contains(&Some(*node)));
            Ok(path.is_root() || has_top(this.goal_chain(node)?) || has_top(this.layout.chain(node)?))
        };
        for node in Vec::from_iter(self.history.outcomes.keys().copied()) {
            if is_inside(self, node)? {
                self.chosen.insert(node);
            }
        }
        self.recover_purged(is_inside)?;
        let mut needed = self.chosen.clone();
        let seeds = self.chosen.iter().filter(|node| matches!(self.goals.get(node), Some(Goal::At(_))));
        for seed in seeds.copied().chain(then) {
            for node in self.goal_chain(seed)?.nodes {
                needed.extend(
                    (self.layout.spot(node)? == Spot::Trash && !self.is_absent(node)).then_some(node),
                );
            }
        }
        // The folder keeps the name that it was asked for by, unless another one had it.
        if let Some(folder) = now.filter(|now| then.is_none_or(|then| then == *now))
            && self
                .layout
                .stored_entry(folder)?
                .is_none_or(|row| row.kind == Kind::Dir || row.mount().is_some())
        {
            needed.remove(&folder);
        }
        self.goals.retain(|node, _| needed.contains(node));
        Ok(())
    }

    /// The node at a path, now or once all goals are reached.
    fn find(&self, path: &Path, is_then: bool) -> Result<Option<InodeId>, Halt> {
        let step = |dir: InodeId, name: &Name| {
            let place = Place { dir: self.layout.dir_of(dir), name: name.clone() };
            let present = self.layout.occupant(&place)?;
            if !is_then {
                return Ok::<_, Halt>(present);
            }
            let returning = self.goals.iter().find(|(_, goal)| matches!(goal, Goal::At(at) if *at == place));
            Ok(returning.map(|(node, _)| *node).or(present.filter(|node| !self.goals.contains_key(node))))
        };
        path.names()
            .iter()
            .try_fold(Some(self.layout.top), |dir, name| dir.map_or(Ok(None), |dir| step(dir, name)))
    }

    /// Brings back what was purged from the folder since the time.
    fn recover_purged(
        &mut self,
        is_inside: impl Fn(&Self, InodeId) -> Result<bool, Halt>,
    ) -> Result<(), Halt> {
        let request = &self.scope.request;
        if matches!(request.undoing, Undoing::Rewind(_)) {
            return Ok(());
        }
        hidden::each_in_slot(self.layout.state, request.namespace.slot(), |key, row| {
            let is_wanted = match &row.item {
                _ if row.since <= request.time => false,
                Hidden::Version(file, ..) => {
                    self.layout.spot(*file)? != Spot::Outside && is_inside(self, *file)?
                }
                Hidden::Removed(_, removed) => is_inside(self, self.layout.node_of(removed.dir)?)?,
                Hidden::Object(..) => false,
            };
            if is_wanted { self.recover(key, &row).map(drop) } else { Ok(()) }
        })
    }

    /// Plans to bring back a hidden row; false if the caller may not.
    pub fn recover(&mut self, key: &[u8], row: &HiddenRow) -> Result<bool, Halt> {
        let is_allowed =
            self.scope.volumes.iter().any(|volume| volume.id == row.namespace && volume.may_recover);
        if is_allowed && self.recovered.insert(Bytes::copy_from_slice(key)) {
            self.report(RewindAction::Recover, |this| {
                Ok(match &row.item {
                    Hidden::Version(file, version, _) => (
                        this.layout.path_with(*file, |node| this.goal_place(node))?,
                        format!("version {version}"),
                    ),
                    Hidden::Removed(_, removed) => (removed.path.clone(), String::new()),
                    Hidden::Object(key, ..) => (key.to_string(), String::new()),
                })
            })?;
        }
        Ok(is_allowed)
    }

    /// Gives up the goals that would take something out of a closed folder, and leaves alone what is closed to the caller.
    fn keep_closed(&mut self) -> Result<(), Halt> {
        if Mutant::RewindWidens.is_planted() {
            return Ok(());
        }
        let (state, top, mut fences) = (self.layout.state, self.scope.request.namespace, BTreeMap::new());
        let mut fence_of = |dir: InodeId| match fences.get(&dir) {
            Some(fence) => Ok::<_, Halt>(*fence),
            None => fence(state, dir, top).map(|found| *fences.entry(dir).or_insert(found)),
        };
        for (node, goal) in self.goals.clone() {
            let (Goal::At(place) | Goal::Absent(place)) = &goal;
            let removal = self.history.outcomes.get(&node).and_then(|outcome| outcome.removal.as_ref());
            let dir = match (self.layout.spot(node)?, removal) {
                (Spot::At(at), _) => at.dir,
                (Spot::Trash, Some((.., at))) => at.dir,
                _ => place.dir,
            };
            let (now, then) = (fence_of(dir)?, fence_of(place.dir)?);
            let is_foreign = |root: Option<InodeId>| root.is_some_and(|root| self.layout.is_shut(root));
            let mut holds_shut = false;
            if let (Spot::Trash, Some((volume, seq, _))) = (self.layout.spot(node)?, removal) {
                holds_shut = held_by(state, *volume, Some(*seq))?.iter().any(|(id, _, it)| {
                    it.is_closed && self.scope.volumes.iter().all(|volume| volume.id != *id)
                });
            }
            if holds_shut {
                self.report_node(
                    RewindAction::Skip,
                    node,
                    "it holds a folder that is closed to you: ask its owner",
                )?;
                self.goals.remove(&node);
            } else if (is_foreign(now) && now == then) || self.layout.is_shut_mount(node)? {
                self.goals.remove(&node);
                self.chosen.remove(&node);
            } else if let (Goal::At(_), Some(now)) = (&goal, now.filter(|now| Some(*now) != then))
                && !is_foreign(Some(now))
                && !self.goal_chain(node)?.nodes.contains(&self.layout.node_of(now)?)
            {
                self.report_node(RewindAction::Skip, node, WOULD_OPEN)?;
                self.goals.remove(&node);
            }
        }
        Ok(())
    }

    /// Keeps the later folders that hold somebody else's work, or a shared folder that the caller may not change.
    /// Whatever else would end up in a later folder goes to the trash as well.
    fn keep_others_work(&mut self) -> Result<(), Halt> {
        let (top, root, state) = (self.scope.request.namespace, self.layout.top, self.layout.state);
        let is_closed = |id: NamespaceId| self.scope.volumes.iter().all(|volume| volume.id != id);
        let mounts = mounts_below(state, (top, root), &Path::root(), &origins(state, top, root)?)?;
        let closed = mounts.into_iter().filter(|mount| mount.nested.is_some() && is_closed(mount.target));
        let kept =
            self.history.outcomes.iter().filter(|(node, found)| found.is_kept && !self.is_absent(**node));
        let closed = closed.map(|mount| (mount.inode, false));
        for (node, is_work) in Vec::from_iter(kept.map(|(node, _)| (*node, true)).chain(closed)) {
            let Chain { nodes, end: Spot::Top } = self.goal_chain(node)? else { continue };
            for node in nodes {
                if let Some(Goal::Absent(place)) = self.goals.get(&node) {
                    self.goals.insert(node, Goal::At(place.clone()));
                }
            }
            if is_work && self.history.outcomes[&node].falls_short && self.chosen.contains(&node) {
                self.report_node(RewindAction::Keep, node, "")?;
            }
        }
        for (node, goal) in self.goals.clone() {
            if let Goal::At(place) = goal
                && self.goal_chain(node)?.nodes.into_iter().any(|node| self.is_absent(node))
            {
                self.goals.insert(node, Goal::Absent(place));
            }
        }
        Ok(())
    }

    /// Gives up the goals that cannot be reached. Returns whether there were any, since others may depend on them.
    fn drop_impossible(&mut self) -> Result<bool, Halt> {
        let mut dropped = Vec::new();
        for node in Vec::from_iter(self.goals.keys().copied().filter(|node| !self.is_absent(*node))) {
            let Chain { nodes, end } = self.layout.chain(node)?;
            let outermost = *nodes.last().expect("a chain begins with its node");
            let why = match end {
                Spot::Outside => "it was deleted for good, or moved to a folder that you cannot change",
                Spot::Trash if self.trash_entry(outermost)?.is_none() => "it was deleted for good",
                _ if self.goal_chain(node)?.end != Spot::Top => {
                    "somebody else has deleted or moved its folder"
                }
                _ => continue,
            };
            self.report_node(RewindAction::Skip, node, why)?;
            dropped.push(node);
        }
        Ok(dropped.iter().filter_map(|node| self.goals.remove(node)).count() > 0)
    }

    /// The trash entry that a node is, which is brought back first if it was purged.
    pub fn trash_entry(&mut self, node: InodeId) -> Result<Option<RemovedRow>, Halt> {
        let removal = self.history.outcomes.get(&node).and_then(|outcome| outcome.removal.as_ref());
        let Some(&(volume, seq, _)) = removal else { return Ok(None) };
        if let Some(row) = load(self.layout.state, &key::of_removed(volume, seq))? {
            return Ok(Some(row));
        }
        let key = hidden::of_removed(volume, seq);
        let Some(row) = load::<HiddenRow>(self.layout.state, &key)? else { return Ok(None) };
        Ok(match (self.recover(&key, &row)?, row.item) {
            (true, Hidden::Removed(_, removed)) => Some(removed),
            _ => None,
        })
    }
}
