//! Closes a folder to the members of those above it, and opens it again, as the source does. In a directory, its mode says so.

use types::Result;

use crate::exposure::{clear, is_closed};
use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::Notes;
use crate::pass::Pass;
use crate::placing::{FolderState, Item};
use crate::record::Folder;
use crate::report::{Count, FindingKind};

/// Returns `false` for a folder that was opened here, and so has readers whom the source keeps out.
pub async fn close(item: &Item<'_>, folder: &Folder, closed: &Notes) -> Result<bool> {
    let Item { pass, home, subject, .. } = *item;
    let has_members = if pass.source.is_directory() { has_members(item) } else { folder.parent.is_some() };
    if folder.inherits != Some(false) || !has_members {
        return Ok(true);
    }
    let _alone = home.moving.lock().await;
    let Some(here) = home.locate(item.key).await? else { return Ok(true) };
    let key = pass.key(NoteKind::Closed, &folder.id);
    let is_noted = closed.contains_key(&key);
    if !is_closed(pass, here.shared).await? {
        if is_noted && here.shared.is_some() {
            let text = "it was opened here to the members of the folders above: while they see it, it gets no new content";
            let advice = if pass.source.is_directory() { " without --open" } else { "" };
            pass.keep(subject, &format!("{text}{advice}"));
            return Ok(home.is_private(here.namespace));
        }
        pass.lacks(subject, "it is open to the members of the folder above");
        if pass.applies() {
            home.set_closed(&here, true).await?;
        }
    }
    if pass.applies() && !is_noted {
        home.mark(key, true).await?;
    }
    Ok(true)
}

/// Whether a directory's folder would inherit any. One that has become a team folder has only its own.
fn has_members(item: &Item<'_>) -> bool {
    let here = item.known.as_ref().and_then(|it| it.here.as_ref());
    item.is_among_members() && here.is_none_or(|here| here.shared != Some(here.namespace))
}

/// Names a directory's private folder: in every pass while it is closed, and otherwise when it arrives.
pub fn name_private(item: &Item<'_>, folder: &Folder) {
    let Some(mode) = folder.mode.filter(|_| folder.inherits == Some(false) && !item.pass.verifies()) else {
        return;
    };
    let outcome = match has_members(item) {
        true => "so it is closed here: give it members, or name it with --open",
        false if item.known.is_none() => "and sharing a folder above it would open it",
        false => return,
    };
    let text = format!("it is private in the source (mode {:o}), {outcome}", mode & 0o777);
    item.pass.note(FindingKind::Adapted, item.subject, &text);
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
            let target = pass.key(NoteKind::Folder, &folder.id);
            let shared = home.locate(target).await?.and_then(|here| here.shared);
            if is_closed(pass, shared).await? {
                home.set_closed(&clear(pass, home, target).await?.here, false).await?;
            }
            home.mark(key, false).await
        };
        if !pass.applies() || pass.tolerate(subject, open.await)?.is_some() {
            pass.count(Count::Shared, subject, "it is closed to the members of the folder above");
        }
    }
    Ok(())
}
