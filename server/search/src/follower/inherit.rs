//! Keeps a folder's files searchable when it is shared, by taking over what the bucket has read already.

use std::collections::BTreeMap;

use extract::{FileText, Task};
use proto::search::THUMBNAIL_SIZES;
use types::limits::INLINE_SIZE_MAX;
use types::{Result, TextGap};

use crate::bucket::Shards;
use crate::cache::DerivedCache;
use crate::contents::{CONTENTS, ContentRecord, DateColumn, Findings, OcrColumn, document};
use crate::shard::{OpenColumns, for_each_value};
use crate::source::{REVISION, SourceFile};

/// Indexes the files whose content is indexed in another namespace, without reading them again.
pub fn take_over_texts(shards: &Shards, cache: &DerivedCache, files: Vec<SourceFile>) -> Result<()> {
    if files.is_empty() {
        return Ok(());
    }
    let contents = shards.contents.searcher();
    let mut known = BTreeMap::from_iter(files.iter().map(|file| (file.content().short(), None)));
    for_each_value(&contents, CONTENTS.cached, |address, content| {
        known.entry(content).and_modify(|found| *found = Some(address));
        Ok(())
    })?;
    let (mut wanted, columns) = (BTreeMap::new(), OpenColumns::default());
    for file in files {
        let key = file.content().within(file.namespace);
        if let Some(address) = known[&file.content().short()]
            && was_read(cache, &file)
            && ContentRecord::find(&contents, key)?.is_none()
        {
            let fields = [CONTENTS.taken, CONTENTS.gap, CONTENTS.ocr, CONTENTS.revision];
            let values = columns.row(&contents, address, fields)?;
            wanted.insert(key, (ContentRecord::load(&contents, address)?, values, file));
        }
    }
    if wanted.is_empty() {
        return Ok(());
    }
    shards.contents.commit(|writer| {
        for (record, [date, gap, ocr, revision], file) in wanted.into_values() {
            let text = record
                .is_whole_text
                .then_some(record.text)
                .or_else(|| cache.text(file.tenant, file.cache_key()));
            if let Some(text) = text.filter(|_| record.failure.is_none() && revision >= REVISION) {
                let text = FileText { text, gap: TextGap::from_number(gap) };
                let (placeholder, date, ocr) = (record.placeholder, DateColumn(date), OcrColumn(ocr));
                writer.add_document(document(
                    &file,
                    Findings { text, placeholder, date, ocr, failure: None },
                ))?;
            }
        }
        Ok(())
    })
}

/// Whether this very file has been read, and not only somebody else's copy. The smallest files leave nothing in the cache.
fn was_read(cache: &DerivedCache, file: &SourceFile) -> bool {
    let tasks = [Task::Text, Task::Recognize, Task::Thumbnail(THUMBNAIL_SIZES[0])];
    file.size <= INLINE_SIZE_MAX as u64 || tasks.into_iter().any(|task| cache.has(file.cache_key(), task))
}
