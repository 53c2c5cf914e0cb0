//! A copy of a document: the one place that knows the CRDT library. Pure.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use merge::Hunk;
use merge::{Grain, hunks};
use proto::namespace::Version;
use types::{Error, Result};
use yrs::types::Delta;
use yrs::updates::decoder::Decode;
use yrs::updates::encoder::Encode;
use yrs::{
    Assoc, ClientID, Doc, GetString, ID, In, OffsetKind, Options, ReadTxn, StateVector, StickyIndex, Text,
    TextRef, Transact, Update,
};

use crate::limits::{REWRITE_COPY_SIZE, REWRITE_EDIT_COUNT};
use crate::update::{Clocks, Letters, ROOT};

/// A generation is the id of the client that wrote its first text. These bits tell it from an editor's.
const GENERATION_MARK: u64 = 0xc5d0c << GENERATION_BITS;
const GENERATION_BITS: u32 = 33;
/// These mark the client that has merged a save from outside.
const MERGE_MARK: u64 = 0xc5d0d << GENERATION_BITS;

/// The generation that starts from a version. Every node computes the same, so opening a file need not write.
pub fn generation_of(version: &Version) -> u64 {
    let hash = blake3::hash(&proto::encode_plain(&(version.inode, version.id, version.content_root)));
    let number = hash.as_bytes()[..8].iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
    GENERATION_MARK | number >> (u64::BITS - GENERATION_BITS)
}

/// Whether any of these clients started another generation.
pub fn has_other_generation(clocks: &Clocks, generation: u64) -> bool {
    clocks.keys().any(|client| {
        client >> GENERATION_BITS == GENERATION_MARK >> GENERATION_BITS && *client != generation
    })
}

/// Whether this client has merged a save from outside.
pub fn is_merger(client: u64) -> bool {
    client >> GENERATION_BITS == MERGE_MARK >> GENERATION_BITS
}

/// What a client lacks.
#[derive(Clone, Copy, Debug)]
pub struct MissedChanges {
    pub has_any: bool,
    /// A save from outside is among them.
    pub has_save: bool,
}

/// A document's state.
#[derive(Debug)]
pub struct TextReplica {
    doc: Doc,
    text: TextRef,
}

impl TextReplica {
    /// An empty document, whose own edits are those of `client`.
    pub fn new(client: u32) -> Self {
        Self::of(client.into())
    }

    /// Like [`new`](Self::new), for merging a save from outside.
    pub fn for_merge(client: u32) -> Self {
        Self::of(MERGE_MARK | u64::from(client))
    }

    pub fn from_updates(client: u32, updates: &[&[u8]]) -> Result<Self> {
        let mut replica = Self::new(client);
        updates.iter().try_for_each(|update| replica.apply(update).map(drop))?;
        Ok(replica)
    }

    fn of(client: u64) -> Self {
        let options = Options::with_guid_and_client_id("".into(), ClientID::new(client));
        let doc = Doc::with_options(Options { offset_kind: OffsetKind::Utf16, ..options });
        Self { text: doc.get_or_insert_text(ROOT), doc }
    }

    /// The first state of a generation. Changing it would split the history of every stored document in epoch 0.
    pub fn first_state(generation: u64, text: &str) -> Vec<u8> {
        let replica = Self::of(generation);
        let mut txn = replica.doc.transact_mut();
        // The deleted character puts the generation in the state vector even if the text is empty.
        replica.text.insert(&mut txn, 0, &format!(" {text}"));
        replica.text.remove_range(&mut txn, 0, 1);
        drop(txn);
        replica.state_since(&Clocks::new())
    }

    /// Applies an update, and returns the part of it that was new. After an error the replica is useless.
    pub fn apply(&mut self, update: &[u8]) -> Result<Option<Vec<u8>>> {
        let apply = || {
            let mut txn = self.doc.transact_mut();
            txn.apply_update(Update::decode_v1(update).ok()?).ok()?;
            (!txn.has_missing_updates()).then(|| txn.has_changes().then(|| txn.encode_update_v1()))
        };
        let applied = catch_unwind(AssertUnwindSafe(apply)).ok().flatten();
        applied.ok_or_else(|| Error::corrupt("an update does not fit its document"))
    }

