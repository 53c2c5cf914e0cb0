//! Importing people's files from another system (I-IMPORT, decision 0084). Level 16.
//!
//! A home has a *note* of each item that an import has brought. It changes in the same command as its item.

use serde::{Deserialize, Serialize};
use types::{
    ChunkId, Error, Identity, InodeId, Login, Millis, NamespaceId, Path, Principal, Result, VersionId,
};

use crate::links::CreateLink;
use crate::namespace::{Done, WriteNamespace};
use crate::objects::BucketChange;
use crate::seal::{self, ClusterSecret, Mac};
use crate::shares::AccessRole;

/// Begins the author of an import's changes in a journal, and of versions whose author has no account.
pub const IMPORT_AUTHOR: &str = "import/";

/// Stands for an item of a source. Only the importer knows how.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ImportKey(pub [u8; 20]);

/// A hash that tells whether something has changed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ImportStamp(pub [u8; 8]);

impl ImportStamp {
    /// That of any value.
    pub fn of(value: &impl Serialize) -> Self {
        Self(*blake3::hash(&crate::encode_plain(value)).as_bytes().first_chunk().expect("8 of 32 bytes"))
    }
}

/// An item as an import last left it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportNote {
    /// The inode or the link. For 0, the cluster fills in the one that the change makes.
    pub id: u64,
    /// A file's newest imported version, which the cluster fills in.
    pub version: VersionId,
    /// When that was saved in the source.
    pub saved: Millis,
    /// Of its folder and name.
    pub place: ImportStamp,
    /// Of its state in the source.
    pub state: ImportStamp,
    /// Of all the versions that a file has got, or of the recipient of a link.
    pub history: ImportStamp,
}

/// Who saved a version in the source, and when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provenance {
    /// An identity in text form.
    pub author: String,
    /// Not in the future.
    pub saved: Millis,
    /// The id of an object's version there.
    pub version_name: Option<String>,
}

/// The change of a note that goes with a change of its item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoteChange {
    /// Whose note it is.
    pub key: ImportKey,
    /// `Conflict` unless the note is this, so that no two imports do the same work.
    pub before: Option<ImportNote>,
    /// `None` forgets the item.
    pub after: Option<ImportNote>,
    /// For a new version.
    pub provenance: Option<Provenance>,
}

/// Lets one administrator import into one account's files for a while. It opens no content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportPermit {
    /// Whose files it covers.
    pub owner: Login,
    /// Its home or one of its buckets, whose slot has all that the permit covers.
    pub home: NamespaceId,
    /// Not valid after this time.
    pub expires: Millis,
    #[serde(with = "serde_bytes")]
    mac: Mac,
}

impl ClusterSecret {
    /// Issues a permit. Its audit entry must have been committed.
    pub fn seal_import_permit(
        &self,
        holder: &Identity,
        (owner, home): (Login, NamespaceId),
        expires: Millis,
    ) -> ImportPermit {
        let terms = crate::encode_plain(&(holder.to_string(), &owner, home, expires));
        ImportPermit { mac: self.mac(&[b"import", &terms]), owner, home, expires }
    }

    /// `Denied` unless the permit was issued to this holder and is still valid.
    pub fn check_import_permit(&self, holder: &Identity, permit: &ImportPermit, now: Millis) -> Result<()> {
        let own = self.seal_import_permit(holder, (permit.owner.clone(), permit.home), permit.expires);
        seal::check(own.mac, permit.mac, || {
            format!("{holder} has not begun an import for {}", permit.owner)
        })?;
        match now <= permit.expires {
            true => Ok(()),
            false => Err(Error::denied("the right to import has expired: run the import again")),
        }
    }
}

/// Asks for a permit, with the name of the source for the audit log, and a bucket in place of the home. For administrators' certificates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeginImport(pub Login, pub String, pub Option<NamespaceId>);

