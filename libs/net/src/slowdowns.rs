//! Counts whom a server refuses for lack of capacity.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use env::time::{self, Instant};
use proto::overload::{Shortage, Slowdown};

use crate::fair_queue::Party;
use crate::limits::{SLOWED_NAME_COUNT, SLOWED_PARTY_COUNT_MAX, SLOWED_PERIOD};

/// A server's refusals.
#[derive(Debug, Default)]
pub struct Slowdowns(Mutex<Tally>);

#[derive(Debug, Default)]
struct Tally {
    totals: BTreeMap<Shortage, u64>,
    /// Those of this period, and of the one before. `None` stands for all who found no room here.
    periods: [BTreeMap<(Shortage, Option<Party>), u64>; 2],
    began: Option<Instant>,
}

impl Slowdowns {
    pub(crate) fn count(&self, shortage: Shortage, who: Party) {
        let mut tally = self.lock();
        *tally.totals.entry(shortage).or_default() += 1;
        let (period, key) = (&mut tally.periods[0], (shortage, Some(who)));
        let has_room = period.len() < SLOWED_PARTY_COUNT_MAX || period.contains_key(&key);
        *period.entry(if has_room { key } else { (shortage, None) }).or_default() += 1;
    }

    /// All refusals for one reason.
    pub fn total(&self, shortage: Shortage) -> u64 {
        self.lock().totals.get(&shortage).copied().unwrap_or(0)
    }

    /// For each reason, the few who were refused most in the last one or two periods, and then the others together.
    pub fn recent(&self) -> Vec<Slowdown> {
        let mut counts = BTreeMap::<Shortage, BTreeMap<Option<Party>, u64>>::new();
        for ((shortage, who), count) in self.lock().periods.iter().flatten() {
            *counts.entry(*shortage).or_default().entry(who.clone()).or_default() += count;
        }
        let mut found = Vec::new();
        for (shortage, counts) in counts {
            let mut left: u64 = counts.values().sum();
            let mut named = Vec::from_iter(counts.into_iter().filter_map(|(who, count)| Some((who?, count))));
            named.sort_by_key(|(_, count)| Reverse(*count));
            for (who, count) in named.into_iter().take(SLOWED_NAME_COUNT) {
                left -= count;
                found.push(Slowdown::new(shortage, who.to_string(), count));
            }
            found.extend((left > 0).then(|| Slowdown::new(shortage, "others".to_owned(), left)));
        }
        found
    }

    fn lock(&self) -> MutexGuard<'_, Tally> {
        let (mut tally, now) = (self.0.lock().expect("lock poisoned"), time::now());
        let began = *tally.began.get_or_insert(now);
        if now >= began + 2 * SLOWED_PERIOD {
            (tally.periods, tally.began) = (Default::default(), Some(now));
        } else if now >= began + SLOWED_PERIOD {
            tally.periods = [BTreeMap::new(), std::mem::take(&mut tally.periods[0])];
            tally.began = Some(began + SLOWED_PERIOD);
        }
        tally
    }
}
