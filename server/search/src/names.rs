//! The name index: one document per file or folder, and one per namespace with its cursor.
//!
//! Documents name their parent by id, so moving a folder changes one document.

pub mod batch;
pub mod matching;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use proto::namespace::Entry;
use proto::search::{FileCategory, indexed_time};
use query::words;
use serde::{Deserialize, Serialize};
use tantivy::schema::{
    FAST, Field, INDEXED, IndexRecordOption, STORED, Schema, TextFieldIndexing, TextOptions,
};
use tantivy::{DocAddress, Searcher, TantivyDocument, Term};
use types::{ChunkId, InodeId, NamespaceId, Result, Seq, TenantId, VersionId};

use crate::shard::{column, stored, with_term};
use crate::source::{ContentId, REVISION, SourceFile, is_derivable};

/// The schema and its fields.
pub struct NameFields {
    pub schema: Schema,
    /// The namespace and inode.
    pub key: Field,
    /// The key of the parent directory.
    pub child_of: Field,
    /// The same, for directories only.
    pub subdirectory_of: Field,
    pub namespace: Field,
    pub inode: Field,
    pub parent: Field,
    pub category: Field,
    pub size: Field,
    pub modified: Field,
    /// [`ContentId::within`], or 0.
    pub content: Field,
    /// All words run together, with and without the extension.
    pub whole: Field,
    pub words: Field,
    pub heads: Field,
    pub trigrams: Field,
    /// 1 for a namespace's document.
    pub is_position: Field,
    pub stored: Field,
    /// In a namespace's document, the [`REVISION`] that listed it.
    pub revision: Field,
}

/// Words that are separated by spaces and need no further analysis.
pub fn spaced(record: IndexRecordOption, has_norms: bool) -> TextOptions {
    let indexing = TextFieldIndexing::default().set_tokenizer("whitespace").set_index_option(record);
    TextOptions::default().set_indexing_options(indexing.set_fieldnorms(has_norms))
}

pub static NAMES: LazyLock<NameFields> = LazyLock::new(|| {
    let mut fields = Schema::builder();
    let [plain, ordered] = [IndexRecordOption::Basic, IndexRecordOption::WithFreqsAndPositions]
        .map(|record| spaced(record, false));
    NameFields {
        key: fields.add_bytes_field("key", INDEXED),
        child_of: fields.add_bytes_field("child_of", INDEXED),
        subdirectory_of: fields.add_bytes_field("subdirectory_of", INDEXED),
        namespace: fields.add_u64_field("namespace", INDEXED | FAST),
        inode: fields.add_u64_field("inode", FAST),
        parent: fields.add_u64_field("parent", FAST),
        category: fields.add_u64_field("category", FAST),
        size: fields.add_u64_field("size", FAST),
        modified: fields.add_u64_field("modified", FAST),
        content: fields.add_u64_field("content", INDEXED | FAST),
        whole: fields.add_text_field("whole", plain.clone()),
        words: fields.add_text_field("words", ordered.clone()),
        heads: fields.add_text_field("heads", plain),
        trigrams: fields.add_text_field("trigrams", ordered),
        is_position: fields.add_u64_field("is_position", INDEXED),
        stored: fields.add_bytes_field("stored", STORED),
        revision: fields.add_u64_field("revision", FAST),
        schema: fields.build(),
    }
});

/// A namespace and an inode in it. An inode alone is not enough: sharing a folder moves it to another namespace.
pub type EntryKey = (NamespaceId, InodeId);

fn key_bytes((namespace, inode): EntryKey) -> Vec<u8> {
    [namespace.0.to_be_bytes(), inode.0.to_be_bytes()].concat()
}

/// The term for a key in one of the three fields that hold keys.
pub fn key_term(field: Field, key: EntryKey) -> Term {
    Term::from_field_bytes(field, &key_bytes(key))
}

/// An indexed file or folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameRecord {
    pub namespace: NamespaceId,
    pub inode: InodeId,
    pub parent: InodeId,
    pub name: String,
    pub is_dir: bool,
    pub category: FileCategory,
    pub size: u64,
    pub modified: u64,
    /// Set only if text or a thumbnail is derived from it.
    pub content: Option<(VersionId, ChunkId)>,
}

impl NameRecord {
    pub fn new(namespace: NamespaceId, parent: InodeId, entry: Entry) -> Self {
        let is_folder = entry.is_dir() || client::mount_of(&entry).is_some();
        Self {
            namespace,
            inode: entry.inode,
            parent,
            is_dir: entry.is_dir(),
            category: if is_folder { FileCategory::Folder } else { FileCategory::of_file(&entry.name) },
            size: if is_folder { 0 } else { entry.size },
            modified: indexed_time(&entry).0,
            content: is_derivable(&entry).then_some((entry.version, entry.content_root)),
            name: entry.name,
        }
    }

    /// The version to derive from, if any.
    pub fn source(&self, tenant: TenantId) -> Option<SourceFile> {
        let (version, content_root) = self.content?;
        let Self { namespace, inode, size, .. } = *self;
        Some(SourceFile { tenant, namespace, inode, version, name: self.name.clone(), size, content_root })
    }

