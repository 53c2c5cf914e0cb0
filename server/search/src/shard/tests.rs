//! An index from before a column was added.

use chunk::sealed::SealKey;
use proto::keys::Keys;
use proto::search::FileCategory;
use tantivy::doc;
use types::{KeyId, TenantId};

use super::*;
use crate::contents::{CONTENTS, content_term};
use crate::directory::Storage;
use crate::names::NAMES;
use crate::pictures::{DateColumn, unexamined};
use crate::vault::Vault;

#[test]
fn an_index_without_dates_keeps_its_text_and_names_the_pictures_to_read_again() {
    let (tenant, vault) = (TenantId::FIRST, Vault::new(&env::Random::seeded(1)));
    let keys = vec![SealKey { tenant, id: KeyId(1), secret: [1; 32] }];
    vault.set_keys(Keys { version: 1, keys, destroyed: Vec::new() });
    let storage = Arc::new(Storage::new(Arc::new(env::disk::SimDisk::new(1)), vault, "/".into()));
    let open = |name: &str, schema: &Schema| {
        Shard::open(SealedDirectory::new(storage.clone(), tenant, name.into()), schema.clone())
    };
    let add = |shard: &Shard, doc: TantivyDocument| {
        shard.commit(|writer| writer.add_document(doc).map(drop)).unwrap()
    };

    let mut old_schema = Schema::builder();
    for (_, field) in CONTENTS.schema.fields().filter(|(field, _)| *field != CONTENTS.taken) {
        old_schema.add_field(field.clone());
    }
    let old = open("/contents", &old_schema.build()).unwrap();
    let names = open("/names", &NAMES.schema).unwrap();
    for (key, category) in
        [(1u64, FileCategory::Document), (3, FileCategory::Image), (5, FileCategory::Video)]
    {
        add(&old, doc!(CONTENTS.content => key, CONTENTS.words => "lighthouse"));
        add(&names, doc!(NAMES.content => key, NAMES.category => category as u64));
    }
    old.close_writer().unwrap();
    drop(old);

    let contents = open("/contents", &CONTENTS.schema).unwrap();
    let undated = || Vec::from_iter(unexamined(&names.searcher(), &contents.searcher()).unwrap());
    assert_eq!(undated(), [3, 5]);
    let remove = |writer: &IndexWriter| {
        writer.delete_term(content_term(3));
        Ok(())
    };
    contents.commit(remove).unwrap();
    // Enough commits to merge old segments with new ones.
    for key in [3].into_iter().chain(100..100 + 2 * MERGE_FACTOR as u64) {
        add(&contents, doc!(CONTENTS.content => key, CONTENTS.taken => DateColumn::new(None).0));
    }
    contents.close_writer().unwrap();
    assert!(contents.searcher().segment_readers().len() <= MERGE_FACTOR);
    assert_eq!(undated(), [5]);
    let word = Term::from_field_text(CONTENTS.words, "lighthouse");
    assert_eq!(with_term(&contents.searcher(), &word, 9).unwrap().len(), 2);

    assert!(open("/names", &CONTENTS.schema).is_err(), "any other difference means a rebuild");
}
