//! Recognises a directory's file that came to the same folder from another path, as after a new mount or a copy of the
//! source. What its owner has done with it since must stand.

use proto::import::{ImportKey, ImportedItem, NoteSelection};
use types::{InodeId, Path, Result};

use crate::directory::destination_id;
use crate::home::Home;
use crate::keys::{Keys, NoteKind};
use crate::ledger::Known;
use crate::pass::Pass;
use crate::plan::{pending, place_of, place_stamp};
use crate::record::{File, Id};

/// Finds the other sources that went into this one's folder.
pub async fn find(pass: &Pass, home: &Home) -> Result<()> {
    let Some(into) = pass.source.destination() else { return Ok(()) };
    let (mut first, end, mut found) = (ImportKey([0; 20]), ImportKey([0xff; 20]), Vec::new());
    loop {
        let page = home.list(NoteSelection::Range(first, end)).await?;
        let Some(keys) = page.keys().next().copied().map(Keys::of_note) else { break };
        if keys != pass.keys && went_into(home, keys, into).await? {
            found.push(keys);
        }
        first = keys.end();
    }
    home.earlier.get_or_init(|| found);
    Ok(())
}

async fn went_into(home: &Home, keys: Keys, into: &Path) -> Result<bool> {
    let key = |depth: usize| keys.key(NoteKind::Folder, &destination_id(depth));
    let (names, mut parent) = (into.names(), InodeId(0));
    let notes = home.list(NoteSelection::Keys((0..=names.len()).map(key).collect())).await?;
    for (depth, name) in names.iter().enumerate() {
        match notes.get(&key(depth)) {
            Some(it) if it.note.place == place_stamp(parent, name.as_str()) => parent = InodeId(it.note.id),
            _ => return Ok(false),
        }
    }
    Ok(notes.len() == names.len())
}

fn sources(home: &Home) -> &[Keys] {
    home.earlier.get().map(Vec::as_slice).unwrap_or_default()
}

/// What those sources have brought under these ids.
pub async fn look_up(home: &Home, ids: Vec<&Id>) -> Result<Known> {
    let mut known = Known::new();
    if ids.is_empty() {
        return Ok(known);
    }
    for keys in sources(home) {
        let wanted = Vec::from_iter(ids.iter().map(|id| keys.key(NoteKind::File, id)));
        known.extend(home.list(NoteSelection::Entries(wanted)).await?);
    }
    Ok(known)
}

/// Whether one of them has brought a file like this, which was then changed, moved or deleted here.
pub fn was_changed(home: &Home, file: &File, known: &Known) -> bool {
    let is_changed = |ImportedItem { note, here, .. }: &ImportedItem| {
        pending(&file.versions, Some(note)).is_empty()
            && here.as_ref().is_none_or(|here| (here.version, place_of(here)) != (note.version, note.place))
    };
    sources(home).iter().filter_map(|keys| known.get(&keys.key(NoteKind::File, &file.id))).any(is_changed)
}
