//! The MD5 of request bodies, which is their ETag in S3, several at a time.
//!
//! Owns: sharing the processor's vector lanes among concurrent uploads.
//! Knows nothing of: requests.
//!
//! One MD5 is a chain that cannot be sped up, but sixteen cost little more than two. So a body's bytes wait in a backlog,
//! and whoever has to shorten theirs takes other bodies' along.

mod limits;
mod state;
#[cfg(target_arch = "x86_64")]
mod vector;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use bytes::{Buf, Bytes};

use limits::{BACKLOG_SIZE_MAX, LANE_COUNT, ROUND_SIZE};
use state::{BLOCK_SIZE, State};

/// The bodies that have enough for a round, longest waiting first.
static READY: Mutex<VecDeque<Weak<Lane>>> = Mutex::new(VecDeque::new());

/// The hash of one body.
#[derive(Debug, Default)]
pub struct BodyMd5 {
    lane: Arc<Lane>,
    /// The start of the next block.
    tail: Vec<u8>,
}

#[derive(Debug, Default)]
struct Lane {
    /// Held for a whole round. Only the lane's owner ever waits for it.
    state: Mutex<State>,
    backlog: Mutex<Backlog>,
}

#[derive(Debug, Default)]
struct Backlog {
    /// Whole blocks.
    pieces: VecDeque<Bytes>,
    size: usize,
    is_ready: bool,
}

impl BodyMd5 {
    /// Adds the next bytes.
    pub fn update(&mut self, mut bytes: Bytes) {
        if !self.tail.is_empty() {
            self.tail.extend_from_slice(&bytes.split_to(bytes.len().min(BLOCK_SIZE - self.tail.len())));
            if self.tail.len() == BLOCK_SIZE {
                self.lane.push(std::mem::take(&mut self.tail).into());
            }
        }
        self.lane.push(bytes.split_to(bytes.len() - bytes.len() % BLOCK_SIZE));
        self.tail.extend_from_slice(&bytes);
        if self.lane.backlog_size() > BACKLOG_SIZE_MAX {
            drop(self.lane.shorten(BACKLOG_SIZE_MAX));
        }
    }

    /// Hashes what is still waiting, and returns the 16 bytes of the MD5.
    pub fn finalize(self) -> [u8; 16] {
        self.lane.shorten(0).finalize(&self.tail)
    }
}

impl Lane {
    fn push(self: &Arc<Self>, blocks: Bytes) {
        let mut backlog = lock(&self.backlog);
        backlog.size += blocks.len();
        backlog.pieces.extend(Some(blocks).filter(|blocks| !blocks.is_empty()));
        self.line_up(&mut backlog);
    }

    fn line_up(self: &Arc<Self>, backlog: &mut Backlog) {
        if backlog.size >= ROUND_SIZE && !std::mem::replace(&mut backlog.is_ready, true) {
            let mut ready = lock(&READY);
            while ready.front().is_some_and(|lane| lane.strong_count() == 0) {
                ready.pop_front();
            }
            ready.push_back(Arc::downgrade(self));
        }
    }

    fn backlog_size(&self) -> usize {
        lock(&self.backlog).size
    }

    /// Hashes until no more than `size` bytes are left.
    fn shorten(self: &Arc<Self>, size: usize) -> MutexGuard<'_, State> {
        let mut own = lock(&self.state);
        while self.backlog_size() > size {
            // A small body must not wait for large ones.
            let others = if self.backlog_size() < ROUND_SIZE { Vec::new() } else { take_ready() };
            let mut held =
                Vec::from_iter(others.iter().filter_map(|lane| Some((lane.state.try_lock().ok()?, lane))));
            let others = held.iter_mut().map(|(state, lane)| (&mut **state, lane.take_round()));
            hash(others.chain([(&mut *own, self.take_round())]).collect());
        }
        own
    }

    fn take_round(self: &Arc<Self>) -> VecDeque<Bytes> {
        let (mut backlog, mut round, mut wanted) = (lock(&self.backlog), VecDeque::new(), ROUND_SIZE);
        while wanted > 0
            && let Some(piece) = backlog.pieces.front_mut()
        {
            let taken = piece.split_to(piece.len().min(wanted));
            if piece.is_empty() {
                backlog.pieces.pop_front();
            }
            (backlog.size, wanted) = (backlog.size - taken.len(), wanted - taken.len());
            round.push_back(taken);
        }
        self.line_up(&mut backlog);
        round
    }
}

/// Each of them lines up again after its round, if it still has enough.
fn take_ready() -> Vec<Arc<Lane>> {
    let mut ready = lock(&READY);
    let lanes = std::iter::from_fn(|| ready.pop_front()).filter_map(|lane| lane.upgrade());
    let lanes = Vec::from_iter(lanes.take(LANE_COUNT - 1));
    drop(ready);
    lanes.iter().for_each(|lane| lock(&lane.backlog).is_ready = false);
    lanes
}

/// Hashes all pieces, in step for as long as several lanes have some.
fn hash(mut lanes: Vec<(&mut State, VecDeque<Bytes>)>) {
    loop {
        lanes.retain(|(_, pieces)| !pieces.is_empty());
        let Some(size) = lanes.iter().map(|(_, pieces)| pieces[0].len()).min() else { return };
        let fronts = lanes.iter_mut().map(|(state, pieces)| (&mut **state, &pieces[0][..size]));
        state::advance(&mut Vec::from_iter(fronts));
        for (_, pieces) in &mut lanes {
            pieces[0].advance(size);
            if pieces[0].is_empty() {
                pieces.pop_front();
            }
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("lock poisoned")
}

#[cfg(test)]
mod tests {
    use env::Random;
    use fast_md5::Md5;

    use super::*;

    /// Feeds bodies in random turns and pieces, abandons some, and compares the others with a plain MD5.
    fn check(seed: u64) {
        let random = Random::seeded(seed);
        let noise = Bytes::from_iter((0..1 << 17).flat_map(|_| random.bytes::<8>()));
        let mut bodies = Vec::from_iter((0..1 + seed * 3).map(|_| (BodyMd5::default(), Md5::new())));
        while !bodies.is_empty() {
            let index = random.below(bodies.len() as u64) as usize;
            let size_max = [70, 70_000, 70_000, 700_000][random.below(4) as usize];
            let start = random.below(100_000) as usize;
            let piece = noise.slice(start..start + random.below(size_max) as usize);
            bodies[index].1.update(&piece);
            bodies[index].0.update(piece);
            assert!(bodies[index].0.lane.backlog_size() <= BACKLOG_SIZE_MAX);
            match random.below(30) {
                0 => drop(bodies.swap_remove(index)),
                1..=2 => {
                    let (ours, plain) = bodies.swap_remove(index);
                    assert_eq!(ours.finalize(), plain.finalize(), "seed {seed}");
                }
                _ => {}
            }
        }
    }

    #[tokio::test]
    async fn concurrent_bodies_get_their_own_hashes() {
        let checks = (0..8).map(|seed| {
            env::task::blocking(move || {
                check(seed);
                Ok(())
            })
        });
        futures::future::try_join_all(checks).await.unwrap();
        assert_eq!(types::hex(BodyMd5::default().finalize()), "d41d8cd98f00b204e9800998ecf8427e");
    }
}
