//! An index from before a column was added.

use chunk::sealed::SealKey;
use proto::keys::Keys;
use tantivy::doc;
use types::{InodeId, KeyId, NamespaceId, Seq, TenantId};

use super::*;
use crate::contents::{self, CONTENTS, content_term};
use crate::directory::Storage;
use crate::names::{NAMES, Position};
use crate::source::REVISION;
use crate::vault::Vault;

#[test]
fn an_earlier_index_keeps_its_text_and_names_what_to_read_again() {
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
    for (_, field) in CONTENTS.schema.fields().take_while(|(field, _)| *field != CONTENTS.taken) {
        old_schema.add_field(field.clone());
    }
    let old = open("/contents", &old_schema.build()).unwrap();
    let names = open("/names", &NAMES.schema).unwrap();
    for key in [3u64, 5] {
        add(&old, doc!(CONTENTS.content => key, CONTENTS.words => "lighthouse"));
    }
    let (at, [earlier, current]) = (Position::At(InodeId(1), Seq(9)), [1, 2].map(NamespaceId));
    add(&names, doc!(NAMES.is_position => 1u64, NAMES.stored => &proto::encode(&(earlier, at))[..]));
    add(&names, at.document(current));
    let positions = Vec::from_iter(Position::load_all(&names.searcher()).unwrap());
    assert_eq!(positions, [(earlier, Position::Listing(InodeId(1))), (current, at)]);
    old.close_writer().unwrap();
    drop(old);

    let contents = open("/contents", &CONTENTS.schema).unwrap();
    let outdated = || {
        let keys = contents::keys(&contents.searcher()).unwrap();
        Vec::from_iter(keys.into_iter().filter_map(|(key, is_outdated)| is_outdated.then_some(key)))
    };
    assert_eq!(outdated(), [3, 5]);
    let remove = |writer: &IndexWriter| {
        writer.delete_term(content_term(3));
        Ok(())
    };
    contents.commit(remove).unwrap();
    // Enough commits to merge old segments with new ones.
    for key in [3].into_iter().chain(100..100 + 2 * MERGE_FACTOR as u64) {
        add(&contents, doc!(CONTENTS.content => key, CONTENTS.revision => REVISION));
    }
    contents.close_writer().unwrap();
    assert!(contents.searcher().segment_readers().len() <= MERGE_FACTOR);
    assert_eq!(outdated(), [5]);
    let word = Term::from_field_text(CONTENTS.words, "lighthouse");
    assert_eq!(with_term(&contents.searcher(), &word, 9).unwrap().len(), 1);

    assert!(open("/names", &CONTENTS.schema).is_err(), "any other difference means a rebuild");
}
