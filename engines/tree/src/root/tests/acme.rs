//! One node at a time orders a certificate.

use proto::acme::{AcmeState, AcmeSubject};
use proto::command::LEVEL_KEEP;

use super::*;
use crate::limits::ACME_SUBJECT_COUNT_MAX;

#[test]
fn the_first_writer_of_a_version_wins_and_may_repeat_itself() {
    let bench = Bench::new(1);
    bench.apply_bytes(&proto::command::Logged::set_level(LEVEL_KEEP)).unwrap();
    let write = |name: usize, version, writer| {
        let subject = AcmeSubject { directory: String::new(), names: vec![name.to_string()] };
        let state = AcmeState { subject, version, writer, ..AcmeState::default() };
        bench.apply::<()>(RootCommand::ChangeAcme(state.into()), 1).is_ok()
    };
    let outcomes =
        [(1, 1), (1, 1), (1, 2), (3, 2), (2, 2), (2, 1)].map(|(version, writer)| write(0, version, writer));
    assert_eq!(outcomes, [true, true, false, false, true, false]);
    assert!((1..=ACME_SUBJECT_COUNT_MAX).all(|name| write(name, 1, 1)));
    let kept = acme_states(&bench.0).unwrap();
    assert_eq!((kept.len(), &*kept[kept.len() - 1].subject.names[0]), (ACME_SUBJECT_COUNT_MAX, "1"));
}
