//! `lock`, `unlock` and `locks`.

use device::Session;
use proto::locks::{FileLock, LockKind};
use serde_json::json;
use types::{Path, Result};

use crate::args::LockCommand;
use crate::output::{Outcome, Table, time};

/// Runs a lock command.
pub async fn lock(session: &Session, command: &LockCommand, path: &Path) -> Result<Outcome> {
    let drive = session.drive().await?;
    match command {
        LockCommand::Lock { .. } => drive.lock(path).await?,
        LockCommand::Unlock { force, .. } => drive.unlock(path, &session.principal()?, *force).await?,
        LockCommand::Locks { .. } => return Ok(listing(drive.locks(path).await?)),
    }
    Ok(Outcome::ok("", json!({ "path": path.to_string() })))
}

fn listing(locks: Vec<(Path, FileLock)>) -> Outcome {
    let (mut table, mut json) = (Table::new(&["path", "holder", "taken by", "until"]), Vec::new());
    for (path, FileLock { terms, holder, expires, .. }) in locks {
        let (path, by_program) = (path.to_string(), terms.kind == LockKind::Program);
        json.push(
            json!({ "path": path, "holder": holder, "by_program": by_program, "expires_ms": expires.0 }),
        );
        table.row([path, holder, if by_program { "a program" } else { "hand" }.to_owned(), time(expires)]);
    }
    Outcome::ok(table.render(), json.into())
}
