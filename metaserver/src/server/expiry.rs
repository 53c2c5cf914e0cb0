//! Applies lifecycle rules. Each partition's leader scans its buckets page by page and deletes expired
//! objects as an editor would: conditionally, and respecting locks.

use std::sync::Arc;
use std::time::Duration;

use env::time::now;
use proto::buckets::{ListObjects, ListUploads, Listed, ObjectMark, OpenObject, Span};
use proto::command::NamespaceCommand;
use proto::expiry::{ExpiryRule, TAGGING, days_later};
use proto::namespace::{Freshness, Mode, Op, View, WriteNamespace, Written};
use proto::objects::{Condition, ObjectOp};
use raft::{Group, State};
use tracing::warn;
use tree::namespace::{self, ExpiryAction, KeySweepState, fate};
use types::limits::OBJECT_PAGE_COUNT_MAX;
use types::{ErrorKind, Identity, Millis, NamespaceId, RequestId, Result, Seq};

use super::core::Metaserver;
use crate::limits::{EXPIRY_BATCH_COUNT, EXPIRY_PAUSE, EXPIRY_SCAN_COUNT, NODE_WATCH_PERIOD};

/// The operations for one page, and the continuation marker.
type Swept<M> = (Vec<ObjectOp>, Option<M>);

/// Applies the lifecycle rules of buckets.
#[derive(Debug)]
pub(super) struct ObjectExpiry {
    server: Arc<Metaserver>,
    expiry_day: Duration,
}

impl ObjectExpiry {
    pub(super) fn new(server: Arc<Metaserver>, expiry_day: Duration) -> Self {
        Self { server, expiry_day }
    }

    /// Deletes expired objects several times a day, while the clock is trusted.
    pub(super) async fn expire_objects(self: Arc<Self>) {
        let period = self.expiry_day / EXPIRY_SCAN_COUNT;
        let (mut clock_trust, mut last_check) = (self.server.clock_trust(self.expiry_day), now());
        while !self.server.is_retired() {
            // Sleep in short steps, so that a retired server releases its store promptly.
            env::time::sleep(NODE_WATCH_PERIOD).await;
            if last_check.elapsed() < period {
                continue;
            }
            last_check = now();
            if !clock_trust.sample(self.server.clocks(), period) {
                continue;
            }
            for group in self.server.led_trees() {
                if let Err(e) = self.expire_in(&group).await {
                    warn!(partition = %group.id(), "could not remove all expired objects, trying again: {e}");
                }
            }
        }
    }

    async fn expire_in(&self, group: &Arc<Group>) -> Result<()> {
        let mut after = None;
        while let Some((id, rules)) =
            self.server.read(group, move |state| namespace::next_expiring(state, after)).await?
        {
            after = Some(id);
            let rules = Arc::new(rules);
            let objects = self.expire_objects_of(group, id, rules.clone()).await;
            // No bucket holds up the others. A deleted one keeps its rules for as long as it can return.
            match objects.and(self.expire_uploads_of(group, id, rules).await) {
                Err(e) if !group.is_leader() => return Err(e),
                Err(e) if e.kind() != ErrorKind::NotFound => {
                    warn!(namespace = %id, "could not remove a bucket's expired objects, trying again: {e}")
                }
                _ => {}
            }
        }
        Ok(())
    }

    async fn expire_objects_of(
        &self,
        group: &Arc<Group>,
        id: NamespaceId,
        rules: Arc<Vec<ExpiryRule>>,
    ) -> Result<()> {
        let (mut mark, mut passed) = (None, KeySweepState::default());
        loop {
            let (rules, time) = (rules.clone(), self.expiry_time());
            let sweep = move |state: &State| {
                let swept = sweep(state, id, &rules, time, mark, &mut passed)?;
                Ok((swept, passed))
            };
            let ((ops, next), seen) = self.server.read(group, sweep).await?;
            self.remove(group, id, ops).await?;
            if next.is_none() {
                return Ok(());
            }
            (mark, passed) = (next, seen);
        }
    }

    async fn expire_uploads_of(
        &self,
        group: &Arc<Group>,
        id: NamespaceId,
        rules: Arc<Vec<ExpiryRule>>,
    ) -> Result<()> {
        let mut mark = None;
        while rules.iter().any(|rule| rule.upload_days.is_some()) {
            let (rules, (now, day_ms)) = (rules.clone(), self.expiry_time());
            let (ops, next) = self
                .server
                .read(group, move |state| expired_uploads(state, id, &rules, now, day_ms, mark))
                .await?;
            self.remove(group, id, ops).await?;
            if next.is_none() {
                return Ok(());
            }
            mark = next;
        }
        Ok(())
    }

    /// The time, and how long a day lasts.
    fn expiry_time(&self) -> (Millis, u64) {
        (self.server.env.clock.agreed(), self.expiry_day.as_millis() as u64)
    }

    /// Deletes each object independently, skipping any that are locked or have changed.
    async fn remove(&self, group: &Group, namespace: NamespaceId, ops: Vec<ObjectOp>) -> Result<()> {
        for ops in ops.chunks(EXPIRY_BATCH_COUNT) {
            let ops = ops.iter().map(|op| Op::Object(Box::new(op.clone()))).collect();
            let request = RequestId(self.server.env.random.bytes());
            let write = WriteNamespace { namespace, request, mode: Mode::PerItem, ops };
            let author = Identity::Node(self.server.node).to_string();
            let write = Box::new(NamespaceCommand::Write { author, write });
            let command = NamespaceCommand::OnDevice(namespace::EXPIRY_DEVICE, write);
            let _: Written = self.server.propose(group.id(), command).await?;
            // Leave the disk to other work.
            env::time::sleep(EXPIRY_PAUSE).await;
        }
        Ok(())
    }
}

