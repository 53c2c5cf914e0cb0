//! What an archive remembers beyond its points. The notes are numbered objects, of which the last one counts.

use std::collections::BTreeSet;

use proto::archive::ArchiveRetention;
use proto::keys::KeyRing;
use serde::{Deserialize, Serialize};
use types::{ErrorKind, Login, Millis, NamespaceId, Result};

use super::objects::{Archive, damaged};

/// The archive's own settings and memory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveNotes {
    /// How far back it reaches, as last set.
    pub retention: Option<ArchiveRetention>,
    /// When the locks of all its objects were last extended, and the bucket's lock period then, in milliseconds.
    pub locked: (Millis, u64),
    pub legacy: Legacy,
    /// Part of the stored format.
    pub reserved: proto::Reserved,
}

/// What has to outlive the logs of the histories that have ended (I-ERASE).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Legacy {
    /// It covers the bases whose [`copied`](super::segment::ArchiveBase::copied) is at most this.
    pub covered: Option<u64>,
    /// The people whom any of them has erased, each with their home.
    pub erased: BTreeSet<(Login, NamespaceId)>,
    /// The last key ring of each.
    pub rings: Vec<KeyRing>,
}

fn note_name(number: u64) -> String {
    format!("notes/{number:09}")
}

impl Archive {
    /// Empty for an archive that only older releases have written.
    pub(super) async fn notes(&self) -> Result<ArchiveNotes> {
        self.read_note(self.note_numbers().await?.last().copied()).await
    }

    /// Writes the next note, if `change` changes anything. A damaged note gives way to the one before it.
    pub(super) async fn change_notes(&self, change: impl Fn(&mut ArchiveNotes)) -> Result<()> {
        loop {
            let numbers = self.note_numbers().await?;
            let old = match self.read_note(numbers.last().copied()).await {
                Err(e) if e.kind() == ErrorKind::Corrupt => None,
                read => Some(read?),
            };
            let mut new = match &old {
                Some(old) => old.clone(),
                None => self.read_note(numbers.iter().copied().nth_back(1)).await.unwrap_or_default(),
            };
            change(&mut new);
            if old.as_ref() == Some(&new) {
                return Ok(());
            }
            let name = note_name(numbers.last().map_or(0, |last| last + 1));
            match self.store.create(&name, self.seal(&name, proto::encode_plain(&new).into()).await?).await {
                Err(e) if e.kind() == ErrorKind::Exists => continue,
                created => created?,
            }
            // A reader may just have listed the one before.
            for number in numbers.into_iter().rev().skip(1) {
                self.store.delete(&note_name(number)).await?;
            }
            return Ok(());
        }
    }

    pub(super) async fn note_numbers(&self) -> Result<Vec<u64>> {
        Ok(self.store.list("notes/").await?.objects.keys().filter_map(|name| name.parse().ok()).collect())
    }

    async fn read_note(&self, number: Option<u64>) -> Result<ArchiveNotes> {
        let Some(name) = number.map(note_name) else { return Ok(ArchiveNotes::default()) };
        proto::decode_plain(&self.read(&name).await?).map_err(|_| damaged(&name))
    }

    /// `NotFound` if the notes end before this one, which only its writer can tell.
    pub(super) async fn expect_note(&self, number: u64) -> Result<()> {
        self.read_note(self.note_numbers().await?.pop().max(Some(number))).await.map(drop)
    }
}
