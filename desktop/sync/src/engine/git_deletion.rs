//! Sends the deletion of a repository on condition that its refs are those that this device has seen (decision 0072).

use proto::namespace::Op;
use rules::git::GOES_WITH_HEAD;
use types::limits::BATCH_OP_COUNT_MAX;

use super::Engine;
use super::push::expect;
use crate::commit::BatchPurpose;
use crate::failure::{StepFailure, StepResult};
use crate::item::{Item, ItemId, Side};
use crate::schedule::WaitReason;
use crate::status::ActivityKind;
use crate::trees::Trees;

impl Engine {
    /// Removes a `HEAD` together with what [`GOES_WITH_HEAD`], and has the rest of its repository wait for that. False for an item
    /// that is to be removed on its own.
    pub(super) fn push_git_deletion(&mut self, id: ItemId, item: &Item) -> StepResult<bool> {
        let Some(path) = self.git_path(id)? else { return Ok(false) };
        let (head, None) = self.walk(Side::Remote, &format!("{}HEAD", path.dir))? else { return Ok(false) };
        if !is_deleted(&*self.store.item(head)?) {
            return Ok(false);
        } else if head != id {
            return Err(StepFailure::After(head));
        }
        let at = &item.node(Side::Remote)?.at;
        if self.has_changes_in(at.parent, Side::Remote)? {
            return Err(StepFailure::Held(WaitReason::GitObjects));
        }
        let (mut ids, mut ops, namespace) = (vec![id], Vec::new(), self.target(at)?.0);
        for name in GOES_WITH_HEAD {
            if let (top, None) = self.walk(Side::Remote, &format!("{}{name}", path.dir))? {
                ids.extend(self.store.subtree(Side::Remote, top)?.into_iter().rev());
            }
        }
        if ids.iter().any(|id| self.commits.is_busy(*id)) {
            return Err(StepFailure::Held(WaitReason::Commit));
        }
        for id in &ids {
            let item = self.store.item(*id)?;
            if !is_deleted(&item) || item.mount().is_some() || ops.len() == BATCH_OP_COUNT_MAX {
                return Ok(false);
            }
            let path = self.locate(&item.node(Side::Remote)?.at)?.1;
            ops.push(Op::Remove { path, expect: expect(&item), recursive: false });
        }
        ids.iter().try_for_each(|id| self.store.edit(*id, |item| item.fingerprint = None))?;
        self.commits.add(namespace, id, BatchPurpose::Repository, ops, None);
        self.commits.add_companions(id, &ids[1..]);
        self.note_sending(id, ActivityKind::DeletedInCluster)?;
        Ok(true)
    }
}

/// Whether it was deleted here, and not just moved to another owner.
fn is_deleted(item: &Item) -> bool {
    item.local.is_none() && item.base.is_some() && item.successor.is_none()
}
