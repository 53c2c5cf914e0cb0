//! Hands scans and photos to OCR, a few at a time and newest first. The content index records which are left.

use env::task::blocking;
use types::Result;

use super::BucketFollower;
use crate::bucket::Shards;
use crate::contents::{CONTENTS, OcrColumn};
use crate::limits::SCAN_BATCH_COUNT;
use crate::names::{NameRecord, with_content};
use crate::shard::OpenColumns;
use crate::source::SourceFile;

impl BucketFollower {
    /// Queues the next batch once the last one is committed.
    pub(super) async fn queue_scans(&self, shards: &Shards) -> Result<()> {
        let is_due = {
            let state = self.bucket.state();
            state.may_have_scans && state.recognizing.is_empty()
        };
        if !is_due {
            return Ok(());
        }
        let (shards, tenant, deriver) = (shards.clone(), self.bucket.id.tenant, &self.context.jobs.deriver);
        let done = deriver.can_recognize().then(|| OcrColumn::done(&deriver.cache.ocr_languages));
        let next = move || {
            let (names, contents, mut files) =
                (shards.names.searcher(), shards.contents.searcher(), Vec::new());
            let mut left = 0;
            // Small segments are the recent ones, and come last.
            for segment in contents.segment_readers().iter().rev().filter(|_| done.is_some()) {
                let values = OpenColumns::default().of(segment, [CONTENTS.ocr, CONTENTS.content])?;
                for doc in (0..segment.max_doc()).rev().filter(|doc| !segment.is_deleted(*doc)) {
                    let [state, key] = values(doc);
                    if OcrColumn(state) == OcrColumn::NEEDLESS || Some(OcrColumn(state)) == done {
                        continue;
                    } else if files.len() == SCAN_BATCH_COUNT {
                        left += 1;
                    } else if let Some(address) = with_content(&names, key, 1)?.pop() {
                        files.extend(NameRecord::load(&names, address)?.source(tenant));
                    }
                }
            }
            // A receipt need not wait for a book.
            files.sort_by_key(|file: &SourceFile| file.size);
            Ok((files, left))
        };
        let (files, left) = blocking(next).await?;
        self.bucket.state().scans_left = left;
        self.context.jobs.recognize(&self.bucket, files);
        Ok(())
    }
}
