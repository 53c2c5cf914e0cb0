//! Lets the machines of a restore find and tell each other things, through sealed objects in a directory or bucket.
//!
//! Owns: who takes part. No node runs yet, and whatever is written stays, so any machine can begin again at any time.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use env::Env;
use proto::command::NewNode;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use types::{Error, ErrorKind, Millis, Result, counted};

use super::objects::{Archive, ArchiveKey, damaged};
use crate::limits::{BACKUP_FILE_SIZE_TARGET, MEETING_POLL_PERIOD};
use crate::store::{Folder, if_found, open_store};

/// The step in which each machine writes its [`MeetingSeat`].
const SEATS: &str = "machines";
/// The folder of the later steps.
const STEPS: &str = "steps";

/// Where the machines meet, and how many they are.
#[derive(Clone)]
pub struct MeetingPlace {
    /// A directory, or `s3://BUCKET/PREFIX`.
    pub location: String,
    /// The variables that give access to the bucket.
    pub variables: Vec<(String, String)>,
    /// With this one.
    pub machine_count: usize,
    /// Tells the operator what this machine is doing or waiting for.
    pub report: Arc<dyn Fn(&str) + Send + Sync>,
}

impl std::fmt::Debug for MeetingPlace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "MeetingPlace({})", self.location)
    }
}

/// What a machine says about itself.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MeetingSeat {
    /// Its store's id tells it from the others.
    pub node: NewNode,
    /// The free space in its data directory.
    pub free: u64,
    /// The names and values of the settings that all must share.
    pub terms: Vec<(String, String)>,
    /// Its time and a random number. All use those of the first machine.
    pub start: (Millis, u64),
}

/// One machine's part in a meeting.
#[derive(Debug)]
pub struct Meeting {
    objects: Archive,
    place: MeetingPlace,
    /// Every machine, in the same order for all.
    pub seats: Vec<MeetingSeat>,
    /// The position of this one.
    pub own: usize,
}

impl Meeting {
    /// Takes a seat, or finds that of an earlier attempt, and waits for the others. `Invalid` if it does not fit in.
    pub async fn join(
        env: &Env,
        place: &MeetingPlace,
        key: &ArchiveKey,
        mut seat: MeetingSeat,
    ) -> Result<Self> {
        let store = open_store(env, &place.location, &place.variables, None)?;
        // The operator is told to delete it afterwards.
        let Folder { folders, objects } = store.list("").await?;
        let is_own = |name: &String| name.starts_with('.') || [SEATS, STEPS].contains(&&name[..]);
        if let Some(name) = folders.into_iter().chain(objects.into_keys()).find(|name| !is_own(name)) {
            let location = &place.location;
            return Err(Error::invalid(format!(
                "{location} has `{name}` in it: choose an empty place to meet"
            )));
        }
        let objects = Archive { store, key: key.clone() };
        let mut meeting = Self { objects, place: place.clone(), seats: Vec::new(), own: 0 };
        seat.terms.push(("--machines".to_owned(), place.machine_count.to_string()));
        while !meeting.try_seat(&seat).await.map_err(|e| e.context(&place.location))? {
            meeting.own += 1;
        }
        meeting.seats = meeting.gather(SEATS, place.machine_count).await?;
        Ok(meeting)
    }

    /// Whether the next seat is this machine's.
    async fn try_seat(&self, seat: &MeetingSeat) -> Result<bool> {
        const ANEW: &str = "or begin again on all machines with an empty place to meet";
        let (name, count) = (name_of(SEATS, self.own), self.place.machine_count);
        if self.own == count {
            return Err(Error::invalid(format!(
                "{} have met here already: use the data directory of one of them, {ANEW}",
                counted(count as u64, "machine")
            )));
        }
        if !self.objects.store.has(&name).await? {
            let sealed = self.objects.seal(&name, last_piece(0, &proto::encode_plain(seat))).await?;
            self.objects.store.create(&name, sealed).await.or_else(|e| match e.kind() {
                ErrorKind::Exists => Ok(()),
                _ => Err(e),
            })?;
        }
        let other: MeetingSeat = self.read(&name).await.map_err(|e| match e.kind() {
            ErrorKind::Corrupt => {
                Error::invalid("another cluster's restore has met here: choose an empty place")
            }
            _ => e,
        })?;
        let (address, is_own) = (other.node.native, other.node.store == seat.node.store);
        if let Some(((name, own), (_, theirs))) = seat.terms.iter().zip(&other.terms).find(|(a, b)| a != b) {
            return Err(Error::invalid(format!(
                "{name} is {own} here, but {theirs} in the restore that {address} has begun: use the same, {ANEW}"
            )));
        }
        match (is_own, other.node == seat.node, address == seat.node.native) {
            (true, false, _) => Err(Error::invalid(format!(
                "this machine has begun with another address, zone or role: change that back, {ANEW}"
            ))),
            (false, _, true) => Err(Error::invalid(format!(
                "another data directory has begun with the address {address}: give each machine its own, {ANEW}"
            ))),
            _ => Ok(is_own),
        }
    }

