//! Batched changes to files and folders.

mod plan;

use axum::Json;
use client::Drive;
use client::drive::Routed;
use http::HeaderMap;
use proto::namespace::{Done, Mode};
use serde::{Deserialize, Serialize};
use tokio::sync::OnceCell;
use types::{RequestId, Seq};
use utoipa::ToSchema;

use crate::limits::WEB_CHANGE_COUNT_MAX;
use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::person::Person;
use crate::request::visitor::Visitor;
use plan::{Change, Planner, Step};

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
    let drive = visitor.drive(ns.as_deref())?;
    let key = headers.get("idempotency-key").map(|key| key.as_bytes());
    let planner = Planner { visitor: &visitor, drive: &drive, restorer: OnceCell::new() };
    let results = vec![Outcome::default(); changes.len()];
    let mut batch = Batch {
        person: &visitor,
        drive: &drive,
        key,
        mode,
        pending: Vec::new(),
        sent: 0,
        seq: Seq(0),
        results,
    };
    let is_atomic = mode == BatchMode::All && changes.len() > 1;
    for (index, change) in changes.into_iter().enumerate() {
        let mut step = planner.plan(change.clone()).await;
        if is_atomic && !matches!(step, Ok(Step::Routed(..))) {
            step?;
            return Err(Problem::invalid(
                "copies of folders, restores of trees and purges cannot be applied atomically",
            ));
        }
        if !batch.takes(&step) {
            batch.send().await?;
            // What was sent may have moved a shared folder on its way.
            step = planner.plan(change).await;
        }
        match step {
            Ok(Step::Routed(routed, is_removal)) => batch.pending.push((index, *routed, is_removal)),
            Ok(Step::Alone(task)) => batch.results[index] = outcome(planner.run(task).await, None),
            Err(problem) if mode == BatchMode::All => return Err(problem),
            Err(problem) => batch.results[index] = outcome(Err(problem), None),
        }
    }
    batch.send().await?;
    Ok(Json(Changed { seq: batch.seq.0, results: batch.results }))
}

/// Consecutive changes that go to the cluster as one request.
struct Batch<'a> {
    person: &'a Person,
    drive: &'a Drive,
    key: Option<&'a [u8]>,
    mode: BatchMode,
    /// Each with its index in the request, and whether it is a removal.
    pending: Vec<(usize, Routed, bool)>,
    /// Number of requests so far.
    sent: u32,
    seq: Seq,
    results: Vec<Outcome>,
}

impl Batch<'_> {
    /// Whether a step can wait with the pending ones.
    fn takes(&self, step: &Result<Step>) -> bool {
        match step {
            Ok(Step::Routed(routed, _)) => self.pending.iter().all(|(_, earlier, _)| {
                self.mode == BatchMode::All || (routed.can_join(earlier) && !routed.depends_on(earlier))
            }),
            _ => self.pending.is_empty(),
        }
    }

    async fn send(&mut self) -> Result<()> {
        let (pending, drive) = (std::mem::take(&mut self.pending), self.drive);
        if pending.is_empty() {
            return Ok(());
        }
        let request = self.key.map(|key| request_id_of(self.person, key, self.sent));
        self.sent += 1;
        let changes = pending.iter().map(|(_, routed, _)| routed.clone()).collect();
        let done = match self.mode {
            BatchMode::All => drive.send_together(changes, request).await?,
            BatchMode::Each => drive.send(changes, Mode::PerItem, request).await?,
        };
        let is_atomic = self.mode == BatchMode::All && pending.len() > 1;
        for ((index, routed, is_removal), done) in pending.into_iter().zip(done) {
            let done = if is_atomic { done } else { drive.finish_restore(&routed, done).await };
            let seq = done.as_ref().ok().map(|done| done.seq);
            self.seq = self.seq.max(seq.unwrap_or_default());
            let removed = seq.filter(|_| is_removal).map(|seq| drive.id_of(routed.volume.id(), seq));
            let is_guest = self.person.link_target.is_some();
            let word =
                |problem: Problem| Problem::for_guest(problem.code()).filter(|_| is_guest).unwrap_or(problem);
            self.results[index] = outcome(done.map(Some).map_err(|e| word(e.into())), removed);
        }
        Ok(())
    }
}

fn outcome(done: Result<Option<Done>>, removed: Option<u64>) -> Outcome {
    match done {
        Ok(done) => Outcome {
            ok: true,
            id: done.map(|done| done.inode.to_string()),
            version: done.and_then(|done| done.version).map(|version| version.0),
            removed,
            problem: None,
        },
        Err(problem) => Outcome { problem: Some(problem), ..Outcome::default() },
    }
}

/// Derives the id of a request to the cluster from the user, the idempotency key and the number of earlier requests.
fn request_id_of(person: &Person, key: &[u8], sent: u32) -> RequestId {
    let number = if sent == 0 { String::new() } else { format!("\n{sent}") };
    let text = [person.login.as_str().as_bytes(), b" ", key, number.as_bytes()].concat();
    let mut id = [0; 16];
    id.copy_from_slice(&blake3::hash(&text).as_bytes()[..16]);
    RequestId(id)
}
