//! Batched changes to files and folders.

use std::sync::Arc;

use axum::Json;
use http::HeaderMap;
use proto::namespace::{Attributes, Done, Expect, Mode, Op};
use serde::{Deserialize, Serialize};
use types::{Path, RequestId, Seq, VersionId};
use utoipa::ToSchema;

use crate::input::JsonBody;
use crate::limits::WEB_CHANGE_COUNT_MAX;
use crate::person::{Person, Space};
use crate::problem::{Problem, Result};
use crate::visitor::Visitor;

/// How the batch handles a failed change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BatchMode {
    /// The other changes still apply.
    #[default]
    Each,
    /// No change is applied.
    All,
}

/// One change.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(tag = "op", rename_all = "snake_case")]
pub enum Change {
    /// Creates a folder.
    Mkdir {
        /// The path to create.
        path: String,
        /// Also create missing parents, and succeed if the folder exists.
        #[serde(default)]
        parents: bool,
    },
    /// Moves or renames an entry with everything below it.
    Move {
        /// The entry's current path.
        path: String,
        /// The destination path.
        to: String,
        /// The destination namespace id, if different. Files moved across namespaces keep only their newest
        /// version.
        to_ns: Option<String>,
        /// Move any existing destination to the trash.
        #[serde(default)]
        replace: bool,
    },
    /// Copies a file.
    Copy {
        /// The entry's current path.
        path: String,
        /// The destination path.
        to: String,
        /// The destination namespace id, if different.
        to_ns: Option<String>,
        /// The version. Defaults to the newest.
        version: Option<u64>,
    },
    /// Moves an entry to the trash.
    Remove {
        /// The entry's current path.
        path: String,
    },
    /// Makes an old version the newest again.
    RestoreVersion {
        /// The target file.
        path: String,
        /// The version to restore.
        version: u64,
    },
    /// Restores an entry from the trash.
    RestoreRemoved {
        /// The trash id returned by `remove` or listed in the trash.
        removed: u64,
        /// The destination path. Defaults to the original location.
        to: Option<String>,
    },
    /// Pins or unpins a version. A pinned version is kept indefinitely.
    Pin {
        /// The target file.
        path: String,
        /// The version. Defaults to the newest.
        version: Option<u64>,
        /// The pin's label; `null` unpins.
        name: Option<String>,
    },
}

/// A batch of changes to one namespace.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct Changes {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// How the batch handles a failed change.
    #[serde(default)]
    mode: BatchMode,
    /// At most 500, applied in order.
    changes: Vec<Change>,
}

/// The result of one change.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
pub struct Outcome {
    ok: bool,
    /// Id of the entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    id: Option<String>,
    /// Its newest version.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    version: Option<u64>,
    /// The trash id, for restoring it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    removed: Option<u64>,
    /// The error, if it failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    problem: Option<Problem>,
}

/// The results of a batch.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Changed {
    /// The journal position that includes the changes.
    seq: u64,
    /// In request order.
    results: Vec<Outcome>,
}

/// Changes files and folders. Send an `Idempotency-Key` header to make retries safe.
#[utoipa::path(
    post, path = "/changes", tag = "files", request_body = Changes,
    params(("Idempotency-Key" = Option<String>, Header, description = "The same value for each retry")),
    responses((status = 200, body = Changed), Problem)
)]
pub async fn apply(
    visitor: Visitor,
    headers: HeaderMap,
    JsonBody(payload): JsonBody<Changes>,
) -> Result<Json<Changed>> {
    let Changes { ns, mode, changes } = payload;
    if changes.len() > WEB_CHANGE_COUNT_MAX {
        return Err(Problem::invalid(format!("at most {WEB_CHANGE_COUNT_MAX} changes in one request")));
    }
    let mut planned = Vec::new();
    for (index, change) in changes.into_iter().enumerate() {
        let step = visitor.plan(ns.as_deref(), change).await;
        planned.push((index, step));
    }
    let request = headers.get("idempotency-key").map(|key| request_id_of(&visitor, key.as_bytes()));
    let mut results = vec![Outcome::default(); planned.len()];
    let is_split = planned.windows(2).any(|pair| match (&pair[0].1, &pair[1].1) {
        (Ok(a), Ok(b)) => !a.can_batch_with(b),
        _ => false,
    });
    if mode == BatchMode::All {
        if is_split {
            return Err(Problem::invalid("changes in different shared folders cannot be applied atomically"));
        }
        if let Some((_, Err(problem))) = planned.iter().find(|(_, step)| step.is_err()) {
            return Err(problem.clone());
        }
    }
    let mut seq = Seq::default();
    while !planned.is_empty() {
        let group = next_group(&mut planned, &mut results);
        let Some((_, first)) = group.first() else { continue };
        let space = first.space.clone();
        let mode = if mode == BatchMode::All { Mode::Atomic } else { Mode::PerItem };
        let (indexes, steps): (Vec<usize>, Vec<Step>) = group.into_iter().unzip();
        let removes: Vec<bool> = steps.iter().map(|step| matches!(step.op, Op::Remove { .. })).collect();
        let done = match &steps[..] {
            [Step { from: Some(from), op, .. }] => vec![visitor.transfer_from(from, &space, op).await],
            _ => {
                let ops = steps.into_iter().map(|step| step.op).collect();
                space.namespace.apply_all_as(request, mode, ops).await?
            }
        };
        for ((position, is_removal), done) in indexes.into_iter().zip(removes).zip(done) {
            seq = done.as_ref().map_or(seq, |done| seq.max(done.seq));
            results[position] = outcome(done, is_removal);
        }
    }
    Ok(Json(Changed { seq: seq.0, results }))
}

