//! No code deletes kept data without the gate's clearance for it (I-HOLD).

use proto::command::LEVEL_NEWEST;
use types::{ErrorKind, FeatureLevel, GcEpoch};

use super::*;
use crate::Machine;
use crate::draft::{At, Draft};
use crate::namespace::protection::gate::{Loss, clear, clear_queued, delete_moved};
use crate::namespace::retention::key::PendingErase;
use crate::namespace::retention::queue_erase;

#[test]
fn only_a_clearance_for_its_own_namespace_deletes_a_kept_row() {
    let mut bench = Bench::new();
    bench.ok(save("/f", Expect::Absent, "1"));
    let (file, neighbour) = (bench.entry("/f").inode, NamespaceId(NS.0 + 1));
    let is_allowed = |change: &dyn Fn(&mut Draft<'_>)| {
        let mut draft = Draft::new(&bench.kv, At { index: 1, time: Millis(1), level: LEVEL_NEWEST });
        draft.guard();
        change(&mut draft.attempt());
        draft.breach().is_none()
    };
    let clearance = |draft: &Draft<'_>, id| clear(draft, Loss::History(id)).unwrap();
    for row in [key::of_version(file, VersionId(1)), key::of_inode(file), key::of_record(NS, Seq(1))] {
        assert!(!is_allowed(&|draft| draft.delete(&row)));
        assert!(!is_allowed(&|draft| delete_moved(draft, &row, b"nowhere").unwrap()));
        for id in [NS, neighbour] {
            assert_eq!(is_allowed(&|draft| clearance(draft, id).delete(draft, &row).unwrap()), id == NS);
        }
    }
    for what in [PendingErase::Inode(file), PendingErase::Namespace(NS)] {
        assert!(!is_allowed(&|draft| drop(clear_queued(draft, what))));
        for id in [NS, neighbour] {
            let queue = |draft: &mut Draft<'_>| {
                let cleared = clearance(draft, id);
                queue_erase(draft, &cleared, what).unwrap();
            };
            assert_eq!(is_allowed(&queue), id == NS);
        }
    }
}

/// Changes something, and then deletes a namespace's row past the gate.
struct Careless;

impl Machine for Careless {
    type Command = NamespaceCommand;

    fn carry_out(&self, draft: &mut Draft<'_>, _: NamespaceCommand) -> Result<Bytes, Halt> {
        self.raised(draft, FeatureLevel::FIRST)?;
        Ok(answer::encode(&Ok(())))
    }

    fn raised(&self, draft: &mut Draft<'_>, _: FeatureLevel) -> Result<(), Halt> {
        draft.guard();
        draft.put(key::of_released(), &1_u64);
        draft.delete(key::of_namespace(NS));
        Ok(())
    }

    fn canonical(_: &[u8], value: &[u8], _: FeatureLevel) -> Result<Vec<u8>, Halt> {
        Ok(value.to_vec())
    }
}

#[test]
fn a_command_that_lacks_its_clearance_is_refused_and_changes_nothing() {
    let (kv, replica) = (MemKv::new(0), Replica::new(PartitionId(1), Careless));
    let mut state = Overlay::new(&kv);
    // The command's level has to be reached.
    let willing = Replica::new(PartitionId(1), NamespaceMachine::default());
    let command = Stamped { time: Millis(1), command: NamespaceCommand::Fence(GcEpoch(1)) };
    willing.apply(&mut state, 1, &Logged::set_level(LEVEL_SHARING)).unwrap();
    for logged in [command.encode(), Logged::set_level(LEVEL_NEWEST)] {
        let mut after = Overlay::new(&state);
        let refusal = answer::decode::<()>(&replica.apply(&mut after, 2, &logged).unwrap()).unwrap_err();
        assert_eq!((refusal.kind(), after.changed_keys().count()), (ErrorKind::Internal, 0), "{refusal}");
    }
}
