//! Who watches which namespace on this node, and how far each partition's feed has come.
//!
//! Owns: waking only those whom a change concerns, and telling a crowd from a few.
//! Knows nothing of: requests, permissions.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use env::time::Instant;
use net::CROWD_COUNT_MIN;
use proto::slots::SlotMap;
use proto::waiting::PartitionNews;
use tokio::sync::watch;
use types::{NamespaceId, PartitionId, Seq, Slot};

use crate::limits::WATCH_LINGER_TIME;

/// What a node knows about a namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    /// Differs from all earlier ones whenever anything about the namespace may have changed.
    pub stamp: u64,
    /// Its journal head, if that is known.
    pub head: Option<Seq>,
    /// The last change has woken a crowd.
    pub is_crowded: bool,
}

/// The state of a partition's feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Starting,
    /// Every change after this log index is going to be reported.
    At(u64),
    Broken,
}

/// The changes that the one who follows all namespaces has not taken yet.
#[derive(Debug, Default)]
pub(crate) struct Backlog {
    pub heads: BTreeMap<NamespaceId, Seq>,
    pub gaps: BTreeSet<PartitionId>,
}

#[derive(Debug, Default)]
pub(crate) struct Watchers {
    namespaces: BTreeMap<NamespaceId, Watched>,
    /// When each subscription ended, oldest first.
    ended: VecDeque<(Instant, NamespaceId)>,
    stamp_count: u64,
    pub sources: BTreeMap<PartitionId, Source>,
    pub backlog: Option<Backlog>,
}

#[derive(Debug)]
struct Watched {
    position: watch::Sender<Position>,
    /// Its subscriptions, those in `ended` included.
    count: usize,
}

impl Watchers {
    pub(crate) fn subscribe(&mut self, id: NamespaceId) -> watch::Receiver<Position> {
        self.stamp_count += 1;
        let position = Position { stamp: self.stamp_count, head: None, is_crowded: false };
        let new = || Watched { position: watch::Sender::new(position), count: 0 };
        let watched = self.namespaces.entry(id).or_insert_with(new);
        watched.count += 1;
        watched.position.subscribe()
    }

    pub(crate) fn unsubscribe(&mut self, id: NamespaceId, now: Instant) {
        self.ended.push_back((now, id));
        self.forget_unwatched(now);
    }

    /// Whether anybody needs a partition's feed.
    pub(crate) fn wants(&mut self, slots: &SlotMap, partition: PartitionId, now: Instant) -> bool {
        self.forget_unwatched(now);
        self.backlog.is_some()
            || slots.of(partition).into_iter().any(|range| self.within(range).next().is_some())
    }

    /// Takes an answer of a partition's feed, which is then in the state `source`.
    pub(crate) fn learn(
        &mut self,
        slots: &SlotMap,
        partition: PartitionId,
        source: Source,
        news: PartitionNews,
    ) {
        let before = self.sources.insert(partition, source);
        let is_continued =
            before.as_ref().map(std::mem::discriminant) == Some(std::mem::discriminant(&source));
        if news.has_gap || !is_continued {
            self.touch_slots(slots.of(partition));
        }
        if let Some(backlog) = &mut self.backlog {
            backlog.heads.extend(news.heads.iter().copied());
            backlog.gaps.extend(news.has_gap.then_some(partition));
        }
        self.touch_slots(news.alarms.into_iter().map(|slot| (slot, slot)).collect());
        let heads = news.heads.into_iter().map(|(id, head)| (id, Some(head)));
        for (id, head) in heads.chain(news.others.into_iter().map(|id| (id, None))) {
            let Some(Watched { position, .. }) = self.namespaces.get(&id) else { continue };
            self.stamp_count += 1;
            let (stamp, is_crowded) = (self.stamp_count, position.receiver_count() >= CROWD_COUNT_MIN);
            position.send_modify(|known| *known = Position { stamp, head: head.max(known.head), is_crowded });
        }
    }

    /// Wakes all who watch these ranges of slots, about which nothing is known any more.
    pub(crate) fn touch_slots(&mut self, ranges: Vec<(Slot, Slot)>) {
        self.stamp_count += 1;
        let touched = Vec::from_iter(ranges.into_iter().flat_map(|range| self.within(range)));
        let is_crowded =
            touched.iter().map(|it| it.position.receiver_count()).sum::<usize>() >= CROWD_COUNT_MIN;
        for watched in touched {
            watched.position.send_replace(Position { stamp: self.stamp_count, head: None, is_crowded });
        }
    }

