//! Goal: the library sees only what it can apply, and a replica ends with the text that was meant.

use proptest::prelude::*;
use yrs::Map;

use super::*;
use crate::message::{encode, kind};
use crate::update::UpdateOutline;

const GENERATION: u64 = GENERATION_MARK | 7;

fn started(client: u32, text: &str) -> TextReplica {
    let mut replica = TextReplica::new(client);
    replica.apply(&TextReplica::first_state(GENERATION, text)).unwrap();
    replica
}

/// The update that turns a replica's text into `wanted`.
fn edit(replica: &mut TextReplica, wanted: &str) -> Vec<u8> {
    let before = crate::update::read_clocks(&replica.state_vector()).unwrap();
    replica.rewrite(wanted);
    replica.state_since(&before)
}

#[test]
fn the_first_state_is_frozen() {
    let state = TextReplica::first_state(GENERATION, "ä\n");
    let hex = String::from_iter(state.iter().map(|byte| format!("{byte:02x}")));
    assert_eq!(
        hex,
        "01028780808080c3ae0c00010107636f6e74656e7401848780808080c3ae0c0003c3a40a018780808080c3ae0c010001"
    );
    assert_eq!(started(1, "ä\n").text(), "ä\n");
}

#[test]
fn even_an_empty_document_shows_its_generation() {
    let clocks = crate::update::read_clocks(&started(1, "").state_vector()).unwrap();
    assert!(!has_other_generation(&clocks, GENERATION) && has_other_generation(&clocks, GENERATION + 1));
}

#[test]
fn only_plain_text_in_the_root_is_accepted() {
    let update = |change: fn(&Doc)| {
        let doc = TextReplica::new(1).doc;
        change(&doc);
        UpdateOutline::read(&doc.transact().encode_diff_v1(&StateVector::default()))
    };
    assert!(update(|doc| doc.get_or_insert_text(ROOT).push(&mut doc.transact_mut(), "a")).is_some());
    assert!(update(|doc| doc.get_or_insert_text("other").push(&mut doc.transact_mut(), "a")).is_none());
    assert!(
        update(|doc| _ = doc.get_or_insert_map("map").insert(&mut doc.transact_mut(), "key", 1)).is_none()
    );
    let bold = |doc: &Doc| {
        let attributes = [("bold".into(), true.into())].into();
        doc.get_or_insert_text(ROOT).insert_with_attributes(&mut doc.transact_mut(), 0, "a", attributes);
    };
    assert!(update(bold).is_none());
}

#[test]
fn an_update_waits_for_what_it_builds_on() {
    let (mut typist, mut room) = (started(1, "a"), started(2, "a"));
    let (first, second) = (edit(&mut typist, "ab"), edit(&mut typist, "abc"));
    let outline = UpdateOutline::read(&second).unwrap();
    assert!(!outline.follows(room.clocks()));
    assert!(room.apply(&first).unwrap().is_some() && room.apply(&first).unwrap().is_none());
    assert!(outline.follows(room.clocks()));
    assert!(outline.has_new_items(room.clocks()));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn joined_edits_give_the_same_text(texts in prop::collection::vec("[ab 😀東\u{301}\n]{0,20}", 1..6)) {
        let (mut typist, mut room, mut reader) = (started(1, "a b"), started(2, "a b"), started(3, "a b"));
        let mut new = Vec::new();
        for text in &texts {
            let update = edit(&mut typist, text);
            prop_assert!(UpdateOutline::read(&update).unwrap().follows(room.clocks()));
            new.extend(room.apply(&update).unwrap());
            prop_assert_eq!(&room.text(), text);
        }
        join(new).unwrap().into_iter().for_each(|update| drop(reader.apply(&update).unwrap()));
        prop_assert_eq!(reader.text(), typist.text());
    }

    #[test]
    fn damage_loses_no_text(damage in prop::collection::vec((any::<prop::sample::Index>(), 0..12u8), 1..4)) {
        let mut typist = TextReplica::new(5);
        typist.apply(&TextReplica::first_state(1, "one 😀 two")).unwrap();
        typist.rewrite("1 😀 two three");
        typist.rewrite("1 and two 3");
        let mut update = typist.state_since(&Clocks::from([(1, 11)]));
        damage.into_iter().for_each(|(at, byte)| *at.get_mut(&mut update) = byte);
        crate::fuzz::message(&encode(kind::UPDATE, &update));
    }
}
