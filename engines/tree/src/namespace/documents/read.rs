//! Reads of live documents, and when each is due to be saved.

use std::time::Duration;

use chunk::manifest::Manifest;
use kv::{Order, Overlay, Read};
use proto::documents::{DocumentCursor, DocumentHead, DocumentTail, DocumentUpdate};
use proto::files::FindFile;
use types::{InodeId, Millis, Result};

use super::row::{SnapshotRow, UNSAVED, of_document, of_snapshot, of_update, unsaved_of};
use crate::failure::Halt;
use crate::limits::{SAVE_IDLE_TIME, SAVE_PERIOD, SAVE_RETRY_TIME_MAX, UNSAVED_SCAN_COUNT_MAX};
use crate::namespace::holder::find_in_place;
use crate::namespace::key::inode_in;
use crate::namespace::read::client_read;
use crate::namespace::row::{Pointer, bad_key};
use crate::namespace::table::Table;
use crate::row::{damaged, load, scan_page};

/// All rows of a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredDocument {
    /// Where it stands.
    pub head: DocumentHead,
    /// Its state up to the floor.
    pub snapshot: Manifest,
    /// Its log, oldest first.
    pub updates: Vec<DocumentUpdate<Manifest>>,
}

/// A file's document; `None` until the first edit.
pub fn open_document(state: &dyn Read, file: InodeId) -> Result<Option<StoredDocument>> {
    client_read(|| {
        let Some(head) = load::<DocumentHead>(state, &of_document(file))? else { return Ok(None) };
        let SnapshotRow(snapshot) =
            load(state, &of_snapshot(file))?.ok_or_else(|| damaged::<SnapshotRow>("it is missing"))?;
        Ok(Some(StoredDocument { head, snapshot, updates: updates(state, file, head.floor, head.head)? }))
    })
}

/// Whether a file lacks edits that its document has.
pub fn is_being_edited(state: &dyn Read, file: InodeId) -> Result<bool> {
    client_read(|| {
        Ok(load::<DocumentHead>(state, &of_document(file))?.is_some_and(|head| head.floor < head.head))
    })
}

/// What a follower lacks.
pub fn document_tail(state: &dyn Read, cursor: &DocumentCursor) -> Result<DocumentTail<Manifest>> {
    client_read(|| {
        let version = find_in_place(state, FindFile { inode: cursor.inode, hint: cursor.namespace })?.version;
        let head = load::<DocumentHead>(state, &of_document(cursor.inode))?;
        let continues = |head: &DocumentHead| {
            head.merge_count == cursor.merge_count && (head.floor..=head.head).contains(&cursor.after)
        };
        let log = head.filter(continues).map(|head| updates(state, cursor.inode, cursor.after, head.head));
        let updates = log.transpose()?.map(|log| log.into_iter().map(|update| update.content).collect());
        Ok(DocumentTail { version, head, updates })
    })
}

fn updates(
    state: &dyn Read,
    file: InodeId,
    after: u64,
    last: u64,
) -> Result<Vec<DocumentUpdate<Manifest>>, Halt> {
    let missing = || damaged::<DocumentUpdate<Manifest>>("it is missing");
    (after + 1..=last).map(|number| load(state, &of_update(file, number))?.ok_or_else(missing)).collect()
}

/// The partition's documents that differ from their files.
pub fn list_unsaved(state: &dyn Read) -> Result<Vec<(InodeId, DocumentHead)>> {
    client_read(|| {
        let (range, mut files) = ((&UNSAVED[..], &kv::prefix_end(&UNSAVED)[..], Order::Forward), Vec::new());
        scan_page(state, range, UNSAVED_SCAN_COUNT_MAX, |key, _| {
            files.push(unsaved_of(key).ok_or_else(bad_key::<Pointer>)?);
            Ok(())
        })?;
        let mut found = Vec::new();
        for file in files {
            found.extend(load(state, &of_document(file))?.map(|head| (file, head)));
        }
        Ok(found)
    })
}

/// How long until an unsaved document should be saved. A time in the future counts as past, since clocks jump.
pub fn due_in(head: &DocumentHead, now: Millis) -> Duration {
    let age = |time: Millis| Duration::from_millis(now.0.abs_diff(time.0));
    match head.stall {
        Some(stall) if head.last > stall.time => SAVE_PERIOD.saturating_sub(age(stall.time)),
        Some(stall) => {
            let pause = Duration::from_millis(stall.time.since(head.since))
                .clamp(SAVE_IDLE_TIME, SAVE_RETRY_TIME_MAX);
            pause.saturating_sub(age(stall.time))
        }
        None if head.is_overtaken || head.is_closed => Duration::ZERO,
        None => {
            SAVE_IDLE_TIME.saturating_sub(age(head.last)).min(SAVE_PERIOD.saturating_sub(age(head.since)))
        }
    }
}

/// The files whose document, content or place these changes affect. One may be repeated.
pub fn changed_files<'a>(changes: &'a Overlay<'_>) -> impl Iterator<Item = InodeId> + 'a {
    changes.changed_keys().filter_map(|key| inode_in(key, &[Table::Document, Table::Inode, Table::Version]))
}

/// Whether these changes may make a document due sooner.
pub fn has_due_change(changes: &Overlay<'_>) -> bool {
    changes.changed_keys().any(|key| key.starts_with(&UNSAVED))
}
