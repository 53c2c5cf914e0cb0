//! The permissions that namespace operations require.

use access::Privilege;
use proto::locks::LockOp;
use proto::namespace::{Expect, Op};
use proto::objects::{ACL, Condition, ObjectOp};

/// The permission that a whole batch requires. Only adding files or objects needs no read access.
pub(super) fn needed(ops: &[Op]) -> Privilege {
    // Somebody who has become a viewer can still end their lock.
    if let [Op::Lock { op: LockOp::Release(_), .. }] = ops {
        return Privilege::See;
    }
    let is_needed = |privilege| ops.iter().any(|op| ability_for(op) == privilege);
    let order = [Privilege::Own, Privilege::Manage, Privilege::Edit];
    order.into_iter().find(|privilege| is_needed(*privilege)).unwrap_or(Privilege::Add)
}

/// Lets unconditional puts add objects, but replace none. S3 clients cannot know that they may only add. False if there is
/// no such put.
pub(super) fn only_if_new(ops: &mut [Op]) -> bool {
    let mut is_changed = false;
    for op in ops {
        if let Op::Object(op) = op
            && let ObjectOp::Put { condition, .. } | ObjectOp::CompleteUpload { condition, .. } = &mut **op
            && *condition == Condition::default()
        {
            (condition.none_matches, is_changed) = (Some("*".to_owned()), true);
        }
    }
    is_changed
}

fn ability_for(op: &Op) -> Privilege {
    match op {
        Op::Mkdir { .. } | Op::CommitVersion { expect: Expect::Absent, .. } | Op::PresentTokens(_) => {
            Privilege::Add
        }
        Op::Lock { op: LockOp::Break, .. } => Privilege::Manage,
        Op::CommitVersion { .. }
        | Op::SetAttributes { .. }
        | Op::Rename { .. }
        | Op::Copy { .. }
        | Op::Remove { .. }
        | Op::RestoreVersion { .. }
        | Op::Undelete { .. }
        | Op::RestoreRemoved { .. }
        | Op::Lock { .. }
        | Op::PatchAttributes { .. }
        | Op::MkdirClosed { .. }
        | Op::Arrive { .. }
        | Op::RecordConflict { .. }
        | Op::ResolveConflict { .. }
        | Op::MoveFrom { .. } => Privilege::Edit,
        Op::PinVersion { .. } | Op::Share { .. } => Privilege::Manage,
        Op::Split { .. } => Privilege::Own,
        Op::Object(op) => object_ability(op),
    }
}

fn object_ability(op: &ObjectOp) -> Privilege {
    let is_new = |condition: &Condition| condition.none_matches.as_deref() == Some("*");
    match op {
        // An ACL lets others in (I-READERS).
        ObjectOp::Put { about, .. }
        | ObjectOp::BeginUpload { about, .. }
        | ObjectOp::CompleteUpload { about, .. }
            if about.fields.contains_key(ACL) =>
        {
            Privilege::Manage
        }
        ObjectOp::Describe { fields, .. } if fields.contains_key(ACL) => Privilege::Manage,
        ObjectOp::Put { condition, .. } | ObjectOp::CompleteUpload { condition, .. } if is_new(condition) => {
            Privilege::Add
        }
        // A caller who can replace an upload's parts may also abort it.
        ObjectOp::BeginUpload { .. } | ObjectOp::PutPart { .. } | ObjectOp::AbortUpload { .. } => {
            Privilege::Add
        }
        ObjectOp::Delete { bypass: true, .. } | ObjectOp::Describe { bypass: true, .. } => Privilege::Manage,
        _ => Privilege::Edit,
    }
}