    /// [`ContentId::within`] of its content, if anything is derived from it.
    pub fn content_key(&self, tenant: TenantId) -> Option<u64> {
        self.content.map(|(_, root)| ContentId::new(tenant, &self.name, &root).within(self.namespace))
    }

    pub fn document(&self, tenant: TenantId) -> TantivyDocument {
        let (mut doc, fields) = (TantivyDocument::new(), &*NAMES);
        doc.add_bytes(fields.key, &key_bytes((self.namespace, self.inode)));
        let parent = key_bytes((self.namespace, self.parent));
        doc.add_bytes(fields.child_of, &parent);
        if self.is_dir {
            doc.add_bytes(fields.subdirectory_of, &parent);
        }
        doc.add_u64(fields.namespace, self.namespace.0);
        doc.add_u64(fields.inode, self.inode.0);
        doc.add_u64(fields.parent, self.parent.0);
        doc.add_u64(fields.category, self.category as u64);
        doc.add_u64(fields.size, self.size);
        doc.add_u64(fields.modified, self.modified);
        doc.add_u64(fields.content, self.content_key(tenant).unwrap_or(0));

        let parts = words::of_name(&self.name);
        let joined = parts.concat();
        let stem =
            self.name.rsplit_once('.').map(|(stem, _)| words::of_name(stem).concat()).unwrap_or_default();
        doc.add_text(fields.whole, format!("{joined} {stem}"));
        doc.add_text(fields.words, parts.join(" "));
        doc.add_text(
            fields.heads,
            Vec::from_iter(parts.iter().flat_map(|word| words::heads(word))).join(" "),
        );
        doc.add_text(fields.trigrams, Vec::from_iter(words::trigrams(&joined)).join(" "));
        doc.add_bytes(fields.stored, &proto::encode(self));
        doc
    }

    pub fn load(searcher: &Searcher, address: DocAddress) -> Result<Self> {
        stored(searcher, address, NAMES.stored)
    }
}

/// How far a namespace has been indexed. It is committed together with the names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Position {
    /// A listing of the tree with this root is incomplete, and starts over after a restart.
    Listing(InodeId),
    /// The tree with this root is indexed up to a journal position.
    At(InodeId, Seq),
    /// An S3 bucket, which is not indexed.
    Objects,
}

impl Position {
    pub fn root(self) -> Option<InodeId> {
        match self {
            Self::Listing(root) | Self::At(root, _) => Some(root),
            Self::Objects => None,
        }
    }

    pub fn cursor(self) -> Option<Seq> {
        match self {
            Self::At(_, cursor) => Some(cursor),
            Self::Listing(_) | Self::Objects => None,
        }
    }

    /// No entry has this inode.
    pub fn key(namespace: NamespaceId) -> EntryKey {
        (namespace, InodeId(u64::MAX))
    }

    pub fn document(self, namespace: NamespaceId) -> TantivyDocument {
        let mut doc = TantivyDocument::new();
        doc.add_bytes(NAMES.key, &key_bytes(Self::key(namespace)));
        doc.add_u64(NAMES.is_position, 1);
        doc.add_u64(NAMES.revision, REVISION);
        doc.add_bytes(NAMES.stored, &proto::encode(&(namespace, self)));
        doc
    }

    /// What an earlier revision has indexed is to be listed again.
    pub fn load_all(searcher: &Searcher) -> Result<BTreeMap<NamespaceId, Self>> {
        let found = with_term(searcher, &Term::from_field_u64(NAMES.is_position, 1), usize::MAX)?;
        let load = |address: DocAddress| {
            let revision =
                column(searcher.segment_reader(address.segment_ord), NAMES.revision)?(address.doc_id);
            Ok(match stored(searcher, address, NAMES.stored)? {
                (namespace, Self::At(root, _)) if revision < REVISION => (namespace, Self::Listing(root)),
                current => current,
            })
        };
        found.into_iter().map(load).collect()
    }
}

/// A directory and all directories below it.
pub fn directories_below(searcher: &Searcher, (namespace, top): EntryKey) -> Result<BTreeSet<u64>> {
    let inodes = searcher.segment_readers().iter().map(|segment| column(segment, NAMES.inode));
    let inodes = inodes.collect::<Result<Vec<_>>>()?;
    let (mut found, mut next) = (BTreeSet::from([top.0]), vec![top]);
    while let Some(dir) = next.pop() {
        for address in with_term(searcher, &key_term(NAMES.subdirectory_of, (namespace, dir)), usize::MAX)? {
            let inode = inodes[address.segment_ord as usize](address.doc_id);
            // A listing that is ahead of the cursor can form a cycle for a moment.
            if found.insert(inode) {
                next.push(InodeId(inode));
            }
        }
    }
    Ok(found)
}

/// The files that have this [`ContentId::within`], up to `limit`.
pub fn with_content(searcher: &Searcher, content: u64, limit: usize) -> Result<Vec<DocAddress>> {
    with_term(searcher, &Term::from_field_u64(NAMES.content, content), limit)
}
