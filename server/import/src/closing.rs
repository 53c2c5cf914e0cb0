//! Closes a folder to the members of those above it, and opens it again, as the source does.

use proto::import::ImportStep;
use types::Result;

use crate::exposure::{clear, is_closed};
use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::Notes;
use crate::pass::Pass;
use crate::placing::{FolderState, Item};
use crate::record::Folder;
use crate::report::Count;

/// Returns `false` for a folder that was opened here, and so has readers whom the source keeps out.
pub async fn close(item: &Item<'_>, folder: &Folder, closed: &Notes) -> Result<bool> {
    let Item { pass, home, subject, .. } = *item;
    if folder.inherits != Some(false) || folder.parent.is_none() {
        return Ok(true);
    }
    let _alone = home.moving.lock().await;
    let Some(here) = home.locate(item.key).await? else { return Ok(true) };
    let key = pass.key(NoteKind::Closed, &folder.id);
    let is_noted = closed.contains_key(&key);
    if !is_closed(pass, here.shared).await? {
        if is_noted && here.shared.is_some() {
            pass.keep(subject, "it was opened here to the members of the folders above: while they see it, it gets no new content");
            return Ok(home.is_private(here.namespace));
        }
        pass.differs(subject, "it is open to the members of the folder above");
        if pass.applies() {
            home.take(ImportStep::Close(home.share(&here).await?, true)).await?;
        }
    }
    if pass.applies() && !is_noted {
        home.mark(key, true).await?;
    }
    Ok(true)
}

/// Opens the folders that an earlier pass has closed, and that the source no longer closes.
pub async fn reopen(pass: &Pass, home: &Home) -> Result<()> {
    let closed = home.notes(NoteKind::Closed, |_| true).await?;
    for (subject, folder) in home.own.folders.iter().filter(|(_, it)| it.inherits != Some(false)) {
        let key = pass.key(NoteKind::Closed, &folder.id);
        if !closed.contains_key(&key) || home.state_of(&folder.id) != Some(FolderState::Settled) {
            continue;
        }
        let open = async {
            if let Some(shared) = clear(pass, home, pass.key(NoteKind::Folder, &folder.id)).await?.here.shared
            {
                home.take(ImportStep::Close(shared, false)).await?;
            }
            home.mark(key, false).await
        };
        if !pass.applies() || pass.tolerate(subject, open.await)?.is_some() {
            pass.count(Count::Shared, subject, "it is closed to the members of the folder above");
        }
    }
    Ok(())
}
