//! Holds each request to what its method says that it audits (I-AUDIT).

use access::AuditDuty;
use proto::command::Command;
use types::{Error, Result};

tokio::task_local! {
    /// That of the request that this task serves. Background tasks have none.
    static DUTY: AuditDuty;
}

/// Serves a request under its method's duty.
pub(super) fn under<F: Future>(duty: AuditDuty, serve: F) -> impl Future<Output = F::Output> {
    DUTY.scope(duty, serve)
}

/// Refuses a command that the present request may not propose.
pub(super) fn check(command: &impl Command) -> Result<()> {
    match DUTY.try_with(|duty| *duty) {
        Err(_) | Ok(AuditDuty::Authored(_) | AuditDuty::Relayed | AuditDuty::Upkeep) => Ok(()),
        Ok(AuditDuty::Entries(_)) if command.has_actor() => Ok(()),
        Ok(_) => Err(Error::internal("this change was not made, because it would have no audit entry")),
    }
}
