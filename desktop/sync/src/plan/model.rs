//! The three trees in memory, users who change them, and an executor that never fails.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::NameRules;
use env::Random;
use proto::namespace::{Entry, Kind};
use types::{ChunkId, InodeId, NamespaceId, Result};

use super::{Plan, Planner, Step};
use crate::item::{Data, Item, ItemId, Location, ROOT, RemoteEntry, Sent, Side, TreeNode};
use crate::rewrite::{moved_locally, remove_tree};
use crate::trees::Trees;

/// Each round plans every item once.
const ROUND_COUNT_MAX: usize = 200; // The bound that Dropbox's planner tests use.

#[derive(Clone, Debug, Default)]
pub struct Model {
    pub items: BTreeMap<ItemId, Arc<Item>>,
    pub rules: NameRules,
    /// The contents of local files that have not been read.
    unread: BTreeMap<u64, Data>,
    /// The contents that no user has replaced or deleted.
    pub live: BTreeSet<u8>,
    /// The contents in the conflict list.
    pub conflicts: Vec<u8>,
    /// The steps that have changed the disk or the cluster.
    pub log: Vec<(ItemId, Step)>,
    count: i64,
}

impl Trees for Model {
    fn find(&self, id: ItemId) -> Result<Option<Arc<Item>>> {
        Ok(self.items.get(&id).cloned())
    }

    fn similar(&self, side: Side, at: &Location) -> Result<Vec<ItemId>> {
        let is_there =
            |node: &TreeNode| node.at.parent == at.parent && node.at.name.eq_ignore_ascii_case(&at.name);
        Ok(self
            .items
            .iter()
            .filter(|(_, item)| item.on(side).is_some_and(is_there))
            .map(|(id, _)| *id)
            .collect())
    }

    fn children(&self, side: Side, dir: ItemId, limit: usize) -> Result<Vec<ItemId>> {
        let children =
            self.items.iter().filter(|(_, item)| item.on(side).is_some_and(|node| node.at.parent == dir));
        Ok(children.map(|(id, _)| *id).take(limit).collect())
    }

    fn has_exclusions(&self) -> bool {
        self.items.values().any(|item| item.is_excluded)
    }

    fn put(&mut self, id: ItemId, item: Item) -> Result<()> {
        if item.is_gone() {
            self.items.remove(&id)
        } else {
            self.items.insert(id, Arc::new(item))
        };
        Ok(())
    }

    fn new_id(&mut self) -> ItemId {
        self.count += 1;
        ItemId(self.count)
    }
}

impl Model {
    pub fn on(&self, side: Side) -> Vec<ItemId> {
        self.items.iter().filter(|(_, item)| item.on(side).is_some()).map(|(id, _)| *id).collect()
    }

    fn rules_of(&self, side: Side) -> NameRules {
        if side == Side::Local { self.rules } else { NameRules::default() }
    }

    /// A file's true content on one side.
    pub fn content(&self, side: Side, item: &Item) -> Option<u8> {
        let data = match &item.on(side)?.data {
            Data::Unknown => &self.unread[&item.fingerprint?.inode],
            data => data,
        };
        if let Data::File(root) = data { Some(root.0[0]) } else { None }
    }

    /// One side's entries, sorted: `dir/`, `dir/file:7`, and `*` for an executable.
    pub fn listing(&self, side: Side) -> Vec<String> {
        let line = |id| {
            let (item, path) = (&self.items[&id], self.path(side, id).unwrap());
            let mark = if item.node(side).unwrap().is_executable { "*" } else { "" };
            self.content(side, item)
                .map_or_else(|| format!("{path}/"), |content| format!("{path}:{content}{mark}"))
        };
        let mut lines: Vec<_> = self.on(side).into_iter().map(line).collect();
        lines.sort();
        lines
    }

    /// Creates a file or a directory as a user; `None` if the name is taken.
    pub fn create(&mut self, side: Side, at: Location, content: Option<u8>) -> Option<ItemId> {
        self.occupants(side, &at, self.rules_of(side)).unwrap().is_empty().then_some(())?;
        let (id, mut item) =
            (self.new_id(), Item::new(if content.is_some() { Kind::File } else { Kind::Dir }));
        *item.on_mut(side) = Some(TreeNode { at, data: Data::Dir, is_executable: false });
        self.put(id, item).unwrap();
        content.into_iter().for_each(|content| self.write(side, id, content));
        Some(id)
    }

    pub fn mount(&mut self, id: ItemId) {
        let entry = RemoteEntry::from(&Entry::new("", InodeId(1), Kind::Dir));
        self.edit(id, |item| item.entry = Some(RemoteEntry { mount: Some(NamespaceId(1)), ..entry }))
            .unwrap();
    }

    pub fn write(&mut self, side: Side, id: ItemId, content: u8) {
        self.content(side, &self.items[&id]).into_iter().for_each(|old| _ = self.live.remove(&old));
        self.live.insert(content);
        let mut data = Data::File(ChunkId([content; 32]));
        if side == Side::Local {
            let inode = self.new_id().0 as u64;
            self.unread.insert(inode, std::mem::replace(&mut data, Data::Unknown));
            self.edit(id, |item| item.fingerprint.get_or_insert_default().inode = inode).unwrap();
        }
        self.change(side, id, |node| node.data = data);
    }

