//! Reads the partitions' logs once a second, so that each reading ends in a point that can be restored (I-CUT).

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use env::mutant::Mutant;
use futures::future::try_join_all;
use proto::archive::{LogRead, ReadLog};
use proto::map::{PartitionKind, ROOT};
use tree::cut;
use types::{PartitionId, Result};

use super::segment::{Cursors, LogItem, LogPoint};
use super::session::Session;
use crate::limits::{ARCHIVE_POINT_PERIOD, ARCHIVE_QUEUE_SIZE_MAX, ARCHIVE_READ_TIMEOUT};

/// A position in all logs.
struct Follower<'a> {
    session: &'a Session,
    stretch: u64,
    cursors: Cursors,
    /// The moves whose rows have been seen to leave their source.
    erasing: BTreeSet<u64>,
}

impl Session {
    /// Queues the items that follow the cursors.
    pub async fn follow(&self, stretch: u64, cursors: Cursors) -> Infallible {
        let mut follower = Follower { session: self, stretch, cursors, erasing: BTreeSet::new() };
        loop {
            self.until(|state| state.queued_size < ARCHIVE_QUEUE_SIZE_MAX).await;
            let started = env::time::now();
            let read = follower.read().await;
            // Only a long silence is worth reporting, which the lag does.
            let is_done = read.unwrap_or_else(|e| {
                tracing::debug!("the archiver cannot read the logs: {e}");
                (env::time::now() - started) < ARCHIVE_POINT_PERIOD
            });
            if is_done {
                let period = ARCHIVE_POINT_PERIOD.as_millis() as u64;
                env::time::sleep(Duration::from_millis(period - self.now().0 % period)).await;
            }
        }
    }
}

impl Follower<'_> {
    /// Reads each log once. Returns whether that has made a point.
    async fn read(&mut self) -> Result<bool> {
        let (map, from) = (self.session.site.cluster.map(), self.session.now());
        let trees = self.read_all(map.of_kind(PartitionKind::Tree).collect()).await?;
        let until = self.session.now();
        // Chunks and keys exist before the files that use them, so reading them later misses none.
        let indexes = map
            .stores()
            .filter(|store| !map.has_regions() || store.has_quorum())
            .flat_map(|store| store.partitions());
        let others = self.read_all(indexes.chain([ROOT]).collect()).await?;
        let reads = Vec::from_iter(trees.into_iter().chain(others));
        let is_overlooked = |id| Mutant::ArchiveGapIgnored.is_planted() && self.cursors.contains_key(id);
        let has_gap = reads.iter().any(|(id, read)| read.commands.is_none() && !is_overlooked(id));
        let (mut items, mut is_point) = (Vec::new(), !has_gap);
        if has_gap {
            self.stretch = self.session.site.cluster.env.random.u64();
            self.cursors = reads.iter().map(|(id, read)| (*id, read.cursor)).collect();
            items.push((LogItem::Gap(self.stretch), 0, self.cursors.clone()));
        }
        for (id, LogRead { commands, cursor, more }) in reads {
            is_point &= !more;
            let commands = commands.unwrap_or_default();
            let has_moved = self.cursors.insert(id, cursor) != Some(cursor);
            let size = commands.iter().map(|command| command.len()).sum();
            let kind = map.partition(id)?.kind;
            // The target may have been read before it had the whole slot, but will not be in the next reading.
            for id in commands.iter().filter(|_| kind == PartitionKind::Tree).filter_map(cut::erasing_move) {
                is_point &= !self.erasing.insert(id) || Mutant::CutBeforeImport.is_planted();
            }
            let item = match kind {
                PartitionKind::Index => {
                    LogItem::Chunks(commands.iter().flat_map(|command| cut::registered(command)).collect())
                }
                _ if has_gap => continue,
                _ => LogItem::Commands(id, cursor.commands + 1 - commands.len() as u64, commands),
            };
            items.extend((has_moved || size > 0).then(|| (item, size, Cursors::from([(id, cursor)]))));
        }
        items.extend(
            is_point
                .then(|| (LogItem::Point(LogPoint { from, until }), size_of::<LogItem>(), Cursors::new())),
        );
        self.session.state.send_modify(|state| {
            state.queued_size += items.iter().map(|(_, size, _)| size).sum::<usize>();
            state.queue.extend(items);
            state.stretch = Some(self.stretch);
        });
        Ok(is_point)
    }

    async fn read_all(&self, partitions: Vec<PartitionId>) -> Result<Vec<(PartitionId, LogRead)>> {
        let (cluster, deadline) = (&self.session.site.cluster, env::time::now() + ARCHIVE_READ_TIMEOUT);
        let read = |partition| async move {
            let request = ReadLog { partition, after: self.cursors.get(&partition).copied() };
            Ok((partition, cluster.ask_until(partition, &request, ARCHIVE_READ_TIMEOUT, deadline).await?))
        };
        try_join_all(partitions.into_iter().map(read)).await
    }
}
