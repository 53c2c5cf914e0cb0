//! A line in which parties take turns, and so do the parties within each. Pure.

use std::collections::{BTreeMap, VecDeque};

/// Items wait under a path of keys. All paths of a line have the same length.
#[derive(Debug)]
pub(crate) struct FairLine<K, T> {
    /// Only at the end of a path, oldest first.
    items: VecDeque<T>,
    /// Those that have items, each with its place in `order`.
    parties: BTreeMap<K, (u64, FairLine<K, T>)>,
    order: BTreeMap<u64, K>,
    place_count: u64,
    len: usize,
}

impl<K, T> Default for FairLine<K, T> {
    fn default() -> Self {
        Self {
            items: VecDeque::new(),
            parties: BTreeMap::new(),
            order: BTreeMap::new(),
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
            self.order.insert(self.place_count, key.clone());
            self.parties.insert(key.clone(), (self.place_count, Self::default()));
        }
        self.parties.get_mut(key).expect("it was just added").1.push(rest, item);
    }

    /// The oldest item of the party whose turn it is. That party goes to the back.
    pub(crate) fn pop(&mut self) -> Option<T> {
        let Some((_, key)) = self.order.pop_first() else {
            return self.items.pop_front().inspect(|_| self.len -= 1);
        };
        self.place_count += 1;
        self.order.insert(self.place_count, key.clone());
        self.parties.get_mut(&key)?.0 = self.place_count;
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

    #[test]
    fn tenants_take_turns_and_so_do_their_people() {
        assert_eq!(drain(line("Aa1 Aa2 Aa3 Ab1 Ac1 Bd1 Bd2")), "Aa1 Bd1 Ab1 Bd2 Ac1 Aa2 Aa3");
    }

    #[test]
    fn whoever_has_the_most_gives_way() {
        let mut line = line("Aa1 Aa2 Ab1 Ac1 Bd1 Bd2 Bd3");
        assert_eq!([line.evict(), line.evict()], [Some("Aa2"), Some("Bd3")]);
        assert_eq!([line.remove(b"Ab", &"Ab1"), line.remove(b"Ab", &"Ab1")], [Some("Ab1"), None]);
        assert_eq!(drain(line), "Aa1 Bd1 Ac1 Bd2");
    }
}