    /// Moves an item as a user, unless the name is taken or the target is inside it.
    pub fn rename(&mut self, side: Side, id: ItemId, to: Location) {
        let is_free =
            self.occupants(side, &to, self.rules_of(side)).unwrap().iter().all(|(other, _)| *other == id);
        let from = self.items[&id].node(side).unwrap().at.parent;
        let is_allowed = side == Side::Local
            || self.enclosing_mount(from).unwrap() == self.enclosing_mount(to.parent).unwrap();
        if is_free && is_allowed && !self.subtree(side, id).unwrap().contains(&to.parent) {
            self.change(side, id, |node| node.at = to);
        }
    }

    pub fn delete(&mut self, side: Side, top: ItemId) {
        for id in self.subtree(side, top).unwrap() {
            self.content(side, &self.items[&id]).into_iter().for_each(|old| _ = self.live.remove(&old));
        }
        remove_tree(self, side, top).unwrap();
    }

    pub fn change(&mut self, side: Side, id: ItemId, change: impl FnOnce(&mut TreeNode)) {
        self.edit(id, |item| change(item.on_mut(side).as_mut().unwrap())).unwrap();
    }

    /// Plans an item and takes the step. Returns the plan.
    pub fn process_item(&mut self, id: ItemId) -> Plan {
        let plan = Planner { trees: self, rules: self.rules, downloads: true, closed: &Default::default() }
            .plan(id)
            .unwrap();
        if let Plan::Take(id, step) = plan.clone() {
            self.take(id, step);
            self.check_structure();
        }
        plan
    }

    /// Takes steps in a random order until none is left.
    pub fn settle(&mut self, random: &Random) {
        for _ in 0..ROUND_COUNT_MAX {
            let mut ids: Vec<_> = self.items.keys().map(|id| (random.u64(), *id)).collect();
            ids.sort();
            let plans: Vec<_> = ids.into_iter().map(|(_, id)| self.process_item(id)).collect();
            if !plans.iter().any(|plan| matches!(plan, Plan::Take(..))) {
                assert!(plans.iter().all(|plan| *plan == Plan::Idle), "deadlock: {plans:?}");
                return;
            }
        }
        panic!("the planner does not terminate");
    }

    fn take(&mut self, id: ItemId, step: Step) {
        let mut item = (*self.items[&id]).clone();
        if !matches!(step, Step::Rewrite(_) | Step::Read) {
            self.log.push((id, step.clone()));
        }
        let known = self.content(Side::Local, &item).map(|content| Data::File(ChunkId([content; 32])));
        if let (Step::Read | Step::Create(Side::Remote) | Step::Update(Side::Remote), Some(known)) =
            (&step, known)
        {
            item.local.as_mut().unwrap().data = known;
        }
        let (local, remote) = (item.local.clone(), item.remote.clone());
        match step {
            Step::Rewrite(rewrite) => return rewrite.apply(self, id).unwrap(),
            Step::Read => {}
            Step::Reconcile => {
                self.conflicts.extend(self.content(Side::Local, &item));
                item.base.as_mut().unwrap().data = local.unwrap().data;
            }
            Step::Create(Side::Local) => item.local = remote,
            Step::Create(Side::Remote) => item.remote = local,
            Step::Update(Side::Local) => item.local.as_mut().unwrap().data = remote.unwrap().data,
            Step::Update(Side::Remote) => item.remote.as_mut().unwrap().data = local.unwrap().data,
            Step::Chmod(side) => item.on_mut(side).as_mut().unwrap().is_executable ^= true,
            Step::Delete(Side::Local) => (item.local, item.base) = (None, None),
            Step::Delete(Side::Remote) if item.mount().is_some() => return self.unmount(id),
            Step::Delete(Side::Remote) => item.remote = None,
            Step::Move { side: Side::Local, to, is_edit } => moved_locally(&mut item, to, is_edit),
            Step::Move { side: Side::Remote, to, is_edit } => {
                let from = remote.as_ref().unwrap().at.parent;
                assert_eq!(self.enclosing_mount(from).unwrap(), self.enclosing_mount(to.parent).unwrap());
                item.sent = (!is_edit).then(|| Sent::Move(to.clone()));
                item.observe_remote(TreeNode { at: to, ..remote.unwrap() });
            }
        }
        item.base = item.agreed_base();
        self.put(id, item).unwrap();
    }

    /// The contents stay in the shared folder, out of this device's sight.
    fn unmount(&mut self, id: ItemId) {
        self.delete(Side::Remote, id);
    }

    /// No orphans, no cycles and no repeated names, on either side.
    fn check_structure(&self) {
        for side in [Side::Local, Side::Remote] {
            for id in self.on(side) {
                let top = self.lineage(side, id).unwrap().pop().unwrap().1;
                assert_eq!(
                    top.node(side).unwrap().at.parent,
                    ROOT,
                    "{id:?} is an orphan or in a cycle ({side:?})"
                );
                let at = &self.items[&id].node(side).unwrap().at;
                let collides = |other: &ItemId| {
                    let name = &self.items[other].node(side).unwrap().at.name;
                    self.rules_of(side).ignores_case || *name == at.name
                };
                assert_eq!(
                    self.similar(side, at).unwrap().into_iter().filter(collides).count(),
                    1,
                    "{at:?} is repeated"
                );
            }
        }
    }
}
