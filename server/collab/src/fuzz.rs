//! Entry points for `make fuzz`. Each panics if the bytes break a promise.

use bytes::Bytes;

use crate::message::Message;
use crate::replica::TextReplica;
use crate::text_file::TextFile;
use crate::update::{Clocks, UpdateOutline, read_clocks};

/// A client's message is refused, or followers read it alike and a snapshot has every character. Yjs trusts the
/// neighbours that an insertion names, so a forged one may be placed differently when a snapshot is loaded.
pub fn message(bytes: &[u8]) {
    let [mut room, mut follower, mut loaded] = [2, 3, 4].map(TextReplica::new);
    for replica in [&mut room, &mut follower] {
        replica.apply(&TextReplica::first_state(1, "one 😀 two")).expect("a first state applies");
    }
    match Message::decode(&Bytes::copy_from_slice(bytes)) {
        Some(Message::Step1(vector)) => drop(read_clocks(&vector).map(|clocks| room.state_since(&clocks))),
        Some(Message::Update { update, .. })
            if UpdateOutline::read(&update).is_some_and(|outline| outline.follows(room.clocks())) =>
        {
            let Ok(Some(new)) = room.apply(&update) else { return };
            follower.apply(&new).expect("what a room stores applies at every node");
            assert_eq!(follower.text(), room.text());
            loaded.apply(&room.state_since(&Clocks::new())).expect("a snapshot loads");
            assert_eq!(characters(&loaded), characters(&room));
        }
        _ => {}
    }
}

fn characters(replica: &TextReplica) -> Vec<char> {
    let mut characters = Vec::from_iter(replica.text().chars());
    characters.sort_unstable();
    characters
}

/// A file is not text, or it is written as it was.
pub fn file(bytes: &[u8]) {
    if let Some(file) = TextFile::decode(bytes) {
        assert_eq!(file.encode(&file.text), bytes);
    }
}
