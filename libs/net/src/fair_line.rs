//! A line in which parties take turns, and so do the parties within each. Pure.

use std::collections::{BTreeMap, VecDeque};

use crate::limits::FAST_PARTY_COUNT_MAX;

/// A party's place in the order. A few that had nothing waiting go ahead, so that whoever asks little need not wait for a
/// whole round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Fast(u64),
    Regular(u64),
}

/// Items wait under a path of keys. All paths of a line have the same length.
#[derive(Debug)]
pub(crate) struct FairLine<K, T> {
    /// Only at the end of a path, oldest first.
    items: VecDeque<T>,
    /// Those that have items, each with its place in `order`.
    parties: BTreeMap<K, (Place, FairLine<K, T>)>,
    order: BTreeMap<Place, K>,
    /// The last turn went to one of those ahead, who get at most every second.
    was_fast: bool,
    place_count: u64,
    len: usize,
}

impl<K, T> Default for FairLine<K, T> {
    fn default() -> Self {
        Self {
            items: VecDeque::new(),
            parties: BTreeMap::new(),
            order: BTreeMap::new(),
            was_fast: false,
            place_count: 0,
            len: 0,
        }
    }
}

impl<K: Clone + Ord, T: PartialEq> FairLine<K, T> {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn push(&mut self, path: &[K], item: T) {
        self.len += 1;
        let Some((key, rest)) = path.split_first() else { return self.items.push_back(item) };
        if !self.parties.contains_key(key) {
            self.place_count += 1;
            let has_room = self.order.range(..Place::Regular(0)).count() < FAST_PARTY_COUNT_MAX;
            let place =
                if has_room { Place::Fast(self.place_count) } else { Place::Regular(self.place_count) };
            self.order.insert(place, key.clone());
            self.parties.insert(key.clone(), (place, Self::default()));
        }
        self.parties.get_mut(key).expect("it was just added").1.push(rest, item);
    }

    /// The oldest item of the party whose turn it is. That party goes to the back.
    pub(crate) fn pop(&mut self) -> Option<T> {
        let regular = self.order.range(Place::Regular(0)..).next().filter(|_| self.was_fast);
        let Some((&place, _)) = regular.or(self.order.first_key_value()) else {
            return self.items.pop_front().inspect(|_| self.len -= 1);
        };
        let key = self.order.remove(&place)?;
        (self.was_fast, self.place_count) = (place < Place::Regular(0), self.place_count + 1);
        self.order.insert(Place::Regular(self.place_count), key.clone());
        self.parties.get_mut(&key)?.0 = Place::Regular(self.place_count);
        self.take_from(&key, Self::pop)
    }

    /// The newest item of the party that has the most.
    pub(crate) fn evict(&mut self) -> Option<T> {
        let longest = self.parties.iter().max_by_key(|(_, (place, line))| (line.len, *place));
        match longest.map(|(key, _)| key.clone()) {
            Some(key) => self.take_from(&key, Self::evict),
            None => self.items.pop_back().inspect(|_| self.len -= 1),
        }
    }

    pub(crate) fn remove(&mut self, path: &[K], item: &T) -> Option<T> {
        match path.split_first() {
            Some((key, rest)) => self.take_from(key, |line| line.remove(rest, item)),
            None => {
                self.items.remove(self.items.iter().position(|it| it == item)?).inspect(|_| self.len -= 1)
            }
        }
    }

    fn take_from(&mut self, key: &K, take: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        let (place, line) = self.parties.get_mut(key)?;
        let item = take(line)?;
        self.len -= 1;
        if line.len == 0 {
            self.order.remove(place);
            self.parties.remove(key);
        }
        Some(item)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each item is its tenant, its person and a number.
    fn line(items: &'static str) -> FairLine<u8, &'static str> {
        let mut line = FairLine::default();
        for item in items.split(' ') {
            line.push(&item.as_bytes()[..2], item);
        }
        line
    }

    fn drain(mut line: FairLine<u8, &'static str>) -> String {
        let order = Vec::from_iter(std::iter::from_fn(|| line.pop())).join(" ");
        assert_eq!((line.len(), line.parties.len(), line.order.len()), (0, 0, 0));
        order
    }

    /// Gives every party a turn, after which none is ahead.
    fn settled(items: &'static str) -> FairLine<u8, &'static str> {
        let mut line = line(items);
        for _ in 0..12 {
            let item = line.pop().unwrap();
            line.push(&item.as_bytes()[..2], item);
        }
        line
    }

    #[test]
    fn tenants_take_turns_and_so_do_their_people() {
        let mut line = settled("Aa1 Aa2 Aa3 Aa4 Aa5 Ab1 Ab2 Ac1 Ac2 Bd1 Bd2 Bd3 Bd4 Bd5 Bd6 Bd7");
        let mut served = Vec::from_iter((0..12).map(|_| &line.pop().unwrap()[..2]));
        served.sort_unstable();
        assert_eq!(served.join(" "), "Aa Aa Ab Ab Ac Ac Bd Bd Bd Bd Bd Bd");
    }

    #[test]
    fn one_who_had_nothing_waiting_need_not_wait_for_a_round() {
        let mut line = settled("Aa1 Aa2 Ab1 Ab2 Ac1 Ac2 Ad1 Ad2 Ae1 Ae2");
        line.push(b"Aq", "Aq1");
        assert_eq!(line.pop(), Some("Aq1"));
    }

    #[test]
    fn whoever_has_the_most_gives_way() {
        let mut line = line("Aa1 Aa2 Ab1 Ac1 Bd1 Bd2 Bd3");
        assert_eq!([line.evict(), line.evict()], [Some("Aa2"), Some("Bd3")]);
        assert_eq!([line.remove(b"Ab", &"Ab1"), line.remove(b"Ab", &"Ab1")], [Some("Ab1"), None]);
        assert_eq!(drain(line), "Aa1 Ac1 Bd1 Bd2");
    }
}
