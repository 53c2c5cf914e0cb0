//! State machine for uploading one file: facts in, steps out.
//!
//! Owns: choosing inline or chunked storage, the manifest and its receipts, detecting changes during the
//! read, and the commit with its precondition and size.
//! Knows nothing of: disks, servers, memory, concurrency. Pure and deterministic.
//!
//! ```text
//! inspect ────┬─ it is short ──────────────────────┬─ commit ── done
//!             └─ cut ─── (nodes) ──── recheck ─────┼─ done: nothing is new
//!                                                  └─ it changed: from the start
//! ```

#[cfg(test)]
mod tests;

use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::{ChunkRef, Content, Manifest, content_root};
use chunk::split::SplitRule;
use env::Metadata;
use proto::lookalikes::FileLook;
use proto::namespace::{Attributes, Done, Entry, Expect, NewContent, Op};
use proto::seal::Receipt;
use types::limits::{FILE_SIZE_MAX, INLINE_SIZE_MAX, LARGE_FILE_SIZE_MIN, MANIFEST_INLINE_COUNT_MAX};
use types::{ChunkId, Error, InodeId, Path, Result};

use super::chunks::ChunkList;
use super::cut::CutParams;
use super::decide::attributes;
use super::ends::{FileState, Uploaded};
use super::source::Inspection;
use super::store::StorePlan;
use super::tree_plan::TreePlan;
use crate::limits::UPLOAD_TRY_COUNT_MAX;
use crate::transfer::KnownFiles;

/// The result of a step.
#[derive(Debug)]
pub(super) enum UploadFact {
    /// Result of [`UploadStep::Inspect`].
    Inspected(Inspection),
    /// Repeated result of [`UploadStep::Cut`]: the next chunk, of `size` bytes.
    Cut { id: ChunkId, size: u32 },
    /// Final result of [`UploadStep::Cut`]: end of file.
    Ended,
    /// Result of [`UploadStep::Recheck`]: the current metadata at the file's path.
    Rechecked(Metadata),
    /// Result of [`UploadStep::StoreChunk`] and [`UploadStep::StoreNode`], in request order.
    Stored { id: ChunkId, receipt: Receipt },
    /// Result of [`UploadStep::Commit`]; every commit of a file should have a version.
    Committed(Done),
    /// Result of [`UploadStep::Commit`]: a GC cycle has invalidated the receipts.
    Outdated,
}

/// What to do next.
#[derive(Debug)]
pub(super) enum UploadStep {
    /// Open and stat the file, and read it if it is small.
    Inspect,
    /// Start reading and chunking the file.
    Cut(CutParams),
    /// Store the chunk that was just cut. Do not wait for it.
    StoreChunk(StorePlan),
    /// The chunk repeats the previous one and shares its receipt.
    RepeatChunk,
    /// Store these bytes as a manifest node.
    StoreNode(StorePlan, Bytes),
    /// Check whether the file changed while it was read.
    Recheck,
    /// Wait for an operation in flight.
    Wait,
    /// Make the version, or its new attributes, visible; `weight` is the approximate size of `op` in bytes.
    Commit { op: Box<Op>, weight: usize },
    /// The upload is complete. `inline_size` bytes were stored inline rather than in chunks.
    Done { uploaded: Uploaded, inline_size: u64 },
}

/// Progress of an upload. `before` is the file's metadata at the start of this attempt.
enum UploadState {
    New,
    Beginning,
    Cutting {
        before: Metadata,
        list: ChunkList,
    },
    StoringTree {
        before: Metadata,
        size: u64,
        tree: TreePlan,
    },
    Rechecking {
        before: Metadata,
        manifest: Manifest,
        receipts: Vec<Receipt>,
    },
    Committing {
        size: u64,
        inline_size: u64,
        /// False if only attributes change.
        is_version: bool,
    },
    /// Finished or failed: no further facts are expected.
    Finished,
}

