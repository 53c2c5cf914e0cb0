//! Brings the versions of one key, and keeps their tags and locks up.
//!
//! A version's note has the stamps of its content as `state`, of its tags as `place`, and of its lock as `history`.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;

use backup::{ObjectListed, ObjectName};
use futures::FutureExt;
use futures::stream::{self, StreamExt, TryStreamExt};
use gateway::foreign::{self, HOLD};
use proto::expiry::TAGGING;
use proto::import::{ImportKey, ImportNote, ImportStamp, ImportStep, NoteChange, NoteSelection, Provenance};
use proto::imported_objects::{InspectedVersion, NULL_VERSION, stamps_of};
use proto::namespace::Op;
use proto::objects::{Content, Details, LockChange, ObjectOp};
use types::limits::INLINE_SIZE_MAX;
use types::{Error, ErrorKind, Millis, ObjectKey, ObjectVersion, Principal, Result, printable};

use super::plan::{Step, follow};
use super::state::{BucketPass, Leftover};
use super::walk::Key;
use crate::content::Pieces;
use crate::keys::NoteKind;
use crate::ledger::{Notes, noted};
use crate::limits::{LOOKUP_COUNT_MAX, OBJECTS_IN_FLIGHT};
use crate::report::{Count, FindingKind};
use crate::verify::root_of;

/// One version of a key.
struct ObjectTransfer<'a> {
    bucket: &'a BucketPass<'a>,
    key: &'a ObjectKey,
    id: &'a str,
}

pub async fn import(bucket: &BucketPass<'_>, key: Key, is_lockable: bool) -> Result<()> {
    let (progress, size) = (
        &bucket.pass.progress,
        key.theirs.iter().flat_map(|it| &it.content).map(|it| it.0).fold(0, u64::wrapping_add),
    );
    let first = key.theirs.iter().find(|it| it.content.is_some());
    if let Some(version) = first {
        bucket.probe.get_or_try_init(|| probe(bucket, name_of(version), is_lockable)).await?;
    }
    let outcome = import_key(bucket, &key).await;
    progress.files_done.fetch_add(u64::from(!key.theirs.is_empty()), Relaxed);
    progress.bytes_done.fetch_add(size, Relaxed);
    if outcome.as_ref().is_err_and(|e| e.code() == Some(types::ErrorCode::NoRoom)) {
        bucket.home.is_short.store(true, Relaxed);
    }
    let subject = &printable(&key.name);
    match outcome {
        Ok(()) => return Ok(()),
        Err(e) if e.kind() == ErrorKind::Exists => bucket.pass.keep(subject, e.message()),
        failed => _ = bucket.pass.tolerate(subject, failed)?,
    }
    bucket.note_difference();
    Ok(())
}

/// A store that has no versions may refuse the id of the null version.
fn name_of(version: &ObjectListed) -> ObjectName<'_> {
    (&version.key, Some(version.id.as_str()).filter(|id| *id != NULL_VERSION || !version.is_latest))
}

async fn probe(bucket: &BucketPass<'_>, name: ObjectName<'_>, is_lockable: bool) -> Result<()> {
    for document in ["tagging", "retention", "legal-hold"].into_iter().take(if is_lockable { 3 } else { 1 }) {
        match bucket.source.document(Some(name), document).await {
            Err(e) if e.kind() == ErrorKind::Denied => {
                return Err(e.context(format!("let the source's key read the {document} of objects")));
            }
            Err(e) if e.is_transient() => return Err(e),
            _ => {}
        }
    }
    Ok(())
}

