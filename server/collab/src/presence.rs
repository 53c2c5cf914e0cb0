//! Who is in a document, and where their cursors are: y-protocols' awareness. Pure.

use std::collections::BTreeMap;

use bytes::Bytes;
use env::time::Instant;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use types::NodeId;

use crate::limits::{CURSOR_COUNT_MAX, CURSOR_LIFETIME, CURSOR_SIZE_MAX};
use crate::seat::{RoomVisit, SeatId};
use crate::wire::{Reader, write_bytes, write_number};

/// Dark enough for white text.
const COLORS: [&str; 8] =
    ["#1d63c9", "#b3261e", "#1b7a3d", "#8e3fb5", "#a35200", "#00707d", "#b0256e", "#5a5f00"];
/// What guests see in place of a login.
const ANONYMOUS: &str = "Someone";

/// One client's state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct CursorState {
    client: u64,
    clock: u64,
    /// An index of [`COLORS`].
    color: usize,
    /// As JSON, for members and for guests.
    json: [String; 2],
}

/// The cursors of a room.
#[derive(Debug, Default)]
pub struct Cursors {
    own: BTreeMap<SeatId, CursorState>,
    /// Those at other nodes, and when each reported them.
    others: BTreeMap<NodeId, (Instant, Vec<CursorState>)>,
    /// What the clients were last told.
    shown: BTreeMap<u64, CursorState>,
}

impl Cursors {
    /// Takes a client's own state from its message. Stock clients also repeat the others'.
    pub fn receive(&mut self, seat: SeatId, visit: &RoomVisit, message: &[u8]) -> Option<()> {
        let mut reader = Reader(message);
        for _ in 0..reader.number()? {
            let (client, clock, state) = (reader.number()?, reader.number()?, reader.text()?);
            let is_own = match self.own.get(&seat) {
                Some(own) => own.client == client,
                None => {
                    self.own.len() < CURSOR_COUNT_MAX
                        && self.shown.get(&client).is_none_or(|shown| shown.clock < clock)
                }
            };
            if !is_own || state.len() > CURSOR_SIZE_MAX {
                continue;
            }
            match serde_json::from_str::<Map<String, Value>>(state) {
                Ok(state) => {
                    let color = self.own.get(&seat).map_or_else(|| self.free_color(visit), |own| own.color);
                    self.own
                        .insert(seat, CursorState { client, clock, color, json: stamp(state, visit, color) })
                }
                Err(_) => self.own.remove(&seat),
            };
        }
        Some(())
    }

    /// The least used colour, and among those a person's usual one.
    fn free_color(&self, visit: &RoomVisit) -> usize {
        let usual = usize::from(blake3::hash(visit.author.as_bytes()).as_bytes()[0]);
        let use_count = |color: &usize| self.present().filter(|state| state.color == *color).count();
        (usual..usual + COLORS.len()).map(|color| color % COLORS.len()).min_by_key(use_count).unwrap_or(0)
    }

    fn present(&self) -> impl Iterator<Item = &CursorState> {
        self.own.values().chain(self.others.values().flat_map(|(_, states)| states))
    }

    pub fn leave(&mut self, seat: SeatId) {
        self.own.remove(&seat);
    }

    /// What to tell the other nodes; empty if nobody is here.
    pub fn report(&self) -> Bytes {
        if self.own.is_empty() { Bytes::new() } else { proto::encode(&Vec::from_iter(self.own.values())) }
    }

    /// Takes another node's report.
    pub fn hear(&mut self, node: NodeId, report: &[u8], now: Instant) {
        self.others.insert(node, (now, proto::decode(report).unwrap_or_default()));
    }

    /// The changes since the last call, for members and for guests; `None` if there are none.
    pub fn take_changes(&mut self, now: Instant) -> Option<[Vec<u8>; 2]> {
        self.others.retain(|_, (heard, _)| now < *heard + CURSOR_LIFETIME);
        let mut present = Vec::from_iter(self.present());
        present.sort_by_key(|state| state.clock);
        let present = BTreeMap::from_iter(present.into_iter().map(|state| (state.client, state.clone())));
        let before = std::mem::replace(&mut self.shown, present);
        let gone = before.values().filter(|state| !self.shown.contains_key(&state.client));
        let gone = gone.map(|state| CursorState {
            clock: state.clock + 1,
            json: ["null"; 2].map(String::from),
            ..*state
        });
        let new = self.shown.values().filter(|state| before.get(&state.client) != Some(state)).cloned();
        let changes = Vec::from_iter(gone.chain(new));
        (!changes.is_empty()).then(|| [false, true].map(|is_guest| encode(changes.iter(), is_guest)))
    }

    /// All states, for a client that has just come.
    pub fn all(&self, is_guest: bool) -> Vec<u8> {
        encode(self.shown.values(), is_guest)
    }
}

/// Sets the name, which a client cannot choose.
fn stamp(mut state: Map<String, Value>, visit: &RoomVisit, color: usize) -> [String; 2] {
    let color = COLORS[color];
    let login = visit.author.strip_prefix("user/").unwrap_or(ANONYMOUS);
    [login, ANONYMOUS].map(|fallback| {
        let name = if visit.name.is_empty() { fallback } else { &visit.name };
        let user = json!({ "name": name, "color": color, "colorLight": format!("{color}33"), "is_guest": visit.is_guest });
        state.insert("user".to_owned(), user);
        Value::Object(state.clone()).to_string()
    })
}

fn encode<'a>(states: impl ExactSizeIterator<Item = &'a CursorState>, is_guest: bool) -> Vec<u8> {
    let mut message = Vec::new();
    write_number(&mut message, states.len() as u64);
    for state in states {
        write_number(&mut message, state.client);
        write_number(&mut message, state.clock);
        write_bytes(&mut message, state.json[usize::from(is_guest)].as_bytes());
    }
    message
}