    /// Tells the operator how far this machine is.
    pub fn report(&self, text: &str) {
        (self.place.report)(text);
    }

    /// Tells the others something, and returns what all have told in this step, in their order.
    pub async fn exchange<T: Serialize + DeserializeOwned>(&self, step: &str, own: T) -> Result<Vec<T>> {
        let step = &format!("{STEPS}/{step}");
        self.write(&name_of(step, self.own), proto::encode_plain(&own)).await?;
        self.gather(step, self.seats.len()).await
    }

    /// What the first machine has decided, once and for all.
    pub(super) async fn decide<T: Serialize + DeserializeOwned>(
        &self,
        step: &str,
        decision: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let step = &format!("{STEPS}/{step}");
        let name = name_of(step, 0);
        if self.own == 0 && if_found(self.objects.read(&name).await)?.is_none() {
            let plain = proto::encode_plain(&decision.await?);
            self.write(&name, plain).await?;
        }
        Ok(self.gather(step, 1).await?.remove(0))
    }

    /// Waits until the first `count` machines have written a step.
    async fn gather<T: DeserializeOwned>(&self, step: &str, count: usize) -> Result<Vec<T>> {
        let mut reported = Vec::new();
        loop {
            let present =
                BTreeSet::from_iter(self.objects.store.list(&format!("{step}/")).await?.objects.into_keys());
            let absent = Vec::from_iter((0..count).filter(|at| !present.contains(&at.to_string())));
            let Some(first) = absent.first() else { break };
            if absent != reported {
                let more = counted(absent.len() as u64, "more machine");
                self.report(&match self.seats.get(*first).map(|seat| seat.node.native) {
                    None => {
                        format!("waiting for {more} to run this command with --meet {}", self.place.location)
                    }
                    Some(address) if absent.len() == 1 => format!("waiting for {address}"),
                    Some(address) => format!("waiting for {more}, such as {address}"),
                });
            }
            reported = absent;
            env::time::sleep(MEETING_POLL_PERIOD).await;
        }
        let mut all = Vec::new();
        for at in 0..count {
            all.push(self.read(&name_of(step, at)).await?);
        }
        Ok(all)
    }

    /// Writes a message in pieces, of which the last has its name.
    async fn write(&self, name: &str, plain: Vec<u8>) -> Result<()> {
        let mut pieces = Vec::from_iter(plain.chunks(BACKUP_FILE_SIZE_TARGET));
        let last = pieces.pop().unwrap_or_default();
        let last = (name.to_owned(), last_piece(pieces.len() as u32, last));
        let earlier = pieces
            .into_iter()
            .zip(0..)
            .map(|(bytes, at)| (piece_name(name, at), Bytes::copy_from_slice(bytes)));
        for (name, bytes) in Vec::from_iter(earlier).into_iter().chain([last]) {
            self.objects.store.write(&name, self.objects.seal(&name, bytes).await?).await?;
        }
        Ok(())
    }

    async fn read<T: DeserializeOwned>(&self, name: &str) -> Result<T> {
        let (last, mut plain) = (self.objects.read(name).await?, Vec::new());
        let (count, last) = last.split_first_chunk().ok_or_else(|| damaged(name))?;
        for at in 0..u32::from_le_bytes(*count) {
            plain.extend_from_slice(&self.objects.read(&piece_name(name, at)).await?);
        }
        plain.extend_from_slice(last);
        proto::decode_plain(&plain)
            .map_err(|_| Error::invalid("another machine runs another release: install the same on all"))
    }
}

fn name_of(step: &str, machine: usize) -> String {
    format!("{step}/{machine}")
}

fn piece_name(name: &str, at: u32) -> String {
    format!("{name}.{at}")
}

fn last_piece(earlier_count: u32, bytes: &[u8]) -> Bytes {
    [&earlier_count.to_le_bytes()[..], bytes].concat().into()
}
