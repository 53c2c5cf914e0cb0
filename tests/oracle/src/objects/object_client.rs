//! One client with private keys, whose state follows from its own operations.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::Bucket;
use env::Random;
use futures::stream;
use proto::objects::{Condition, Content as Stored, Details, ObjectOp};
use tokio::sync::watch;
use types::{ErrorKind, ObjectKey, Result, VersionId};

use super::sighting::{ObjectHistory, ObjectState, SHARED, Sighting, list, read};
use crate::content::{ContentGenerator, Hash, KnownContent};
use crate::mix::SizeWeights;

/// Number of keys that a client has at a time.
const KEY_COUNT: usize = 10;
/// Pause between operations.
const PAUSE_MS: u64 = 150;
/// Inline and replicated sizes, with an occasional stripe.
const SIZES: SizeWeights = SizeWeights { inline: 5, replica: 4, stripe: 1, chunks: 0, tree: 0 };

/// The outcome of a write.
#[derive(Clone, Copy, PartialEq)]
enum WriteOutcome {
    Done,
    Refused,
    /// No response: it may have taken effect, or may still.
    Unknown,
}

/// A key and its expected state.
struct TrackedKey {
    key: ObjectKey,
    state: ObjectState,
}

pub struct ObjectClient {
    client: usize,
    bucket: Arc<Bucket>,
    random: Random,
    generator: ContentGenerator,
    stop: watch::Receiver<bool>,
    tracked: Vec<TrackedKey>,
    key_count: u64,
    shared_count: u64,
    object_history: ObjectHistory,
}

impl ObjectClient {
    pub fn new(
        (seed, client): (u64, usize),
        bucket: Arc<Bucket>,
        random: Random,
        stop: watch::Receiver<bool>,
    ) -> Self {
        let (generator, tracked, object_history) =
            (ContentGenerator::new(seed, client), Vec::new(), ObjectHistory::default());
        Self {
            client,
            bucket,
            random,
            generator,
            stop,
            tracked,
            key_count: 0,
            shared_count: 0,
            object_history,
        }
    }

    pub fn bucket(&self) -> Arc<Bucket> {
        self.bucket.clone()
    }

    /// Runs until stopped.
    pub async fn run(mut self) -> ObjectHistory {
        while !*self.stop.borrow() && self.stop.has_changed().is_ok() {
            while self.tracked.len() < KEY_COUNT {
                self.key_count += 1;
                let key = parse(&format!("{}/{:03}", self.client, self.key_count));
                self.tracked.push(TrackedKey { key, state: None });
            }
            Box::pin(self.act()).await;
            env::time::sleep(Duration::from_millis(self.random.below(PAUSE_MS))).await;
        }
        let known = self.tracked.into_iter().map(|place| (place.key, vec![place.state]));
        self.object_history.known.extend(known);
        self.object_history
    }

    async fn act(&mut self) {
        let at = self.random.below(KEY_COUNT as u64) as usize;
        // A failed upload changes nothing.
        let _ = match self.random.below(12) {
            0..=3 => self.put(at, false).await,
            4 => self.put(at, true).await,
            5 => self.remove(at).await,
            6 => self.rename(at).await,
            7 | 8 => self.upload(at).await,
            9 => self.observe(at).await,
            10 => self.list().await,
            _ => self.create().await,
        };
    }

    /// Uploads new bytes and returns them with their receipts.
    async fn store(&mut self) -> Result<(Bytes, Hash, Stored)> {
        let (bytes, KnownContent { hash, .. }) =
            KnownContent::make(self.generator.draw(&SIZES, &self.random));
        let source = stream::iter([Ok(bytes.clone())]);
        let stored = self.bucket.store(bytes.len() as u64, source).await?;
        Ok((bytes, hash, stored))
    }

    async fn apply(&self, op: ObjectOp) -> WriteOutcome {
        match self.bucket.apply(op).await {
            Ok(_) => WriteOutcome::Done,
            Err(e) if e.is_transient() => WriteOutcome::Unknown,
            Err(_) => WriteOutcome::Refused,
        }
    }

    /// Records a write's effect. After an unknown outcome, the key is retired.
    fn note(&mut self, at: usize, what: &str, outcome: WriteOutcome, then: ObjectState) {
        match outcome {
            WriteOutcome::Done => self.tracked[at].state = then,
            WriteOutcome::Refused => {
                let key = &self.tracked[at].key;
                self.object_history.refused.push(format!("{what} {key}"));
            }
            WriteOutcome::Unknown => {
                let TrackedKey { key, state } = self.tracked.swap_remove(at);
                self.object_history.known.push((key, vec![state, then]));
            }
        }
    }

