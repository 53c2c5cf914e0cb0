//! The rewinds of a namespace, and the commands that start, advance and end them.

use bytes::Bytes;
use kv::{Order, Read};
use proto::audit::{Actor, AuditEvent};
use proto::command::LEVEL_KEEP;
use proto::rewind::{
    RewindAction, RewindCommand, RewindItem, RewindJob, RewindPreview, RewindScope, RewindStep, RewindTally,
};
use types::{DeviceId, Error, ErrorCode, NamespaceId, RequestId, Result};

use super::step::Stepper;
use crate::answer;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::{REWIND_JOB_COUNT, REWIND_KEPT_COUNT, REWIND_SKIP_COUNT};
use crate::namespace::clean::CleanNamespaces;
use crate::namespace::key;
use crate::namespace::people::key::hook_of;
use crate::namespace::people::{append_audit_event, next_device};
use crate::namespace::read::{client_read, namespace_row};
use crate::namespace::row::{Pointer, bad_key};
use crate::namespace::table::Table;
use crate::row::{PARTITION, Row, decode, load, scan_page};

impl Row for RewindJob {
    const NAME: &'static str = "rewinds";

    /// Omits the reasons, whose wording may differ between builds.
    fn to_canonical(&self, _level: types::FeatureLevel) -> Vec<u8> {
        let skipped = self.skipped.iter().map(|item| RewindItem { detail: String::new(), ..item.clone() });
        proto::encode_plain(&Self { skipped: skipped.collect(), ..self.clone() })
    }
}

const RUNNING: [u8; 3] = [PARTITION[0], PARTITION[1], Table::Rewinding.tag()];

/// Newer jobs come first.
fn key_of(namespace: NamespaceId, id: u64) -> Vec<u8> {
    key::namespace(namespace, Table::Rewind, &[&(!id).to_be_bytes()])
}

fn running_key(namespace: NamespaceId, id: u64) -> Vec<u8> {
    [&RUNNING[..], &namespace.0.to_be_bytes(), &id.to_be_bytes()].concat()
}

/// The latest rewinds of a namespace, newest first.
pub fn list_rewinds(state: &dyn Read, namespace: NamespaceId) -> Result<Vec<RewindJob>> {
    client_read(|| Ok(latest(state, namespace, REWIND_JOB_COUNT)?))
}

pub(super) fn latest(state: &dyn Read, namespace: NamespaceId, count: usize) -> Result<Vec<RewindJob>, Halt> {
    let ((start, end), mut jobs) = (key::rows_of(namespace, Table::Rewind), Vec::new());
    scan_page(state, (&start, &end, Order::Forward), count, |_, value| {
        jobs.push(decode(value)?);
        Ok(())
    })?;
    Ok(jobs)
}

pub(super) fn find(state: &dyn Read, namespace: NamespaceId, id: u64) -> Result<RewindJob, Failure> {
    load(state, &key_of(namespace, id))?.ok_or_else(|| {
        Failure::Refused(Error::not_found(format!("rewind {id} is not among this folder's latest")))
    })
}

/// The namespace and id of each rewind that has not ended.
pub fn running_rewinds(state: &dyn Read) -> Result<Vec<(NamespaceId, u64)>> {
    let mut found = Vec::new();
    let read =
        scan_page(state, (&RUNNING, &kv::prefix_end(&RUNNING), Order::Forward), usize::MAX, |key, _| {
            found.push(hook_of(key).ok_or_else(bad_key::<Pointer>)?);
            Ok(())
        });
    read.map(|_| found).map_err(Halt::into_error)
}

/// Applies a command and encodes its response.
pub fn carry_out(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    command: RewindCommand,
    clean: &CleanNamespaces,
) -> Result<Bytes, Halt> {
    match command {
        RewindCommand::Begin { scope, request, by } => {
            answer::of(begin(draft, namespace, scope, request, by))
        }
        RewindCommand::Advance { id, steps, left } => {
            answer::of(advance(draft, (namespace, id), steps, left, clean).inspect_err(|_| draft.clear()))
        }
        RewindCommand::End(id, preview) => answer::of(end(draft, namespace, id, preview)),
    }
}

