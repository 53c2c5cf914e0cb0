//! Applies one step of a rewind as an ordinary change, in whichever namespace its entry is now.

use std::collections::BTreeMap;

use kv::Read;
use proto::command::LEVEL_KEEP;
use proto::drive::Leaving;
use proto::namespace::{Done, Expect, Op, Place};
use proto::rewind::{RewindScope, RewindStep};
use types::{Error, InodeId, NamespaceId, Path, VersionId};

use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::namespace::clean::CleanNamespaces;
use crate::namespace::objects::key::of_body;
use crate::namespace::protection::gate;
use crate::namespace::protection::hidden::{self, Hidden};
use crate::namespace::read::namespace_row;
use crate::namespace::sharing::nesting::position;
use crate::namespace::tree::Tree;

/// Applies the steps of one job.
pub struct Stepper<'a> {
    top: NamespaceId,
    by: &'a str,
    clean: &'a CleanNamespaces,
    /// The namespaces that the job may change, by root.
    volumes: BTreeMap<InodeId, NamespaceId>,
}

impl<'a> Stepper<'a> {
    pub fn new(
        state: &dyn Read,
        scope: &RewindScope,
        by: &'a str,
        clean: &'a CleanNamespaces,
    ) -> Result<Self, Halt> {
        let mut volumes = BTreeMap::new();
        for volume in &scope.volumes {
            volumes.extend(split_refusal(namespace_row(state, volume.id))?.map(|row| (row.root, volume.id)));
        }
        Ok(Self { top: scope.request.namespace, by, clean, volumes })
    }

    /// Returns whether a shared folder went to the trash or moved. After a refusal, the draft must be dropped.
    pub fn apply(&self, draft: &mut Draft<'_>, step: RewindStep) -> Result<bool, Failure> {
        // What the step needs may have been purged since it was planned.
        let needed = match step {
            RewindStep::Revert { inode, version, .. } => {
                Some((inode.slot(), hidden::of_version(inode, version)))
            }
            RewindStep::Restore(from, removed, _) => Some((from.slot(), hidden::of_removed(from, removed))),
            _ => None,
        };
        if let Some((slot, key)) = needed
            && let Some(row) = hidden::find(draft, slot, &key)?
        {
            hidden::reveal(draft, &key, row)?;
        }
        let (id, op) = match step {
            RewindStep::Recover(key) => return self.recover(draft, &key).map(|()| false),
            RewindStep::RevertObject { key, newest, version } => {
                return self.change(draft, self.top, |tree| tree.revert_object(&key, newest, version));
            }
            RewindStep::Revert { inode, newest, version, attributes } => {
                let (id, path) = self.locate(draft, inode)?;
                let attributes = attributes.map(|attributes| *attributes);
                return self
                    .change(draft, id, |tree| tree.revert(&path, (inode, newest), version, attributes));
            }
            RewindStep::Trash(inode, version) => {
                let (id, path) = self.locate(draft, inode)?;
                let expect = if version == VersionId(0) {
                    Expect::Inode(inode)
                } else {
                    Expect::Version(inode, version)
                };
                (id, Op::Remove { path, expect, recursive: true })
            }
            RewindStep::Move(inode, from, to) => {
                let ((from, source), (id, target)) = (self.path_at(draft, from)?, self.path_at(draft, to)?);
                let (expect, replace) = (Expect::Inode(inode), Expect::Absent);
                match from == id {
                    true => (id, Op::Rename { source, expect, target, replace }),
                    false => {
                        (id, Op::MoveFrom { from, source: Leaving::Entry(source, expect), target, replace })
                    }
                }
            }
            RewindStep::Restore(from, removed, to) => match self.path_at(draft, to)? {
                (id, target) if id == from => (id, Op::RestoreRemoved { removed, target: Some(target) }),
                (id, target) => (
                    id,
                    Op::MoveFrom { from, source: Leaving::Removed(removed), target, replace: Expect::Absent },
                ),
            },
        };
        self.change(draft, id, |tree| tree.apply(op))
    }

    /// The path that a step is about, for the report of one that was refused.
    pub fn describe(&self, state: &Draft<'_>, step: &RewindStep) -> Result<String, Halt> {
        let found = match step {
            RewindStep::Recover(at) => {
                return Ok(match hidden::find(state, self.top.slot(), at)?.map(|row| row.item) {
                    Some(Hidden::Object(key, ..)) if state.at.level >= LEVEL_KEEP => key.to_string(),
                    _ => String::new(),
                });
            }
            RewindStep::RevertObject { key, .. } => return Ok(key.to_string()),
            RewindStep::Revert { inode, .. } | RewindStep::Trash(inode, _) => self.locate(state, *inode),
            RewindStep::Move(.., to) | RewindStep::Restore(.., to) => self.path_at(state, to.clone()),
        };
        Ok(split_refusal(found)?.map(|(_, path)| path.to_string()).unwrap_or_default())
    }

    fn recover(&self, draft: &mut Draft<'_>, at: &[u8]) -> Result<(), Failure> {
        let Some(row) = hidden::find(draft, self.top.slot(), at)? else {
            return refuse(Error::not_found("it has just been deleted for good"));
        };
        let (id, level) = (row.namespace, draft.at.level);
        if let Some(Hidden::Object(key, version, object, mut body)) = hidden::reveal(draft, at, row)? {
            self.change(draft, id, |tree| {
                if level >= LEVEL_KEEP {
                    tree.keep_closed(&key, &mut body.fields)?;
                }
                tree.put_back(&key, (version, object), &body)
            })?;
            gate::delete_moved(draft, at, &of_body(id, key.as_str(), version))?;
        }
        Ok(())
    }

    fn change(
        &self,
        draft: &mut Draft<'_>,
        id: NamespaceId,
        change: impl FnOnce(&mut Tree<'_, '_>) -> Result<Done, Failure>,
    ) -> Result<bool, Failure> {
        let mut tree = Tree::open(draft, id, self.by, self.clean)?;
        tree.borrowed_ms = crate::limits::REWIND_BORROWED_MS_MAX;
        let done = change(&mut tree)?;
        tree.close()?;
        Ok(done.namespace.is_some())
    }

    fn path_at(&self, state: &dyn Read, place: Place) -> Result<(NamespaceId, Path), Failure> {
        let (id, dir) = self.locate(state, place.dir)?;
        Ok((id, dir.join(place.name).map_err(Failure::Refused)?))
    }

    fn locate(&self, state: &dyn Read, inode: InodeId) -> Result<(NamespaceId, Path), Failure> {
        match position(state, inode)?.and_then(|(root, names)| Some((*self.volumes.get(&root)?, names))) {
            Some((id, names)) => Ok((id, Path::try_from(names).map_err(Failure::Refused)?)),
            None => refuse(Error::conflict("it or its folder was deleted or moved meanwhile")),
        }
    }
}