    /// Records a head that was fetched while the namespace had this stamp.
    pub(crate) fn set_head(&self, id: NamespaceId, stamp: u64, head: Seq) {
        if let Some(watched) = self.namespaces.get(&id) {
            watched.position.send_if_modified(|known| {
                known.head = known.head.max((known.stamp == stamp).then_some(head));
                false
            });
        }
    }

    pub(crate) fn watcher_count(&self, id: NamespaceId) -> usize {
        self.namespaces.get(&id).map_or(0, |watched| watched.position.receiver_count())
    }

    fn within(&self, (first, last): (Slot, Slot)) -> impl Iterator<Item = &Watched> {
        let from_first = self.namespaces.range(NamespaceId::new(first, 0)..);
        from_first.take_while(move |(id, _)| id.slot() <= last).map(|(_, watched)| watched)
    }

    fn forget_unwatched(&mut self, now: Instant) {
        while let Some((_, id)) = self.ended.front().copied().filter(|(at, _)| *at + WATCH_LINGER_TIME <= now)
        {
            self.ended.pop_front();
            match self.namespaces.get_mut(&id) {
                Some(watched) if watched.count > 1 => watched.count -= 1,
                _ => drop(self.namespaces.remove(&id)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARTITIONS: [PartitionId; 2] = [PartitionId(1), PartitionId(2)];

    fn id(slot: u16, number: u64) -> NamespaceId {
        NamespaceId::new(Slot::new(slot).unwrap(), number)
    }

    #[test]
    fn news_wake_only_those_whom_they_concern() {
        let (slots, mut watchers) = (SlotMap::shared_out(&PARTITIONS), Watchers::default());
        let mut positions =
            [id(0, 1), id(0, 2), id(1, 1), id(Slot::COUNT - 1, 1)].map(|id| watchers.subscribe(id));
        let mut woken = |source, news| {
            watchers.learn(&slots, PARTITIONS[0], source, news);
            positions.each_mut().map(|it| u8::from(it.borrow_and_update().has_changed()))
        };
        let none = PartitionNews::default;
        assert_eq!(woken(Source::At(1), none()), [1, 1, 1, 0], "the feed has begun");
        assert_eq!(woken(Source::At(2), none()), [0, 0, 0, 0]);
        assert_eq!(
            woken(Source::At(3), PartitionNews { heads: vec![(id(0, 2), Seq(7))], ..none() }),
            [0, 1, 0, 0]
        );
        assert_eq!(woken(Source::At(4), PartitionNews { others: vec![id(1, 1)], ..none() }), [0, 0, 1, 0]);
        assert_eq!(
            woken(Source::At(5), PartitionNews { alarms: vec![Slot::default()], ..none() }),
            [1, 1, 0, 0]
        );
        assert_eq!(woken(Source::At(6), PartitionNews { has_gap: true, ..none() }), [1, 1, 1, 0]);
        assert_eq!([woken(Source::Broken, none()), woken(Source::Broken, none())], [[1, 1, 1, 0], [0; 4]]);
    }

    #[test]
    fn a_namespace_keeps_its_stamp_between_two_waits_and_is_then_forgotten() {
        let (slots, mut watchers, start) =
            (SlotMap::shared_out(&PARTITIONS), Watchers::default(), env::time::now());
        let first = *watchers.subscribe(id(0, 1)).borrow();
        watchers.unsubscribe(id(0, 1), start);
        assert_eq!(*watchers.subscribe(id(0, 1)).borrow(), first);
        assert!(watchers.wants(&slots, PARTITIONS[0], start + WATCH_LINGER_TIME));
        assert!(!watchers.wants(&slots, PARTITIONS[1], start));
        watchers.unsubscribe(id(0, 1), start + WATCH_LINGER_TIME);
        assert!(!watchers.wants(&slots, PARTITIONS[0], start + 2 * WATCH_LINGER_TIME));
        assert_ne!(watchers.subscribe(id(0, 1)).borrow().stamp, first.stamp);
    }
}
