//! Live documents.
//!
//! Owns: a document differs from its file only while it is listed as unsaved, and only the owner of the present epoch
//! saves it (I-DOC).
//! Knows nothing of: what updates and snapshots contain.

mod golden;
mod read;
pub mod row;

use chunk::manifest::Manifest;
use proto::documents::Typist;
use proto::documents::{Append, Checkpoint, DocumentHead, DocumentUpdate, SaveDocument, SaveStep, Stall};
use proto::files::FindFile;
use proto::namespace::Entry;
use types::limits::DOCUMENT_LOG_SIZE_MAX;
use types::{Error, InodeId, Millis, Result, VersionId};

use super::holder::find_in_place;
use super::key::of_version;
use super::row::{Pointer, VersionContent, VersionRow};
use super::{fence, locks};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::UPDATE_OVERHEAD_SIZE;
use crate::row::load;
pub use read::{
    StoredDocument, changed_files, document_tail, due_in, has_due_change, is_being_edited, list_unsaved,
    open_document,
};
use row::{SnapshotRow, of_document, of_snapshot, of_unsaved, of_update};

/// Adds an update, and starts the document if it is the first. Returns the head of the log.
pub fn append(draft: &mut Draft<'_>, append: Append<Manifest>) -> Result<u64, Failure> {
    let entry = find_in_place(draft, FindFile { inode: append.inode, hint: append.namespace })?;
    let (file, now) = (append.inode, draft.at.time);
    for author in append.update.iter().flat_map(|update| &update.authors) {
        if locks::keeps_out(draft, file, Typist::parse(author).identity, now)? {
            return refuse(Error::stale_epoch("the file has just been locked: open it again"));
        }
    }
    let (mut head, first_snapshot) = match load::<DocumentHead>(draft, &of_document(file))? {
        Some(head) if head.generation == append.generation && !head.is_closed => (head, None),
        Some(_) => return other_generation(),
        None => start(draft, &append, &entry)?,
    };
    let size = append.update.as_ref().map_or(0, size_of);
    if head.log_size + size > DOCUMENT_LOG_SIZE_MAX {
        return refuse(Error::unavailable("earlier edits have yet to be written to the file: try again"));
    }
    let was_listed = first_snapshot.is_none() && !head.is_in_file();
    first_snapshot.iter().for_each(|snapshot| draft.put(of_snapshot(file), snapshot));
    if let Some(update) = &append.update {
        (head.head, head.log_size, head.last) = (head.head + 1, head.log_size + size, now);
        draft.put(of_update(file, head.head), update);
    }
    if !was_listed && !head.is_in_file() {
        head.since = now;
        draft.put(of_unsaved(file), &Pointer);
    }
    draft.put(of_document(file), &DocumentHead { namespace: append.namespace, ..head });
    Ok(head.head)
}

/// A new document. Its snapshot is a copy of the version that it starts from, which retention may purge.
fn start(
    draft: &Draft<'_>,
    append: &Append<Manifest>,
    entry: &Entry,
) -> Result<(DocumentHead, Option<SnapshotRow>), Failure> {
    let Some(version) = append.base else { return other_generation() };
    let Some(VersionRow { content: VersionContent::File(manifest), .. }) =
        load(draft, &of_version(entry.inode, version))?
    else {
        return other_generation();
    };
    let head = DocumentHead {
        generation: append.generation,
        epoch: 0,
        merge_count: 0,
        namespace: append.namespace,
        version,
        floor: 0,
        head: 0,
        log_size: 0,
        since: draft.at.time,
        last: draft.at.time,
        is_overtaken: entry.version != version,
        is_closed: false,
        stall: None,
    };
    Ok((head, Some(SnapshotRow(manifest))))
}

fn other_generation<T>() -> Result<T, Failure> {
    refuse(Error::conflict("the file was replaced: open it again"))
}

