//! Buffers access log lines until they are stored.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use s3s::dto::{LoggingEnabled, PartitionDateSource};
use tokio::sync::Notify;
use tracing::warn;
use types::Millis;
use types::limits::DAY_MS;

use crate::limits::{ACCESS_LOG_OBJECT_SIZE, ACCESS_LOG_SIZE_MAX};
use crate::s3::convert;
use crate::s3::rules::Rules;

/// The log buffer. Clones share state.
#[derive(Clone, Debug, Default)]
pub struct Logs(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    buffer: Mutex<LogBuffer>,
    /// Signals that the flush size has been reached.
    full: Notify,
}

#[derive(Debug, Default)]
struct LogBuffer {
    lines: BTreeMap<BatchKey, String>,
    /// Total size of all lines in bytes.
    size: usize,
}

/// Identifies the log lines destined for the same object.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BatchKey {
    /// The source bucket.
    pub source: String,
    /// The target bucket.
    pub target: String,
    /// The target key prefix.
    pub prefix: String,
    /// Keys are partitioned by day.
    is_partitioned: bool,
    /// The event day since 1970, if keys use it instead of the delivery day.
    day: Option<u64>,
}

impl Logs {
    /// Buffers lines for a bucket, dropping them if the buffer is full.
    pub fn add(&self, rules: &Rules, logging: &LoggingEnabled, at: Millis, lines: &str) {
        let format = logging.target_object_key_format.as_ref();
        let parts = format.and_then(|format| format.partitioned_prefix.as_ref());
        let date = parts.and_then(|parts| parts.partition_date_source.as_ref());
        let uses_event_time = date.is_some_and(|date| date.as_str() == PartitionDateSource::EVENT_TIME);
        self.put(
            BatchKey {
                source: rules.name.clone(),
                target: logging.target_bucket.clone(),
                prefix: logging.target_prefix.clone(),
                is_partitioned: parts.is_some(),
                day: uses_event_time.then_some(at.0 / DAY_MS),
            },
            lines,
        );
    }

    /// Drains the buffer.
    pub fn take(&self) -> BTreeMap<BatchKey, String> {
        std::mem::take(&mut *self.lock()).lines
    }

    /// Waits until the flush size is reached.
    pub async fn until_full(&self) {
        self.0.full.notified().await;
    }

    /// Buffers lines for one log object.
    pub fn put(&self, batch_key: BatchKey, lines: &str) {
        let mut buffer = self.lock();
        let size = buffer.size + lines.len();
        if size > ACCESS_LOG_SIZE_MAX {
            return warn!("dropped access log lines of bucket {}: the buffer is full", batch_key.source);
        }
        buffer.lines.entry(batch_key).or_default().push_str(lines);
        buffer.size = size;
        if size >= ACCESS_LOG_OBJECT_SIZE {
            self.0.full.notify_one();
        }
    }

    fn lock(&self) -> MutexGuard<'_, LogBuffer> {
        self.0.buffer.lock().expect("lock poisoned")
    }
}

impl BatchKey {
    /// The key for a log object written at `now`.
    pub fn key(&self, account: &str, region: &str, now: Millis, unique: u64) -> String {
        let date = convert::date(self.day.map_or(now, |day| Millis(day * DAY_MS)));
        let (year, month, day) = (date.year(), date.month() as u8, date.day());
        let (hour, minute, second) = date.to_hms();
        let Self { prefix, source, .. } = self;
        let directory = match self.is_partitioned {
            true => format!("{account}/{region}/{source}/{year}/{month:02}/{day:02}/"),
            false => String::new(),
        };
        format!(
            "{prefix}{directory}{year}-{month:02}-{day:02}-{hour:02}-{minute:02}-{second:02}-{unique:016X}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_keys_contain_the_time() {
        let now = Millis(1_549_411_238_000);
        let batch_key = BatchKey {
            source: "b".to_owned(),
            target: "t".to_owned(),
            prefix: "log/".to_owned(),
            is_partitioned: false,
            day: None,
        };
        let key = |batch_key: &BatchKey| batch_key.key("ann", "eu", now, 255);
        assert_eq!(key(&batch_key), "log/2019-02-06-00-00-38-00000000000000FF");
        let parts = BatchKey { is_partitioned: true, ..batch_key.clone() };
        assert_eq!(key(&parts), "log/ann/eu/b/2019/02/06/2019-02-06-00-00-38-00000000000000FF");
        let events = BatchKey { day: Some(1), ..parts };
        assert_eq!(key(&events), "log/ann/eu/b/1970/01/02/1970-01-02-00-00-00-00000000000000FF");
    }
}
