//! An index from before a column was added, on a full disk, and with damaged files.

use chunk::sealed::SealKey;
use env::Disk;
use env::disk::SimDisk;
use proto::keys::Keys;
use tantivy::doc;
use types::{InodeId, KeyId, NamespaceId, Seq, TenantId};

use super::*;
use crate::contents::{self, CONTENTS, content_term};
use crate::directory::Storage;
use crate::limits::{FREE_SPACE_MIN, MERGE_FACTOR, SPACE_CHECK_SIZE};
use crate::names::{NAMES, Position};
use crate::source::REVISION;
use crate::vault::Vault;

fn directory(disk: &SimDisk, path: &str) -> SealedDirectory {
    let (tenant, vault) = (TenantId::FIRST, Vault::new(&env::Random::seeded(1)));
    let keys = vec![SealKey { tenant, id: KeyId(1), secret: [1; 32] }];
    vault.set_keys(Keys { version: 1, keys, destroyed: Vec::new() });
    SealedDirectory::new(
        Arc::new(Storage::new(Arc::new(disk.clone()), vault, "/search".into())),
        tenant,
        path.into(),
    )
}

fn add(shard: &Shard, doc: TantivyDocument) {
    shard.commit(|writer| writer.add_document(doc).map(drop)).unwrap();
}

#[test]
fn merges_leave_the_metadata_its_space() {
    let disk = SimDisk::new(1);
    let shard = Shard::open(directory(&disk, "/index"), CONTENTS.schema.clone()).unwrap();
    disk.set_capacity(FREE_SPACE_MIN);
    (0..MERGE_FACTOR as u64).for_each(|key| add(&shard, doc!(CONTENTS.content => key)));
    let mut output = shard.directory.open_write("merged.idx".as_ref()).unwrap();
    let written = std::io::Write::write_all(&mut output, &vec![0; SPACE_CHECK_SIZE as usize]);
    assert!(written.is_err(), "a merge in progress stops");
    shard.close_writer().unwrap();
    assert!(!disk.exists("/index/merged.idx".as_ref()), "its output goes without a commit");
    assert_eq!(shard.searcher().segment_readers().len(), MERGE_FACTOR, "no other has begun");

    disk.set_capacity(2 * FREE_SPACE_MIN);
    add(&shard, doc!(CONTENTS.content => 99u64));
    shard.close_writer().unwrap();
    assert!(shard.searcher().segment_readers().len() <= 2, "the merge may begin before the last commit");
}

#[test]
fn an_index_that_lacks_a_file_of_a_segment_is_not_opened() {
    let disk = SimDisk::new(1);
    let open = || Shard::open(directory(&disk, "/index"), CONTENTS.schema.clone());
    let shard = open().unwrap();
    add(&shard, doc!(CONTENTS.words => "lighthouse"));
    shard.close_writer().unwrap();
    for (name, _) in shard.snapshot().unwrap().files {
        let (path, aside) = (shard.directory.path.join(&name), PathBuf::from("/aside"));
        disk.rename(&path, &aside).unwrap();
        assert!(open().is_err(), "{name}");
        disk.rename(&aside, &path).unwrap();
    }
    assert!(open().is_ok());
}

#[test]
fn a_power_cut_keeps_every_commit() {
    for seed in env::testing::seeds(0..20) {
        let disk = SimDisk::new(seed);
        let open = |disk| Shard::open(directory(disk, "/search/index"), CONTENTS.schema.clone()).unwrap();
        let shard = open(&disk);
        (0..=seed).for_each(|key| add(&shard, doc!(CONTENTS.content => key)));
        shard.close_writer().unwrap();
        let restarted = disk.after_crash(&env::Random::seeded(seed));
        let shard = open(&restarted);
        add(&shard, doc!(CONTENTS.content => 99u64));
        assert_eq!(shard.searcher().num_docs(), seed + 2);
    }
}

#[test]
fn a_merge_does_not_hide_damage() {
    let disk = SimDisk::new(1);
    let open = || Shard::open(directory(&disk, "/index"), CONTENTS.schema.clone());
    let shard = open().unwrap();
    add(&shard, doc!(CONTENTS.stored => &b"a record"[..]));
    let (name, _) =
        shard.snapshot().unwrap().files.into_iter().find(|(name, _)| name.ends_with(".store")).unwrap();
    disk.flip_bit(&shard.directory.path.join(name), crate::vault::HEADER_SIZE as u64 + 6, 0);
    (1..MERGE_FACTOR as u64).for_each(|key| add(&shard, doc!(CONTENTS.content => key)));
    shard.close_writer().unwrap();
    assert_eq!(shard.searcher().segment_readers().len(), 1);
    assert!(shard.commit(|_| Ok(())).is_err() && shard.snapshot().is_err() && open().is_err());
}

#[test]
fn an_earlier_index_keeps_its_text_and_names_what_to_read_again() {
    let disk = SimDisk::new(1);
    let open = |name: &str, schema: &Schema| Shard::open(directory(&disk, name), schema.clone());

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