fn size_of(update: &DocumentUpdate<Manifest>) -> u64 {
    let authors: usize = update.authors.iter().map(String::len).sum();
    update.content.size + authors as u64 + UPDATE_OVERHEAD_SIZE
}

/// Notes that a file has a new version, which its document must merge.
pub fn overtake(draft: &mut Draft<'_>, file: InodeId) -> Result<(), Halt> {
    if let Some(head) = load::<DocumentHead>(draft, &of_document(file))? {
        let since = if head.is_in_file() { draft.at.time } else { head.since };
        put(draft, file, &DocumentHead { is_overtaken: true, since, stall: None, ..head });
    }
    Ok(())
}

/// Applies an owner's step. `write` applies a checkpoint's operations to the untouched draft, all or none.
pub fn save(
    draft: &mut Draft<'_>,
    SaveDocument { inode, generation, epoch, step }: SaveDocument,
    write: impl FnOnce(&mut Draft<'_>, &mut Checkpoint) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let head = load::<DocumentHead>(draft, &of_document(inode))?;
    let Some(head) = head.filter(|head| (head.generation, head.epoch) == (generation, epoch)) else {
        return outdated();
    };
    let time = draft.at.time;
    match step {
        SaveStep::Close => put(draft, inode, &DocumentHead { is_closed: true, stall: None, ..head }),
        SaveStep::Stall { is_full } => {
            draft.put(of_document(inode), &DocumentHead { stall: Some(Stall { time, is_full }), ..head });
        }
        SaveStep::Checkpoint(mut checkpoint) => {
            let file = FindFile { inode, hint: checkpoint.namespace };
            let is_covered = match checkpoint.snapshot {
                Some(_) => checkpoint.covered <= head.head,
                None => head.is_closed && checkpoint.covered == head.head,
            };
            if !is_covered || find_in_place(draft, file)?.version != checkpoint.version {
                return outdated();
            }
            checkpoint.snapshot.iter().try_for_each(|(_, receipts)| fence::check(draft, receipts))?;
            write(draft, &mut checkpoint)?;
            let version = find_in_place(draft, file)?.version;
            advance(draft, inode, head, *checkpoint, (version, time))?;
        }
    }
    Ok(())
}

fn outdated<T>() -> Result<T, Failure> {
    refuse(Error::conflict("the document or its file has changed since it was read"))
}

/// Replaces the covered updates by the checkpoint's snapshot.
fn advance(
    draft: &mut Draft<'_>,
    file: InodeId,
    mut head: DocumentHead,
    Checkpoint { namespace, covered, snapshot, is_merge, .. }: Checkpoint,
    (version, now): (VersionId, Millis),
) -> Result<(), Halt> {
    for number in head.floor + 1..=covered {
        let update = load(draft, &of_update(file, number))?;
        head.log_size = head.log_size.saturating_sub(update.as_ref().map_or(0, size_of));
        draft.delete(of_update(file, number));
    }
    let Some((snapshot, _)) = snapshot else {
        forget(draft, file);
        return Ok(());
    };
    draft.put(of_snapshot(file), &SnapshotRow(snapshot));
    let head = DocumentHead {
        epoch: head.epoch + 1,
        merge_count: head.merge_count + u64::from(is_merge),
        namespace,
        version,
        floor: covered.max(head.floor),
        since: now,
        is_overtaken: false,
        stall: None,
        ..head
    };
    put(draft, file, &head);
    Ok(())
}

fn put(draft: &mut Draft<'_>, file: InodeId, head: &DocumentHead) {
    draft.put(of_document(file), head);
    if head.is_in_file() { draft.delete(of_unsaved(file)) } else { draft.put(of_unsaved(file), &Pointer) }
}

/// Deletes a document whose log is deleted separately.
pub fn forget(draft: &mut Draft<'_>, file: InodeId) {
    [of_document(file), of_snapshot(file), of_unsaved(file)].into_iter().for_each(|key| draft.delete(key));
}
