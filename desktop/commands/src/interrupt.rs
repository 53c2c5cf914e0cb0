//! Handles Ctrl-C and SIGTERM for commands that need cleanup.

use env::StopSignals;
use env::process::{self, Signal};
use types::Error;

use crate::exit::{Exit, Failure, Result};

/// Runs a command until it completes or a signal drops it, which cleans up unfinished work. A second signal exits
/// immediately.
pub async fn until_stopped<T>(command: impl Future<Output = Result<T>>) -> Result<T> {
    let mut signals = StopSignals::listen().map_err(Error::from)?;
    let exit = tokio::select! {
        done = command => return done,
        signal = signals.next() => if signal == Signal::Interrupt { Exit::Interrupted } else { Exit::Terminated },
    };
    [Signal::Interrupt, Signal::Terminate].into_iter().for_each(process::stop_handling);
    let error = Error::unavailable("stopped: completed files are intact; run the same command to resume");
    Err(Failure { exit, error })
}
