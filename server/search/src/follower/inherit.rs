//! Keeps a folder's files searchable when it is shared, by taking over what the bucket has read already.

use std::collections::BTreeMap;

use extract::FileText;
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
                .or_else(|| cache.text(file.tenant, file.content()));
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
