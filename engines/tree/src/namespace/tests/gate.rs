//! No code deletes kept data without the gate's clearance for it (I-HOLD).

use std::panic::{AssertUnwindSafe, catch_unwind};

use proto::command::LEVEL_NEWEST;

use super::*;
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
        catch_unwind(AssertUnwindSafe(|| change(&mut draft.attempt()))).is_ok()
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
