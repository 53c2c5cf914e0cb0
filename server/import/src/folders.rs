//! Makes and moves an account's folders, from the top down.

use futures::future::try_join_all;
use proto::import::{ImportNote, ImportedItem};
use proto::namespace::{Attributes, Op};
use types::Result;

use crate::closing::close;
use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::{Notes, noted};
use crate::limits::LOOKUP_COUNT_MAX;
use crate::pass::Pass;
use crate::placing::{FolderState, Item, Parent, look_up};
use crate::plan::levels;
use crate::record::Folder;
use crate::report::{Count, FindingKind};

pub async fn import(pass: &Pass, home: &Home) -> Result<()> {
    let (all, closed) = (&home.own.folders, &home.notes(NoteKind::Closed, |_| true).await?);
    let (levels, circling) = levels(all.iter().map(|(_, folder)| folder));
    let set = |folder: &Folder, state| {
        _ = home.folders.lock().expect("lock poisoned").insert(folder.id.clone(), state)
    };
    for (subject, folder) in circling.into_iter().map(|at| &all[at]) {
        pass.note(FindingKind::Failed, subject, "it is in a circle of folders, or below one");
        set(folder, FolderState::Failed);
    }
    for batch in Vec::from_iter(levels.iter().flat_map(|level| level.chunks(LOOKUP_COUNT_MAX))) {
        let batch = Vec::from_iter(batch.iter().map(|at| &all[*at]));
        let ids = batch.iter().map(|(_, it)| (&it.id, it.parent.as_ref())).collect();
        let (known, mut steps) = (look_up(pass, home, NoteKind::Folder, ids).await?, Vec::new());
        for (subject, folder) in batch {
            let ids = (NoteKind::Folder, &folder.id, folder.parent.as_ref());
            let item = Item::new((pass, home), (subject, &folder.name), ids, &known);
            steps.push(async move {
                let state = pass
                    .tolerate(subject, import_one(&item, folder, closed).await)?
                    .unwrap_or(FolderState::Failed);
                set(folder, state);
                Ok::<_, types::Error>(())
            });
        }
        try_join_all(steps).await?;
    }
    Ok(())
}

async fn import_one(item: &Item<'_>, folder: &Folder, closed: &Notes) -> Result<FolderState> {
    // One that is here is closed first, since it may move into a shared folder.
    let is_known = item.known.is_some();
    let takes_content = !is_known || Box::pin(close(item, folder, closed)).await?;
    let state = place(item, folder).await?;
    if !is_known {
        Box::pin(close(item, folder, closed)).await?;
    }
    Ok(if takes_content { state } else { FolderState::Failed })
}

async fn place(item: &Item<'_>, folder: &Folder) -> Result<FolderState> {
    let pass = item.pass;
    Ok(match (item.parent.clone()?, item.known.clone()) {
        (Err(state @ FolderState::Failed), _) | (Err(state @ FolderState::Gone), None) => {
            pass.report().add(Count::Skipped, 1);
            state
        }
        (_, Some(ImportedItem { note, here: Some(here), .. })) => match item.settle(note, here).await? {
            Some(_) => FolderState::Settled,
            None => FolderState::Failed,
        },
        (_, Some(_)) => {
            pass.differs(item.subject, "it was deleted or given away here");
            FolderState::Gone
        }
        (_, None) if item.home.lacks_room() => {
            pass.report().add(Count::Skipped, 1);
            FolderState::Failed
        }
        (Ok(parent), None) if pass.applies() => {
            create(item, &parent, folder).await?;
            FolderState::Settled
        }
        (_, None) => {
            let length = item.path_length()?;
            pass.count(Count::Folders, item.subject, "this folder is missing");
            FolderState::Coming(length)
        }
    })
}

/// A directory joins a folder of its name, unless that is a shared one. An export's folder never does, since its grants
/// would open what is there.
async fn create(item: &Item<'_>, parent: &Parent, folder: &Folder) -> Result<()> {
    let (pass, joins) = (item.pass, item.pass.source.directory_name().is_some());
    for place in item.places(parent) {
        let (path, place) = place?;
        if joins && item.entry_at(parent.namespace, &path).await?.is_some_and(|entry| !entry.is_dir()) {
            continue;
        }
        let modified = folder.time.map_or(pass.now(), |time| time.0).into();
        let attributes = Attributes { mode: folder.mode, ..Attributes::at(modified) };
        let note = noted(item.key, None, Some(ImportNote { place, ..ImportNote::default() }));
        let op = Op::Mkdir { path: path.clone(), parents: joins, attributes };
        let made = match item.home.write(parent.namespace, op, Some(note), path.to_string().len()).await {
            Err(e) if item.is_taken(&e, (parent.namespace, &path)).await => continue,
            made => made?,
        };
        pass.report().add(Count::Folders, u64::from(made.seq.0 > 0));
        item.arrived(&path);
        return Ok(());
    }
    unreachable!("the names end with an error")
}