fn sweep(
    state: &State,
    id: NamespaceId,
    rules: &[ExpiryRule],
    time: (Millis, u64),
    after: Option<ObjectMark>,
    passed: &mut KeySweepState,
) -> Result<Swept<ObjectMark>> {
    let view = View { namespace: id, freshness: Freshness::Stale };
    let (prefix, delimiter, limit) = (shared_prefix(rules), String::new(), OBJECT_PAGE_COUNT_MAX as u32);
    let question =
        ListObjects { view, prefix, delimiter, after, versions: true, limit, with_checksums: false };
    let page = namespace::list_objects(state, &question, Seq(0))?;
    let objects = page.lines.into_iter().filter_map(|line| match line {
        Listed::Object(entry) => Some(entry),
        Listed::Prefix(_) => None,
    });
    let entries: Vec<_> = objects.collect();
    // The last entry's successor is on the next page, so defer the entry to that page if possible.
    let count = if page.next.is_some() && entries.len() > 1 { entries.len() - 1 } else { entries.len() };
    let mut ops = Vec::new();
    for (at, entry) in entries[..count].iter().enumerate() {
        let next = entries.get(at + 1);
        let is_last =
            next.is_none_or(|next| next.key != entry.key) && (next.is_some() || page.next.is_none());
        let tags = || {
            let (key, version) = (entry.key.clone(), Some(entry.which()));
            let question = OpenObject { view, key, version, span: Span::Nothing };
            let fields = namespace::open_object(state, &question, Seq(0)).map(|opened| opened.fields);
            let text = fields.ok().and_then(|fields| fields.get(TAGGING).cloned()).unwrap_or_default();
            form_urlencoded::parse(text.as_bytes()).into_owned().collect()
        };
        let (version, condition) = match fate(rules, passed, (entry, is_last), tags, time) {
            ExpiryAction::Stays => continue,
            ExpiryAction::Dropped => (Some(entry.which()), Condition::default()),
            ExpiryAction::Removed => {
                let (matches, modified) = (Some(entry.etag.clone()), Some(entry.modified));
                (None, Condition { matches, modified, ..Condition::default() })
            }
        };
        ops.push(ObjectOp::Delete { key: entry.key.clone(), version, condition, bypass: false });
    }
    let last = entries[..count]
        .last()
        .map(|last| ObjectMark { key: last.key.to_string(), version: Some(last.version) });
    Ok((ops, page.next.map(|next| last.unwrap_or(next))))
}

fn expired_uploads(
    state: &State,
    id: NamespaceId,
    rules: &[ExpiryRule],
    now: Millis,
    day_ms: u64,
    after: Option<ObjectMark>,
) -> Result<Swept<ObjectMark>> {
    let view = View { namespace: id, freshness: Freshness::Stale };
    let question = ListUploads { view, prefix: String::new(), after, limit: OBJECT_PAGE_COUNT_MAX as u32 };
    let page = namespace::list_uploads(state, &question, Seq(0))?;
    let last = page.uploads.last().filter(|_| page.more);
    let next = last.map(|last| ObjectMark { key: last.key.to_string(), version: Some(last.id) });
    let is_expired = |key: &str, begun: Millis| {
        rules.iter().any(|rule| {
            let days = rule.upload_days.filter(|_| key.starts_with(&rule.filter.prefix));
            days.is_some_and(|days| days_later(begun, days, day_ms) <= now)
        })
    };
    let expired = page.uploads.into_iter().filter(|upload| is_expired(upload.key.as_str(), upload.begun));
    Ok((expired.map(|upload| ObjectOp::AbortUpload { key: upload.key, upload: upload.id }).collect(), next))
}

/// The longest key prefix common to all rules.
fn shared_prefix(rules: &[ExpiryRule]) -> String {
    let mut prefixes = rules.iter().map(|rule| &rule.filter.prefix[..]);
    let first = prefixes.next().unwrap_or_default();
    let shared = prefixes.fold(first, |shared, next| {
        let equal = shared.char_indices().zip(next.chars()).find(|((_, a), b)| a != b).map(|((at, _), _)| at);
        &shared[..equal.unwrap_or(shared.len().min(next.len()))]
    });
    shared.to_owned()
}

#[cfg(test)]
mod tests {
    use proto::expiry::ObjectFilter;

    use super::*;

    #[test]
    fn only_objects_covered_by_rules_are_scanned() {
        for (prefixes, want) in [
            (&["logs/a", "logs/b"][..], "logs/"),
            (&["logs/"], "logs/"),
            (&["a", "ab"], "a"),
            (&["äx", "äy", "ä"], "ä"),
            (&["a", ""], ""),
            (&[], ""),
        ] {
            let rule = |prefix: &&str| ExpiryRule {
                filter: ObjectFilter { prefix: (*prefix).to_owned(), ..ObjectFilter::default() },
                ..ExpiryRule::default()
            };
            assert_eq!(shared_prefix(&prefixes.iter().map(rule).collect::<Vec<_>>()), want);
        }
    }
}
