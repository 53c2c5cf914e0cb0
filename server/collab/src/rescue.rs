//! Takes in edits that cannot be sent as updates, because the document has another generation or no socket gets through.

use client::Namespace;
use types::{ErrorCode, ErrorKind, InodeId, Result};

use crate::checkpoint::combine;
use crate::limits::RESCUE_ATTEMPT_COUNT;
use crate::rooms::Rooms;
use crate::store::DocumentStore;
use crate::text_file::TextFile;

/// What became of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rescued {
    /// The file has its changes.
    Merged,
    /// It is in the conflict list.
    Conflict,
}

/// Saves the changes from `base` to `text` like any save from outside. `namespace` holds the file, and is a handle with
/// the permissions of `author`, who may edit it.
pub async fn rescue(
    rooms: &Rooms,
    (namespace, author): (&Namespace, &str),
    file: InodeId,
    (base, text): (&str, &str),
) -> Result<Rescued> {
    let store = rooms.store();
    for attempt in 1.. {
        let opened = store.open(file, namespace.id()).await?;
        let current = store.read_file(&opened).await?.and_then(|bytes| TextFile::decode(&bytes));
        let name = opened.path.names().last().map_or("", |name| name.as_str());
        let merged =
            current.as_ref().and_then(|current| Some((current, combine(name, base, text, &current.text)?)));
        let Some((current, merged)) = merged.filter(|_| attempt <= RESCUE_ATTEMPT_COUNT) else {
            return store
                .add_conflict(&opened, author, current.unwrap_or_default().encode(text))
                .await
                .map(|()| Rescued::Conflict);
        };
        if merged == current.text {
            break;
        }
        let content = store.put(opened.namespace, current.encode(&merged)).await?;
        match namespace
            .apply(DocumentStore::commit_op(&opened, content, store.next_attributes(&opened)), 0)
            .await
        {
            Err(e) if e.kind() == ErrorKind::Conflict && e.code() != Some(ErrorCode::NoRoom) => {}
            done => return done.map(|_| Rescued::Merged),
        }
    }
    Ok(Rescued::Merged)
}
