//! Live documents: many people edit one text file, and the file follows (decision 0052).
//!
//! A node has a room for each document that its editors have open. The room appends their updates to the document's log,
//! and follows that log for the others'. The node that leads the file's partition owns the document, and saves it.
//!
//! Owns: y-protocols, acknowledging and showing only what is stored, and keeping file and document equal (I-DOC).
//! Knows nothing of: sockets, authentication. The caller authorizes each visitor.

mod checkpoint;
mod closing;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod late;
mod limits;
mod message;
mod presence;
mod recent;
mod replica;
mod rescue;
mod room;
mod rooms;
mod saver;
mod seat;
mod store;
mod text_file;
mod update;
mod uplink;
mod wire;

pub use closing::Closing;
pub use limits::MESSAGE_SIZE_MAX;
pub use rescue::{Rescued, rescue};
pub use rooms::Rooms;
pub use saver::{Saver, contributors};
pub use seat::{RoomVisit, Seat};
