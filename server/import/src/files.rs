//! Brings files and their versions, in the second reading of a source. Only those in progress are in memory.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use chunk::manifest::content_root;
use futures::FutureExt;
use futures::future::try_join_all;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::import::{ImportNote, ImportStep, NoteChange, Provenance};
use proto::namespace::{Expect, Kind, NewContent, Op};
use types::limits::INLINE_SIZE_MAX;
use types::{InodeId, NamespaceId, Path, Result};

use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::{Known, noted};
use crate::limits::{FILES_IN_FLIGHT, LOOKUP_COUNT_MAX};
use crate::pass::Pass;
use crate::people::People;
use crate::placing::{FolderState, Item, Parent, look_up};
use crate::plan::{extended, pending};
use crate::record::{Entry, File, Id, Record, SourceVersion};
use crate::report::{Count, FindingKind};
use crate::survey::Listed;
use crate::{earlier, verify};

pub type LocatedFile<'a> = (&'a Home, Listed<File>, Arc<Known>);

pub async fn import(pass: &Pass, people: &People, homes: &BTreeMap<Id, Home>) -> Result<()> {
    let batches = pass.source.entries().try_chunks(LOOKUP_COUNT_MAX).map_err(|failed| failed.1);
    let located = batches.map_ok(|batch| locate(pass, homes, batch).boxed()).try_buffered(2).boxed();
    let files = located.map_ok(|batch| stream::iter(batch.into_iter().map(Ok))).try_flatten().boxed();
    files
        .try_for_each_concurrent(FILES_IN_FLIGHT, |file| import_located(pass, people, file).boxed())
        .boxed()
        .await
}

pub async fn locate<'a>(
    pass: &Pass,
    homes: &'a BTreeMap<Id, Home>,
    batch: Vec<Entry>,
) -> Result<Vec<LocatedFile<'a>>> {
    let mut by_owner = BTreeMap::<Id, Vec<Listed<File>>>::new();
    for Entry { subject, record } in batch {
        if let Ok(Record::File(file)) = record {
            by_owner.entry(file.owner.clone()).or_default().push((subject, file));
        }
    }
    let mut lookups = Vec::new();
    for (home, files) in by_owner.into_iter().filter_map(|(owner, files)| Some((homes.get(&owner)?, files))) {
        lookups.push(async move {
            let ids = files.iter().map(|(_, file)| (&file.id, file.parent.as_ref())).collect();
            let mut known = look_up(pass, home, NoteKind::File, ids).await?;
            let mut new = Vec::from_iter(files.iter().map(|(_, file)| &file.id));
            new.retain(|id| !known.contains_key(&pass.key(NoteKind::File, id)));
            known.extend(earlier::look_up(home, new).await?);
            let known = Arc::new(known);
            Ok::<_, types::Error>(Vec::from_iter(files.into_iter().map(|file| (home, file, known.clone()))))
        });
    }
    Ok(try_join_all(lookups).await?.into_iter().flatten().collect())
}

async fn import_located(
    pass: &Pass,
    people: &People,
    (home, (subject, file), known): LocatedFile<'_>,
) -> Result<()> {
    let item = Item::new(
        (pass, home),
        (&subject, &file.name),
        (NoteKind::File, &file.id, file.parent.as_ref()),
        &known,
    );
    let was_changed = item.known.is_none() && earlier::was_changed(home, &file, &known);
    drop(known);
    let outcome = if was_changed {
        let text = "a file of this name, size and time came from another path, and was changed, moved or deleted here \
                    since, so it was left out";
        pass.keep(&subject, text);
        Ok(())
    } else {
        Transfer { item: &item, people }.run(&file).await
    };
    pass.progress.files_done.fetch_add(1, Relaxed);
    pass.progress
        .bytes_done
        .fetch_add(file.versions.iter().map(|it| it.size).fold(0, u64::wrapping_add), Relaxed);
    pass.tolerate(&subject, outcome).map(drop)
}

