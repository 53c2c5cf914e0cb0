//! Keeps a folder's files searchable when it is shared, by taking over what the bucket has read already.

use std::collections::BTreeMap;

use extract::Task;
use types::Result;

use crate::bucket::Shards;
use crate::cache::{Derived, DerivedCache};
use crate::contents::{CONTENTS, ContentRecord, document};
use crate::pictures::DateColumn;
use crate::shard::{column, for_each_value};
use crate::source::SourceFile;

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
    let mut wanted = BTreeMap::new();
    for file in files {
        let key = file.content().within(file.namespace);
        if let Some(address) = known[&file.content().short()]
            && ContentRecord::find(&contents, key)?.is_none()
        {
            let date = column(contents.segment_reader(address.segment_ord), CONTENTS.taken)?(address.doc_id);
            wanted.insert(key, (ContentRecord::load(&contents, address)?, DateColumn(date), file));
        }
    }
    if wanted.is_empty() {
        return Ok(());
    }
    shards.contents.commit(|writer| {
        for (record, date, file) in wanted.into_values().filter(|(record, ..)| record.failure.is_none()) {
            let cached = || match cache.get(file.tenant, file.content(), Task::Text) {
                Some(Derived::Text(text)) => Some(text),
                _ => None,
            };
            if let Some(text) = record.is_whole_text.then_some(record.text).or_else(cached) {
                writer.add_document(document(&file, &text, record.placeholder, date, None))?;
            }
        }
        Ok(())
    })
}
