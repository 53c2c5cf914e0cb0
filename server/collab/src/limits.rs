//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{DOCUMENT_LOG_SIZE_MAX, KIB, MIB, UPDATE_SIZE_MAX};

/// Maximum size of a file that is opened as a document.
pub const FILE_SIZE_MAX: u64 = 4 * MIB as u64;
/// Maximum length of a document's text, in UTF-16 code units.
pub const TEXT_LENGTH_MAX: u32 = 4 * MIB as u32;
/// Maximum size of the file of a document that exists: its text in any encoding.
pub const SAVED_SIZE_MAX: u64 = 4 * TEXT_LENGTH_MAX as u64;
/// A document whose state has grown beyond this starts a new generation.
pub const SNAPSHOT_SIZE_MAX: usize = 32 * MIB;
/// Maximum size of a client's message, and of all its messages that wait. Larger than an update, so that one over the
/// limit gets its explanation.
pub const MESSAGE_SIZE_MAX: usize = 8 * MIB;
/// What a waiting message counts for at least, which bounds their number.
pub const MESSAGE_SIZE_MIN: usize = KIB;
/// Maximum size of an acknowledgement's token.
pub const TOKEN_SIZE_MAX: usize = 64;
/// A client that has not read this many bytes is disconnected.
pub const UNREAD_SIZE_MAX: usize = 16 * MIB;
/// Likewise this many messages.
pub const UNREAD_COUNT_MAX: usize = 4096;
/// Number of events that wait for a room before their senders do.
pub const ROOM_QUEUE_COUNT_MAX: usize = 1024;
/// Number of reports that wait for a room. Further ones are fetched again.
pub const NEWS_QUEUE_COUNT_MAX: usize = 8;
/// Maximum number of cursors that a node shows for a document.
pub const CURSOR_COUNT_MAX: usize = 50;
/// Maximum size of one.
pub const CURSOR_SIZE_MAX: usize = 2 * KIB;
/// Maximum number of documents in one append.
pub const APPEND_COUNT_MAX: usize = 1000;
/// Maximum size of the updates of several documents in one append.
pub const APPEND_SIZE_MAX: usize = MIB;
/// Number of appends in flight per room and, with regions, per partition. They hide the round trips.
pub const APPEND_IN_FLIGHT_MAX: usize = 5;
/// Likewise per partition without regions, where fewer and larger commits cost less.
pub const NEAR_APPEND_IN_FLIGHT_MAX: usize = 1;
/// A room waits for appends that are larger than this, instead of repeating them in the next.
pub const REPEATED_SIZE_MAX: usize = 32 * KIB;
/// Number of documents that a node saves at once, with regions.
pub const SAVE_IN_FLIGHT_MAX: usize = 16;
/// Likewise without. On a busy node, more would take the processor from typing.
pub const NEAR_SAVE_IN_FLIGHT_MAX: usize = 4;
/// Maximum size of the list of a version's contributors.
pub const CONTRIBUTORS_SIZE_MAX: usize = KIB;
/// Number of changes that a room remembers: seconds of a crowd's typing. An edit that has missed more may collide anywhere.
pub const RECENT_CHANGE_COUNT_MAX: usize = 2048;
/// Likewise one that has missed changes at more places than this, each of which takes a walk through the document to find.
pub const MISSED_PLACE_COUNT_MAX: usize = 256;
/// Changes that are further apart are not in one word, in UTF-16 code units. Longer than most addresses.
pub const WORD_LENGTH_MAX: usize = 256;
/// Attempts to merge a rescued text into a file that keeps changing.
pub const RESCUE_ATTEMPT_COUNT: usize = 5;

/// The shortest time between a room's appends, and between its broadcasts.
pub const ROUND_TIME: Duration = Duration::from_millis(20);
/// What each client adds to the time between broadcasts, which bounds a room's messages per second.
pub const ROUND_TIME_PER_CLIENT: Duration = Duration::from_micros(200);
/// The shortest time between two reports of cursors.
pub const CURSOR_PAUSE: Duration = Duration::from_millis(100);
/// How often a room repeats its status and cursors, and looks for a deletion above its file.
pub const REPEAT_PERIOD: Duration = Duration::from_secs(5);
/// Another node's cursors are hidden after this long without a report.
pub const CURSOR_LIFETIME: Duration = Duration::from_secs(15);
/// The longest wait of a poll for news. With the attempt's timeout, it bounds the time to notice a silent leader.
pub const FOLLOW_WAIT_TIME: Duration = Duration::from_secs(1);
/// The shortest time between two polls.
pub const FOLLOW_PAUSE: Duration = Duration::from_millis(10);
/// What each followed document adds to that, since every poll names them all.
pub const FOLLOW_PAUSE_PER_DOCUMENT: Duration = Duration::from_micros(25);
/// A poll is given up for a new room once it is this old: a round trip to another region.
pub const FOLLOW_RESTART_TIME: Duration = Duration::from_millis(250);
/// The longest wait of a poll for due documents.
pub const DUE_WAIT_TIME: Duration = Duration::from_secs(20);
/// The pause after a failed poll or save.
pub const RETRY_PAUSE: Duration = Duration::from_millis(200);

const _: () = assert!(UPDATE_SIZE_MAX < MESSAGE_SIZE_MAX && UPDATE_SIZE_MAX < DOCUMENT_LOG_SIZE_MAX as usize);
const _: () = assert!(CURSOR_LIFETIME.as_secs() > 2 * REPEAT_PERIOD.as_secs());

/// A save from outside becomes at most this many edits, which keeps its cost in proportion to the file.
pub const REWRITE_EDIT_COUNT: usize = 128;
/// A smaller file gets as many edits as copy this much, so that comments keep their places.
pub const REWRITE_COPY_SIZE: usize = 64 * MIB;
/// Up to this many turns of different typists become a version each. More become one version of all of them.
pub const TURN_COUNT_MAX: usize = 4;
/// Typing that could not be written for this long loses against a save from outside.
pub const STALE_TYPING_MS: u64 = 30_000;
/// The pause between two questions for due documents.
pub const DUE_PAUSE: Duration = Duration::from_millis(50);
