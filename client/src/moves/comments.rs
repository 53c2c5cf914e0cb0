//! Takes a file's comments along to its copy, and keeps a move from leaving live edits behind.

use proto::comments::{ChangeComment, Comment, CommentBody, CommentChange, CommentProof, ListComments};
use proto::files::FindFile;
use proto::namespace::{Entry, Kind};
use proto::quotas::FetchQuota;
use types::ErrorKind;
use types::{Error, InodeId, Path, Result};

use super::cargo::or_none;
use crate::limits::TYPING_ROOM_SIZE;
use crate::namespace::Namespace;

/// The comments of one version of a file.
#[derive(Debug, Default)]
pub struct FileComments(Vec<(Comment<CommentBody>, CommentProof)>);

impl FileComments {
    /// `Conflict` if a copy of that version would lack edits.
    pub async fn read_unless_edited(volume: &Namespace, path: &Path, entry: &Entry) -> Result<Self> {
        if entry.kind != Kind::File {
            return Ok(Self::default());
        }
        let file = FindFile { inode: entry.inode, hint: volume.id() };
        match volume.cluster().ask(file.inode.slot(), &ListComments(file)).await {
            Ok(list) if list.is_being_edited || list.access.entry.version != entry.version => {
                let room = volume
                    .cluster()
                    .ask(file.inode.slot(), &FetchQuota { namespace: volume.id(), wanted: 0 })
                    .await;
                let remedy =
                    match room.is_ok_and(|left| left.bytes.is_some_and(|bytes| bytes < TYPING_ROOM_SIZE)) {
                        true => "the edits may be waiting for room, so free some of its owner's quota",
                        false => "move it again when the typing has stopped",
                    };
                Err(Error::conflict(format!("{path} is being edited, and was not moved: {remedy}"))
                    .because(types::reason::being_edited(&path)))
            }
            Ok(list) => Ok(Self(list.comments)),
            // A link's visitor sees none, and a file that is gone has none.
            Err(e) if matches!(e.kind(), ErrorKind::Denied | ErrorKind::NotFound) => Ok(Self::default()),
            Err(e) => Err(e),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds them to the copy, if the caller may edit it.
    pub async fn add_to(self, volume: &Namespace, inode: InodeId) -> Result<()> {
        let file = FindFile { inode, hint: volume.id() };
        for (comment, proof) in self.0 {
            let (id, change) = (comment.id, CommentChange::Adopt(Box::new(comment), proof));
            or_none(volume.cluster().ask(inode.slot(), &ChangeComment { file, id, change }).await)?;
        }
        Ok(())
    }
}