/// A change translated to a cluster operation.
struct Step {
    space: Arc<Space>,
    op: Op,
    /// The source namespace, if different.
    from: Option<Arc<Space>>,
}

impl Step {
    /// Whether two steps can share a batch.
    fn can_batch_with(&self, other: &Self) -> bool {
        let is_same_namespace = self.from.is_none() && other.from.is_none();
        is_same_namespace && self.space.namespace.id() == other.space.namespace.id()
    }
}

/// Takes the leading changes that share a namespace, recording errors for invalid ones.
fn next_group(planned: &mut Vec<(usize, Result<Step>)>, results: &mut [Outcome]) -> Vec<(usize, Step)> {
    let mut group: Vec<(usize, Step)> = Vec::new();
    while let Some((_, step)) = planned.first() {
        let can_batch_with = |step: &Step| group.first().is_none_or(|(_, first)| first.can_batch_with(step));
        if step.as_ref().is_ok_and(|step| !can_batch_with(step)) {
            break;
        }
        match planned.remove(0) {
            (index, Ok(step)) => group.push((index, step)),
            (index, Err(problem)) => {
                results[index] = Outcome { problem: Some(problem), ..Outcome::default() };
            }
        }
    }
    group
}

fn outcome(done: types::Result<Done>, is_removal: bool) -> Outcome {
    match done {
        Ok(done) => Outcome {
            ok: true,
            id: Some(done.inode.to_string()),
            version: done.version.map(|version| version.0),
            removed: is_removal.then_some(done.seq.0),
            problem: None,
        },
        Err(e) => Outcome { problem: Some(e.into()), ..Outcome::default() },
    }
}

/// Derives the request id from the user and the idempotency key.
fn request_id_of(person: &Person, key: &[u8]) -> RequestId {
    let text = [person.login.as_str().as_bytes(), b" ", key].concat();
    let mut id = [0; 16];
    id.copy_from_slice(&blake3::hash(&text).as_bytes()[..16]);
    RequestId(id)
}

impl Person {
    async fn plan(&self, ns: Option<&str>, change: Change) -> Result<Step> {
        let version = |version: Option<u64>| version.map(VersionId);
        let mut from = None;
        let (space, op) = match change {
            Change::Mkdir { path, parents } => {
                // No timestamp, so that a retry is an identical request.
                let attributes = Attributes::default();
                let (space, path) = self.find_entry(ns, &path).await?;
                (space, Op::Mkdir { path, parents, attributes })
            }
            Change::Move { path, to, to_ns, replace } => {
                let (other, source, space, target) =
                    self.find_both(ns, &path, (to_ns.as_deref(), &to)).await?;
                from = other;
                let replace = if replace { Expect::Any } else { Expect::Absent };
                (space, Op::Rename { source, expect: Expect::Any, target, replace })
            }
            Change::Copy { path, to, to_ns, version: which } => {
                let (other, source, space, target) =
                    self.find_both(ns, &path, (to_ns.as_deref(), &to)).await?;
                from = other;
                (space, Op::Copy { source, version: version(which), target, expect: Expect::Absent })
            }
            Change::Remove { path } => {
                let (space, path) = self.find_entry(ns, &path).await?;
                (space, Op::Remove { path, expect: Expect::Any, recursive: true })
            }
            Change::RestoreVersion { path, version } => {
                let (space, path) = self.find_entry(ns, &path).await?;
                (space, Op::RestoreVersion { path, expect: Expect::Any, version: VersionId(version) })
            }
            Change::RestoreRemoved { removed, to } => {
                let (space, _) = self.find(ns, None).await?;
                let target = to.as_deref().map(Path::parse).transpose()?;
                (space, Op::RestoreRemoved { removed: Seq(removed), target })
            }
            Change::Pin { path, version: which, name } => {
                let (space, path) = self.find_entry(ns, &path).await?;
                (space, Op::PinVersion { path, version: version(which), pin: name })
            }
        };
        Ok(Step { space, op, from })
    }

    /// Resolves source and destination. Returns the source namespace only if it differs.
    async fn find_both(
        &self,
        ns: Option<&str>,
        path: &str,
        (to_ns, to): (Option<&str>, &str),
    ) -> Result<(Option<Arc<Space>>, Path, Arc<Space>, Path)> {
        let (from, source) = self.find_entry(ns, path).await?;
        let (space, target) = self.find_entry(to_ns.or(ns), to).await?;
        let is_cross_namespace = from.namespace.id() != space.namespace.id();
        Ok((Some(from).filter(|_| is_cross_namespace), source, space, target))
    }

    /// Moves or copies an entry from another namespace without copying its data.
    async fn transfer_from(&self, from: &Space, space: &Space, op: &Op) -> types::Result<Done> {
        let (from, blocks) = (&*from.namespace, self.blocks());
        match op {
            Op::Rename { source, target, replace, .. } => {
                space.namespace.move_from(blocks, (from, source), (target, *replace)).await
            }
            Op::Copy { source, version, target, expect } => {
                space.namespace.copy_from(blocks, (from, source, *version), (target, *expect)).await
            }
            _ => Err(types::Error::internal("only moves and copies take a destination")),
        }
    }
}