    async fn put(&mut self, at: usize, only_new: bool) -> Result<()> {
        let (_, hash, content) = self.store().await?;
        let none_matches = only_new.then(|| "*".to_owned());
        let (key, condition) =
            (self.tracked[at].key.clone(), Condition { none_matches, ..Condition::default() });
        let outcome = self.apply(ObjectOp::Put { key, condition, content, about: details_of(hash) }).await;
        let is_there = only_new && self.tracked[at].state.is_some();
        match outcome {
            WriteOutcome::Done if is_there => {
                let key = &self.tracked[at].key;
                self.object_history
                    .refused
                    .push(format!("create {key} succeeded although the object existed"));
            }
            WriteOutcome::Refused if is_there => {}
            // It could take effect only if the existing object were deleted, which will not happen.
            WriteOutcome::Unknown if is_there => self.note(at, "put", outcome, self.tracked[at].state),
            outcome => self.note(at, "put", outcome, Some(hash)),
        }
        Ok(())
    }

    async fn remove(&mut self, at: usize) -> Result<()> {
        let (key, condition) = (self.tracked[at].key.clone(), Condition::default());
        let outcome = self.apply(ObjectOp::Delete { key, version: None, condition, bypass: false }).await;
        self.note(at, "remove", outcome, None);
        Ok(())
    }

    /// Renames an object to another's key, replacing that object.
    async fn rename(&mut self, at: usize) -> Result<()> {
        let to = (at + 1) % self.tracked.len();
        let (source, target) = (self.tracked[at].key.clone(), self.tracked[to].key.clone());
        let Some(moved) = self.tracked[at].state else { return Ok(()) };
        let (condition, replace) = (Condition::default(), Condition::default());
        let outcome = self.apply(ObjectOp::Rename { source, condition, target, replace }).await;
        // Remove the higher index first, so that the other does not shift.
        let changes = if at > to { [(at, None), (to, Some(moved))] } else { [(to, Some(moved)), (at, None)] };
        for (place, then) in changes {
            self.note(place, "rename", outcome, then);
        }
        Ok(())
    }

    /// Runs a multipart upload, sometimes aborting it, which must change nothing.
    async fn upload(&mut self, at: usize) -> Result<()> {
        let key = self.tracked[at].key.clone();
        let initiated =
            self.bucket.apply(ObjectOp::BeginUpload { key: key.clone(), about: Details::default() }).await?;
        let upload = initiated.version.unwrap_or(VersionId(0));
        let (mut hasher, mut parts) = (blake3::Hasher::new(), Vec::new());
        for number in 1..=1 + self.random.below(3) as u32 {
            let (bytes, hash, content) = self.store().await?;
            let (key, about) = (key.clone(), details_of(hash));
            parts.push((number, about.etag.clone()));
            self.bucket.apply(ObjectOp::PutPart { key, upload, number, content, about }).await?;
            hasher.update(&bytes);
        }
        let hash = Hash(*hasher.finalize().as_bytes());
        if self.random.below(3) == 0 {
            self.bucket.apply(ObjectOp::AbortUpload { key, upload }).await?;
            return self.observe(at).await;
        }
        let (condition, about) = (Condition::default(), details_of(hash));
        let op = ObjectOp::CompleteUpload { key, upload, condition, parts, part_size_min: 0, about };
        let outcome = self.apply(op).await;
        self.note(at, "complete", outcome, Some(hash));
        Ok(())
    }

    async fn observe(&mut self, at: usize) -> Result<()> {
        let TrackedKey { key, state } = &self.tracked[at];
        let (found, allowed_states) = (read(&self.bucket, key).await?, vec![*state]);
        self.object_history.sightings.push(Sighting {
            key: key.to_string(),
            allowed_states,
            found,
            is_last: false,
        });
        Ok(())
    }

    /// Checks that a listing has exactly the expected keys, plus perhaps indeterminate ones.
    async fn list(&mut self) -> Result<()> {
        let listed = list(&self.bucket, &format!("{}/", self.client)).await?;
        for TrackedKey { key, state } in &self.tracked {
            let is_listed = listed.contains(key);
            let found = if is_listed { state.or(Some(Hash::default())) } else { None };
            let (key, allowed_states) = (format!("{key} in a listing"), vec![*state]);
            self.object_history.sightings.push(Sighting { key, allowed_states, found, is_last: false });
        }
        Ok(())
    }

    /// Races other clients to create the same key.
    async fn create(&mut self) -> Result<()> {
        let (_, hash, content) = self.store().await?;
        self.shared_count += 1;
        let name = format!("{SHARED}{}", self.shared_count);
        self.object_history.attempted_keys.push(name.clone());
        let condition = Condition { none_matches: Some("*".to_owned()), ..Condition::default() };
        let op = ObjectOp::Put { key: parse(&name), condition, content, about: details_of(hash) };
        match self.bucket.apply(op).await {
            Ok(_) => self.object_history.created.push((name, hash)),
            Err(e) if e.is_transient() || e.kind() == ErrorKind::Conflict => {}
            Err(e) => self.object_history.refused.push(format!("create {name}: {e}")),
        }
        Ok(())
    }
}

fn details_of(hash: Hash) -> Details {
    Details { etag: format!("{hash:?}"), ..Details::default() }
}

fn parse(key: &str) -> ObjectKey {
    ObjectKey::parse(key).expect("digits and slashes form a valid key")
}
