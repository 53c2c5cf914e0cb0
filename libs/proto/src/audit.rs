//! Audit log messages: actor, action, target and source address. Each event is written atomically with its
//! change.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use types::{Millis, PartitionId};

/// The originator of an audited action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Actor {
    /// The identity in text form.
    pub who: String,
    /// Source address.
    pub from: Option<IpAddr>,
}

/// An audit event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditEvent {
    /// Event time, by the leader's clock.
    pub time: Millis,
    /// The acting identity.
    pub actor: Actor,
    /// The action, such as `access.grant`.
    pub action: String,
    /// The affected account, group or namespace.
    pub target: String,
    /// Additional details.
    pub detail: String,
}

/// A page of a partition's audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditPage {
    /// Events with their positions, oldest first.
    pub events: Vec<(u64, AuditEvent)>,
    /// More events follow.
    pub more: bool,
}

/// Which audit events are wanted. The default is all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AuditFilter {
    /// Words that must all occur in the event, in any case.
    pub text: String,
    /// The earliest time.
    pub since: Option<Millis>,
    /// The latest time.
    pub until: Option<Millis>,
}

impl AuditFilter {
    /// Whether an event is wanted.
    pub fn matches(&self, event: &AuditEvent) -> bool {
        let AuditEvent { time, actor, action, target, detail } = event;
        let has_words = || {
            let from = actor.from.map(|from| from.to_string()).unwrap_or_default();
            let all =
                [&actor.who, &from, action, target, detail].map(String::as_str).join("\n").to_lowercase();
            self.text.to_lowercase().split_whitespace().all(|word| all.contains(word))
        };
        self.since.is_none_or(|since| since <= *time)
            && self.until.is_none_or(|until| *time <= until)
            && (self.text.is_empty() || has_words())
    }
}

/// Searches a part of a partition's audit log, newest first. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchAudit {
    /// The target partition.
    pub partition: PartitionId,
    /// Only events with a lower number.
    pub before: u64,
    /// What to look for.
    pub filter: AuditFilter,
    /// How many are wanted.
    pub limit: u32,
}

/// Response to [`SearchAudit`]: the events with their numbers, and the `before` that continues unless the log has ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditMatches(pub Vec<(u64, AuditEvent)>, pub Option<u64>);

/// An audit event before it has a time. A command carries it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remember {
    /// The acting identity.
    pub actor: Actor,
    /// The action, such as `node.remove`.
    pub action: String,
    /// The affected object.
    pub target: String,
}

impl Remember {
    /// The event of a change at this time.
    pub fn at(self, time: Millis) -> AuditEvent {
        let Self { actor, action, target } = self;
        AuditEvent { time, actor, action, target, detail: String::new() }
    }
}

/// Brings an event of the root partition, with its number there, to the audit log of the first slot. Meta nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeliverAudit(pub u64, pub AuditEvent);

/// Records reads of content in a partition's audit log. Meta nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoteReads {
    /// The partition that holds what was read.
    pub partition: PartitionId,
    /// Who has read it, and from which address.
    pub actor: Actor,
    /// The action, such as `file.read`.
    pub action: String,
    /// The target and detail of each read.
    pub reads: Vec<(String, String)>,
}

/// Grants an administrator temporary read access to a user's namespace. Always audited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BreakGlass {
    /// The target namespace.
    pub namespace: types::NamespaceId,
    /// The justification, recorded in the audit log.
    pub reason: String,
    /// Duration in milliseconds.
    pub valid_ms: u64,
}