fn begin(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    scope: RewindScope,
    request: RequestId,
    actor: Actor,
) -> Result<RewindJob, Failure> {
    namespace_row(draft, namespace)?;
    let count = if draft.at.level >= LEVEL_KEEP { REWIND_KEPT_COUNT } else { REWIND_JOB_COUNT };
    let earlier = latest(draft, namespace, count)?;
    if let Some(job) = earlier.iter().find(|job| job.request == request) {
        return Ok(job.clone());
    }
    if earlier.iter().any(|job| job.ended.is_none()) {
        return refuse(
            Error::conflict("another rewind of these files is running: wait until it has ended")
                .because(types::reason::rewind_running()),
        );
    }
    earlier.iter().skip(count - 1).for_each(|old| draft.delete(key_of(namespace, old.id)));
    let (DeviceId(id), started) = (next_device(draft, namespace.slot())?, draft.at.time);
    let detail = format!("{} to {}", scope.request.path, scope.request.time);
    let (by, tally) = (actor.who.clone(), RewindTally::default());
    let job = RewindJob { id, request, scope, by, started, ended: None, tally, left: 0, skipped: Vec::new() };
    let (action, target) = ("rewind.start".to_owned(), format!("id:{namespace}"));
    append_audit_event(draft, AuditEvent { time: started, actor, action, target, detail })?;
    draft.put(key_of(namespace, id), &job);
    draft.put(running_key(namespace, id), &Pointer);
    Ok(job)
}

/// Returns whether a shared folder went to the trash or moved.
fn advance(
    draft: &mut Draft<'_>,
    (namespace, id): (NamespaceId, u64),
    steps: Vec<(RewindStep, Option<RewindAction>)>,
    left: u64,
    clean: &CleanNamespaces,
) -> Result<bool, Failure> {
    let job = find(draft, namespace, id)?;
    if job.ended.is_some() {
        return refuse(Error::conflict(format!("rewind {id} has ended")));
    }
    let (stepper, mut after, mut moved_share) =
        (Stepper::new(draft, &job.scope, &job.by, clean)?, job.clone(), false);
    draft.device = Some(DeviceId(id));
    for (step, action) in steps {
        let mut attempt = draft.attempt();
        match split_refusal(stepper.apply(&mut attempt, step.clone()))? {
            Ok(has_moved) => {
                let changes = attempt.into_changes();
                draft.absorb(changes);
                action.into_iter().for_each(|action| after.tally.add(action));
                moved_share |= has_moved;
            }
            // The proposer extends the quota lease, and repeats the command.
            Err(e) if e.code() == Some(ErrorCode::AllotmentIsShort) => return refuse(e),
            Err(e) => {
                after.tally.add(RewindAction::Skip);
                if after.skipped.len() < REWIND_SKIP_COUNT {
                    let (path, detail) = (stepper.describe(draft, &step)?, e.message().to_owned());
                    after.skipped.push(RewindItem { action: RewindAction::Skip, path, detail });
                }
            }
        }
    }
    draft.put(key_of(namespace, id), &RewindJob { left, ..after });
    Ok(moved_share)
}

fn end(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    id: u64,
    preview: RewindPreview,
) -> Result<(), Failure> {
    draft.delete(running_key(namespace, id));
    let Some(mut job) = load::<RewindJob>(draft, &key_of(namespace, id))?.filter(|job| job.ended.is_none())
    else {
        return Ok(());
    };
    job.skipped.extend(preview.items);
    job.skipped.truncate(REWIND_SKIP_COUNT);
    let (tally, ended) = (job.tally.plus(preview.tally), Some(draft.at.time));
    draft.put(key_of(namespace, id), &RewindJob { tally, ended, left: 0, ..job });
    Ok(())
}
