//! The keys of a source's notes: five bytes for the source, one for the kind, and a hash of the id. They are stored.

use proto::import::ImportKey;
use serde::Serialize;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoteKind {
    Password = 1,
    Folder = 2,
    File = 3,
    Grant = 4,
    Link = 5,
    Account = 6,
    Member = 7,
    Closed = 8,
    Version = 9,
    Setting = 10,
}

impl NoteKind {
    pub fn is_of(self, key: ImportKey) -> bool {
        key.0[5] == self as u8
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Keys([u8; 5]);

impl Keys {
    pub fn of_source(name: &str) -> Self {
        Self(*blake3::hash(name.as_bytes()).as_bytes().first_chunk().expect("5 of 32 bytes"))
    }

    /// Those of the source that has made a note.
    pub fn of_note(key: ImportKey) -> Self {
        Self(*key.0.first_chunk().expect("5 of 20 bytes"))
    }

    /// It lies between this source's notes and those of the next.
    pub fn end(self) -> ImportKey {
        let mut key = [0xff; 20];
        key[..5].copy_from_slice(&self.0);
        ImportKey(key)
    }

    pub fn key(self, kind: NoteKind, id: &impl Serialize) -> ImportKey {
        let (ImportKey(mut key), _) = self.range(kind);
        key[6..].copy_from_slice(&blake3::hash(&proto::encode_plain(id)).as_bytes()[..14]);
        ImportKey(key)
    }

    /// The first key of a kind, and that of the next.
    pub fn range(self, kind: NoteKind) -> (ImportKey, ImportKey) {
        let first = |kind: u8| {
            let mut key = [0; 20];
            key[..5].copy_from_slice(&self.0);
            key[5] = kind;
            ImportKey(key)
        };
        (first(kind as u8), first(kind as u8 + 1))
    }

    /// Begins what the directory of people knows this source's accounts and groups by.
    pub fn tag(self) -> String {
        format!("import {} ", types::hex(self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::Id;

    #[test]
    fn keys_are_frozen() {
        let want =
            [&blake3::hash(b"old").as_bytes()[..5], &[3], &blake3::hash(b"\x017").as_bytes()[..14]].concat();
        assert_eq!(Keys::of_source("old").key(NoteKind::File, &Id("7".into())).0[..], want);
    }
}
