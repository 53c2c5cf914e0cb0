//! Puts in the trash what the source no longer has, unless it was changed here.

use futures::future::try_join_all;
use proto::import::{ImportKey, ImportStep, ImportedItem, NoteSelection};
use proto::namespace::{Expect, Op};
use types::Result;

use crate::exposure::is_edited;
use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::noted;
use crate::limits::LOOKUP_COUNT_MAX;
use crate::pass::Pass;
use crate::plan::place_of;
use crate::report::{Count, FindingKind};

/// Also removes the folders that are empty then.
pub async fn remove_files(pass: &Pass, home: &Home) -> Result<()> {
    round(pass, home, &gone(home, NoteKind::File).await?, true).await?;
    remove_empty_folders(pass, home).await.map(drop)
}

/// For the end of a pass, when all that the source has moved out of them has left.
pub async fn remove_folders(pass: &Pass, home: &Home) -> Result<()> {
    round(pass, home, &remove_empty_folders(pass, home).await?, true).await.map(drop)
}

/// Takes a round for each level. Returns those that are left.
async fn remove_empty_folders(pass: &Pass, home: &Home) -> Result<Vec<ImportKey>> {
    let mut left = gone(home, NoteKind::Folder).await?;
    while pass.applies() && obstacle(pass, home).is_none() {
        let count = left.len();
        left = round(pass, home, &left, false).await?;
        if left.len() == count {
            break;
        }
    }
    Ok(left)
}

async fn gone(home: &Home, kind: NoteKind) -> Result<Vec<ImportKey>> {
    Ok(home.notes(kind, |key| home.own.count_of(key) == 0).await?.into_keys().collect())
}

/// Returns the folders that have entries, unless it is the last round.
async fn round(pass: &Pass, home: &Home, keys: &[ImportKey], is_last: bool) -> Result<Vec<ImportKey>> {
    let mut later = Vec::new();
    for keys in keys.chunks(LOOKUP_COUNT_MAX) {
        let mut steps = Vec::new();
        for item in home.list(NoteSelection::Entries(keys.to_vec())).await?.into_values() {
            match is_last || item.here.as_ref().is_none_or(|here| here.is_empty) {
                true => steps.push(remove_one(pass, home, item)),
                false => later.push(item.key),
            }
        }
        try_join_all(steps).await?;
    }
    Ok(later)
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

async fn remove_one(pass: &Pass, home: &Home, item: ImportedItem) -> Result<()> {
    let (forget, is_edited) = (noted(item.key, Some(item.note), None), is_edited(&item));
    let Some(here) = item.here else {
        // While the source may still have it, the note is what keeps it deleted.
        let may_forget = pass.applies() && obstacle(pass, home).is_none();
        return if may_forget { home.take(ImportStep::Note(forget)).await } else { Ok(()) };
    };
    let subject = &home.subject_of(&here);
    let is_changed = is_edited || place_of(&here) != item.note.place;
    if pass.verifies() {
        pass.differs(subject, "the source no longer has it");
    } else if let Some(why) = obstacle(pass, home) {
        pass.note(FindingKind::Pending, subject, why);
    } else if !pass.applies() {
        pass.report().add(Count::Removed, u64::from(!is_changed));
    } else if is_changed || !here.is_empty {
        pass.keep(subject, "the source no longer has it, but it was changed here, and stays");
        home.take(ImportStep::Note(forget)).await?;
    } else {
        let expect = if NoteKind::File.is_of(item.key) {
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
