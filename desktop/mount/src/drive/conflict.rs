//! Settles an edit of a file that was also edited elsewhere, by the same rules as sync.

use std::sync::Arc;

use chunk::manifest::content_root;
use client::conflicts::record_ops;
use client::{Namespace, StoredFile};
use env::OpenMode;
use proto::files::FileRef;
use proto::namespace::{Attributes, Expect, Mode, NewContent, Op};
use rules::limits::MERGE_SIZE_MAX;
use rules::merge::{Lineage, Merge, mark_merged};
use rules::refusal::outcome;
use types::{Result, VersionId};

use super::MountedDrive;
use crate::inode::{Ino, StoredVersion};
use crate::overlay::LostEdit;

impl MountedDrive {
    /// Shows the cluster's version once nothing of this one would be lost.
    pub(super) async fn settle_conflict(self: &Arc<Self>, ino: Ino, edit: LostEdit) -> Result<()> {
        let (namespace, link) = (self.namespace(edit.volume).await?, self.origin.connection().await?);
        let mut history =
            namespace.list_file_versions(&FileRef::Inode(edit.theirs.inode), None).await?.versions;
        history.retain(|version| version.id <= edit.theirs.version);
        let (git, size) =
            self.with(|overlay| (overlay.git_place(ino), overlay.get(ino).map_or(0, |inode| inode.size())));
        let merge = Merge::of(&edit.path.to_string(), git.as_ref().map(|(_, path)| path.role), true);
        let (volume, stamp) = (edit.volume, edit.stamp);
        match (Lineage::of(&history, edit.base, Some(content_root(&edit.content.0))), merge) {
            (Lineage::Outdated, _) => {}
            (_, Some(Merge::Theirs)) => {
                if let Some((dir, path)) = git.filter(|(_, path)| path.role.is_tip()) {
                    let theirs = self.reader.read(edit.theirs, 0..MERGE_SIZE_MAX, false).await?;
                    self.keep_tip(dir, &path.inner, &theirs, &link.0.device).await?;
                }
            }
            (Lineage::Forked(ancestor), merge) => {
                let merged = match merge.filter(|_| size.max(edit.theirs.size) <= MERGE_SIZE_MAX) {
                    Some(merge) => self.merge(ino, &edit, merge, ancestor).await?,
                    None => None,
                };
                let is_merged = merged.is_some();
                let ops = match merged {
                    Some(bytes) => {
                        self.merge_ops(edit, self.store_bytes(&namespace, bytes).await?, &link.0.device)
                    }
                    None => {
                        let (manifest, receipts) = edit.content;
                        record_ops(
                            edit.theirs.inode,
                            &edit.path,
                            &link.0.device,
                            manifest,
                            receipts,
                            edit.attributes,
                        )?
                    }
                };
                outcome(namespace.apply_all(Mode::Atomic, ops).await?)?;
                if is_merged {
                    self.catch_up(volume).await?;
                } else {
                    let path = self.with(|overlay| overlay.describe(ino));
                    tracing::warn!("{path} was also changed elsewhere: see `cloudsync sync conflicts`");
                }
            }
        }
        self.change(|overlay| overlay.conflict_recorded(ino, stamp));
        Ok(())
    }

    /// Uploads content that is in no file.
    pub(super) async fn store_bytes(
        self: &Arc<Self>,
        namespace: &Arc<Namespace>,
        bytes: Vec<u8>,
    ) -> Result<StoredFile> {
        let (id, size) = (self.with(|overlay| overlay.new_spool_id()), bytes.len() as u64);
        let write = move |drive: &Self| {
            let file = drive.state.open_spool(id, OpenMode::CreateNew)?;
            drive.state.remove_spool(id);
            file.write_at(&[&bytes], 0).map(|()| file)
        };
        let file = self.on_disk(write).await?;
        self.origin.connection().await?.1.store(namespace, file, size, None).await
    }

    async fn merge(
        self: &Arc<Self>,
        ino: Ino,
        edit: &LostEdit,
        merge: Merge,
        ancestor: Option<(VersionId, u64)>,
    ) -> Result<Option<Vec<u8>>> {
        let whole = |version| self.reader.read(version, 0..MERGE_SIZE_MAX, false);
        let base = match ancestor.zip(edit.base) {
            Some(((version, size), root)) => {
                Some(whole(StoredVersion { version, size, root, ..edit.theirs }).await?)
            }
            None => None,
        };
        let (mine, theirs) = (self.read(ino, 0, MERGE_SIZE_MAX as u32).await?, whole(edit.theirs).await?);
        if !self.is_untouched(ino, edit.stamp) {
            return Err(types::Error::conflict("it keeps changing"));
        }
        env::task::blocking(move || Ok(merge.apply(base.as_deref(), &mine, &theirs))).await
    }

    /// The edit and then the merge, so that both sides stay in the history.
    fn merge_ops(&self, edit: LostEdit, merged: StoredFile, device: &str) -> Vec<Op> {
        let StoredVersion { inode, version, .. } = edit.theirs;
        let mut now = Attributes { modified: self.env.clock.wall().into(), ..edit.attributes.clone() };
        mark_merged(&mut now, version.next().next(), device);
        let commit = |(manifest, receipts), after, attributes| Op::CommitVersion {
            path: edit.path.clone(),
            expect: Expect::Version(inode, after),
            content: NewContent::File { manifest, receipts },
            attributes,
        };
        vec![
            commit(edit.content, version, edit.attributes),
            commit((merged.manifest, merged.receipts), version.next(), now),
        ]
    }
}
