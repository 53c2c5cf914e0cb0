//! A drive as one tree, with the moves that a plan has made so far.
//!
//! A *node* is an entry's inode, except that a shared folder's root is represented by its mount.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use kv::Read;
use proto::namespace::Place;
use proto::rewind::RewindScope;
use types::{InodeId, Name};

use crate::failure::{Failure, Halt};
use crate::limits::REWIND_DEPTH_MAX;
use crate::namespace::key::{of_dirent, of_inode};
use crate::namespace::read::namespace_row;
use crate::namespace::row::{DirentRow, InodeRow, trash_of};
use crate::namespace::sharing::key::of_root;
use crate::namespace::sharing::nesting::nested_at;
use crate::namespace::sharing::past::fence;
use crate::namespace::sharing::row::RootRow;
use crate::row::{damaged, load};

/// Where a node is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Spot {
    At(Place),
    /// It is the drive's root.
    Top,
    /// It is an entry of the trash itself.
    Trash,
    /// It is gone, or in a namespace that the rewind may not change.
    Outside,
}

/// A node and those above it, and where the last of them is.
pub struct Chain {
    pub nodes: Vec<InodeId>,
    /// Never `At`.
    pub end: Spot,
}

/// The tree of a drive.
pub struct Layout<'a> {
    pub state: &'a dyn Read,
    pub top: InodeId,
    /// The root of each shared folder that the rewind may change, by mount.
    roots: BTreeMap<InodeId, InodeId>,
    /// The same roots.
    open: BTreeSet<InodeId>,
    /// The root of the nearest closed folder around the top.
    fence: Option<InodeId>,
    /// Each inode's node, and that node's stored spot.
    stored: RefCell<BTreeMap<InodeId, (InodeId, Spot)>>,
    moved: BTreeMap<InodeId, Spot>,
    names: BTreeMap<(InodeId, Name), Option<InodeId>>,
}

impl<'a> Layout<'a> {
    pub fn open(state: &'a dyn Read, scope: &RewindScope) -> Result<Self, Failure> {
        let (top, mut roots) = (namespace_row(state, scope.request.namespace)?.root, BTreeMap::new());
        for volume in scope.volumes.iter().skip(1) {
            let Ok(row) = crate::failure::split_refusal(namespace_row(state, volume.id))? else { continue };
            let mount = load::<RootRow>(state, &of_root(row.root))?.and_then(|found| found.mount);
            roots.extend(mount.map(|mount| (mount, row.root)));
        }
        let (open, stored) = (roots.values().copied().collect(), RefCell::default());
        let fence = fence(state, top, scope.request.namespace)?;
        Ok(Self { state, top, roots, open, fence, stored, moved: BTreeMap::new(), names: BTreeMap::new() })
    }

    /// The node that stands for an inode.
    pub fn node_of(&self, inode: InodeId) -> Result<InodeId, Halt> {
        Ok(self.stored(inode)?.0)
    }

    /// Whether a closed folder's root lies below the top, and the rewind may not change it.
    pub fn is_shut(&self, root: InodeId) -> bool {
        root != self.top && !self.open.contains(&root) && Some(root) != self.fence
    }

    /// Whether a node is the mount of such a folder.
    pub fn is_shut_mount(&self, node: InodeId) -> Result<bool, Halt> {
        let Some(target) = self.stored_entry(node)?.and_then(|row| row.mount()) else { return Ok(false) };
        Ok(nested_at(self.state, node, target)?.is_some_and(|it| it.is_closed && self.is_shut(it.row.root)))
    }

    /// The directory that holds the entries of a node.
    pub fn dir_of(&self, node: InodeId) -> InodeId {
        self.roots.get(&node).copied().unwrap_or(node)
    }