async fn import_key(bucket: &BucketPass<'_>, Key { name, theirs, ours }: &Key) -> Result<()> {
    let (BucketPass { pass, home, .. }, key) = (bucket, &ObjectKey::parse(name)?);
    let version = |id| ObjectTransfer { bucket, key, id };
    let mut notes = Notes::new();
    for batch in theirs.chunks(LOOKUP_COUNT_MAX) {
        let keys = batch.iter().map(|it| version(&it.id).note_key()).collect();
        notes.extend(home.list(NoteSelection::Keys(keys)).await?.into_iter().map(|(key, it)| (key, it.note)));
    }
    let note_of = |it: &ObjectListed| notes.get(&pass.key(NoteKind::Version, &(key, &it.id))).copied();
    let mut imported = BTreeMap::from_iter(ours.iter().filter_map(|it| Some((it.name.as_deref()?, it))));
    if imported.len() < ours.len() {
        bucket.note_difference();
    }
    let pairs = Vec::from_iter(theirs.iter().map(|it| (it, note_of(it), imported.remove(it.id.as_str()))));
    let left = imported.into_iter().map(|(id, it)| Leftover(key.clone(), id.to_owned(), it.entry.which()));
    bucket.leftovers.lock().expect("lock poisoned").extend(left);
    let is_known = |(it, note, _): &(&ObjectListed, Option<ImportNote>, _)| {
        note.is_some_and(|note| note.state == stamp(it))
    };
    let (known, new) = pairs.split_at(pairs.iter().rposition(is_known).map_or(0, |at| at + 1));
    for pair @ (listed, note, here) in known {
        let version = version(&listed.id);
        match (note.filter(|_| is_known(pair)), here) {
            (Some(note), Some(here)) => {
                version.keep_up(listed, note, here).await.map_err(|e| version.explain(e))?
            }
            (Some(_), None) => pass.differs(&version.subject(), "it was deleted or replaced here"),
            (None, _) => pass.keep(&version.subject(), "a newer version is here already, so it was left out"),
        }
    }
    let is_ours = ours.last().is_some_and(|newest| newest.name.is_none());
    if new.is_empty() && !theirs.is_empty() {
        match is_ours {
            true => pass.differs(&printable(name), "it was written or deleted here"),
            false => pass.report().add(Count::Unchanged, 1),
        }
    }
    // The null version is replaced in place, so its note outlives it.
    if !new.is_empty() && (is_ours || new.iter().any(|(_, note, here)| note.is_some() && here.is_none())) {
        return Err(Error::exists("it was written or deleted here, so the source's change was left out"));
    }
    // Content would be stored only to be refused.
    if home.lacks_room() && new.iter().any(|(listed, ..)| listed.content.is_some()) {
        pass.report().add(Count::Skipped, 1);
        bucket.note_difference();
        return Ok(());
    }
    for (listed, note, _) in new {
        let version = version(&listed.id);
        if pass.applies() {
            version.add(listed, *note).boxed().await.map_err(|e| version.explain(e))?;
        }
        pass.count(Count::Versions, &version.subject(), "it is missing");
        pass.report().add(Count::Bytes, listed.content.as_ref().map_or(0, |it| it.0));
    }
    Ok(())
}

fn stamp(version: &ObjectListed) -> ImportStamp {
    ImportStamp::of(&(version.modified, &version.content))
}

