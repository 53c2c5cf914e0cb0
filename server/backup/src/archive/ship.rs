//! Writes queued items to the archive as segments. Only one writer can create a segment, which fences the others.

use bytes::Bytes;
use env::time::Instant;
use proto::command::{Logged, NamespaceCommand, Stamped};
use proto::map::ROOT;
use types::{Error, ErrorKind, Millis, Result};

use super::segment::{LogItem, LogSegment, heartbeat_period, segment_name};
use super::session::{LogEnd, Session};
use crate::limits::{ARCHIVE_RETRY_PAUSE, DELETE_TIME_MAX, SEGMENT_SIZE_TARGET};

impl Session {
    /// Returns once another writer has come first.
    pub async fn ship(&self, mut end: LogEnd) -> Error {
        // When the log last ended in a point.
        let mut written = None::<Instant>;
        // The last point that was not written. It shows later that nothing had changed until then.
        let mut idle = None;
        let (mut heartbeats, mut fenced) = (0u32, self.now());
        loop {
            self.until(|state| !state.queue.is_empty()).await;
            let (number, mut segment) = self.take_segment(&mut end);
            let (point, ends_in_point) =
                (segment.last_point(), matches!(segment.items.last(), Some(LogItem::Point(_))));
            let has_news = !segment.is_heartbeat() || self.state.borrow().has_just_copied(segment.copied);
            if has_news || written.is_none_or(|at| (env::time::now() - at) >= heartbeat_period(heartbeats)) {
                heartbeats = if segment.is_heartbeat() { heartbeats.saturating_add(1) } else { 0 };
                segment.items.splice(..0, idle.take().map(LogItem::Point));
                let plain = Bytes::from(proto::encode_plain(&segment));
                let hash = *blake3::hash(&plain).as_bytes();
                self.state.send_modify(|state| state.writing = hash);
                if let Err(e) = self.write(number, plain, fenced).await {
                    return e;
                }
                fenced = self.now();
                self.note_backlog(&segment);
                (written, end.catalog_at) = (ends_in_point.then(env::time::now), Some(segment.catalog_at));
                self.state.send_modify(|state| {
                    if segment.chunks().next().is_some() {
                        state.content_time = if state.copied >= state.listed {
                            state.metadata_time
                        } else {
                            state.content_time
                        };
                        state.listed = number + 1;
                    } else if state.copied == number {
                        state.copied += 1;
                    }
                    (state.next, state.published_copied) = ((number + 1, hash), segment.copied);
                    state.alone_from.get_or_insert(env::time::now() + DELETE_TIME_MAX);
                    segment.catalog.into_iter().for_each(|catalog| state.published = catalog);
                });
            } else {
                idle = point;
            }
            self.note_lags();
            self.state.send_modify(|state| {
                state.metadata_time = point.map(|point| point.from).or(state.metadata_time)
            });
        }
    }

    /// A new writer learns how far the last one was behind from the age of the changes that it has left.
    fn note_backlog(&self, segment: &LogSegment) {
        if self.state.borrow().metadata_time.is_some() {
            return;
        }
        let time_of = |item: &LogItem| match item {
            LogItem::Commands(partition, _, commands) if *partition != ROOT => {
                let Logged::Command { body, .. } = Logged::read(commands.first()?).ok()? else { return None };
                Some(proto::decode::<Stamped<NamespaceCommand>>(body).ok()?.time)
            }
            _ => None,
        };
        let age = segment.items.iter().filter_map(time_of).min().map_or(0, |oldest| self.now().since(oldest));
        self.state.send_modify(|state| {
            state.worst_lags = (state.worst_lags.0.max(age), state.worst_lags.1.max(age))
        });
    }

    fn take_segment(&self, end: &mut LogEnd) -> (u64, LogSegment) {
        let history = self.site.cluster.map().epoch.history();
        let (mut number, mut segment) =
            (0, LogSegment { history, stretch: end.stretch, ..LogSegment::default() });
        self.state.send_modify(|state| {
            let mut taken = 0;
            while taken < SEGMENT_SIZE_TARGET
                && let Some((item, size, cursors)) = state.queue.pop_front()
            {
                if matches!(item, LogItem::Gap(_)) {
                    end.cursors.clear();
                }
                end.cursors.extend(cursors);
                segment.items.push(item);
                taken += size;
            }
            state.queued_size -= taken;
            (number, segment.previous) = state.next;
            let unchanged = end.catalog_at.filter(|_| state.catalog == state.published);
            (segment.copied, segment.catalog_at) = (state.copied, unchanged.unwrap_or(number));
            segment.catalog = unchanged.is_none().then(|| state.catalog.clone());
        });
        (segment.cursors, end.stretch) = (end.cursors.clone(), segment.last_stretch());
        (number, segment)
    }

    /// Tries until the segment exists. `Conflict` if it is another one.
    async fn write(&self, number: u64, plain: Bytes, fenced: Millis) -> Result<()> {
        let name = segment_name(number);
        let create = async || match self
            .archive
            .store
            .create(&name, self.archive.seal(&name, plain.clone()).await?)
            .await
        {
            // The answer to an earlier attempt may have been lost.
            Err(e) if e.kind() == ErrorKind::Exists => match self.archive.read(&name).await {
                Err(e) if e.kind() == ErrorKind::Corrupt => Ok(false),
                found => Ok(found? == plain),
            },
            created => created.map(|()| true),
        };
        // After a long pause, a successor may have written this segment and pruned it again.
        let attempt = async || {
            let has_paused = self.now().since(fenced) > self.site.day_ms();
            Ok(!(has_paused && self.archive.last_segment().await? > Some(number)) && create().await?)
        };
        loop {
            match self.problems.note("log", attempt().await) {
                Some(true) => return Ok(()),
                Some(false) => return Err(Error::conflict(format!("another writer has created {name}"))),
                None => env::time::sleep(ARCHIVE_RETRY_PAUSE).await,
            }
        }
    }
}
