//! Moves a folder between shared folders and the home while an observer looks for it. Some moves are
//! interrupted.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use client::{Blocks, Cluster, Namespace};
use env::Random;
use env::time::{sleep, timeout};
use proto::namespace::{Contents, Expect, Op};
use types::{NamespaceId, Path, Result};

use super::context::ShareContext;
use super::guest::{apply, note};
use crate::content::Hash;
use crate::session::Session;
use crate::survey::with_retries;

/// Too large to be stored inline, so the file has a chunk.
const FILE_SIZE: usize = 8 << 10;
/// Request timeout.
const OBSERVE_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Pause between observations.
const OBSERVE_PAUSE_MS: u64 = 30;
/// Pause between moves.
const REST_MS: u64 = 800;
/// One move in three is interrupted within this time.
const INTERRUPT_MS: u64 = 400;

/// A possible location of the folder.
type FolderLocation = (NamespaceId, Path);

/// One observation: whether the folder was complete at each location where it existed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveObservation {
    /// Description of the move.
    pub what: String,
    /// State at the source, which is checked first.
    pub at_source: Option<bool>,
    /// State at the target.
    pub at_target: Option<bool>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Leg {
    from: FolderLocation,
    to: FolderLocation,
}

/// The mover and its observer.
pub struct Mover {
    context: Arc<ShareContext>,
    cluster: Arc<Cluster>,
    random: Random,
    places: Vec<NamespaceId>,
    home: FolderLocation,
    expected: Contents,
    hash: Hash,
    leg: Mutex<Option<Leg>>,
    /// Observations of the moving folder.
    pub observations: Mutex<Vec<MoveObservation>>,
}

impl Mover {
    /// Creates a folder in the owner's home, with a file that has a chunk. `annex` is the owner's too, but in
    /// another slot, so that a move to it is a copy and a deletion.
    pub async fn prepare(
        context: Arc<ShareContext>,
        cluster: Arc<Cluster>,
        (home, annex): (Arc<Namespace>, NamespaceId),
        random: Random,
    ) -> Result<Self> {
        let top = Path::parse("/letters")?;
        let dir = Path::parse("/letters/old")?;
        apply(&home, Op::Mkdir { path: dir, parents: true, attributes: Default::default() }).await?;
        for path in ["/letters/a", "/letters/old/b"] {
            apply(&home, note(Path::parse(path)?)).await?;
        }
        let bytes: Bytes = (0..FILE_SIZE / 16).flat_map(|_| random.bytes::<16>()).collect::<Vec<u8>>().into();
        let hash = Hash::of(&bytes);
        let session = Session::of(cluster.clone(), home.clone());
        session.put(&Path::parse("/letters/old/c")?, None, bytes).await?;
        let expected = home.describe(&top).await?.and_then(|found| found.contents).unwrap_or_default();
        let places = [home.id(), annex].into_iter().chain(context.folders.values().copied()).collect();
        let (home, leg, observations) = ((home.id(), top), Mutex::default(), Mutex::default());
        Ok(Self { context, cluster, random, places, home, expected, hash, leg, observations })
    }

    /// Moves and observes the folder until stopped.
    pub async fn run(&self) {
        tokio::join!(self.keep_moving(), self.watch());
    }

    async fn keep_moving(&self) {
        let mut at = self.home.clone();
        let blocks = Blocks::new(self.cluster.clone());
        for number in 0.. {
            sleep(Duration::from_millis(1 + self.random.below(REST_MS))).await;
            if self.context.is_over() {
                break;
            }
            let others: Vec<NamespaceId> = self.places.iter().copied().filter(|id| *id != at.0).collect();
            let target = others[self.random.below(others.len() as u64) as usize];
            // An interrupted move may still take effect, so use a new name each time.
            let to = (
                target,
                Path::parse(&format!("/letters{number}")).expect("letters and digits form a valid name"),
            );
            let leg = Leg { from: at.clone(), to: to.clone() };
            *self.leg.lock().expect("lock poisoned") = Some(leg.clone());
            let (source, target) = (self.namespace(at.0), self.namespace(to.0));
            let moving = target.move_from(&blocks, (&source, &at.1), (&to.1, Expect::Absent));
            let interrupt_ms = match self.random.below(3) {
                0 => 1 + self.random.below(INTERRUPT_MS),
                _ => 60_000,
            };
            let _ = timeout(Duration::from_millis(interrupt_ms), moving).await; // The observer decides.
            match self.find(leg).await {
                Some(found) => at = found,
                None => break,
            }
        }
    }

