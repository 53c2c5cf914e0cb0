//! An editor of a live document, as a browser is one.

use std::sync::Arc;

use bytes::Bytes;
use collab::{Closing, RoomVisit, Rooms, Seat};
use types::{InodeId, NamespaceId};
use yrs::encoding::read::{Cursor, Read};
use yrs::encoding::write::Write;
use yrs::updates::decoder::Decode;
use yrs::updates::encoder::Encode;
use yrs::{ClientID, Doc, GetString, Options, ReadTxn, StateVector, Text, TextRef, Transact, Update};

/// It types only ASCII.
pub struct Editor {
    file: (NamespaceId, InodeId),
    doc: Doc,
    text: TextRef,
    seat: Option<Seat>,
    asked: u32,
    acknowledged: u32,
    is_synced: bool,
}

impl Editor {
    pub fn new(client: u64, file: (NamespaceId, InodeId)) -> Self {
        let doc = Doc::with_options(Options::with_guid_and_client_id("".into(), ClientID::new(client)));
        let text = doc.get_or_insert_text("content");
        Self { file, doc, text, seat: None, asked: 0, acknowledged: 0, is_synced: false }
    }

    pub fn text(&self) -> String {
        self.text.get_string(&self.doc.transact())
    }

    pub async fn connect(&mut self, rooms: &Arc<Rooms>) -> Result<(), Closing> {
        let visit = RoomVisit {
            device: None,
            namespace: self.file.0,
            author: format!("user/editor{}", self.doc.client_id().get()),
            name: String::new(),
            is_guest: false,
            can_edit: true,
            wants_status: false,
            generation: None,
        };
        (self.seat, self.is_synced) = (Some(rooms.enter(self.file.1, visit).await), false);
        let vector = self.doc.transact().state_vector().encode_v1();
        self.send(&[0, 0], &vector).await;
        self.wait_until(|editor| editor.is_synced).await
    }

    /// Inserts text before the first occurrence of a word.
    pub async fn insert(&mut self, text: &str, before: &str) {
        let at = self.text().find(before).unwrap_or_else(|| panic!("{before} is not in {}", self.text()));
        let update = {
            let mut txn = self.doc.transact_mut();
            self.text.insert(&mut txn, at as u32, text);
            txn.encode_update_v1()
        };
        self.send(&[0, 2], &update).await;
    }

    /// Waits for the acknowledgement of all edits.
    pub async fn save(&mut self) -> Result<(), Closing> {
        self.asked += 1;
        self.send(&[102], &self.asked.to_le_bytes()).await;
        self.wait_until(|editor| editor.acknowledged == editor.asked).await
    }

    pub async fn wait_until(&mut self, is_done: impl Fn(&Self) -> bool) -> Result<(), Closing> {
        while !is_done(self) {
            let message = self.seat.as_mut().ok_or(Closing::Again)?.receive().await?;
            let (kind, rest) = message.split_at(if message[0] == 0 { 2 } else { 1 });
            let payload = Cursor::new(rest).read_buf().unwrap().to_vec();
            match kind {
                [0, 0] => {
                    let missing =
                        self.doc.transact().encode_diff_v1(&StateVector::decode_v1(&payload).unwrap());
                    self.send(&[0, 1], &missing).await;
                }
                [0, step] => {
                    self.doc.transact_mut().apply_update(Update::decode_v1(&payload).unwrap()).unwrap();
                    self.is_synced |= *step == 1;
                }
                [102] => self.acknowledged = u32::from_le_bytes(payload.try_into().unwrap()),
                _ => {}
            }
        }
        Ok(())
    }

    async fn send(&self, kind: &[u8], payload: &[u8]) {
        let mut message = kind.to_vec();
        message.write_buf(payload);
        if let Some(seat) = &self.seat {
            seat.send(Bytes::from(message)).await;
        }
    }
}
