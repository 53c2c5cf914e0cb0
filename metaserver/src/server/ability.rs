//! The permissions that namespace operations require.

use access::Ability;
use proto::namespace::{Expect, Op};
use proto::objects::{Condition, ObjectOp};

/// The permission that a whole batch requires. Only adding files or objects needs no read access.
pub(super) fn needed(ops: &[Op]) -> Ability {
    let is_needed = |ability| ops.iter().any(|op| ability_for(op) == ability);
    let order = [Ability::Own, Ability::Manage, Ability::Edit];
    order.into_iter().find(|ability| is_needed(*ability)).unwrap_or(Ability::Add)
}

fn ability_for(op: &Op) -> Ability {
    match op {
        Op::Mkdir { .. } | Op::CommitVersion { expect: Expect::Absent, .. } => Ability::Add,
        Op::CommitVersion { .. }
        | Op::SetAttributes { .. }
        | Op::Rename { .. }
        | Op::Copy { .. }
        | Op::Remove { .. }
        | Op::RestoreVersion { .. }
        | Op::Undelete { .. }
        | Op::RestoreRemoved { .. } => Ability::Edit,
        Op::PinVersion { .. } | Op::Share { .. } => Ability::Manage,
        Op::Split { .. } => Ability::Own,
        Op::Object(op) => object_ability(op),
    }
}

fn object_ability(op: &ObjectOp) -> Ability {
    let is_new = |condition: &Condition| condition.none_matches.as_deref() == Some("*");
    match op {
        ObjectOp::Put { condition, .. } | ObjectOp::CompleteUpload { condition, .. } if is_new(condition) => {
            Ability::Add
        }
        // A caller who can replace an upload's parts may also abort it.
        ObjectOp::BeginUpload { .. } | ObjectOp::PutPart { .. } | ObjectOp::AbortUpload { .. } => {
            Ability::Add
        }
        ObjectOp::Delete { bypass: true, .. } | ObjectOp::Describe { bypass: true, .. } => Ability::Manage,
        _ => Ability::Edit,
    }
}