/// Lists some of a home's notes. For administrators' certificates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListImported(pub NamespaceId, pub NoteSelection);

/// See [`ListImported`]. Either is limited to `BATCH_OP_COUNT_MAX` notes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoteSelection {
    /// These, as far as they exist, each with the entry that its id names.
    Entries(Vec<ImportKey>),
    /// These, as far as they exist.
    Keys(Vec<ImportKey>),
    /// The first ones from a key up to, but not including, another.
    Range(ImportKey, ImportKey),
}

/// A note, as it is listed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedItem {
    /// Whose note it is.
    pub key: ImportKey,
    /// How the import left it.
    pub note: ImportNote,
    /// `None` if it was not asked for, or is no longer among its owner's files.
    pub here: Option<Whereabouts>,
}

/// Where and how an entry is now. A shared folder is where its mount is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Whereabouts {
    /// The namespace that lists it.
    pub namespace: NamespaceId,
    /// Its path there.
    pub path: Path,
    /// The inode at that path.
    pub inode: InodeId,
    /// The folder that lists it; 0 for the top of the home.
    pub folder: InodeId,
    /// A shared folder's own namespace.
    pub shared: Option<NamespaceId>,
    /// A file's newest version.
    pub version: VersionId,
    /// Identifies that version's content.
    pub content_root: ChunkId,
    /// It has no entries.
    pub is_empty: bool,
}

/// Changes what a permit covers. The answer has a result for each operation of a write, and is otherwise empty.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Import(pub ImportPermit, pub ImportStep);

/// Response to [`Import`].
pub type Imported = Vec<Result<Done>>;

/// See [`Import`]. None raises an alarm or sends a notice.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImportStep {
    /// Applies operations that replace nothing unseen, each with the change of its note, if any.
    Write(WriteNamespace, Vec<Option<NoteChange>>),
    /// Changes only a note.
    Note(NoteChange),
    /// Gives a principal a role in a shared folder, perhaps until some time, or takes it away.
    Grant(NamespaceId, Principal, Option<(AccessRole, Option<Millis>)>, NoteChange),
    /// Ends the access that a shared folder inherits, or with `false` restores it.
    Close(NamespaceId, bool),
    /// Creates a link of the owner, whose password is a hash. Only the owner learns its token.
    Link(Box<CreateLink>, NoteChange),
    /// Sets the hash of a password, unless one was chosen here. The note's state is the stamp of the hash.
    Password(String, NoteChange),
    /// Changes the settings of a bucket that an import has made.
    Settings(Vec<BucketChange>),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_permit_is_for_one_holder_one_home_and_a_while() {
        let (secret, admin) = (ClusterSecret::first([7; 32]), Identity::Admin("ada".into()));
        let login = |name| Login::parse(name).unwrap();
        let permit = secret.seal_import_permit(&admin, (login("ann"), NamespaceId(4)), Millis(10));
        let check = |holder, permit: &_, now| secret.check_import_permit(holder, permit, Millis(now)).is_ok();
        assert!(check(&admin, &permit, 10) && !check(&admin, &permit, 11));
        let other = Identity::Admin("eve".into());
        assert!(!check(&other, &permit, 10));
        for altered in [
            ImportPermit { owner: login("bob"), ..permit.clone() },
            ImportPermit { home: NamespaceId(5), ..permit.clone() },
            ImportPermit { expires: Millis(99), ..permit.clone() },
        ] {
            assert!(!check(&admin, &altered, 10), "{altered:?}");
        }
    }

    #[test]
    fn stamps_and_notes_are_frozen() {
        let note = ImportNote { id: 1, version: VersionId(2), saved: Millis(3), ..Default::default() };
        assert_eq!(crate::encode_plain(&note), [&[1, 2, 3][..], &[0; 24]].concat());
        assert_eq!(ImportStamp::of(&"a").0, blake3::hash(b"\x01a").as_bytes()[..8]);
    }
}
