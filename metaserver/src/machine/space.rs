//! Which commands a nearly full metadata disk refuses: those that store more for users.
//!
//! All others pass, because freeing space takes many kinds of steps: signing in, an audit note, lifting a hold,
//! shortening the window, purging, collecting, adding a node.

use proto::command::{Command, IndexCommand, Logged, NamespaceCommand, RootCommand, Stamped};
use proto::comments::CommentChange;
use proto::namespace::Op;
use proto::objects::ObjectOp;
use proto::people::PeopleChange;

/// The commands of one kind of partition.
pub trait SpaceUse: Command {
    /// Whether it must wait until the disk has room.
    fn adds_data(&self) -> bool;
}

/// Judges a command as it is logged.
pub fn adds_data<C: SpaceUse>(logged: &[u8]) -> bool {
    let Ok(Logged::Command { body, .. }) = Logged::read(logged) else { return false };
    proto::decode::<Stamped<C>>(body).is_ok_and(|stamped| stamped.command.adds_data())
}

impl SpaceUse for RootCommand {
    fn adds_data(&self) -> bool {
        false
    }
}

impl SpaceUse for IndexCommand {
    fn adds_data(&self) -> bool {
        matches!(self, Self::Register { .. } | Self::RegisterSent { .. } | Self::Split(_))
    }
}

impl SpaceUse for NamespaceCommand {
    fn adds_data(&self) -> bool {
        match self {
            Self::Write { write, .. } => !write.ops.iter().all(serves_deletion),
            Self::WriteTogether { writes, .. } => {
                !writes.iter().flat_map(|write| &write.ops).all(serves_deletion)
            }
            Self::OnDevice(_, command)
            | Self::AsAccessor(_, command)
            | Self::Audited(_, command)
            | Self::Import(.., command) => command.adds_data(),
            Self::Comment(command) => !matches!(command.change, CommentChange::Remove),
            Self::People(command) => matches!(
                command.change,
                PeopleChange::CreateAccount(_)
                    | PeopleChange::InviteAccount { .. }
                    | PeopleChange::AddLink { .. }
                    | PeopleChange::AddLinkWith { .. }
                    | PeopleChange::ChangeMarks(_)
            ),
            Self::Create { .. }
            | Self::CreateBucket { .. }
            | Self::Deposit { .. }
            | Self::Append(_)
            | Self::SaveDocument(_)
            | Self::Rewind(..)
            | Self::Forward(..)
            | Self::KeepOut(..)
            | Self::NoteImport(..)
            | Self::Transfer(_)
            | Self::Split(_) => true,
            Self::SetOwner { .. }
            | Self::GiveFolder(..)
            | Self::Delete { .. }
            | Self::ChangeBucket { .. }
            | Self::Retention(_)
            | Self::Fence(_)
            | Self::Replication(..)
            | Self::Mentions(_)
            | Self::Protect(_)
            | Self::DeliverAudit(..)
            | Self::TrimAudit(_)
            | Self::EndLocks(_)
            | Self::HoldPeople(_) => false,
        }
    }
}

/// Whether an operation deletes, or can lift what prevents that: a pin, a lock, or an object's hold.
fn serves_deletion(op: &Op) -> bool {
    match op {
        Op::Remove { .. } | Op::PinVersion { .. } | Op::Lock { .. } | Op::PresentTokens(_) => true,
        Op::Object(op) => {
            matches!(**op, ObjectOp::Delete { .. } | ObjectOp::AbortUpload { .. } | ObjectOp::Describe { .. })
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use proto::retention::RetentionCommand;
    use types::{FeatureLevel, GcEpoch, Millis, NamespaceId};

    use super::*;

    #[test]
    fn only_what_stores_more_waits_for_room() {
        let namespace = NamespaceId(1);
        for (command, want) in [
            (NamespaceCommand::Append(Vec::new()), true),
            (NamespaceCommand::Delete { namespace, force: true }, false),
            (NamespaceCommand::Retention(RetentionCommand::PurgeDeleted(namespace)), false),
            (NamespaceCommand::Fence(GcEpoch(1)), false),
        ] {
            let stamped = Stamped { time: Millis(1), command };
            assert_eq!(adds_data::<NamespaceCommand>(&stamped.encode()), want, "{stamped:?}");
        }
        assert!(!adds_data::<IndexCommand>(&Logged::set_level(FeatureLevel::FIRST)));
    }
}