impl ObjectTransfer<'_> {
    fn note_key(&self) -> ImportKey {
        self.bucket.pass.key(NoteKind::Version, &(self.key, self.id))
    }

    fn subject(&self) -> String {
        format!("{}, version {}", printable(self.key.as_str()), printable(self.id))
    }

    fn explain(&self, error: Error) -> Error {
        error.context(format!("version {}", printable(self.id)))
    }

    async fn details(&self, listed: &ObjectListed, etag: &str) -> Result<(Details, bool)> {
        let (source, name) = (&self.bucket.source, name_of(listed));
        let gone = |e: Error| match e.kind() {
            ErrorKind::NotFound => {
                Error::conflict("the source lists it, but does not have it: the next pass looks again")
            }
            _ => e,
        };
        let headers = source.head(name).await.map_err(gone)?;
        let has_tags = headers.get("x-amz-tagging-count").is_some_and(|count| count != "0");
        let tags = if has_tags { source.document(Some(name), "tagging").await? } else { None };
        let details = foreign::details(&headers, tags.as_deref())?;
        if details.etag != etag {
            return Err(Error::conflict("it has changed while it was read: the next pass takes it"));
        }
        // Only then is an ETag the MD5 of the content.
        let is_plain = headers.get("x-amz-server-side-encryption").is_none_or(|kind| kind == "AES256");
        Ok((details, is_plain && etag.len() == 32 && etag.bytes().all(|byte| byte.is_ascii_hexdigit())))
    }

    fn read<'a>(&'a self, listed: &'a ObjectListed, content: &'a (u64, String), is_md5: bool) -> Pieces<'a> {
        self.bucket.pass.contents.read_version(&self.bucket.source, name_of(listed), content, is_md5)
    }

    async fn add(&self, listed: &ObjectListed, before: Option<ImportNote>) -> Result<()> {
        let (BucketPass { pass, home, .. }, key, condition) =
            (self.bucket, self.key.clone(), Default::default());
        let note = ImportNote { state: stamp(listed), saved: listed.modified, ..ImportNote::default() };
        let Some(content @ (size, etag)) = &listed.content else {
            let mark = ObjectOp::Delete { key, version: None, condition, bypass: false };
            return self.write(mark, (before, Some(note)), 0).await;
        };
        let (about, is_md5) = self.details(listed, etag).await?;
        let room = pass.contents.room_for(*size).await;
        let (manifest, receipts) =
            home.uploader()?.store_stream(*size, self.read(listed, content, is_md5)).boxed().await?;
        drop(room);
        let weight = 2 * size_of_val(&receipts[..]) + (*size).min(INLINE_SIZE_MAX as u64) as usize;
        let note =
            ImportNote { place: stamps_of(&about.fields).0, history: ImportStamp::of(&about.lock), ..note };
        let weight =
            weight + about.fields.iter().map(|(name, value)| name.len() + value.len()).sum::<usize>();
        let put = ObjectOp::Put { key, condition, content: Content { manifest, receipts }, about };
        self.write(put, (before, Some(note)), weight).await
    }

    async fn write(
        &self,
        op: ObjectOp,
        (before, after): (Option<ImportNote>, Option<ImportNote>),
        size: usize,
    ) -> Result<()> {
        let BucketPass { pass, home, owner, .. } = self.bucket;
        let (author, version_name) = (Principal::User(owner.clone()).to_string(), Some(self.id.to_owned()));
        let provenance = Provenance {
            author,
            saved: after.map_or(Millis(0), |it| it.saved.min(pass.now())),
            version_name,
        };
        let change = NoteChange { provenance: Some(provenance), ..noted(self.note_key(), before, after) };
        let (namespace, size) =
            (home.namespace().expect("only a preview has none"), size + self.key.as_str().len());
        home.write(namespace, Op::Object(Box::new(op)), Some(change), size).await.map(drop)
    }

    /// Tags and locks change without a new version.
    async fn keep_up(&self, listed: &ObjectListed, note: ImportNote, here: &InspectedVersion) -> Result<()> {
        let (pass, subject) = (self.bucket.pass, &self.subject());
        let Some(content @ (size, etag)) = &listed.content else { return Ok(()) };
        let (Details { fields, mut lock, .. }, is_md5) = self.details(listed, etag).await?;
        if pass.verifies() {
            let _room = pass.contents.room_for(*size).await;
            let root = root_of(*size, self.read(listed, content, is_md5)).await?;
            if (Some(root), stamps_of(&fields).1, etag)
                != (here.content_root, here.stamps.1, &here.entry.etag)
            {
                pass.differs(subject, "its content or its metadata is different here");
            }
        }
        if here.lock.until > pass.now()
            && (lock.until < here.lock.until || (lock.is_soft && !here.lock.is_soft))
        {
            pass.differs(subject, "its retention is longer or stricter here, and stays so");
            (lock.until, lock.is_soft) = (here.lock.until, here.lock.is_soft);
        }
        let (tags, locked) = (stamps_of(&fields).0, ImportStamp::of(&lock));
        let steps = [
            follow(tags, note.place, here.stamps.0),
            follow(locked, note.history, ImportStamp::of(&here.lock)),
        ];
        let [has_tags, has_lock] = steps.map(|step| matches!(step, Step::Agree | Step::Carry));
        for (step, what) in steps.into_iter().zip(["tags", "retention or legal hold"]) {
            match step {
                Step::Agree => continue,
                Step::Carry => {
                    pass.count(Count::Settings, subject, &format!("the source has changed its {what}"))
                }
                Step::Spare => pass.differs(subject, &format!("somebody has changed its {what} here")),
                Step::Keep => {
                    pass.keep(subject, &format!("both sides have changed its {what}, and ours counts"))
                }
            }
        }
        if !has_tags {
            self.bucket.note_difference();
        }
        let after = ImportNote {
            place: if has_tags { tags } else { note.place },
            history: if has_lock { locked } else { note.history },
            ..note
        };
        if !pass.applies() {
            return Ok(());
        }
        // Neither side's lock ends early: one that both have changed still takes the source's hold and later date.
        let follows = steps[1] == Step::Carry;
        let is_longer = steps[1] == Step::Keep && lock.until > here.lock.until;
        let mut changes = Vec::new();
        if lock.is_held != here.lock.is_held && (follows || (steps[1] == Step::Keep && lock.is_held)) {
            changes.push((
                BTreeMap::from([(HOLD.to_owned(), fields.get(HOLD).cloned())]),
                Some(LockChange::Held(lock.is_held)),
            ));
        }
        if steps[0] == Step::Carry {
            changes.push((BTreeMap::from([(TAGGING.to_owned(), fields.get(TAGGING).cloned())]), None));
        }
        if (lock.until, lock.is_soft) != (here.lock.until, here.lock.is_soft) && (follows || is_longer) {
            changes
                .push((BTreeMap::new(), Some(LockChange::Until { time: lock.until, is_soft: lock.is_soft })));
        }
        for (fields, lock) in changes {
            let (key, version) = (self.key.clone(), Some(here.entry.which()));
            // Even the step from governance to compliance needs that.
            let bypass = here.lock.is_soft && matches!(lock, Some(LockChange::Until { is_soft: false, .. }));
            self.write(
                ObjectOp::Describe { key, version, fields, lock, bypass },
                (Some(note), Some(note)),
                0,
            )
            .await?;
        }
        match after == note {
            true => Ok(()),
            false => {
                self.bucket.home.take(ImportStep::Note(noted(self.note_key(), Some(note), Some(after)))).await
            }
        }
    }

    async fn remove(&self, which: ObjectVersion) -> Result<()> {
        let (BucketPass { home, .. }, key) = (self.bucket, self.note_key());
        let note = home.list(NoteSelection::Keys(vec![key])).await?.remove(&key).map(|it| it.note);
        let (key, condition) = (self.key.clone(), Default::default());
        self.write(ObjectOp::Delete { key, version: Some(which), condition, bypass: false }, (note, None), 0)
            .await
    }
}

/// For the end of a pass, when the source's listing has turned out to be whole.
pub async fn remove_leftovers(bucket: &BucketPass<'_>, is_source_empty: bool) -> Result<()> {
    let (pass, all) = (bucket.pass, std::mem::take(&mut *bucket.leftovers.lock().expect("lock poisoned")));
    let remove = async |Leftover(key, id, which): Leftover| {
        let version = ObjectTransfer { bucket, key: &key, id: &id };
        let subject = &version.subject();
        if pass.verifies() {
            pass.differs(subject, "the source no longer has it");
        } else if is_source_empty {
            pass.note(
                FindingKind::Pending,
                subject,
                "the source has no objects at all, as if it were given up",
            );
        } else if !pass.options.may_remove {
            pass.note(FindingKind::Pending, subject, "the source no longer has it");
        } else if !pass.applies() || pass.tolerate(subject, version.remove(which).await)?.is_some() {
            pass.report().add(Count::Deleted, 1);
            return Ok(());
        }
        bucket.note_difference();
        Ok::<_, Error>(())
    };
    let steps = all.into_iter().map(|leftover| remove(leftover).boxed());
    stream::iter(steps).buffer_unordered(OBJECTS_IN_FLIGHT).boxed().try_collect().await
}