    fn stored(&self, inode: InodeId) -> Result<(InodeId, Spot), Halt> {
        if let Some(known) = self.stored.borrow().get(&inode) {
            return Ok(known.clone());
        }
        let found = match load::<InodeRow>(self.state, &of_inode(inode))? {
            _ if inode == self.top => (inode, Spot::Top),
            None => (inode, Spot::Outside),
            Some(row) if row.parent == trash_of(inode) => (inode, Spot::Trash),
            Some(row) if row.parent == inode => {
                let mount = load::<RootRow>(self.state, &of_root(inode))?.and_then(|root| root.mount);
                mount.map_or(Ok((inode, Spot::Outside)), |mount| self.stored(mount))?
            }
            Some(row) => {
                let name = Name::parse(&row.name).map_err(|e| damaged::<InodeRow>(e.message()))?;
                (inode, Spot::At(Place { dir: row.parent, name }))
            }
        };
        self.stored.borrow_mut().insert(inode, found.clone());
        Ok(found)
    }

    /// Where a node is after the moves so far.
    pub fn spot(&self, node: InodeId) -> Result<Spot, Halt> {
        self.moved.get(&node).cloned().map_or_else(|| Ok(self.stored(node)?.1), Ok)
    }

    /// Climbs from a node, through the places that `instead` names and otherwise through the present ones. A cycle
    /// ends `Outside`.
    pub fn chain_with<'p>(
        &self,
        mut node: InodeId,
        instead: impl Fn(InodeId) -> Option<&'p Place>,
    ) -> Result<Chain, Halt> {
        let mut nodes = Vec::new();
        while nodes.len() < REWIND_DEPTH_MAX {
            nodes.push(node);
            let dir = match instead(node) {
                Some(place) => place.dir,
                None => match self.spot(node)? {
                    Spot::At(place) => place.dir,
                    end => return Ok(Chain { nodes, end }),
                },
            };
            node = self.node_of(dir)?;
            if node != dir && !self.open.contains(&dir) {
                break;
            }
        }
        Ok(Chain { nodes, end: Spot::Outside })
    }

    /// Climbs from a node through the present places.
    pub fn chain(&self, node: InodeId) -> Result<Chain, Halt> {
        self.chain_with(node, |_| None)
    }

    /// The path of a node, through the places that `instead` names and otherwise through the present ones.
    pub fn path_with<'p>(
        &self,
        node: InodeId,
        instead: impl Fn(InodeId) -> Option<&'p Place>,
    ) -> Result<String, Halt> {
        let mut path = String::new();
        for node in self.chain_with(node, &instead)?.nodes.into_iter().rev() {
            match (instead(node), &self.spot(node)?) {
                (Some(place), _) | (None, Spot::At(place)) => path.extend(["/", place.name.as_str()]),
                _ => {}
            }
        }
        Ok(path)
    }

    /// The node in a place after the moves so far.
    pub fn occupant(&self, place: &Place) -> Result<Option<InodeId>, Halt> {
        match self.names.get(&(place.dir, place.name.clone())) {
            Some(node) => Ok(*node),
            None => Ok(self.dirent(place)?.map(|row| row.inode)),
        }
    }

    /// The stored entry of a node that is not an entry of the trash itself.
    pub fn stored_entry(&self, node: InodeId) -> Result<Option<DirentRow>, Halt> {
        match self.stored(node)?.1 {
            Spot::At(place) => self.dirent(&place),
            _ => Ok(None),
        }
    }

    fn dirent(&self, place: &Place) -> Result<Option<DirentRow>, Halt> {
        load(self.state, &of_dirent(place.dir, place.name.as_str()))
    }

    /// Records a move.
    pub fn put(&mut self, node: InodeId, spot: Spot) -> Result<(), Halt> {
        if let Spot::At(old) = self.spot(node)? {
            self.names.insert((old.dir, old.name), None);
        }
        if let Spot::At(new) = &spot {
            self.names.insert((new.dir, new.name.clone()), Some(node));
        }
        self.moved.insert(node, spot);
        Ok(())
    }
}