    /// Edits the text to become `wanted`, touching as little as it can so that cursors and comments stay in place.
    pub fn rewrite(&mut self, wanted: &str) {
        let (text, length) = (self.text(), |text: &str| text.encode_utf16().count() as u32);
        let (mut deltas, mut done) = (Vec::<Delta<In>>::new(), 0);
        let count_max = REWRITE_EDIT_COUNT.max(REWRITE_COPY_SIZE / text.len().max(1));
        for hunk in at_most(count_max, hunks(text.as_bytes(), wanted.as_bytes(), Grain::Words)) {
            let (old, new) = (&text[hunk.before.clone()], &wanted[hunk.after]);
            let start = common_size(old.chars(), new.chars());
            let end = common_size(old[start..].chars().rev(), new[start..].chars().rev());
            let (old, new) = (&old[start..old.len() - end], &new[start..new.len() - end]);
            deltas.push(Delta::Retain(length(&text[done..hunk.before.start + start]), None));
            deltas.extend((!old.is_empty()).then(|| Delta::Deleted(length(old))));
            deltas.extend((!new.is_empty()).then(|| Delta::insert(new)));
            done = hunk.before.end - end;
        }
        let only_deletes =
            !deltas.is_empty() && !deltas.iter().any(|delta| matches!(delta, Delta::Inserted(..)));
        let mut txn = self.doc.transact_mut();
        self.text.apply_delta(&mut txn, deltas);
        if only_deletes {
            // Otherwise no state vector would show who has missed it.
            self.text.insert(&mut txn, 0, " ");
            self.text.remove_range(&mut txn, 0, 1);
        }
    }

    pub fn text(&self) -> String {
        self.text.get_string(&self.doc.transact())
    }

    /// The text's length in UTF-16 code units.
    pub fn length(&self) -> u32 {
        self.text.len(&self.doc.transact())
    }

    /// Where letters are in the text, in UTF-16 code units. It is empty for a deleted one, and `None` for an unknown one.
    pub fn span(&self, [first, last]: Letters) -> Option<Range<u32>> {
        let txn = self.doc.transact();
        let find = |(client, clock): (u64, u32), side: Assoc| {
            let position = StickyIndex::from_id(ID::new(ClientID::new(client), clock), side);
            position.get_offset(&txn).map(|offset| offset.index)
        };
        let (start, end) = (find(first, Assoc::After)?, find(last, Assoc::Before)?);
        Some(start.min(end)..start.max(end))
    }

    /// Looks up the next clock of a client.
    pub fn clocks(&self) -> impl Fn(u64) -> u32 + use<> {
        let vector = self.doc.transact().state_vector();
        move |client| vector.get(&ClientID::new(client))
    }

    pub fn all_clocks(&self) -> Clocks {
        self.doc.transact().state_vector().iter().map(|(client, clock)| (client.get(), *clock)).collect()
    }

    pub fn missed_by(&self, clocks: &Clocks) -> MissedChanges {
        let mut missed = self.all_clocks();
        missed.retain(|client, clock| clocks.get(client) < Some(clock));
        MissedChanges { has_any: !missed.is_empty(), has_save: missed.keys().copied().any(is_merger) }
    }

    pub fn state_vector(&self) -> Vec<u8> {
        self.doc.transact().state_vector().encode_v1()
    }

    /// What a document with these clocks lacks. It has no deleted text.
    pub fn state_since(&self, clocks: &Clocks) -> Vec<u8> {
        let vector = clocks.iter().map(|(client, clock)| (ClientID::new(*client), *clock));
        self.doc.transact().encode_diff_v1(&StateVector::from_iter(vector))
    }
}

/// Joins updates that a replica has returned.
pub fn join(mut updates: Vec<Vec<u8>>) -> Result<Option<Vec<u8>>> {
    if updates.len() < 2 {
        return Ok(updates.pop());
    }
    yrs::merge_updates_v1(updates)
        .map(Some)
        .map_err(|e| Error::internal(format!("updates cannot be joined: {e}")))
}

/// Joins the hunks that are closest. The library copies the rest of the text for each edit, here and at every client.
fn at_most(count: usize, hunks: Vec<Hunk>) -> Vec<Hunk> {
    let mut starts = Vec::from_iter(1..hunks.len());
    starts.sort_by_key(|at| Reverse(hunks[*at].before.start - hunks[at - 1].before.end));
    let (starts, mut joined) = (BTreeSet::from_iter(starts.into_iter().take(count - 1)), Vec::<Hunk>::new());
    for (at, hunk) in hunks.into_iter().enumerate() {
        match joined.last_mut().filter(|_| !starts.contains(&at)) {
            Some(last) => (last.before.end, last.after.end) = (hunk.before.end, hunk.after.end),
            None => joined.push(hunk),
        }
    }
    joined
}

/// The size in bytes of the characters that both begin with.
fn common_size(one: impl Iterator<Item = char>, other: impl Iterator<Item = char>) -> usize {
    one.zip(other).take_while(|(one, other)| one == other).map(|(one, _)| one.len_utf8()).sum()
}

#[cfg(test)]
mod tests;
