//! Puts in the trash what the source no longer has, unless it was changed here.

use futures::future::try_join_all;
use proto::import::{ImportStep, ImportedItem, NoteSelection};
use proto::namespace::{Expect, Op};
use types::Result;

use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::noted;
use crate::limits::LOOKUP_COUNT_MAX;
use crate::pass::{ImportMode, Pass};
use crate::plan::place_of;
use crate::report::{Count, FindingKind};

pub async fn remove(pass: &Pass, home: &Home, kind: NoteKind) -> Result<()> {
    let mut left = Vec::from_iter(home.notes(kind, |key| home.own.count_of(key) == 0).await?.into_keys());
    // A folder goes once it is empty, which takes a round for each level.
    let mut is_last_round = kind == NoteKind::File || obstacle(pass, home).is_some() || !pass.applies();
    while !left.is_empty() {
        let mut later = Vec::new();
        for keys in left.chunks(LOOKUP_COUNT_MAX) {
            let mut steps = Vec::new();
            for item in home.list(NoteSelection::Entries(keys.to_vec())).await?.into_values() {
                match is_last_round || item.here.as_ref().is_none_or(|here| here.is_empty) {
                    true => steps.push(remove_one(pass, home, kind, item)),
                    false => later.push(item.key),
                }
            }
            try_join_all(steps).await?;
        }
        (is_last_round, left) = (later.len() == left.len(), later);
    }
    Ok(())
}

/// Why nothing is removed.
fn obstacle(pass: &Pass, home: &Home) -> Option<&'static str> {
    if pass.has_gaps {
        Some("it seems to be gone from the source, but some of that could not be read")
    } else if home.own.file_count == 0 && pass.source.directory_name().is_some() {
        Some("the directory has no files at all, as if it were not mounted")
    } else {
        (!pass.options.may_remove).then_some("the source no longer has it")
    }
}

async fn remove_one(pass: &Pass, home: &Home, kind: NoteKind, item: ImportedItem) -> Result<()> {
    let forget = noted(item.key, Some(item.note), None);
    let Some(here) = item.here else {
        // While the source may still have it, the note is what keeps it deleted.
        let may_forget = pass.applies() && obstacle(pass, home).is_none();
        return if may_forget { home.take(ImportStep::Note(forget)).await } else { Ok(()) };
    };
    let subject = &home.subject_of(&here.path);
    let is_edited = kind == NoteKind::File && here.version != item.note.version;
    let is_changed = is_edited || place_of(&here) != item.note.place;
    if pass.options.mode == ImportMode::Verify {
        pass.differs(subject, "the source no longer has it");
    } else if let Some(why) = obstacle(pass, home) {
        pass.note(FindingKind::Pending, subject, why);
    } else if !pass.applies() {
        pass.report().add(Count::Removed, u64::from(!is_changed));
    } else if is_changed || !here.is_empty {
        pass.keep(subject, "the source no longer has it, but it was changed here, and stays");
        home.take(ImportStep::Note(forget)).await?;
    } else {
        let expect = if kind == NoteKind::File {
            Expect::Version(here.inode, here.version)
        } else {
            Expect::Inode(here.inode)
        };
        let op = Op::Remove { path: here.path, expect, recursive: false };
        let removed = home.write(here.namespace, op, Some(forget), subject.len()).await;
        if pass.tolerate(subject, removed)?.is_some() {
            pass.report().add(Count::Removed, 1);
        }
    }
    Ok(())
}