    /// The folder's location after a possibly interrupted move; `None` if the run ends before it is known.
    async fn find(&self, leg: Leg) -> Option<FolderLocation> {
        while !self.context.is_over() {
            if let Ok(observation) = self.observe(&leg).await {
                let is_there = observation.at_target.is_some();
                self.note(observation);
                return Some(if is_there { leg.to } else { leg.from });
            }
            sleep(Duration::from_millis(OBSERVE_PAUSE_MS)).await;
        }
        None
    }

    async fn watch(&self) {
        while !self.context.is_over() {
            sleep(Duration::from_millis(1 + self.random.below(OBSERVE_PAUSE_MS))).await;
            let Some(current_leg) = self.leg() else { continue };
            if let Ok(Ok(observation)) = timeout(OBSERVE_TIMEOUT, self.observe(&current_leg)).await
                && self.leg().as_ref() == Some(&current_leg)
            {
                self.note(observation);
            }
        }
    }

    fn leg(&self) -> Option<Leg> {
        self.leg.lock().expect("lock poisoned").clone()
    }

    fn note(&self, observation: MoveObservation) {
        self.observations.lock().expect("lock poisoned").push(observation);
    }

    async fn observe(&self, Leg { from, to }: &Leg) -> Result<MoveObservation> {
        let what = format!("{} in {} to {} in {}", from.1, from.0, to.1, to.0);
        let at_source = self.is_complete(from).await?;
        Ok(MoveObservation { what, at_source, at_target: self.is_complete(to).await? })
    }

    /// Whether the folder is complete in the newest state; `None` if it does not exist.
    async fn is_complete(&self, (namespace, path): &FolderLocation) -> Result<Option<bool>> {
        let found = self.namespace(*namespace).describe(path).await?;
        let is_complete = |contents: Contents| {
            let (found, expected) = (contents.totals, self.expected.totals);
            (found.files, found.dirs, found.bytes) == (expected.files, expected.dirs, expected.bytes)
        };
        Ok(found.map(|found| found.contents.is_some_and(is_complete)))
    }

    /// A fresh handle, so that its first read is linearizable.
    fn namespace(&self, id: NamespaceId) -> Arc<Namespace> {
        Arc::new(Namespace::of(self.cluster.clone(), id))
    }

    /// Finds the folder after recovery and verifies its file.
    pub async fn end(&self) -> std::result::Result<(), String> {
        let (namespace, top) = &match self.leg().as_ref() {
            None => self.home.clone(),
            Some(leg) => {
                let observation =
                    with_retries(async || self.observe(leg).await).await.map_err(|e| e.to_string())?;
                let is_there = observation.at_target.is_some();
                self.note(observation);
                if is_there { leg.to.clone() } else { leg.from.clone() }
            }
        };
        let session = Session::of(self.cluster.clone(), self.namespace(*namespace));
        let read = async || {
            let path = Path::parse(&format!("{top}/old/c"))?;
            let opened = session.namespace.open_version(&path, None).await?;
            session.read(opened, None).await
        };
        match with_retries(read).await {
            Ok(hash) if hash == self.hash => Ok(()),
            Ok(_) => Err(format!("{top} in {namespace} differs from what was stored")),
            Err(e) => Err(format!("{top} in {namespace} cannot be read: {e}")),
        }
    }
}