/// Options for uploading one file.
#[derive(Clone, Debug, Default)]
pub(super) struct FileOptions {
    /// Attributes beyond those from the file system. With `None`, a file with unchanged content also keeps
    /// its stored attributes.
    pub kept: Option<Attributes>,
    /// Upload a growing file up to its size when opened.
    pub allow_growing: bool,
    /// Learns what the file was found to hold.
    pub known: Arc<KnownFiles>,
}

/// The upload of one file.
pub(super) struct UploadPlan<'a> {
    target: &'a Path,
    /// The target state that the caller observed.
    seen: &'a FileState,
    file_options: FileOptions,
    tries_left: usize,
    /// Hash of the previous read of a file that misreports its size, as many in /sys do.
    misreported_hash: Option<ChunkId>,
    state: UploadState,
}

impl<'a> UploadPlan<'a> {
    /// A plan that stores a file at `target`, where the caller saw `seen`.
    pub(super) fn new(target: &'a Path, seen: &'a FileState, file_options: FileOptions) -> Self {
        Self {
            target,
            seen,
            file_options,
            tries_left: UPLOAD_TRY_COUNT_MAX,
            misreported_hash: None,
            state: UploadState::New,
        }
    }

    /// Size of the file being replaced.
    pub(super) fn replaced_size(&self) -> u64 {
        self.seen.entry().map_or(0, |entry| entry.size)
    }

    /// The file being replaced, if it is large enough to have chunks.
    pub(super) fn replaced_chunks(&self) -> Option<InodeId> {
        self.seen.entry().filter(|entry| entry.size > INLINE_SIZE_MAX as u64).map(|entry| entry.inode)
    }

    /// The size and time of the file that is being cut.
    pub(super) fn look(&self) -> Option<FileLook> {
        let UploadState::Cutting { before, .. } = &self.state else { return None };
        Some(FileLook { size: before.size, modified: before.modified.millis() })
    }

    /// The target, unless the file replaces another.
    pub(super) fn new_path(&self) -> Option<&Path> {
        self.seen.entry().is_none().then_some(self.target)
    }

    /// The first step.
    pub(super) fn begin(&mut self) -> UploadStep {
        assert!(matches!(self.state, UploadState::New), "an upload begins once");
        self.inspect()
    }

    /// Takes a fact and returns the next step. An error ends the upload without a commit; a retry finds the
    /// stored chunks by pinning. Panics on an unexpected fact.
    pub(super) fn step(&mut self, fact: UploadFact) -> Result<UploadStep> {
        match (std::mem::replace(&mut self.state, UploadState::Finished), fact) {
            (UploadState::Beginning, UploadFact::Inspected(inspection)) => self.choose_form(inspection),
            (UploadState::Cutting { before, mut list }, UploadFact::Cut { id, size }) => {
                let is_new = list.cut(ChunkRef { id, size });
                self.state = UploadState::Cutting { before, list };
                Ok(if is_new {
                    UploadStep::StoreChunk(StorePlan::chunk(id))
                } else {
                    UploadStep::RepeatChunk
                })
            }
            (UploadState::Cutting { before, mut list }, UploadFact::Stored { id, receipt }) => {
                list.stored(id, receipt);
                self.after_chunk(before, list)
            }
            (UploadState::Cutting { before, mut list }, UploadFact::Ended) => {
                list.end();
                self.after_chunk(before, list)
            }
            (UploadState::StoringTree { before, size, mut tree }, UploadFact::Stored { id, receipt }) => {
                tree.stored(id, receipt);
                self.after_node(before, size, tree)
            }
            (UploadState::Rechecking { before, manifest, receipts }, UploadFact::Rechecked(after)) => {
                self.check_unchanged((before, after), manifest, receipts)
            }
            (UploadState::Committing { size, inline_size, is_version }, UploadFact::Committed(done)) => {
                let version =
                    done.version.ok_or_else(|| Error::internal("a commit answered without a version"))?;
                let uploaded = Uploaded { version, size, seq: is_version.then_some(done.seq) };
                Ok(UploadStep::Done { uploaded, inline_size })
            }
            // Most chunks still exist, so the retry only pins them.
            (UploadState::Committing { .. }, UploadFact::Outdated) => self.start_over(),
            (_, fact) => panic!("upload to {}: unexpected {fact:?}", self.target),
        }
    }

