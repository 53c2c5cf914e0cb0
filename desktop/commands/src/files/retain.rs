//! Dispatch for `pin`, `unpin`, `policy` and `trash`.

use device::Session;

use super::{policy, trash, versions};
use crate::args::RetainCommand;
use crate::exit;
use crate::output::Outcome;

/// Runs a retention command.
pub async fn retain(session: &Session, command: RetainCommand) -> exit::Result<Outcome> {
    match command {
        RetainCommand::Pin { path, version, name } => {
            Ok(versions::pin(session, &path.path, version, Some(name)).await?)
        }
        RetainCommand::Unpin { path, version } => {
            Ok(versions::pin(session, &path.path, version, None).await?)
        }
        RetainCommand::Policy(command) => policy::run(session, command).await,
        RetainCommand::Trash(command) => trash::run(session, command).await,
    }
}
