//! How much a command can add to its owner's metadata at most. Pure.
//!
//! This only decides when the metadata is measured again, so it errs far on the high side.

use proto::command::NamespaceCommand;
use proto::comments::CommentChange;
use proto::documents::SaveStep;
use proto::namespace::Op;
use proto::objects::{BucketChange, ObjectOp};
use proto::rewind::RewindCommand;
use types::limits::PART_COUNT_MAX;

use crate::limits::{OP_METADATA_SIZE_MAX, ROW_OVERHEAD_SIZE};

/// An upper bound on the rows that a command adds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MetadataGrowth {
    /// 0 if it cannot be repeated without using something up, so that it never has to be refused.
    pub bytes: u64,
    /// False if it only restores, or serves a deletion.
    pub is_new: bool,
}

impl MetadataGrowth {
    /// That of a command, with whatever it wraps.
    pub fn of(command: &NamespaceCommand) -> Self {
        use NamespaceCommand as C;
        match command {
            C::Write { write, .. } | C::Deposit { write, .. } => Self::sum(write.ops.iter().map(of_op)),
            C::WriteTogether { writes, .. } => {
                Self::sum(writes.iter().flat_map(|write| &write.ops).map(of_op))
            }
            C::OnDevice(_, inner) | C::AsAccessor(_, inner) | C::Audited(_, inner) | C::Import(.., inner) => {
                Self::of(inner)
            }
            C::SaveDocument(save) if matches!(save.step, SaveStep::Checkpoint(_)) => NEW,
            C::Comment(comment) if !matches!(comment.change, CommentChange::Remove) => NEW,
            C::Create { .. } => NEW,
            C::CreateBucket { changes, .. } => Self::sum([NEW, Self::of_settings(changes)]),
            C::Rewind(_, command) => match &**command {
                RewindCommand::Advance { steps, .. } => Self::sum(steps.iter().map(|_| MENDING)),
                _ => Self::default(),
            },
            _ => Self::default(),
        }
    }

    /// That of changes to a bucket's settings. They may be what closes it, or what empties it.
    pub fn of_settings(changes: &[BucketChange]) -> Self {
        let size = |change: &BucketChange| match change {
            BucketChange::Set(name, Some(value)) => ROW_OVERHEAD_SIZE + (name.len() + value.len()) as u64,
            _ => 0,
        };
        Self { bytes: changes.iter().map(size).sum(), is_new: false }
    }

    fn sum(all: impl IntoIterator<Item = Self>) -> Self {
        let plus =
            |sum: Self, more: Self| Self { bytes: sum.bytes + more.bytes, is_new: sum.is_new || more.is_new };
        all.into_iter().fold(Self::default(), plus)
    }
}

const NEW: MetadataGrowth = MetadataGrowth { bytes: OP_METADATA_SIZE_MAX, is_new: true };
const MENDING: MetadataGrowth = MetadataGrowth { is_new: false, ..NEW };

fn of_op(op: &Op) -> MetadataGrowth {
    let at_least = |bytes: u64| MetadataGrowth { bytes: bytes.max(NEW.bytes), ..NEW };
    match op {
        Op::Remove { .. } | Op::PresentTokens(_) | Op::Lock { .. } | Op::PinVersion { pin: None, .. } => {
            MetadataGrowth::default()
        }
        Op::RestoreVersion { .. } | Op::Undelete { .. } | Op::RestoreRemoved { .. } => MENDING,
        // Each folder on the way gets a record with its path.
        Op::Mkdir { path, parents: true, .. } => {
            at_least(path.names().len() as u64 * (ROW_OVERHEAD_SIZE + path.to_string().len() as u64))
        }
        Op::Object(op) => match **op {
            ObjectOp::Delete { version: Some(_), .. } | ObjectOp::AbortUpload { .. } => {
                MetadataGrowth::default()
            }
            // The one may add a delete marker, and the other may lift a lock.
            ObjectOp::Delete { .. } | ObjectOp::Describe { .. } => MENDING,
            ObjectOp::Rename { .. } => at_least(PART_COUNT_MAX as u64 * ROW_OVERHEAD_SIZE),
            _ => NEW,
        },
        _ => NEW,
    }
}