    fn inspect(&mut self) -> UploadStep {
        self.state = UploadState::Beginning;
        UploadStep::Inspect
    }

    /// Small files are stored inline in the commit.
    fn choose_form(&mut self, inspection: Inspection) -> Result<UploadStep> {
        let Inspection { before, short } = inspection;
        if before.size > FILE_SIZE_MAX {
            return Err(Error::invalid("it exceeds the maximum file size"));
        }
        if let Some((bytes, after)) = short {
            return self.check_unchanged((before, after), Manifest::inline(bytes), Vec::new());
        }
        let params = CutParams {
            rule: SplitRule::for_size(before.size),
            size: before.size,
            end: self.reading_end(before.size),
        };
        self.state = UploadState::Cutting { before, list: ChunkList::default() };
        Ok(UploadStep::Cut(params))
    }

    /// Bounds the read of a fast-growing file: one byte past its size proves that it changed. Files that
    /// report size 0, as in /proc, are short anyway.
    fn reading_end(&self, size: u64) -> u64 {
        match size {
            0 => LARGE_FILE_SIZE_MIN,
            size if self.file_options.allow_growing => size,
            size => size + 1,
        }
    }

    /// Once all chunks are stored, builds the manifest: a list for few chunks, a tree for many.
    fn after_chunk(&mut self, before: Metadata, list: ChunkList) -> Result<UploadStep> {
        if !list.is_complete() {
            self.state = UploadState::Cutting { before, list };
            return Ok(UploadStep::Wait);
        }
        let size = list.size();
        let (chunks, receipts) = list.into_parts();
        if chunks.len() > MANIFEST_INLINE_COUNT_MAX {
            return self.after_node(before, size, TreePlan::new(&chunks, receipts));
        }
        let manifest = self.manifest(&before, size, Content::Chunks(chunks));
        Ok(self.recheck(before, manifest, receipts))
    }

    /// Stores nodes one at a time. The root's receipt covers the whole tree.
    fn after_node(&mut self, before: Metadata, size: u64, mut tree: TreePlan) -> Result<UploadStep> {
        if let Some((node, bytes)) = tree.next_node()? {
            self.state = UploadState::StoringTree { before, size, tree };
            return Ok(UploadStep::StoreNode(node, bytes));
        }
        let (content, receipt) = tree.into_root();
        let manifest = self.manifest(&before, size, content);
        Ok(self.recheck(before, manifest, vec![receipt]))
    }

    fn manifest(&self, before: &Metadata, size: u64, content: Content) -> Manifest {
        Manifest { size, rule: SplitRule::for_size(before.size).id, content }
    }

    fn recheck(&mut self, before: Metadata, manifest: Manifest, receipts: Vec<Receipt>) -> UploadStep {
        self.state = UploadState::Rechecking { before, manifest, receipts };
        UploadStep::Recheck
    }

    /// The content read is consistent only if the file is unchanged since before the read, or has only grown.
    fn check_unchanged(
        &mut self,
        (before, after): (Metadata, Metadata),
        manifest: Manifest,
        receipts: Vec<Receipt>,
    ) -> Result<UploadStep> {
        let size = manifest.size;
        let is_same = (before.device, before.stamp.1) == (after.device, after.stamp.1);
        let is_unchanged = is_same && (before.stamp, before.size) == (after.stamp, after.size);
        let has_grown = is_same && before.size <= size && size <= after.size;
        if (is_unchanged && size == before.size) || (has_grown && self.file_options.allow_growing) {
            return Ok(self.commit_version(before, manifest, receipts));
        }
        // If the size is misreported, accept the content once two complete reads agree.
        let misreported_hash = (is_unchanged && size < LARGE_FILE_SIZE_MIN).then(|| content_root(&manifest));
        if misreported_hash.is_some() && misreported_hash == self.misreported_hash {
            return Ok(self.commit_version(before, manifest, receipts));
        }
        self.misreported_hash = misreported_hash;
        self.start_over()
    }

