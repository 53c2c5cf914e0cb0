//! Webhooks and their delivery positions.

use kv::{Order, Read};
use proto::command::LEVEL_REGIONS;
use proto::hooks::{HookChange, HookInfo};
use serde::{Deserialize, Serialize};
use types::{Error, Millis, NamespaceId, Result, Seq};

use super::key;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{HOOK_COUNT_MAX, HOOK_PAGE_COUNT};
use crate::namespace::key::of_namespace;
use crate::namespace::read::{client_read, namespace_row};
use crate::namespace::row::{NamespaceRow, Pointer, bad_key};
use crate::row::{load, rows, scan_page};

/// A stored webhook. Never exposed in this form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookRow {
    /// The delivery URL.
    pub url: String,
    /// Salt for deriving the secret.
    pub salt: u64,
    /// The creator's identity in text form.
    pub by: String,
    /// Timestamp from the leader's clock.
    pub created: Millis,
    /// The last journal position delivered.
    pub delivered: Seq,
}

rows! { "hooks" = HookRow; }

/// A namespace and a webhook id within it.
pub type HookId = (NamespaceId, u64);

/// A webhook with undelivered changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DueHook {
    /// The changed namespace.
    pub namespace: NamespaceId,
    /// The webhook's id.
    pub id: u64,
    /// Its URL and signing parameters.
    pub row: HookRow,
    /// The namespace's journal head.
    pub seq: Seq,
}

/// Lists a namespace's webhooks, oldest first.
pub fn list_hooks(state: &dyn Read, namespace: NamespaceId) -> Result<Vec<HookInfo>> {
    client_read(|| {
        namespace_row(state, namespace)?;
        let mut hooks = Vec::new();
        for id in ids(state, namespace)? {
            if let Some(HookRow { url, by, created, delivered, .. }) =
                load(state, &key::of_hook(namespace, id))?
            {
                hooks.push(HookInfo { id, url, by, created, delivered, problem: String::new() });
            }
        }
        Ok(hooks)
    })
}

/// A page of the partition's webhooks with undelivered changes, and a cursor.
pub fn due_hooks(state: &dyn Read, after: Option<HookId>) -> Result<(Vec<DueHook>, Option<HookId>)> {
    client_read(|| {
        let (start, end) = key::hooked(after);
        let mut found = Vec::new();
        let more = scan_page(state, (&start, &end, Order::Forward), HOOK_PAGE_COUNT, |key, _| {
            found.push(key::hook_of(key).ok_or_else(bad_key::<Pointer>)?);
            Ok(())
        })?;
        let next = found.last().copied().filter(|_| more);
        let mut due = Vec::new();
        for (namespace, id) in found {
            let row: Option<HookRow> = load(state, &key::of_hook(namespace, id))?;
            let head: Option<NamespaceRow> = load(state, &of_namespace(namespace))?;
            if let (Some(row), Some(NamespaceRow { seq, deleted: None, .. })) = (row, head)
                && row.delivered < seq
            {
                due.push(DueHook { namespace, id, row, seq });
            }
        }
        Ok((due, next))
    })
}

fn ids(state: &dyn Read, namespace: NamespaceId) -> Result<Vec<u64>, Halt> {
    let (start, end) = key::hooks(namespace);
    let mut ids = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), HOOK_COUNT_MAX, |key, _| {
        ids.push(key::last_number(key).ok_or_else(bad_key::<HookRow>)?);
        Ok(())
    })?;
    Ok(ids)
}

/// The id for a new webhook: the command's index, unless the slot arrived with higher ids from another
/// partition.
pub(super) fn next_id(draft: &Draft<'_>, namespace: NamespaceId) -> Result<u64, Halt> {
    let last = ids(draft, namespace)?.pop().filter(|_| draft.at.level >= LEVEL_REGIONS);
    Ok(last.map_or(0, |last| last + 1).max(draft.at.index))
}

pub(super) fn change(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    change: HookChange,
    by: &str,
) -> Result<(), Failure> {
    let missing = |id| Error::not_found(format!("namespace {namespace} has no webhook {id}"));
    match change {
        HookChange::Create { url, salt } => {
            let delivered = namespace_row(draft, namespace)?.seq;
            if ids(draft, namespace)?.len() >= HOOK_COUNT_MAX {
                return refuse(Error::conflict(format!(
                    "namespace {namespace} has {HOOK_COUNT_MAX} webhooks: remove one"
                )));
            }
            let (id, created) = (next_id(draft, namespace)?, draft.at.time);
            let row = HookRow { url, salt, by: by.to_owned(), created, delivered };
            draft.put(key::of_hook(namespace, id), &row);
            draft.put(key::of_hooked(namespace, id), &Pointer);
        }
        HookChange::Remove(id) => {
            if load::<HookRow>(draft, &key::of_hook(namespace, id))?.is_none() {
                return refuse(missing(id));
            }
            draft.delete(key::of_hook(namespace, id));
            draft.delete(key::of_hooked(namespace, id));
        }
        HookChange::Delivered(id, seq) => {
            let Some(row) = load::<HookRow>(draft, &key::of_hook(namespace, id))? else {
                return refuse(missing(id));
            };
            draft.put(key::of_hook(namespace, id), &HookRow { delivered: row.delivered.max(seq), ..row });
        }
    }
    Ok(())
}
