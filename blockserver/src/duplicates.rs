//! Answers the sender of a chunk that is stored already as if it were new, without writing it again (decision 0022).

use std::time::Duration;

use env::time::now;
use proto::map::DiskState;
use proto::seal::Receipt;
use types::Result;
use types::limits::CHUNK_SIZE_MAX;

use crate::limits::DUPLICATE_DELAY_MAX;
use crate::put::Incoming;
use crate::server::Blockserver;

/// How long the latest new chunk took to store, for each power of two in size.
#[derive(Debug, Default)]
pub(crate) struct WriteTimes([Duration; CHUNK_SIZE_MAX.ilog2() as usize + 1]);

impl WriteTimes {
    fn record(&mut self, size: usize, took: Duration) {
        self.0[size.ilog2() as usize] = took.min(DUPLICATE_DELAY_MAX);
    }

    /// The time for the nearest size that has been written.
    fn like(&self, size: usize) -> Duration {
        let known = (0_u32..).zip(self.0).filter(|(_, took)| !took.is_zero());
        known.min_by_key(|(class, _)| class.abs_diff(size.ilog2())).map_or(Duration::ZERO, |(_, took)| took)
    }
}

impl Blockserver {
    /// Stores a chunk that somebody has sent, unless this region has it.
    pub(crate) async fn store_unless_known(&self, mut incoming: Incoming) -> Result<Receipt> {
        let (started, size, chunk) = (now(), incoming.body.len(), incoming.chunk);
        let possession = *incoming.possession.get_or_insert_with(|| chunk::possession(&incoming.body));
        let (map, mark) = (self.current_map(), incoming.mark);
        // Where a new chunk may be refused for lack of space, a known one must be too.
        let has_room =
            map.slots(map.pg(&chunk.id))?.iter().all(|slot| map.state(slot.disk) != Some(DiskState::Full));
        if has_room && let Some(receipt) = self.links.pin_arrived((chunk, possession, mark)).await? {
            let delay = self.write_times.lock().expect("lock poisoned").like(size);
            env::time::sleep(delay.saturating_sub(now().saturating_duration_since(started))).await;
            return Ok(receipt);
        }
        let (first_mark, stored) = self.store_once(incoming)?;
        let receipt = stored.await?;
        if mark.is_some() && mark != first_mark {
            // It has joined the write of another sender.
            self.links.pin_arrived((chunk, possession, mark)).await?;
        }
        let took = now().saturating_duration_since(started);
        self.write_times.lock().expect("lock poisoned").record(size, took);
        Ok(receipt)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duplicate_takes_as_long_as_the_nearest_write() {
        let (mut times, ms) = (WriteTimes::default(), Duration::from_millis);
        assert_eq!(times.like(5000), Duration::ZERO);
        times.record(5000, ms(3));
        times.record(CHUNK_SIZE_MAX, Duration::from_secs(60));
        assert_eq!(
            [1, 8000, CHUNK_SIZE_MAX - 1].map(|size| times.like(size)),
            [ms(3), ms(3), DUPLICATE_DELAY_MAX]
        );
    }
}