    fn start_over(&mut self) -> Result<UploadStep> {
        self.tries_left -= 1;
        if self.tries_left == 0 {
            return Err(Error::conflict(
                "it keeps changing while being read: try again when its writer is done, or store its current \
                 content with --allow-growing",
            ));
        }
        Ok(self.inspect())
    }

    fn commit_version(&mut self, before: Metadata, manifest: Manifest, receipts: Vec<Receipt>) -> UploadStep {
        let (size, inline_size) = (manifest.size, inline_size(&manifest));
        self.file_options.known.learn(&before, &content_root(&manifest));
        let attributes =
            attributes(&before, self.file_options.kept.as_ref().unwrap_or(&Attributes::default()));
        if let Some(entry) = self.seen.entry().filter(|entry| is_content_of(&manifest, entry)) {
            if self.file_options.kept.is_none() || entry.attributes == attributes {
                let uploaded = Uploaded { version: entry.version, size, seq: None };
                return UploadStep::Done { uploaded, inline_size };
            }
            let op = Op::SetAttributes { path: self.target.clone(), expect: expect(self.seen), attributes };
            self.state = UploadState::Committing { size, inline_size, is_version: false };
            return UploadStep::Commit { op: Box::new(op), weight: self.target.to_string().len() };
        }
        let (op, weight) = commit_op(self.target, self.seen, manifest, receipts, attributes);
        self.state = UploadState::Committing { size, inline_size, is_version: true };
        UploadStep::Commit { op: Box::new(op), weight }
    }
}

/// Whether a small file has exactly these bytes, determined by chunking and hashing them locally.
pub fn has_bytes(entry: &Entry, bytes: Bytes) -> bool {
    let size = bytes.len() as u64;
    let rule = SplitRule::for_size(size);
    let chunk = |bytes: Bytes| ChunkRef { id: chunk::chunk_id(&bytes), size: bytes.len() as u32 };
    let content = Content::Chunks(rule.split(bytes).map(chunk).collect());
    is_content_of(&Manifest { size, rule: rule.id, content }, entry)
}

/// Whether an entry has this content already.
pub(super) fn is_content_of(manifest: &Manifest, entry: &Entry) -> bool {
    entry.content_root == content_root(manifest) && entry.size == manifest.size
}

/// Builds the commit operation and estimates its size.
pub(super) fn commit_op(
    target: &Path,
    seen: &FileState,
    manifest: Manifest,
    receipts: Vec<Receipt>,
    attributes: Attributes,
) -> (Op, usize) {
    let weight = receipts.len() * (size_of::<ChunkRef>() + size_of::<Receipt>())
        + target.to_string().len()
        + inline_size(&manifest) as usize;
    let (path, content) = (target.clone(), NewContent::File { manifest, receipts });
    (Op::CommitVersion { path, expect: expect(seen), content, attributes }, weight)
}

/// The commit's precondition (I-CAS).
pub(super) fn expect(seen: &FileState) -> Expect {
    match seen {
        FileState::Absent => Expect::Absent,
        FileState::Present(entry) => Expect::Version(entry.inode, entry.version),
    }
}

fn inline_size(manifest: &Manifest) -> u64 {
    match &manifest.content {
        Content::Inline(bytes) => bytes.len() as u64,
        Content::Chunks(_) | Content::Tree { .. } | Content::Sealed { .. } => 0,
    }
}
