//! Searches the audit logs of all partitions as one, newest first and in pages.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use proto::audit::{AuditEvent, AuditFilter, AuditMatches, SearchAudit};
use types::{Error, PartitionId, Result};

use crate::cluster::Cluster;

/// Where a search continues. Its text form can go in a URL. The default is the start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuditCursor(BTreeMap<PartitionId, u64>);

impl fmt::Display for AuditCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.0.iter().map(|(id, before)| format!("{id}-{before}"))).join("."))
    }
}

impl FromStr for AuditCursor {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let read = |part: &str| {
            let (id, before) = part.split_once('-')?;
            Some((PartitionId(id.parse().ok()?), before.parse().ok()?))
        };
        let parts: Option<_> = text.split('.').map(read).collect();
        parts
            .map(Self)
            .ok_or_else(|| Error::invalid("this is not where a page of the audit log has ended: start again"))
    }
}

impl Cluster {
    /// The next page of the events that pass a filter, and where to continue unless there are no more. Administrators only.
    pub async fn search_audit(
        &self,
        filter: &AuditFilter,
        from: &AuditCursor,
        limit: u32,
    ) -> Result<(Vec<AuditEvent>, Option<AuditCursor>)> {
        let search = |partition| async move {
            let (mut found, mut next) =
                (Vec::new(), Some(from.0.get(&partition).copied().unwrap_or(u64::MAX)));
            // One more tells whether another page follows.
            while let Some(before) = next.filter(|before| *before > 0 && found.len() <= limit as usize) {
                let (filter, limit) = (filter.clone(), limit.saturating_add(1));
                let request = SearchAudit { partition, before, filter, limit };
                let AuditMatches(events, more) = self.ask(partition, &request).await?;
                found.extend(events);
                next = more;
            }
            Ok(vec![(partition, found)])
        };
        Ok(merge(self.list_trees(search).await?, from, limit as usize))
    }
}

/// Takes from the head of each log, whose own order counts even where a clock went back.
fn merge(
    logs: Vec<(PartitionId, Vec<(u64, AuditEvent)>)>,
    from: &AuditCursor,
    limit: usize,
) -> (Vec<AuditEvent>, Option<AuditCursor>) {
    let mut logs = Vec::from_iter(logs.into_iter().map(|(id, events)| (id, events.into_iter().peekable())));
    let (mut page, mut next) = (Vec::new(), from.clone());
    while page.len() < limit {
        let heads = logs.iter_mut().enumerate().filter_map(|(at, (_, log))| Some((log.peek()?.1.time, at)));
        let Some((_, newest)) = heads.max() else { break };
        page.extend(logs[newest].1.next().map(|(_, event)| event));
    }
    next.0.extend(logs.iter_mut().map(|(id, log)| (*id, log.peek().map_or(0, |(number, _)| number + 1))));
    let has_more = next.0.values().any(|before| *before > 0);
    (page, has_more.then_some(next))
}
