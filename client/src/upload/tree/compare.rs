//! Finds out whether a source file that looks like its target has the target's content.

use std::path::Path as LocalPath;

use env::Metadata;
use proto::namespace::{Entry, Kind};

use crate::transfer::{KnownFiles, is_same_mtime};
use crate::upload::Uploader;
use crate::upload::cut::root_of_file;

impl Uploader {
    /// Reads the file unless it is known. One that is unreadable or changing counts as different: its upload says why.
    pub(super) async fn is_stored(
        &self,
        known: &KnownFiles,
        (source, found): (&LocalPath, Metadata),
        stored: &Entry,
    ) -> bool {
        let looks_equal =
            found.size == stored.size && is_same_mtime(found.modified, stored.attributes.modified);
        found.is_file()
            && stored.kind == Kind::File
            && looks_equal
            && (known.has(&found, &stored.content_root)
                || Box::pin(self.read_and_compare(known, (source, found), stored)).await)
    }

    async fn read_and_compare(
        &self,
        known: &KnownFiles,
        (source, found): (&LocalPath, Metadata),
        stored: &Entry,
    ) -> bool {
        let (source, _file_permit) = (source.to_owned(), self.file_permit().await);
        let read = self.cluster.env.disk.submit(move |disk| root_of_file(disk, &source)).await;
        let is_same = read.is_ok_and(|(root, after)| root == stored.content_root && after == found);
        if is_same {
            known.learn(&found, &stored.content_root);
        }
        is_same
    }
}
