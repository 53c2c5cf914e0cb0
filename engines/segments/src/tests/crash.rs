//! Goal: acknowledged data survives power cuts, and reads return only data that was written (I-ACK, I-READ).
//! Method: random batches and steps of compaction against a model; the power is cut, or the process killed,
//! at a random operation (also during recovery); the index is rolled back or lost; after each restart every
//! key is read and compared.

use env::Random;
use types::ErrorKind;

use super::*;

const KEYS: u64 = 80;
const SEEDS: u64 = 300;
const RESTARTS: u64 = 8;

/// The states that a reader may observe for a key.
#[derive(Clone, Copy, Debug, PartialEq)]
enum ShardState {
    Absent,
    Present,
    /// The last change was not acknowledged.
    Either,
}

struct Run {
    random: Random,
    disk: FaultyDisk,
    kv: MemKv,
    model: Vec<ShardState>,
    rebuilt: bool,
}

#[test]
fn acknowledged_shards_survive_power_cuts() {
    (0..SEEDS).for_each(|seed| Run::new(seed).run(seed, 0));
}

#[test]
fn acknowledged_shards_survive_power_cuts_and_a_lost_index() {
    (1000..1000 + SEEDS).for_each(|seed| Run::new(seed).run(seed, 3));
}

impl Run {
    fn new(seed: u64) -> Self {
        let model = vec![ShardState::Absent; usize::try_from(KEYS).unwrap()];
        let (disk, kv) = (FaultyDisk::new(seed), MemKv::new(seed));
        Self { random: Random::seeded(seed), disk, kv, model, rebuilt: false }
    }

    /// Loses the index in one of `index_losses` restarts (never when 0).
    fn run(&mut self, seed: u64, index_losses: u64) {
        for restart in 0..RESTARTS {
            self.cut_somewhere();
            if let Ok(engine) = open(&self.disk, &self.kv) {
                // A disk that fails while it is opened gives up its index.
                self.rebuilt |= self.disk.is_cut();
                self.check(&engine, &format!("seed {seed}, restart {restart}"));
                self.work(engine);
            }
            if self.random.below(3) == 0 {
                // Only the process dies. Its writes stay in the page cache, and the next power cut may lose
                // them.
                self.disk.power_on();
            } else {
                self.disk.sim.crash();
                self.disk.power_on();
                self.kv.crash();
            }
            if index_losses > 0 && self.random.below(index_losses) == 0 {
                self.kv = MemKv::new(seed + restart);
                self.rebuilt = true;
            }
        }
        let engine = open(&self.disk, &self.kv).unwrap();
        self.check(&engine, &format!("seed {seed}, end"));
    }

    fn cut_somewhere(&self) {
        self.disk.cut_after(self.random.below(120), self.random.below(2) == 0);
    }

    /// Commits batches until the power is cut.
    fn work(&mut self, mut engine: Engine) {
        while !self.disk.is_cut() {
            if self.random.below(3) == 0 {
                self.compact(&mut engine);
            }
            let batch: Vec<(u64, bool)> = (0..=self.random.below(8))
                .map(|_| (self.random.below(KEYS), self.random.below(3) > 0))
                .collect();
            let changes: Vec<Change> = batch
                .iter()
                .map(|&(n, is_put)| if is_put { put(n) } else { Change::Delete { key: key(n) } })
                .collect();
            let results = engine.commit(&changes);
            for ((n, is_put), result) in batch.into_iter().zip(results) {
                let known = &mut self.model[usize::try_from(n).unwrap()];
                let wanted = if is_put { ShardState::Present } else { ShardState::Absent };
                *known = match result {
                    Ok(()) => wanted,
                    Err(error) => {
                        assert!(self.disk.is_cut(), "{error}");
                        if *known == wanted { wanted } else { ShardState::Either }
                    }
                };
            }
        }
    }

    /// A step or more of compaction, sometimes on a disk that is nearly full.
    fn compact(&self, engine: &mut Engine) {
        let percent = u8::try_from(self.random.below(60)).unwrap();
        if self.random.below(2) == 0 {
            let space = env::Disk::space(&self.disk.sim, std::path::Path::new("/disk")).unwrap();
            self.disk.sim.set_capacity(space.total - space.free + 5000 + self.random.below(30_000));
        }
        for _ in 0..=self.random.below(8) {
            let compacted = compact_a_bit(engine, self.random.below(5000), percent);
            let is_full = compacted.as_ref().is_err_and(|error| error.kind() == ErrorKind::Busy);
            assert!(compacted.is_ok() || is_full || self.disk.is_cut(), "{compacted:?}");
        }
        self.disk.sim.set_capacity(1 << 40);
    }

    fn check(&mut self, engine: &Engine, when: &str) {
        for (n, known) in (0..KEYS).zip(&mut self.model) {
            let found = match read(engine, n) {
                Ok(bytes) => {
                    assert_eq!(bytes, payload(n), "{when}: wrong bytes under key {n}");
                    ShardState::Present
                }
                Err(error) if error.kind() == ErrorKind::NotFound => ShardState::Absent,
                Err(error) => panic!("{when}: key {n}: {error}"),
            };
            assert!(
                *known == found || *known == ShardState::Either,
                "{when}: key {n} is {found:?}, not {known:?}"
            );
            // A disk that failed while opening may expose data that is not durable.
            if !self.disk.is_cut() {
                *known = found;
            }
        }
        let status = engine.shared.status().clone();
        assert_eq!(status.totals.records, count(engine), "{when}");
        check_usage(engine, when);
        assert!(self.rebuilt || status.damage.quarantined == 0, "{when}: a crash was taken for damage");
    }
}
