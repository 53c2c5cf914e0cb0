//! Handles Ctrl-C and SIGTERM for commands that need cleanup, or that may be half done.

use env::StopSignals;
use env::process::{self, Signal};
use types::Error;

use crate::args::{Admin, AdminCert, AdminTeam, AdminUser, Command, RetainCommand, Trash};
use crate::exit::{Exit, Failure, Result};

/// What holds after a transfer was stopped.
pub const RESUMABLE: &str = "completed files are intact; run the same command to resume";

/// What to tell somebody who stops a command of several steps.
pub fn advice_if_stopped(command: &Command) -> Option<&'static str> {
    match command {
        // Ctrl-C ends the pipe's writer too. Only dying at once keeps that from passing for the end of the file.
        Command::Put { paths, .. } if paths.sources.iter().any(|source| source.as_os_str() == "-") => None,
        Command::Put { .. } | Command::Export { .. } => Some(RESUMABLE),
        Command::Cp { .. } => Some("a part may be copied; remove it, and run the same command again"),
        Command::Mv { .. } => Some("each entry is whole in its old or its new place; move the rest again"),
        Command::Rm { .. }
        | Command::Restore { .. }
        | Command::Retain(RetainCommand::Trash(Trash::Restore { .. } | Trash::Empty { .. })) => {
            Some("a part may be done; see `cloudsync ls` and `cloudsync trash list`")
        }
        Command::Unshare(_) => Some("some access may remain; run the same command again"),
        Command::Rewind(_) => Some("a rewind that has begun goes on; see `cloudsync rewind --list`"),
        _ => None,
    }
}

/// What to tell an administrator whose command of several steps has not come to its end.
pub fn advice_if_unfinished(command: &Admin) -> Option<&'static str> {
    match command {
        Admin::Import(_)
        | Admin::Team(AdminTeam::Rename { .. })
        | Admin::User(AdminUser::HandOver { yes: true, .. } | AdminUser::Erase { yes: true, .. }) => {
            Some("a part may be done; run the same command again")
        }
        // A handled signal could not end the wait for standard input.
        Admin::User(AdminUser::Import(list)) if list.file.as_os_str() != "-" => Some(
            "some accounts may have been created; see `cloudsync admin user list`, and reset their passwords",
        ),
        Admin::Cert(AdminCert::Issue { .. }) => {
            Some("a certificate may have been issued without its file; run the same command again")
        }
        Admin::Team(AdminTeam::Create { .. }) => {
            Some("the team folder may exist without its members; see `cloudsync admin team list`")
        }
        _ => None,
    }
}

/// Runs a command, and gives the advice, if any, when a signal or an unreachable cluster ends it.
pub async fn with_advice<T>(
    advice: Option<&'static str>,
    command: impl Future<Output = Result<T>>,
) -> Result<T> {
    let Some(advice) = advice else { return command.await };
    let advise = |Failure { exit, error }: Failure| match error.is_transient() {
        true => {
            let message = format!("{}; {advice}", error.message());
            Failure { exit, error: error.reworded(message) }
        }
        false => Failure { exit, error },
    };
    until_stopped(advice, async { command.await.map_err(advise) }).await
}

/// Runs a command until it completes or a signal drops it, which cleans up unfinished work. A second signal exits
/// immediately.
pub async fn until_stopped<T>(advice: &'static str, command: impl Future<Output = Result<T>>) -> Result<T> {
    let mut signals = StopSignals::listen().map_err(Error::from)?;
    let exit = tokio::select! {
        done = command => return done,
        signal = signals.next() => if signal == Signal::Interrupt { Exit::Interrupted } else { Exit::Terminated },
    };
    [Signal::Interrupt, Signal::Terminate].into_iter().for_each(process::stop_handling);
    let error = Error::unavailable(format!("stopped: {advice}"));
    Err(Failure { exit, error })
}
