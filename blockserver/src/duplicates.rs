//! Answers the sender of a chunk that is stored already as if it were new, without writing it again (decision 0022).

use env::time::now;
use proto::map::DiskState;
use proto::seal::Receipt;
use types::Result;

use crate::put::Incoming;
use crate::server::Blockserver;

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
