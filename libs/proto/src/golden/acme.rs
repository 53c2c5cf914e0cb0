//! Golden encoding of an ACME certificate's state, which is also a row and a node's file.

use super::*;
use crate::acme::{AcmeState, AcmeSubject};

#[test]
fn the_acme_state_is_frozen() {
    let state = AcmeState {
        subject: AcmeSubject { directory: "d".into(), names: vec!["n".into()] },
        version: 1,
        writer: 2,
        chain: "c".into(),
        expires: Millis(3),
        sealed: vec![4].into(),
        wait_until: Millis(5),
        is_being_ordered: true,
        challenges: vec![("n".into(), [6; 32])],
        failure_count: 7,
        problem: "p".into(),
        reserved: Default::default(),
    };
    expect![[r#"
        change 01011000000001000114016401016e01020163030104050101016e060606060606060606060606060606060606060606060606060606060606060607017000
    "#]].assert_eq(&command("change", RootCommand::ChangeAcme(state.into())));
}