/// One file on its way.
struct Transfer<'a> {
    item: &'a Item<'a>,
    people: &'a People,
}

impl Transfer<'_> {
    async fn run(&self, file: &File) -> Result<()> {
        let Item { pass, subject, known, .. } = self.item;
        let note = known.as_ref().map(|known| known.note);
        let left = pending(&file.versions, note.as_ref());
        let parent = self.item.parent.clone()?;
        let (note, here) = match (parent, note, known.as_ref().and_then(|known| known.here.clone())) {
            (Err(FolderState::Failed), ..) => {
                pass.report().add(Count::Skipped, 1);
                return Ok(());
            }
            (Err(FolderState::Gone), None, _) | (_, Some(_), None) => {
                match left.is_empty() {
                    true => {
                        pass.count(Count::Spared, subject, "it or its folder was deleted or given away here")
                    }
                    false => pass.keep(
                        subject,
                        "it or its folder was deleted or given away here, so its new content was left out",
                    ),
                }
                return Ok(());
            }
            (_, Some(note), Some(here)) => match self.item.settle(note, here).await? {
                Some(settled) => settled,
                None => return Ok(()),
            },
            (_, None, _) if self.item.home.lacks_room() => {
                pass.report().add(Count::Skipped, 1);
                return Ok(());
            }
            (Ok(parent), None, _) if pass.applies() => return self.create(&parent, left).await,
            (_, None, _) => {
                self.item.path_length()?;
                pass.count(Count::Files, subject, "this file is missing");
                left.iter().for_each(|version| self.count(version));
                return Ok(());
            }
        };
        if pass.source.directory_name().is_none() && !self.item.home.own.has_history(note.history) {
            let kind = if pass.verifies() { FindingKind::Differs } else { FindingKind::Adapted };
            pass.note(kind, subject, "it has a version here that the source no longer has");
        }
        let may_be_rewritten = left.is_empty() && !pass.verifies();
        let left = match file.versions.last() {
            Some(newest)
                if may_be_rewritten
                    && Box::pin(verify::is_rewritten(pass, newest, note.version, &here)).await? =>
            {
                std::slice::from_ref(newest)
            }
            _ => left,
        };
        match (left, here.version == note.version) {
            ([], false) => pass.count(Count::Spared, subject, "it was changed here"),
            ([], true) if pass.verifies() => {
                return Box::pin(verify::file(self.item, self.people, &file.versions, &here)).await;
            }
            ([], true) => pass.report().add(Count::Unchanged, 1),
            (_, false) => pass
                .keep(subject, "it was changed both here and in the source, whose new content was left out"),
            (_, true) if self.item.home.lacks_room() => pass.report().add(Count::Skipped, 1),
            (_, true) if pass.applies() => {
                return self.append((here.namespace, &here.path), note, left).await;
            }
            (_, true) => {
                pass.differs(subject, "it lacks the source's newest version");
                left.iter().for_each(|version| self.count(version));
            }
        }
        Ok(())
    }

    async fn create(&self, parent: &Parent, versions: &[SourceVersion]) -> Result<()> {
        let (item, (first, rest)) = (self.item, versions.split_first().expect("a file has a version"));
        let content = self.store(first).await?;
        for place in item.places(parent) {
            let (path, place) = place?;
            let note = ImportNote { place, ..ImportNote::default() };
            let note =
                match self.commit((parent.namespace, &path), (None, note), first, content.clone()).await {
                    Err(e) if item.is_taken(&e, (parent.namespace, &path)).await => {
                        match self.adopt((parent.namespace, &path), note, first, &content).await? {
                            true => return Ok(()),
                            false => continue,
                        }
                    }
                    committed => committed?,
                };
            item.pass.report().add(Count::Files, 1);
            item.arrived(&path);
            return self.append((parent.namespace, &path), note, rest).await;
        }
        unreachable!("the names end with an error")
    }

    /// A directory's file that is here already, as after a copy by other means, needs no second name.
    async fn adopt(
        &self,
        (namespace, path): (NamespaceId, &Path),
        note: ImportNote,
        version: &SourceVersion,
        content: &NewContent,
    ) -> Result<bool> {
        let Item { pass, home, key, name, .. } = self.item;
        if pass.source.directory_name().is_none()
            || path.names().last().is_none_or(|last| last.as_str() != *name)
        {
            return Ok(false);
        }
        let is_same = |entry: &proto::namespace::Entry| match content {
            NewContent::File { manifest, .. } => {
                entry.kind == Kind::File && entry.content_root == content_root(manifest)
            }
            NewContent::Symlink { target } => entry.target == *target,
        };
        let Some(entry) = self.item.entry_at(namespace, path).await?.filter(is_same) else {
            return Ok(false);
        };
        let note =
            ImportNote { id: entry.inode.0, version: entry.version, ..self.with_version(note, version) };
        home.take(ImportStep::Note(noted(*key, None, Some(note)))).await?;
        pass.report().add(Count::Unchanged, 1);
        Ok(true)
    }

    /// Stops at a version that fails, since it could not be put between its neighbours later.
    async fn append(
        &self,
        place: (NamespaceId, &Path),
        mut note: ImportNote,
        versions: &[SourceVersion],
    ) -> Result<()> {
        for version in versions {
            note = self.commit(place, (Some(note), note), version, self.store(version).await?).await?;
        }
        Ok(())
    }

    async fn store(&self, version: &SourceVersion) -> Result<NewContent> {
        if let Some(target) = version.target.clone() {
            return Ok(NewContent::Symlink { target });
        }
        let Item { pass, home, .. } = self.item;
        let _room = pass.contents.room_for(version.size).await;
        let found = pass.contents.local_state(version).await;
        let stored = home.uploader()?.store_stream(version.size, pass.contents.read(version)).boxed().await;
        let (manifest, receipts) = stored.map_err(|e| verify::in_version(e, version))?;
        if let Some(found) = &found {
            pass.options.known.learn(found, &content_root(&manifest));
        }
        Ok(NewContent::File { manifest, receipts })
    }

    async fn commit(
        &self,
        (namespace, path): (NamespaceId, &Path),
        (before, note): (Option<ImportNote>, ImportNote),
        version: &SourceVersion,
        content: NewContent,
    ) -> Result<ImportNote> {
        let Item { pass, home, key, .. } = self.item;
        let expect = before.map_or(Expect::Absent, |note| Expect::Version(InodeId(note.id), note.version));
        let size = match &content {
            NewContent::File { receipts, .. } if !receipts.is_empty() => 2 * size_of_val(&receipts[..]),
            _ => version.size.min(INLINE_SIZE_MAX as u64) as usize,
        };
        let op = Op::CommitVersion { path: path.clone(), expect, content, attributes: version.attributes() };
        let (author, after) = (self.people.author(version.author.as_ref()), self.with_version(note, version));
        let provenance =
            Some(Provenance { author, saved: version.time.0.min(pass.now()), version_name: None });
        let change = NoteChange { provenance, ..noted(*key, before, Some(after)) };
        let done = home.write(namespace, op, Some(change), size + path.to_string().len()).await?;
        self.count(version);
        Ok(ImportNote { id: done.inode.0, version: done.version.unwrap_or_default(), ..after })
    }

    fn with_version(&self, note: ImportNote, version: &SourceVersion) -> ImportNote {
        let history = extended(self.item.key, note.history, version);
        ImportNote { state: version.stamp(), saved: version.time.0, history, ..note }
    }

    fn count(&self, version: &SourceVersion) {
        let mut report = self.item.pass.report();
        report.add(Count::Versions, 1);
        report.add(Count::Bytes, version.size);
    }
}
